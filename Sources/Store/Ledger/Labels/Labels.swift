public import Basics
public import Detection

/// What became known of a payment afterwards, on its way to the leader.
public struct ProposedLabel: Sendable, Equatable {
    /// Its own: a label that has to be carried to the leader again is recognised by it. The ledger remembers the
    /// numbers of the labels that were taken last, `LedgerConfiguration.labels` of them at most, half at least.
    public var number: UInt64
    /// The payment's.
    public var id: TransactionID
    /// Nil takes a label back: see `LedgerState.withdrawal`.
    public let verdict: Verdict?
    /// Who says so; 1...`maximumSourceLength` characters, none of them a control character.
    public let source: String
    /// When it was found out; microseconds since 1970 UTC, within `PaymentEvent.occurredAtRange`. Or `undated`.
    public var labelledAtMicroseconds: Int64

    public static let maximumSourceLength = 64
    /// In place of a time: the leader dates it, so that the clocks of two nodes can't change the order of two labels.
    public static let undated = PaymentEvent.occurredAtRange.upperBound

    public init(
        number: UInt64 = .random(in: .min ... .max), id: TransactionID, verdict: Verdict?, source: String,
        labelledAtMicroseconds: Int64
    ) {
        self.number = number
        self.id = id
        self.verdict = verdict
        self.source = source
        self.labelledAtMicroseconds = labelledAtMicroseconds
    }

    /// With this time if it has none.
    public func dated(_ time: Int64) -> ProposedLabel {
        guard labelledAtMicroseconds == Self.undated else { return self }
        return ProposedLabel(number: number, id: id, verdict: verdict, source: source, labelledAtMicroseconds: time)
    }

    /// Whether `source` may be a label's.
    public static func isValid(source: String) -> Bool {
        !source.isEmpty && source.hasAtMost(characters: maximumSourceLength)
            && !source.utf8.contains { $0 < 0x20 || $0 == 0x7F }
    }
}

/// What became of a label. Final once the entry that carries it is committed.
public enum LabelOutcome: UInt8, Sendable, CaseIterable, ByteCodable {
    /// The payment had none before.
    case accepted = 0
    /// The payment had another verdict before, whose effect is taken back.
    case changed = 1
    /// The payment has this verdict already. At most its time has changed.
    case unchanged = 2
    case unknownTransaction = 3
    /// The payment has the other verdict with a later time: nothing was done.
    case outdated = 4
}

/// Which models judged a payment, and whether they flagged it: decided otherwise than approve.
public struct JudgedPayment: Sendable, Equatable {
    /// Nil: rules alone.
    public let model: ModelID?
    public let isFlagged: Bool
    public let shadowModel: ModelID?
    public let isFlaggedByShadow: Bool

    public init(
        model: ModelID? = nil, isFlagged: Bool = false, shadowModel: ModelID? = nil, isFlaggedByShadow: Bool = false
    ) {
        self.model = model
        self.isFlagged = isFlagged
        self.shadowModel = shadowModel
        self.isFlaggedByShadow = isFlaggedByShadow
    }
}

/// A label as the log and every database hold it, with all that the fold needs of its payment.
public struct LedgerLabel: Sendable, Equatable {
    /// The proposed label's; nil: it is part of a review, which has a number of its own.
    public let number: UInt64?
    /// The payment's.
    public let id: TransactionID
    /// Of the payment.
    public let userKey: UInt64
    /// Nil: the payment has no label any more.
    public let verdict: Verdict?
    /// The payment's verdict by the label before. It equals `verdict` in a label without an effect.
    public let previous: Verdict?
    public let source: String
    public let labelledAtMicroseconds: Int64
    public let judged: JudgedPayment
    /// The payment's, sealed as in `LedgerRecord`. Empty in those of `LedgerState.keeping`.
    public let body: [UInt8]
    /// See `Decision.course`. Kept only without a verdict, and read only without `progress`.
    public let course: Decision
    /// From version 0.4 on, if it has a body.
    public let progress: PaymentProgress?

    public init(
        number: UInt64? = nil, id: TransactionID, userKey: UInt64, verdict: Verdict?, previous: Verdict?,
        source: String,
        labelledAtMicroseconds: Int64, judged: JudgedPayment, body: [UInt8], course: Decision = .approve,
        progress: PaymentProgress? = nil
    ) {
        self.number = number
        self.id = id
        self.userKey = userKey
        self.verdict = verdict
        self.previous = previous
        self.source = source
        self.labelledAtMicroseconds = labelledAtMicroseconds
        self.judged = judged
        self.body = body
        self.course = verdict == nil ? course : .approve
        self.progress = progress
    }

