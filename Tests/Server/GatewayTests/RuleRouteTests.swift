import API
import Coordinator
import Detection
import Foundation
import NodeFixture
import Postgres
import Security
import Services
import TestSupport
import Testing

@Suite("Rules are read, changed and tried over HTTPS", .serialized)
struct RuleRouteTests {
    private static let rules = "rules: [{id: any, when: amount > 1 EUR, points: 0.1}]\n"

    private func put(
        _ gateway: TestGateway, _ body: String, type: String = "application/yaml", query: String = "",
        headers: [String] = []
    ) async throws -> TestResponse {
        try await gateway.request(
            "PUT", "/rules" + query, headers: ["Content-Type: \(type)"] + headers, body: Array(body.utf8))
    }

    @Test("Rules are put as YAML or within JSON, and shown with their text, version, comment, author and hits")
    func putAndGet() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let wrapped = try await put(
                gateway, #"{"rules":"rules: []\n","comment":"more"}"#, type: "application/json",
                headers: ["If-Match: *", "Redoubt-Confirm: true"])
            let first = try #require(wrapped.headers["etag"])
            #expect(try await gateway.get("/rules")["comment"] as? String == "more")
            let plain = try await put(gateway, Self.rules, query: "?comment=a%20word", headers: ["If-Match: \(first)"])
            let version = try #require(try plain.json()["version"] as? Int)
            #expect(plain.headers["etag"] == "\"\(version)\"")
            try await gateway.pay()

            let response = try await gateway.request("GET", "/rules")
            #expect(response.headers["etag"] == plain.headers["etag"])
            let answer = try response.json()
            #expect(answer["version"] as? Int == version)
            #expect(["rules", "comment", "author"].map { answer[$0] as? String } == [Self.rules, "a word", "tester"])
            #expect(try answer.objects("hits").map { $0["hits"] as? Int } == [1])

