import Testing

@Suite struct `The API of the last release` {
    private let released: String

    init() throws { released = try Release.last.text("openapi.yaml") }

    @Test func `is there, down to the last field`() throws {
        let today = try #require(Repository.files(in: "Sources").first { $0.hasSuffix("/openapi.yaml") })
        let comparison = try APIComparison(
            from: released, to: Repository.text(today), without: Removal.entries(of: "openapi.yaml"))
        for loss in comparison.losses { Issue.record("\(loss)") }
    }

    /// A comparison that overlooks something would let it go.
    @Test func `is missed where something goes`() throws {
        var changed = released
        let changes = [
            ("  /rules/history:", "  /rules/past:", "/rules/history is gone"),
            ("operationId: getLists", "operationId: lists", "GET /lists: has another operationId"),
            ("security: [], responses", "responses", "GET /health/live: needs a token"),
            ("name: decision\n          in: query", "name: verdict\n          in: query", "query decision is gone"),
            ("- name: If-Match\n", "- name: If-Match\n          required: true\n", "header If-Match is required"),
            ("\"202\":\n          description: It has begun", "\"201\":\n          description: Begun", "202 is gone"),
            ("merchant: { type: [string, \"null\"], minLength: 1", "shop: { type: string", "body.merchant is gone"),
            ("required: [url]", "required: [url, secret]", "body must have secret"),
            ("type: [string, integer, \"null\"]", "type: [string, \"null\"]", "body.user_id has another type"),
            ("mean_amount_eur: { type: number", "mean_amount_eur: { type: string", "mean_amount_eur has another type"),
            ("required: [a, b, difference]", "required: [a, b]", "GET /models/compare: 200 may lack a field"),
            ("{ enum: [assign, confirm, dismiss, note] }", "{ enum: [assign, note] }", "body.action has fewer values"),
            ("maxItems: 10000", "maxItems: 100", "body.entries has a narrower maxItems"),
            ("maximum: 1000, default: 100", "maximum: 1000, default: 50", "query limit has another default"),
            ("Retry-After: {", "Retry: {", "the header Retry-After is gone"),
            ("{ type: number, minimum: 0 }", "{ type: boolean }", "body.amount has lost its form 2"),
            ("  reviews:\n", "  review:\n", "GET /alerts/{id}: 200.reviews is gone"),
        ]
        for (text, other, _) in changes {
            #expect(changed.contains(text), "\(text)")
            changed.replace(text, with: other)
        }
        let losses = try APIComparison(from: released, to: changed).losses
        for (_, _, loss) in changes { #expect(losses.contains { $0.contains(loss) }, "\(loss)") }
    }

    @Test func `may lose only what is declared`() throws {
        let changed = released.replacing("  reviews:\n", with: "  review:\n")
            .replacing("  /rules/history:", with: "  /rules/past:")
        let declared: Set = ["paths /rules/history", "paths /nowhere"]
        let losses = try APIComparison(from: released, to: changed, without: declared).losses
        #expect(!losses.contains("/rules/history is gone"))
        #expect(losses.contains("GET /alerts/{id}: 200.reviews is gone"))
        #expect(losses.contains("paths /nowhere was never there"))
    }

    @Test func `may get more`() throws {
        let more = released.replacing("  /rules/history:", with: "  /rules/new: {}\n  /rules/history:")
            .replacing("maxItems: 10000", with: "maxItems: 20000")
            .replacing("required: [a, b, difference]", with: "required: [a, b, difference, c]")
            .replacing("enum: [assign, confirm, dismiss, note]", with: "enum: [assign, confirm, dismiss, note, wait]")
        #expect(try APIComparison(from: released, to: more).losses == [])
    }
}
