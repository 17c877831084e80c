import API
import Basics
import ClientCommands
import PaymentTables
import Tables

/// The lines of one request to `POST /import`.
struct ImportBatch: Sendable {
    var body: [UInt8] = []
    var lines = 0
    /// Where its first payment comes from; nil if it has only labels.
    var place: String?
    /// The lines of payments whose ids come from their rows, from 0.
    var derived: [Int] = []

    static func warning(taken reference: String) -> String {
        "the cluster has the reference '\(reference.shown)' for another payment, which later labels with it will reach. "
            + "This row is imported without it"
    }

    /// The body without the references that other payments have; nil if there are none.
    func withoutTakenReferences(ask: ([UInt8]) async throws -> ImportMatches) async throws -> [UInt8]? {
        var lines = body.split(separator: UInt8(ascii: "\n"))
        var (questions, references) = ([UInt8](), [String]())
        for line in derived {
            let members = try lines[line].withUnsafeBytes { try JSONRows.members(of: $0) }
            var json = JSONWriter()
            json.object { json in
                json.name("transaction_ids")
                json.array([members[0].text]) { $0.string($1) }
                for member in members
                where ["reference", "occurred_at", "user_id", "amount", "currency", "kind"].contains(member.name) {
                    json.name(dynamic: member.name)
                    json.string(member.text)
                }
            }
            questions += json.bytes + [UInt8(ascii: "\n")]
            references.append(members.first { $0.name == "reference" }?.text ?? "")
        }
        guard !derived.isEmpty else { return nil }
        var warnings = RowRemarks()
        for number in try await ask(questions).takenReferences where derived.indices.contains(number - 1) {
            var member = JSONWriter()
            member.field("reference", references[number - 1])
            lines[derived[number - 1]].replace(member.bytes + ",".utf8, with: [], maxReplacements: 1)
            warnings.add(Self.warning(taken: references[number - 1]), at: "from \(place ?? "") on")
        }
        for line in warnings.lines { StandardError.line("Warning: " + line) }
        return warnings.count > 0 ? Array(lines.joined(separator: "\n".utf8)) : nil
    }
}
