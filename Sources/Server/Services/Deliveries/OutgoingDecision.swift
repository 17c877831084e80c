import Basics
import Detection
import Ledger
import LedgerStore

/// A decision as `kafka.decisions_topic` gets it. docs/integrate/webhooks.md describes the document.
package struct OutgoingDecision: Sendable {
    package let userKey: UInt64
    /// JSON.
    package let document: [UInt8]

    /// - Parameter reasons: a JSON array.
    init(_ decision: PlacedDecision, reasons: [UInt8], about payment: Transaction) {
        let ruling = decision.ruling
        var json = JSONWriter(capacity: 384 + reasons.count)
        json.object { json in
            json.field("transaction_id", decision.id.description)
            json.field("reference", nullable: payment.reference)
            if let reference = payment.providerReference { json.field("provider_reference", reference) }
            json.field("user_id", nullable: payment[.userID])
            json.field("kind", payment.eventKind.name)
            json.field("occurred_at", RFC3339.text(payment.occurredAtMicroseconds))
            json.field("accepted_at", RFC3339.text(decision.acceptedAtMicroseconds))
            json.field("position", decision.position.description)
            json.field("decision", ruling.answer.name)
            if ruling.mode == .observed { json.field("observed_decision", ruling.decision.name) }
            json.field("score", decision.score)
            json.field("alert", ruling.isAlert)
            json.name("reasons")
            json.json(reasons.isEmpty ? Array("[]".utf8) : reasons)
        }
        userKey = decision.userKey
        document = json.bytes
    }
}
