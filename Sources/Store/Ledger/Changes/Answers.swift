public import Basics
import DequeModule
public import Raft

/// Identifies a request, so that it is recognised when it comes again.
public struct RequestNumber: Sendable, Equatable {
    /// A number that a node has drawn is kept for ten minutes. The node gives up after a minute at most.
    private static let drawnLifetimeMicroseconds: Int64 = 600_000_000

    public let value: UInt128
    /// A keyed hash of the request's content, if `value` comes from a client's Idempotency-Key. Nil if a node has drawn
    /// it.
    public let fingerprint: UInt64?
    /// What the node needs beside the outcome to give the same answer again. It names no customer.
    public let memo: [UInt8]

    public init(_ value: UInt128, fingerprint: UInt64? = nil, memo: [UInt8] = []) {
        self.value = value
        self.fingerprint = fingerprint
        self.memo = memo
    }

    /// How long the request's answer is kept.
    package var lifetimeMicroseconds: Int64 {
        fingerprint == nil ? Self.drawnLifetimeMicroseconds : IdempotencyKey.lifetimeMicroseconds
    }
}

/// The outcome of a numbered request. It follows the command in the entry that the request has made.
public struct Answer: Sendable, Equatable {
    public let request: RequestNumber
    /// The leader encodes it. The state does not read it.
    public let outcome: [UInt8]

    public init(to request: RequestNumber, outcome: [UInt8]) {
        self.request = request
        self.outcome = outcome
    }
}

/// The answers to recent requests.
///
/// A request comes again if its answer was lost, for example in an election, and must not take effect twice. So its
/// answer is part of its entry, and every node keeps it. Any leader then finds the first answer and changes nothing.
///
/// The answers form a queue. `add` removes the oldest while they have expired or a limit would be exceeded, so the
/// content depends only on the log. `order` has each key of `byNumber` once, and `byteCount` is the sum over its
/// values.
struct Answers: Sendable {
    static let countKept = 100_000
    /// 16 MiB.
    static let bytesKept = 16 << 20

    /// The state has one `Answers` for each kind, so that no kind pushes another out.
    enum Kind: Int {
        /// A node has drawn the request's number.
        case drawn
        /// The number comes from a client's Idempotency-Key.
        case key
        /// The number comes from the key of a request with outcomes. These can be as many as the payments.
        case keyOfOutcomes
    }

    struct Kept: Sendable {
        let answer: Answer
        let timeMicroseconds: Int64
        /// Nil until the entry is committed.
        var index: LogIndex?

        var byteCount: Int { answer.outcome.count + answer.request.memo.count }
        func isValid(at time: Int64) -> Bool { time - timeMicroseconds < answer.request.lifetimeMicroseconds }
    }

    private var byNumber: [UInt128: Kept] = [:]
    /// Oldest first.
    private var order: Deque<UInt128> = []
    private var byteCount = 0

    subscript(number: UInt128) -> Kept? { byNumber[number] }

    /// Adds an answer, and returns the answers that it has removed, oldest first.
    mutating func add(_ new: Kept) -> [Kept] {
        var removed: [Kept] = []
        while let oldest = order.first.flatMap({ byNumber[$0] }),
            !oldest.isValid(at: new.timeMicroseconds) || order.count >= Self.countKept
                || byteCount + new.byteCount > Self.bytesKept
        {
            forget(order.removeFirst())
            removed.append(oldest)
        }
        order.append(keep(new))
        return removed
    }

    mutating func settle(_ number: UInt128, at index: LogIndex) { byNumber[number]?.index = index }

    /// Undoes the last `add`, which has returned `removed`.
    mutating func undo(restoring removed: [Kept]) {
        forget(order.removeLast())
        for kept in removed.reversed() { order.prepend(keep(kept)) }
    }

    private mutating func keep(_ kept: Kept) -> UInt128 {
        byNumber[kept.answer.request.value] = kept
        byteCount += kept.byteCount
        return kept.answer.request.value
    }

    private mutating func forget(_ number: UInt128) {
        byteCount -= byNumber.removeValue(forKey: number)?.byteCount ?? 0
    }
}

extension LedgerState {
    subscript(answers kind: Answers.Kind) -> Answers {
        get { answers[kind.rawValue] }
        _modify { yield &answers[kind.rawValue] }
    }

    func kind(of answer: Answer, after command: Command?) -> Answers.Kind {
        if answer.request.fingerprint == nil { return .drawn }
        if case .outcomes? = command, control.clusterVersion.separatesAnswersToOutcomes { return .keyOfOutcomes }
        // Only outcomes bring a number into an entry of payments.
        if case .transactions? = command { return .keyOfOutcomes }
        return .key
    }

    /// Returns the answer that this request has got, with the index of its entry unless that is pending.
    public func firstAnswer(to request: RequestNumber, nowMicroseconds now: Int64) -> (
        answer: Answer, index: LogIndex?
    )? {
        let kinds: [Answers.Kind] = request.fingerprint == nil ? [.drawn] : [.key, .keyOfOutcomes]
        for kind in kinds {
            if let kept = self[answers: kind][request.value], kept.isValid(at: max(now, timeMicroseconds)) {
                return (kept.answer, kept.index)
            }
        }
        return nil
    }

    /// On the leader, adds the answer to the entry that was just proposed, or makes an entry for it. The request must
    /// have no `firstAnswer`.
    public mutating func propose<Outcome>(
        _ answer: Answer, with proposal: StateUpdate<Outcome>, nowMicroseconds: Int64
    ) -> StateUpdate<Outcome> {
        var undo = proposal.undo ?? applyAhead(at: max(nowMicroseconds, timeMicroseconds)) { _, _ in }
        let kind = kind(of: answer, after: proposal.command)
        undo.answers.append((kind, remember(answer, as: kind, at: nil)))
        pending[pending.count - 1].requests.append((kind, answer.request.value))
        return StateUpdate(proposal.command ?? .answer(timeMicroseconds: timeMicroseconds), proposal.outcome, undo)
    }

    mutating func remember(_ answer: Answer, as kind: Answers.Kind, at index: LogIndex?) -> [Answers.Kept] {
        let time = timeMicroseconds
        let removed = self[answers: kind].add(.init(answer: answer, timeMicroseconds: time, index: index))
        // An outcome can't take effect twice, so the loss of its answer needs no alert.
        if kind != .keyOfOutcomes { control.droppedAnswers += UInt64(removed.count { $0.isValid(at: time) }) }
        return removed
    }
}

// MARK: - Bytes

extension RequestNumber: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(value, fingerprint, memo) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(reader.next(), fingerprint: reader.next(), memo: reader.next())
    }
}

extension Answer: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(request, outcome) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(to: reader.next(), outcome: reader.next())
    }
}

extension Answers: ByteCodable {
    /// An answer's request number (21 bytes), the length of its outcome (4), its time (8) and its index (8).
    private static let minimumKeptByteCount = 41

    /// No proposal may be pending.
    func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(order.count))
        for kept in order.lazy.compactMap({ byNumber[$0] }) {
            writer.put(kept.answer, kept.timeMicroseconds, kept.index?.rawValue ?? 0)
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: Self.minimumKeptByteCount)) {
            let kept = try Kept(answer: reader.next(), timeMicroseconds: reader.next(), index: LogIndex(reader.next()))
            order.append(keep(kept))
        }
        guard order.count == byNumber.count else {
            throw MalformedBytes(offset: reader.offset, reason: "a number twice")
        }
    }
}
