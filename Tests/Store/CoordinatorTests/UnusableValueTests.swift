import Basics
import Coordinator
import Detection
import Ledger
import Testing

@Suite struct `An unusable value` {
    private static let now: Int64 = 1_795_400_000_000_000

    private func parse(_ members: String, by parser: TransactionParser = TransactionParser())
        throws(TransactionParserError) -> SubmittedTransaction
    {
        let text = #"{"amount":5,"currency":"EUR","merchant":"m",\#(members)}"#
        return try parser.parse(Array(text.utf8), nowMicroseconds: Self.now)
    }

    private static func long(_ count: Int, _ piece: String = "x") -> String { String(repeating: piece, count: count) }

    @Test(arguments: [
        (#""ip":"192.0.2.1, 192.0.2.2""#, "ip"), (#""country":"Atlantis""#, "country"),
        (#""channel":"web""#, "channel"),
        (#""device_id":["d"]"#, "device_id"), (#""location":7"#, "location"), (#""fields":"x""#, "fields"),
        (#""outcome_code":"51""#, "outcome_code"), (#""occurred_at":"2031-01-01T00:00:00Z""#, "occurred_at"),
        (#""fields":{"a b":1}"#, "fields.a b"), (#""fields":{"a":{"b":1}}"#, "fields.a"),
        (#""fields":{"a":\#(long(5_000, "["))"]"\#(long(5_000, "]"))}"#, "fields.a"),
    ])
    func `is dropped with a warning, and refused in an import`(member: String, field: String) throws {
        let payment = try parse(member)
        #expect(payment.transaction == (try parse(#""kind":null"#)).transaction)
        #expect(payment.warnings.map(\.field) == [field] && payment.warnings[0].reason.hasSuffix("it was dropped"))
        var importing = TransactionParser()
        importing.isImport = true
        #expect(throws: TransactionParserError.self) { try parse(member, by: importing) }
    }

    @Test(arguments: [
        #""kind":"sale""#, #""outcome":"paid""#, #""transaction_id":"7""#, #""occurred_at":"today""#,
        #""user_id":12.5"#, #""merchant_id":true"#, #""note":"a""#,
    ])
    func `that only a program chooses is refused`(member: String) {
        #expect(throws: TransactionParserError.self) { try parse(member) }
    }

    @Test func `loses its middle, and keeps a country and a mailbox`() throws {
        let payment = try parse(
            #""location":"\#(Self.long(999)), KP","fields":{"email":"eve+\#(Self.long(2_000))@example.org"}"#)
        #expect(payment.transaction.location == Self.long(191) + "…" + Self.long(60) + ", KP")
        #expect(payment.transaction[.country] == "KP")
        let email = payment.transaction.fields.all[0].value
        #expect(email.count == 1_024 && Mailbox.name(of: email) == "eve@example.org")
        #expect(payment.warnings.map(\.field) == ["location", "fields.email"])
    }

    @Test func `that is an id stays different from other ids`() throws {
        let ids = [Self.long(200) + "a", Self.long(200) + "b", #"a\u0000b"#, #"a\u0001b"#, #"a\ud800"#, #"a\ud801"#]
        let stored = try ids.map { try parse(#""user_id":"\#($0)""#).transaction.userID }
        #expect(Set(stored).count == ids.count)
        // The first 16 digits of the SHA-256 of the id.
        #expect(stored[2] == "a b~59b271ae1bbcb1d3")
        #expect(stored[0].count == 128 && stored[0] == PaymentField.userID.storedForm(of: ids[0]))
    }

    @Test func `among too many fields spares those that the cluster reads`() throws {
        let rules = try RuleProgram(yaml: "fields: {phone: id}\nrules: []")
        let parser = TransactionParser { Intake(placeholders: .standard, declared: rules.fields) }
        let flood = (0..<500).map { #""f\#($0)":1,"# }.joined()
        let payment = try parse(#""fields":{\#(flood)"phone":"555 0100 200","card":"fp_123456789"}"#, by: parser)
        let names = payment.transaction.fields.all.map(\.name)
        #expect(names.count == 64 && names.contains("phone") && names.contains("card"))
        #expect(payment.warnings.map(\.description) == ["fields must be at most 64, are 502; some were dropped"])
    }

    @Test func `that is a text keeps what is no escape`() throws {
        let payment = try parse(#""fields":{"a":"C:\dir\u12","b":"x\#ty","c":NaN}"#)
        #expect(payment.transaction.fields.all.map(\.value) == [#"C:\dir\u12"#, "x\ty"])
    }
}
