import Synchronization

/// What the look-ups of one store have needed of the disk.
package final class DiskReads: Sendable {
    /// To request the pages of so many keys costs as much as to wait for one page alone.
    private static let keysOfPage = 25
    private static let maximumKeys = 2_000

    let waitNanoseconds = Atomic<Int64>(0)
    /// For how many more keys it pays to request pages. Look-ups that only filters answer need no disk even if all others
    /// do, so a single one of them must not end it.
    private let coldKeys = Atomic(0)

    package init() {}

    /// Whether the next look-up will probably need the disk.
    package var isCold: Bool { coldKeys.load(ordering: .relaxed) > 0 }

    /// Threads may overwrite each other's estimate, which does no harm.
    package func note(pages: Int, forKeys keys: Int) {
        let left = coldKeys.load(ordering: .relaxed) + pages * Self.keysOfPage - keys
        coldKeys.store(min(max(left, 0), Self.maximumKeys), ordering: .relaxed)
    }
}
