import API
import Basics
import Coordinator
import Ledger

extension [SubmittedTransaction] {
    /// One for each field, however many payments have it.
    var warningsByField: [InvalidField] {
        let groups = Dictionary(grouping: flatMap(\.warnings), by: \.field)
        return groups.sorted { $0.key < $1.key }.map { field, warnings in
            InvalidField(field: field, reason: "\(warnings[0].reason) in \(warnings.count) of \(count) transactions")
        }
    }
}

/// An answer has the member `warnings` only if there are some.
extension JSONWriter {
    mutating func writeWarnings(of payment: SubmittedTransaction) { write(warnings: payment.warnings) }

    mutating func writeWarnings(ofBatch payments: [SubmittedTransaction]) { write(warnings: payments.warningsByField) }

    private mutating func write(warnings: [InvalidField]) {
        guard !warnings.isEmpty else { return }
        name("warnings")
        array(warnings) { json, warning in
            json.object { json in
                json.field("field", warning.field)
                json.field("detail", warning.reason)
            }
        }
    }
}
