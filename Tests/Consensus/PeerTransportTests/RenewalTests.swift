import Foundation
import PeerTransport
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5))) struct `New certificates of a peer` {
    private func use(_ certificate: String, trusting authority: String, at node: TestNode) async throws {
        var configuration = try TestNode.configuration(node.id, listening: 0, peers: [:], certificate: certificate)
        configuration.authorityPath = try Certificates.shared.get().certificate(authority)
        let context = try PeerTransport.context(configuration)
        try await node.loop.run { try node.transport.use(context) }
    }

    private func withPair(_ body: (TestNode, TestNode) async throws -> Void) async throws {
        let one = try await TestNode(1, peers: [2: 1])
        defer { one.stop() }
        let two = try await TestNode(2, peers: [1: one.port])
        defer { two.stop() }
        try await one.setPeers([2: two.port])
        try await one.waitForConnection(to: 2)
        try await two.waitForConnection(to: 1)
        try await body(one, two)
    }

    private func losses(_ node: TestNode) -> Int { node.events.value.count { $0.hasPrefix("lost") } }

    @Test func `leave connections alone until their authority goes`() async throws {
        try await withPair { one, two in
            try await use("ca-blue-1", trusting: "both", at: one)
            try await use("other-blue-2", trusting: "both", at: two)
            try await use("other-blue-1", trusting: "both", at: one)
            #expect(losses(one) + losses(two) == 0)
            try await use("other-blue-1", trusting: "other", at: one)
            #expect(losses(one) == 2 * Channel.allCases.count)
            try await one.waitForConnection(to: 2)
            #expect(try await one.send([7], to: 2, over: .control))
            try await eventually { two.frames.value.count == 1 }
        }
    }

    @Test func `shut out a peer that keeps its old one`() async throws {
        try await withPair { one, _ in
            try await use("other-blue-1", trusting: "other", at: one)
            try await one.waitForLog("certificate verify failed")
            #expect(try await !one.send([7], to: 2, over: .control))
        }
    }

    @Test(arguments: [
        ("other-blue-1", "ca", "local issuer"), ("ca-blue-1", "other", "local issuer"),
        ("server-only", "ca", "serverAuth and clientAuth"),
    ]) func `are refused if they would cut the node off`(own: String, authority: String, reason: String) async throws {
        try await withPair { one, _ in
            let error = await #expect(throws: PeerTransportError.self) {
                try await use(own, trusting: authority, at: one)
            }
            #expect(error?.description.contains(reason) == true)
            #expect(losses(one) == 0)
        }
    }
}
