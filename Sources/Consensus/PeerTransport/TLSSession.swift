internal import COpenSSL
internal import COpenSSLShims

/// What all TLS connections of a node share: its certificate, its key, and the authorities that it trusts. TLS 1.3 only;
/// both sides must show a certificate. It does not change once it is made.
package final class TLSContext: @unchecked Sendable {
    let pointer: OpaquePointer

    init(certificatePath: String, keyPath: String, authorityPath: String, requiredURI: String)
        throws(PeerTransportError)
    {
        ERR_clear_error()
        guard let pointer = SSL_CTX_new(TLS_method()) else { throw .tls(reason: OpenSSLError.text()) }
        self.pointer = pointer
        guard redoubt_SSL_CTX_set_min_proto_version(pointer, TLS1_3_VERSION) == 1,
            SSL_CTX_set_ciphersuites(
                pointer, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256")
                == 1,
            // Connections last for days, so it is not worth resuming sessions.
            SSL_CTX_set_num_tickets(pointer, 0) == 1
        else { throw .tls(reason: OpenSSLError.text()) }
        _ = redoubt_SSL_CTX_disable_session_cache(pointer)
        SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nil)

        guard SSL_CTX_use_certificate_chain_file(pointer, certificatePath) == 1 else {
            throw .credentials(path: certificatePath, reason: "no usable certificate: \(OpenSSLError.text())")
        }
        guard SSL_CTX_use_PrivateKey_file(pointer, keyPath, SSL_FILETYPE_PEM) == 1 else {
            throw .credentials(path: keyPath, reason: "no usable key for \(certificatePath): \(OpenSSLError.text())")
        }
        guard SSL_CTX_check_private_key(pointer) == 1 else {
            throw .credentials(path: keyPath, reason: "not the key of \(certificatePath): \(OpenSSLError.text())")
        }
        guard SSL_CTX_load_verify_file(pointer, authorityPath) == 1 else {
            throw .credentials(path: authorityPath, reason: "no usable authority: \(OpenSSLError.text())")
        }
        guard let own = SSL_CTX_get0_certificate(pointer), redoubt_X509_has_uri(own, requiredURI) == 1 else {
            throw .credentials(path: certificatePath, reason: "the certificate does not name \(requiredURI)")
        }
    }

    deinit { SSL_CTX_free(pointer) }

    /// Why a peer with the same authorities would refuse this node's certificate; nil if it would not.
    var objectionToOwnCertificate: String? {
        var chain: OpaquePointer?
        SSL_CTX_ctrl(pointer, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain)
        return objection(to: SSL_CTX_get0_certificate(pointer), chain, as: [.dialler, .acceptor], checksTimes: true)
    }

    /// Nil if the authorities vouch for the certificate in these roles.
    fileprivate func objection(
        to certificate: OpaquePointer?, _ chain: OpaquePointer?, as roles: [TLSSession.Role], checksTimes: Bool = false
    ) -> String? {
        defer { ERR_clear_error() }
        for role in roles {
            guard let check = X509_STORE_CTX_new() else { return OpenSSLError.text() }
            defer { X509_STORE_CTX_free(check) }
            guard X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(pointer), certificate, chain) == 1,
                X509_STORE_CTX_set_default(check, role == .dialler ? "ssl_client" : "ssl_server") == 1
            else { return OpenSSLError.text() }
            if !checksTimes { X509_STORE_CTX_set_flags(check, UInt(X509_V_FLAG_NO_CHECK_TIME)) }
            if X509_verify_cert(check) == 1 { continue }
            let verdict = X509_STORE_CTX_get_error(check)
            if verdict == X509_V_ERR_INVALID_PURPOSE { return "it needs both serverAuth and clientAuth" }
            return String(cString: X509_verify_cert_error_string(Int(verdict)))
        }
        return nil
    }
}

/// OpenSSL's queue of errors, one per thread.
enum OpenSSLError {
    /// Empties the queue. Returns the first error in words.
    static func text() -> String {
        let code = ERR_get_error()
        ERR_clear_error()
        if code == 0 { return "no reason given" }
        if let reason = ERR_reason_error_string(code) { return String(cString: reason) }
        // A failed system call, for example to open a file, has no reason string.
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 256) { buffer in
            ERR_error_string_n(code, buffer.baseAddress, buffer.count)
            return String(cString: buffer.baseAddress!)
        }
    }
}

