import DequeModule
package import Ledger
package import Raft
import Synchronization

/// Holds this node's requests until the leader answers them.
///
/// Proposals queue while a batch is under way and are sent together when it is answered, or when many wait. A single
/// request is thus sent at once, and batches grow under load. When a leader fails, its batches are sent to the next one
/// with the same transaction ids, and the ledger drops those that it already has. Clients see an election only as a pause.
///
/// Each lane has its own queue. Decisions never wait for large requests, nothing waits for the PostgreSQL lookups of
/// another lane, and the batches of a stream keep their order.
///
/// Until it is answered, a request is either in the queue of its lane or in one batch that is under way. Each sending has
/// a new batch number, so a late answer to an earlier copy is ignored. Once a copy may have been committed, a deadline
/// that passes is reported as `deadlineExceeded`, and never as an error that says that nothing was stored.
package final class LeaderForwarder: Sendable {
    package struct Limits: Sendable {
        package init() {}

        /// The most records and bytes in one batch. A larger proposal is sent alone.
        package var recordsPerBatch = 4096
        package var bytesPerBatch = 4 << 20
        /// The most records in a batch of large requests or streams. A batch becomes one entry, for which decisions
        /// wait.
        package var recordsPerBulkBatch = 1_000
        /// Once this many requests with payments wait, they leave as a second batch. They would otherwise miss the
        /// leader's next entry.
        package var requestsForSecondBatch = 8
        /// The most requests of outcomes with an Idempotency-Key that may be under way at once.
        package var numberedOutcomesUnderWay = 128
        /// The most proposals and bytes that may be queued or under way. Further requests are refused.
        package var proposalsWaiting = 20_000
        package var bytesWaiting = 128 << 20
        /// An answer that takes longer counts as lost. See `Batch.timeoutFactor`.
        package var replyTimeout: Duration = .seconds(2)
    }

    /// Sends a batch to the leader. `answer` may be called at once, later, or never if the answer arrives as a message.
    ///
    /// `Coordinator.init` provides this function. It calls `Sequencer.submit` if this node leads. Otherwise it sends a
    /// `CoordinatorMessage`, which the leader's `Coordinator.received` passes to `Sequencer.submit`.
    package typealias Deliver =
        @Sendable (
            _ batch: UInt64, _ proposal: Proposal, _ leader: NodeID,
            _ answer: @escaping @Sendable (ProposalReply) -> Void
        ) -> Void
    package typealias Answer = Result<(index: LogIndex, outcome: ProposalOutcome), BackendError>

    private let limits: Limits
    private let now: @Sendable () -> ContinuousClock.Instant
    private let isRecent: @Sendable (TransactionID) -> Bool
    private let deliver: Deliver
    private let queues = Mutex(ForwarderQueues())

    /// - Parameter isRecent: whether the payment is among the `RecentPayments`.
    package init(
        limits: Limits = Limits(), now: @escaping @Sendable () -> ContinuousClock.Instant = { .now },
        isRecent: @escaping @Sendable (TransactionID) -> Bool = { _ in false }, deliver: @escaping Deliver
    ) {
        self.isRecent = isRecent
        self.now = now
        self.limits = limits
        self.deliver = deliver
    }

    var leader: NodeID? { queues.withLock { $0.leader } }

    /// The number of proposals that wait for an answer.
    package var depth: Int { queues.withLock { $0.count } }

    /// Sends the proposal to the leader, and to the next one after an election, until it is committed or its deadline
    /// passes.
    ///
    /// - Parameter onRepetition: called whenever a copy may be committed without an answer. It must not block.
    package func submit(
        _ proposal: Proposal, deadline: ContinuousClock.Instant, onRepetition: (@Sendable () -> Void)? = nil
    ) async throws(BackendError) -> (index: LogIndex, outcome: ProposalOutcome) {
        let result = await withCheckedContinuation { continuation in
            submit(
                proposal, deadline: deadline, onRepetition: onRepetition, answer: { continuation.resume(returning: $0) }
            )
        }
        return try result.get()
    }

    /// Proposals that one thread submits keep their order if their lane does. Each is answered exactly once, on any
    /// thread.
    package func submit(
        _ proposal: Proposal, deadline: ContinuousClock.Instant, onRepetition: (@Sendable () -> Void)? = nil,
        answer: @escaping @Sendable (Answer) -> Void
    ) {
        var request = ForwardedRequest(
            proposal: proposal, bytes: proposal.byteCount, deadline: deadline, answer: answer)
        request.onRepetition = onRepetition
        request.namesRecentPayments = proposal.outcomes?.allSatisfy { isRecent($0.id) } ?? false
        let refusal = queues.withLock { queues -> BackendError? in
            if queues.isStopped { return .unavailable(reason: "this node is stopping", retryAfterSeconds: 1) }
            if queues.count >= limits.proposalsWaiting || queues.bytes + request.bytes > limits.bytesWaiting {
                return .overloaded(
                    reason: "\(queues.count) requests of \(queues.bytes) bytes already wait for the leader",
                    retryAfterSeconds: 1)
            }
            queues.enqueue(request)
            return nil
        }
        if let refusal { answer(.failure(refusal)) } else { sendDueBatches() }
    }

    // MARK: - What the node hears

    /// Called when a leader is elected or lost.
    package func leadershipChanged(leader: NodeID?, term: Term) {
        queues.withLock { queues in
            guard queues.leader != leader || queues.term != term else { return }
            queues.leader = leader
            queues.term = term
            queues.requeue { _ in true }
        }
        sendDueBatches()
    }

    /// Sends the batches for this node again, because its answers may have been lost with the connection.
    package func peerLost(_ node: NodeID) {
        queues.withLock { queues in queues.requeue { $0.leader == node } }
    }

    package func peerConnected(_ node: NodeID) { sendDueBatches() }

    package func answered(batch id: UInt64, _ reply: ProposalReply) {
        let final = queues.withLock { queues -> [ForwardedRequest] in
            guard let batch = queues.underWay.removeValue(forKey: id) else { return [] }
            guard case .refused(let refusal) = reply else {
                for request in batch.requests { queues.forget(request) }
                return batch.requests
            }
            queues.refusals &+= 1
            return queues.refused(batch, refusal)
        }
        switch reply {
        case .committed(let index, let outcome):
            var start = 0
            for request in final {
                let own = outcome.part(for: request.proposal, from: &start)
                request.answer(
                    own.map { .success((index, $0)) }
                        ?? .failure(.internal("the leader answered too few parts of a request")))
            }
            sendDueBatches()
        case .refused(let refusal):
            let error: BackendError =
                switch refusal {
                case .unreadable: .internal("the leader can't open what this node sealed: their sealing keys differ")
                case .tooLarge: .invalid(final.map(\.proposal.excess))
                case .keyReused: .idempotencyKeyReused
                default: .overloaded(reason: "the leader's queue is full", retryAfterSeconds: 1)
                }
            for request in final { request.answer(.failure(error)) }
        // Only the next tick or a new leader sends the batch again. Otherwise two nodes that disagree on the leader
        // would pass it back and forth.
        }
    }

    /// Answers requests whose deadline has passed, and sends batches again whose answer is late.
    package func tick(now: ContinuousClock.Instant = .now) {
        guard depth > 0 else { return }
        let (expired, hasLeader) = queues.withLock { queues in
            queues.requeue(asLate: true) { now - $0.sentAt > limits.replyTimeout * $0.timeoutFactor }
            return (queues.expire(before: now), queues.leader != nil)
        }
        for request in expired { request.giveUp(hasLeader: hasLeader) }
        sendDueBatches()
    }

    package func stop() {
        let requests = queues.withLock { queues in
            queues.isStopped = true
            queues.requeue { _ in true }
            return queues.removeAll()
        }
        for request in requests { request.giveUp(because: "this node is stopping") }
    }

    private func sendDueBatches() {
        // This node's own sequencer may refuse a batch at once, and would get it again without a pause.
        let refusals = queues.withLock { $0.refusals }
        while let (id, proposal, leader) = queues.withLock({
            $0.refusals == refusals ? $0.nextBatch(limits, at: now) : nil
        }) {
            deliver(id, proposal, leader) { [weak self] in self?.answered(batch: id, $0) }
        }
    }
}

