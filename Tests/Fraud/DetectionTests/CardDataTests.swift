import Basics
import Detection
import Security
import TestSupport
import Testing

@Suite struct `Card data` {
    private let hash = SipHash(key: [UInt8](repeating: 7, count: 16))

    private func field(_ name: String, _ value: String) -> String? {
        let field = OwnFields.Field(name, value)
        let masked = CardData.masked(field, hash)
        #expect(masked == field || OwnFields([field]).contains(where: CardData.mayBe(inField:value:)))
        return masked?.value
    }

    private func number(_ random: inout SeededRandom) -> String {
        let (prefix, length) = [("4", 16), ("51", 16), ("2221", 16), ("37", 15), ("36", 14), ("6011", 16), ("62", 19)][
            random.next(below: 7)]
        let digits = prefix.map(\.wholeNumberValue!) + (prefix.count + 1..<length).map { _ in random.next(below: 10) }
        let doubled = [0, 2, 4, 6, 8, 1, 3, 5, 7, 9]
        let sum = digits.reversed().enumerated().map { $0.isMultiple(of: 2) ? doubled[$1] : $1 }.reduce(0, +)
        return (digits + [(10 - sum % 10) % 10]).map(String.init).joined()
    }

    private func printed(_ number: String, _ separator: String) -> String {
        var rest = number[...]
        let groups = number.count < 16 ? [4, 6, 5] : [4, 4, 4, 4, 3]
        return groups.map { length in
            defer { rest = rest.dropFirst(length) }
            return rest.prefix(length)
        }.filter { !$0.isEmpty }.joined(separator: separator)
    }

    @Test(arguments: seeds(3) as [UInt64])
    func `leaves no number whole, in any spelling and any text`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let surroundings = [
            ("", ""), ("my card ", ", thanks"), ("visa", ""), ("%B", "^DOE/JOHN^"), ("№ 17: ", "。"), (#"{"n":"#, "}"),
        ]
        let separators = [
            "", " ", "-", ".", " - ", "/", "_", "+", "%20", "\t", "\r\n", "\u{2013}", "\u{A0}", "\u{200B}",
        ]
        for _ in 0..<500 {
            let number = number(&random)
            let spelling = printed(number, separators[random.next(below: separators.count)])
            let (before, after) = surroundings[random.next(below: surroundings.count)]
            let masked = CardData.masked(before + spelling + after, hash)
            #expect(!masked.filter(\.isNumber).contains(number.prefix(11)), "\(before + spelling + after)")
            #expect(masked.hasPrefix(before) && masked.hasSuffix(after))
            #expect(CardData.masked(masked, hash) == masked)
            // Of nineteen digits in groups, the first sixteen may be a number with its security code.
            if before.isEmpty, spelling.count <= 19 {
                #expect(hash.key(of: ArraySlice(masked.utf8)) == hash.key(of: ArraySlice(spelling.utf8)))
            }
        }
    }

    @Test(arguments: seeds(3) as [UInt64])
    func `changes only digits of any bytes`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let pieces = ["4242", "4242424242424242", "737", "cvv", " ", "-", "/", ".", "%B", "DE", "é", "0", "12"]
        for _ in 0..<2_000 {
            let bytes = (0..<random.next(below: 12)).flatMap { _ in pieces[random.next(below: pieces.count)].utf8 }
            let findings = CardData.findings(in: bytes)
            let masked = CardData.masking(findings, in: bytes)
            #expect(masked.count == bytes.count)
            #expect(zip(bytes, masked).allSatisfy { $0 == $1 || 0x30...0x39 ~= $0 && $1 == 0x2A })
            #expect(findings.isEmpty || CardData.mayBe(in: String(decoding: bytes, as: UTF8.self)))
        }
    }

    @Test(arguments: [
        "4242424242424241", "1736359344123456", "490154203237518", "4006381333931", "DE89 3704 0044 0532 0130 00",
        "DE89370400440532013000", "9400 4242 4242 4242 4242 90", "0.4242424242424242", "af4242424242424242c0de",
        "+49 4242 424242", "8949024242424242426", "737", "2027-01-08 12:00",
    ])
    func `is not what only looks alike`(value: String) { #expect(field("order_no", value) == value) }

    @Test(arguments: [
        "cvv", "CVC2", "card_cvv", "securityCode", "cvv_code", "card_verification_value", "kartenpruefnummer",
    ])
    func `includes a security code under its usual names`(name: String) {
        #expect(field(name, "737") == nil && field(name, "7370") == nil)
        #expect(field(name, "pass") == "pass" && field(name + "_result", "200") == "200")
    }

    @Test func `includes a security code in a text`() {
        #expect(field("note", "the CVV is 737!") == "the CVV is ***!")
        #expect(field("note", "4242424242424242|12|2029|737") == "424242******4242|12|2029|***")
        #expect(field("note", "3782 822463 10005 12/29 7370") == "3782 82**** *0005 12/29 ****")
        #expect(field("note", "378282246310005 1234") == "378282*****0005 ****")
        #expect(field("note", "4242424242424242 exp 12/28 code 737") == "424242******4242 exp 12/28 code ***")
        #expect(field("note", "4242424242424242D2812101737") == "424242******4242D**********")
        #expect(field("note", "Prüfnummer 737") == "Prüfnummer ***" && field("note", "code 737") == "code 737")
        #expect(field("note", "4242424242424242 12/2029") == "424242******4242 12/2029")
    }

    @Test(arguments: ["42424242 42424242", "４２４２４２４２４２４２４２４２", "٤٢٤٢٤٢٤٢٤٢٤٢٤٢٤٢"])
    func `includes numbers in halves and in other scripts`(number: String) {
        #expect(field("note", number)?.hasPrefix("424242******4242~") == true)
    }

    @Test func `includes numbers in UTF-16`() {
        let wide: [UInt8] = #"{"pan":"4242424242424242","cvv":"737"}"#.utf8.flatMap { [$0, UInt8(0)] }
        let masked = CardData.masking(CardData.findings(in: wide), in: wide).filter { $0 != 0 }
        #expect(String(decoding: masked, as: UTF8.self) == #"{"pan":"424242******4242","cvv":"***"}"#)
    }

    @Test func `includes any number in a field that is named like one`() {
        #expect(field("cc_num", "1234567890123")?.hasPrefix("123456******0123~") == true)
    }
}
