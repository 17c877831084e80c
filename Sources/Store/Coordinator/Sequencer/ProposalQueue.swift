import DequeModule
import Ledger
import Security

/// A proposal that waits at the leader for its entry.
struct QueuedProposal: Sendable {
    var proposal: Proposal
    var request: RequestNumber?
    /// The duplicates that PostgreSQL knows of; nil before the look-up. Only imports read it.
    var known: KnownDuplicates?
    /// The payments that the proposal names, from PostgreSQL; nil before the look-up.
    var stored: StoredPayments?
    var imported: Sequencer.ImportLookUp?
    /// Whether PostgreSQL was asked, even if it has not answered.
    var wasLookedUp = false
    /// The key under which the proposal's values were last sealed.
    var sealingKey: KeyID?
    /// Whether the proposal needs an entry of its own, because one that it shared was too large or had an unreadable
    /// body.
    var goesAlone = false
    /// When the proposal reached the leader, in microseconds on the monotonic clock.
    var queuedAt: Int64 = 0
    var reply: Sequencer.Reply

    var isDecisions: Bool { proposal.isDecisions }
    /// Whether the proposal may overtake a batch, as labels, reviews and small changes do.
    fileprivate var mayPass: Bool { !proposal.isPayments && !proposal.isOutcomes && !proposal.isBulk }
    fileprivate var endsRebuild: Bool {
        if case .change(_, let step as RebuildStep, _) = proposal { step.end != nil } else { false }
    }
}

/// The proposals that wait at the leader. It decides which of them make the next entry, and when.
///
/// Here "decisions" are requests with a few payments (`Proposal.isDecisions`), and "batches" are larger requests,
/// records of streams and other proposals with many rows (`Proposal.isBulk`).
///
/// A customer waits for a decision, so decisions go first. Any other proposal lets them pass for `yieldMilliseconds`, and
/// then gets every second entry. Among these others, labels, reviews and changes pass batches: one such request queues
/// several times, for its look-up, its entry and its audit record, and would meet a batch each time.
/// Proposals that must keep their order never wait here together: see `LeaderForwarder`.
///
/// All times are on the monotonic clock, in microseconds.
struct ProposalQueue {
    /// Further decisions are expected for this long after the last one, and other proposals leave room for them.
    private static let decisionsExpectedMilliseconds = 100
    private static let microsecondsPerMillisecond = 1_000

    private let limits: Sequencer.Limits
    private var waiting: Deque<QueuedProposal> = []
    /// Whether the latest turn went to decisions.
    private(set) var isTurnOfDecisions = false
    private var decisionsAt: Int64?
    /// How many proposals have passed the oldest one that is no decision.
    private var passes = 0
    private var lastEntry = (at: Int64(0), records: 0)
    /// When the last outcomes shared their entry, with each other or with payments; nil if they did not.
    var sharedOutcomesAt: Int64?
    /// Until this time all proposals wait for the last `RebuildStep`, which must follow the entry that it was compared
    /// with.
    var pausedUntil: Int64?

    init(limits: Sequencer.Limits) { self.limits = limits }

    // MARK: Content

    var isEmpty: Bool { waiting.isEmpty }
    var first: QueuedProposal? { waiting.first }
    var all: Deque<QueuedProposal> { waiting }
    var hasOnlyBulk: Bool { waiting.allSatisfy(\.proposal.isBulk) }

    mutating func append(_ proposal: QueuedProposal) { waiting.append(proposal) }

    @discardableResult
    mutating func removeFirst() -> QueuedProposal { waiting.removeFirst() }

    /// - Parameter indexes: indexes into `all`, in ascending order.
    mutating func remove(at indexes: [Int]) {
        var rest = indexes[...]
        waiting = Deque(
            waiting.indices.compactMap { index in
                guard index == rest.first else { return waiting[index] }
                rest.removeFirst()
                return nil
            })
    }

    /// Puts proposals back at the head, where each gets an entry of its own.
    mutating func separate(_ proposals: [QueuedProposal]) {
        for var proposal in proposals.reversed() {
            proposal.goesAlone = true
            waiting.prepend(proposal)
        }
    }

    mutating func refuseAll(as refusal: ProposalReply.Refusal) {
        for proposal in waiting { proposal.reply(.refused(refusal)) }
        waiting.removeAll()
    }

