public import Basics
public import Detection
import Glibc

/// What the engine decided of one payment.
public struct ScoredDecision: Sendable, Equatable {
    public let ruling: Ruling
    public var decision: Decision { ruling.decision }
    /// 0...1.
    public let score: Float
    /// A JSON array, in UTF-8, with the texts.
    public let reasons: [UInt8]

    public init(_ ruling: Ruling, score: Float, reasons: [UInt8]) {
        self.ruling = ruling
        self.score = score
        self.reasons = reasons
    }

    /// For bytes that have only the decision, and its notes among the reasons.
    public init(decision: Decision, score: Float, reasons: [UInt8]) {
        self.init(Ruling(decision, reasons: reasons), score: score, reasons: reasons)
    }

    /// Whether one of the reasons is "no_model". Reasons that come from PostgreSQL have a space after the colon.
    public var isByRulesAlone: Bool { mentions(#""code":"no_model""#) || mentions(#""code": "no_model""#) }

    /// `firstRange(of:)` is not specialised for bytes, and would cost as much as the rest of a request.
    private func mentions(_ text: StaticString) -> Bool {
        let start = text.utf8Start
        let length = text.utf8CodeUnitCount
        return reasons.withUnsafeBufferPointer { bytes -> Bool in
            for offset in stride(from: 0, through: bytes.count - length, by: 1) where bytes[offset] == start[0] {
                if memcmp(bytes.baseAddress! + offset, start, length) == 0 { return true }
            }
            return false
        }
    }
}

/// What the rules and the models said of one payment, beside the final score.
public struct RecordScores: Sendable, Equatable {
    /// The scores of the active model. They are nil if the rules alone decided.
    public var model: Assessment.Scores?
    /// The score of the model in shadow, if there was one.
    public var shadow: ShadowScore?
    /// Nil if the payment did not compete for the alert budget.
    public var choice: AlertChoice?
    /// The rules that fired. Like `choice`, they are only in the log.
    public var fired = FiredRules()
    /// The inputs that the active model lacked. They are only in the log.
    public var missingInputs = MissingInputs()

    public struct ShadowScore: Sendable, Equatable {
        /// 0...1, calibrated.
        public var probability: Float
        /// What would have been decided.
        public var decision: Decision
        /// Nil if the payment did not compete for the shadow's alert budget.
        public var choice: AlertChoice?
        public var missingInputs: MissingInputs

        public init(
            probability: Float, decision: Decision, choice: AlertChoice? = nil,
            missingInputs: MissingInputs = MissingInputs()
        ) {
            self.missingInputs = missingInputs
            self.probability = probability
            self.decision = decision
            self.choice = choice
        }
    }

    public init(model: Assessment.Scores?, shadow: ShadowScore?, choice: AlertChoice? = nil) {
        self.model = model
        self.shadow = shadow
        self.choice = choice
    }

    public static let none = RecordScores(model: nil, shadow: nil)
}

/// Which models judged the payments of an entry.
public struct JudgingModels: Sendable, Equatable {
    public let active: ModelID?
    public let shadow: ModelID?

    public init(active: ModelID?, shadow: ModelID?) {
        self.active = active
        self.shadow = shadow
    }

    public static let none = JudgingModels(active: nil, shadow: nil)
}

// MARK: - In entries and answers

extension ScoredDecision: ByteCodable {
    public static let minimumByteCount = 6

    public func encode(into writer: inout ByteWriter) {
        writer.write(decision.rawValue)
        writer.write(score)
        ReasonsCodec.write(reasons, into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(decision: Decision(from: &reader), score: reader.readScore(), reasons: ReasonsCodec.read(&reader))
    }
}

extension RecordScores: ByteCodable {
    public static let minimumByteCount = 1
    private static let hasModel: UInt8 = 1
    private static let hasShadow: UInt8 = 2
    private static let hasChoice: UInt8 = 4
    private static let hasShadowChoice: UInt8 = 8
    private static let hasFired: UInt8 = 16
    private static let hasMissingInputs: UInt8 = 32
    private static let knownFlags = hasModel | hasShadow | hasChoice | hasShadowChoice | hasFired | hasMissingInputs

    public func encode(into writer: inout ByteWriter) {
        var flags: UInt8 =
            (model == nil ? 0 : Self.hasModel) | (shadow == nil ? 0 : Self.hasShadow)
            | (choice == nil ? 0 : Self.hasChoice) | (shadow?.choice == nil ? 0 : Self.hasShadowChoice)
        let lacksInputs = !missingInputs.isEmpty || shadow?.missingInputs.isEmpty == false
        if lacksInputs { flags |= Self.hasMissingInputs }
        let isQuiet = fired.isEmpty
        writer.write(isQuiet ? flags : flags | Self.hasFired)
        if let model {
            writer.write(model.rules)
            writer.write(model.forest)
            writer.write(model.transformer)
            writer.write(model.probability)
        }
        if let shadow {
            writer.write(shadow.probability)
            writer.write(shadow.decision.rawValue)
        }
        choice?.encode(into: &writer)
        shadow?.choice?.encode(into: &writer)
        if !isQuiet { fired.encode(into: &writer) }
        guard lacksInputs else { return }
        missingInputs.encode(into: &writer)
        shadow?.missingInputs.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let start = reader.offset
        let flags = try reader.read(UInt8.self)
        let hasChoiceWithoutShadow = flags & (Self.hasShadow | Self.hasShadowChoice) == Self.hasShadowChoice
        guard flags & ~Self.knownFlags == 0, !hasChoiceWithoutShadow else {
            throw MalformedBytes(offset: start, reason: "unknown flags of scores")
        }
        if flags & Self.hasModel != 0 {
            let rules = try reader.readScore()
            let forest = try reader.readScore()
            let transformer = try reader.readScore()
            model = Assessment.Scores(
                rules: rules, forest: forest, transformer: transformer, probability: try reader.readScore())
        }
        if flags & Self.hasShadow != 0 {
            let probability = try reader.readScore()
            shadow = ShadowScore(probability: probability, decision: try Decision(from: &reader))
        }
        if flags & Self.hasChoice != 0 { choice = try AlertChoice(from: &reader) }
        if flags & Self.hasShadowChoice != 0 { shadow?.choice = try AlertChoice(from: &reader) }
        if flags & Self.hasFired != 0 { fired = try FiredRules(from: &reader) }
        guard flags & Self.hasMissingInputs != 0 else { return }
        missingInputs = try MissingInputs(from: &reader)
        shadow?.missingInputs = try MissingInputs(from: &reader)
    }
}

extension Decision: ByteCodable {}

extension ByteReader {
    /// Reads a number from 0 to 1.
    mutating func readScore() throws(MalformedBytes) -> Float {
        let score = try readFloat()
        guard 0...1 ~= score else {
            throw MalformedBytes(offset: offset - MemoryLayout<Float>.size, reason: "a score outside 0 to 1")
        }
        return score
    }
}

/// Encodes the JSON of reasons in entries and answers.
///
/// Most payments fire no rule, and their reasons differ only in the number of rules that were checked. Such a text is
/// encoded as a tag and that number. Any other text follows its tag in full.
enum ReasonsCodec {
    /// The whole text follows.
    private static let inline: UInt8 = 0
    /// The text is `noneOfFiveJSON`.
    private static let noneOfFive: UInt8 = 1
    /// No rule fired. The number of rules follows, in 2 bytes.
    private static let noneFired: UInt8 = 2
    /// No rule fired, and no model was active. The number of rules follows, in 2 bytes.
    private static let noneFiredNoModel: UInt8 = 3

    /// The number of rules is a `UInt16`, which has at most so many decimal digits.
    private static let maximumCountDigits = 5

    // All texts are part of the log's format: they may never change.

    private static let noneOfFiveJSON = Array(
        #"[{"code":"no_rule_fired","text":"5 rules checked, none fired","points":0}]"#.utf8)
    private static let noModel = Array(
        #"[{"code":"no_model","text":"no model is active: rules alone decided","points":0},"#.utf8)
    private static let model = Array("[".utf8)
    private static let front = Array(#"{"code":"no_rule_fired","text":""#.utf8)
    private static let back = Array(#" rules checked, none fired","points":0}]"#.utf8)

    /// The texts for fewer rules than this are made once.
    private static let sharedTextCount: UInt16 = 100
    /// The texts with an active model, by the number of rules. Nearly all payments have one of these, and share its
    /// bytes.
    private static let usual = (0..<sharedTextCount).map { text(count: $0, after: model) }

    static func write(_ reasons: [UInt8], into writer: inout ByteWriter) {
        if reasons == noneOfFiveJSON {
            writer.write(noneOfFive)
        } else if let count = count(reasons, after: noModel) {
            writer.write(noneFiredNoModel)
            writer.write(count)
        } else if let count = count(reasons, after: model) {
            writer.write(noneFired)
            writer.write(count)
        } else {
            writer.write(inline)
            writer.writeBlock(reasons)
        }
    }

    static func read(_ reader: inout ByteReader) throws(MalformedBytes) -> [UInt8] {
        let start = reader.offset
        switch try reader.read(UInt8.self) {
        case inline: return [UInt8](try reader.readBlock())
        case noneOfFive: return noneOfFiveJSON
        case noneFired:
            let count = try reader.read(UInt16.self)
            return count < usual.count ? usual[Int(count)] : text(count: count, after: model)
        case noneFiredNoModel: return text(count: try reader.read(), after: noModel)
        default: throw MalformedBytes(offset: start, reason: "unknown reasons")
        }
    }

    private static func text(count: UInt16, after start: [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(start.count + front.count + maximumCountDigits + back.count)
        text += start
        text += front
        text += String(count).utf8
        text += back
        return text
    }

    /// Returns the number of rules between the fixed parts of the text, or nil if it is another text.
    private static func count(_ reasons: [UInt8], after head: [UInt8]) -> UInt16? {
        let fixed = head.count + front.count + back.count
        func has(_ part: [UInt8], at offset: Int) -> Bool {
            reasons.withUnsafeBytes { memcmp($0.baseAddress! + offset, part, part.count) == 0 }
        }
        guard fixed + 1...fixed + maximumCountDigits ~= reasons.count, has(head, at: 0), has(front, at: head.count),
            has(back, at: reasons.count - back.count)
        else { return nil }
        let digits = reasons[(head.count + front.count)..<(reasons.count - back.count)]
        // Only the shortest form of a number reads back as it was.
        let zero = UInt8(ascii: "0")
        guard digits.allSatisfy(ASCIIByte.isDigit), digits.count == 1 || digits.first != zero else { return nil }
        return UInt16(exactly: digits.reduce(0) { 10 * $0 + Int($1 - zero) })
    }
}
