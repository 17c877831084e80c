import FoundationEssentials

extension TokenKeys {
    /// Reads a JWKS (RFC 7517). Skips secrets, keys for encryption and keys of other algorithms, as section 5 asks.
    ///
    /// - Parameter origin: its path or URL, for errors.
    package init(webKeySet json: [UInt8], origin: String) throws(TokenError) {
        struct Document: Decodable { let keys: [ClaimValue] }
        guard let document = try? JSONDecoder().decode(Document.self, from: Data(json)) else {
            throw .key(path: origin, reason: "is not a JSON object with a list \"keys\"")
        }
        let usable = document.keys.map { Self.entries(of: $0, origin: origin) }.filter { !$0.isEmpty }
        guard usable.count <= Self.maxCount else {
            throw .key(path: origin, reason: "has more than \(Self.maxCount) keys")
        }
        self.init(usable.flatMap(\.self))
    }

    private static func entries(of key: ClaimValue, origin: String) -> [Entry] {
        guard key["use"]?.text ?? "sig" == "sig", key["key_ops"]?.texts?.contains("verify") != false,
            let der = publicKeyInfo(of: key)
        else { return [] }
        return SignatureAlgorithm.all.filter { key["alg"]?.text ?? $0.name == $0.name }
            .compactMap { SignatureKey(der: der, $0) }
            .map { Entry(id: key["kid"]?.text, path: origin, key: .keyPair($0)) }
    }

    /// The key as a SubjectPublicKeyInfo (RFC 5280), which OpenSSL reads and checks.
    private static func publicKeyInfo(of key: ClaimValue) -> [UInt8]? {
        func bytes(_ name: String) -> [UInt8]? {
            // Some providers pad them.
            guard let text = key[name]?.text, text.utf8.count <= 2048 else { return nil }
            return Base64URL.decode(text.prefix { $0 != "=" }.utf8).map { [UInt8]($0) }
        }
        let algorithm: [UInt8]
        let content: [UInt8]
        switch (key["kty"]?.text, key["crv"]?.text) {
        case ("RSA", _):
            guard let modulus = bytes("n"), let exponent = bytes("e") else { return nil }
            algorithm = element(6, [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 1, 1, 1]) + element(5, [])
            content = element(0x30, integer(modulus) + integer(exponent))
        case ("EC", "P-256"), ("EC", "P-384"):
            let size = key["crv"]?.text == "P-256" ? 32 : 48
            guard let x = bytes("x"), let y = bytes("y"), x.count == size, y.count == size else { return nil }
            let curve = element(6, size == 32 ? [0x2A, 0x86, 0x48, 0xCE, 0x3D, 3, 1, 7] : [0x2B, 0x81, 4, 0, 0x22])
            algorithm = element(6, [0x2A, 0x86, 0x48, 0xCE, 0x3D, 2, 1]) + curve
            content = [4] + x + y
        case ("OKP", "Ed25519"):
            guard let x = bytes("x") else { return nil }
            (algorithm, content) = (element(6, [0x2B, 0x65, 0x70]), x)
        default: return nil
        }
        return element(0x30, element(0x30, algorithm) + element(3, [0] + content))
    }

    private static func integer(_ bytes: [UInt8]) -> [UInt8] {
        let digits = Array(bytes.drop { $0 == 0 })
        return element(2, digits.first ?? 0x80 < 0x80 ? digits : [0] + digits)
    }

    /// Tag, length and content in DER. The content has less than 65,536 bytes.
    private static func element(_ tag: UInt8, _ content: [UInt8]) -> [UInt8] {
        let (high, low) = (UInt8(content.count >> 8), UInt8(content.count & 0xFF))
        let length: [UInt8] = high > 0 ? [0x82, high, low] : low < 0x80 ? [low] : [0x81, low]
        return [tag] + length + content
    }
}
