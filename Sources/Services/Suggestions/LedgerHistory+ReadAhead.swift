import Basics
import LedgerStore
import Raft

extension LedgerHistory {
    /// As `read`, but PostgreSQL finds the next items while `body` works. So `body` must not ask this history anything.
    func readAhead(_ body: (LedgerHistoryItem) throws -> Void) throws {
        // One thread at a time uses these three.
        nonisolated(unsafe) let history = self
        nonisolated(unsafe) var place = Place()
        nonisolated(unsafe) var following = Result { try history.next(&place) }
        while let items = try following.get() {
            let reader = DedicatedThread(name: "history") { following = Result { try history.next(&place) } }
            defer { reader.join() }
            for item in items { try body(item) }
        }
    }
}
