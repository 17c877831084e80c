import Coordinator
import Foundation
import Gateway
import Ledger
import LedgerStore
import NodeFixture
import Services
import Synchronization
import Testing

@Suite("Requests are understood in the forms that HTTP libraries send", .serialized)
struct RequestFormTests {
    private static let json = "Content-Type: application/json"
    private static let lines = "Content-Type: application/x-ndjson"

    private static func gzip(_ bytes: [UInt8]) async throws -> [UInt8] {
        try await runProgram(["gzip", "-c"], input: bytes).output
    }

    /// RFC 1951, in blocks that are not compressed.
    private static func deflate(_ bytes: [UInt8]) -> [UInt8] {
        let count = UInt16(bytes.count)
        return [1, UInt8(count & 0xFF), UInt8(count >> 8), UInt8(~count & 0xFF), UInt8(~count >> 8)] + bytes
    }

    /// RFC 1950: the same with a header and a checksum.
    private static func zlib(_ bytes: [UInt8]) -> [UInt8] {
        let (low, high) = bytes.reduce((1, 0)) { sums, byte in
            let low = (sums.0 + Int(byte)) % 65_521
            return (low, (sums.1 + low) % 65_521)
        }
        return [0x78, 0x01] + deflate(bytes) + [high >> 8, high & 0xFF, low >> 8, low & 0xFF].map { UInt8($0) }
    }

    // MARK: Bodies

    @Test("A compressed body is taken on routes of every kind")
    func compressedBodies() async throws {
        let payment = Array(TestGateway.document().utf8)
        let batch = Array(repeating: payment + [0x0A], count: 1000).flatMap { $0 }
        let bodies = [
            ("gzip", try await Self.gzip(payment)), ("X-GZIP", try await Self.gzip(payment)),
            ("deflate", Self.zlib(payment)), ("deflate", Self.deflate(payment)), ("identity", payment),
            // A common mistake.
            ("UTF-8", payment),
        ]
        let zippedBatch = try await Self.gzip(batch)
        let zippedParts = try await Self.gzip(payment + [0x0A]) + Self.gzip(payment)
        let zippedList = try await Self.gzip(Array(#"{"entries":["a"]}"#.utf8))
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.send("PUT", "/lists/l", #"{"kind":"device"}"#)
            for (coding, body) in bodies {
                let response = try await gateway.request(
                    "POST", "/transactions", headers: [Self.json, "Content-Encoding: \(coding)"], body: body)
                #expect(response.status == 202, "\(coding)")
            }
            for (body, accepted) in [(zippedBatch, 1000), (zippedParts, 2)] {
                let response = try await gateway.request(
                    "POST", "/transactions/batch", headers: [Self.lines, "Content-Encoding: gzip"], body: body)
                #expect(try response.json()["accepted"] as? Int == accepted)
            }
            let list = try await gateway.request(
                "POST", "/lists/l/entries", headers: [Self.json, "Content-Encoding: gzip"], body: zippedList)
            #expect(list.status == 200)
            #expect(try await gateway.column("value", of: "entries", at: "/lists/l") == ["a"])
        }
    }

    @Test("A body's limit counts after decompression, of which no more is done than that")
    func bombs() async throws {
        let bomb = try await runProgram(["bash", "-c", "head -c 50000000 /dev/zero | tr '\\0' ' ' | gzip -c"]).output
        #expect(bomb.count < 60_000)
        let full = try await Self.gzip(Array(repeating: 0x20, count: 65_536))
        try await TestGateway.run { gateway in
            for (path, type) in [("/transactions", Self.json), ("/transactions/batch", Self.lines)] {
                let response = try await gateway.request(
                    "POST", path, headers: [type, "Content-Encoding: gzip"], body: bomb)
                #expect(response.status == 413)
                _ = try response.problem("too-large")
            }
            // Blank, and not too large.
            let response = try await gateway.request(
                "POST", "/transactions", headers: [Self.json, "Content-Encoding: gzip"], body: full)
            #expect(response.status == 400)
        }
    }

    @Test("Another coding is a 415 that says which are taken; a damaged body is a 400")
    func refusedBodies() async throws {
        let payment = Array(TestGateway.document().utf8)
        let zipped = try await Self.gzip(payment)
        try await TestGateway.run { gateway in
            for coding in ["br", "zstd", "gzip, gzip"] {
                let response = try await gateway.request(
                    "POST", "/transactions", headers: [Self.json, "Content-Encoding: \(coding)"], body: payment)
                #expect(response.status == 415)
                #expect(response.headers["accept-encoding"] == "gzip, deflate")
                _ = try response.problem("unsupported-content-encoding")
            }
            for body in [payment, Array(zipped.dropLast(9)), zipped + [1, 2, 3]] {
                let response = try await gateway.request(
                    "POST", "/transactions", headers: [Self.json, "Content-Encoding: gzip"], body: body)
                #expect(response.status == 400)
                _ = try response.problem("malformed-document")
            }
            #expect(gateway.backend.submissions.isEmpty)
        }
    }

    @Test("A byte-order mark before a text is no part of it")
    func byteOrderMarks() async throws {
        let mark = "\u{FEFF}"
        let payment = TestGateway.document()
        let label = #"{"transaction_id":"txn_01M81SQC8H8X8K5QQMCF2Z6QTR","label":"fraud"}"#
        try await TestGateway.run(on: .own) { gateway in
            #expect(try await gateway.post(mark + payment).status == 202)
            #expect(try await gateway.postBatch(mark + "\r\n" + payment + "\r\n" + payment).status == 202)
            try await gateway.pay(["transaction_id": "txn_01M81SQC8H8X8K5QQMCF2Z6QTR"])
            let labels = try await gateway.request(
                "POST", "/labels", headers: [Self.lines], body: Array((mark + label).utf8))
            #expect(try labels.json()["accepted"] as? Int == 1)
            try await gateway.removeRules()
            let rules = try await gateway.request(
                "PUT", "/rules", headers: ["Content-Type: application/yaml"], body: Array((mark + "rules: []\n").utf8))
            #expect(rules.status == 200)
            #expect(try await gateway.get("/rules")["rules"] as? String == "rules: []\n")
        }
    }

    // MARK: Queries and fields

    @Test("A plus in a query is a space; in the offset of a time it may stay")
    func plus() async throws {
        try await TestGateway.run { gateway in
            let payment = ["user_id": "ada lovelace", "merchant": "A+B Shop", "occurred_at": "2026-01-01T01:00:00Z"]
            let id = try await gateway.pay(payment)
            for plus in ["+", "%2B", "%2b"] {
                let times = "from=2026-01-01T02:00:00\(plus)01:00&to=2026-01-01T03:30:01\(plus)02:30"
                let target = "/transactions?user_id=ada+lovelace&merchant=A%2BB+Shop&\(times)"
                #expect(try await gateway.column("transaction_id", of: "transactions", at: target) == [id])
            }
        }
    }

    @Test(
        "Prefer is a list over several lines, in any spelling of RFC 7240",
        arguments: [
            (["respond-async", "wait"], true, 5_000), (["respond-async, wait=7"], true, 7_000),
            (["Wait = \"8\" ; x=1"], true, 8_000), (["wait=3", "wait=9"], true, 3_000),
            (["wait=9999999"], true, 30_000),
            (["wait="], true, 5_000), (["note=\"a, wait=3\""], false, 5_000), (["handling=lenient"], false, 5_000),
        ])
    func preferences(fields: [String], waits: Bool, milliseconds: Int) async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.post(TestGateway.document(), headers: fields.map { "Prefer: " + $0 })
            #expect(response.status == (waits ? 200 : 202))
            #expect(response.headers["preference-applied"] == (waits ? "wait" : nil))
            #expect(gateway.backend.submissions.map(\.deadlineMilliseconds) == [milliseconds])
        }
    }

