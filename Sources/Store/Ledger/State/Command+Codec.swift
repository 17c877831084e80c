public import Basics
import Detection

/// The format of a log entry's payload. It begins with the format's version (1 byte), a tag (1 byte) and the entry's
/// time (8 bytes). The command's content follows, and then any answers up to the end.
extension Command {
    private static let version: UInt8 = 1
    private static let tagOffset = 1
    private static let timeOffset = 2
    private static let headByteCount = 10

    /// The tags of commands. All other numbers belong to `ControlState.kinds`.
    package enum Tag: UInt8 {
        /// Payments without tokens or scores.
        case transactions = 1
        case verify = 2
        /// Payments without tokens, with the models that judged and what they said of each record.
        case scoredTransactions = 3
        case labels = 4
        /// Payments with their tokens and, if any model judged, with the models and what they said. A leader gives each
        /// record a token, so the two tags above for payments occur only in stored logs.
        case observedTransactions = 6
        case reviews = 8
        /// As `observedTransactions`, with scores although no model judged: rules fired, or the budget chose.
        case chosenTransactions = 11
        case audit = 12
        case `import` = 15
        case answer = 16
        case outcomes = 18
        /// As `import`, after the import's name.
        case namedImport = 29
    }

    /// Returns the payload of a log entry. The answers follow the command.
    public func encode(with answers: [Answer] = []) -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: encodedByteCountEstimate)
        func begin(_ tag: Tag) { begin(number: tag.rawValue) }
        func begin(number: UInt8) {
            writer.write(Self.version)
            writer.write(number)
            writer.write(timeMicroseconds)
        }
        switch self {
        case .transactions(_, let groups, let models):
            let isChosen =
                models == .none
                && groups.contains { $0.records.contains { $0.scores.choice != nil || !$0.scores.fired.isEmpty } }
            let form = RecordForm(
                isObserved: groups.allSatisfy { $0.records.allSatisfy { $0.token != nil } },
                isScored: models != .none || isChosen)
            if isChosen {
                begin(.chosenTransactions)
            } else if form.isObserved {
                begin(.observedTransactions)
            } else {
                begin(form.isScored ? .scoredTransactions : .transactions)
            }
            if form.namesModels {
                writer.writeOptional(models.active?.rawValue)
                writer.writeOptional(models.shadow?.rawValue)
            }
            writer.write(UInt32(groups.count))
            for group in groups { group.encode(into: &writer, form) }
        case .verify(_, let id):
            begin(.verify)
            writer.write(id)
        case .labels(_, let labels):
            begin(.labels)
            writer.writeArray(labels)
        case .import(_, let batch):
            begin(batch.name == nil ? .import : .namedImport)
            if let name = batch.name { writer.writeString(name) }
            writer.writeOptional(batch.models.active?.rawValue)
            writer.writeOptional(batch.models.shadow?.rawValue)
            writer.write(UInt32(batch.records.count))
            for record in batch.records { record.encode(into: &writer, .whole) }
            writer.writeArray(batch.labels)
        case .change(_, let author, let change):
            begin(number: type(of: change).kind.tag)
            writer.writeString(author)
            change.encode(into: &writer)
        case .reviews(_, let reviews):
            begin(.reviews)
            writer.writeArray(reviews)
        case .audit(_, let block):
            begin(.audit)
            block.encode(into: &writer)
        case .outcomes(_, let outcomes):
            begin(.outcomes)
            writer.writeArray(outcomes)
        case .answer: begin(.answer)
        }
        for answer in answers { answer.encode(into: &writer) }
        return writer.bytes
    }

    /// Reads only the first bytes of a payload. Returns nil if they are not those of a command.
    public static func head(of bytes: [UInt8]) -> (timeMicroseconds: Int64, isVerification: Bool)? {
        guard bytes.count >= headByteCount, bytes[0] == version else { return nil }
        let time = bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: timeOffset, as: Int64.self) }
        return (Int64(littleEndian: time), bytes[tagOffset] == Tag.verify.rawValue)
    }

    /// Returns nil unless the payload is a change of this kind. It does not decode other payloads.
    public static func change<Kind: Change>(in bytes: [UInt8], as type: Kind.Type) -> Kind? {
        bytes.starts(with: [version, Kind.kind.tag]) ? try? decode(bytes).change(as: type) : nil
    }

    /// Throws for bytes that are no command, and never traps.
    public static func decode(_ bytes: [UInt8]) throws(MalformedBytes) -> Command {
        try decodeWithAnswers(bytes).command
    }

    public static func decodeWithAnswers(_ bytes: [UInt8]) throws(MalformedBytes) -> (
        command: Command, answers: [Answer]
    ) {
        try bytes.withUnsafeBufferPointer { bytes throws(MalformedBytes) in
            var reader = ByteReader(UnsafeRawBufferPointer(bytes))
            let command = try Command(from: &reader)
            var answers: [Answer] = []
            while !reader.isAtEnd { answers.append(try Answer(from: &reader)) }
            return (command, answers)
        }
    }

    private init(from reader: inout ByteReader) throws(MalformedBytes) {
        let version = try reader.read(UInt8.self)
        guard version == Self.version else { throw MalformedBytes(offset: 0, reason: "version \(version) is unknown") }
        let number = try reader.read(UInt8.self)
        let time = try reader.read(Int64.self)
        guard let tag = Tag(rawValue: number) else {
            let author = try reader.readString(where: Self.isValid(author:))
            self = .change(timeMicroseconds: time, author: author, try reader.readChange { $0.tag == number })
            return
        }
        switch tag {
        case .transactions:
            self = .transactions(
                timeMicroseconds: time,
                groups: try Self.readGroups(&reader, RecordForm(isObserved: false, isScored: false)))
        case .scoredTransactions, .observedTransactions, .chosenTransactions:
            let active = try reader.readOptional(ModelID.self)
            let models = JudgingModels(active: active, shadow: try reader.readOptional())
            let form = RecordForm(
                isObserved: tag != .scoredTransactions, isScored: models != .none || tag == .chosenTransactions)
            guard form.namesModels else { throw MalformedBytes(offset: reader.offset, reason: "scores of no model") }
            self = .transactions(timeMicroseconds: time, groups: try Self.readGroups(&reader, form), models: models)
        case .verify: self = .verify(timeMicroseconds: time, id: try reader.read())
        case .labels: self = .labels(timeMicroseconds: time, try reader.readArray())
        case .import, .namedImport:
            let name = tag == .import ? nil : try reader.readString(where: ImportName.isValid)
            let active = try reader.readOptional(ModelID.self)
            let models = JudgingModels(active: active, shadow: try reader.readOptional())
            var records: [LedgerRecord] = []
            for _ in 0..<(try reader.readCount(elementsOfAtLeast: LedgerRecord.minimumByteCount)) {
                records.append(try LedgerRecord(from: &reader, .whole))
            }
            let labels = try ImportedLabel<LedgerLabel>.read(&reader, among: records.count)
            self = .import(
                timeMicroseconds: time, LedgerImport(records: records, labels: labels, models: models, name: name))
        case .audit: self = .audit(timeMicroseconds: time, try AuditBlock(from: &reader))
        case .reviews: self = .reviews(timeMicroseconds: time, try reader.readArray())
        case .outcomes: self = .outcomes(timeMicroseconds: time, try reader.readArray())
        case .answer: self = .answer(timeMicroseconds: time)
        }
    }

    private static func readGroups(
        _ reader: inout ByteReader, _ form: RecordForm
    ) throws(MalformedBytes) -> [LedgerGroup] {
        let count = try reader.readCount(elementsOfAtLeast: LedgerGroup.minimumByteCount)
        var groups: [LedgerGroup] = []
        groups.reserveCapacity(count)
        for _ in 0..<count { groups.append(try LedgerGroup(from: &reader, form)) }
        return groups
    }

    private var encodedByteCountEstimate: Int {
        switch self {
        case .transactions(_, let groups, _):
            groups.reduce(ByteEstimate.entry) { $0 + $1.byteCountEstimate }
        case .labels(_, let labels):
            labels.reduce(ByteEstimate.entry) {
                $0 + LedgerLabel.minimumByteCount + ByteEstimate.labelExtras + $1.body.count
            }
        case .import(_, let batch):
            ByteEstimate.entry + ByteEstimate.importedRow * (batch.records.count + batch.labels.count)
        case .audit(_, let block): ByteEstimate.entry + block.links.count
        case .change(_, _, let change): ByteEstimate.changeEntry + change.byteCount
        case .reviews(_, let reviews): reviews.reduce(ByteEstimate.entry) { $0 + $1.byteCount }
        case .outcomes(_, let outcomes):
            outcomes.reduce(ByteEstimate.entry) {
                $0 + ByteEstimate.outcome + $1.body.count + ($1.amendment?.body.count ?? 0)
            }
        case .verify, .answer: ByteEstimate.emptyEntry
        }
    }
}

