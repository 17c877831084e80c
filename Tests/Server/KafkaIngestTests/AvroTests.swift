import Basics
import Foundation
import Kafka
import KafkaIngest
import Synchronization
import TestSupport
import Testing

private func long(_ number: Int64) -> [UInt8] {
    var rest = UInt64(bitPattern: number << 1 ^ number >> 63)
    var bytes: [UInt8] = []
    while rest > 0x7F {
        bytes.append(UInt8(rest & 0x7F) | 0x80)
        rest >>= 7
    }
    return bytes + [UInt8(rest)]
}

private func sized(_ bytes: some Collection<UInt8>) -> [UInt8] { long(Int64(bytes.count)) + bytes }

extension AvroSchema {
    fileprivate func text(_ bytes: [UInt8]) -> Result<String, RecordFault> {
        bytes.withUnsafeBufferPointer { bytes in
            Result { () throws(RecordFault) in String(decoding: try json(of: bytes), as: UTF8.self) }
        }
    }

    fileprivate func fault(_ bytes: [UInt8]) -> String {
        if case .failure(let fault) = text(bytes) { "\(fault)" } else { "none" }
    }
}

@Suite struct `An Avro value` {
    private static let chain = #"{"type":"record","name":"Link","fields":[{"name":"next","type":["null","Link"]}]}"#
    private static let order = """
        {"type":"record","name":"Order","namespace":"shop","fields":[
         {"name":"id","type":"long"},{"name":"note","type":["null","string"]},
         {"name":"state","type":{"type":"enum","name":"State","symbols":["new","paid"]}},
         {"name":"tags","type":{"type":"map","values":{"type":"array","items":"State"}}},
         {"name":"total","type":{"type":"fixed","name":"Money","size":2,"logicalType":"decimal","scale":2}},
         {"name":"parent","type":["null","Order"]}]}
        """