            // Another operator has changed them meanwhile.
            let late = try await put(gateway, "rules: []\n", headers: ["If-Match: \(first)"])
            #expect(late.status == 412)
            _ = try late.problem("precondition-failed")
        }
    }

    @Test("A client that asks for YAML gets the text alone")
    func yaml() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let response = try await gateway.request("GET", "/rules", headers: ["Accept: application/yaml"])
            #expect(response.headers["content-type"] == "application/yaml")
            #expect(RuleCopy(written: response.text) == RuleCopy(of: RuleProgram.standardText, version: 0))
        }
    }

    @Test("A version that is not there is a 404, and one that is no number a 422")
    func versions() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            #expect(try await gateway.request("GET", "/rules?version=0").status == 200)
            let missing = try await gateway.request("GET", "/rules?version=9")
            #expect(missing.status == 404)
            #expect(try missing.problem("not-found")["detail"] as? String == "there is no rules version 9")
            #expect(try await gateway.request("GET", "/rules?version=x").status == 422)
        }
    }

    @Test("Rules that cannot be used are a 422 with line and column of each fault")
    func invalid() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let response = try await put(
                gateway, "rules:\n- {id: a, when: amont > 1, points: 1}\n- {id: b, when: 1 > huor, points: 1}\n")
            #expect(response.status == 422)
            let problem = try response.problem("invalid-rules")
            let detail = try #require(problem["detail"] as? String)
            #expect(detail.hasPrefix("line 2, column 17: ") && detail.hasSuffix("; and 1 other"), "\(detail)")
            #expect(try problem.objects("errors").map { $0["line"] as? Int } == [2, 3])
            #expect(try problem.objects("errors").map { $0["column"] as? Int } == [17, 21])
        }
    }

    @Test("A body that holds no rules, or is too large, or of another type is refused")
    func bodies() async throws {
        try await TestGateway.run(on: .untouched) { (gateway: TestGateway) async throws -> Void in
            #expect(try await put(gateway, "").status == 400)
            #expect(try await put(gateway, "{}", type: "application/json").status == 422)
            #expect(try await put(gateway, "x", type: "image/png").status == 415)
            #expect(try await put(gateway, String(repeating: "#", count: 600_000)).status == 413)
            #expect(try await put(gateway, Self.rules, headers: ["If-Match: 4"]).status == 422)
        }
    }

    @Test("Rules are validated without being changed")
    func validate() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            func validate(_ text: String) async throws -> TestResponse {
                try await gateway.request(
                    "POST", "/rules/validate", headers: ["Content-Type: application/yaml"], body: Array(text.utf8),
                    token: .roles([.analyst]))
            }
            let good = try await validate(RuleProgram.standardText)
            #expect(good.status == 200)
            #expect(try good.json()["rules"] as? Int == RuleProgram.standard.rules.count)
            let bad = try await validate("version: 2\nrules: 7\n")
            #expect(bad.status == 422)
            let error = try #require((try bad.problem("invalid-rules")["errors"] as? [[String: Any]])?.first)
            #expect(error["line"] as? Int == 2)
        }
    }

    @Test("A check makes an edit first, and returns its text")
    func edit() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            func validate(_ edit: String) async throws -> TestResponse {
                let body = #"{"rules":"rules: [] # none yet","edit":\#(edit)}"#
                return try await gateway.request(
                    "POST", "/rules/validate", headers: ["Content-Type: application/json"], body: Array(body.utf8))
            }
            let good = try await validate(
                #"{"id":"gift","when":"fields.gift","points":"0.2","fields":["gift:boolean"]}"#)
            let text = "fields:\n  gift: boolean\n\nrules: [{id: gift, when: fields.gift, points: 0.2}] # none yet"
            #expect(try good.json()["text"] as? String == text)
            #expect(try await validate(#"{"id":"gift","when":"fields.gift","points":"0.2"}"#).status == 422)
            #expect(try await validate(#"{"id":"gift","when":"true","points":"0.2","fields":["gift"]}"#).status == 422)
            let definitions = try await gateway.get("/rules")["definitions"] as? [[String: String]]
            #expect(definitions?.first?["when"] == "user in list trusted_users")
        }
    }

    @Test("Rules are rolled back, to a version of choice or the one before")
    func rollback() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let texts = (1...3).map { "rules: [] # \($0)\n" }
            for text in texts { _ = try await put(gateway, text, headers: ["Redoubt-Confirm: true"]) }
            for (body, text) in [("", texts[1]), ("{}", texts[0]), (#"{"version":3}"#, texts[2])] {
                try await gateway.send("POST", "/rules/rollback", body)
                #expect(try await gateway.get("/rules")["rules"] as? String == text, "\(body)")
            }
        }
    }

    private func startBacktest(_ query: String, _ body: String = "", at gateway: TestGateway) async throws
        -> TestResponse
    {
        try await gateway.request(
            "POST", "/rules/backtest" + query, headers: ["Content-Type: application/yaml"], body: Array(body.utf8))
    }

    @Test("A backtest takes rules of its own, a version, those that are active, or those that were in effect")
    func backtest() async throws {
        try await TestGateway.run(on: .own) { gateway in
            func blocking(above amount: Int) -> String {
                "rules: [{id: a, when: amount > \(amount) EUR, decision: block}]"
            }
            _ = try await put(gateway, blocking(above: 25))
            _ = try await put(gateway, blocking(above: 35))
            for amount in ["10", "20", "30", "40"] { try await gateway.pay(["amount": amount]) }
            _ = try await put(gateway, blocking(above: 15))
            try await gateway.node.settle()

            let early = "?from=2025-11-22T13:45:00Z&to=2025-11-22T13:45:01Z"
            for (query, body, blocked) in [
                ("", blocking(above: 5), 4), ("", "", 3), ("?version=1", "", 2), ("?version=as-they-were", "", 1),
                (early, "", 0),
            ] {
                let started = try await startBacktest(query, body, at: gateway)
                #expect(started.status == 202)
                let location = try #require(started.headers["location"])
                try await eventually("its end") { try await gateway.get(location)["state"] as? String != "running" }
                let days = try await gateway.get(location).object("report").objects("days")
                let blocks = try days.map { try $0.object("decisions")["block"] as? Int ?? 0 }
                #expect(blocks.reduce(0, +) == blocked, "\(query) \(body)")
            }
            #expect(try await gateway.get("/rules/backtest").objects("backtests").count == 5)
            for (query, body) in [
                ("?version=2", Self.rules), ("?version=x", ""),
                ("?from=2025-11-22T13:45:00Z&to=2025-11-22T13:45:00Z", ""),
            ] {
                #expect(try await startBacktest(query, body, at: gateway).status == 422, "\(query)")
            }
            #expect(try await gateway.request("GET", "/rules/backtest/bt-9").status == 404)
        }
    }

    @Test("A running backtest keeps a second one from starting, until it is cancelled")
    func backtestUnderWay() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.pay()
            try await gateway.node.settle()
            // The backtest waits for this lock.
            let blocker = try PostgresConnection(
                PostgresConfiguration(connectionString: gateway.node.database, applicationName: "tests"))
            try blocker.execute("BEGIN; LOCK transactions")
            let location = try #require(try await startBacktest("", at: gateway).headers["location"])
            let second = try await startBacktest("", at: gateway)
            #expect(second.status == 409)
            _ = try second.problem("backtest-under-way")
            try await gateway.send("DELETE", location)
            try blocker.execute("ROLLBACK")
            try await eventually("its end") { try await gateway.get(location)["state"] as? String != "running" }
            #expect(try await gateway.get(location)["state"] as? String == "cancelled")
        }
    }
}
