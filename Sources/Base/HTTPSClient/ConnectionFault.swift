import Glibc
import NIOCore
import NIOPosix
import NIOSSL

/// Why there is no connection, in words for the person who gave the address.
enum ConnectionFault {
    static func reason(_ error: any Error) -> String {
        let lookUp = error as? NIOConnectionError
        let failure = lookUp?.connectionErrors.first?.error ?? error
        guard let code = (failure as? IOError)?.errnoCode else {
            return lookUp?.connectionErrors.isEmpty == true ? "the name of the host is not known" : "\(failure)"
        }
        return code == ECONNREFUSED ? "nobody listens on this port" : String(cString: strerror(code))
    }

    /// Whether the connection closed during the handshake, as when a node stops.
    static func isInterruption(_ error: any Error) -> Bool { "\(error)".contains("EOF during handshake") }

    /// Nil if the error is none of a TLS handshake.
    ///
    /// - Parameters:
    ///   - certificate: what the server showed.
    ///   - authority: nil for those of the system.
    static func handshakeReason(
        _ error: any Error, host: String, certificate: NIOSSLCertificate?, authority: CertificateFile?
    ) -> String? {
        let owner = authority == nil ? "the server's" : "the node's"
        switch error {
        case let error as NIOSSLExtraError where error == .failedToValidateHostname:
            return "\(owner) certificate does not name \(host)"
        case NIOSSLError.handshakeFailed: break
        default: return nil
        }
        // BoringSSL's errors have no public code.
        let text = "\(error)"
        if text.contains("CERTIFICATE_VERIFY_FAILED") {
            let now = time(nil)
            if let end = certificate?.notValidAfter, end < now { return "\(owner) certificate has expired" }
            if let begin = certificate?.notValidBefore, begin > now {
                return "\(owner) certificate is not valid yet; are both clocks right?"
            }
            guard let authority else { return "\(owner) certificate is not signed by an authority known here" }
            if authority.certificates.allSatisfy({ $0.notValidAfter < now }) {
                return "the authority \(authority.path) has expired"
            }
            return "\(owner) certificate is not signed by \(authority.path)"
        }
        if text.contains("WRONG_VERSION_NUMBER") { return "the answer is not TLS; this may be a port for plain HTTP" }
        if isInterruption(error) { return "the connection was closed during the TLS handshake" }
        let name = text.firstMatch(of: /[A-Z0-9]+(_[A-Z0-9]+)+/)?.output.0
        return "the TLS handshake failed: \(name ?? text[...])"
    }
}
