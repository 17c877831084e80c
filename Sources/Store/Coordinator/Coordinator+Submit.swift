import Basics
public import Detection
public import Ledger
import LedgerStore
import Raft
import Security
import Synchronization

/// The result of submitting a batch of a stream.
public enum StreamOutcome: Sendable, Equatable {
    /// The batch is committed on a majority, at or below the index. The next batch continues after it.
    case committed(StreamReceipt, commitIndex: UInt64)
    /// The batch does not continue the ledger's offsets, and nothing of it was stored. The entry with this outcome is
    /// committed.
    case refused(StreamRefusal)
}

/// Carries payments from this node to the leader's ledger, and turns its answers into receipts.
///
/// A payment has been parsed and has passed the `Intake` when it comes here. It then goes this way:
///
/// 1. `seal` gives it an id and a fingerprint, and encrypts it. The payments of one request form a `ProposedGroup`.
/// 2. `LeaderForwarder` sends the group to the leader's `Sequencer.submit`, and sends it again after an election.
/// 3. `Sequencer.proposePayments` has the state drop duplicates and judge the new payments, and appends them to the
///    log.
/// 4. When that entry is committed, the `GroupOutcome` comes back, and `submit` turns it into a receipt.
///
/// The ledger refuses a known id or reference with other content. Such a payment may still be a repetition that brings
/// its `PaymentOutcome`, such as a decline by the issuer: see `Coordinator+Resend`.
extension Coordinator {
    /// An error says exactly which references are in use only for up to this many payments, since each costs a look-up.
    private static let reusedPaymentsLookedUp = 32
    /// What a payment adds to the fingerprint of its request: 8 bytes of its own fingerprint and 16 of its id.
    private static let fingerprintedBytesPerPayment = 24

    /// The numbers of this node and of the leader; nil while it knows no leader.
    public var leadership: (node: UInt64, leader: UInt64)? { forwarder.leader.map { (node.number, $0.number) } }

    /// The rules in force, as far as this node has applied the log.
    public var activeRules: RuleProgram { known { $0.registry.program } }

    /// Returns the decision that the payment would get after all that is acknowledged. Stores and counts nothing.
    public func dryRun(_ submitted: SubmittedTransaction) async throws(BackendError) -> ScoredDecision {
        let record = ProposedRecord(
            sealing: submitted.transaction, id: ids.next(), isOccurrenceGiven: true, sealer,
            blindIndex)
        let decision = try await read(.linearizable) { [sealer, clock] state, judge in
            try? state.dryRun(record, nowMicroseconds: clock.now, sealer: sealer, judge: judge)
        }
        guard let decision else { throw .internal("a node can't open what it has sealed") }
        return decision
    }