    @Test func `has the meaning of its logical type`() throws {
        let variable = """
            {"type":"record","name":"VariableScaleDecimal","connect.name":"io.debezium.data.VariableScaleDecimal",\
            "fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}
            """
        func integer(_ key: String, _ meaning: String) -> String { #"{"type":"long","\#(key)":"\#(meaning)"}"# }
        let cases: [(String, [UInt8], String)] = [
            (#"{"type":"bytes","logicalType":"decimal","scale":2}"#, sized([0xFB, 0x1E]), "-12.5"),
            (#"{"type":"bytes","logicalType":"decimal"}"#, sized([0x00, 0x80]), "128"),
            (variable, long(3) + sized([0x04, 0xE2]), "1.25"),
            (integer("logicalType", "timestamp-millis"), long(86_400_000), "\"\(RFC3339.text(86_400_000_000))\""),
            (integer("connect.name", "io.debezium.time.NanoTimestamp"), long(5_000), "\"\(RFC3339.text(5))\""),
            (integer("connect.name", "io.debezium.time.MicroTimestamp"), long(.max), "\(Int64.max)"),
            (integer("logicalType", "local-timestamp-micros"), long(5), #""1970-01-01T00:00:00.000005""#),
            (integer("connect.name", "io.debezium.time.Date"), long(-1), #""1969-12-31""#),
            (integer("connect.name", "io.debezium.time.MicroTime"), long(3_600_000_005), #""01:00:00.000005""#),
            (#""float""#, withUnsafeBytes(of: Float(19.99), Array.init), "19.99"),
            (#""double""#, withUnsafeBytes(of: Double.nan, Array.init), "null"),
            (#""string""#, sized(Array("a\"\\\0é".utf8)), #""a\"\\\u0000é""#),
            (#""bytes""#, sized([1, 2]), #""AQI=""#),
        ]
        for (schema, bytes, expected) in cases {
            #expect(try AvroSchema(schema).text(bytes) == .success(expected), "\(schema)")
        }
    }

    @Test func `may use the types of other schemas`() throws {
        let money = #"{"type":"fixed","name":"shop.Money","size":1,"logicalType":"decimal","scale":1}"#
        #expect(try AvroSchema(#"["null","shop.Money"]"#, references: [money]).text([2, 15]) == .success("1.5"))
        #expect(throws: AvroSchema.Unusable.self) { try AvroSchema(#"["null","shop.Money"]"#) }
    }

    @Test func `shows the name of a record that could be another`() throws {
        func record(_ name: String, _ type: String = #""int""#) -> String {
            #"{"type":"record","name":"\#(name)","fields":[{"name":"a","type":\#(type)}]}"#
        }
        let schema = try AvroSchema(record("shop.Event", "[\(record("Placed")),\(record("Refunded", record("Sum")))]"))
        let json = try [2, 14].withUnsafeBufferPointer { try schema.json(of: $0, showsTypes: true) }
        #expect(
            String(decoding: json, as: UTF8.self)
                == #"{"a":{"a":{"a":7},"$type":"shop.Refunded"},"$type":"shop.Event"}"#)
        #expect(schema.fault([2]).hasSuffix("it ends too early"))
    }

    @Test func `is refused at each limit`() throws {
        func nested(_ levels: Int) -> [UInt8] { Array(repeating: 2, count: levels - 1) + [0] }
        let chain = try AvroSchema(Self.chain)
        #expect(chain.fault(nested(32)) == "none")
        for levels in [33, 1_000_000] { #expect(chain.fault(nested(levels)).contains("32 levels")) }
        #expect(chain.fault(nested(2_000_000)).hasPrefix("too_large: an Avro value may have 1048576 bytes"))
        #expect(chain.fault([0, 0]).hasSuffix("bytes are left over"))
        let endless = #"{"type":"record","name":"Loop","fields":[{"name":"again","type":"Loop"}]}"#
        #expect(try AvroSchema(endless).fault([0]).contains("32 levels"))
        for schema in [#""string""#, #"{"type":"array","items":"null"}"#] {
            #expect(try AvroSchema(schema).fault(long(1 << 50)).contains("16 MiB"))
        }
    }

    @Test(arguments: seeds(3) as [UInt64]) func `is JSON or a fault, whatever its bytes are`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let schema = try AvroSchema(Self.order)
        let inner: [UInt8] = long(8) + [0, 0, 0, 0, 1, 0]
        let tags: [UInt8] = long(1) + sized(Array("a".utf8)) + long(2) + [0, 2, 0, 0]
        let right: [UInt8] = long(7) + [2] + sized(Array("gift".utf8)) + [2] + tags + [0x04, 0xE2, 2] + inner
        let expected = """
            {"id":7,"note":"gift","state":"paid","tags":{"a":["new","paid"]},"total":12.5,\
            "parent":{"id":8,"note":null,"state":"new","tags":{},"total":0.01,"parent":null}}
            """
        var read = 0
        for _ in 0..<1_000 {
            var bytes = right
            for _ in 0...Int.random(in: 0...2, using: &random) {
                let place = Int.random(in: bytes.indices, using: &random)
                let number = Int64.random(in: .min ... .max, using: &random) >> Int.random(in: 0...63, using: &random)
                bytes.replaceSubrange(place...place, with: random.chance(20) ? long(number) : [UInt8(number & 0x7F)])
            }
            if case .success(let text) = schema.text(bytes) {
                _ = try JSONSerialization.jsonObject(with: Data(text.utf8))
                read += 1
            }
        }
        #expect(read > 20 && schema.text(right) == .success(expected))
    }
}

@Suite struct `A catalog of schemas` {
    private func record(id: UInt8, key: [UInt8]? = nil) -> KafkaReceivedRecord {
        KafkaReceivedRecord(offset: 0, key: key, value: [0, 0, 0, 0, id] + sized(Array("ada".utf8)))
    }

    @Test func `asks once for a schema, and again for an id that was denied`() async throws {
        let asked = Mutex<[Int]>([])
        var source = TopicSource(name: "t")
        source.filter = ["$key": ["ada"]]
        let catalog = SchemaCatalog(
            registry: { id in
                asked.withLock { $0.append(id) }
                return id == 1 ? .avro(try AvroSchema(#""string""#)) : .unreadable(RecordFault(.unknownSchema, "no"))
            }, sources: [source])
        let known = record(id: 1, key: record(id: 1).value)
        for _ in 0..<2 {
            let converter = try await catalog.loadConverter(for: [known, record(id: 2)], of: "t")
            let converted = try converter.converted(known)
            #expect(converted.value == Array(#""ada""#.utf8) && converted.key == Array("ada".utf8))
            #expect(try converter.converted(converted) == converted)
            #expect(throws: RecordFault(.unknownSchema, "no")) { try converter.converted(record(id: 2)) }
        }
        #expect(asked.withLock { $0.sorted() } == [1, 2, 2])
    }
}
