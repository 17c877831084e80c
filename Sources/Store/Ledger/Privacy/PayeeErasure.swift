public import Basics
import Security

/// Removes an erased customer's id and name from other customers' transfers to that customer.
///
/// The transfers stay, because they are their senders' payments. Only a node's own links find them, so the leader searches,
/// and the entry names them. Each node then writes their bodies again.
public struct PayeeErasure: Change {
    public static let kind = ChangeKind("erasures of payees", tag: 41, since: .v0_6)
    /// The most transfers in one entry.
    public static let maximumCount = 1_000

    public let transfers: [TransactionID]

    public init(transfers: [TransactionID]) { self.transfers = transfers }

    public var rowCount: Int { transfers.count }
    public var byteCount: Int { MemoryLayout<UInt128>.size * (transfers.count + 1) }

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        state.privacy.deletions += 1
        return .changed
    }

    public func encode(into writer: inout ByteWriter) { writer.writeArray(transfers) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        transfers = try reader.readArray(atMost: Self.maximumCount)
    }
}

extension Transaction {
    /// What people read instead of an erased value.
    public static let erasedText = "(erased)"

    var hasErasedPayee: Bool { merchant == Self.erasedText && merchantID == nil }

    package mutating func erasePayee() {
        merchant = Self.erasedText
        merchantID = nil
    }
}
