package import FoundationEssentials

/// The claims of a token. All are optional here, so that an error can name the missing one.
struct TokenClaims: Codable {
    var sub: String?
    var roles: [String]?
    /// Seconds since 1970.
    var exp: Double?
    var nbf: Double?
    var iat: Double?
    var iss: String?
    var aud: Audience?
    var jti: String?

    /// One audience, or several.
    struct Audience: Codable {
        let values: [String]

        init(_ values: [String]) { self.values = values }

        init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            if let one = try? container.decode(String.self) {
                values = [one]
            } else {
                values = try container.decode([String].self)
            }
        }

        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            if values.count == 1 { try container.encode(values[0]) } else { try container.encode(values) }
        }
    }
}

/// The header fields that decide how a token is checked.
struct TokenHeader: Decodable {
    var alg: String?
    /// The key's name. It is ignored, because each algorithm has only one key, but it must be a string.
    var kid: String?
    var crit: [String]?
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
