import Basics
import Ledger

/// Gives the update of a payment its turn in a `TimeMerge`.
///
/// A record that repeats a payment to add its outcome still has the payment's time. In a backlog the outcome would then
/// count for payments that came before it. So an update follows the payment's first record by as much as it was written
/// later. If that record is not remembered, the update takes its turn right after the previous record of its partition.
package struct FirstRecords {
    private struct First {
        let fingerprint: UInt64
        let time: Int64
        let writtenMicroseconds: Int64
    }

    private static let paymentsPerGeneration = 100_000

    private var young: [UInt128: First] = [:]
    private var old: [UInt128: First] = [:]

    package init() {}

    /// Remembers the first record of a payment, or delays a later one.
    package mutating func place(_ item: inout MergeItem) {
        guard case .payment(let payment) = item.content else { return }
        let record = payment.record
        guard let name = payment.mayBeKnown ? record.id.rawValue : record.references.first?.digest else { return }
        guard let first = young[name] ?? old[name] else {
            if young.count == Self.paymentsPerGeneration { old = exchange(&young, with: [:]) }
            young[name] = First(
                fingerprint: record.fingerprint, time: item.time, writtenMicroseconds: item.writtenMicroseconds)
            return
        }
        let delay = item.writtenMicroseconds - first.writtenMicroseconds
        // A mere repetition changes no count, wherever it comes.
        if record.fingerprint == first.fingerprint { item.backlog = EarliestEvents() }
        guard record.fingerprint != first.fingerprint, delay > TimeMerge.reportDelayMicroseconds else { return }
        item.time = first.time + delay
        item.ownTime = item.time
        if item.backlog != EarliestEvents() { item.backlog.event = item.time }
        item.isLateUpdate = true
    }
}
