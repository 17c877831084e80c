package import Security

/// What is stored instead of a card number: `424242******4242~` and the number's keyed hash in sixteen letters.
///
/// Counters, profiles, lists and blocks know a text only by its keyed hash, and the hash of a token is the one that it
/// carries. So a token counts and matches exactly as its number does, also where the number was stored earlier.
package enum CardToken {
    /// The digits that PCI DSS allows to be shown.
    static let leadingDigits = 6
    static let trailingDigits = 4

    private static let stars = Array("******".utf8)
    private static let separator = UInt8(ascii: "~")
    private static let separatorOffset = leadingDigits + stars.count + trailingDigits
    /// Each letter from a to p is four bits. Digits could look like a card number again.
    private static let letterCount = 16
    private static let bitsPerLetter = 4
    private static let letters = UInt8(ascii: "a")...UInt8(ascii: "p")

    /// - Parameters:
    ///   - number: as it was written.
    ///   - digits: at least ten, in ASCII.
    package static func text(of number: ArraySlice<UInt8>, digits: [UInt8], _ hash: SipHash) -> String {
        let key = hash.key(of: number)
        var token = Array(digits.prefix(leadingDigits)) + stars + digits.suffix(trailingDigits) + [separator]
        for index in (0..<letterCount).reversed() {
            token.append(letters.lowerBound + UInt8((key >> (index * bitsPerLetter)) % UInt64(letters.count)))
        }
        return String(decoding: token, as: UTF8.self)
    }

    /// The keyed hash in a token. Nil for any other text.
    @inline(__always)
    static func key(in text: UnsafeRawBufferPointer) -> UInt64? {
        guard text.count == separatorOffset + 1 + letterCount, text[separatorOffset] == separator else { return nil }
        let carried = text.suffix(letterCount)
        guard text[leadingDigits...].starts(with: stars), carried.allSatisfy(letters.contains) else { return nil }
        return carried.reduce(0) { $0 << bitsPerLetter | UInt64($1 - letters.lowerBound) }
    }
}
