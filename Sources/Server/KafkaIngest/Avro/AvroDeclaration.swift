import Foundation

/// A type as a schema writes it, with only what is needed to read values. Defaults and other notes are never parsed.
final class AvroDeclaration: Decodable {
    struct Field: Decodable {
        let name: String
        let type: AvroDeclaration
    }

    private enum Key: String, CodingKey {
        case type, name, namespace, fields, symbols, items, values, size, logicalType, scale
        case connectName = "connect.name"
        case connectParameters = "connect.parameters"
    }

    /// A keyword such as `record`, or the name of a type. Empty for a union.
    private(set) var type = ""
    private(set) var name: String?
    private(set) var namespace: String?
    private(set) var fields: [Field] = []
    private(set) var symbols: [String] = []
    /// The branches of a union, or the elements' type of an array or a map.
    private(set) var parts: [AvroDeclaration] = []
    private(set) var size = 0
    private(set) var logicalType: String?
    private(set) var connectName: String?
    /// Nil if it is given, and no whole number.
    private(set) var scale: Int? = 0

    /// Nil if it is no schema.
    static func read(_ text: String) -> AvroDeclaration? {
        let decoder = JSONDecoder()
        // Java's Avro allows comments, and defaults such as NaN.
        decoder.allowsJSON5 = true
        return try? decoder.decode(AvroDeclaration.self, from: Data(text.utf8))
    }

    init(from decoder: any Decoder) throws {
        guard let object = try? decoder.container(keyedBy: Key.self) else {
            let value = try decoder.singleValueContainer()
            if let name = try? value.decode(String.self) { type = name } else { parts = try value.decode([Self].self) }
            return
        }
        type = try object.decode(String.self, forKey: .type)
        logicalType = try? object.decode(String.self, forKey: .logicalType)
        connectName = try? object.decode(String.self, forKey: .connectName)
        let parameters = try? object.nestedContainer(keyedBy: Key.self, forKey: .connectParameters)
        if let source = [object, parameters].compactMap(\.self).first(where: { $0.contains(.scale) }) {
            scale =
                (try? source.decode(Int.self, forKey: .scale))
                ?? (try? source.decode(String.self, forKey: .scale)).flatMap { Int($0) }
        }
        switch type {
        case "record", "error": fields = try object.decode([Field].self, forKey: .fields)
        case "enum": symbols = try object.decode([String].self, forKey: .symbols)
        case "fixed": size = try object.decode(Int.self, forKey: .size)
        case "array", "map":
            parts = [try object.decode(Self.self, forKey: type == "map" ? .values : .items)]
            return
        default: return
        }
        name = try object.decode(String.self, forKey: .name)
        namespace = try object.decodeIfPresent(String.self, forKey: .namespace)
    }
}
