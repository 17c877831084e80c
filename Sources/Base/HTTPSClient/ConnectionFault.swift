import CCurl
import COpenSSL
import Glibc

/// Says why a transfer has failed, in words for the person who gave the address.
struct ConnectionFault {
    /// Nil for those of the system.
    let authority: CertificateFile?
    let proxy: HTTPSEndpoint?
    /// The host or address with its port, as the proxy is asked for it.
    let target: String

    /// - Parameter message: libcurl's own words.
    func error(_ code: CURLcode, _ message: String, of transfer: CurlTransfer) -> HTTPSError {
        let endpoint = transfer.endpoint
        guard !transfer.isSent else { return Self.errorAfterRequest(code, message, endpoint) }
        let status = redoubt_curl_number(transfer.handle, redoubt_curl_proxy_status)
        if let proxy, status >= 300 {
            let hint = status == 407 ? "; HTTPS_PROXY needs the right name and password" : ""
            let reason = "the proxy \(proxy) answers \(status) for \(target)\(hint)"
            return .handshake(endpoint, reason, isLasting: status == 403 || status == 407)
        }
        let reason: String
        switch code {
        case CURLE_PEER_FAILED_VERIFICATION: return .handshake(endpoint, distrust(of: transfer), isLasting: true)
        case CURLE_SSL_CONNECT_ERROR: return Self.errorInHandshake(message, endpoint)
        case CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_RESOLVE_PROXY: reason = "the name of the host is not known"
        case CURLE_OPERATION_TIMEDOUT: reason = "no answer in time"
        case CURLE_COULDNT_CONNECT:
            let number = Int32(redoubt_curl_number(transfer.handle, redoubt_curl_system_error))
            reason = number == ECONNREFUSED ? "nobody listens on this port" : String(cString: strerror(number))
        default: reason = message
        }
        return .unreachable(endpoint, proxy.map { "the proxy \($0): \(reason)" } ?? reason)
    }

    private static func errorAfterRequest(_ code: CURLcode, _ message: String, _ endpoint: HTTPSEndpoint) -> HTTPSError
    {
        switch code {
        case CURLE_OPERATION_TIMEDOUT: .timeout(endpoint)
        case CURLE_WEIRD_SERVER_REPLY, CURLE_UNSUPPORTED_PROTOCOL: .malformed(endpoint, message)
        // After the last three libcurl has tried a new connection, over which the request was not sent again.
        case CURLE_GOT_NOTHING, CURLE_PARTIAL_FILE, CURLE_ABORTED_BY_CALLBACK, CURLE_COULDNT_CONNECT,
            CURLE_SSL_CONNECT_ERROR:
            .connection(endpoint, "closed by the server")
        default: .connection(endpoint, message)
        }
    }

    /// libcurl has OpenSSL's reason only as text.
    private static func errorInHandshake(_ message: String, _ endpoint: HTTPSEndpoint) -> HTTPSError {
        if message.contains("wrong version number") {
            return .handshake(endpoint, "the answer is not TLS; this may be a port for plain HTTP", isLasting: true)
        }
        guard message.contains("SSL routines"), !message.contains("unexpected eof") else {
            return .handshake(endpoint, "the connection was closed during the TLS handshake", isLasting: false)
        }
        return .handshake(endpoint, "the TLS handshake failed: \(message)", isLasting: true)
    }

    private func distrust(of transfer: CurlTransfer) -> String {
        let certificate = authority == nil ? "the server's certificate" : "the node's certificate"
        if let authority, authority.validities.allSatisfy({ $0.until < time(nil) }) {
            return "the authority \(authority.path) has expired"
        }
        switch Int32(redoubt_curl_number(transfer.handle, redoubt_curl_verify_result)) {
        // libcurl checks the name itself, before it asks for OpenSSL's result.
        case X509_V_OK, X509_V_ERR_UNSPECIFIED: return "\(certificate) does not name \(transfer.endpoint.host)"
        case X509_V_ERR_CERT_HAS_EXPIRED: return "\(certificate) has expired"
        case X509_V_ERR_CERT_NOT_YET_VALID: return "\(certificate) is not valid yet; are both clocks right?"
        default: return "\(certificate) is not signed by \(authority?.path ?? "an authority known here")"
        }
    }
}
