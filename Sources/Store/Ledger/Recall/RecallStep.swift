public import Basics
public import Detection
public import Raft

/// One stretch of the `Recall`: entries for the index, or customers' profiles.
public struct RecallStep: Change {
    public static let kind = ChangeKind("recalls of forgotten customers", tag: 22)

    public let from: Recall.Position
    /// Nil ends the recall.
    package let next: Recall.Position?
    /// The state's last entry when the reading began, and the numbers of its deletions and erasures.
    public let index: LogIndex
    let deletions: UInt64
    private let erasures: UInt64
    package var payments: [RecalledPayment] = []
    package var keys: [RecalledKey] = []
    /// In the order of `Recall.Position`.
    package var customers: [RecalledCustomer] = []

    /// The keys of all customers in the stretch; nil in the stages of the index.
    public var userKeys: ClosedRange<Int64>? {
        guard case .profiles(let first) = from else { return nil }
        guard case .profiles(let end) = next else { return first...Int64.max }
        return first < end ? first...end - 1 : nil
    }

    public func resealed(by resealer: Resealer) -> Self { self }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        guard var recall = state.recall, recall.position == from, next != from else { return .refused }
        recall.paymentsRead += UInt64(payments.count)
        recall.customers += UInt64(customers.count)
        recall.position = next ?? from
        state.recall = next == nil ? nil : recall
        return .changed
    }

    public func apply(to profiles: inout Profiles) {
        profiles.records.index(payments, keys, afterDeletions: deletions)
        profiles.restore(customers.map(\.recalled))
    }

    public func encode(into writer: inout ByteWriter) {
        writer.put(from, next, index.rawValue, deletions, erasures, payments, keys, customers)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        from = try reader.next()
        next = try reader.next()
        index = LogIndex(try reader.read())
        deletions = try reader.next()
        erasures = try reader.next()
        payments = try reader.next()
        keys = try reader.next()
        customers = try reader.next()
    }
}
