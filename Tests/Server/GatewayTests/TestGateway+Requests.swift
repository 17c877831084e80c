import Testing

/// Requests that must succeed, with which tests set a node up and look at it.
extension TestGateway {
    /// No node has it.
    static let unknownID = "txn_01M81SQC8H8X8K5QQMCF2Z6QTS"

    /// Returns the payment's id. The values of `changes` are texts, not JSON.
    @discardableResult
    func pay(_ changes: [String: String] = [:]) async throws -> String {
        let response = try await post(Self.document(changes.mapValues { "\"\($0)\"" }))
        try #require(response.status == 202, "\(response.text)")
        return try #require(try response.json()["transaction_id"] as? String)
    }

    func get(_ target: String) async throws -> [String: Any] { try await send("GET", target) }

    @discardableResult
    func send(_ method: String, _ target: String, _ body: String = "") async throws -> [String: Any] {
        let response = try await administer(method, target, body)
        try #require(200..<300 ~= response.status, "\(method) \(target): \(response.text)")
        return try response.json()
    }

    /// One member of each object in an answer's array.
    func column(_ member: String, of array: String, at target: String) async throws -> [String] {
        try await get(target).objects(array).map { try #require($0[member] as? String) }
    }

    /// Without the standard rules, a test can put a text without rules and needs no confirmation.
    func removeRules() async throws {
        let response = try await request(
            "PUT", "/rules", headers: ["Content-Type: application/yaml", "Redoubt-Confirm: true"],
            body: Array("rules: []".utf8))
        try #require(response.status == 200, "\(response.text)")
    }

    /// Payments above 100 EUR are reviewed from now on, and those above 1,000 EUR blocked.
    func alertOnLargePayments() async throws {
        let rules =
            "rules: [{id: large, when: amount > 100 EUR, decision: review, points: 0.5}, "
            + "{id: huge, when: amount > 1000 EUR, decision: block, points: 0.9}]"
        try await send("PUT", "/rules", #"{"rules":"\#(rules)"}"#)
    }
}

extension [String: Any] {
    func object(_ name: String) throws -> [String: Any] { try #require(self[name] as? [String: Any], "\(name)") }
    func objects(_ name: String) throws -> [[String: Any]] { try #require(self[name] as? [[String: Any]], "\(name)") }
}