/// One request that waits.
private struct ForwardedRequest: Sendable {
    var proposal: Proposal
    let bytes: Int
    let deadline: ContinuousClock.Instant
    let answer: @Sendable (LeaderForwarder.Answer) -> Void
    /// Whether a copy was sent and may be committed, so that the outcome is unknown. It never becomes false again.
    var mayBeCommitted = false
    var onRepetition: (@Sendable () -> Void)?
    var lastRefusal: ProposalReply.Refusal?
    /// The most requests in a batch that begins with this one. It is halved while their entry is too large.
    var batchLimit = Int.max
    /// Whether the request has only outcomes of `RecentPayments`, for which the leader needs no look-up.
    var namesRecentPayments = false
    /// How often the request was sent again because the answer was late.
    var lateAnswers = 0

    var lane: ForwarderQueues.Lane {
        guard namesRecentPayments else { return ForwarderQueues.Lane(proposal) }
        return proposal.isOutcomes ? .recentOutcomes : .numberedOutcomes
    }

    /// Answers a request whose deadline has passed.
    func giveUp(hasLeader: Bool) {
        let reason =
            switch lastRefusal {
            case .lookUpUnavailable:
                "the leader's PostgreSQL is away or lags, so it can't check what this request is about or whether it repeats another"
            case _ where !hasLeader: "no leader: a majority may be away"
            default: "the leader can't be reached"
            }
        giveUp(because: reason)
    }

