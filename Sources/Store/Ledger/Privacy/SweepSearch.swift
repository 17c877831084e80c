package import Basics
public import Detection

/// Finds the records of one shard that a `RecordSweep` must change. It holds a copy of that shard, so it can run on any
/// thread.
public struct SweepSearch: Sendable {
    public struct Step: Sendable {
        fileprivate var found: RecordSweep
        /// The entries of the index whose payments may be deleted. Only the database knows labels and holds.
        fileprivate var doubtful: [(key: RecordKey, id: TransactionID)] = []
        /// Where the search goes on; nil at the end of the shard.
        public fileprivate(set) var next: RecordKey?

        public var doubtfulPayments: [TransactionID] { doubtful.map(\.id) }

        /// - Parameter stored: those of `doubtfulPayments` that a database has, once it has applied the searched state.
        public func sweep(keeping stored: Set<TransactionID>) -> RecordSweep {
            var sweep = found
            sweep.deleted += doubtful.filter { !stored.contains($0.id) }.map(\.key)
            return sweep
        }
    }

    /// The search yields to other work after so many records.
    private static let recordsBetweenYields = 128

    private let emptySweep: RecordSweep
    private let shard: RecordShard
    private let expiry: RecordExpiry
    /// Retention has deleted no payment of a later day.
    private let lastDay: Int32?

    /// - Parameter erasures: see `RecordSweep.init`.
    public init(shard index: Int, of state: LedgerState, erasures: [Erasure]) {
        emptySweep = RecordSweep(of: state, erasures: erasures)
        shard = state.records[shard: index]
        expiry = emptySweep.expiry(in: state.profiles)
        lastDay =
            erasures.isEmpty ? state.privacy.expiredBeforeMicroseconds.map { IndexEntry.Payment.day(of: $0) } : nil
    }

    /// Reads until it has found `limit` records. It blocks the calling thread.
    package func step(from first: RecordKey?, limit: Int, share: BackgroundShare = .unlimited) throws -> Step {
        var seen = 0
        var step = Step(found: emptySweep)
        let erased = emptySweep.erasedKeysOfIndex
        let kinds: [RecordKey.Kind] =
            erased.isEmpty ? RecordKey.Kind.allCases : [.device, .ip, .network, .value, .id, .key]
        try shard.scan(from: first) { key, bytes in
            guard step.found.count + step.doubtful.count < limit else {
                step.next = key
                return false
            }
            seen += 1
            if seen.isMultiple(of: Self.recordsBetweenYields) { share.giveWay() }
            guard kinds.contains(key.kind) else { return true }
            let finding = try expiry.examine(bytes)
            if erased.isEmpty ? finding.hasExpiredCells : finding.hasErasedUser { step.found.trimmed.append(key) }
            if finding.hasExpiredProfile { step.found.deleted.append(key) }
            guard key.kind.isOfIndex else { return true }

            let entry = try IndexEntry(decoding: finding.bytes)
            if erased.isEmpty, entry.hasEnded(at: emptySweep.timeMicroseconds) { step.found.trimmed.append(key) }
            if case .payment(let payment) = entry.lifetime, payment.deletions < emptySweep.deletions,
                payment.day <= lastDay ?? .min || erased.contains(payment.userKey)
            {
                step.doubtful.append((key, entry.payments?.first ?? TransactionID(rawValue: key.bits)))
            }
            return true
        }
        return step
    }
}
