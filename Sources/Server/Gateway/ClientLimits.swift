import Basics
import Coordinator
import NIOCore
import Synchronization

/// How much each subject of a token may ask of one node. A request counts 1, and a batch as many as it has lines.
public struct ClientLimits: Sendable, Equatable {
    /// For each subject that has no rate of its own; at least 1. Nil: no limit.
    public var perSecond: Int?
    /// Rates of single subjects; at least 1. A value of nil: no limit.
    public var subjects: [String: Int?]
    /// A subject that has been idle may use the allowance of so many seconds at once; at least 1.
    public var burstSeconds: Int

    public init(perSecond: Int? = nil, subjects: [String: Int?] = [:], burstSeconds: Int = 1) {
        self.perSecond = perSecond
        self.subjects = subjects
        self.burstSeconds = burstSeconds
    }
}

/// Holds subjects to their rates, with the generic cell rate algorithm.
///
/// A batch may be larger than what is left of the allowance, or a large one would never pass. Its subject then waits for
/// as long as the batch takes at its rate.
package final class ClientLimiter: Sendable {
    private static let usedName = "redoubt_client_used_total"
    private static let refusedName = "redoubt_client_refused_total"
    private static let second: Int64 = 1_000_000_000

    private struct Account {
        let perSecond: Int?
        let used: PrometheusCounter
        let refused: PrometheusCounter
        /// When all that the subject has used is paid for at its rate, on the monotonic clock.
        var paidAt: Int64 = 0
    }

    private struct Table {
        var accounts: [String: Account] = [:]
        var nextSweep: Int64 = 0
    }

    private let limits: ClientLimits
    private let maxSubjects: Int
    private let registry: PrometheusRegistry
    private let table = Mutex(Table())

    /// - Parameter maxSubjects: beside those with a rate of their own. While so many are busy, others share one account.
    package init(_ limits: ClientLimits, registry: PrometheusRegistry, maxSubjects: Int = 10_000) {
        self.limits = limits
        self.maxSubjects = maxSubjects + limits.subjects.count
        self.registry = registry
        registry.describe(Self.usedName, "Requests and lines of batches that counted against a subject's rate.")
        registry.describe(Self.refusedName, "Requests that were refused because the subject was above its rate.")
        // Before the others, which may take all labels that a metric has.
        for subject in limits.subjects.keys {
            let account = account(of: subject)
            table.withLock { $0.accounts[subject] = account }
        }
    }

    package var subjectCount: Int { table.withLock { $0.accounts.count } }

    /// Counts `units` against the subject's rate. If its allowance is used up, counts nothing and returns the rate and the
    /// whole seconds until there is some again.
    ///
    /// - Parameter counted: what has been counted of the same request before.
    package func take(
        _ units: Int, for subject: String, counted: Int = 0, nowNanoseconds now: Int64
    ) -> (perSecond: Int, waitSeconds: Int)? {
        table.withLock { table in
            let place = place(of: subject, in: &table, now)
            let account = table.accounts.values[place]
            if let perSecond = account.perSecond {
                func time(_ units: Int) -> Int64 { Int64(units) * Self.second / Int64(perSecond) }
                let excess = account.paidAt - time(counted) - now - Int64(limits.burstSeconds) * Self.second
                guard excess < 0 else {
                    account.refused.increment(by: Int64(1))
                    return (perSecond, Int((excess + time(counted)) / Self.second) + 1)
                }
                table.accounts.values[place].paidAt = max(account.paidAt, now) + time(units)
            }
            account.used.increment(by: Int64(units))
            return nil
        }
    }

    private func place(of subject: String, in table: inout Table, _ now: Int64) -> Dictionary<String, Account>.Index {
        if let place = table.accounts.index(forKey: subject) { return place }
        if table.accounts.count >= maxSubjects, now >= table.nextSweep {
            table.nextSweep = now + Self.second
            // An account that is paid for is the same as a new one.
            table.accounts = table.accounts.filter { $0.value.paidAt > now || limits.subjects[$0.key] != nil }
        }
        // No token has an empty subject.
        let name = table.accounts.count < maxSubjects ? subject : ""
        if table.accounts[name] == nil { table.accounts[name] = account(of: name) }
        return table.accounts.index(forKey: name)!
    }

    private func account(of subject: String) -> Account {
        let labels = [("subject", subject.isEmpty ? "other" : subject)]
        return Account(
            perSecond: limits.subjects[subject, default: limits.perSecond],
            used: registry.counter(Self.usedName, labels), refused: registry.counter(Self.refusedName, labels))
    }
}

extension ClientLimiter {
    /// Counts a request of which only the head has come. Throws status 429.
    func admit(_ request: Request) throws(Problem) {
        try refuse(take(1, for: request.subject, nowNanoseconds: request.startNanoseconds))
    }

    /// Counts the other lines of a batch before they are parsed. Throws status 429 if the subject's other requests have
    /// used up its allowance while the body came.
    func admitLines(of request: Request, atMost limit: Int) throws(Problem) {
        let lines = request.body.withUnsafeReadableBytes { NewlineDelimited($0).prefix(limit).count { _ in true } }
        guard lines > 1 else { return }
        try refuse(take(lines - 1, for: request.subject, counted: 1, nowNanoseconds: monotonicNanoseconds()))
    }

    private func refuse(_ refusal: (perSecond: Int, waitSeconds: Int)?) throws(Problem) {
        guard let refusal else { return }
        throw Problem(
            .rateLimited,
            "the token's subject may send \(refusal.perSecond) requests or lines of batches a second to this node; "
                + "nothing of this request was taken", retryAfterSeconds: refusal.waitSeconds)
    }
}
