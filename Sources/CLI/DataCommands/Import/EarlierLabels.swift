import API
import Basics
import Ledger

/// Labels that meet no row of their import. The cluster is asked whether it has their payments.
struct EarlierLabels {
    struct Named {
        /// An id of the cluster, or a reference.
        let name: String
        let labels: [StagedLabel]
    }

    private static let linesPerRequest = 2_000

    private var waiting: [Named] = []

    var isFull: Bool { waiting.count == Self.linesPerRequest }

    mutating func add(_ named: Named) { waiting.append(named) }

    func sorted(ask: AttemptMatcher.Ask) async throws -> (known: [Named], unknown: [Named]) {
        guard !waiting.isEmpty else { return ([], []) }
        let answer = try await ask(waiting.flatMap(Self.question))
        let lines = Set(answer.takenReferences + answer.known.map(\.line))
        let numbered = zip(1..., waiting)
        return (numbered.filter { lines.contains($0.0) }.map(\.1), numbered.filter { !lines.contains($0.0) }.map(\.1))
    }

    private static func question(_ named: Named) -> [UInt8] {
        var json = JSONWriter()
        json.object { json in
            if TransactionID(named.name) == nil {
                json.field("reference", named.name)
            } else {
                json.name("transaction_ids")
                json.array([named.name]) { $0.string($1) }
            }
            json.field("occurred_at", RFC3339.text(0))
        }
        return json.bytes + [UInt8(ascii: "\n")]
    }
}
