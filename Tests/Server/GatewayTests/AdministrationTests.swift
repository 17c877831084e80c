import API
import Coordinator
import Foundation
import Gateway
import Ledger
import Synchronization
import Testing

@Suite("An operator's requests reach the node, and its answers the operator", .serialized)
struct AdministrationTests {
    private static let node4 = MemberAddition(
        number: 4, peerAddress: "10.0.0.4:7104", url: "https://node-4.example:8444", promote: true)
    private static let node4JSON =
        #"{"number":4,"peer_address":"10.0.0.4:7104","url":"https://node-4.example:8444"}"#

    private func operations(_ gateway: TestGateway) -> [ClusterOperation] {
        gateway.backend.calls.compactMap { if case .perform(let operation) = $0 { operation } else { nil } }
    }

    @Test("A member is added: 202 while something is left to be done, else 200")
    func add() async throws {
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock { $0.isMembershipFinal = false }
            let begun = try await gateway.administer("POST", "/cluster/members", Self.node4JSON)
            #expect(begun.status == 202)
            #expect(begun.text == #"{"final":false,"index":12,"learners":[4],"voters":[1,2,3]}"#)
            gateway.backend.state.withLock { $0.isMembershipFinal = true }
            let done = try await gateway.administer("POST", "/cluster/members", Self.node4JSON)
            #expect(done.status == 200)
            #expect(try done.json()["final"] as? Bool == true)
            #expect(operations(gateway) == [.add(Self.node4), .add(Self.node4)])
        }
    }

    @Test("A member may be added as a learner that stays one, with names and IPv6 addresses of all sorts")
    func addLearner() async throws {
        try await TestGateway.run { gateway in
            let body =
                #"{"promote":false,"url":"https://[fd00::4]","peer_address":"[fd00::4]:65535","number":65535}"#
            let added = try await gateway.administer("POST", "/cluster/members", body)
            #expect(added.status == 200)
            let service = #"{"number":5,"peer_address":"redoubt_5:1","url":"https://a-b.c","promote":null}"#
            let another = try await gateway.administer("POST", "/cluster/members", service)
            #expect(another.status == 200)
            #expect(
                operations(gateway) == [
                    .add(
                        MemberAddition(
                            number: 65535, peerAddress: "[fd00::4]:65535", url: "https://[fd00::4]", promote: false)),
                    .add(MemberAddition(number: 5, peerAddress: "redoubt_5:1", url: "https://a-b.c")),
                ])
        }
    }

    @Test("A member is removed")
    func remove() async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.request("DELETE", "/cluster/members/3")
            #expect(response.status == 200)
            #expect(try response.json()["voters"] as? [Int] == [1, 2, 3])
            #expect(operations(gateway) == [.remove(number: 3)])
        }
    }

    @Test("A member is replaced, by another number or its own")
    func replace() async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.administer(
                "POST", "/cluster/replace", #"{"number":3,"by":\#(Self.node4JSON)}"#)
            #expect(response.status == 200)
            #expect(operations(gateway) == [.replace(number: 3, by: Self.node4)])
        }
    }

    @Test(
        "The leadership is handed over, to a member of choice or any",
        arguments: [(#"{"target":3}"#, 3), ("{}", nil), (#"{"target":null}"#, nil), ("", nil)] as [(String, UInt64?)])
    func transfer(body: String, target: UInt64?) async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.administer("POST", "/cluster/leader", body)
            #expect(response.status == 200)
            #expect(response.text == #"{"from":1,"pause_ms":3.25,"term":8,"to":\#(target ?? 2)}"#)
            #expect(operations(gateway) == [.transfer(to: target)])
        }
    }

    @Test("An upgrade is finished in the name of the token's subject")
    func finishUpgrade() async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.request("POST", "/cluster/upgrade/finish")
            #expect(response.status == 200)
            #expect(response.text == #"{"from":"0.5","index":7,"to":"0.6"}"#)
            guard case .finishUpgrade(let author)? = operations(gateway).first else {
                Issue.record("\(operations(gateway))")
                return
            }
            #expect(!author.isEmpty)
        }
    }

    @Test("The history has a hundred events unless the query sets a limit")
    func history() async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.request("GET", "/cluster/history")
            #expect(response.status == 200)
            let events = try #require(try response.json()["events"] as? [[String: Any]])
            #expect(events.map { $0["kind"] as? String } == ["leader", "membership"])
            #expect(events[0]["time"] as? String == "2025-11-22T13:45:00.250000Z")
            #expect(events[0]["index"] == nil)
            #expect(events[1]["index"] as? Int == 12)
            #expect(events[1]["detail"] as? String == "node 4 was added")
            let longest = try await gateway.request("GET", "/cluster/history?limit=1000")
            #expect(longest.status == 200)
            #expect(gateway.backend.calls == [.history(limit: 100), .history(limit: 1000)])
        }
    }

    @Test("Maintenance is begun and ended", arguments: [true, false])
    func maintenance(isOn: Bool) async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.administer("PUT", "/cluster/maintenance", #"{"enabled":\#(isOn)}"#)
            #expect(response.status == 200)
            #expect(response.text == #"{"maintenance":\#(isOn)}"#)
            #expect(operations(gateway) == [.maintenance(isOn)])
        }
    }

    @Test(
        "Each conflict is a 409 or 412 with a name of its own and words that say what to do",
        arguments: ConflictCode.allCases)
    func conflicts(code: ConflictCode) async throws {
        try await TestGateway.run { gateway in
            let failure = BackendError.conflict(code: code, detail: "node 4 lacks 3012 entries")
            gateway.backend.state.withLock { $0.failure = failure }
            let response = try await gateway.administer("POST", "/cluster/members", Self.node4JSON)
            #expect(response.status == (code == .preconditionFailed ? 412 : 409))
            #expect(response.headers["retry-after"] == nil)
            let problem = try response.problem(code.rawValue)
            #expect(problem["title"] as? String == code.title)
            #expect(problem["detail"] as? String == "node 4 lacks 3012 entries; \(code.advice)")
        }
    }

    @Test("The description of the API names every conflict")
    func conflictsAreDescribed() async throws {
        try await TestGateway.run { gateway in
            let text = try await gateway.request("GET", "/openapi.yaml").text
            for code in ConflictCode.allCases { #expect(text.contains(code.rawValue)) }
        }
    }

    @Test("Without a leader every request is a 503 with the time to ask again")
    func unavailable() async throws {
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock {
                $0.failure = .unavailable(reason: "no leader is known", retryAfterSeconds: 2)
            }
            for (method, path, body) in Self.requests {
                let response = try await gateway.administer(method, path, body)
                #expect(response.status == 503)
                #expect(response.headers["retry-after"] == "2")
                #expect(try response.problem("unavailable")["detail"] as? String == "no leader is known")
            }
        }
    }

    @Test("An unknown outcome is reported as such, with the place to look")
    func outcomeUnknown() async throws {
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock { $0.failure = .deadlineExceeded }
            let response = try await gateway.administer("POST", "/cluster/leader", "")
            #expect(response.status == 503)
            let detail = try response.problem("outcome-unknown")["detail"] as? String
            #expect(detail?.contains("GET /cluster") == true)
            #expect(detail?.contains("unless the request has an Idempotency-Key") == true)
        }
    }

    @Test("A fault that the node finds with a field is a 422 that names it")
    func invalidField() async throws {
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock {
                $0.failure = .invalid([InvalidField(field: "peer_address", reason: "belongs to node 2")])
            }
            let response = try await gateway.administer("POST", "/cluster/members", Self.node4JSON)
            #expect(response.status == 422)
            #expect(try response.faults("invalid-fields") == ["peer_address": "belongs to node 2"])
        }
    }

    /// Nodes of different versions pass them on to each other during an upgrade.
    @Test(
        "The JSON of operations is that of version 0.5.0",
        arguments: [
            (ClusterOperation.remove(number: 3), #"{"remove":{"number":3}}"#),
            (.transfer(to: 2), #"{"transfer":{"to":2}}"#),
            (
                .replace(number: 2, by: MemberAddition(number: 3, peerAddress: "p", url: "u")),
                #"{"replace":{"by":{"number":3,"peer_address":"p","promote":true,"url":"u"},"number":2}}"#
            ),
            (
                .add(MemberAddition(number: 3, peerAddress: "p", url: "u", promote: false)),
                #"{"add":{"_0":{"number":3,"peer_address":"p","promote":false,"url":"u"}}}"#
            ),
        ])
    func operationJSON(operation: ClusterOperation, json: String) throws {
        #expect(String(decoding: try JSONDocument.encode(operation), as: UTF8.self) == json)
        #expect(try JSONDocument.decode(ClusterOperation.self, from: json.utf8) == operation)
    }

    /// One sound request for each route.
    static let requests = [
        ("POST", "/cluster/members", node4JSON), ("DELETE", "/cluster/members/4", ""),
        ("POST", "/cluster/replace", #"{"number":3,"by":\#(node4JSON)}"#), ("POST", "/cluster/leader", ""),
        ("POST", "/cluster/upgrade/finish", ""), ("GET", "/cluster/history", ""),
        ("PUT", "/cluster/maintenance", #"{"enabled":true}"#),
    ]
}

extension TestGateway {
    /// Sends an operator's request with a JSON body; none if it is empty.
    func administer(_ method: String, _ path: String, _ body: String) async throws -> TestResponse {
        try await request(
            method, path, headers: ["Content-Type: application/json"], body: body.isEmpty ? nil : Array(body.utf8))
    }
}