    func giveUp(because reason: String) {
        answer(.failure(mayBeCommitted ? .deadlineExceeded : .unavailable(reason: reason, retryAfterSeconds: 1)))
    }
}

/// The state of a forwarder.
private struct ForwarderQueues: Sendable {
    enum Lane: Int, CaseIterable {
        /// Certainly new payments: the node made their ids, they have no key or reference, and they are sent for the
        /// first time.
        case new
        /// Payments that may be repetitions.
        case repeatable
        /// Requests with many payments.
        case bulk
        /// Batches of streams, which must keep their order, and changes of streams.
        case stream
        /// Records of the audit log.
        case audit
        /// Batches of imports.
        case `import`
        /// Labels and reviews of alerts.
        case labels
        /// Outcomes that may need a look-up. They may be as many as payments, and analysts must not wait for them.
        case outcomes
        /// Outcomes that need no lookup.
        case recentOutcomes
        /// Outcomes that need no lookup and have an Idempotency-Key. Each request is a batch of its own, and the leader
        /// joins them in one entry.
        case numberedOutcomes
        /// All other changes. They have their own lane because a revocation must not wait for the look-ups of labels.
        case changes

        init(_ proposal: Proposal) {
            self =
                switch proposal {
                case .groups(let groups):
                    if groups.contains(where: { $0.stream != nil }) {
                        .stream
                    } else if !proposal.isDecisions {
                        .bulk
                    } else {
                        groups.contains { $0.mayBeKnown || !$0.allKeys.isEmpty } ? .repeatable : .new
                    }
                case .audit: .audit
                case .import: .import
                case .labels, .reviews: .labels
                case .outcomes: .outcomes
                case .change(_, let change, _): change is StreamChange ? .stream : .changes
                case .verification, .answer: .changes
                case .numbered(_, let proposal): Lane(proposal)
                }
        }
    }

    /// Requests that were sent together.
    struct Batch: Sendable {
        /// An import may wait for PostgreSQL, and its copy would report every payment as a duplicate.
        private static let timeoutFactorOfImports = 5
        /// A large request gets one more timeout for this many records, since a copy would only add to the leader's work.
        private static let recordsPerTimeout = 1_000
        /// The timeout grows by these factors after no, one, and two or more late answers.
        private static let backoffFactors = [1, 4, 16]

        var lane: Lane
        var requests: [ForwardedRequest]
        var leader: NodeID
        var sentAt: ContinuousClock.Instant

