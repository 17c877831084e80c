import API
import Basics
import Coordinator
import Detection
import Services
import Testing

@Suite("Lists are read and changed over HTTPS", .serialized)
struct ListRouteTests {
    private static let end = "2099-01-01T00:00:00Z"

    private func values(of list: String, at gateway: TestGateway) async throws -> Set<String> {
        Set(try await gateway.column("value", of: "entries", at: "/lists/\(list)"))
    }

    @Test("All lists are shown, and one with its entries, part by part")
    func get() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let body = #"{"kind":"device","description":"stolen","entries":["d-17","ü",9007199254740993]}"#
            try await gateway.send("PUT", "/lists/blocked", body)
            try await gateway.send("PUT", "/lists/empty", #"{"kind":"country"}"#)
            let lists = try await gateway.get("/lists").objects("lists")
            #expect(lists.map { $0["kind"] as? String } == ["device", "country"])
            #expect(lists.map { $0["description"] as? String } == ["stolen", ""])
            #expect(lists.map { $0["entries"] as? Int } == [3, 0])
            let all = try await gateway.column("value", of: "entries", at: "/lists/blocked")
            #expect(Set(all) == ["d-17", "ü", "9007199254740993"])
            let page = try await gateway.get("/lists/blocked?offset=1&limit=1")
            #expect(try page.objects("entries").map { $0["value"] as? String } == [all[1]])
            #expect(page["next_offset"] as? Int == 2)
            #expect(try await gateway.request("GET", "/lists/none").status == 404)
            #expect(try await gateway.request("GET", "/lists/blocked?offset=-1").status == 422)
            #expect(try await gateway.request("GET", "/lists/blocked?limit=1001").status == 422)

            try await gateway.send("PUT", "/lists/blocked", #"{"kind":"device","entries":["d-18"]}"#)
            #expect(try await values(of: "blocked", at: gateway) == ["d-18"])
        }
    }

    @Test("The lists that have a value are shown with its entry")
    func find() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/lists/devices", #"{"kind":"device","entries":["a+b"]}"#)
            try await gateway.send("PUT", "/lists/users", #"{"kind":"user","entries":["a+b"]}"#)
            #expect(try await gateway.column("name", of: "lists", at: "/lists?contains=a%2Bb") == ["devices", "users"])
            let found = try await gateway.get("/lists?contains=a%2Bb&kind=device").objects("lists")
            #expect(try found.map { try $0.object("entry")["value"] as? String } == ["a+b"])
            for query in ["contains=", "kind=planet", "contains=\(String(repeating: "a", count: 257))"] {
                #expect(try await gateway.request("GET", "/lists?\(query)").status == 422, "\(query)")
            }
        }
    }

    @Test("Entries are added with a reason and an end, which can be taken away again")
    func details() async throws {
        let never = #"{"entries":["a"],"until":"never"}"#
        let steps: [(method: String, path: String, body: String, reason: String?, until: String?)] = [
            ("PUT", "/lists/l", #"{"kind":"device","entries":["a"],"until":"\#(Self.end)"}"#, nil, Self.end),
            ("POST", "/lists/l/entries", never, nil, nil),
            (
                "POST", "/lists/l/entries", #"{"entries":["a"],"reason":"stolen","until":"\#(Self.end)"}"#, "stolen",
                Self.end
            ),
            ("POST", "/lists/l/entries", #"{"entries":["a"],"reason":null,"until":null}"#, "stolen", Self.end),
        ]
        try await TestGateway.run(on: .own) { gateway in
            for step in steps {
                try await gateway.send(step.method, step.path, step.body)
                let entry = try #require(try await gateway.get("/lists/l").objects("entries").first)
                #expect(entry["reason"] as? String == step.reason && entry["until"] as? String == step.until, "\(step)")
            }
            let wrong = #"{"entries":["a"],"reason":"","until":"tomorrow"}"#
            let faults = try await gateway.administer("POST", "/lists/l/entries", wrong).faults("invalid-fields")
            #expect(faults.keys.sorted() == ["reason", "until"])
            let removal = try await gateway.administer("POST", "/lists/l/entries/remove", never)
            #expect(try removal.faults("invalid-fields").keys.sorted() == ["until"])
        }
    }

    @Test("Faults of a list are listed by field and place")
    func faults() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let body = #"{"kind":"planet","entries":["d",7.5],"extra":true}"#
            let response = try await gateway.administer("PUT", "/lists/blocked", body)
            #expect(response.status == 422)
            let faults = try response.faults("invalid-fields")
            #expect(faults.keys.sorted() == ["entries[1]", "extra", "kind"])
            let none = try await gateway.administer("POST", "/lists/blocked/entries", #"{"entries":[]}"#)
            #expect(try none.faults("invalid-fields") == ["entries": "must hold 1 to 100000 values"])
        }
    }

    @Test("Entries are added and taken out, some at once or one by its path, and then the list")
    func entries() async throws {
        let steps: [(method: String, path: String, body: String, left: Set<String>)] = [
            ("POST", "entries", #"{"entries":["a","b","c"]}"#, ["a", "b", "c"]),
            ("DELETE", "entries", #"{"entries":["a"]}"#, ["b", "c"]),
            ("POST", "entries/remove", #"{"entries":["b"]}"#, ["c"]), ("PUT", "entries/a%2Fb", "", ["c", "a/b"]),
            ("PUT", "entries/remove", "", ["c", "a/b", "remove"]), ("DELETE", "entries/c", "", ["a/b", "remove"]),
            // In a path a plus is itself.
            ("PUT", "entries/a+b", "", ["a/b", "remove", "a+b"]),
        ]
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/lists/l", #"{"kind":"device"}"#)
            for step in steps {
                try await gateway.send(step.method, "/lists/l/" + step.path, step.body)
                #expect(try await values(of: "l", at: gateway) == step.left, "\(step)")
            }
            #expect(try await gateway.request("DELETE", "/lists/l").status == 200)
            #expect(try await gateway.request("DELETE", "/lists/l").status == 404)
        }
    }
}
