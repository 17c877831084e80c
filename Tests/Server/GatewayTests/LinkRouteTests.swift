import Testing

@Suite("Links between customers are shown over HTTPS", .serialized)
struct LinkRouteTests {
    @Test(
        "They begin with a customer, a device or an address",
        arguments: [
            ("user_id=ada", "user", "ada"), ("device_id=d-1", "device", "d-1"), ("ip=10.0.0.7", "address", "10.0.0.7"),
        ])
    func show(query: String, kind: String, id: String) async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("GET", "/links?" + query).json()
            let nodes = try #require(answer["nodes"] as? [[String: Any]])
            #expect(nodes[0]["kind"] as? String == kind)
            #expect(nodes[0]["id"] as? String == id)
            #expect(nodes[0]["payments"] as? Int == 9)
            #expect(nodes[0]["known_frauds"] as? Int == 1)
            #expect(nodes[1]["shared_by_many"] as? Bool == true)
            #expect(answer["links"] as? [[String: Int]] == [["from": 0, "to": 1, "payments": 7]])
            #expect(answer["complete"] as? Bool == false)
        }
    }

    @Test("Anything else is refused", arguments: ["", "?user_id=ada&device_id=d-1", "?ip=somewhere", "?user_id="])
    func refuse(query: String) async throws {
        try await TestGateway.run { gateway in
            let answer = try await gateway.request("GET", "/links" + query)
            #expect(answer.status == 422)
        }
    }
}