    @Test("The quotes of an Idempotency-Key are part of it")
    func quotedKeys() async throws {
        try await TestGateway.run(on: .own) { gateway in
            for key in ["k", "\"k\""] {
                _ = try await gateway.post(TestGateway.document(), headers: ["Idempotency-Key: \(key)"])
            }
            #expect(gateway.backend.submissions.map(\.idempotencyKey) == ["k", "\"k\""])
        }
    }

    @Test("Only requests that are safe to repeat are asked for a repetition after an unknown outcome")
    func unknownOutcomes() async throws {
        let own = TestGateway.document(["transaction_id": #""txn_01M81SQC8H8X8K5QQMCF2Z6QTR""#])
        let plain = TestGateway.document()
        try await TestGateway.run(on: .own) { gateway in
            gateway.backend.state.withLock { $0.failure = .deadlineExceeded }
            func check(_ response: TestResponse, isRepeatable: Bool) throws {
                #expect(response.status == (isRepeatable ? 503 : 504))
                #expect((response.headers["retry-after"] != nil) == isRepeatable)
                _ = try response.problem("outcome-unknown")
            }
            try check(try await gateway.post(plain), isRepeatable: false)
            try check(try await gateway.post(plain, headers: ["Idempotency-Key: k"]), isRepeatable: true)
            try check(try await gateway.post(own), isRepeatable: true)
            try check(try await gateway.postBatch(own + "\n" + plain), isRepeatable: false)
            try check(try await gateway.postBatch(own), isRepeatable: true)
        }
    }

    @Test(
        "The same holds for changes",
        arguments: [
            ("/rules/rollback", [], false), ("/models/rollback", [], false),
            ("/models/rollback", ["If-Match: *"], true), ("/models/{shadow}/activate", [], true),
        ] as [(String, [String], Bool)])
    func unknownOutcomesOfChanges(path: String, headers: [String], isRepeatable: Bool) async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.alertOnLargePayments()
            let shadow = try await gateway.activateAndShadowModels().shadow
            gateway.node.loseProposals()
            let response = try await gateway.request("POST", path.replacing("{shadow}", with: shadow), headers: headers)
            #expect(response.status == (isRepeatable ? 503 : 504))
            _ = try response.problem("outcome-unknown")
        }
    }
}
