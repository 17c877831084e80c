import Foundation
import Gateway
import Security
import Synchronization
import Testing

@Suite struct `The rate of a client` {
    private static let second: Int64 = 1_000_000_000
    private let registry = PrometheusRegistry(maxSeriesPerName: 4)

    /// How many of so many single requests pass at one moment.
    private func passing(_ count: Int, _ subject: String, _ limiter: ClientLimiter, at seconds: Int64) -> Int {
        (0..<count).count { _ in limiter.take(1, for: subject, nowNanoseconds: seconds * Self.second) == nil }
    }

    @Test func `is the default, its own, or none`() {
        let limits = ClientLimits(perSecond: 10, subjects: ["loader": 100, "till": nil], burstSeconds: 2)
        let limiter = ClientLimiter(limits, registry: registry)
        #expect(["ada", "bob", "loader", "till"].map { passing(999, $0, limiter, at: 1) } == [20, 20, 200, 999])
        #expect(passing(999, "ada", limiter, at: 2) == 10)
        #expect(passing(999, "ada", limiter, at: 1_000) == 20)
    }

    @Test func `holds for a client that never waits`() {
        let limiter = ClientLimiter(ClientLimits(perSecond: 500), registry: registry)
        let batches = (0..<6_000).count {
            limiter.take(100, for: "loader", nowNanoseconds: Self.second + Int64($0) * Self.second / 100) == nil
        }
        #expect(batches == 61 * 5)
    }

    @Test func `lets a large batch pass, and says when it is paid for`() {
        let limiter = ClientLimiter(ClientLimits(perSecond: 100), registry: registry)
        // Two batches whose heads came together.
        #expect(passing(2, "loader", limiter, at: 1) == 2)
        #expect(limiter.take(1_049, for: "loader", counted: 1, nowNanoseconds: Self.second) == nil)
        #expect(limiter.take(1_049, for: "loader", counted: 1, nowNanoseconds: Self.second)?.waitSeconds == 10)
        #expect(passing(1, "loader", limiter, at: 10) == 0)
        #expect(passing(1, "loader", limiter, at: 11) == 1)
    }

    @Test func `takes bounded memory and labels, however many subjects there are`() {
        let limits = ClientLimits(perSecond: 1, subjects: ["loader": 5])
        let limiter = ClientLimiter(limits, registry: registry, maxSubjects: 10)
        #expect((0..<1_000).map { passing(1, "user-\($0)", limiter, at: 1) }.reduce(0, +) == 11)
        #expect(limiter.subjectCount == 12)
        #expect(passing(9, "loader", limiter, at: 1) == 5)
        #expect((0..<10).map { passing(1, "new-\($0)", limiter, at: 5) }.reduce(0, +) == 10)
        let lines = String(decoding: registry.exposition(), as: UTF8.self).split(separator: "\n")
        #expect(lines.count { $0.hasPrefix("redoubt_client_used_total") } == 5)
        #expect(lines.contains(#"redoubt_client_refused_total{subject="loader"} 4"#))
    }

    @Test func `counts the lines of a batch, and refuses before the next body is sent`() async throws {
        try await TestGateway.run(configure: { $0.clientLimits = ClientLimits(perSecond: 1) }) { gateway in
            let batch = [String](repeating: TestGateway.document(), count: 500).joined(separator: "\n\n")
            #expect(try await gateway.postBatch(batch).status == 202)
            let refused = try await gateway.postBatch(batch)
            #expect(refused.status == 429)
            _ = try refused.problem("rate-limited")
            #expect((400...500).contains(Int(refused.headers["retry-after"] ?? "") ?? 0))
            let answer = try await gateway.talk(
                "POST /transactions/batch HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 9999\r\n"
                    + "Authorization: Bearer \(try await gateway.material.token([.ingest]))\r\n\r\n")
            #expect(answer.hasPrefix("HTTP/1.1 429"))
            #expect(gateway.backend.state.withLock { $0.submissions.count } == 1)
            #expect(try await gateway.metric(#"redoubt_client_used_total{subject="tester"}"#) == 500)
            #expect(try await gateway.metric(#"redoubt_client_refused_total{subject="tester"}"#) == 2)
        }
    }
}
