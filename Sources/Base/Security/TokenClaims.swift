package import FoundationEssentials

/// The claims that all tokens have in the same form. All are optional here, so that an error can name the missing one.
struct TokenClaims: Decodable {
    var sub: String?
    /// Seconds since 1970.
    var exp: Double?
    var nbf: Double?
    var iat: Double?
    var iss: String?
    var aud: Audience?

    /// One audience, or several.
    struct Audience: Decodable {
        let values: [String]

        init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            if let one = try? container.decode(String.self) {
                values = [one]
            } else {
                values = try container.decode([String].self)
            }
        }
    }
}

/// The header fields that decide how a token is checked.
struct TokenHeader: Decodable {
    var alg: String?
    /// The key's name.
    var kid: String?
    var crit: [String]?
}

/// The parts of a token. Nothing of it is verified.
struct SignedToken {
    let header: TokenHeader
    /// JSON.
    let claims: Data
    let signature: [UInt8]
    /// What the signature covers.
    let text: [UInt8]

    /// Refuses tokens with critical extensions.
    init(_ token: String) throws(TokenError) {
        let parts = token[...].utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3 else { throw .malformed("it does not have three parts") }
        guard let json = Base64URL.decode(parts[0]), let claims = Base64URL.decode(parts[1]),
            let signature = Base64URL.decode(parts[2])
        else { throw .malformed("a part of it is not base64url") }
        guard let header = try? JSONDecoder().decode(TokenHeader.self, from: json) else {
            throw .malformed("its header is not a JSON object")
        }
        guard header.crit == nil else { throw .malformed("its header has critical extensions") }
        self.header = header
        self.claims = claims
        self.signature = [UInt8](signature)
        text = [UInt8](token.utf8[..<parts[1].endIndex])
    }

    /// Decides whose keys check the signature.
    var issuer: String? { (try? JSONDecoder().decode(TokenClaims.self, from: claims))?.iss }
}

/// Unpadded base64url (RFC 4648, section 5).
package enum Base64URL {
    package static func encode(_ bytes: some Sequence<UInt8>) -> String {
        let text = Data(bytes).base64EncodedData().prefix { $0 != UInt8(ascii: "=") }
        return String(decoding: text.map { $0 == plus ? minus : $0 == slash ? underscore : $0 }, as: UTF8.self)
    }

    /// Accepts only the output of `encode`: no other characters and no stray bits.
    package static func decode(_ text: Substring.UTF8View) -> Data? {
        var standard = text.map { $0 == minus ? plus : $0 == underscore ? slash : $0 }
        standard += repeatElement(UInt8(ascii: "="), count: -standard.count & 3)
        guard let bytes = Data(base64Encoded: Data(standard)), text.elementsEqual(encode(bytes).utf8) else {
            return nil
        }
        return bytes
    }

    private static let (plus, minus) = (UInt8(ascii: "+"), UInt8(ascii: "-"))
    private static let (slash, underscore) = (UInt8(ascii: "/"), UInt8(ascii: "_"))
}
