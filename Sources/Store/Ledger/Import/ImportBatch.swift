public import Basics
public import Detection

/// A label among the payments of an import.
public struct ImportedLabel<Label: ByteCodable & Sendable & Equatable>: Sendable, Equatable {
    /// The number of the batch's payments that come before it.
    public let after: Int
    public let label: Label

    public init(_ label: Label, after: Int) {
        self.after = after
        self.label = label
    }
}

/// Payments and labels that an operator imports, in the order in which they happened, on their way to the leader.
public struct ProposedImport: Sendable, Equatable {
    /// The most payments and labels together.
    public static let maximumRows = 4_096

    public var records: [ProposedRecord]
    public let labels: [ImportedLabel<ProposedLabel>]
    /// What became of each record, unless it has an outcome.
    public let courses: [Course]
    /// See `ImportName`. An import without a name can't be undone.
    public let name: String?

    public init(
        records: [ProposedRecord], labels: [ImportedLabel<ProposedLabel>], courses: [Course]? = nil, name: String? = nil
    ) {
        precondition(courses?.count ?? records.count == records.count, "each record has a course")
        self.records = records
        self.labels = labels
        self.courses = courses ?? records.map { _ in .wentThrough }
        self.name = name
    }
}

/// What is new of a `ProposedImport`, as the log holds it. Its payments are judged, and none is an alert.
public struct LedgerImport: Sendable, Equatable {
    public let records: [LedgerRecord]
    public let labels: [ImportedLabel<LedgerLabel>]
    public let models: JudgingModels
    /// The import's name. An entry without one can't be undone.
    public let name: String?

    package init(
        records: [LedgerRecord], labels: [ImportedLabel<LedgerLabel>], models: JudgingModels, name: String? = nil
    ) {
        self.records = records
        self.labels = labels
        self.models = models
        self.name = name
    }

    /// Returns when an imported payment counts as accepted: at its own time, unless that is after the time of its
    /// entry.
    public static func acceptance(of occurrence: Int64, at time: Int64) -> Int64 { min(occurrence, time) }
}

/// What became of a `ProposedImport`. Final once the entry that carries it is committed.
public struct ImportOutcome: Sendable, Equatable {
    /// The numbers of new payments and of new labels.
    public var payments = 0
    public var labels = 0
    /// The number of labels whose payments the ledger does not have.
    public var unknownLabels = 0
    /// The number of payments from before their customers' erasures, which were left out.
    public var erased = 0
    /// These ids belong to other content already. If there are any, nothing was stored.
    public var reused: [TransactionID] = []

    public init() {}
}

/// A payment or a label of an import, by its index in the batch.
package enum ImportStep {
    case payment(Int)
    case label(Int)

    /// Returns the payments and labels in their common order.
    package static func all<Label>(payments: Int, labels: [ImportedLabel<Label>]) -> [ImportStep] {
        var steps: [ImportStep] = []
        steps.reserveCapacity(payments + labels.count)
        var next = 0
        for (index, label) in labels.enumerated() {
            for payment in next..<label.after { steps.append(.payment(payment)) }
            next = label.after
            steps.append(.label(index))
        }
        for payment in next..<payments { steps.append(.payment(payment)) }
        return steps
    }
}

// MARK: - Between nodes, and in the log

extension ImportedLabel: ByteCodable {
    public static var minimumByteCount: Int { 4 + Label.minimumByteCount }

    public func encode(into writer: inout ByteWriter) { writer.put(UInt32(after), label) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        after = Int(try reader.read(UInt32.self))
        label = try Label(from: &reader)
    }

    /// Reads the labels that belong among so many payments.
    static func read(_ reader: inout ByteReader, among payments: Int) throws(MalformedBytes) -> [Self] {
        let labels: [Self] = try reader.readArray()
        let positions = labels.map(\.after) + [payments]
        guard payments + labels.count <= ProposedImport.maximumRows, positions == positions.sorted() else {
            throw MalformedBytes(offset: reader.offset, reason: "labels that have no place among the payments")
        }
        return labels
    }
}

extension ProposedImport: ByteCodable {
    public static let minimumByteCount = 8
    /// Precedes the number of records, which is never so large, if courses follow the labels.
    private static let coursesMark = UInt32.max
    /// Begins a batch that has a name, and precedes that name.
    private static let nameMark = UInt32.max - 1

    public func encode(into writer: inout ByteWriter) {
        if let name { writer.put(Self.nameMark, name) }
        guard courses.contains(where: { $0 != .wentThrough }) else { return writer.put(records, labels) }
        writer.put(Self.coursesMark, records, labels)
        for course in courses { course.encode(into: &writer) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        func skip(_ mark: UInt32) throws(MalformedBytes) -> Bool {
            var ahead = reader
            guard try ahead.read(UInt32.self) == mark else { return false }
            reader = ahead
            return true
        }
        name = try skip(Self.nameMark) ? reader.readString(where: ImportName.isValid) : nil
        let hasCourses = try skip(Self.coursesMark)
        records = try reader.readArray()
        labels = try ImportedLabel<ProposedLabel>.read(&reader, among: records.count)
        courses = try records.map { _ throws(MalformedBytes) in try hasCourses ? Course(from: &reader) : .wentThrough }
    }
}

extension ImportOutcome: ByteCodable {
    public static let minimumByteCount = 16
    /// Precedes the number of erased payments, if there are any. No other number is so large.
    private static let erasedMark = UInt32.max

    public func encode(into writer: inout ByteWriter) {
        if erased > 0 { writer.put(Self.erasedMark, UInt32(erased)) }
        for count in [payments, labels, unknownLabels] { writer.write(UInt32(count)) }
        writer.writeArray(reused)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        var first = try reader.read(UInt32.self)
        if first == Self.erasedMark {
            erased = Int(try reader.read(UInt32.self))
            first = try reader.read()
        }
        payments = Int(first)
        labels = Int(try reader.read(UInt32.self))
        unknownLabels = Int(try reader.read(UInt32.self))
        reused = try reader.readArray()
    }
}
