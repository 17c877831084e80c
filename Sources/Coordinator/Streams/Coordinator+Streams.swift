public import API
import Basics
public import Ledger
import LedgerStore
import Raft
import Security

/// The result of submitting a batch of a stream.
public enum StreamOutcome: Sendable, Equatable {
    /// The batch is committed on a majority, at or below the index. The next batch continues after it.
    case taken(StreamReceipt, commitIndex: UInt64)
    /// The batch does not continue the ledger's offsets, and nothing of it was taken. The entry with this outcome is
    /// committed.
    case refused(StreamRefusal)
}

/// A decrypted record of a stream that could not be taken.
public struct DeadLetterView: Sendable, Equatable {
    public enum Content: Sendable, Equatable {
        /// The record as the stream delivered it.
        case raw(DeadLetterContent)
        /// A payment whose id belongs to another payment.
        case transaction(TransactionID, Transaction)
    }

    /// The position among all dead letters.
    public let position: OutboxPosition
    public let partition: StreamPartition
    public let createdAtMicroseconds: Int64
    public let letter: DeadLetter
    public let content: Content

    public init(
        position: OutboxPosition, partition: StreamPartition, createdAtMicroseconds: Int64, letter: DeadLetter,
        content: Content
    ) {
        self.position = position
        self.partition = partition
        self.createdAtMicroseconds = createdAtMicroseconds
        self.letter = letter
        self.content = content
    }
}

extension Coordinator {
    /// The most records in one batch, including refused ones.
    public static let streamRecordsPerRequest = 4_096
    /// The most sealed bytes in one batch.
    public static let streamBytesPerRequest = 4 << 20

    /// Proposes a batch of a stream, `group.stream`. Answers once the batch is committed on a majority or the ledger
    /// has refused it: exactly once, on any thread, and possibly before this method returns. Batches that one thread
    /// submits reach the ledger in their order.
    ///
    /// After an error the batch may or may not have been taken. Sending it again is safe, because each offset counts
    /// once.
    public func submitStream(
        _ group: ProposedGroup, deadlineMilliseconds: Int,
        answer: @escaping @Sendable (Result<StreamOutcome, BackendError>) -> Void
    ) {
        guard let stream = group.stream else {
            return answer(.failure(.internal("a request is not a batch of a stream")))
        }
        let proposal = Proposal.groups([group])
        guard group.records.count + stream.deadLetters.count <= Self.streamRecordsPerRequest,
            proposal.byteCount <= Self.streamBytesPerRequest
        else {
            let limit = "\(Self.streamRecordsPerRequest) records and \(Self.streamBytesPerRequest) bytes"
            return answer(.failure(.invalid([InvalidField(field: "records", reason: "must be at most \(limit)")])))
        }
        let deadline = ContinuousClock.now + .milliseconds(deadlineMilliseconds)
        forwarder.submit(proposal, deadline: deadline) { result in
            answer(result.flatMap { Self.outcome($0.outcome, at: $0.index) })
        }
    }

    private static func outcome(_ answer: ProposalOutcome, at index: LogIndex) -> Result<StreamOutcome, BackendError> {
        guard case .groups(let outcomes) = answer, outcomes.count == 1 else {
            return .failure(.internal("no outcome for a group"))
        }
        switch outcomes[0] {
        case .streamed(let receipt): return .success(.taken(receipt, commitIndex: index.rawValue))
        case .streamRefused(let refusal): return .success(.refused(refusal))
        case .accepted, .duplicateKey, .keyReused, .idReused:
            return .failure(.internal("a batch of a stream was answered like a request"))
        }
    }

    public func streams(
        consistency: ReadConsistency, deadlineMilliseconds: Int?
    ) async throws(BackendError) -> StreamOffsets {
        try await folded(
            consistency, deadline: deadlineMilliseconds.map { .now + .milliseconds($0) } ?? requestDeadline)
        return try await read { state, _ in state.streams }
    }

    /// The next offset that the ledger takes from each partition, sorted by topic and partition.
    public func streamOffsets(
        consistency: ReadConsistency, deadlineMilliseconds: Int? = nil
    ) async throws(BackendError) -> [StreamOffset] {
        try await streams(consistency: consistency, deadlineMilliseconds: deadlineMilliseconds).all.map {
            partition, position in
            StreamOffset(
                topic: partition.topic, partition: partition.number, clusterID: position.clusterID,
                nextOffset: position.nextOffset)
        }
    }

    /// Sets the offset at which the ledger continues in a partition, after an operator has replaced the stream. Records
    /// in between are skipped or read again.
    public func changeStream(_ change: StreamChange, author: String) async throws(BackendError) -> StreamChangeReceipt {
        try await changeStream(change, author: author, onlyIfUnknown: false)
    }

    /// - Parameter onlyIfUnknown: a partition that has an offset keeps it.
    package func changeStream(
        _ change: StreamChange, author: String, onlyIfUnknown: Bool
    ) async throws(BackendError) -> StreamChangeReceipt {
        let (index, answer) = try await carry(
            .stream(
                author: Self.bounded(author: author), change, onlyIfUnknown: onlyIfUnknown && clusterVersion >= .v0_3))
        guard case .stream(let outcome) = answer else { throw .internal("no outcome for a stream's change") }
        let previous: StreamPosition?
        switch outcome {
        case .changed(let position): previous = position
        case .unchanged: previous = change.position
        case .refused(let refusal): throw .conflict(code: .tooManyStreams, detail: "\(refusal)")
        }
        // Confirming an offset also drops the last record, which is no change to the operator.
        let changed =
            previous.map { StreamPosition(clusterID: $0.clusterID, nextOffset: $0.nextOffset) } != change.position
        return StreamChangeReceipt(
            topic: change.partition.topic, partition: change.partition.number,
            previous: previous.map { .init(clusterID: $0.clusterID, nextOffset: $0.nextOffset) }, changed: changed,
            logIndex: index.rawValue)
    }

    /// The dead letters after `position`, as far as this node has folded the log, in log order. `limit`: 1...100.
    public func deadLetters(
        after position: OutboxPosition, limit: Int
    ) async throws(BackendError) -> Page<DeadLetterView, OutboxPosition> {
        try checkReads()
        let stored = try await reading {
            try await store.deadLetters(after: position, limit: limit, atLeast: foldedIndex, deadline: requestDeadline)
        }
        var letters: [DeadLetterView] = []
        for letter in stored.letters { letters.append(try view(letter)) }
        return Page(letters, next: stored.hasMore ? letters.last?.position : nil)
    }

    func view(_ stored: StoredDeadLetter) throws(BackendError) -> DeadLetterView {
        let letter = stored.letter
        let content: DeadLetterView.Content
        if let id = letter.transactionID {
            content = .transaction(id, try open(letter.content, of: id))
        } else {
            do {
                content = .raw(
                    try DeadLetterContent(opening: letter.content, at: letter.offset, of: stored.partition, sealer))
            } catch {
                throw .internal("the dead letter at \(stored.position) can't be opened: \(error)")
            }
        }
        return DeadLetterView(
            position: stored.position, partition: stored.partition,
            createdAtMicroseconds: stored.createdAtMicroseconds, letter: letter, content: content)
    }
}
