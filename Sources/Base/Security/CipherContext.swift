import COpenSSL

/// An OpenSSL context for AES-256-GCM that keeps its key, so that each use needs only a nonce: four zeros and a
/// counter. Two threads must not use it at once. Its owners keep it under a lock, which makes the unchecked conformance
/// safe.
final class CipherContext: @unchecked Sendable {
    static let tagByteCount = 16

    private let context: OpaquePointer
    private var ignored: Int32 = 0

    init() {
        guard let context = EVP_CIPHER_CTX_new() else { preconditionFailure("out of memory") }
        self.context = context
    }

    deinit { EVP_CIPHER_CTX_free(context) }

    func setKey(_ key: [UInt8], encrypting: Bool) {
        precondition(key.count == 32, "AES-256 takes a key of 32 bytes")
        let done = EVP_CipherInit_ex(context, EVP_aes_256_gcm(), nil, key, nil, encrypting ? 1 : 0)
        precondition(done == 1, "OpenSSL has no AES-256-GCM")
    }

    /// `target` must have the size of `plain`, and `tag` 16 bytes.
    func encrypt(
        _ plain: UnsafeRawBufferPointer, associatedData: UnsafeRawBufferPointer, counter: UInt64,
        into target: UnsafeMutablePointer<UInt8>, tag: UnsafeMutablePointer<UInt8>
    ) {
        let done =
            begin(counter, associatedData) && update(plain, into: target)
            && EVP_EncryptFinal_ex(context, target, &ignored) == 1
            && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, Int32(Self.tagByteCount), tag) == 1
        precondition(done, "AES-256-GCM cannot fail to encrypt")
    }

    /// Returns false if the tag does not match. `target` is then invalid and must not be read.
    func decrypt(
        _ sealed: UnsafeRawBufferPointer, associatedData: UnsafeRawBufferPointer, counter: UInt64,
        tag: UnsafePointer<UInt8>, into target: UnsafeMutableBufferPointer<UInt8>
    ) -> Bool {
        // Empty content needs an address for decryption too.
        var nowhere: UInt8 = 0
        return withUnsafeMutablePointer(to: &nowhere) { nowhere in
            let target = target.baseAddress ?? nowhere
            let tag = UnsafeMutableRawPointer(mutating: tag)
            return begin(counter, associatedData) && update(sealed, into: target)
                && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, Int32(Self.tagByteCount), tag) == 1
                && EVP_DecryptFinal_ex(context, target, &ignored) == 1
        }
    }

    private func begin(_ counter: UInt64, _ associatedData: UnsafeRawBufferPointer) -> Bool {
        var nonce: InlineArray<12, UInt8> = .init(repeating: 0)
        let isSet = withUnsafeMutableBytes(of: &nonce) { nonce in
            nonce.storeBytes(of: counter.bigEndian, toByteOffset: 4, as: UInt64.self)
            return EVP_CipherInit_ex(context, nil, nil, nil, nonce.bindMemory(to: UInt8.self).baseAddress, -1) == 1
        }
        return isSet && update(associatedData, into: nil)
    }

    /// Without a target, the bytes are associated data.
    private func update(_ source: UnsafeRawBufferPointer, into target: UnsafeMutablePointer<UInt8>?) -> Bool {
        guard let bytes = source.bindMemory(to: UInt8.self).baseAddress, !source.isEmpty else { return true }
        return EVP_CipherUpdate(context, target, &ignored, bytes, Int32(source.count)) == 1
    }
}