        /// The multiple of `Limits.replyTimeout` after which the batch is sent again.
        ///
        /// Only the answer to the latest copy counts. If the leader needs longer than the timeout to refuse a batch, it
        /// needs as long for each copy. Without a growing timeout it would do nothing else.
        var timeoutFactor: Int {
            var base = lane == .import ? Self.timeoutFactorOfImports : 1
            if lane == .bulk {
                let records = requests.reduce(0) { $0 + $1.proposal.recordCount }
                base += records / Self.recordsPerTimeout
            }
            // The first request has waited longest, because new requests join behind those that are sent again.
            let step = min(requests[0].lateAnswers, Self.backoffFactors.count - 1)
            return base * Self.backoffFactors[step]
        }
    }

    /// A lane of payments has at most this many batches under way, so that one travels while the other commits.
    private static let paymentBatchesUnderWay = 2

    var leader: NodeID?
    var term = Term.zero
    var underWay: [UInt64: Batch] = [:]
    /// The number of requests that are queued or under way, and their bytes.
    private(set) var count = 0
    private(set) var bytes = 0
    var isStopped = false
    /// The number of batches that have been refused. `sendDueBatches` stops when it changes.
    var refusals = 0
    private var lanes = [Deque<ForwardedRequest>](repeating: [], count: Lane.allCases.count)
    /// No request has an earlier deadline. This spares most ticks, which run on the thread of consensus, a look at
    /// every request.
    private var earliestDeadline: ContinuousClock.Instant?
    /// The numbers start at random, so that an answer to a batch from before a restart matches no new batch.
    private var lastBatch = UInt64.random(in: 1...(UInt64.max / 2))

    private subscript(lane: Lane) -> Deque<ForwardedRequest> {
        get { lanes[lane.rawValue] }
        _modify { yield &lanes[lane.rawValue] }
    }

    mutating func enqueue(_ request: ForwardedRequest) {
        count += 1
        bytes += request.bytes
        trackDeadline(of: request)
        self[request.lane].append(request)
    }

    private mutating func trackDeadline(of request: ForwardedRequest) {
        earliestDeadline = min(earliestDeadline ?? request.deadline, request.deadline)
    }

    mutating func forget(_ request: ForwardedRequest) {
        count -= 1
        bytes -= request.bytes
    }

    mutating func removeAll() -> [ForwardedRequest] {
        let requests = lanes.flatMap { $0 }
        for request in requests { forget(request) }
        for lane in lanes.indices { lanes[lane].removeAll() }
        return requests
    }

    /// Moves queued requests into a new batch for the leader. Returns nil if there is no request, room or leader.
    mutating func nextBatch(
        _ limits: LeaderForwarder.Limits, at now: () -> ContinuousClock.Instant
    ) -> (id: UInt64, proposal: Proposal, leader: NodeID)? {
        guard !isStopped, let leader else { return nil }
        for lane in Lane.allCases where isDue(lane, limits) {
            let requests = gather(lane, limits)
            lastBatch += 1
            underWay[lastBatch] = Batch(lane: lane, requests: requests, leader: leader, sentAt: now())
            return (lastBatch, Proposal.joined(requests.map(\.proposal)), leader)
        }
        return nil
    }

    private func isDue(_ lane: Lane, _ limits: LeaderForwarder.Limits) -> Bool {
        guard !self[lane].isEmpty else { return false }
        let batches = underWay.values.count { $0.lane == lane }
        // Concurrent payments and outcomes have no order. Other lanes keep theirs by sending one batch at a time.
        return switch lane {
        case .new, .repeatable:
            batches < (self[lane].count >= limits.requestsForSecondBatch ? Self.paymentBatchesUnderWay : 1)
        case .bulk: batches < Self.paymentBatchesUnderWay
        case .numberedOutcomes: batches < limits.numberedOutcomesUnderWay
        default: batches == 0
        }
    }

