import Coordinator
import Detection
import Ledger
import Tables

extension ImportRow {
    /// Reads a JSON object. Other fields are ignored, such as the decisions in an export.
    ///
    /// - Parameter isLabel: what describes the payment is ignored too.
    init(json: [UInt8], isLabel: Bool = false) throws(TableError) {
        self.init()
        for (name, value) in try Self.document(json).members {
            guard let field = ImportField(name: name) else { continue }
            switch (field, value) {
            case (.payment(let field), _) where isLabel && field != .transactionID && field != .reference: break
            case (.own(let name), _): if !isLabel { try addOwn(name, value) }
            case (.payment(.fields), .object(let own)): for (name, value) in own.members { try addOwn(name, value) }
            case (_, .string(let text)), (_, .number(let text)): try set(field, text)
            case (.label, .boolean(let flag)): try set(field, String(flag))
            case (_, .null): try set(field, nil)
            case (.payment(let field), _) where ImportScreen.fields.contains(field): mistyped.append(field)
            default: throw TableError("\(name) must be a string or a number, not \(value.name)")
            }
        }
    }

    /// Reads a cell of the column `fields`.
    mutating func addOwn(json: String) throws(TableError) {
        guard json.first(where: { !$0.isWhitespace }) == "{" else { return mistyped.append(.fields) }
        for (name, value) in try Self.document(Array(json.utf8), "fields is ").members { try addOwn(name, value) }
    }

    private mutating func addOwn(_ name: String, _ value: StrictDocument.Value) throws(TableError) {
        switch value {
        case .string(let text): own.append(OwnFields.Field(name, text))
        case .number(let text): own.append(OwnFields.Field(name, text, as: .number))
        case .boolean(let flag): own.append(OwnFields.Field(name, String(flag), as: .boolean))
        case .null: break
        case .array, .object:
            throw TableError("fields.\(name.prefix(100)) must be a string, a number or a boolean, not \(value.name)")
        }
    }

    private static func document(_ json: [UInt8], _ subject: String = "") throws(TableError) -> StrictDocument {
        do {
            return try json.withUnsafeBytes { try StrictDocument.read($0, maxBytes: TableReader.maximumRowBytes) }
        } catch {
            throw TableError("\(subject)\(error)")
        }
    }
}
