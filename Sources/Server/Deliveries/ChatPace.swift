import Synchronization

/// Slack takes one message a second for each webhook, and may disable a sender that keeps exceeding that.
final class ChatPace: Sendable {
    /// A little more than a second, because the time to arrive varies.
    static let interval = Duration.milliseconds(1_100)

    /// When each webhook may send again, by its name.
    private let free = Mutex<[String: ContinuousClock.Instant]>([:])

    /// Returns at the webhook's next turn, or when the task is cancelled.
    func awaitTurn(of webhook: String) async {
        let now = ContinuousClock.now
        let turn = free.withLock { free in
            free = free.filter { $0.value > now }
            let turn = free[webhook] ?? now
            free[webhook] = turn + Self.interval
            return turn
        }
        try? await Task.sleep(until: turn)
    }
}
