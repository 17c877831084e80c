import Basics
import COpenSSL

/// The keys that the tokens of one issuer are checked with.
public struct TokenKeys: Sendable {
    struct Entry: Sendable {
        /// The `kid`. A key without one is tried for every token.
        let id: String?
        /// The file or URL that it is from.
        let path: String
        let key: TokenKey
    }

    /// Bounds the work for a token without `kid`, for which every key is tried.
    static let maxCount = 32

    let entries: [Entry]

    init(_ entries: [Entry]) { self.entries = entries }

    /// Reads the files once. `TokenKeyFiles` describes them.
    public static func load(hs256SecretPath: String?, es256PublicKeyPath: String?) async throws(TokenError) -> TokenKeys
    {
        let (keys, faults) = TokenKeyFiles(hs256SecretPath: hs256SecretPath, es256PublicKeyPath: es256PublicKeyPath)
            .read()
        if let fault = faults.first { throw fault }
        guard keys.count > 0 else { throw .noKeyConfigured }
        return keys
    }

    /// A key counts once, although it may have an entry for each of several algorithms.
    public var count: Int { Set(entries.map { [$0.path, $0.id] }).count }

    /// The header can only choose among these keys and their algorithms.
    func check(_ signature: [UInt8], of text: [UInt8], _ header: TokenHeader) throws(TokenError) {
        let fitting = entries.filter { $0.key.algorithm == header.alg }
        guard !fitting.isEmpty else { throw .algorithmNotAccepted(Self.printable(header.alg, atMost: 16)) }
        let named = fitting.filter { $0.id == nil || header.kid == nil || $0.id == header.kid }
        guard !named.isEmpty else { throw .unknownKey(Self.printable(header.kid, atMost: 64)) }
        guard named.contains(where: { $0.key.accepts(signature, of: text) }) else { throw .signatureInvalid }
    }

    private static func printable(_ text: String?, atMost count: Int) -> String {
        String((text ?? "").unicodeScalars.filter { $0.isASCII }.prefix(count).map(Character.init))
    }
}

/// A key that signs tokens or checks signatures. Each key has one algorithm regardless of the header, so a public key
/// is never used as a secret.
enum TokenKey: Sendable {
    /// HMAC with SHA-256.
    case hs256(secret: [UInt8])
    case keyPair(SignatureKey)

    private static let minSecretByteCount = 32

    /// Reads an HS256 secret: the file's bytes without a line end at the end.
    static func readSecret(_ path: String) throws(TokenError) -> TokenKey {
        var bytes = try read(path, isSecret: true)
        while let last = bytes.last, last == UInt8(ascii: "\n") || last == UInt8(ascii: "\r") { bytes.removeLast() }
        guard bytes.count >= minSecretByteCount else {
            throw .key(
                path: path, reason: "holds \(bytes.count) bytes; an HS256 secret needs \(minSecretByteCount) or more")
        }
        return .hs256(secret: bytes)
    }

    /// Reads a public key or its private key in PEM form.
    static func readKeyPair(
        _ path: String, _ algorithm: SignatureAlgorithm, isPrivate: Bool
    ) throws(TokenError) -> TokenKey {
        let bytes = try read(path, isSecret: isPrivate)
        let pem = (try? TypedText.utf8(of: bytes)) ?? []
        guard let key = SignatureKey(pem: pem, algorithm, isPrivate: isPrivate) else {
            let kind = isPrivate ? "private" : "public"
            throw .key(path: path, reason: "is not \(algorithm.keyName) \(kind) key in PEM form")
        }
        return .keyPair(key)
    }

    /// Reads a public key in PEM form, once for each algorithm of its kind.
    static func readPublicKey(_ path: String) throws(TokenError) -> [TokenKey] {
        let bytes = try read(path, isSecret: false)
        let pem = (try? TypedText.utf8(of: bytes)) ?? []
        let keys = SignatureAlgorithm.all.compactMap { SignatureKey(pem: pem, $0, isPrivate: false) }
        guard !keys.isEmpty else {
            throw .key(
                path: path, reason: "is not a P-256, P-384, Ed25519 or 2048-bit or larger RSA public key in PEM form")
        }
        return keys.map { .keyPair($0) }
    }

    private static func read(_ path: String, isSecret: Bool) throws(TokenError) -> [UInt8] {
        try KeyFile.read(path, isSecret: isSecret) { TokenError.key(path: path, reason: $0) }
    }

    /// The header's `alg`.
    var algorithm: String {
        switch self {
        case .hs256: "HS256"
        case .keyPair(let key): key.algorithm.name
        }
    }

    func signature(of text: [UInt8]) -> [UInt8] {
        switch self {
        case .hs256(let secret): MessageAuthentication.code(of: text, key: secret)
        case .keyPair(let key): key.signature(of: text)
        }
    }

    func accepts(_ signature: [UInt8], of text: [UInt8]) -> Bool {
        switch self {
        case .hs256(let secret):
            // Compares in constant time, so that the duration reveals nothing about the right code.
            let code = MessageAuthentication.code(of: text, key: secret)
            return signature.count == code.count && CRYPTO_memcmp(signature, code, code.count) == 0
        case .keyPair(let key):
            return key.accepts(signature, of: text)
        }
    }
}