    var outcome: LabelOutcome { previous == nil ? .accepted : previous == verdict ? .unchanged : .changed }
}

// MARK: - Between nodes, and in the log

extension ProposedLabel: ByteCodable {
    public static let minimumByteCount = 36

    public func encode(into writer: inout ByteWriter) {
        writer.write(number)
        writer.write(id.rawValue)
        writer.writeVerdict(verdict)
        writer.writeString(source)
        writer.write(labelledAtMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        number = try reader.read()
        id = try TransactionID(from: &reader)
        verdict = try reader.readVerdict()
        source = try reader.readString(where: ProposedLabel.isValid(source:))
        labelledAtMicroseconds = try reader.readEventTime()
    }
}

extension LedgerLabel: ByteCodable {
    public static let minimumByteCount = 42
    private static let hasPrevious: UInt8 = 1
    private static let hasModel: UInt8 = 2
    private static let flagged: UInt8 = 4
    private static let hasShadow: UInt8 = 8
    private static let shadowFlagged: UInt8 = 16
    private static let hasNumber: UInt8 = 32
    private static let hasProgress: UInt8 = 64

    public func encode(into writer: inout ByteWriter) {
        writer.write(id.rawValue)
        writer.write(userKey)
        writer.writeVerdict(verdict)
        writer.write(
            (previous == nil ? 0 : Self.hasPrevious) | (judged.model == nil ? 0 : Self.hasModel)
                | (judged.isFlagged ? Self.flagged : 0) | (judged.shadowModel == nil ? 0 : Self.hasShadow)
                | (judged.isFlaggedByShadow ? Self.shadowFlagged : 0) | (number == nil ? 0 : Self.hasNumber)
                | (progress == nil ? 0 : Self.hasProgress))
        if let number { writer.write(number) }
        if let previous { writer.write(previous.rawValue) }
        if let model = judged.model { writer.write(model.rawValue) }
        if let model = judged.shadowModel { writer.write(model.rawValue) }
        writer.writeString(source)
        writer.write(labelledAtMicroseconds)
        writer.writeBlock(body)
        if verdict == nil { writer.write(course.rawValue) }
        progress?.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try TransactionID(from: &reader)
        userKey = try reader.read()
        verdict = try reader.readVerdict()
        let flags = try reader.read(UInt8.self)
        guard flags < 128 else { throw MalformedBytes(offset: reader.offset - 1, reason: "unknown flags") }
        number = flags & Self.hasNumber == 0 ? nil : try reader.read()
        previous = flags & Self.hasPrevious == 0 ? nil : try Verdict(from: &reader)
        judged = JudgedPayment(
            model: flags & Self.hasModel == 0 ? nil : try ModelID(from: &reader),
            isFlagged: flags & Self.flagged != 0,
            shadowModel: flags & Self.hasShadow == 0 ? nil : try ModelID(from: &reader),
            isFlaggedByShadow: flags & Self.shadowFlagged != 0)
        source = try reader.readString(where: ProposedLabel.isValid(source:))
        labelledAtMicroseconds = try reader.readEventTime()
        body = [UInt8](try reader.readBlock())
        course = verdict == nil ? try Decision(from: &reader) : .approve
        progress = flags & Self.hasProgress == 0 ? nil : try PaymentProgress(from: &reader)
    }
}

extension Verdict: ByteCodable {}

private let noVerdict: UInt8 = 2

extension ByteWriter {
    mutating func writeVerdict(_ verdict: Verdict?) { write(verdict?.rawValue ?? noVerdict) }
}

extension ByteReader {
    mutating func readVerdict() throws(MalformedBytes) -> Verdict? {
        let byte = try read(UInt8.self)
        guard byte <= noVerdict else { throw MalformedBytes(offset: offset - 1, reason: "an unknown verdict") }
        return Verdict(rawValue: byte)
    }

    fileprivate mutating func readEventTime() throws(MalformedBytes) -> Int64 {
        let time = try read(Int64.self)
        guard PaymentEvent.occurredAtRange ~= time else {
            throw MalformedBytes(offset: offset, reason: "a time outside its range")
        }
        return time
    }
}
