public import Basics
import Detection

/// The progress of undoing imports.
///
/// Profiles can't subtract a payment: they keep only the latest ones, running means and what was usual at the time. So
/// an undo has two stages. First the leader deletes the import's rows, entry by entry (`ImportDeletion`). Then it
/// replays the history that is left, as a backtest does, and replaces the records that differ (`RebuildStep`). The
/// first stage goes on where it was under the next leader; the second begins its replay again.
public struct ImportUndo: Sendable, Equatable {
    /// The entries of one import that are to be deleted.
    public struct Target: Sendable, Equatable {
        public let name: String
        /// The last entry that the operator was told about. Later ones with the same name stay.
        public let through: UInt64
        /// The entries up to this one are done.
        public internal(set) var after: UInt64 = 0
    }

    /// A further undo is refused while so many wait.
    public static let maximumTargets = 100

    /// The registry's revision at the latest request. A rebuild that began before that one is void.
    public internal(set) var revision: UInt64
    /// The imports that are still to be deleted, oldest first. If there are none, the profiles are being rebuilt.
    public internal(set) var targets: [Target]
}

/// What an operator calls an import. All requests with one name are one import.
public enum ImportName {
    public static let maximumLength = 128
    public static let fault =
        "must be 1 to \(maximumLength) of a-z, A-Z, 0-9, dot, hyphen and underscore, and begin with a letter or a digit"

    public static func isValid(_ name: String) -> Bool {
        guard name.utf8.count <= maximumLength, let first = name.first, isAlphanumeric(first) else { return false }
        return name.allSatisfy { isAlphanumeric($0) || ".-_".contains($0) }
    }

    /// The most characters that `make` uses of its text.
    private static let maximumStemLength = 64
    /// The length of "2026-01-31T23:59:59".
    private static let timeTextLength = 19
    private static let dateDigits = 8
    private static let timeOfDayDigits = 6

    /// Makes a valid name from any text, such as the name of a file, and the time.
    public static func make(from text: String, at microseconds: Int64) -> String {
        let words = text.split { !isAlphanumeric($0) && $0 != "_" }.joined(separator: "-")
        let stem = words.drop { !isAlphanumeric($0) }.prefix(maximumStemLength)
        let digits = RFC3339.text(microseconds).prefix(timeTextLength).filter(\.isNumber)
        return "\(stem.isEmpty ? "import" : stem)-\(digits.prefix(dateDigits))-\(digits.suffix(timeOfDayDigits))"
    }

    private static func isAlphanumeric(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber)
    }
}

extension ControlState {
    mutating func beginUndo(ofImport name: String, through: UInt64) {
        var targets = importUndo?.targets ?? []
        if !targets.contains(where: { $0.name == name && $0.through >= through }) {
            targets.append(ImportUndo.Target(name: name, through: through))
        }
        importUndo = ImportUndo(revision: registry.revision, targets: targets)
    }
}

extension ImportUndo: ByteCodable {
    public func encode(into writer: inout ByteWriter) { writer.put(revision, targets) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(revision: reader.next(), targets: reader.next())
    }
}

extension ImportUndo.Target: ByteCodable {
    public static let minimumByteCount = 18

    public func encode(into writer: inout ByteWriter) { writer.put(name, through, after) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(name: reader.readString(where: ImportName.isValid), through: reader.next(), after: reader.next())
    }
}
