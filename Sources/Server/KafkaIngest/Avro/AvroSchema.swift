import CAvro
import Foundation

/// A writer's schema, which turns its values into JSON. A mapping reads keys by name, so no reader's schema is needed.
public final class AvroSchema: @unchecked Sendable {
    public struct Unusable: Error, CustomStringConvertible {
        public let description: String
    }

    /// The limit of a schema's text, and of a value.
    static let maximumBytes = 1 << 20
    /// libavro has one allocator and one error message for all threads.
    private static let library = NSLock()

    private let parsed: avro_schema_t
    private let valueClass: UnsafeMutablePointer<avro_value_iface_t>
    private let types: AvroTypes

    /// - Parameter references: schemas whose named types it uses.
    public init(_ text: String, references: [String] = []) throws(Unusable) {
        let texts = references + [text]
        guard texts.reduce(0, { $0 + $1.utf8.count }) <= Self.maximumBytes else {
            throw Unusable(description: "it has more than \(Self.maximumBytes) bytes")
        }
        let declarations = texts.compactMap(AvroDeclaration.read)
        guard declarations.count == texts.count, let root = declarations.last else {
            throw Unusable(description: "it is not JSON, or a type in it lacks a required key")
        }
        types = try AvroTypes(root, references: declarations.dropLast())
        // The library reads no schema that is a mere name, such as "string".
        let whole = #"{"type":"record","name":"whole","fields":[{"name":"value","type":\#(types.skeleton)}]}"#
        Self.library.lock()
        defer { Self.library.unlock() }
        var schema: avro_schema_t?
        guard avro_schema_from_json_length(whole, whole.utf8.count, &schema) == 0, let schema else {
            throw Unusable(description: String(cString: avro_strerror()))
        }
        guard let made = avro_generic_class_from_schema(schema) else {
            avro_schema_decref(schema)
            throw Unusable(description: String(cString: avro_strerror()))
        }
        parsed = schema
        valueClass = made
    }

    deinit {
        Self.library.withLock {
            redoubt_avro_release_class(valueClass)
            avro_schema_decref(parsed)
        }
    }

    package func json(of bytes: UnsafeBufferPointer<UInt8>, showsTypes: Bool = false) throws(RecordFault) -> [UInt8] {
        guard bytes.count <= Self.maximumBytes else {
            throw RecordFault(.tooLarge, "an Avro value may have \(Self.maximumBytes) bytes")
        }
        Self.library.lock()
        defer { Self.library.unlock() }
        var value = avro_value_t()
        switch redoubt_avro_read(valueClass, bytes.baseAddress, bytes.count, &value) {
        case REDOUBT_AVRO_READ:
            var json = AvroJSON(types, showsTypes: showsTypes, capacity: 4 * bytes.count + 64)
            try json.write(value, 0, depth: 0, mayVary: true)
            return json.bytes
        case REDOUBT_AVRO_TOO_DEEP: throw RecordFault(.tooLarge, "an Avro value is nested too deeply")
        case REDOUBT_AVRO_TOO_LARGE: throw Self.misfit("its lengths and counts need more than 16 MiB")
        case REDOUBT_AVRO_BYTES_LEFT: throw Self.misfit("bytes are left over")
        default:
            // The library repeats this for each step that has failed.
            let reason = String(cString: avro_strerror())
            throw Self.misfit(reason.contains("from memory buffer") ? "it ends too early" : reason)
        }
    }

    static func misfit(_ reason: String) -> RecordFault {
        RecordFault(.binaryFormat, "the value does not fit its Avro schema: \(reason)")
    }
}
