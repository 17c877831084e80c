import Basics
import CAvro
import Foundation

/// The types of a schema with their meanings. libavro resolves names, but drops `logicalType` and what Kafka Connect adds.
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
        case uuid, date
        case time(unitsInSecond: Int64)
        case timestamp(unitsInSecond: Int64, hasZone: Bool)
    }

    private(set) var all: [Kind] = []
    /// The full name of each record type, as JSON.
    private(set) var names: [Int: [UInt8]] = [:]
    private(set) var root = 0
    private var indexes: [avro_schema_t: Int] = [:]

    /// - Parameter json: what the library has made `record` of.
    init(lastFieldOf record: avro_schema_t, _ json: Any) {
        if case .record(let fields) = kind(of: record, json), let last = fields.last { root = last.type }
    }

    private mutating func add(_ schema: avro_schema_t, _ json: Any?) -> Int {
        // A name comes after its definition has begun.
        if redoubt_avro_type(schema) == AVRO_LINK, let known = indexes[avro_schema_link_target(schema)] { return known }
        let index = all.count
        indexes[schema] = index
        all.append(.null)
        let kind = kind(of: schema, json)
        all[index] = kind
        if case .record = kind {
            let parts = [avro_schema_namespace(schema), avro_schema_name(schema)].compactMap(\.self)
            names[index] = Self.quoted(parts.map { String(cString: $0) }.joined(separator: "."))
        }
        return index
    }

    private mutating func kind(of schema: avro_schema_t, _ json: Any?) -> Kind {
        let notes = json as? [String: Any] ?? [:]
        let meanings = ["logicalType", "connect.name"].compactMap { notes[$0] as? String }
        switch redoubt_avro_type(schema) {
        case AVRO_BOOLEAN: return .boolean
        case AVRO_INT32, AVRO_INT64: return meanings.compactMap(Self.time).first ?? .integer
        case AVRO_FLOAT: return .float
        case AVRO_DOUBLE: return .double
        case AVRO_STRING: return .string
        case AVRO_BYTES, AVRO_FIXED:
            if meanings.contains("uuid") { return .uuid }
            guard meanings.contains("decimal") || meanings.contains("org.apache.kafka.connect.data.Decimal") else {
                return .bytes
            }
            let parameter = (notes["connect.parameters"] as? [String: Any])?["scale"] as? String
            return .decimal(scale: notes["scale"] as? Int ?? parameter.flatMap { Int($0) } ?? 0)
        case AVRO_ENUM: return .symbols((notes["symbols"] as? [String] ?? []).map(Self.quoted))
        case AVRO_ARRAY: return .array(add(avro_schema_array_items(schema), notes["items"]))
        case AVRO_MAP: return .map(add(avro_schema_map_values(schema), notes["values"]))
        case AVRO_UNION:
            return .union(zip(json as? [Any] ?? [], Int32(0)...).map { add(avro_schema_union_branch(schema, $1), $0) })
        case AVRO_RECORD:
            let fields = zip(notes["fields"] as? [[String: Any]] ?? [], Int32(0)...).map { field, index in
                (
                    name: Self.quoted(field["name"] as? String ?? ""),
                    type: add(avro_schema_record_field_get_by_index(schema, index), field["type"])
                )
            }
            if meanings.contains("io.debezium.data.VariableScaleDecimal"), fields.count == 2,
                case (.integer, .bytes) = (all[fields[0].type], all[fields[1].type])
            {
                return .variableDecimal
            }
            return .record(fields)
        default: return .null
        }
    }

    private static func time(_ meaning: String) -> Kind? {
        let (milli, micro, nano): (Int64, Int64, Int64) = (1_000, 1_000_000, 1_000_000_000)
        let name = meaning.trimmingPrefix("io.debezium.time.").trimmingPrefix("org.apache.kafka.connect.data.")
        return switch name {
        case "date", "Date": .date
        case "time-millis", "Time": .time(unitsInSecond: milli)
        case "time-micros", "MicroTime": .time(unitsInSecond: micro)
        case "NanoTime": .time(unitsInSecond: nano)
        case "timestamp-millis", "Timestamp": .timestamp(unitsInSecond: milli, hasZone: true)
        case "timestamp-micros", "MicroTimestamp": .timestamp(unitsInSecond: micro, hasZone: true)
        case "timestamp-nanos", "NanoTimestamp": .timestamp(unitsInSecond: nano, hasZone: true)
        case "local-timestamp-millis": .timestamp(unitsInSecond: milli, hasZone: false)
        case "local-timestamp-micros": .timestamp(unitsInSecond: micro, hasZone: false)
        case "local-timestamp-nanos": .timestamp(unitsInSecond: nano, hasZone: false)
        default: nil
        }
    }

    /// The library allows only letters, digits and `_` in a field's name, but anything in a symbol.
    private static func quoted(_ name: String) -> [UInt8] {
        var json = JSONWriter(capacity: name.utf8.count + 2)
        json.string(name)
        return json.bytes
    }
}
