import API
import Testing

struct `A document` {
    private func check(_ document: some Codable & Equatable, _ json: String) throws {
        #expect(String(decoding: try JSONDocument.encode(document), as: UTF8.self) == json)
        #expect(try JSONDocument.decode(type(of: document), from: json.utf8) == document)
    }

    @Test func `has names in snake case, abbreviations too`() throws {
        try check(
            StreamOffset(topic: "t", partition: 1, clusterID: "c", nextOffset: 2),
            #"{"cluster_id":"c","next_offset":2,"partition":1,"topic":"t"}"#)
        #expect(
            try JSONDocument.decode(
                UserProfileAnswer.self, from: JSONDocument.encode(UserProfileAnswer(userID: "u", logIndex: 1))
            ).userID == "u")
    }

    @Test func `leaves out what is nil, unless the field is always there`() throws {
        try check(
            WebhookTestAnswer(delivered: false, status: nil, reason: "no", durationMs: 5),
            #"{"delivered":false,"duration_ms":5,"reason":"no","status":null}"#)
        try check(
            HistoryEvent(microseconds: 0, kind: .leader, term: 1, index: nil, detail: ""),
            #"{"detail":"","kind":"leader","term":1,"time":"1970-01-01T00:00:00Z"}"#)
    }

    @Test func `keeps the keys of dictionaries`() throws {
        try check(
            BacktestStatus.Report(
                fingerprint: "", payments: 1, changed: 0, overlap: ["approve": ["a_Key": 1]], rules: [], days: [],
                examples: [], impact: BacktestImpact(days: 1, alertsBefore: 0, alertsAfter: 0, groups: [])),
            #"{"changed":0,"days":[],"examples":[],"fingerprint":"","impact":{"alerts_after":0,"alerts_before":0,"days":1,"groups":[]},"not_tried":[],"overlap":{"approve":{"a_Key":1}},"payments":1,"rules":[]}"#
        )
    }
}
