public import Coordinator
public import Detection
public import Ledger
public import LedgerStore

/// A label that goes out, with its transaction as it is now.
public struct LabelView: Sendable {
    public let position: EntryPosition
    public let userKey: UInt64
    public let label: StoredLabel
    public let previous: Verdict?
    public let transaction: TransactionView
}

public enum EventView: Sendable {
    case alert(AlertView)
    case label(LabelView)

    public var position: EntryPosition {
        switch self {
        case .alert(let alert): alert.position
        case .label(let label): label.position
        }
    }

    public func passes(_ filter: DeliveryFilter) -> Bool {
        func admits(_ view: TransactionView, _ label: Verdict?) -> Bool {
            let ruling = view.decision.ruling
            return filter.admits(
                ruling.isAlert ? ruling.alertDecision : ruling.answer, score: view.decision.score,
                kind: view.transaction.eventKind, label: label,
                reasons: view.decision.reasonCodes)
        }
        return switch self {
        case .alert(let alert): admits(alert.transaction, nil)
        case .label(let change): admits(change.transaction, change.label.verdict ?? change.previous)
        }
    }
}

extension DeliveryService {
    /// As `alerts(after:limit:deadlineMilliseconds:)`, for the kinds of a subscription and without its filter. More
    /// events may follow an empty page.
    public func events(
        of subscription: Subscription, after position: EntryPosition, limit: Int, deadlineMilliseconds: Int
    ) async throws(BackendError) -> (events: [EventView], through: EntryPosition) {
        var events: [EventView] = []
        var ends: [EntryPosition] = []
        if let start = subscription.start(of: .alert) {
            let page = try await alerts(
                after: max(position, start), limit: limit, deadlineMilliseconds: deadlineMilliseconds)
            events = page.alerts.map(EventView.alert)
            ends.append(page.through)
        }
        if let start = subscription.start(of: .label) {
            let deadline = ContinuousClock.now + .milliseconds(deadlineMilliseconds)
            let page = try await coordinator.reading {
                try await store.labelChanges(after: max(position, start), limit: limit, deadline: deadline)
            }
            for change in page.changes {
                let label = LabelView(
                    position: change.position, userKey: change.userKey, label: change.label, previous: change.previous,
                    transaction: try view(change.transaction))
                events.append(.label(label))
            }
            events.sort { $0.position < $1.position }
            ends.append(max(position, page.through))
        }
        if events.count > limit { ends.append(events[limit - 1].position) }
        // Beyond the end of one page, events of its kind may be missing.
        let through = ends.min() ?? position
        return (events.filter { $0.position <= through }, through)
    }
}
