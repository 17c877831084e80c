import Synchronization

/// A circuit breaker: after some failures in a row it stops deliveries to a receiver for a while. Then one alert probes
/// the receiver, and the others follow once that is delivered. The caller passes the time.
public struct Circuit: Sendable, Equatable {
    public struct Options: Sendable, Equatable {
        /// The circuit opens after this many failures in a row; at least 1.
        public var failures: Int
        /// How long it stays open the first time. The time doubles whenever the probe fails,
        public var shortest: Duration
        /// up to this limit.
        public var longest: Duration

        public init(failures: Int = 5, shortest: Duration = .seconds(5), longest: Duration = .seconds(300)) {
            precondition(failures >= 1, "a circuit opens after 1 failure or more")
            precondition(shortest > .zero && shortest <= longest, "a circuit is open for a time above 0")
            self.failures = failures
            self.shortest = shortest
            self.longest = longest
        }
    }

    public enum State: Sendable, Equatable {
        case closed(failures: Int)
        case open(until: ContinuousClock.Instant)
        /// One attempt is under way as a probe.
        case halfOpen
    }

    public enum Admission: Sendable, Equatable {
        case go
        /// Ask again at this time, or when the state changes; nil: only when the state changes.
        case wait(until: ContinuousClock.Instant?)
    }

    public let options: Options
    public private(set) var state = State.closed(failures: 0)
    /// How long the circuit will be open next time.
    private var interval: Duration

    public init(_ options: Options) {
        self.options = options
        interval = options.shortest
    }

    /// Whether an attempt may start. After `go` the caller must call `succeeded`, `failed` or `abandoned`.
    public mutating func admit(at now: ContinuousClock.Instant) -> Admission {
        switch state {
        case .closed: return .go
        case .halfOpen: return .wait(until: nil)
        case .open(let until):
            guard now >= until else { return .wait(until: until) }
            state = .halfOpen
            return .go
        }
    }

    public mutating func succeeded() {
        state = .closed(failures: 0)
        interval = options.shortest
    }

    /// `quiet`: how long the receiver has asked to wait.
    public mutating func failed(at now: ContinuousClock.Instant, quiet: Duration? = nil) {
        let quiet = quiet.map { min($0, options.longest) }
        switch state {
        case .closed(let failures):
            if let quiet {
                state = .open(until: now + quiet)
            } else if failures + 1 >= options.failures {
                open(at: now)
            } else {
                state = .closed(failures: failures + 1)
            }
        case .halfOpen: open(at: now, atLeast: quiet)
        case .open(let until):
            // This attempt was under way when the circuit opened.
            if let quiet { state = .open(until: max(until, now + quiet)) }
        }
    }

    /// The attempt was cancelled, so another one may probe.
    public mutating func abandoned(at now: ContinuousClock.Instant) {
        if state == .halfOpen { state = .open(until: now) }
    }

    private mutating func open(at now: ContinuousClock.Instant, atLeast quiet: Duration? = nil) {
        state = .open(until: now + max(interval, quiet ?? .zero))
        interval = min(options.longest, interval * 2)
    }
}

/// The circuit of one channel, shared by all its attempts.
final class CircuitBreaker: Sendable {
    private struct Shared {
        var circuit: Circuit
        /// Attempts that wait for the result of the probe.
        var waiters: [OneAnswer<Void>] = []
    }

    private let shared: Mutex<Shared>
    private let metrics: ChannelMetrics

    init(_ options: Circuit.Options, metrics: ChannelMetrics) {
        shared = Mutex(Shared(circuit: Circuit(options)))
        self.metrics = metrics
        metrics.note(.closed(failures: 0))
    }

    /// Returns when an attempt may start, and whether it is a probe. Throws only `CancellationError`.
    func admit() async throws -> Bool {
        while true {
            let probed = OneAnswer<Void>()
            let (admission, state) = shared.withLock { shared in
                let admission = shared.circuit.admit(at: .now)
                if admission == .wait(until: nil) { shared.waiters.append(probed) }
                return (admission, shared.circuit.state)
            }
            metrics.note(state)
            switch admission {
            case .go: return state == .halfOpen
            case .wait(let until?): try await Task.sleep(until: until, clock: .continuous)
            case .wait(nil): try await probed.value
            }
        }
    }

    func succeeded() { settle { $0.succeeded() } }
    func failed(quiet: Duration?) { settle { $0.failed(at: .now, quiet: quiet) } }
    func abandoned() { settle { $0.abandoned(at: .now) } }

    private func settle(_ body: (inout Circuit) -> Void) {
        let state = shared.withLock { shared in
            body(&shared.circuit)
            for waiter in shared.waiters { waiter.give(.success(())) }
            shared.waiters = []
            return shared.circuit.state
        }
        metrics.note(state)
    }
}
