package import Raft
import Synchronization

/// The decrypted bodies of one entry's payments, in their order.
public struct OpenedBodies: Sendable {
    package private(set) var bytes: [UInt8] = []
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

    /// Where its body is in `bytes`; nil unless the payment has this position.
    package func place(of id: TransactionID, at position: Int) -> Range<Int>? {
        guard position < ends.count, ends[position].id == id else { return nil }
        return (position == 0 ? 0 : ends[position - 1].offset)..<ends[position].offset
    }
}

/// Passes bodies from the fold to the thread that writes to PostgreSQL, so that a node decrypts a batch once. That thread
/// decrypts whatever it does not find here.
package final class BodyHandover: Sendable {
    /// To pass a small entry on costs more than to decrypt it.
    package static let leastPayments = 64

    private struct Content {
        var entries: [(index: LogIndex, bodies: OpenedBodies)] = []
        var asked = LogIndex.zero
    }

    private let limit: Int
    private let content = Mutex(Content())

    /// - Parameter limit: the most bytes that wait.
    package init(limit: Int = 8 << 20) { self.limit = limit }

    /// For a committed entry.
    package func offer(_ bodies: OpenedBodies, at index: LogIndex) {
        content.withLock { content in
            let bytes = content.entries.reduce(bodies.bytes.capacity) { $0 + $1.bodies.bytes.capacity }
            if index > content.asked, bytes <= limit { content.entries.append((index, bodies)) }
        }
    }

    /// Also drops those of earlier entries.
    package func take(at index: LogIndex) -> OpenedBodies? {
        content.withLock { content in
            content.asked = index
            let found = content.entries.first { $0.index == index }
            content.entries.removeAll { $0.index <= index }
            return found?.bodies
        }
    }
}
