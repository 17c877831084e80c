public import API
import Basics
public import Coordinator
public import Ledger
import LedgerStore
import Logging

/// A decrypted record of a stream that could not be taken.
public struct DeadLetterView: Sendable, Equatable {
    public enum Content: Sendable, Equatable {
        /// The record as the stream delivered it.
        case raw(DeadLetterContent)
        /// A payment whose id belongs to another payment.
        case transaction(TransactionID, Transaction)
    }

    /// The position among all dead letters.
    public let position: EntryPosition
    public let partition: StreamPartition
    public let createdAtMicroseconds: Int64
    public let letter: DeadLetter
    /// The explanation for people.
    public let detail: String
    public let content: Content

    public init(
        position: EntryPosition, partition: StreamPartition, createdAtMicroseconds: Int64, letter: DeadLetter,
        detail: String,
        content: Content
    ) {
        self.position = position
        self.partition = partition
        self.createdAtMicroseconds = createdAtMicroseconds
        self.letter = letter
        self.detail = detail
        self.content = content
    }
}

/// How far the ledger has read each partition, and what it could not take.
public struct KafkaService: LedgerService {
    let coordinator: Coordinator

    public func streams(
        consistency: ReadConsistency, deadlineMilliseconds: Int?
    ) async throws(BackendError) -> StreamOffsets {
        try await coordinator.waitForState(
            consistency, deadline: deadlineMilliseconds.map { .now + .milliseconds($0) } ?? coordinator.requestDeadline)
        return try await coordinator.read { state, _ in state.streams }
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
    ///
    /// - Parameter onlyIfUnknown: a partition that has an offset keeps it.
    public func changeStream(
        _ change: StreamChange, onlyIfUnknown: Bool = false, author: Author
    ) async throws(BackendError) -> StreamChangeReceipt {
        let condition = onlyIfUnknown ? Precondition(noneMatch: .any) : nil
        let made = try await coordinator.change(change, if: condition, by: author)
        coordinator.logger.notice(
            "a partition's offset is set", metadata: ["partition": "\(change.partition)", "author": "\(author.name)"])
        let previous: StreamPosition?
        switch made.outcome {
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
            logIndex: made.index)
    }

    /// The dead letters after `position`, as far as this node has applied the log, in log order. `limit`: 1...100.
    public func deadLetters(
        after position: EntryPosition, limit: Int
    ) async throws(BackendError) -> Page<DeadLetterView, EntryPosition> {
        try coordinator.checkReads()
        let stored = try await coordinator.relaying {
            try await store.deadLetters(
                after: position, limit: limit, atLeast: coordinator.stateIndex, deadline: coordinator.requestDeadline)
        }
        let letters: [DeadLetterView] = try stored.letters.map(view)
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
            createdAtMicroseconds: stored.createdAtMicroseconds, letter: letter,
            detail: letter.detail(in: stored.partition, sealer), content: content)
    }
}
