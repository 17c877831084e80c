public import Basics
public import Detection
import OrderedCollections

/// What payments are judged by, beside their profiles: rules, lists and models, and how they came to be so.
///
/// A value of the replicated fold: equal changes leave equal content. Copies are cheap: they share the models and
/// lists.
public struct DetectionRegistry: Sendable, Equatable {
    /// Versions of the rules, the active one included.
    public static let rulesKept = 50
    /// Of the rules' text.
    public static let rulesBytes = 256 << 10
    public static let modelsKept = 8
    /// Of one artifact.
    public static let modelBytes = 4 << 20
    public static let activationsKept = 100
    public static let listsKept = 64
    /// Over all lists.
    public static let valuesKept = 100_000

    /// Rises with every change.
    public internal(set) var revision: UInt64 = 0
    /// Oldest first; the last one is active. Empty: the rules that the program ships are, as version 0.
    public internal(set) var rules: [RuleVersion] = []
    /// The cluster's version, which says how the stored rules are read.
    public internal(set) var version = ClusterVersion.initial
    /// The active rules, if there are own ones. Only a program of another version can have stored some that don't compile.
    var compiled: Result<RuleProgram, RuleError>?
    var inheritedCounters: [InheritedCounter] = [] {
        didSet { updateModelInputs() }
    }
    /// By name, in the order in which they came.
    var lists: OrderedDictionary<String, ValueList> = [:]
    /// In the order in which they came.
    public internal(set) var models: [StoredModel] = []
    public internal(set) var activeModel: ModelID?
    public internal(set) var shadowModel: ModelID?
    public internal(set) var modelInputs = ModelInputs()
    /// Oldest first.
    public internal(set) var activations: [ModelActivation] = []
    /// How many alerts the engine may choose; nil: the active model's threshold does.
    public internal(set) var alertLimit: AlertLimit?
    public internal(set) var alertRanking = AlertRanking.probability
    /// Who set the limit or the ranking last; nil: nobody has.
    public internal(set) var alertLimitMark: ChangeMark?
    /// The last change of the rates; nil if there was none.
    public internal(set) var ratesMark: ChangeMark?
    public internal(set) var observing = Observing()
    public internal(set) var placeholders = Placeholders.upgraded
    /// What the lists come to for the rules.
    public internal(set) var valueLists = ValueLists()
    /// Of all entries of lists; `Int64.max`: none has an end.
    var firstEnd = Int64.max
    /// Another object after each change, so that who has made something of the content can tell whether it is still
    /// that.
    private(set) var identity = Identity()

    public final class Identity: Sendable {}

    public init() {}

    /// One version of the rules.
    public struct RuleVersion: Sendable, Equatable {
        /// From 1.
        public let number: UInt64
        public let text: String
        public let comment: String
        /// It is a roll back to this version.
        public let restores: UInt64?
        public let mark: ChangeMark
    }

    public struct ValueList: Sendable, Equatable {
        public let kind: ListKind
        public internal(set) var description: String
        var values = ListEntries()
        /// Of the last change.
        public internal(set) var mark: ChangeMark

        public var count: Int { values.count }

        public subscript(key: UInt64) -> Value? { values[key] }

        /// In the order in which they came.
        public func page(offset: Int, limit: Int) -> [Value] { values.page(offset: offset, limit: limit) }

        /// The entries that exist, in the order in which they came.
        public func entries(of keys: [UInt64]) -> [Value] { values.entries(of: keys) }

        public struct Value: Sendable, Equatable {
            public let value: ListedValue
            /// It came with this change.
            public let mark: ChangeMark
            public internal(set) var details = ListEntryDetails()
        }
    }

    public struct StoredModel: Sendable, Equatable {
        public let id: ModelID
        public let artifact: [UInt8]
        public let mark: ChangeMark
    }

    public struct ModelActivation: Sendable, Equatable {
        public let role: ModelRole
        /// Nil: none.
        public let model: ModelID?
        public let previous: ModelID?
        public let isRollBack: Bool
        public let mark: ChangeMark
    }

    /// The number of the rules that are active; 0: those that the program ships.
    public var activeRules: UInt64 { rules.last?.number ?? 0 }
    /// Their text; nil: those that the program ships.
    public var activeRulesText: String? { rules.last?.text }

    public func list(_ name: String) -> ValueList? { lists[name] }
    /// Without the reserved ones.
    public var listNames: [String] { lists.keys.elements.filter { !Self.isReserved(list: $0) } }
    /// Whether the list holds blocks or allowances.
    public static func isReserved(list name: String) -> Bool { name == Allowances.list || BlockKind(list: name) != nil }

    public func model(_ id: ModelID) -> StoredModel? { models.first { $0.id == id } }

    /// The active model before the present one, if it is still there; outer nil: there is nothing to go back to.
    public var modelToRollBackTo: ModelID?? {
        // What was rolled back is not gone back to: each roll back goes one further.
        var path: [ModelID?] = []
        for activation in activations where activation.role == .active {
            if path.isEmpty { path.append(activation.previous) }
            if activation.isRollBack {
                while let last = path.last, last != activation.model { path.removeLast() }
            } else {
                path.append(activation.model)
            }
        }
        path.removeLast(min(1, path.count))
        while let last = path.last {
            guard let id = last, model(id) == nil else { return .some(last) }
            path.removeLast()
        }
        return nil
    }

