public import Basics
public import Detection
public import Raft

/// One stretch of the `Recall`: entries for the index, or customers' profiles.
///
/// Other entries come between the reading and the step, so the leader compares the step with its state:
///
/// - It leaves out the customers who were erased.
/// - It ends the stretch before the first customer with a new payment, outcome or label. The next step reads that one again.
/// - It refuses the step if retention has deleted anything, because only PostgreSQL knows what that was. A leader takes
///   turns between the two jobs, so this is rare.
public struct RecallStep: Change {
    public static let kind = ChangeKind("recalls of forgotten customers", tag: 22, since: .v0_4)

    public let from: Recall.Position
    /// Nil ends the recall.
    package var next: Recall.Position?
    /// The state's last entry when the reading began, and the numbers of its deletions and erasures.
    public let index: LogIndex
    let deletions: UInt64
    private let erasures: UInt64
    package var payments: [RecalledPayment] = []
    package var keys: [RecalledKey] = []
    /// In the order of `Recall.Position`.
    package var customers: [RecalledCustomer] = []

    /// One that has read nothing yet; nil if no recall is under way. The database must have `index` before it is read.
    public init?(after state: LedgerState) {
        guard let recall = state.recall else { return nil }
        from = recall.position
        next = from
        index = LogIndex(state.applied.rawValue + UInt64(state.pendingCount))
        deletions = state.privacy.deletions
        erasures = state.privacy.erasureCount
    }

    /// The keys of all customers in the stretch; nil in the stages of the index.
    public var userKeys: ClosedRange<Int64>? {
        guard case .profiles(let first) = from else { return nil }
        guard case .profiles(let end) = next else { return first...Int64.max }
        return first < end ? first...end - 1 : nil
    }

    public var byteCount: Int {
        customers.reduce(128 + 80 * (payments.count + keys.count)) { $0 + $1.byteCount }
    }
    public var rowCount: Int { 1 }

    public func resealed(by resealer: Resealer) -> Self { self }

    public mutating func reconcile(with state: borrowing LedgerState) -> ChangeEffect? {
        let privacy = state.control.privacy
        let since = privacy.erasures.reversed().prefix { [erasures] in $0.number > erasures }
        guard index <= state.applied, privacy.deletions - UInt64(since.count) == deletions else { return .refused }
        let erased = Set(since.flatMap(\.userKeys))
        payments.removeAll { erased.contains($0.userKey) }
        customers.removeAll { erased.contains($0.recalled.userKey) }

        guard customers.isEmpty || state.remembersFacts(after: index) else { return .refused }
        for (position, customer) in customers.enumerated() where state.hasNews(of: customer, deletions: deletions) {
            next = .profiles(from: Int64(bitPattern: customer.recalled.userKey))
            customers.removeSubrange(position...)
            break
        }
        return nil
    }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        guard var recall = state.recall, recall.position == from, next != from else { return .refused }
        recall.paymentsRead += UInt64(payments.count)
        recall.customers += UInt64(customers.count)
        recall.position = next ?? from
        state.recall = next == nil ? nil : recall
        return .changed
    }

    public func apply(to profiles: inout Profiles) {
        let entries = payments.flatMap { $0.entries(deletions: deletions) } + keys.map(\.entry)
        profiles.records.prefetch(entries.map(\.key))
        // An entry that is there came after the upgrade, so it is the newer one.
        for (key, entry) in entries where profiles.records[entry: key] == nil { profiles.records[entry: key] = entry }
        profiles.restore(customers.map(\.recalled))
    }

    /// Only the leader needs to know what was read.
    public func effectivePart(given outcome: ChangeEffect) -> Self {
        var step = self
        for position in customers.indices { step.customers[position].facts = [] }
        return step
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
