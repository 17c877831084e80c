import Basics
import Coordinator
import Detection
import Ledger
import TestSupport
import Testing

@Suite struct OwnFieldsParserTests {
    private func parse(_ fields: [UInt8]) throws -> OwnFields {
        let document = Array(#"{"kind":"login","fields":"#.utf8) + fields + Array("}".utf8)
        return try strictParser.parse(document, nowMicroseconds: 1_800_000_000_000_000).transaction.fields
    }

    @Test("any fields come back from their JSON, and damaged JSON is refused or read", arguments: seeds(4) as [UInt64])
    func roundTrip(seed: UInt64) throws {
        var random = Basics.SeededRandom(seed: seed)
        let pieces = ["a", "é", "\"", "\\", "x\ny", "😀", "=1+1", "</b>", "{", "\u{0}"]
        for _ in 0..<100 {
            let fields = OwnFields(
                random.sample(random.next(below: 65), below: 500).map { number in
                    let name = ["f", "F_", "3"][number % 3] + "\(number)"
                    return switch random.next(below: 3) {
                    case 0: OwnFields.Field(name, "\(random.next(below: 2) == 0)", as: .boolean)
                    case 1:
                        OwnFields.Field(
                            name, ["-0.50", "1E+3", "\(random.next())"][random.next(below: 3)], as: .number)
                    default:
                        OwnFields.Field(
                            name, (0..<random.next(below: 5)).map { _ in pieces[random.next(below: 10)] }.joined())
                    }
                })
            var json = fields.json
            try #require(parse(json) == fields)
            json[random.next(below: json.count)] = UInt8(random.next(below: 256))
            if let other = try? parse(json) { try #require(parse(other.json) == other) }
        }
    }

    @Test(
        "each limit has its refusal",
        arguments: [
            (#""x""#, "fields must be an object"), (#"{"a":[1]}"#, "fields.a must be a string"),
            (#"{"a":1,"a":2}"#, "more than once"), (#"{"a b":1}"#, "must have a name"),
            (#"{"a":"\#(String(repeating: "é", count: 1_025))"}"#, "at most 1024 characters, has 1025"),
            ("{" + (0...64).map { #""f\#($0)":1"# }.joined(separator: ",") + "}", "at most 64, are 65"),
            (
                "{" + (0...16).map { #""f\#($0)":"\#(String(repeating: "x", count: 999))""# }.joined(separator: ",")
                    + "}", "at most 16384 bytes"
            ),
        ] as [(String, String)])
    func limits(json: String, cause: String) {
        let error = #expect(throws: TransactionParserError.self) { try parse(Array(json.utf8)) }
        #expect(error?.description.contains(cause) == true)
    }
}
