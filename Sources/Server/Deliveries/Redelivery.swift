public import API

/// Repeats deliveries that were given up, at an operator's request: one attempt each, beside the channel's normal work.
public enum Redelivery {
    /// After this many failures in a row the receiver counts as down, and the redelivery ends.
    public static let failureLimit = 3

    /// Makes the deliveries in order, and starts none after `end`. After a failure it skips the user's other
    /// deliveries, because they would overtake the failed one. `settle` is called after each success and removes the
    /// delivery from the list. An error of it ends the redelivery.
    public static func run(
        _ deliveries: [GivenUpDelivery], through channel: any AlertChannel,
        until end: ContinuousClock.Instant = .now + .seconds(60),
        settle: (GivenUpDelivery) async throws -> Void
    ) async throws -> ReplayAnswer {
        var report = ReplayAnswer()
        var heldUsers: Set<UInt64> = []
        var failuresInRow = 0
        for delivery in deliveries.sorted(by: { $0.alert.position < $1.alert.position }) {
            guard failuresInRow < failureLimit, ContinuousClock.now < end, !heldUsers.contains(delivery.alert.userKey)
            else {
                report.left += 1
                continue
            }
            let outcome = await channel.deliver(delivery.alert, attempt: delivery.attempts + 1)
            try Task.checkCancellation()
            switch outcome {
            case .delivered:
                failuresInRow = 0
                try await settle(delivery)
                report.delivered += 1
            case .failed(let reason, _), .refused(let reason):
                failuresInRow += 1
                heldUsers.insert(delivery.alert.userKey)
                report.reason = reason
                report.left += 1
            }
        }
        return report
    }
}
