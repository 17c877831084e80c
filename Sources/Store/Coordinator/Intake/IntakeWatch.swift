package import API
package import Detection
import Ledger
import Synchronization

/// Counts what the `Intake` of this node finds, and notices placeholders that the list lacks.
///
/// If one device or one private IP address has most of the payments, the application probably sends a constant or its
/// proxy's address. A ring holds hashes of both for the latest payments. It holds no text, so its findings name none.
public final class IntakeWatch: Sendable {
    /// Both dictionaries are keyed by the name of the field.
    package struct Counts: Sendable, Equatable {
        package var placeholders: [String: Int] = [:]
        package var mistyped: [String: Int] = [:]
    }

    private struct Sample {
        let device: Int?
        let address: Int?
    }

    private struct State {
        var ring: [Sample] = []
        var next = 0
        var counts = Counts()
    }

    /// The number of latest payments that are compared.
    private static let ringSize = 500
    /// Fewer payments may well be one customer's.
    private static let minimumPayments = 50
    /// Further mistyped fields count as "other", which bounds the labels of the metric.
    private static let maximumFields = 256

    private let state = Mutex(State())

    package init() {}

    package var counts: Counts { state.withLock { $0.counts } }

    package func count(_ payment: SubmittedTransaction, removed: [Placeholders.Field], isLive: Bool) {
        let sample = Sample(
            device: payment.transaction.deviceID?.hashValue,
            address: payment.original.ip?.privateIPAddress?.hashValue)
        state.withLock { state in
            for field in removed { state.counts.placeholders[field.rawValue, default: 0] += 1 }
            for warning in payment.warnings {
                let fits =
                    state.counts.mistyped.count < Self.maximumFields || state.counts.mistyped[warning.field] != nil
                // A name that is not valid may be a customer's text.
                let isName = OwnFields.isValid(name: String(warning.field.trimmingPrefix("fields.")))
                state.counts.mistyped[fits && isName ? warning.field : "other", default: 0] += 1
            }
            guard isLive else { return }
            if state.ring.count < Self.ringSize { state.ring.append(sample) } else { state.ring[state.next] = sample }
            state.next = (state.next + 1) % Self.ringSize
        }
    }

    package var problems: [ClusterStatus.Problem] {
        let ring = state.withLock { $0.ring }
        guard ring.count >= Self.minimumPayments else { return [] }
        func problem(_ kind: ClusterStatus.Problem.Kind, _ subject: String, _ hashes: [Int]) -> ClusterStatus.Problem? {
            let most = Dictionary(hashes.map { ($0, 1) }, uniquingKeysWith: +).values.max() ?? 0
            guard 2 * most > ring.count else { return nil }
            let detail = "one \(subject) has \(most) of this node's last \(ring.count) payments"
            return ClusterStatus.Problem(kind, detail)
        }
        return [
            problem(.oneDevice, "device", ring.compactMap(\.device)),
            problem(.oneIP, "private IP address", ring.compactMap(\.address)),
        ].compactMap(\.self)
    }
}
