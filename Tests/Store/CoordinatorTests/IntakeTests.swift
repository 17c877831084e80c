import API
import Basics
import Coordinator
import Detection
import Ledger
import Security
import Testing

@Suite struct IntakeTests {
    private static let key = SealingKey(bytes: [UInt8](repeating: 7, count: 32))

    private func parse(_ members: String...) throws -> SubmittedTransaction {
        let text = ([#"{"amount":5,"currency":"EUR","merchant":"m""#] + members).joined(separator: ",") + "}"
        return try TransactionParser().parse(Array(text.utf8), nowMicroseconds: 1_700_000_000_000_000)
    }

    private func prepared(_ member: String, by intake: Intake = .standard) throws -> SubmittedTransaction {
        var payment = try parse(member)
        intake.prepare(&payment)
        return payment
    }

    @Test func `any mixture of empty optional values is absent`() throws {
        let empties = ["null", #""""#, #""  ""#, #""\t\n""#, #""\u00a0""#, "\"\u{200B}\"", "[]", "[ ]", "{}"]
        let optional = PaymentField.allCases.filter { !$0.isRequired(for: .payment) }
        var random = SeededRandom(seed: 1)
        for _ in 0..<300 {
            let members = optional.shuffled(using: &random).prefix(Int.random(in: 1...optional.count, using: &random))
                .map { "\"\($0.name)\":\(empties.randomElement(using: &random)!)" }.joined(separator: ",")
            #expect(try parse(members) == parse(), "\(members)")
        }
        for empty in empties { #expect(try prepared(#""fields":{"a":\#(empty)}"#).transaction.fields.isEmpty) }
    }

    @Test(arguments: [
        ("192.0.2.1:443", "192.0.2.1"), (" 192.0.2.1 ", "192.0.2.1"), ("[2001:db8::1]", "2001:db8::1"),
        ("[2001:db8::1]:80", "2001:db8::1"), ("2001:db8::1:80", "2001:db8::1:80"), ("fe80::1%eth0", "fe80::1"),
        ("192.0.2.1:", nil), ("192.0.2.1:65536", nil), ("[2001:db8::1", nil), ("host:80", nil),
    ])
    func `an IP address loses its port and brackets`(text: String, address: String?) throws {
        #expect(try parse(#""ip":"\#(text)""#).transaction.ip == address)
    }

    @Test(arguments: [
        #""user_id":0"#, #""user_id":"Guest""#, #""device_id":"00000000-0000-0000-0000-000000000000""#,
        #""device_id":"9774d56d682e549c""#, #""ip":"unknown""#, #""ip":"::ffff:127.0.0.1""#, #""ip":"[::1]:80""#,
        #""ip":"0.0.0.0""#, #""reference":"undefined""#, #""country":"XX""#, #""fields":{"card":"null"}"#,
        #""ip":"10.0.0.5""#, #""ip":"::ffff:172.31.0.1""#, #""ip":"100.64.0.1""#, #""ip":"fd00::1""#,
        #""fields":{"card":"None","email":"n/a","shipping_address":"-","card_id":0,"customer_email":false}"#,
        #""fields":{"shipping_address":"None, None None"}"#, #""fields":{"shipping_address":", ,"}"#,
    ])
    func `a placeholder is absent`(member: String) throws {
        #expect(try prepared(member).transaction == parse().transaction)
    }

    @Test(arguments: [
        #""user_id":100"#, #""user_id":"Nan""#, #""user_id":"guest-7""#, #""merchant_id":0"#, #""reference":0"#,
        #""ip":"192.0.2.1""#, #""ip":"2001:db8::1""#, #""ip":"172.32.0.1""#, #""country":"NA""#,
        #""fields":{"a":0,"b":"NA","c":false,"d":"none","e":"Null","f":"0"}"#,
        #""fields":{"shipping_address":"None, 1 High Street","note":"None None"}"#,
    ])
    func `a real value stays`(member: String) throws { #expect(try prepared(member) == parse(member)) }

    @Test func `an own field may have placeholders of its own`() throws {
        let intake = Intake(placeholders: Placeholders(["fields": ["x"], "fields.a": ["y"], "fields.b": []]))
        let payment = try prepared(#""fields":{"a":"y","b":"x","c":"x","d":"y"}"#, by: intake)
        #expect(payment.transaction.fields.all.map(\.name) == ["b", "d"])
    }

    @Test func `the fingerprint does not depend on the list`() throws {
        let records = try [Intake.standard, Intake(placeholders: .upgraded)].map { intake in
            try prepared(#""user_id":0"#, by: intake)
                .sealed(as: TransactionID(rawValue: 1), Sealer(key: Self.key), BlindIndex(key: Self.key))
        }
        #expect(records[0].fingerprint == records[1].fingerprint)
        #expect(records[0].userKey != records[1].userKey)
    }

    @Test func `the watch notices one device or private IP address, and forgets it`() throws {
        let watch = IntakeWatch()
        func kinds(after count: Int, _ members: String, isLive: Bool = true) throws -> [String] {
            let payment = try parse(members)
            for _ in 0..<count { watch.count(payment, removed: [], isLive: isLive) }
            return watch.problems.map(\.kind)
        }
        let proxy = #""device_id":"d-17","ip":"172.16.0.9""#
        #expect(try kinds(after: 100, proxy, isLive: false) == [])
        #expect(try kinds(after: 49, proxy) == [])
        #expect(try kinds(after: 451, proxy) == ["one_device", "one_ip"])
        #expect(
            !watch.problems.contains {
                $0.detail.contains("d-17") || $0.detail.contains("172.") || $0.takesOutOfService
            })
        #expect(try kinds(after: 249, #""ip":"192.0.2.1""#).count == 2)
        #expect(try kinds(after: 1, #""ip":"192.0.2.1""#) == [])
        #expect(try kinds(after: 500, #""ip":"192.0.2.1""#) == [])
    }

    @Test func `the labels of the metric are bounded`() throws {
        let watch = IntakeWatch()
        var payment = try parse()
        payment.warnings = (0..<300).map { InvalidField(field: "fields.f\($0)", reason: "") }
        watch.count(payment, removed: [.ip], isLive: true)
        #expect(watch.counts.mistyped.count == 257 && watch.counts.mistyped["other"] == 44)
        #expect(watch.counts.placeholders == ["ip": 1])
    }
}