    /// Proposes a submission and returns once it is committed on a majority.
    public func submit(_ submission: Submission) async throws(BackendError) -> SubmissionReceipt {
        try checkWrites()
        let group = try seal(submission)
        let start = ContinuousClock.now
        let deadline = start + .milliseconds(submission.deadlineMilliseconds)
        defer { latency.record(since: start) }
        let wasRepeated = Atomic(false)
        let markAsRepeated: @Sendable () -> Void = { wasRepeated.store(true, ordering: .relaxed) }
        var (index, outcome) = try await propose(group, deadline, onRepetition: markAsRepeated)
        if outcome.isReuse {
            (index, outcome) = try await resend(
                submission, group, refusedAs: outcome, at: index, deadline, onRepetition: markAsRepeated)
        }
        // A key outlasts the erasure of its payments, which then can't be compared with the request.
        if outcome == .keyReused, try await areErased(group.records) {
            outcome = .accepted(group.records.map { _ in .erased })
        }
        let items: [SubmissionReceipt.Item]
        switch outcome {
        case .accepted(let outcomes):
            guard outcomes.count == group.records.count else {
                throw .internal("\(outcomes.count) outcomes for \(group.records.count) records")
            }
            items = zip(group.records, outcomes).map { record, outcome in
                switch outcome {
                case .accepted(let decision): .init(id: record.id, isDuplicate: false, decision: decision)
                case .duplicate: .init(id: record.id, isDuplicate: true, decision: nil)
                case .duplicateOf(let id): .init(id: id, isDuplicate: true, decision: nil)
                case .erased: .erased(record.id, decision: nil)
                }
            }
        case .duplicateKey(let first, let count):
            // The ids of the first request with this key: the client's own, or consecutive ones.
            let given = submission.transactions.compactMap(\.id)
            var ids = given.isEmpty ? (0..<count).map { first.advanced(by: $0) } : given
            // A reference may have named an even earlier payment.
            let named = zip(ids.indices, submission.transactions).compactMap { position, submitted in
                submitted.transaction.references.first.map { (position: position, reference: $0) }
            }
            for (name, id) in zip(named, try await self.ids(ofReferences: named.map(\.reference))) {
                if let id { ids[name.position] = id }
            }
            items = ids.map { .init(id: $0, isDuplicate: true, decision: nil) }
        // Stored payments may have texts that are not normalised, and then have the fingerprint of the texts as they
        // were sent. So a refused request is tried once more in that form. Only what is known already is submitted
        // again, so nothing new is stored in that form.
        case .keyReused:
            guard let sent = submission.asSent() else { throw .idempotencyKeyReused }
            return try await submit(sent)
        case .idReused(let ids):
            let reused = Set(ids)
            guard let sent = submission.asSent(where: { $0.id.map(reused.contains) ?? false }) else {
                throw .transactionIDReused(ids)
            }
            return try await submit(sent)
        case .referenceReused(let ids):
            let reused = Set(ids)
            var references: [String] = []
            for (record, submitted) in zip(group.records, submission.transactions) where reused.contains(record.id) {
                references += await storedReferences(
                    among: Array(submitted.transaction.references), looksUp: ids.count <= Self.reusedPaymentsLookedUp)
            }
            throw .referenceReused(references)
        case .streamed, .streamRefused, .reported: throw .internal("a request was answered like a batch of a stream")
        }
        var filled = submission.wantsDecisions ? await withDecisions(items) : items
        if submission.wantsDecisions { filled = await withDecisionsOfErased(filled, group) }
        if wasRepeated.load(ordering: .relaxed) { filled = try await withoutOwnCopies(filled, of: submission, group) }
        return SubmissionReceipt(items: filled, commitIndex: index.rawValue)
    }

    /// After an election or a late answer the forwarder sends a request again, and the ledger may find its first copy. Such a
    /// payment is no duplicate for the client.
    ///
    /// No other request can have an id that this node has made for this one. If the client chose the id, the stored body
    /// shows whose it is, because no two encryptions give the same bytes.
    private func withoutOwnCopies(
        _ items: [SubmissionReceipt.Item], of submission: Submission, _ group: ProposedGroup
    ) async throws(BackendError) -> [SubmissionReceipt.Item] {
        let suspects = items.indices.filter {
            items[$0].isDuplicate && !items[$0].isErased && items[$0].id == group.records[$0].id
        }
        let chosenIDs = suspects.compactMap { submission.transactions[$0].id }
        // Any other error would tell the client that nothing was stored.
        guard let stored = try? await storedPayments(among: chosenIDs) else { throw .deadlineExceeded }
        var items = items
        for index in suspects {
            let record = group.records[index]
            guard submission.transactions[index].id == nil || isCopy(stored[record.id]?.firstBody, of: record) else {
                continue
            }
            items[index] = .init(id: record.id, isDuplicate: false, decision: items[index].decision)
        }
        return items
    }

