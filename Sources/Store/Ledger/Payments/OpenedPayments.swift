import Basics
import Detection
import Raft
import Security

/// An entry of payments or of an import, with its bodies decrypted and without its decisions.
struct OpenedPayments {
    let timeMicroseconds: Int64
    var isImport = false
    var payments: [IndexedPayment] = []
    /// The event of each payment, at the same position.
    var events: [PaymentEvent] = []
    /// The ranges of `events` that a `GroupPreparer` has prepared.
    var prepared: [(positions: Range<Int>, events: PreparedEvents)] = []
    /// The new Idempotency-Keys, each with the number of payments that come before it.
    var keys: [(after: Int, key: LedgerKey)] = []

    /// The outcomes and labels among the payments, in their order.
    var reports: [OpenedReport] = []
    /// The decrypted bodies, if they are kept for the `BodyHandover`.
    var bodies: OpenedBodies?

    /// Returns when an imported payment counts as accepted, or nil for a live one, which has the entry's time.
    func ownTime(ofPaymentAt position: Int) -> Int64? {
        guard isImport else { return nil }
        return LedgerImport.acceptance(of: payments[position].occurredAtMicroseconds, at: timeMicroseconds)
    }
}

/// A follower decrypts and checks a committed entry before it applies it. These steps can fail, and change no
/// replicated content.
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
                throw .streamOutOfOrder(index: index, partition: range.partition, refusal)
            }
            streams.advance(range)
        }
    }

    /// Throws if the entry repeats an id. Only a faulty leader makes such an entry.
    mutating func checkIsNew(_ entry: OpenedPayments, at index: LogIndex) throws(LedgerError) {
        prefetch(entry.payments)
        // A log that needs the conversion may repeat ids. An import may store a deleted payment again, whose id the
        // index still has.
        if isBeingConverted || entry.isImport && mayRestoreDeleted { return }
        var seen = Set<TransactionID>(minimumCapacity: entry.payments.count)
        for payment in entry.payments {
            guard fingerprint(of: payment.id) == nil, seen.insert(payment.id).inserted else {
                throw .repeatedID(index: index, id: payment.id)
            }
        }
    }
}
