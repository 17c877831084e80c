import Deliveries
import HTTPSClient
import NIOCore
import NIOHTTP1
import Testing

@Suite("Proxies and kept connections", .serialized, .timeLimit(.minutes(5)))
struct OutboundTests {
    /// Why a test of a webhook fails, or "". The receiver is its own proxy.
    private func failure(at host: String, _ receiver: TestReceiver, isAllowed: Bool = true) async throws -> String {
        let policy = TargetPolicy(allowedRanges: isAllowed ? [NetworkRange("127.0.0.1")!] : [])
        let roots = try WebhookMaterial.shared.get().authority
        var options = WebhookOptions(
            policy: policy, timeout: .seconds(60), authorityPaths: roots)
        options.proxies = ProxyRules(["HTTPS_PROXY": "localhost:\(receiver.port)"], local: "")
        let endpoint = try WebhookEndpoint(
            name: "desk", url: WebhookURL("https://\(host):\(receiver.port)/", policy: policy),
            secret: [UInt8](repeating: 1, count: 32), revision: 1)
        let report = await WebhookSender(options: options, resolver: FixedResolver(["127.0.0.1"])).test(endpoint)
        if case .failed(let reason, _) = report.outcome { return reason }
        return ""
    }

    @Test("A proxy gets only a checked address, and the certificate must name the webhook's host")
    func tunnel() async throws {
        let tls = try WebhookMaterial.shared.get().serverContext
        try await TestReceiver.run(tls: tls, proxyStatus: 200) { receiver in
            let forbidden = try await failure(at: "hooks.example", receiver, isAllowed: false)
            #expect(forbidden.hasPrefix("webhooks may not go there") && receiver.connections == 0)
            let allowed = try await failure(at: "hooks.example", receiver)
            #expect(allowed == "")
            #expect(receiver.tunnels == ["CONNECT 127.0.0.1:\(receiver.port) HTTP/1.1"])
            for host in ["other.example", "127.0.0.1"] {
                let reason = try await failure(at: host, receiver)
                #expect(reason.hasSuffix("certificate does not name \(host)"))
            }
            #expect(receiver.requests.count == 1)
        }
    }

    @Test("A proxy's refusal is named, and is no answer of the receiver")
    func refusal() async throws {
        try await TestReceiver.run(proxyStatus: 410) { receiver in
            let reason = try await failure(at: "hooks.example", receiver)
            #expect(reason.hasSuffix("answers 410 for 127.0.0.1:\(receiver.port)"))
        }
    }

    @Test("Requests at the same time get their own answers over kept connections")
    func keptConnections() async throws {
        try await TestReceiver.run(script: { .answer(200, ["Path": $0.path]) }) { receiver in
            let server = HTTPSEndpoint(host: "127.0.0.1", port: receiver.port, isEncrypted: false)
            let client = HTTPSClient()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for lane in 0..<8 {
                    group.addTask {
                        for turn in 0..<20 {
                            let request = HTTPSRequest("GET", "/\(lane)/\(turn)", token: nil)
                            let response = try await client.request(
                                request, to: server, timeout: .seconds(60), over: .kept)
                            #expect(response.headers["Path"] == ["/\(lane)/\(turn)"])
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(receiver.connections <= 8)
        }
    }
}