    /// Whether the stored body is this record's own. The leader may have encrypted it again under a new key.
    private func isCopy(_ body: [UInt8]?, of record: ProposedRecord) -> Bool {
        guard let body, let key = KeyID(ofSealed: body) else { return false }
        guard key != KeyID(ofSealed: record.body) else { return body == record.body }
        return body == (try? Resealer(sealer, to: key, from: sealer.ring.keyIDs))?.body(record.body, of: record.id)
    }

    /// Returns those references of a refused payment that belong to a stored payment, or all of them if that is not
    /// known.
    private func storedReferences(among references: [String], looksUp: Bool) async -> [String] {
        guard references.count > 1, looksUp, let owners = try? await ids(ofReferences: references) else {
            return references
        }
        let stored = zip(references, owners).compactMap { reference, owner in owner == nil ? nil : reference }
        return stored.isEmpty ? references : stored
    }

    func propose(
        _ group: ProposedGroup, _ deadline: ContinuousClock.Instant, onRepetition: (@Sendable () -> Void)? = nil
    ) async throws(BackendError) -> (LogIndex, GroupOutcome) {
        let (index, outcome) = try await forwarder.submit(
            .groups([group]), deadline: deadline, onRepetition: onRepetition)
        guard case .groups(let outcomes) = outcome, outcomes.count == 1 else {
            throw .internal("no outcome for a group")
        }
        return (index, outcomes[0])
    }

    /// Converts a submission for the ledger: ids, blind indexes, fingerprints and sealed bodies. Throws
    /// `BackendError.invalid` if the submission contradicts itself.
    private func seal(_ submission: Submission) throws(BackendError) -> ProposedGroup {
        let given = submission.transactions.count { $0.id != nil }
        guard given == 0 || given == submission.transactions.count || submission.idempotencyKey == nil else {
            throw .invalid([
                InvalidField(
                    field: "transaction_id",
                    reason: "must be given for all or for none of the transactions of a request with an Idempotency-Key"
                )
            ])
        }
        var nextID = ids.next(count: max(1, submission.transactions.count - given))
        let records = submission.transactions.map { submitted in
            let id = submitted.id ?? nextID
            if submitted.id == nil { nextID = nextID.advanced(by: 1) }
            return submitted.sealed(as: id, sealer, blindIndex)
        }
        return group(of: records, for: submission)
    }

    func group(of records: [ProposedRecord], for submission: Submission) -> ProposedGroup {
        let hasOwnIDs = submission.transactions.contains { $0.id != nil }
        guard let text = submission.idempotencyKey else {
            return ProposedGroup(records: records, mayBeKnown: hasOwnIDs)
        }
        // The fingerprint of the whole request covers its content and order. Ids count only if the client chose them.
        var content = ByteWriter(reservingCapacity: records.count * Self.fingerprintedBytesPerPayment)
        for record in records {
            content.write(record.fingerprint)
            if hasOwnIDs { content.write(record.id.rawValue) }
        }
        return ProposedGroup(
            key: IdempotencyKey(subject: submission.subject, key: text, blindIndex),
            keyFingerprint: blindIndex.fingerprint(of: content.bytes), records: records, mayBeKnown: hasOwnIDs)
    }

    /// Adds the decisions of duplicates. The submission is already committed, so a failed read is no error.
    private func withDecisions(_ items: [SubmissionReceipt.Item]) async -> [SubmissionReceipt.Item] {
        let duplicates = items.filter { $0.decision == nil && !$0.isErased }.map(\.id)
        guard !duplicates.isEmpty, let stored = try? await storedPayments(among: duplicates) else { return items }
        return items.map { item in
            guard item.decision == nil, !item.isErased else { return item }
            return .init(id: item.id, isDuplicate: true, decision: stored[item.id]?.decision)
        }
    }

    private func areErased(_ records: [ProposedRecord]) async throws(BackendError) -> Bool {
        try await read { [sealer] state, _ in records.allSatisfy { state.wasErased($0, sealer) } }
    }