    /// Seals all waiting proposals under the active key. So no entry after an activation has an earlier key, even if it
    /// comes from a node that lags, or from a Kafka record that was written before.
    mutating func reseal(to key: KeyID, _ sealer: Sealer) throws {
        let loaded = sealer.ring.keyIDs
        guard loaded.count > 1 else { return }
        let resealer = try Resealer(sealer, to: key, from: loaded)
        for index in waiting.indices where waiting[index].sealingKey != key {
            var queued = waiting[index]
            queued.sealingKey = key
            queued.proposal = queued.proposal.resealed(by: resealer)
            queued.stored?.reseal(by: resealer)
            waiting[index] = queued
        }
    }

    // MARK: Turns

    /// Moves the proposals of the next entry to the head of the queue.
    ///
    /// - Parameter holdsBulk: proposals with many rows must wait for PostgreSQL.
    mutating func selectNextEntry(at now: Int64, holdsBulk: Bool) {
        let wasPaused = pausedUntil != nil
        pausedUntil = nil
        if wasPaused, waiting.contains(where: \.endsRebuild) {
            moveToHead { $0.endsRebuild }
            return
        }
        func isOther(_ queued: QueuedProposal) -> Bool { !queued.isDecisions && !(holdsBulk && queued.proposal.isBulk) }
        let other = waiting.first(where: isOther)
        let hasYielded = milliseconds(from: other?.queuedAt, to: now) >= limits.yieldMilliseconds
        let isOthersTurn = other != nil && isTurnOfDecisions && hasYielded
        isTurnOfDecisions = !isOthersTurn && waiting.contains(where: \.isDecisions)
        if isTurnOfDecisions {
            decisionsAt = now
            moveToHead { $0.isDecisions }
        } else if other?.proposal.isBulk == true, passes < limits.passesInARow,
            let index = waiting.firstIndex(where: \.mayPass)
        {
            passes += 1
            waiting.prepend(waiting.remove(at: index))
        } else {
            passes = 0
            let isOutcomes = other?.proposal.isOutcomes == true
            moveToHead { isOutcomes ? $0.proposal.isOutcomes : isOther($0) }
        }
    }

    /// The most payments of the entry whose turn it is.
    func maximumRecords(at now: Int64) -> Int {
        let isBesideDecisions = !isTurnOfDecisions && areDecisionsFlowing(at: now)
        return isBesideDecisions ? min(limits.recordsBesideDecisions, limits.recordsPerEntry) : limits.recordsPerEntry
    }

    /// Whether the next entry may begin before the one under way is committed.
    ///
    /// Everything but payments reads committed state, and must not wait for a pipeline that never drains. Nor may a decision
    /// wait behind two batches.
    func isWorthSecondEntry(at now: Int64) -> Bool {
        guard !areDecisionsFlowing(at: now) else { return false }
        var records = 0
        for queued in waiting {
            guard case .groups(let groups) = queued.proposal, groups.allSatisfy(\.reports.isEmpty) else { return false }
            records += queued.proposal.recordCount
        }
        return records >= limits.recordsOfSecondEntry
    }

    mutating func recordEntry(records: Int, at now: Int64) { lastEntry = (at: now, records: records) }

    /// How much longer the proposals should wait for more; nil if their entry is due now.
    func millisecondsToGather(at now: Int64) -> Int? {
        guard !waiting.isEmpty else { return nil }
        var rest = 0
        if waiting.allSatisfy(\.proposal.isOutcomes) {
            // The outcomes can share the entry of the next decision, which would otherwise wait for the commit of
            // theirs.
            guard areDecisionsFlowing(at: now) else { return nil }
            rest = limits.yieldMilliseconds - milliseconds(from: sharedOutcomesAt, to: now)
        } else if lastEntry.records >= limits.recordsThatGather, isTurnOfDecisions || !areDecisionsFlowing(at: now) {
            rest = limits.gatherMilliseconds - milliseconds(from: lastEntry.at, to: now)
        }
        guard rest > 0 else { return nil }
        let bytes = waiting.reduce(0) { $0 + $1.proposal.byteCount }
        return bytes < limits.bytesThatHurry ? rest : nil
    }

    func isPaused(at now: Int64) -> Bool {
        guard let pausedUntil, now < pausedUntil else { return false }
        return !waiting.contains(where: \.endsRebuild)
    }

    private mutating func moveToHead(where isChosen: (QueuedProposal) -> Bool) {
        guard waiting.drop(while: isChosen).contains(where: isChosen) else { return }
        waiting = waiting.filter(isChosen) + waiting.filter { !isChosen($0) }
    }

    private func areDecisionsFlowing(at now: Int64) -> Bool {
        milliseconds(from: decisionsAt, to: now) < Self.decisionsExpectedMilliseconds
    }

    private func milliseconds(from time: Int64?, to now: Int64) -> Int {
        guard let time else { return .max }
        return Int(now - time) / Self.microsecondsPerMillisecond
    }
}
