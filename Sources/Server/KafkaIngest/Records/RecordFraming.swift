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

    /// The value without a registry's header.
    static func content(of value: UnsafeBufferPointer<UInt8>) -> UnsafeBufferPointer<UInt8> {
        hasHeader(value) ? UnsafeBufferPointer(rebasing: value[headerBytes...]) : value
    }

    /// JSON in UTF-16 may begin with a zero too, but a brace or white space follows it.
    private static func hasHeader(_ value: UnsafeBufferPointer<UInt8>) -> Bool {
        value.count > headerBytes && value[0] == 0 && value[1] < UInt8(ascii: "\t")
    }

    /// Names the format of a record that is not JSON, as far as it shows.
    static func explain(_ fault: RecordFault, of record: KafkaReceivedRecord) -> RecordFault {
        guard fault.code == .notJSON, let value = record.value else { return fault }
        let advice = "copy the topic as JSON, with Kafka Connect's JsonConverter or ksqlDB, and read the copy"
        if let format = format(of: value, record) {
            return RecordFault(.binaryFormat, "the value is \(format), and only JSON is read: \(advice)")
        }
        guard value.prefix(64).contains(where: { $0 < UInt8(ascii: "\t") }),
            !value.prefix(6).contains(UInt8(ascii: "{"))
        else { return fault }
        return RecordFault(.notJSON, "\(fault.detail); if it is Avro or Protobuf, \(advice)")
    }

    private static func format(of value: [UInt8], _ record: KafkaReceivedRecord) -> String? {
        let type = String(decoding: record.header("content-type") ?? [], as: UTF8.self)
        if type.contains("protobuf") { return "Protobuf" }
        if type.contains("avro") || value.starts(with: "Obj\u{1}".utf8) || value.starts(with: [0xC3, 0x01]) {
            return "Avro"
        }
        guard value.withUnsafeBufferPointer(hasHeader), value[headerBytes] != UInt8(ascii: "{") else { return nil }
        return "Avro or Protobuf with the registry's schema \(value[..<headerBytes].reduce(0) { $0 << 8 | Int($1) })"
    }
}

extension KafkaReceivedRecord {
    func header(_ name: String) -> [UInt8]? { headers.last { $0.name == name }?.value }
}
