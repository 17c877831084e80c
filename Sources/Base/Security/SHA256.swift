import COpenSSL

/// SHA-256 of some content.
public struct SHA256Digest: Hashable, Sendable, CustomStringConvertible {
    public static let byteCount = 32

    /// 32 bytes.
    public let bytes: [UInt8]

    fileprivate init(_ bytes: [UInt8]) { self.bytes = bytes }

    public init(of content: UnsafeRawBufferPointer) {
        let stream = SHA256Stream()
        stream.update(content)
        self = stream.finish()
    }

    public init(of content: [UInt8]) { self = content.withUnsafeBytes { Self(of: $0) } }

    /// 64 hexadecimal digits.
    public var description: String { hexadecimal(bytes) }
}

/// Computes SHA-256 in pieces. Confined to one thread at a time.
public final class SHA256Stream {
    private let context: OpaquePointer

    public init() {
        guard let context = EVP_MD_CTX_new(), EVP_DigestInit_ex(context, EVP_sha256(), nil) == 1 else {
            preconditionFailure("OpenSSL has no SHA-256")
        }
        self.context = context
    }

    deinit { EVP_MD_CTX_free(context) }

    public func update(_ bytes: UnsafeRawBufferPointer) {
        precondition(EVP_DigestUpdate(context, bytes.baseAddress, bytes.count) == 1, "SHA-256 cannot fail")
    }

    public func update(_ bytes: [UInt8]) { bytes.withUnsafeBytes { update($0) } }

    /// The digest of all pieces. The stream can't be used afterwards.
    public func finish() -> SHA256Digest {
        SHA256Digest(
            [UInt8](unsafeUninitializedCapacity: SHA256Digest.byteCount) { buffer, count in
                precondition(EVP_DigestFinal_ex(context, buffer.baseAddress, nil) == 1, "SHA-256 cannot fail")
                count = SHA256Digest.byteCount
            })
    }
}

/// HMAC with SHA-256 (RFC 2104). Proves that the author of a message has the key.
public enum MessageAuthentication {
    /// 32 bytes. `key` must not be empty, because OpenSSL would then reuse the previous key.
    public static func code(of message: [UInt8], key: [UInt8]) -> [UInt8] {
        precondition(!key.isEmpty, "a key has at least one byte")
        return [UInt8](unsafeUninitializedCapacity: SHA256Digest.byteCount) { buffer, count in
            let done = HMAC(EVP_sha256(), key, Int32(key.count), message, message.count, buffer.baseAddress, nil)
            precondition(done != nil, "HMAC-SHA-256 cannot fail")
            count = SHA256Digest.byteCount
        }
    }
}

/// HKDF with SHA-256 for one block of output. Source: RFC 5869, sections 2.2 and 2.3.
package enum KeyDerivation {
    /// 32 bytes; `info` separates the uses of one key, `salt` the instances of one use.
    package static func derive(from key: [UInt8], salt: [UInt8], info: String) -> [UInt8] {
        expand(extract(from: key, salt: salt), info: info)
    }

    static func extract(from key: [UInt8], salt: [UInt8]) -> [UInt8] {
        // An empty salt is 32 zeros (section 2.2).
        MessageAuthentication.code(
            of: key, key: salt.isEmpty ? [UInt8](repeating: 0, count: SHA256Digest.byteCount) : salt)
    }

    static func expand(_ pseudorandomKey: [UInt8], info: String) -> [UInt8] {
        MessageAuthentication.code(of: Array(info.utf8) + [1], key: pseudorandomKey)
    }
}

/// MD5, which S3 demands as a checksum. It proves nothing about the author.
package func md5Checksum(of bytes: [UInt8]) -> [UInt8]? {
    var checksum = [UInt8](repeating: 0, count: 16)
    // OpenSSL has none in FIPS mode.
    return EVP_Digest(bytes, bytes.count, &checksum, nil, EVP_md5(), nil) == 1 ? checksum : nil
}

/// Two digits for each byte.
package func hexadecimal(_ bytes: [UInt8]) -> String {
    let digits = Array("0123456789abcdef".utf8)
    return String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
}
