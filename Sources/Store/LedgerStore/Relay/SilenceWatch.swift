import Basics
import Logging
import Postgres

/// Distinguishes a frozen PostgreSQL from a slow query.
///
/// Both look the same on the query's connection. So while a read is late, a probe sends `SELECT 1` over another one. If
/// that gets no answer either, the server is silent: all watched reads fail at once, and so do new ones, until a probe
/// is answered. One thread probes and may hang, and another counts the time. It counts in ticks, so that a pause of this
/// process does not look like one of the server. Both sleep while nothing is read.
final class SilenceWatch: Sendable {
    private static let tickMilliseconds = 25
    /// A read is late after so many ticks.
    private static let readTicks = 2
    /// The server is silent if a probe takes so many.
    private static let probeTicks = 6
    /// A shorter silence is not logged. A busy machine causes those, above all while the probe connects.
    private static let warningTicks = 40
    static let silence = PostgresError(.connectionLost, "the server does not answer", isConnectionLost: true)

    private struct Read {
        let startTick: Int
        let fail: @Sendable () -> Void
    }

    private struct State {
        var reads: [UInt64: Read] = [:]
        var lastNumber: UInt64 = 0
        var tick = 0
        var isTicking = false
        /// The first read opens the probe's connection, so that a slow read need not wait for a handshake.
        var wantsProbe = true
        /// Nil while no probe is under way.
        var probeStartTick: Int?
        var isSilent = false
        var isClosed = false

        var isProbeLate: Bool { probeStartTick.map { tick - $0 >= probeTicks } ?? false }
    }

    private let state = Monitor(State())
    private let interrupter = PostgresInterrupter()
    private let logger: Logger

    /// The threads run until `close`.
    init(_ configuration: PostgresConfiguration, logger: Logger, onSilence: @escaping @Sendable () -> Void) {
        self.logger = logger
        _ = DedicatedThread(name: "pg-watch") { [self] in countTicks(onSilence: onSilence) }
        _ = DedicatedThread(name: "pg-probe") { [self] in runProbes(configuration) }
    }

    var isSilent: Bool { state.withLock { $0.isSilent } }

    /// As `pool.run`, but throws a lost connection as soon as the server is silent. The body may then still be running.
    func run<Value: Sendable>(
        in pool: PostgresPool, _ body: @escaping @Sendable (PostgresConnection) throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            let fail: @Sendable () -> Void = { continuation.resume(throwing: Self.silence) }
            guard let number = addRead(fail: fail) else { return fail() }
            Task {
                do {
                    let value = try await pool.run { [state] connection in
                        guard state.withLock({ $0.reads[number] != nil }) else { throw CancellationError() }
                        return try body(connection)
                    }
                    if removeRead(number) { continuation.resume(returning: value) }
                } catch {
                    if removeRead(number) { continuation.resume(throwing: error) }
                }
            }
        }
    }

    /// For a caller that has another sign of trouble than a late read.
    func requestProbe() {
        state.withLock { $0.wantsProbe = true }
        startTicking()
    }

    func close() {
        state.update { $0.isClosed = true }
        interrupter.interrupt()
    }

    /// Nil if the server is silent.
    private func addRead(fail: @escaping @Sendable () -> Void) -> UInt64? {
        defer { startTicking() }
        return state.withLock { state in
            guard !state.isSilent else { return nil }
            state.lastNumber += 1
            state.reads[state.lastNumber] = Read(startTick: state.tick, fail: fail)
            return state.lastNumber
        }
    }

    /// False if the read has already failed.
    private func removeRead(_ number: UInt64) -> Bool { state.withLock { $0.reads.removeValue(forKey: number) != nil } }

    private func startTicking() {
        let wasTicking = state.withLock { exchange(&$0.isTicking, with: true) }
        if !wasTicking { state.wakeAll() }
    }

    // MARK: The threads

    /// False after `close`.
    private func wait(until condition: (State) -> Bool) -> Bool {
        state.wait { state -> Bool? in
            if state.isClosed { return false }
            return condition(state) ? true : nil
        }
    }

    private func countTicks(onSilence: () -> Void) {
        var silentTicks = 0
        while wait(until: \.isTicking) {
            _ = state.wait(timeoutMilliseconds: Self.tickMilliseconds) { $0.isClosed ? true : nil }
            if let abandoned = state.update(Self.tick) {
                onSilence()
                for read in abandoned { read.fail() }
            }
            if isSilent {
                silentTicks += 1
                guard silentTicks == Self.warningTicks else { continue }
                logger.warning("PostgreSQL does not answer: reads go through other members")
            } else {
                if silentTicks >= Self.warningTicks { logger.notice("the silence of PostgreSQL has ended") }
                silentTicks = 0
            }
        }
    }

    /// Returns the reads under way if the server has just turned out to be silent.
    private static func tick(_ state: inout State) -> [Read]? {
        state.tick += 1
        let lateTick = state.tick - readTicks
        let hasLateRead = state.reads.values.contains { $0.startTick <= lateTick }
        if state.probeStartTick == nil, hasLateRead || state.wantsProbe || state.isSilent {
            state.probeStartTick = state.tick
            state.wantsProbe = false
        }
        state.isTicking = state.probeStartTick != nil || !state.reads.isEmpty
        guard state.isProbeLate, !state.isSilent else { return nil }
        state.isSilent = true
        defer { state.reads = [:] }
        return Array(state.reads.values)
    }

    private func runProbes(_ configuration: PostgresConfiguration) {
        var connection: PostgresConnection?
        while wait(until: { $0.probeStartTick != nil }) {
            do {
                if connection == nil { connection = try PostgresConnection(configuration, interrupter: interrupter) }
                try connection?.execute("SELECT 1")
            } catch {
                connection = nil
            }
            let isAnswered = connection != nil
            state.withLock { state in
                // A server that refuses at once is not silent. It may only be at its limit of connections.
                if isAnswered || !state.isProbeLate { state.isSilent = false }
                state.probeStartTick = nil
            }
        }
    }
}
