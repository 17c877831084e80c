import Ledger
import Logging

/// Delivers the alerts of one channel, starting at its cursor.
struct ChannelWorker: Sendable {
    private enum Event: Sendable {
        case read([OutgoingAlert])
        case finished(OutgoingAlert)
        /// A second has passed, so the metrics need an update.
        case tick
    }

    private static let pageLimit = 500

    let channel: any AlertChannel
    let source: any AlertSource
    let cursors: any DeliveryCursors
    let keeper: CursorKeeper
    let logger: Logger
    private let metrics: ChannelMetrics
    private let breaker: CircuitBreaker

    init(
        _ channel: any AlertChannel, source: any AlertSource, cursors: any DeliveryCursors, keeper: CursorKeeper,
        logger: Logger
    ) {
        self.channel = channel
        self.source = source.selecting(channel.selection)
        self.cursors = cursors
        self.keeper = keeper
        var logger = logger
        logger[metadataKey: "channel"] = "\(channel.name)"
        self.logger = logger
        metrics = ChannelMetrics(channel: channel.name)
        breaker = CircuitBreaker(channel.options.circuit, metrics: metrics)
    }

    /// Ends when the task is cancelled.
    func run() async {
        defer { metrics.noteEnd() }
        do {
            try await work(from: try await start())
        } catch {
            // Only a cancellation ends it.
        }
    }

    /// The channel's cursor. A new channel's is stored at once, so that another leader would start at the same place.
    private func start() async throws -> EntryPosition {
        try await persistently(logger, "the channel's cursor cannot be read") {
            if let cursor = try await cursors.cursor(of: channel.name) { return cursor }
            let cursor = channel.options.start == .now ? try await source.newest() : .start
            try await cursors.advance([channel.name: cursor])
            return cursor
        }
    }

    private func work(from cursor: EntryPosition) async throws {
        try await withThrowingTaskGroup(of: Event.self) { group in
            var lanes = ChannelLanes(parallelism: channel.options.parallelism, window: channel.options.window)
            do {
                try await work(from: cursor, lanes: &lanes, in: &group)
            } catch {
                // Some deliveries may still have succeeded and need no repetition.
                group.cancelAll()
                while let result = await group.nextResult() {
                    if case .success(.finished(let alert)) = result { finish(alert, in: &lanes) }
                }
                throw error
            }
        }
    }

    private func work(
        from cursor: EntryPosition, lanes: inout ChannelLanes, in group: inout ThrowingTaskGroup<Event, any Error>
    ) async throws {
        var lastRead = cursor
        var isReading = false
        var moved = ContinuousClock.now
        group.addTask { try await tick() }
        while true {
            if !isReading, lanes.room > 0 {
                isReading = true
                let from = lastRead
                let limit = min(lanes.room, Self.pageLimit)
                group.addTask {
                    let alerts = try await persistently(logger, "alerts cannot be read") {
                        try await source.nextAlerts(after: from, limit: limit)
                    }
                    return .read(alerts)
                }
            }
            while let alert = lanes.next() {
                group.addTask {
                    if alert.event != nil { try await deliver(alert) }
                    return .finished(alert)
                }
            }
            metrics.note(inFlight: lanes.count, oldest: lanes.count == 0 ? .zero : ContinuousClock.now - moved)
            guard let event = try await group.next() else { return }
            switch event {
            case .tick: group.addTask { try await tick() }
            case .read(let alerts):
                isReading = false
                if lanes.count == 0 { moved = .now }
                lanes.add(alerts)
                lastRead = alerts.last?.position ?? lastRead
            case .finished(let alert):
                if finish(alert, in: &lanes) { moved = .now }
            }
        }
    }

    private func tick() async throws -> Event {
        try await Task.sleep(for: .seconds(1))
        return .tick
    }

    /// Returns whether the cursor has moved.
    @discardableResult
    private func finish(_ alert: OutgoingAlert, in lanes: inout ChannelLanes) -> Bool {
        guard let cursor = lanes.finish(alert) else { return false }
        keeper.note(cursor, of: channel.name)
        return true
    }

    /// Retries until the alert is delivered or given up.
    private func deliver(_ alert: OutgoingAlert) async throws {
        let policy = channel.options.retries
        var generator = SystemRandomNumberGenerator()
        var attempts = 0
        var probes = 0
        while true {
            if try await breaker.admit() { probes += 1 }
            attempts += 1
            switch try await attempt(alert, attempts) {
            case .delivered: return
            case .refused(let reason):
                try await giveUp(alert, after: attempts, because: reason)
                guard let disable = channel.disable else { return }
                logger.warning("disabling the channel; its events will wait", metadata: ["reason": "\(reason)"])
                return try await persistently(logger, "the channel cannot be disabled") { try await disable() }
            case .failed(let reason, let retryAfter):
                logger.debug("a delivery failed", metadata: ["alert": "\(alert.id)", "reason": "\(reason)"])
                // While the receiver takes nothing at all, no alert is given up for it.
                guard attempts - probes < policy.attempts else {
                    return try await giveUp(alert, after: attempts, because: reason)
                }
                try await Task.sleep(for: policy.pause(after: attempts, askedFor: retryAfter, using: &generator))
            }
        }
    }

    private func attempt(_ alert: OutgoingAlert, _ number: Int) async throws -> AttemptOutcome {
        let begin = ContinuousClock.now
        let outcome = await channel.deliver(alert, attempt: number)
        guard !Task.isCancelled || outcome == .delivered else {
            breaker.abandoned()
            throw CancellationError()
        }
        metrics.noteAttempt(took: ContinuousClock.now - begin, delivered: outcome == .delivered)
        switch outcome {
        // The pause holds the other alerts back until the channel is disabled.
        case .refused where channel.disable != nil: breaker.failed(quiet: channel.options.circuit.shortest)
        // A receiver that refuses an alert is up.
        case .delivered, .refused: breaker.succeeded()
        case .failed(_, let retryAfter): breaker.failed(quiet: retryAfter)
        }
        return outcome
    }

    private func giveUp(_ alert: OutgoingAlert, after attempts: Int, because reason: String) async throws {
        let delivery = GivenUpDelivery(
            channel: channel.name, alert: alert, attempts: attempts, reason: reason.shortenedReason)
        logger.warning(
            "a delivery was given up",
            metadata: ["alert": "\(alert.id)", "attempts": "\(attempts)", "reason": "\(delivery.reason)"])
        try await persistently(logger, "a delivery that was given up cannot be stored") {
            try await cursors.giveUp(delivery)
        }
        metrics.noteGivenUp()
    }
}

extension String {
    /// Cut to 256 bytes, in whole characters.
    var shortenedReason: String {
        guard utf8.count > 256 else { return self }
        var result = ""
        for character in self {
            guard result.utf8.count + character.utf8.count <= 253 else { break }
            result.append(character)
        }
        return result + "…"
    }
}
