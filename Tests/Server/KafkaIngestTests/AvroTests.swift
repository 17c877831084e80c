import Basics
import Coordinator
import Events
import Foundation
import Kafka
import KafkaIngest
import Ledger
import PaymentTables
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
            (integer("connect.name", "io.debezium.time.NanoTimestamp"), long(5_000), #""1970-01-01T00:00:00.000005""#),
            (#"{"type":"bytes","logicalType":"decimal","scale":"2"}"#, sized([0x04, 0xE2]), "12.5"),
            (#"{"type":"bytes","logicalType":"big-decimal"}"#, sized(sized([0x04, 0xE2]) + long(2)), "12.5"),
            (
                #"{"type":"bytes","logicalType":"decimal","scale":"two"}"#, sized([0x04, 0xE2]),
                #""(a decimal without a valid scale, which is not read)""#
            ),
            (
                #"{"type":"bytes","logicalType":"money"}"#, sized([0xD7, 0x6D, 0xF8]),
                #""(the logical type money, which is not read)""#
            ),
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
        #expect(chain.text(nested(40)) == chain.text(nested(50)) && chain.fault(nested(40)) == "none")
        #expect(chain.fault(nested(1_000_000)).contains("too deeply"))
        #expect(chain.fault(nested(2_000_000)).hasPrefix("too_large: an Avro value may have 1048576 bytes"))
        #expect(chain.fault([0, 0]).hasSuffix("bytes are left over"))
        let endless = #"{"type":"record","name":"Loop","fields":[{"name":"again","type":"Loop"}]}"#
        #expect(try AvroSchema(endless).fault([0]).contains("too deeply"))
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
        let asked = Mutex<[String]>([])
        var source = TopicSource(name: "t")
        source.filter = ["$key": ["ada"]]
        let catalog = SchemaCatalog(
            registry: { id in
                asked.withLock { $0.append("\(id) of \(id.subject)") }
                return id.id == .number(1)
                    ? .avro(try AvroSchema(#""string""#)) : .unreadable(RecordFault(.unknownSchema, "no"))
            }, sources: [source])
        let known = record(id: 1, key: record(id: 1).value)
        for _ in 0..<2 {
            let converter = try await catalog.loadConverter(for: [known, record(id: 2)], of: "t")
            let converted = try converter.converted(known)
            #expect(converted.value == Array(#""ada""#.utf8) && converted.key == Array("ada".utf8))
            #expect(try converter.converted(converted) == converted)
            #expect(throws: RecordFault(.unknownSchema, "no")) { try converter.converted(record(id: 2)) }
        }
        #expect(asked.withLock { $0.sorted() } == ["1 of t-key", "1 of t-value", "2 of t-value", "2 of t-value"])
    }

    @Test func `reads an id in a header, and asks nothing about a framing that it does not read`() async throws {
        let asked = Mutex<[String]>([])
        let catalog = SchemaCatalog(registry: { id in
            asked.withLock { $0.append("\(id)") }
            return .avro(try AvroSchema(#"{"type":"array","items":"int"}"#))
        })
        func record(_ value: [UInt8], _ headers: KafkaHeader...) -> KafkaReceivedRecord {
            KafkaReceivedRecord(offset: 0, key: nil, value: value, headers: headers)
        }
        let guid = KafkaHeader(name: "__value_schema_id", value: [1] + Array(repeating: 0, count: 15) + [9])
        let read = [
            record([2, 14, 0], guid), record([2, 14, 0], KafkaHeader(name: guid.name, value: [0, 0, 0, 1, 2])),
        ]
        let unread = [
            (
                record([0, 2, 1, 2, 3, 4], KafkaHeader(name: "apicurio.value.globalId", value: [7])),
                "apicurio.value.globalId"
            ),
            (record([0, 0, 0, 0, 0, 0, 0, 0, 7, 2, 14, 0]), "eight bytes"),
            (record([3, 0] + Array(repeating: 9, count: 16) + [2, 14, 0]), "AWS Glue"),
        ]
        let converter = try await catalog.loadConverter(for: read + unread.map(\.0), of: "t")
        #expect(asked.withLock { $0.sorted() } == ["00000000-0000-0000-0000-000000000009", "258"])
        for record in read { #expect(try converter.converted(record).value == Array("[7]".utf8)) }
        for (record, words) in unread {
            let fault = #expect(throws: RecordFault.self) {
                try RecordInterpreter([]).event(of: converter.converted(record), in: "t", now: 0)
            }
            #expect(fault?.detail.contains(words) == true)
        }
    }
}

/// Makes up fields of every type, with any name and default, and a value for each.
private struct RandomField {
    private static let names = [
        "größe", "schema", "a b", "a.b", "1st", "", "$x", #"q\"\\"#, "名前", "total_2", "payload",
    ]
    private static let defaults = [
        #""\u0000""#, #""\u00ff\ud800""#, "NaN", "1e999", "123456789012345678901234567890", "null", "{}",
        #"[{"a":[]}]"#,
    ]
    private static let notes = [
        "", #","logicalType":"decimal","scale":-99"#, #","logicalType":"decimal","scale":"x""#, #","logicalType":7"#,
        #","logicalType":"big-decimal""#, #","logicalType":"uuid""#, #","logicalType":"timestamp-nanos""#,
        #","connect.name":"io.debezium.time.Date""#, #","logicalType":"time-micros""#, #","connect.parameters":[]"#,
    ]

    var random: SeededRandom
    private var count = 0
    private var defined: [(name: String, value: [UInt8])] = []

    init(seed: UInt64) { random = SeededRandom(seed: seed) }

    private mutating func any<Value>(_ values: [Value]) -> Value { values.randomElement(using: &random)! }

    private mutating func bytes(_ count: Int) -> [UInt8] {
        (0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }
    }

    mutating func field(depth: Int = 0) -> (json: String, value: [UInt8]) {
        let (type, value) = type(depth: depth)
        return (#"{"name":"\#(any(Self.names))","type":\#(type),"default":\#(any(Self.defaults))}"#, value)
    }

    private mutating func type(depth: Int) -> (String, [UInt8]) {
        count += 1
        let name = "\(any(["", "ä.", "shop."]))Typ\(count)"
        let note = any(Self.notes)
        let size = any([0, 1, 3, 16, 20])
        switch Int.random(in: 0..<(depth < 4 ? 14 : 9), using: &random) {
        case 0: return (#""null""#, [])
        case 1: return (#"{"type":"boolean"\#(note)}"#, [1])
        case 2: return (#"{"type":"int"\#(note)}"#, long(Int64(Int32.random(in: .min ... .max, using: &random))))
        case 3: return (#"{"type":"long"\#(note)}"#, long(any([.min, -1, 1 << 40, .max])))
        case 4: return any([true, false]) ? (#""float""#, bytes(4)) : (#""double""#, bytes(8))
        case 5: return (#"{"type":"\#(any(["bytes", "string"]))"\#(note)}"#, sized(bytes(size)))
        case 6: return (#"{"type":"fixed","name":"\#(name)","size":\#(size)\#(note)}"#, bytes(size))
        case 7: return (#"{"type":"enum","name":"\#(name)","symbols":["a-b","größe"],"default":"a-b"}"#, long(1))
        case 8: return defined.isEmpty ? (#""long""#, [0]) : { (#""\#($0.name)""#, $0.value) }(any(defined))
        case 9:
            let (items, value) = type(depth: depth + 1)
            return (#"{"type":"array","items":\#(items)}"#, long(2) + value + value + [0])
        case 10:
            let (values, value) = type(depth: depth + 1)
            return (#"{"type":"map","values":\#(values)}"#, long(1) + sized(bytes(size)) + value + [0])
        case 11:
            let (branch, value) = type(depth: 4)
            return (#"["null",{"type":"array","items":"int"},\#(branch)]"#, long(2) + value)
        case 12:
            let next = #"{"name":"next","type":["null","list.Link\#(count)"]}"#
            return (
                #"{"type":"record","name":"list.Link\#(count)","fields":[\#(next)]}"#,
                Array(repeating: 2, count: any([0, 45])) + [0]
            )
        default:
            let fullName = "all.Typ\(count)"
            let fields = (0..<any([0, 1, 3])).map { _ in field(depth: depth + 1) }
            defined.append((fullName, fields.flatMap(\.value)))
            let list = fields.map(\.json).joined(separator: ",")
            return (
                #"{"type":"\#(any(["record", "error"]))","name":"\#(fullName)","fields":[\#(list)]}"#,
                fields.flatMap(\.value)
            )
        }
    }
}

@Suite struct `A payment in Avro` {
    private static let fields: [(json: String, value: [UInt8])] = [
        (#"{"name":"id","type":"long"}"#, long(7_001)),
        (#"{"name":"customer","type":"string"}"#, sized(Array("ada".utf8))),
        (#"{"name":"total","type":{"type":"bytes","logicalType":"decimal","scale":2}}"#, sized([0x04, 0xE2])),
        (#"{"name":"at","type":{"type":"long","connect.name":"io.debezium.time.Timestamp"}}"#, long(1_751_378_400_000)),
    ]
    private static let mapping = """
        columns: {reference: id, user_id: customer, amount: total, occurred_at: at}
        constants: {merchant: Corner Books, currency: EUR}
        time_zone: Europe/Berlin
        """

    private func event(_ fields: [(json: String, value: [UInt8])], _ interpreter: RecordInterpreter) throws
        -> RecordEvent
    {
        let text = #"{"type":"record","name":"Order","fields":[\#(fields.map(\.json).joined(separator: ","))]}"#
        let json = try fields.flatMap(\.value).withUnsafeBufferPointer { try AvroSchema(text).json(of: $0) }
        return try interpreter.event(
            of: KafkaReceivedRecord(offset: 0, key: nil, value: json), in: "t", now: 1_800_000_000_000_000)
    }

    @Test(arguments: seeds(3) as [UInt64]) func `is the same beside any fields that no mapping reads`(seed: UInt64)
        throws
    {
        let interpreter = RecordInterpreter([try TopicSource(name: "t", holds: .payments, mapping: Self.mapping)])
        let plain = try event(Self.fields, interpreter)
        guard case .payment(let payment) = plain else { throw CancellationError() }
        #expect(payment.transaction[.amount] == "12.50")
        #expect(payment.transaction.occurredAtMicroseconds == RFC3339.microseconds(from: "2025-07-01T12:00:00Z"))
        for round in 0..<UInt64(200) {
            var maker = RandomField(seed: seed &* 200 &+ round)
            var fields = Self.fields
            fields.insert(maker.field(), at: Int.random(in: 0...fields.count, using: &maker.random))
            #expect(throws: Never.self, "\(fields.map(\.json))") {
                try #require(try event(fields, interpreter) == plain)
            }
        }
    }
}

@Suite struct `A record of Debezium in JSON` {
    private func payment(_ columns: String, key: String = "", schema: String = "[]", status: String = "paid") throws
        -> Transaction?
    {
        let mapping = """
            columns: {amount: total, outcome: status, \(columns)}
            constants: {merchant: Corner Books, currency: EUR}
            time_zone: Europe/Berlin
            """
        var source = try TopicSource(name: "t", holds: .payments, mapping: mapping)
        source.root = "payload"
        let value = #"{"schema":{"fields":\#(schema)},"payload":{"total":5,"at":1751378400000,"status":"\#(status)"}}"#
        let record = KafkaReceivedRecord(offset: 0, key: Array(key.utf8), value: Array(value.utf8))
        let event = try RecordInterpreter([source]).event(of: record, in: "t", now: 1_800_000_000_000_000)
        return if case .payment(let payment) = event { payment.transaction } else { nil }
    }

    @Test func `has its times in the mapping's zone if its schema says that they have none`() throws {
        let schema = #"[{"field":"at","name":"io.debezium.time.Timestamp"}]"#
        let time = try payment("user_id: $key, occurred_at: at", key: "ada", schema: schema)?.occurredAtMicroseconds
        #expect(time == RFC3339.microseconds(from: "2025-07-01T12:00:00Z"))
    }

    @Test(arguments: [
        ("$key", #"{"id":42}"#), ("$key.id", #"{"shop":1,"id":42}"#), ("$key", #"{"schema":{},"payload":{"id":"42"}}"#),
    ])
    func `names its customer by a member of its key`(place: String, key: String) throws {
        #expect(try payment("user_id: \(place)", key: key)?.userID == "42")
    }

    @Test func `is no guest's for a binary key`() throws {
        #expect(throws: RecordFault.self) { try payment("user_id: $key", key: "\0\0\0\0\0\0\u{12}g") }
    }

    @Test func `has amounts like cents only if its mapping says what they are`() throws {
        func isOpen(_ setting: String, _ minorUnits: Int64) throws -> Bool {
            try RecordMapping(yaml: "columns: {user_id: buyer}\n\(setting)", for: .payments)
                .leavesUnitOpen(of: [(minorUnits, .init("EUR")!, 2)])
        }
        #expect(
            try [isOpen("", 109_900), isOpen("", 1_099), isOpen("minor_units: false", 109_900)] == [true, false, false])
    }

    @Test func `has the statuses of a file, and is decided while it is unpaid`() throws {
        let outcomes = try ["card_declined", "shipped", "pending", "cancelled"].map { status in
            try payment("user_id: $key", key: "ada", status: status).map { $0.outcome ?? "none" }
        }
        #expect(outcomes == ["declined", "authorised", "none", nil])
    }
}
