import API
import Gateway
import Security
import Testing

@Suite("A supervisor previews files of labels and sees the state of backups", .serialized)
struct SupervisionRouteTests {
    private static let id = "txn_01M81SQC8H8X8K5QQMCF2Z6QTR"

    private func preview(_ text: String, _ query: String, at gateway: TestGateway) async throws -> TestResponse {
        let packed = try await runProgram(["gzip"], input: Array(text.utf8)).output
        return try await gateway.request(
            "POST", "/labels/preview" + query, headers: ["Content-Type: application/octet-stream"], body: packed)
    }

    @Test("A preview has each row under its line, and stores nothing")
    func rows() async throws {
        try await TestGateway.run(on: .untouched) { gateway in
            let text = "Order;label;labelled_at\n\(Self.id);;03/04/2025 12:00\n\nA-7;0;\nA-8;perhaps;\n"
            let query = "?label=fraud&column=Order&date_order=day-first&time_zone=%2B02:00"
            let response = try await preview(text, query, at: gateway)
            let rows = try JSONDocument.decode(LabelPreview.self, from: response.text.utf8).rows
            try #require(rows.map(\.line) == [2, 4, 5])
            #expect(rows.map(\.transactionID) == [Self.id, nil, nil])
            #expect(rows.map(\.label) == ["fraud", "legitimate", nil])
            #expect(rows[0].labelledAt?.hasPrefix("2025-04-03T10:00:00") == true)
            #expect(rows[1].reference == "A-7")
            #expect(rows[2].errors?.count == 1)
        }
    }

    @Test("A file that is too large after unpacking, too long or no table is refused with the cause")
    func refusals() async throws {
        let wide = "a,1,\(String(repeating: "x", count: 1 << 16))\n"
        try await TestGateway.run { gateway in
            for (text, cause) in [
                ("reference,label,note\n" + String(repeating: wide, count: 130), "larger than"),
                ("reference,label\n" + String(repeating: "a,1\n", count: 10_001), "more than 10000 rows"),
                ("reference\na\n", "no column for label"), ("%PDF-1.7", "PDF"),
            ] {
                let response = try await preview(text, "", at: gateway)
                #expect(response.status == 422 && response.text.contains(cause), "\(cause)")
            }
        }
    }

    @Test("Only operators see where backups go")
    func backups() async throws {
        try await TestGateway.run { gateway in
            for role in [AccessRole.supervisor, .operator] {
                let response = try await gateway.request("GET", "/cluster/backup", token: .roles([role]))
                #expect(response.status == 200)
                #expect(response.text.contains("/mnt/backups") == (role == .operator))
            }
        }
    }
}
