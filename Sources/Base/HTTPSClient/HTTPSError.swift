/// Why a request got no usable answer.
package enum HTTPSError: Error, Sendable, CustomStringConvertible {
    /// There was no connection, so no request was sent.
    case unreachable(HTTPSEndpoint, String)
    /// The connection broke before the answer was complete.
    case connection(HTTPSEndpoint, String)
    /// The TLS handshake failed, so no request was sent. If `isLasting`, it would fail again.
    case handshake(HTTPSEndpoint, String, isLasting: Bool)
    /// The answer did not arrive in time.
    case timeout(HTTPSEndpoint)
    /// The answer is not valid HTTP/1.1 or exceeds this client's limits.
    case malformed(HTTPSEndpoint, String)
    /// The authority file is missing or invalid.
    case authority(String, String)
    /// The server answered with an error status. The text is the detail of the problem document, if there is one.
    case refused(HTTPSEndpoint, status: Int, String)

    /// False if the server certainly has not got the request.
    package var mayBeSent: Bool {
        switch self {
        case .unreachable, .handshake, .authority: false
        case .connection, .timeout, .malformed, .refused: true
        }
    }

    package var description: String {
        switch self {
        case .unreachable(let endpoint, let reason), .connection(let endpoint, let reason):
            "\(endpoint): no connection (\(reason))"
        case .handshake(let endpoint, let reason, _): "\(endpoint): \(reason)"
        case .timeout(let endpoint): "\(endpoint): no answer in time"
        case .malformed(let endpoint, let reason): "\(endpoint): not a valid answer (\(reason))"
        case .authority(let path, let reason): "The certificate authority \(path) cannot be used: \(reason)"
        case .refused(let endpoint, let status, let text): "\(endpoint): \(status) \(text)"
        }
    }
}
