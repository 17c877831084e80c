import Basics
import Coordinator
import Kafka

/// What serializers put around a value. Those of a schema registry begin with a zero and the schema's id in four bytes.
enum RecordFraming {
    private static let headerBytes = 5

    /// Shows the value without a registry's header, in UTF-8.
    static func withJSON<Result, Failure: Error>(
        in value: [UInt8], _ body: (UnsafeBufferPointer<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try value.withUnsafeBufferPointer { value throws(Failure) in
            try JSONEncoding.withUTF8(UnsafeRawBufferPointer(content(of: value))) { json throws(Failure) in
                try body(json.assumingMemoryBound(to: UInt8.self))
            }
        }
    }

    /// Shows the content of a string in its place. Debezium's outbox router writes its events so.
    static func withoutQuotes<Result, Failure: Error>(
        _ json: UnsafeBufferPointer<UInt8>, _ body: (UnsafeBufferPointer<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        guard json.first == UInt8(ascii: "\"") else { return try body(json) }
        var cursor = JSONCursor(json, mode: .typedText)
        guard let text = try? cursor.string(), cursor.isAtEnd else { return try body(json) }
        return try JSONUnescape.bytes(of: UnsafeBufferPointer(rebasing: json[text.start..<text.end]))
            .withUnsafeBufferPointer(body)
    }

    /// Nil without a registry's header.
    static func schemaID(of value: [UInt8]) -> Int? {
        value.withUnsafeBufferPointer { hasHeader($0) ? $0[..<headerBytes].reduce(0) { $0 << 8 | Int($1) } : nil }
    }

    /// The value without a registry's header.
    static func content(of value: UnsafeBufferPointer<UInt8>) -> UnsafeBufferPointer<UInt8> {
        hasHeader(value) ? UnsafeBufferPointer(rebasing: value[headerBytes...]) : value
    }

    /// JSON in UTF-16 may begin with a zero too, but a brace or white space follows it.
    private static func hasHeader(_ value: UnsafeBufferPointer<UInt8>) -> Bool {
        value.count >= headerBytes && value[0] == 0 && value[1] < UInt8(ascii: "\t")
    }

    /// Names the format of a record that is not JSON, as far as it shows.
    static func explain(_ fault: RecordFault, of record: KafkaReceivedRecord) -> RecordFault {
        guard fault.code == .notJSON, let value = record.value else { return fault }
        if let format = format(of: value, record) { return RecordFault(.binaryFormat, "the value is \(format)") }
        guard value.prefix(64).contains(where: { $0 < UInt8(ascii: "\t") }),
            !value.prefix(6).contains(UInt8(ascii: "{"))
        else { return fault }
        return RecordFault(.notJSON, "\(fault.detail); if it is Avro, \(avroAdvice)")
    }

    static let copyAdvice = "copy the topic as JSON or Avro, with Kafka Connect or ksqlDB, and read the copy"
    private static let avroAdvice = "name its schema under kafka.schemas"
    private static let apicurioAdvice = "let the producer write Confluent's framing, or \(copyAdvice)"

    /// The name of the header in which Apicurio's serializers name a schema. Nothing is before the content then.
    static func apicurioHeader(of part: SchemaName.Part, in record: KafkaReceivedRecord) -> String? {
        record.headers.first { $0.name.hasPrefix(part == .key ? "apicurio.key." : "apicurio.value.") }?.name
    }

    /// With what to do about it.
    private static func format(of value: [UInt8], _ record: KafkaReceivedRecord) -> String? {
        let type = String(decoding: record.header("content-type") ?? [], as: UTF8.self)
        if type.contains("protobuf") { return "Protobuf, which is not read: \(copyAdvice)" }
        if value.starts(with: "Obj\u{1}".utf8) || value.starts(with: [0xC3, 0x01]) {
            return "Avro as a file or with a fingerprint, which is not read: \(copyAdvice)"
        }
        if type.contains("avro") { return "Avro: \(avroAdvice)" }
        if let header = apicurioHeader(of: .value, in: record) {
            return "named by Apicurio's header \(header.prefix(60)), which is not read: \(apicurioAdvice)"
        }
        if record.header(SchemaName.Part.value.header) != nil {
            return "named by the header \(SchemaName.Part.value.header): for Avro, name a registry under kafka.schemas"
        }
        // A version, a kind of compression, and the UUID of the schema.
        if value.count >= 18, value[0] == 3, value[1] == 0 || value[1] == 5 {
            return "framed for AWS Glue's registry, which is not read: \(copyAdvice)"
        }
        guard let id = schemaID(of: value), value.dropFirst(headerBytes).first != UInt8(ascii: "{") else { return nil }
        guard id != 0 else { return "framed with Apicurio's id of eight bytes, which is not read: \(apicurioAdvice)" }
        return
            "Avro or Protobuf with the registry's schema \(id): for Avro, name a registry or that id's file under kafka.schemas"
    }
}

extension KafkaReceivedRecord {
    func header(_ name: String) -> [UInt8]? { headers.last { $0.name == name }?.value }
}