    /// A payment that is not stored because of an erasure is judged all the same, as in a dry run. It may be a checkout
    /// whose clock is behind, and a customer's block outlasts the erasure.
    private func withDecisionsOfErased(
        _ items: [SubmissionReceipt.Item], _ group: ProposedGroup
    ) async -> [SubmissionReceipt.Item] {
        var items = items
        for index in items.indices where items[index].isErased {
            let record = group.records[index]
            let decision = try? await read { [sealer, clock] state, judge in
                try? state.dryRun(record, nowMicroseconds: clock.now, sealer: sealer, judge: judge)
            }
            items[index] = .erased(record.id, decision: decision)
        }
        return items
    }

    // MARK: Kafka

    /// The most records in one batch, including refused ones.
    public static let streamRecordsPerRequest = 4_096

    /// The most sealed bytes in one batch.
    public static let streamBytesPerRequest = 4 << 20

    /// Proposes a batch of a stream, `group.stream`. Answers once the batch is committed on a majority or the ledger
    /// has refused it: exactly once, on any thread, and possibly before this method returns. Batches that one thread
    /// submits reach the ledger in their order, but one with a reused id or reference goes there again.
    ///
    /// After an error the batch may or may not have been stored. Sending it again is safe, because each offset counts
    /// once.
    ///
    /// - Parameter ownTopics: the topics whose records may be updates of stored payments.
    public func submitStream(
        _ group: ProposedGroup, ownTopics: Set<String> = [], deadlineMilliseconds: Int,
        answer: @escaping @Sendable (Result<StreamOutcome, BackendError>) -> Void
    ) {
        guard group.stream != nil else {
            return answer(.failure(.internal("a request is not a batch of a stream")))
        }
        var group = group
        group.isRefusedOnReuse = true
        let proposal = Proposal.groups([group])
        guard proposal.recordCount <= Self.streamRecordsPerRequest,
            proposal.byteCount <= Self.streamBytesPerRequest
        else {
            let limit = "\(Self.streamRecordsPerRequest) records and \(Self.streamBytesPerRequest) bytes"
            return answer(.failure(.invalid([InvalidField(field: "records", reason: "must be at most \(limit)")])))
        }
        let deadline = ContinuousClock.now + .milliseconds(deadlineMilliseconds)
        sequencer.preparation.pass(streamed: group) { [self] prepared in
            forward(streamed: prepared, ownTopics: ownTopics, deadline, answer: answer)
        }
    }

    private func forward(
        streamed group: ProposedGroup, ownTopics: Set<String>, _ deadline: ContinuousClock.Instant,
        answer: @escaping @Sendable (Result<StreamOutcome, BackendError>) -> Void
    ) {
        forwarder.submit(.groups([group]), deadline: deadline) { [self] result in
            guard case .groups(let outcomes)? = try? result.get().outcome, outcomes.contains(where: \.isReuse) else {
                return answer(result.flatMap { Self.outcome($0.outcome, at: $0.index) })
            }
            Task {
                do throws(BackendError) {
                    let (index, outcome) = try await resend(streamBatch: group, ownTopics: ownTopics, deadline)
                    answer(Self.outcome(.groups([outcome]), at: index))
                } catch {
                    answer(.failure(error))
                }
            }
        }
    }

    private static func outcome(_ answer: ProposalOutcome, at index: LogIndex) -> Result<StreamOutcome, BackendError> {
        guard case .groups(let outcomes) = answer, outcomes.count == 1 else {
            return .failure(.internal("no outcome for a group"))
        }
        switch outcomes[0] {
        case .streamed(let receipt): return .success(.committed(receipt, commitIndex: index.rawValue))
        case .streamRefused(let refusal): return .success(.refused(refusal))
        case .accepted, .duplicateKey, .keyReused, .idReused, .referenceReused, .reported:
            return .failure(.internal("a batch of a stream was answered like a request"))
        }
    }
}
