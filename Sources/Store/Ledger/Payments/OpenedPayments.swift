import Basics
import Detection
import Raft
import Security

/// An entry of payments or of an import, with its bodies decrypted and without its decisions.
struct OpenedPayments {
    let timeMicroseconds: Int64
    var isImport = false
    var payments: [IndexedPayment] = []
    /// One for each payment.
    var events: [PaymentEvent] = []
    /// The stretches of `events` that another thread has prepared.
    var prepared: [(positions: Range<Int>, events: PreparedEvents)] = []
    /// The new Idempotency-Keys, each with the number of payments that come before it.
    var keys: [(after: Int, key: LedgerKey)] = []

    /// The outcomes and labels among the payments, in their order.
    var reports: [OpenedReport] = []
    /// For the `BodyHandover`.
    var bodies: OpenedBodies?

    /// When an imported payment counts as accepted. Nil for a live one, which has the entry's time.
    func ownTime(ofPaymentAt position: Int) -> Int64? {
        guard isImport else { return nil }
        return LedgerImport.acceptance(of: payments[position].occurredAtMicroseconds, at: timeMicroseconds)
    }
}

/// What a follower does with a committed entry before it applies it.
extension LedgerState {
    func open(_ groups: [LedgerGroup], at time: Int64, _ sealer: Sealer) throws(LedgerError) -> OpenedPayments {
        var entry = OpenedPayments(timeMicroseconds: time)
        let count = groups.reduce(0) { $0 + $1.records.count }
        entry.payments.reserveCapacity(count)
        for group in groups {
            for record in group.records { entry.payments.append(record.indexed) }
            if let key = group.key { entry.keys.append((entry.payments.count, key)) }

        }
        var reader = bodyReader(sealer, at: time)
        reader.keepBodies(count: count, like: groups.first?.records.first?.body)
        entry.events = try reader.read(groups)
        entry.bodies = reader.opened
        entry.reports = try open(groups.reports, at: time, sealer)
        return entry
    }

    func open(_ batch: LedgerImport, at time: Int64, _ sealer: Sealer) throws(LedgerError) -> OpenedPayments {
        var entry = OpenedPayments(timeMicroseconds: time, isImport: true, payments: batch.records.map(\.indexed))
        entry.events = try bodyReader(sealer, at: time).events(of: [LedgerGroup(key: nil, records: batch.records)])
        entry.reports = try open(batch.labels.map { LedgerReport(.label($0.label), after: $0.after) }, at: time, sealer)
        return entry
    }

    /// Throws if the entry leaves a gap in a partition. Only a faulty leader makes such an entry.
    func checkStreams(of groups: [LedgerGroup], at index: LogIndex) throws(LedgerError) {
        var streams = control.streams
        for case let range? in groups.lazy.map(\.source) {
            if let refusal = streams.refusal(of: range) {
                throw .streamOutOfPlace(index: index, partition: range.partition, refusal)
            }
            streams.advance(range)
        }
    }

    /// The same if it repeats an id.
    mutating func checkIsNew(_ entry: OpenedPayments, at index: LogIndex) throws(LedgerError) {
        prefetch(entry.payments)
        // The first releases repeated an id that the entry's own payments had pushed out of their memory.
        if isBeingConverted || entry.isImport && mayRestoreDeleted { return }
        var seen = Set<TransactionID>(minimumCapacity: entry.payments.count)
        for payment in entry.payments {
            guard fingerprint(of: payment.id) == nil, seen.insert(payment.id).inserted else {
                throw .repeatedID(index: index, id: payment.id)
            }
        }
    }
}
