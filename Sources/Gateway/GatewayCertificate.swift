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

    private static func load(_ chainPath: String, _ keyPath: String) throws(GatewayError) -> NIOSSLContext {
        let chain: [NIOSSLCertificate]
        do {
            chain = try NIOSSLCertificate.fromPEMFile(chainPath)
        } catch {
            throw .certificate("\(chainPath) cannot be read as PEM certificates: \(error)")
        }
        let key: NIOSSLPrivateKey
        do {
            key = try NIOSSLPrivateKey(file: keyPath, format: .pem)
        } catch {
            throw .certificate("\(keyPath) cannot be read as a PEM private key: \(error)")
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
