import Glibc
import NIOSSL
import Synchronization

/// The certificate and key that the gateway shows to new connections.
final class GatewayCertificate: Sendable {
    private let chainPath: String
    private let keyPath: String
    private let current: Mutex<NIOSSLContext>

    init(_ configuration: GatewayConfiguration) throws(GatewayError) {
        chainPath = configuration.certificateChainPath
        keyPath = configuration.privateKeyPath
        current = Mutex(try Self.load(chainPath, keyPath))
    }

    var context: NIOSSLContext { current.withLock { $0 } }

    /// Keeps the former certificate if it throws.
    func reload() throws(GatewayError) {
        let context = try Self.load(chainPath, keyPath)
        current.withLock { $0 = context }
    }

    /// The library's errors are only names.
    private static func fault(of path: String) -> String {
        access(path, R_OK) == 0 ? "it has none, or one that is damaged or encrypted" : String(cString: strerror(errno))
    }

    private static func load(_ chainPath: String, _ keyPath: String) throws(GatewayError) -> NIOSSLContext {
        let chain: [NIOSSLCertificate]
        do {
            chain = try NIOSSLCertificate.fromPEMFile(chainPath)
        } catch {
            throw .certificate("\(chainPath) cannot be read as PEM certificates: \(fault(of: chainPath))")
        }
        let key: NIOSSLPrivateKey
        do {
            key = try NIOSSLPrivateKey(file: keyPath, format: .pem)
        } catch {
            throw .certificate("\(keyPath) cannot be read as a PEM private key: \(fault(of: keyPath))")
        }
        guard !chain.isEmpty else { throw .certificate("\(chainPath) holds no certificate") }
        var tls = TLSConfiguration.makeServerConfiguration(
            certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key))
        tls.minimumTLSVersion = .tlsv12
        tls.applicationProtocols = ["http/1.1"]
        do {
            return try NIOSSLContext(configuration: tls)
        } catch NIOSSLError.failedToLoadPrivateKey {
            throw .certificate("\(keyPath) is not the key of \(chainPath)")
        } catch {
            throw .certificate("\(chainPath) cannot be used: \(error)")
        }
    }
}
