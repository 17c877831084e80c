import Testing

@Suite("Links between customers are shown over HTTPS", .serialized)
struct LinkRouteTests {
    @Test("They begin with a customer, a device or an address")
    func show() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let origin = ["user_id": "ada", "device_id": "d-1", "ip": "192.0.2.7"]
            try await gateway.pay(origin)
            let fraud = try await gateway.pay(origin)
            try await gateway.send("POST", "/transactions/\(fraud)/label", #"{"label":"fraud"}"#)
            for (query, kind, id) in [
                ("user_id", "user", "ada"), ("device_id", "device", "d-1"), ("ip", "address", "192.0.2.7"),
            ] {
                let answer = try await gateway.get("/links?\(query)=\(id)")
                let nodes = try answer.objects("nodes")
                #expect(nodes[0]["kind"] as? String == kind && nodes[0]["id"] as? String == id)
                #expect(Set(nodes.map { $0["id"] as? String }) == ["ada", "d-1", "192.0.2.7"])
                #expect(nodes[0]["payments"] as? Int == 2 && nodes[0]["shared_by_many"] as? Bool == false)
                #expect(nodes[0]["known_frauds"] as? Int == 1)
                #expect(try answer.objects("links").map { $0["payments"] as? Int } == [2, 2])
                #expect(answer["complete"] as? Bool == true)
            }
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
