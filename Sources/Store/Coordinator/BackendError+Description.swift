import API
import Ledger

/// The description is for the node's log and its status. Clients get a problem document, which says more.
extension BackendError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unavailable(let reason, _), .overloaded(let reason, _), .internal(let reason): reason
        case .deadlineExceeded: "the outcome was not known in time"
        case .idempotencyKeyReused: "the idempotency key was used before, with other content"
        case .transactionIDReused: "transaction ids were used before, with other content"
        case .referenceReused: "references were used before, with other content"
        case .invalid(let fields): fields.map { "\($0)" }.joined(separator: "; ")
        case .notFound(let what): "there is no \(what)"
        case .invalidRules(let faults): faults.map { "\($0)" }.joined(separator: "; ")
        case .conflict(let code, let detail): detail.isEmpty ? code.rawValue : detail
        }
    }
}
