import Basics
import CCurl
import Foundation
package import NIOCore
import NIOHTTP1
import NIOSSL
import Synchronization

/// Sends requests with libcurl, in HTTP/1.1. It sends none twice, and follows no redirect.
///
/// A client only says whom to trust and which proxy to use. All clients share the thread and the connections of the
/// `TransferLoop`.
package final class HTTPSClient: Sendable {
    /// The connection that a request takes.
    package struct Connection: Sendable {
        /// A server that has gone away then costs only the time-out of a connection, and certainly has not got the request.
        package static let own = Connection(isKept: false)
        /// One of an earlier request, if that is free.
        package static let kept = Connection(isKept: true)

        fileprivate let isKept: Bool
        /// The IP address to connect to, also for a proxy. The host's name is then not looked up.
        package var address: String?
        /// With the TLS handshake.
        package var timeout = TimeAmount.seconds(5)
    }

    private static let idleSeconds = 60

    private let authorities: Mutex<Authorities>
    private let trustsSystem: Bool
    private let proxies: ProxyRules

    /// Trusts the authorities of the system, of `SSL_CERT_FILE` and of these files.
    package init(additionalAuthorityPaths: [String] = [], proxies: ProxyRules = .environment) {
        // Hosts set it for all their programs, and OpenSSL also ignores a file that it can't read.
        let usual = ProcessInfo.processInfo.environment["SSL_CERT_FILE"].flatMap { access($0, R_OK) == 0 ? [$0] : nil }
        authorities = Mutex(Authorities(paths: additionalAuthorityPaths + (usual ?? [])))
        trustsSystem = true
        self.proxies = proxies
    }

    /// Trusts only the authorities in a file, in PEM or DER form.
    package init(authorityPath: String, proxies: ProxyRules = .environment) throws(HTTPSError) {
        var own = Authorities(paths: [authorityPath])
        _ = try own.current()
        authorities = Mutex(own)
        trustsSystem = false
        self.proxies = proxies
    }

    /// Trusts only the authorities in this file, or without one those of the system.
    package static func trusting(_ authorityPath: String?) throws(HTTPSError) -> HTTPSClient {
        guard let authorityPath else { return HTTPSClient() }
        return try HTTPSClient(authorityPath: authorityPath)
    }

    /// The certificates in the client's own files.
    func certificates() throws -> [NIOSSLCertificate] {
        try authorities.withLock { try $0.current() }.files.flatMap(\.certificates)
    }

    /// The thread of all requests. Tasks that prefer it need no locks among each other.
    package var loopExecutor: any TaskExecutor { TransferLoop.shared }

    /// Runs `work` on the thread of all requests.
    package func run<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) async throws -> Value {
        let task = Task(executorPreference: loopExecutor, operation: work)
        return try await withTaskCancellationHandler {
            try await task.value
        } onCancel: {
            task.cancel()
        }
    }

    /// Sleeps without a tolerance, for requests that are due at a time.
    package func sleep(until instant: ContinuousClock.Instant) async {
        if instant > .now { try? await Task.sleep(until: instant, tolerance: .zero) }
    }

    /// Sends a request once. Ends soon after the task is cancelled.
    ///
    /// - Parameter needsBody: false if the answer's head is enough. Its body may then be incomplete.
    package func request(
        _ request: HTTPSRequest, to endpoint: HTTPSEndpoint, body: ByteBuffer? = nil, timeout: TimeAmount,
        over connection: Connection = .own, needsBody: Bool = true
    ) async throws(HTTPSError) -> HTTPSResponse {
        let transfer = try transfer(request, body, to: endpoint, over: connection, reading: needsBody ? .whole : .head)
        transfer.set(CURLOPT_TIMEOUT_MS, timeout.milliseconds)
        return try await transfer.next().get() ?? HTTPSResponse()
    }

    /// Sends a request over its own connection and passes the bytes of the answer on as they come, its head included.
    ///
    /// - Parameters:
    ///   - silence: how long the server may send nothing.
    ///   - pass: gets the next piece once it has returned, so that a slow reader slows the server down.
    package func forward(
        _ request: HTTPSRequest, body: ByteBuffer, to endpoint: HTTPSEndpoint, silence: TimeAmount,
        pass: (ByteBuffer) async throws -> Void
    ) async throws {
        let transfer = try transfer(request, body, to: endpoint, over: .own, reading: .raw)
        defer { transfer.cancel() }
        while let piece = try await transfer.next(within: silence).get() { try await pass(piece.body) }
    }

    private func transfer(
        _ request: HTTPSRequest, _ body: ByteBuffer?, to endpoint: HTTPSEndpoint, over connection: Connection,
        reading: CurlTransfer.Reading
    ) throws(HTTPSError) -> CurlTransfer {
        let proxy = try proxies.server(for: endpoint, at: connection.address)
        let trusted =
            endpoint.isEncrypted ? try authorities.withLock { own throws(HTTPSError) in try own.current() } : nil
        let host = connection.address ?? endpoint.host
        let target = host.contains(":") ? "[\(host)]:\(endpoint.port)" : "\(host):\(endpoint.port)"
        let fault = ConnectionFault(
            authority: trustsSystem ? nil : trusted?.files.first, proxy: proxy?.endpoint, target: target)
        let transfer = CurlTransfer(to: endpoint, reading: reading, fault: fault)
        try transfer.set(request, body)
        if let pem = trusted?.pem, !pem.isEmpty { transfer.trust(pem, andSystem: trustsSystem) }
        transfer.use(proxy)
        if connection.address != nil { transfer.set(CURLOPT_CONNECT_TO, lines: ["::\(target)"]) }
        transfer.set(CURLOPT_CONNECTTIMEOUT_MS, connection.timeout.milliseconds)
        for option in [CURLOPT_FRESH_CONNECT, CURLOPT_FORBID_REUSE] { transfer.set(option, connection.isKept ? 0 : 1) }
        transfer.set(CURLOPT_MAXAGE_CONN, Self.idleSeconds)
        transfer.set(CURLOPT_SSLVERSION, CURL_SSLVERSION_TLSv1_2)
        transfer.set(CURLOPT_NOSIGNAL, 1)
        // A node in a container may get another address at each start.
        transfer.set(CURLOPT_DNS_CACHE_TIMEOUT, 0)
        // Otherwise all transfers would wait for the look-up of one that has ended.
        transfer.set(CURLOPT_QUICK_EXIT, 1)
        return transfer
    }
}

