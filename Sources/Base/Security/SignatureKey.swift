import COpenSSL

/// A signature algorithm with a public and a private key (RFC 7518, section 3.1).
struct SignatureAlgorithm: Sendable {
    /// The header's `alg`.
    let name: String
    /// The usual name of the kind of key, with its article.
    let keyName: String
    /// OpenSSL's names of the kind of key, its curve and the digest.
    let keyType: String
    let curve: String?
    let digest: String?
    /// The size of each of the two numbers in an ECDSA signature (section 3.4). Nil if signatures need no conversion.
    let numberByteCount: Int?
    /// OpenSSL's settings for the padding.
    var options: KeyValuePairs<String, String> = [:]

    static let es256 = SignatureAlgorithm(
        name: "ES256", keyName: "a P-256", keyType: "EC", curve: "prime256v1", digest: "SHA256", numberByteCount: 32)
    static let es384 = SignatureAlgorithm(
        name: "ES384", keyName: "a P-384", keyType: "EC", curve: "secp384r1", digest: "SHA384", numberByteCount: 48)
    static let rs256 = rsa("RS256")
    static let ps256 = rsa("PS256")
    static let edDSA = edwards("EdDSA")
    static let all: [SignatureAlgorithm] = [
        es256, es384, rs256, rsa("RS384"), rsa("RS512"), ps256, rsa("PS384"), rsa("PS512"), edDSA, edwards("Ed25519"),
    ]

    private static func rsa(_ name: String) -> SignatureAlgorithm {
        var algorithm = SignatureAlgorithm(
            name: name, keyName: "a 2048-bit or larger RSA", keyType: "RSA", curve: nil, digest: "SHA\(name.suffix(3))",
            numberByteCount: nil)
        if name.hasPrefix("PS") { algorithm.options = ["rsa_padding_mode": "pss", "rsa_pss_saltlen": "digest"] }
        return algorithm
    }

    private static func edwards(_ name: String) -> SignatureAlgorithm {
        SignatureAlgorithm(
            name: name, keyName: "an Ed25519", keyType: "ED25519", curve: nil, digest: nil, numberByteCount: nil)
    }

    fileprivate func configure(_ context: OpaquePointer?) -> Bool {
        options.allSatisfy { EVP_PKEY_CTX_ctrl_str(context, $0.key, $0.value) > 0 }
    }
}

/// A public or private key and its only algorithm.
final class SignatureKey: @unchecked Sendable {
    let algorithm: SignatureAlgorithm
    /// OpenSSL allows threads to share a key that none of them changes.
    private let key: OpaquePointer

    /// Nil if the text has no key of the algorithm's kind. Private keys may be in PKCS#8 or SEC 1 form.
    convenience init?(pem: [UInt8], _ algorithm: SignatureAlgorithm, isPrivate: Bool) {
        let key = pem.withUnsafeBytes { pem in
            let source = BIO_new_mem_buf(pem.baseAddress, Int32(pem.count))
            defer { BIO_free(source) }
            // Keys with a password are refused. Without this function OpenSSL would ask for the password on the
            // terminal.
            return isPrivate
                ? PEM_read_bio_PrivateKey(source, nil, { _, _, _, _ in -1 }, nil)
                : PEM_read_bio_PUBKEY(source, nil, { _, _, _, _ in -1 }, nil)
        }
        self.init(owning: key, algorithm)
    }

    /// Nil if the SubjectPublicKeyInfo has no key of the algorithm's kind.
    convenience init?(der: [UInt8], _ algorithm: SignatureAlgorithm) {
        let key = der.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return d2i_PUBKEY(nil, &start, bytes.count)
        }
        self.init(owning: key, algorithm)
    }

    private init?(owning key: OpaquePointer?, _ algorithm: SignatureAlgorithm) {
        defer { ERR_clear_error() }
        guard let key else { return nil }
        self.key = key
        self.algorithm = algorithm
        guard EVP_PKEY_is_a(key, algorithm.keyType) == 1 else { return nil }
        // RFC 7518, section 3.3.
        guard algorithm.keyType != "RSA" || EVP_PKEY_get_bits(key) >= 2048 else { return nil }
        if let curve = algorithm.curve {
            var name = [CChar](repeating: 0, count: 64)
            guard EVP_PKEY_get_group_name(key, &name, name.count, nil) == 1, name.starts(with: curve.utf8CString) else {
                return nil
            }
        }
    }

    deinit { EVP_PKEY_free(key) }

    /// Requires a private key.
    func signature(of text: [UInt8]) -> [UInt8] {
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        var count = 0
        var settings: OpaquePointer?
        var done =
            EVP_DigestSignInit_ex(context, &settings, algorithm.digest, nil, nil, key, nil) == 1
            && algorithm.configure(settings) && EVP_DigestSign(context, nil, &count, text, text.count) == 1
        var signature = [UInt8](repeating: 0, count: count)
        done = done && EVP_DigestSign(context, &signature, &count, text, text.count) == 1
        precondition(done, "a private key signs")
        signature.removeSubrange(count...)
        return algorithm.numberByteCount.map { Self.numbers(in: signature, byteCount: $0) } ?? signature
    }

    func accepts(_ signature: [UInt8], of text: [UInt8]) -> Bool {
        var signature = signature
        if let byteCount = algorithm.numberByteCount {
            guard signature.count == 2 * byteCount else { return false }
            signature = Self.sequence(of: signature)
        }
        let context = EVP_MD_CTX_new()
        defer {
            EVP_MD_CTX_free(context)
            ERR_clear_error()
        }
        var settings: OpaquePointer?
        return EVP_DigestVerifyInit_ex(context, &settings, algorithm.digest, nil, nil, key, nil) == 1
            && algorithm.configure(settings)
            && EVP_DigestVerify(context, signature, signature.count, text, text.count) == 1
    }

    /// Extracts the two numbers from an ECDSA signature of OpenSSL, which is an ASN.1 sequence.
    private static func numbers(in sequence: [UInt8], byteCount: Int) -> [UInt8] {
        let pair = sequence.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return d2i_ECDSA_SIG(nil, &start, bytes.count)
        }
        defer { ECDSA_SIG_free(pair) }
        return [ECDSA_SIG_get0_r(pair), ECDSA_SIG_get0_s(pair)].flatMap { number in
            var bytes = [UInt8](repeating: 0, count: byteCount)
            BN_bn2binpad(number, &bytes, Int32(byteCount))
            return bytes
        }
    }

    /// The reverse of `numbers`.
    private static func sequence(of numbers: [UInt8]) -> [UInt8] {
        let pair = ECDSA_SIG_new()
        defer { ECDSA_SIG_free(pair) }
        let half = numbers.count / 2
        numbers.withUnsafeBufferPointer { bytes in
            let (r, s) = (bytes.baseAddress!, bytes.baseAddress! + half)
            ECDSA_SIG_set0(pair, BN_bin2bn(r, Int32(half), nil), BN_bin2bn(s, Int32(half), nil))
        }
        return [UInt8](unsafeUninitializedCapacity: Int(i2d_ECDSA_SIG(pair, nil))) { buffer, count in
            var end = buffer.baseAddress
            count = Int(i2d_ECDSA_SIG(pair, &end))
        }
    }
}
