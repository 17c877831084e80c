import Synchronization

/// Refuses at once what the cluster could answer only late.
///
/// A queue adds latency and no throughput. So decisions, outcomes and batches each have a `ConcurrencyLimit`. While
/// decisions reach theirs, the node takes no batch, and only a few outcomes and reads. Analysts and operators must be able
/// to stop an attack, so their changes are never refused here.
package final class LoadShedder: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case decision, outcome, batch, read
    }

    /// An admitted request, which must be given to `finish`.
    package struct Ticket: Sendable {
        fileprivate let kind: Kind
        fileprivate let start: Int64
        fileprivate let concurrency: Int
    }

    private struct State {
        var limits: [Kind: ConcurrencyLimit]
        /// Until then decisions need all that the cluster has.
        var crowdedUntil = Int64.min
        var leader: UInt64?
        /// Requests that began earlier may have waited for an election or its backlog.
        var settledAt = Int64.min
    }

    private static let second: Int64 = 1_000_000_000
    /// How many requests of the other kinds may be in work while decisions reach their limit.
    private static let roomBesideDecisions: [Kind: Int] = [.outcome: 16, .batch: 0, .read: 4]

    private let state: Mutex<State>
    private let refusals: [Kind: PrometheusCounter]

    /// - Parameter milliseconds: decisions that keep taking longer mean overload.
    package init(milliseconds: Int, registry: PrometheusRegistry) {
        state = Mutex(
            State(limits: [
                .decision: ConcurrencyLimit(targetMilliseconds: milliseconds, minimum: 24),
                .outcome: ConcurrencyLimit(targetMilliseconds: 3 * milliseconds, minimum: 64),
                .batch: ConcurrencyLimit(targetMilliseconds: 20 * milliseconds, minimum: 2),
                // PostgreSQL's pool limits them.
                .read: ConcurrencyLimit(targetMilliseconds: milliseconds, minimum: Int(Int32.max)),
            ]))
        let name = "redoubt_overload_refused_total"
        registry.describe(name, "Requests that were refused because the cluster was overloaded.")
        refusals = Dictionary(
            uniqueKeysWithValues: Kind.allCases.map { ($0, registry.counter(name, [("kind", $0.rawValue)])) })
    }

    /// Nil if the request must be refused.
    package func admit(_ kind: Kind, nowNanoseconds now: Int64) -> Ticket? {
        let ticket = state.withLock { state -> Ticket? in
            let inWork = state.limits[kind]!.inWork
            if now < state.crowdedUntil, inWork >= Self.roomBesideDecisions[kind] ?? .max { return nil }
            if state.limits[kind]!.isReached(at: now) {
                guard kind == .decision else { return nil }
                state.crowdedUntil = now + Self.second
                // The batches end first, which may be enough.
                guard state.limits[.batch]!.inWork > 0 else { return nil }
            }
            state.limits[kind]!.inWork += 1
            return Ticket(kind: kind, start: now, concurrency: inWork + 1)
        }
        if ticket == nil { refusals[kind]?.increment(by: Int64(1)) }
        return ticket
    }

    /// - Parameter hasSucceeded: the time of a failure says nothing about the load.
    package func finish(_ ticket: Ticket, hasSucceeded: Bool, leader: UInt64?, nowNanoseconds now: Int64) {
        state.withLock { state in
            state.limits[ticket.kind]!.inWork -= 1
            if let leader, let former = exchange(&state.leader, with: leader), former != leader {
                state.settledAt = now + Self.second
            }
            guard hasSucceeded, ticket.start >= state.settledAt else { return }
            state.limits[ticket.kind]!.record(latency: now - ticket.start, concurrency: ticket.concurrency, at: now)
        }
    }
}