/// One TLS connection without its socket: cipher bytes in, cipher bytes out.
final class TLSSession {
    enum Role { case dialler, acceptor }

    /// The sender changes its key after this many records, far below the limit of AES-GCM (2^24.5 full records).
    private static let recordsPerKey: UInt64 = 1 << 22

    private let ssl: OpaquePointer
    private let pipe: UnsafeMutablePointer<TLSPipe>
    private var recordsWritten: UInt64 = 0
    private(set) var isEstablished = false

    init(context: TLSContext, role: Role) throws(ConnectionFailure) {
        ERR_clear_error()
        guard let ssl = SSL_new(context.pointer) else { throw ConnectionFailure("TLS: \(OpenSSLError.text())") }
        let pipe = UnsafeMutablePointer<TLSPipe>.allocate(capacity: 1)
        pipe.initialize(to: TLSPipe())
        guard let bio = TLSPipe.makeBIO(pipe) else {
            SSL_free(ssl)
            pipe.deallocate()
            throw ConnectionFailure("TLS: \(OpenSSLError.text())")
        }
        SSL_set_bio(ssl, bio, bio)
        switch role {
        case .dialler: SSL_set_connect_state(ssl)
        case .acceptor: SSL_set_accept_state(ssl)
        }
        self.ssl = ssl
        self.pipe = pipe
    }

    deinit {
        SSL_free(ssl)
        pipe.pointee.deallocate()
        pipe.deallocate()
    }

    /// Lends cipher bytes to `handshake` and `read` during `body`, which must use all of them or give up the session.
    func withInput<Failure: Error>(
        _ bytes: UnsafeRawBufferPointer, _ body: () throws(Failure) -> Void
    ) throws(Failure) {
        pipe.pointee.beginInput(bytes)
        defer { pipe.pointee.endInput() }
        try body()
    }

    /// Continues the handshake as far as the input allows; true when it is complete and the peer's certificate is
    /// verified.
    func handshake() throws(ConnectionFailure) -> Bool {
        if isEstablished { return true }
        ERR_clear_error()
        let result = SSL_do_handshake(ssl)
        if result == 1 {
            isEstablished = true
            return true
        }
        if SSL_get_error(ssl, result) == SSL_ERROR_WANT_READ { return false }
        throw failure("TLS handshake")
    }

    /// Decrypts into `memory`; zero if more input is needed.
    func read(into memory: UnsafeMutableRawBufferPointer) throws(ConnectionFailure) -> Int {
        ERR_clear_error()
        var count = 0
        let result = SSL_read_ex(ssl, memory.baseAddress, memory.count, &count)
        if result == 1 { return count }
        switch SSL_get_error(ssl, result) {
        case SSL_ERROR_WANT_READ: return 0
        case SSL_ERROR_ZERO_RETURN: throw ConnectionFailure("the peer closed the connection")
        default: throw failure("TLS")
        }
    }

    /// Encrypts `bytes`, one record at most, into the output.
    func write(_ bytes: UnsafeRawBufferPointer) throws(ConnectionFailure) {
        ERR_clear_error()
        recordsWritten += 1
        if recordsWritten % Self.recordsPerKey == 0, SSL_key_update(ssl, SSL_KEY_UPDATE_NOT_REQUESTED) != 1 {
            throw failure("TLS key update")
        }
        var written = 0
        guard SSL_write_ex(ssl, bytes.baseAddress, bytes.count, &written) == 1, written == bytes.count else {
            throw failure("TLS")
        }
    }

    /// Cipher bytes for `takeOutput`.
    var outputCount: Int { pipe.pointee.outputCount }

    /// Gives all cipher bytes to `body`, which must not use the session, and forgets them.
    func takeOutput(_ body: (UnsafeRawBufferPointer) -> Void) {
        if pipe.pointee.outputCount == 0 { return }
        body(pipe.pointee.written)
        pipe.pointee.dropWritten()
    }

