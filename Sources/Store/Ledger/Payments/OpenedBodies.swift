package import Raft
import Synchronization

/// The decrypted bodies of one entry's payments, in their order.
public struct OpenedBodies: Sendable {
    package private(set) var bytes: [UInt8] = []
    /// For each body, its payment and the offset in `bytes` at which it ends.
    private var ends: [(id: TransactionID, offset: Int)] = []

    package init(reserving bytes: Int) { self.bytes.reserveCapacity(bytes) }

    package mutating func append(_ body: [UInt8], of id: TransactionID) {
        bytes.append(contentsOf: body)
        ends.append((id, bytes.count))
    }

    mutating func append(_ others: OpenedBodies) {
        ends += others.ends.map { ($0.id, bytes.count + $0.offset) }
        bytes += others.bytes
    }

    /// Returns the range of the payment's body in `bytes`, or nil unless the payment has this position in the entry.
    package func range(of id: TransactionID, at position: Int) -> Range<Int>? {
        guard position < ends.count, ends[position].id == id else { return nil }
        return (position == 0 ? 0 : ends[position - 1].offset)..<ends[position].offset
    }
}

/// Passes decrypted bodies from the thread that applies entries to the thread that writes to PostgreSQL, so that a node
/// decrypts a batch once. It is only a cache: the writing thread decrypts whatever it does not find here.
package final class BodyHandover: Sendable {
    /// The smallest entry that is passed on. Passing on a smaller one costs more than decrypting it.
    package static let leastPayments = 64
    /// 8 MiB, which bounds the memory that is held while PostgreSQL lags.
    package static let defaultLimitBytes = 8 << 20

    private struct Content {
        var entries: [(index: LogIndex, bodies: OpenedBodies)] = []
        /// The entry that the writing thread has asked for last. Bodies up to here come too late, and are not kept.
        var asked = LogIndex.zero
    }

    private let limit: Int
    private let content = Mutex(Content())

    /// - Parameter limit: the most bytes that wait.
    package init(limit: Int = BodyHandover.defaultLimitBytes) { self.limit = limit }

    /// Keeps the bodies of a committed entry, if there is room for them.
    package func offer(_ bodies: OpenedBodies, at index: LogIndex) {
        content.withLock { content in
            let bytes = content.entries.reduce(bodies.bytes.capacity) { $0 + $1.bodies.bytes.capacity }
            if index > content.asked, bytes <= limit { content.entries.append((index, bodies)) }
        }
    }

    /// Removes and returns the bodies of this entry. It also drops those of earlier entries.
    package func removeBodies(at index: LogIndex) -> OpenedBodies? {
        content.withLock { content in
            content.asked = index
            let found = content.entries.first { $0.index == index }
            content.entries.removeAll { $0.index <= index }
            return found?.bodies
        }
    }
}
