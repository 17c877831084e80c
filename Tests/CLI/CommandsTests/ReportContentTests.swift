import Basics
import ClientCommands
import TestSupport
import Testing

@Suite struct `A report` {
    @Test func `keeps numbers, states and causes of a document`() throws {
        let body = #"{"term":17,"on":true,"new":["ada"],"db":{"state":"unknown","detail":"ada: Connection refused"}}"#
        let text = String(decoding: try ReportContent.document(Array(body.utf8), isRedacted: false), as: UTF8.self)
        #expect(!text.contains("ada"))
        for part in ["17", "true", "unknown", "(withheld: connection refused)"] { #expect(text.contains(part)) }
    }

    @Test(arguments: [
        ("node started", "node started"), ("Kafka: user ada is unknown", "Kafka: (withheld)"),
        ("connected to peer n2 at db:7100, channel bulk", "connected to peer n2 at (withheld)"),
        (
            "refused a connection from 192.0.2.1:80: bad certificate",
            "refused a connection from (withheld: certificate)"
        ),
    ])
    func `cuts a message at its first value`(message: String, shown: String) {
        #expect(Redaction.message(message, hasDetails: false) == shown)
    }

    @Test(arguments: seeds(20) as [UInt64]) func `withholds a label, whatever it has`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let pieces = ["ada", "\\\"", "\\\\", "\\n", "\r", ",le=", "}", "{", " ", "\u{301}", "é"]
        func line(_ name: String) -> [UInt8] { Array("used{le=\"1\",subject=\"\(name)\",use=\"peer\"} 3\n".utf8) }
        let name = (0..<8).map { _ in pieces[random.next(below: pieces.count)] }.joined()
        #expect(ReportContent.metrics(line(name) + line("bob")) == line("withheld-1") + line("withheld-2"))
    }
}
