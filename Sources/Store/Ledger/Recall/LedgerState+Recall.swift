import Detection
import Raft

/// The bounded maps of versions before 0.4 that an entry has emptied, for its undo.
struct RetiredMaps: Sendable {
    fileprivate var ids: StampedMap<TransactionID, UInt64>?
    fileprivate var keys: StampedMap<IdempotencyKey, KnownKey>?
}

extension LedgerState {
    /// Follows every change, and empties the maps that the records have replaced. Labels' numbers move with the upgrade,
    /// because PostgreSQL does not have them. Ids and keys wait for the `Recall`, and the look-ups end with their stamps.
    mutating func retireMaps(at time: Int64) -> RetiredMaps {
        var retired = RetiredMaps()
        if hasRecords, takenLabels.count > 0 {
            exchange(&takenLabels, with: GenerationalMap(capacity: 2)).forEachWrite { number, outcome in
                records[entry: RecordKey(.labelNumber, number)] = IndexEntry(
                    content: UInt64(outcome.rawValue), lifetime: .since(time))
            }
        }
        if control.hasWholeIndex, ids.count > 0 {
            retired.ids = exchange(&ids, with: StampedMap(capacity: 2))
            retired.keys = exchange(&keys, with: StampedMap(capacity: 2))
        }
        return retired
    }

    mutating func restore(_ retired: RetiredMaps) {
        if let map = retired.ids { ids = map }
        if let map = retired.keys { keys = map }
    }

    /// Whether memory has all labels and outcomes that came after this entry.
    func remembersFacts(after index: LogIndex) -> Bool {
        [verdicts.stamps, outcomes.stamps].allSatisfy { $0.evicted.index ?? LogIndex(.max) <= index }
    }

    /// Whether the customer has got a payment, an outcome or a label since the reading.
    ///
    /// - Parameter deletions: at the reading. Older facts may be about a payment that was deleted and imported again.
    func hasNews(of customer: RecalledCustomer, deletions: UInt64) -> Bool {
        guard profiles[user: customer.recalled.userKey]?.count ?? 0 == customer.knownPayments else { return true }
        return customer.facts.contains { read in
            if let label = verdicts[read.id], label.deletions >= deletions, label.value.verdict != read.verdict {
                return true
            }
            guard let outcome = outcomes[read.id] else { return false }
            return outcome.deletions >= deletions && !read.hasOutcome
        }
    }
}