/// Estimates, in bytes, of the parts of an entry. They only size the buffer, so that encoding seldom has to enlarge it.
private enum ByteEstimate {
    /// An entry without its list of groups, labels or the like.
    static let entry = 64
    static let emptyEntry = 32
    /// An entry with the author of a change, without the change itself.
    static let changeEntry = 512
    /// A group without its records, dead letters and reports.
    static let group = 128
    /// A dead letter without its content.
    static let deadLetter = 256
    /// The optional parts of a record.
    static let recordExtras = 38
    /// The source and the optional parts of a label.
    static let labelExtras = 96
    /// An outcome without its bodies.
    static let outcome = 64
    /// An imported payment or label with its body.
    static let importedRow = 320
}

/// Which optional parts an entry holds of each record.
private struct RecordForm {
    /// Whether each record has its token.
    let isObserved: Bool
    /// Whether each record has its `RecordScores`.
    let isScored: Bool

    static let whole = RecordForm(isObserved: true, isScored: true)

    var namesModels: Bool { isObserved || isScored }
}

extension LedgerGroup {
    fileprivate static let minimumByteCount = 5
    private static let hasKey: UInt8 = 1
    private static let hasSource: UInt8 = 2
    /// These two go with `hasSource`.
    private static let hasLastRecord: UInt8 = 4
    private static let hasWaits: UInt8 = 8
    private static let hasReports: UInt8 = 16

