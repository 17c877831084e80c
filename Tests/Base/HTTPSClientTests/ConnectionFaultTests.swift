import Foundation
import HTTPSClient
import NIOCore
import NIOPosix
import NIOSSL
import SocketFixture
import Testing

/// Authorities `ca` and `other`, and certificates of `ca` for `localhost`: `good`, and `old`, which has expired.
private struct Certificates {
    let directory = FileManager.default.temporaryDirectory.path + "/redoubt-https-\(UUID().uuidString)"

    init() throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let script = """
            cd "$0"
            for name in ca other good old; do openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out $name.key; done
            for name in ca other; do openssl req -x509 -new -key $name.key -days 2 -subj /CN=$name -out $name.crt; done
            openssl x509 -in ca.crt -outform DER -out ca.der
            echo subjectAltName=DNS:localhost >names
            for name in good:2 old:-1; do
                openssl req -new -key ${name%:*}.key -subj /CN=node -out node.csr
                openssl x509 -req -in node.csr -CA ca.crt -CAkey ca.key -set_serial 1 -days ${name#*:} -extfile names \\
                    -out ${name%:*}.crt
            done
            """
        let process = Process()
        process.executableURL = URL(filePath: "/bin/bash")
        process.arguments = ["-euc", script, directory]
        process.standardError = FileHandle.nullDevice
        try process.run()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0, "openssl failed")
    }

    func context(_ name: String) throws -> NIOSSLContext {
        let chain = try NIOSSLCertificate.fromPEMFile("\(directory)/\(name).crt")
        let key = try NIOSSLPrivateKey(file: "\(directory)/\(name).key", format: .pem)
        return try NIOSSLContext(
            configuration: .makeServerConfiguration(
                certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key)))
    }
}

@Suite("Why there is no connection", .timeLimit(.minutes(5)))
struct ConnectionFaultTests {
    private static let certificates = Result { try Certificates() }

    private func failure(at url: String, trusting authority: String = "ca.crt") async throws -> String {
        let endpoint = try #require(HTTPSEndpoint(url))
        let client = try HTTPSClient(authorityPath: Self.certificates.get().directory + "/" + authority)
        do {
            let request = HTTPSRequest("GET", "/", token: nil)
            _ = try await client.request(request, to: endpoint, timeout: .seconds(30))
            return "none"
        } catch {
            return "\(error)"
        }
    }

    /// What a client says of a server with that certificate, which closes each connection after the handshake.
    private func failure(
        of certificate: String, host: String = "localhost", trusting authority: String = "ca.crt"
    ) async throws -> String {
        let context = try Self.certificates.get().context(certificate)
        let server = try await ServerBootstrap(group: NIOSingletons.posixEventLoopGroup)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(NIOSSLServerHandler(context: context), Closer())
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        let failure = try await failure(at: "https://\(host):\(server.localAddress!.port!)", trusting: authority)
        try await server.close()
        return failure
    }

    private final class Closer: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        func channelRead(context: ChannelHandlerContext, data: NIOAny) { context.close(promise: nil) }
    }

    @Test("A certificate that is not trusted is named with the reason")
    func certificates() async throws {
        let directory = try Self.certificates.get().directory
        #expect(
            try await failure(of: "good", trusting: "other.crt").hasSuffix(
                ": the node's certificate is not signed by \(directory)/other.crt"))
        #expect(try await failure(of: "old").hasSuffix(": the node's certificate has expired"))
        #expect(
            try await failure(of: "good", host: "127.0.0.1").hasSuffix(
                ": the node's certificate does not name 127.0.0.1"))
        for authority in ["ca.crt", "ca.der"] {
            #expect(
                try await failure(of: "good", trusting: authority).hasSuffix("no connection (closed by the server)"))
        }
    }

    @Test("A bundle of authorities is read again when it changes, unless it is cut off", arguments: [false, true])
    func bundle(isAdditional: Bool) async throws {
        let certificates = try Self.certificates.get()
        let context = try certificates.context("good")
        let server = try await ServerBootstrap(group: NIOSingletons.posixEventLoopGroup)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(NIOSSLServerHandler(context: context), Closer())
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        let endpoint = try #require(HTTPSEndpoint("https://localhost:\(server.localAddress!.port!)"))
        let path = "\(certificates.directory)/bundle-\(isAdditional)"
        let ca = try String(contentsOfFile: certificates.directory + "/ca.crt", encoding: .utf8)
        let other = try String(contentsOfFile: certificates.directory + "/other.crt", encoding: .utf8)
        try other.write(toFile: path, atomically: true, encoding: .utf8)
        let client = isAdditional ? HTTPSClient(additionalAuthorityPaths: [path]) : try HTTPSClient(authorityPath: path)
        for (bundle, isTrusted) in [(other, false), (other + ca, true), (other + ca.prefix(99), true), (other, false)] {
            try bundle.write(toFile: path, atomically: true, encoding: .utf8)
            let error = await #expect(throws: HTTPSError.self) {
                _ = try await client.request(HTTPSRequest("GET", "/", token: nil), to: endpoint, timeout: .seconds(30))
            }
            #expect(error?.description.contains(isTrusted ? "closed by the server" : "is not signed by") == true)
        }
        try await server.close()
    }

    @Test("A connection that closes during the handshake may succeed later")
    func interruption() async throws {
        let server = try await ServerBootstrap(group: NIOSingletons.posixEventLoopGroup)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(Closer()) }
            }.bind(host: "127.0.0.1", port: 0).get()
        let endpoint = try #require(HTTPSEndpoint("https://127.0.0.1:\(server.localAddress!.port!)"))
        let client = try HTTPSClient(authorityPath: Self.certificates.get().directory + "/ca.crt")
        let error = await #expect(throws: HTTPSError.self) {
            _ = try await client.request(HTTPSRequest("GET", "/", token: nil), to: endpoint, timeout: .seconds(30))
        }
        guard case .handshake(_, _, isLasting: false) = error else {
            Issue.record("\(error as Any)")
            return
        }
        try await server.close()
    }

    @Test("An authority that cannot be read is named with the reason")
    func authority() async {
        await #expect(throws: HTTPSError.self) { try await failure(at: "https://localhost", trusting: "no.crt") }
        await #expect(throws: HTTPSError.self) { try await failure(at: "https://localhost", trusting: "ca.key") }
    }

    @Test("A port without TLS, and one where nobody listens, are told apart")
    func ports() async throws {
        let server = try LoopbackSocket.listening()
        let serving = serve {
            let socket = try server.accepted()
            _ = try socket.read(1)
            try socket.write(Array("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n".utf8))
            // A socket that is closed before it has read all takes its answer back.
            _ = try? socket.readToEnd()
        }
        #expect(try await failure(at: "https://127.0.0.1:\(server.port)").contains("this may be a port for plain HTTP"))
        try await serving.value
        let port = try LoopbackSocket.unusedPort()
        #expect(try await failure(at: "https://127.0.0.1:\(port)").hasSuffix("(nobody listens on this port)"))
        #expect(try await failure(at: "https://no-such-host.invalid").hasSuffix("(the name of the host is not known)"))
    }
}