    /// Whether the peer's certificate, which is verified, has this URI among its names.
    func peerHas(uri: String) -> Bool {
        guard let certificate = SSL_get0_peer_certificate(ssl) else { return false }
        return redoubt_X509_has_uri(certificate, uri) == 1
    }

    /// Why these authorities do not vouch for the peer; nil if they do.
    func objectionToPeer(by context: TLSContext) -> String? {
        context.objection(
            to: SSL_get0_peer_certificate(ssl), SSL_get_peer_cert_chain(ssl),
            as: [SSL_is_server(ssl) == 1 ? .dialler : .acceptor])
    }

    private func failure(_ operation: String) -> ConnectionFailure {
        let verdict = SSL_get_verify_result(ssl)
        let text = OpenSSLError.text()
        if verdict != X509_V_OK, let reason = X509_verify_cert_error_string(verdict) {
            return ConnectionFailure("\(operation): \(text): \(String(cString: reason))")
        }
        return ConnectionFailure("\(operation): \(text)")
    }
}

/// The memory between OpenSSL and a socket. OpenSSL reads the input in libuv's buffer, and writes records to memory
/// that goes to the socket. OpenSSL's own memory BIO would copy both once more.
struct TLSPipe {
    private var input = UnsafeRawBufferPointer(start: nil, count: 0)
    private var output = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private(set) var outputCount = 0

    /// Lends `bytes` for reading, until `endInput`.
    mutating func beginInput(_ bytes: UnsafeRawBufferPointer) { input = bytes }
    mutating func endInput() { input = UnsafeRawBufferPointer(start: nil, count: 0) }

    /// Borrowed until the next write.
    var written: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: output[..<outputCount]) }
    mutating func dropWritten() { outputCount = 0 }

    mutating func deallocate() {
        output.deallocate()
        output = UnsafeMutableRawBufferPointer(start: nil, count: 0)
        outputCount = 0
    }

    fileprivate mutating func read(into target: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(target.count, input.count)
        if count > 0 { target.copyMemory(from: UnsafeRawBufferPointer(rebasing: input[..<count])) }
        input = UnsafeRawBufferPointer(rebasing: input[count...])
        return count
    }

    fileprivate mutating func write(_ bytes: UnsafeRawBufferPointer) {
        let needed = outputCount + bytes.count
        if needed > output.count {
            let larger = UnsafeMutableRawBufferPointer.allocate(
                byteCount: max(needed, output.count * 2, 4096), alignment: 64)
            larger.copyMemory(from: UnsafeRawBufferPointer(rebasing: output[..<outputCount]))
            output.deallocate()
            output = larger
        }
        UnsafeMutableRawBufferPointer(rebasing: output[outputCount...]).copyMemory(from: bytes)
        outputCount += bytes.count
    }

    /// A BIO over the pipe at `pointer`, which must outlive it. The caller owns the BIO.
    static func makeBIO(_ pointer: UnsafeMutablePointer<TLSPipe>) -> OpaquePointer? {
        guard let method, let bio = BIO_new(method) else { return nil }
        BIO_set_data(bio, pointer)
        BIO_set_init(bio, 1)
        return bio
    }

    nonisolated(unsafe) private static let method: OpaquePointer? = {
        guard let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "redoubt pipe") else { return nil }
        BIO_meth_set_write(method) { bio, bytes, count in
            guard let bio, let bytes, count > 0 else { return 0 }
            BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_WRITE | BIO_FLAGS_SHOULD_RETRY)
            TLSPipe.at(bio).pointee.write(UnsafeRawBufferPointer(start: bytes, count: Int(count)))
            return count
        }
        BIO_meth_set_read(method) { bio, bytes, count in
            guard let bio, let bytes, count > 0 else { return 0 }
            BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_WRITE | BIO_FLAGS_SHOULD_RETRY)
            let target = UnsafeMutableRawBufferPointer(start: bytes, count: Int(count))
            let read = TLSPipe.at(bio).pointee.read(into: target)
            if read > 0 { return Int32(read) }
            BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            return -1
        }
        BIO_meth_set_ctrl(method) { _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0 }
        return method
    }()

    private static func at(_ bio: OpaquePointer) -> UnsafeMutablePointer<TLSPipe> {
        BIO_get_data(bio).assumingMemoryBound(to: TLSPipe.self)
    }
}
