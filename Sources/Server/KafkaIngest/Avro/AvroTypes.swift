import Basics

/// The types of a schema with their meanings, and its skeleton for libavro.
///
/// libavro refuses much that registries accept, such as a default with U+0000 or a name with an umlaut, and drops logical
/// types. So it gets only what decides the bytes of a value, under numbered names.
struct AvroTypes {
    /// Other types are named by their indexes in `all`, because a type may contain itself.
    enum Kind {
        case null, boolean, integer, float, double, string, bytes
        /// With the symbols and the names as JSON.
        case symbols([[UInt8]])
        case record([(name: [UInt8], type: Int)])
        case array(Int)
        case map(Int)
        case union([Int])
        case decimal(scale: Int)
        /// Debezium's record of `scale` and `value`.
        case variableDecimal
        /// Avro's bytes that have their own scale.
        case bigDecimal
        case uuid
        case time(EpochTime)
        /// Bytes whose meaning is not known, with the reason. They must not pass for a decimal in base64.
        case unread(String)
    }

    private struct Definition {
        let declaration: AvroDeclaration
        let fullName: String

        var namespace: String { fullName.lastIndex(of: ".").map { String(fullName[..<$0]) } ?? "" }
    }

    private static let primitives: [String: Kind] = [
        "null": .null, "boolean": .boolean, "int": .integer, "long": .integer, "float": .float, "double": .double,
        "string": .string, "bytes": .bytes,
    ]
    /// Names may chain types deeper than the text nests them.
    private static let maximumDepth = 200

    private(set) var all: [Kind] = []
    /// The full name of each record type, as JSON.
    private(set) var names: [Int: [UInt8]] = [:]
    /// A schema of the type with the index 0.
    private(set) var skeleton = ""
    private var definitions: [String: Definition] = [:]
    private var records: [ObjectIdentifier: Int] = [:]

    /// - Parameter references: of two types with one name, the first counts.
    init(_ root: AvroDeclaration, references: [AvroDeclaration]) throws(AvroSchema.Unusable) {
        for declaration in references + [root] { define(declaration, in: "") }
        _ = try add(root, in: "", depth: 0)
    }

    private static func definition(of declaration: AvroDeclaration, in namespace: String) -> Definition? {
        declaration.name.map {
            Definition(declaration: declaration, fullName: fullName($0, in: declaration.namespace ?? namespace))
        }
    }

    private static func fullName(_ name: String, in namespace: String) -> String {
        namespace.isEmpty || name.contains(".") ? String(name.trimmingPrefix(".")) : "\(namespace).\(name)"
    }

    private mutating func define(_ declaration: AvroDeclaration, in namespace: String) {
        let own = Self.definition(of: declaration, in: namespace)
        if let own, definitions[own.fullName] == nil { definitions[own.fullName] = own }
        for part in declaration.parts + declaration.fields.map(\.type) { define(part, in: own?.namespace ?? namespace) }
    }

    /// Also writes the type's skeleton.
    private mutating func add(_ declaration: AvroDeclaration, in namespace: String, depth: Int) throws(AvroSchema
        .Unusable) -> Int
    {
        guard depth <= Self.maximumDepth else {
            throw AvroSchema.Unusable(description: "its types are nested more than \(Self.maximumDepth) levels deep")
        }
        if let known = records[ObjectIdentifier(declaration)] {
            skeleton += #""t\#(known)""#
            return known
        }
        let type = declaration.type
        guard declaration.name != nil || !declaration.parts.isEmpty || type.isEmpty || Self.primitives[type] != nil
        else {
            guard let named = definitions[Self.fullName(type, in: namespace)] ?? definitions[type] else {
                throw AvroSchema.Unusable(description: "it uses the type \(type.prefix(100)), which it does not define")
            }
            return try add(named.declaration, in: named.namespace, depth: depth)
        }
        let index = all.count
        all.append(.null)
        let kind = try kind(of: declaration, at: index, in: namespace, depth: depth + 1)
        all[index] = kind
        return index
    }

    private mutating func kind(
        of declaration: AvroDeclaration, at index: Int, in namespace: String, depth: Int
    ) throws(AvroSchema.Unusable) -> Kind {
        switch declaration.type {
        case "record", "error": return try record(declaration, at: index, in: namespace, depth: depth)
        case "enum":
            skeleton += #""int""#
            return .symbols(declaration.symbols.map(Self.quoted))
        case "array", "map":
            let isMap = declaration.type == "map"
            skeleton += isMap ? #"{"type":"map","values":"# : #"{"type":"array","items":"#
            let element = try add(declaration.parts[0], in: namespace, depth: depth)
            skeleton += "}"
            return isMap ? .map(element) : .array(element)
        case "" where !declaration.parts.isEmpty:
            var branches: [Int] = []
            for branch in declaration.parts {
                skeleton += branches.isEmpty ? "[" : ","
                branches.append(try add(branch, in: namespace, depth: depth))
            }
            skeleton += "]"
            return .union(branches)
        case "fixed" where declaration.size != 0:
            skeleton += #"{"type":"fixed","name":"t\#(index)","size":\#(declaration.size)}"#
            return Self.meaning(ofBytes: declaration)
        // No bytes, and a union without branches.
        case "fixed", "":
            skeleton += #""null""#
            return .null
        default:
            skeleton += #""\#(declaration.type)""#
            if declaration.type == "bytes" { return Self.meaning(ofBytes: declaration) }
            let meanings = [declaration.connectName, declaration.logicalType].compactMap(\.self)
            let time =
                ["int", "long"].contains(declaration.type) ? meanings.lazy.compactMap(EpochTime.init).first : nil
            return time.map(Kind.time) ?? Self.primitives[declaration.type] ?? .null
        }
    }

    private mutating func record(
        _ declaration: AvroDeclaration, at index: Int, in namespace: String, depth: Int
    ) throws(AvroSchema.Unusable) -> Kind {
        let own = Self.definition(of: declaration, in: namespace)
        records[ObjectIdentifier(declaration)] = index
        names[index] = Self.quoted(own?.fullName ?? "")
        skeleton += #"{"type":"record","name":"t\#(index)","fields":["#
        var fields: [(name: [UInt8], type: Int)] = []
        for field in declaration.fields {
            skeleton += (fields.isEmpty ? "" : ",") + #"{"name":"f\#(fields.count)","type":"#
            fields.append((Self.quoted(field.name), try add(field.type, in: own?.namespace ?? "", depth: depth)))
            skeleton += "}"
        }
        // libavro can't make an array of records without fields.
        skeleton += fields.isEmpty ? #"{"name":"none","type":"null"}]}"# : "]}"
        guard declaration.connectName == "io.debezium.data.VariableScaleDecimal", fields.count == 2,
            case (.integer, .bytes) = (all[fields[0].type], all[fields[1].type])
        else { return .record(fields) }
        return .variableDecimal
    }

    private static func meaning(ofBytes declaration: AvroDeclaration) -> Kind {
        if declaration.logicalType == "decimal" || declaration.connectName == ConnectTypes.decimalName {
            return declaration.scale.map { .decimal(scale: $0) } ?? .unread("a decimal without a valid scale")
        }
        return switch declaration.logicalType {
        case nil: .bytes
        case "uuid": .uuid
        case "big-decimal": .bigDecimal
        case let other?: .unread("the logical type \(other.prefix(40))")
        }
    }

    private static func quoted(_ name: String) -> [UInt8] {
        var json = JSONWriter(capacity: name.utf8.count + 2)
        json.string(name)
        return json.bytes
    }
}
