import Basics
import Detection
import FoundationEssentials
public import Security

/// The reasons of a stored payment, as a reader gets them.
///
/// A reason's text tells amounts and other values of its payment. So the log and the tables have only the codes and the
/// points as JSON, and beside them the whole reasons, encrypted. Most payments have only fixed remarks, such as "no rule
/// fired". Those stay as they are, and cost no encryption.
public struct StoredReasons: Sendable, Equatable {
    /// A JSON array, or its sealed form. A sealed value never begins with a bracket.
    private let bytes: [UInt8]

    public init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// The JSON array with the texts.
    public func opened(for id: TransactionID, _ sealer: Sealer) throws -> [UInt8] {
        guard let first = bytes.first, first != UInt8(ascii: "[") else { return bytes }
        return try sealer.open(bytes, associatedData: Self.associatedData(id))
    }

    /// It differs from that of the body, so neither opens as the other.
    package static func associatedData(_ id: TransactionID) -> [UInt8] {
        id.withBigEndianBytes(Array.init) + "reasons".utf8
    }

    /// Reasons with these codes say nothing of their payment's values.
    package static let codesWithFixedText = ["no_rule_fired", "no_model"] + Ruling.Note.allCases.map(\.rawValue)

    /// The codes in a JSON array of reasons, each once and sorted.
    package static func codes(in json: [UInt8]) -> [String] {
        struct Coded: Decodable { let code: String }
        let reasons = try? JSONDecoder().decode([Coded].self, from: Data(json))
        return Set(reasons?.map(\.code) ?? []).sorted()
    }
}

extension ScoredDecision {
    public var reasonCodes: [String] { StoredReasons.codes(in: reasons) }
}

extension LedgerRecord {
    public var storedReasons: StoredReasons {
        StoredReasons(sealedReasons.flatMap { $0.isEmpty ? nil : $0 } ?? reasons)
    }

    /// Gives the record the form in which the log has its ruling and no text of its payment. The reasons get the key of
    /// the body, which is the active one at this entry.
    mutating func sealReasons(of assessment: Assessment, _ sealer: Sealer) {
        guard assessment.reasons.contains(where: { !StoredReasons.codesWithFixedText.contains($0.code) }) else {
            if !ruling.notes.isEmpty { sealedReasons = [] }
            return
        }
        // The body has just been opened. If its key is gone since, the reasons lose their texts.
        let associatedData = StoredReasons.associatedData(id)
        sealedReasons = (try? sealer.seal(reasons, associatedData: associatedData, derivedFrom: body)) ?? []
        reasons = assessment.codesAndPointsJSON
    }
}