    fileprivate var byteCountEstimate: Int {
        var count = ByteEstimate.group
        for letter in deadLetters { count += ByteEstimate.deadLetter + letter.content.count }
        for record in records {
            count +=
                LedgerRecord.minimumByteCount + ByteEstimate.recordExtras + record.body.count + record.reasons.count
                + (record.sealedReasons?.count ?? 0)
        }
        for report in reports { count += report.byteCountEstimate }
        return count
    }

    fileprivate func encode(into writer: inout ByteWriter, _ form: RecordForm) {
        var sourceFlags = Self.hasSource
        if source?.lastRecord != nil { sourceFlags |= Self.hasLastRecord }
        if source?.waits.isEmpty == false { sourceFlags |= Self.hasWaits }
        let flags = source != nil ? sourceFlags : key != nil ? Self.hasKey : 0
        writer.write(reports.isEmpty ? flags : flags | Self.hasReports)
        if let source {
            source.encode(into: &writer)
            writer.writeArray(deadLetters)
        } else if let key {
            writer.write(key.key.digest)
            writer.write(key.fingerprint)
            writer.write(key.first.rawValue)
            writer.write(UInt32(key.count))
        }
        writer.write(UInt32(records.count))
        for record in records { record.encode(into: &writer, form) }
        if !reports.isEmpty { writer.writeArray(reports) }
    }

    fileprivate init(from reader: inout ByteReader, _ form: RecordForm) throws(MalformedBytes) {
        let start = reader.offset
        let allFlags = try reader.read(UInt8.self)
        let flags = allFlags & ~Self.hasReports
        switch flags {
        case 0:
            key = nil
            source = nil
            deadLetters = []
        case _ where flags & ~(Self.hasLastRecord | Self.hasWaits) == Self.hasSource:
            key = nil
            source = try StreamRange(
                from: &reader, hasLastRecord: flags & Self.hasLastRecord != 0, hasWaits: flags & Self.hasWaits != 0)
            deadLetters = try reader.readArray()
        case Self.hasKey:
            source = nil
            deadLetters = []
            let digest = try reader.read(UInt128.self)
            let fingerprint = try reader.read(UInt64.self)
            let first = try TransactionID(from: &reader)
            key = LedgerKey(
                key: IdempotencyKey(digest: digest), fingerprint: fingerprint, first: first,
                count: Int(try reader.read(UInt32.self)))
        default:
            throw MalformedBytes(offset: start, reason: "unknown flags")
        }
        let count = try reader.readCount(elementsOfAtLeast: LedgerRecord.minimumByteCount)
        guard count > 0 || allFlags != 0 else {
            throw MalformedBytes(offset: start, reason: "a group of nothing")
        }
        var records: [LedgerRecord] = []
        records.reserveCapacity(count)
        for _ in 0..<count { records.append(try LedgerRecord(from: &reader, form)) }
        self.records = records
        reports = allFlags == flags ? [] : try LedgerReport.read(&reader, among: count)
    }
}

extension LedgerRecord {
    fileprivate static let minimumByteCount = 50
    /// Replaces the byte of the decision if the whole ruling and the sealed reasons follow.
    private static let rulingMark: UInt8 = 128

    fileprivate func encode(into writer: inout ByteWriter, _ form: RecordForm) {
        writer.write(id.rawValue)
        writer.write(fingerprint)
        writer.write(userKey)
        writer.write(occurredAtMicroseconds)
        if let sealedReasons {
            writer.put(Self.rulingMark, ruling, sealedReasons)
        } else {
            writer.write(decision.rawValue)
        }
        writer.write(score)
        ReasonsCodec.write(reasons, into: &writer)
        writer.write(body: body, references)
        if form.isObserved, let token { withUnsafeBytes(of: token) { writer.append($0) } }
        if form.isScored { scores.encode(into: &writer) }
    }

    fileprivate init(from reader: inout ByteReader, _ form: RecordForm) throws(MalformedBytes) {
        id = try TransactionID(from: &reader)
        fingerprint = try reader.read()
        userKey = try reader.read()
        occurredAtMicroseconds = try reader.read()
        if reader.peek() == Self.rulingMark {
            _ = try reader.read(UInt8.self)
            ruling = try reader.next()
            sealedReasons = try [UInt8](from: &reader)
            score = try reader.readScore()
            reasons = try ReasonsCodec.read(&reader)
        } else {
            let scored = try ScoredDecision(from: &reader)
            ruling = scored.ruling
            score = scored.score
            reasons = scored.reasons
        }
        (body, references) = try reader.readBody()
        token = form.isObserved ? try reader.take(MemoryLayout<Token>.size).loadUnaligned(as: Token.self) : nil
        // The bytes of a token are within -127...127.
        guard token?.min() != .min else { throw MalformedBytes(offset: reader.offset, reason: "no payment's token") }
        scores = form.isScored ? try RecordScores(from: &reader) : .none
    }
}
