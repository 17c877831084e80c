import Gateway
import Node
import Testing

@Suite struct `The section about limits per client` {
    private func load(_ section: String) throws -> ClientLimits? {
        try NodeConfiguration(file: "node.yaml", yaml: leastConfiguration + section).clientLimits
    }

    @Test func `is read with all its keys, and may be left out`() throws {
        #expect(try load("") == nil)
        #expect(try load("client_limits: { per_second: unlimited }") == ClientLimits())
        #expect(
            try load("client_limits: { per_second: 50, burst_seconds: 3, subjects: { a.b@c: 7, till: unlimited } }")
                == ClientLimits(perSecond: 50, subjects: ["a.b@c": 7, "till": nil], burstSeconds: 3))
    }

    @Test(arguments: [
        ("per_second: 0", "per_second"), ("burst_seconds: 0", "burst_seconds"), ("rate: 5", "rate"),
        ("subjects: { till: many }", "subjects.till"), ("subjects: { till: }", "subjects.till"),
    ]) func `names the key that is wrong`(section: String, key: String) {
        let error = #expect(throws: ConfigurationError.self) { try load("client_limits: { \(section) }") }
        #expect(error?.key == "client_limits.\(key)")
    }
}
