import Basics
import Gateway
import TestSupport
import Testing

@Suite struct `A traceparent` {
    private static let ids = "-0123456789abcdef0123456789abcdef-00000000000000a1-01"

    @Test func `of a later version may go on, and no id is zero`() {
        #expect(RequestTrace.parse("01\(Self.ids)-more") == "01" + Self.ids)
        let zeros = "00-0123456789abcdef0123456789abcdef-0000000000000000-01"
        for value in ["", "00\(Self.ids)-more", "01\(Self.ids)0", "ff" + Self.ids, zeros] {
            #expect(RequestTrace.parse(value) == nil)
        }
    }

    @Test(arguments: seeds(5) as [UInt64]) func `has only small hexadecimal digits between its hyphens`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        for _ in 0..<500 {
            var bytes = Array(("00" + Self.ids).utf8)
            let (place, byte) = (random.next(below: bytes.count), UInt8(random.next(below: 256)))
            let allowed: String = bytes[place] == UInt8(ascii: "-") ? "-" : "0123456789abcdef"
            bytes[place] = byte
            let value = String(decoding: bytes, as: UTF8.self)
            let expected: String? = allowed.utf8.contains(byte) ? value : nil
            #expect(RequestTrace.parse(value) == expected)
        }
    }
}
