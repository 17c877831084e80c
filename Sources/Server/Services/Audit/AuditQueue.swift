import DequeModule
import Ledger

/// The records of one node that are not committed yet.
struct AuditQueue: Sendable {
    private static let bytesPerBatch = 256 << 10
    /// The most refusals that are told apart at a time. Others are counted together.
    private static let refusalsKept = 32

    /// Reads and refusals may fill three quarters of it, so that they leave room for changes and logins.
    private let byteLimit: Int
    private let source = UInt64.random(in: .min ... .max)
    private var sequence: UInt64 = 0
    /// The leader may have these already, so they never change.
    private var batches: Deque<AuditBatch> = []
    private var records: Deque<AuditRecord> = []
    private var bytes = 0
    /// Counts the records that were dropped since the last one was taken.
    private var gap: AuditRecord?
    /// Those since `closeRefusals`, each with the count of its repetitions.
    private var refusals: [AuditRecord] = []
    /// Counts of records since the start.
    private(set) var added = 0
    private(set) var committed = 0
    private(set) var dropped = 0

    init(byteLimit: Int, batches: [AuditBatch]) {
        self.byteLimit = byteLimit
        self.batches = Deque(batches)
        for record in batches.lazy.flatMap(\.records) { (added, bytes) = (added + 1, bytes + record.byteCount) }
    }

    var hasRefusals: Bool { !refusals.isEmpty }

    /// Drops and counts a record for which there is no room.
    mutating func add(_ record: AuditRecord) {
        let isPreferred = record.kind == .change || record.kind == .login
        guard bytes + record.byteCount > (isPreferred ? byteLimit : byteLimit / 4 * 3) else { return append(record) }
        dropped += 1
        guard gap == nil else {
            gap?.count += 1
            return
        }
        gap = AuditRecord(.gap, timeMicroseconds: record.timeMicroseconds, detail: "the node had no room for records")
        gap?.node = record.node
    }

    private mutating func append(_ record: AuditRecord) {
        records.append(record)
        (added, bytes) = (added + 1, bytes + record.byteCount)
    }

    /// Adds the first of equal refusals at once, and counts the others until `closeRefusals`.
    mutating func addRefusal(_ record: AuditRecord) {
        func place(of record: AuditRecord) -> Int? {
            refusals.firstIndex {
                $0.status == record.status && $0.client == record.client && $0.subject == record.subject
                    && $0.detail == record.detail
            }
        }
        var record = record
        if refusals.count >= Self.refusalsKept, place(of: record) == nil {
            let node = record.node
            record = AuditRecord(.refusal, timeMicroseconds: record.timeMicroseconds, detail: "other refusals")
            record.node = node
        }
        if let place = place(of: record) {
            refusals[place].count += 1
            refusals[place].timeMicroseconds = record.timeMicroseconds
        } else {
            add(record)
            record.count = 0
            refusals.append(record)
        }
    }

    mutating func closeRefusals() {
        for record in exchange(&refusals, with: []) where record.count > 0 { add(record) }
    }

    /// The same batch until it is committed; nil if nothing waits.
    mutating func next() -> AuditBatch? {
        if batches.isEmpty { cutBatch() }
        return batches.first
    }

    /// The batch of `next` is committed.
    mutating func commit() {
        for record in batches.removeFirst().records {
            (committed, bytes) = (committed + 1, bytes - record.byteCount)
        }
        if let gap = gap.take() { append(gap) }
    }

    /// Everything that waits or is being counted.
    mutating func all() -> [AuditBatch] {
        closeRefusals()
        if let gap = gap.take() { append(gap) }
        while !records.isEmpty { cutBatch() }
        return Array(batches)
    }

    private mutating func cutBatch() {
        var (taken, size) = ([AuditRecord](), 0)
        while size < Self.bytesPerBatch, let record = records.popFirst() {
            taken.append(record)
            size += record.byteCount
        }
        guard !taken.isEmpty else { return }
        sequence += 1
        batches.append(AuditBatch(id: AuditBatchID(source: source, sequence: sequence), records: taken))
    }
}