    private mutating func gather(_ lane: Lane, _ limits: LeaderForwarder.Limits) -> [ForwardedRequest] {
        var requests = [self[lane].removeFirst()]
        var records = requests[0].proposal.recordCount
        var bytes = requests[0].bytes
        let isBulk = lane == .bulk || lane == .stream
        let maximumRecords = min(limits.recordsPerBatch, isBulk ? limits.recordsPerBulkBatch : .max)
        // Proposals of other kinds are sent alone.
        while requests.count < requests[0].batchLimit, let next = self[lane].first,
            next.proposal.isJoinable(with: requests[0].proposal)
        {
            records += next.proposal.recordCount
            bytes += next.bytes
            guard records <= maximumRecords, bytes <= limits.bytesPerBatch else { break }
            requests.append(self[lane].removeFirst())
        }
        return requests
    }

    /// Puts the matching batches back at the head of their queues, in their order. They had no answer, so they may be
    /// committed.
    mutating func requeue(asLate: Bool = false, where matches: (Batch) -> Bool) {
        for id in underWay.keys.sorted(by: >) where matches(underWay[id]!) {
            let batch = underWay.removeValue(forKey: id)!
            for var request in batch.requests.reversed() {
                if asLate { request.lateAnswers += 1 }
                putBack(request, mayBeCommitted: true)
            }
        }
    }

    /// Queues again what may succeed later, and returns the requests that are refused for good.
    mutating func refused(_ batch: Batch, _ refusal: ProposalReply.Refusal) -> [ForwardedRequest] {
        var final: [ForwardedRequest] = []
        for var request in batch.requests.reversed() {
            request.lastRefusal = refusal
            switch refusal {
            case .notLeader, .lookUpUnavailable:
                putBack(request, mayBeCommitted: false)
            case .leadershipLost:
                putBack(request, mayBeCommitted: true)
            case .overloaded where request.mayBeCommitted:
                // An earlier copy may still be committed, so the request must not be reported as refused.
                putBack(request, mayBeCommitted: true)
            case .tooLarge where batch.requests.count > 1:
                request.batchLimit = batch.requests.count / 2
                putBack(request, mayBeCommitted: false)
            case .overloaded, .unreadable, .keyReused, .tooLarge:
                forget(request)
                final.append(request)
            }
        }
        return final.reversed()
    }

    private mutating func putBack(_ request: ForwardedRequest, mayBeCommitted: Bool) {
        var request = request
        if mayBeCommitted {
            request.mayBeCommitted = true
            request.onRepetition?()
            request.proposal = request.proposal.markedAsRepetition()
        }
        self[request.lane].prepend(request)
    }

    /// Removes and returns all requests whose deadline has passed.
    mutating func expire(before now: ContinuousClock.Instant) -> [ForwardedRequest] {
        guard let earliest = earliestDeadline, earliest < now else { return [] }
        // The answers of a batch come in the order of its proposals, so it is given up and repeated as a whole.
        requeue { $0.requests.contains { $0.deadline < now } }
        var expired: [ForwardedRequest] = []
        for lane in lanes.indices where lanes[lane].contains(where: { $0.deadline < now }) {
            expired += lanes[lane].filter { $0.deadline < now }
            lanes[lane].removeAll { $0.deadline < now }
        }
        for request in expired { forget(request) }
        earliestDeadline = nil
        for request in lanes.joined() { trackDeadline(of: request) }
        for batch in underWay.values {
            for request in batch.requests { trackDeadline(of: request) }
        }
        return expired
    }
}

extension Proposal {
    fileprivate var outcomes: [OutcomeReport]? {
        switch self {
        case .outcomes(let reports): reports
        case .numbered(_, let proposal): proposal.outcomes
        default: nil
        }
    }

    /// The error for a proposal that does not fit an entry.
    fileprivate var excess: InvalidField {
        let tooLarge = "are too large for one entry of the log, together with the reasons for their decisions"
        return switch self {
        case .numbered(_, let proposal): proposal.excess
        case .groups(let groups) where groups.contains { $0.stream != nil }:
            InvalidField(field: "records", reason: tooLarge)
        case .groups, .import:
            InvalidField(field: "transactions", reason: "\(tooLarge); send at most 500 in one request")
        default:
            InvalidField(
                field: "transaction_id",
                reason: "names payments of more than 12 MiB together; send at most 500 in one request")
        }
    }
}