    /// The rest follows from these.
    public static func == (one: Self, other: Self) -> Bool {
        (one.revision, one.rules, one.lists, one.models) == (other.revision, other.rules, other.lists, other.models)
            && (one.activeModel, one.shadowModel, one.activations, one.alertLimit, one.alertLimitMark)
                == (other.activeModel, other.shadowModel, other.activations, other.alertLimit, other.alertLimitMark)
            && one.inheritedCounters == other.inheritedCounters
            && one.observing == other.observing && one.alertRanking == other.alertRanking
            && (one.rates, one.ratesMark, one.placeholders) == (other.rates, other.ratesMark, other.placeholders)
    }

    mutating func noteChange() {
        revision += 1
        noteNewContent()
        updateModelInputs()
    }

    mutating func noteNewContent() {
        identity = Identity()
        noteFirstEnd()
    }
}

/// What a model is used for.
public enum ModelRole: UInt8, Sendable, CaseIterable, ByteCodable {
    case active = 0
    /// It scores beside the active one, and decides nothing.
    case shadow = 1

    public var name: String {
        switch self {
        case .active: "active"
        case .shadow: "shadow"
        }
    }
}

/// Who changed something and when.
public struct ChangeMark: Sendable, Equatable {
    /// Of the registry by that change; `LedgerState` knows its place in the log.
    public let revision: UInt64
    /// At most 255 bytes.
    public let author: String
    /// The time of the entry, microseconds since 1970 UTC.
    public let timeMicroseconds: Int64
}

extension DetectionRegistry {
    /// Equal content gives equal bytes. The alert limit and the details of entries are in `encodeAdditions`.
    func encode(into writer: inout ByteWriter) {
        writer.put(revision, rules, UInt32(lists.count))
        for (name, list) in lists {
            writer.put(name, list)
        }
        writer.put(models, activeModel, shadowModel, activations)
    }

    init(from reader: inout ByteReader, version: ClusterVersion) throws(MalformedBytes) {
        self.version = version
        revision = try reader.read()
        rules = try reader.readArray(atMost: Self.rulesKept)
        let count = try reader.readCount(elementsOfAtLeast: 16)
        guard count <= Self.listsKept + Self.blockListsKept + 1 else {
            throw MalformedBytes(offset: reader.offset, reason: "\(count) lists")
        }
        for _ in 0..<count {
            let name = try reader.readString()
            lists[name] = try ValueList(from: &reader)
        }
        models = try reader.readArray(atMost: Self.modelsKept)
        activeModel = try reader.readOptional()
        shadowModel = try reader.readOptional()
        activations = try reader.readArray(atMost: Self.activationsKept)
        compileRules()
        guard rebuildValueLists() else { throw MalformedBytes(offset: reader.offset, reason: "impossible lists") }
        updateModelInputs()
    }
}

extension DetectionRegistry {
    func encodeAdditions(into writer: inout ByteWriter) {
        writer.put(alertLimit, alertLimitMark)
        encodeDetails(into: &writer)
    }

    mutating func decodeAdditions(from reader: inout ByteReader) throws(MalformedBytes) {
        alertLimit = try reader.readOptional()
        alertLimitMark = try reader.readOptional()
        try decodeDetails(from: &reader)
    }
}

extension DetectionRegistry.RuleVersion: ByteCodable {
    public static var minimumByteCount: Int { 32 }

    public func encode(into writer: inout ByteWriter) { writer.put(number, Array(text.utf8), comment, restores, mark) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        number = try reader.read()
        text = try reader.readText(atMost: DetectionRegistry.rulesBytes)
        comment = try reader.readString()
        restores = try reader.readOptional()
        mark = try ChangeMark(from: &reader)
    }
}

extension DetectionRegistry.ValueList: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(kind, description, mark, values.values)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        kind = try ListKind(from: &reader)
        description = try reader.readString()
        mark = try ChangeMark(from: &reader)
        let all = try reader.readArray(of: Value.self, atMost: DetectionRegistry.valuesKept)
        for entry in all { values.put(entry) }
        guard values.count == all.count else { throw MalformedBytes(offset: reader.offset, reason: "a value twice") }
    }
}

extension DetectionRegistry.ValueList.Value: ByteCodable {
    public static var minimumByteCount: Int { ListedValue.minimumByteCount }

    public func encode(into writer: inout ByteWriter) { writer.put(value, mark) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        value = try ListedValue(from: &reader)
        mark = try ChangeMark(from: &reader)
    }
}

extension DetectionRegistry.StoredModel: ByteCodable {
    public static var minimumByteCount: Int { 16 }

    public func encode(into writer: inout ByteWriter) { writer.put(id.rawValue, artifact, mark) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try ModelID(from: &reader)
        artifact = try reader.readArtifact()
        mark = try ChangeMark(from: &reader)
    }
}

extension DetectionRegistry.ModelActivation: ByteCodable {
    public static var minimumByteCount: Int { 20 }

    public func encode(into writer: inout ByteWriter) { writer.put(role, model, previous, isRollBack, mark) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        role = try ModelRole(from: &reader)
        model = try reader.readOptional()
        previous = try reader.readOptional()
        isRollBack = try Bool(from: &reader)
        mark = try ChangeMark(from: &reader)
    }
}

extension ChangeMark: ByteCodable {
    public static var minimumByteCount: Int { 17 }

    public func encode(into writer: inout ByteWriter) { writer.put(revision, author, timeMicroseconds) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        revision = try reader.read()
        author = try reader.readString()
        timeMicroseconds = try reader.read()
    }
}
