import Coordinator
import Ledger
import NodeFixture
import Testing

/// The CRC-32 of "a" is odd, and that of "d" is even.
@Suite struct `A cluster that shares its topic` {
    private func run(_ body: (TestGateway) async throws -> Void) async throws {
        try await TestGateway.run(on: .own, shard: ClusterShard(number: 0, of: 2, partitioner: .crc32), body)
    }

    private func payment(of user: String) -> String { TestGateway.document(["user_id": "\"\(user)\""]) }

    @Test func `takes its own customers and guests, and names the owners of others`() async throws {
        try await run { gateway in
            let own = try await gateway.postBatch(["d", ""].map(payment).joined(separator: "\n"))
            #expect(own.status == 202)
            let single = try await gateway.post(payment(of: "a"), headers: ["Redoubt-Shard: 0"])
            let problem = try single.problem("wrong-shard")
            #expect(single.status == 421)
            #expect(["shard", "own_shard", "shards"].map { problem[$0] as? Int } == [1, 0, 2])
            let batch = try await gateway.postBatch(["d", "a", ""].map(payment).joined(separator: "\n"))
            let owners = try batch.problem("wrong-shard")["payment_shards"] as? [Int]
            #expect(owners == [0, 1, 0])
            #expect(try await gateway.get("/transactions").objects("transactions").count == 2)
            let dryRun = try await gateway.administer("POST", "/transactions?dry_run=true", payment(of: "a"))
            #expect(dryRun.status == 421)
        }
    }

    @Test func `reads and erases a foreign customer only if the request names this shard`() async throws {
        try await run { gateway in
            for target in ["/users/a/profile", "/users/%20a/export", "/transactions?user_id=a", "/alerts?user_id=a"] {
                let answer = try await gateway.request("GET", target)
                #expect(answer.status == 421, "\(target)")
            }
            for (user, headers, status) in [
                ("a", [], 421), ("a", ["Redoubt-Shard: 1"], 421), ("a", ["Redoubt-Shard: 0"], 202), ("d", [], 202),
            ] {
                let answer = try await gateway.request("POST", "/users/\(user)/erasure", headers: headers)
                #expect(answer.status == status)
            }
            #expect(try await gateway.node.coordinator.control(.linearizable).privacy.erasures.count == 2)
        }
    }
}
