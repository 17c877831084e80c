import Basics
package import Raft

/// Keeps the applier from going beyond an entry, so that several nodes can look at their tables at the same one.
///
/// It ends when it is released, when nothing refers to it, or at its deadline.
package final class ApplyHold: Sendable {
    /// The database is beyond the entry already.
    package struct Missed: Error, CustomStringConvertible {
        package init() {}
        package var description: String { "this node is beyond the entry to compare" }
    }

    package let index: LogIndex
    private let store: LedgerStore
    private let number = UInt64.random(in: .min ... .max)

    package init(_ store: LedgerStore, at index: LogIndex, for limit: Duration) throws(Missed) {
        guard store.appliedIndex <= index else { throw Missed() }
        self.index = index
        self.store = store
        store.signal.withLock { [number] in $0.holds[number] = (index, .now + limit) }
    }

    deinit { release() }

    /// Waits until the entry is applied. A transaction that was under way may have gone further, so whatever reads the
    /// tables must check their index.
    package func reach(within limit: Duration) async throws {
        try await store.waitUntilApplied(index, deadline: .now + limit)
        guard store.appliedIndex == index else { throw Missed() }
    }

    package func release() { store.signal.update { [number] in $0.holds[number] = nil } }
}
