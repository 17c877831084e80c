package import Security

/// The mailbox behind an e-mail address.
///
/// Nearly all providers deliver ann+shop@ to ann@, and a few ignore dots too. So one person can open any number of accounts
/// with addresses that look different.
package enum Mailbox {
    private static let gmail = Array("@gmail.com".utf8)
    private static let googlemail = Array("@googlemail.com".utf8)
    /// Elsewhere a.lee@ and alee@ may be two people.
    private static let domainsWithoutDots =
        [gmail, googlemail] + ["@proton.me", "@protonmail.com", "@pm.me"].map { Array($0.utf8) }

    package static func name(of address: String) -> String {
        let text = ArraySlice(address.lowercased().utf8)
        return String(decoding: spelling(of: text) ?? text, as: UTF8.self)
    }

    /// The keyed hash of the plain spelling. Nil if the address has that spelling already, or is no address.
    package static func key(ofOtherSpelling address: String, _ hash: SipHash) -> UInt64? {
        spelling(of: ArraySlice(address.utf8).lowercased).map(hash.key)
    }

    /// The plain spelling of an address in small letters. Nil if it has that already, or is no address.
    package static func spelling(of address: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        guard let at = address.lastIndex(of: UInt8(ascii: "@")), at > address.startIndex else { return nil }
        let domain = address[at...]
        var name = address[..<(address[..<at].dropFirst().firstIndex(of: UInt8(ascii: "+")) ?? at)]
        if name.contains(UInt8(ascii: ".")), domainsWithoutDots.contains(where: { $0.elementsEqual(domain) }) {
            name.removeAll { $0 == UInt8(ascii: ".") }
        }
        if domain.elementsEqual(googlemail) { return name + gmail }
        return name.count + domain.count == address.count ? nil : name + domain
    }
}