extension CurlTransfer {
    fileprivate func set(_ request: HTTPSRequest, _ body: ByteBuffer?) throws(HTTPSError) {
        var lines = request.fields.map { $1.isEmpty ? "\($0);" : "\($0): \($1)" }
        // libcurl passes line ends on, and a path without its slash could name another host.
        guard request.path.hasPrefix("/"), !lines.contains(where: { $0.utf8.contains { $0 < 0x20 && $0 != 0x09 } })
        else {
            throw .unreachable(endpoint, "the request has an invalid path, or a control character in a header")
        }
        // A name without a value keeps libcurl from adding its own.
        lines += ["accept", "content-type", "expect"].filter { !request.fields.contains(name: $0) }.map { $0 + ":" }
        set(CURLOPT_HTTPHEADER, lines: lines)
        set(CURLOPT_URL, endpoint.description + request.path)
        set(CURLOPT_PATH_AS_IS, 1)
        set(CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1)
        set(CURLOPT_CUSTOMREQUEST, request.method)
        if request.method == "HEAD" { return set(CURLOPT_NOBODY, 1) }
        guard let body, body.readableBytes > 0 else {
            return request.method == "GET" ? () : set(CURLOPT_COPYPOSTFIELDS, "")
        }
        set(CURLOPT_POSTFIELDSIZE, body.readableBytes)
        body.withUnsafeReadableBytes { redoubt_curl_set_pointer(handle, CURLOPT_COPYPOSTFIELDS, $0.baseAddress) }
    }

    /// The system's authorities are in libcurl's folder. Its file has them too, and gives way to these.
    fileprivate func trust(_ pem: [UInt8], andSystem: Bool) {
        pem.withUnsafeBytes { bytes in
            var blob = curl_blob(
                data: UnsafeMutableRawPointer(mutating: bytes.baseAddress), len: bytes.count,
                flags: UInt32(CURL_BLOB_COPY))
            redoubt_curl_set_pointer(handle, CURLOPT_CAINFO_BLOB, &blob)
        }
        redoubt_curl_set_pointer(handle, CURLOPT_CAINFO, nil)
        if !andSystem { redoubt_curl_set_pointer(handle, CURLOPT_CAPATH, nil) }
    }

    /// The empty texts keep libcurl from reading the environment itself.
    fileprivate func use(_ proxy: ProxyRules.Server?) {
        set(CURLOPT_PROXY, proxy.map { "\($0.endpoint)" } ?? "")
        set(CURLOPT_NOPROXY, "")
        guard let proxy else { return }
        set(CURLOPT_PROXYPORT, proxy.endpoint.port)
        set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1)
        set(CURLOPT_PROXYHEADER, lines: proxy.authorization.map { ["Proxy-Authorization: \($0)"] } ?? [])
    }
}

extension TimeAmount {
    /// At least one, because zero means no limit to libcurl.
    fileprivate var milliseconds: Int { max(1, Int(nanoseconds / 1_000_000)) }
}
