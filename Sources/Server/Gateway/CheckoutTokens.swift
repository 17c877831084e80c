public import API
import Basics
import Coordinator
import Detection
import HTTPTypes
import Ledger
public import Security
import Synchronization

/// Notices when the tokens that post payments to this node are refused, or soon will be.
///
/// A checkout that gets an error lets the order through. So a token that has expired ends all protection, while nodes and
/// checkout look healthy.
public final class CheckoutTokens: Sendable {
    /// The words are fixed, because anybody can send a token and so choose the text of its error.
    package enum Refusal: String, Sendable {
        case expired = "has expired"
        case revoked = "is revoked"
        case lacksRole = "lacks the role ingest"
        case invalid = "is missing or not valid"
    }

    private static let daySeconds: Int64 = 86_400
    private static let warningSeconds: Int64 = 14 * daySeconds
    /// A stranger can send a wrong token too, but not one that has expired. So it takes so many of those in a row.
    private static let invalidInARow = 3
    /// So many refusals within a minute are a problem although other payments come.
    private static let refusalsOfCheckout = 5
    /// Beyond this number, the subjects whose tokens expire first are kept.
    private static let maximumSubjects = 100

    private struct State {
        /// The latest ones, oldest first.
        var refusalSeconds: [Int64] = []
        var refusal = Refusal.invalid
        /// How many payments the cluster had at the latest refusal.
        var payments: UInt64 = 0
        /// The refusals since the last payment. One of a token that was ours counts as `invalidInARow`.
        var inARow = 0
        /// By subject.
        var expiring: [String: (token: Principal, usedSeconds: Int64)] = [:]
    }

    private let state = Mutex(State())

    public init() {}

    /// - Parameter payments: how many the cluster has ever taken.
    package func countRefusal(_ refusal: Refusal, nowSeconds: Int64, payments: UInt64) {
        state.withLock { state in
            state.refusalSeconds = (state.refusalSeconds + [nowSeconds]).suffix(Self.refusalsOfCheckout)
            state.refusal = refusal
            let before = payments == state.payments ? state.inARow : 0
            state.inARow = refusal == .invalid ? min(before + 1, Self.invalidInARow) : Self.invalidInARow
            state.payments = payments
        }
    }

    package func countUse(of token: Principal, nowSeconds: Int64) {
        // A token for a day or less is renewed by a program.
        let isLongLived = token.validUntilSeconds - (token.issuedAtSeconds ?? nowSeconds) > Self.daySeconds + 300
        let endsSoon = token.validUntilSeconds - nowSeconds < Self.warningSeconds
        state.withLock { state in
            guard endsSoon, isLongLived || state.expiring[token.subject]?.token == token else {
                if !state.expiring.isEmpty { state.expiring[token.subject] = nil }
                return
            }
            state.expiring[token.subject] = (token, nowSeconds)
            guard state.expiring.count > Self.maximumSubjects,
                let last = state.expiring.values.max(by: { $0.token.validUntilSeconds < $1.token.validUntilSeconds })
            else { return }
            state.expiring[last.token.subject] = nil
        }
    }

    /// - Parameter payments: as in `countRefusal`.
    public func problems(
        nowSeconds: Int64, payments: UInt64, isRevoked: (Principal) -> Bool
    ) -> [ClusterStatus.Problem] {
        let state = state.withLock { state in
            state.expiring = state.expiring.filter { _, use in
                use.token.validUntilSeconds > nowSeconds && nowSeconds - use.usedSeconds < Self.daySeconds
            }
            return state
        }
        var problems: [ClusterStatus.Problem] = []
        if let first = state.refusalSeconds.first, let last = state.refusalSeconds.last {
            let areMany = state.refusalSeconds.count == Self.refusalsOfCheckout && nowSeconds - first < 60
            if areMany || payments == state.payments && state.inARow == Self.invalidInARow {
                let age = Words.duration(max(nowSeconds - last, 0))
                let detail = "a payment was refused \(age) ago, because its token \(state.refusal.rawValue)"
                problems.append(ClusterStatus.Problem(.tokenRefused, detail))
            }
        }
        for (subject, use) in state.expiring.sorted(by: { $0.key < $1.key }) where !isRevoked(use.token) {
            let left = Words.duration(use.token.validUntilSeconds - nowSeconds)
            let detail = "the token with which \(subject.debugDescription) posts payments expires in \(left)"
            problems.append(ClusterStatus.Problem(.tokenExpires, detail))
        }
        return problems
    }
}

extension Responder {
    static let revokedDetail = "the token is revoked"

    /// - Parameter problem: nil if the request is admitted.
    func watchToken(of request: Request, refusedWith problem: Problem?) {
        guard request.route?.takesPayments == true else { return }
        let now = nowMicroseconds / 1_000_000
        guard let problem else { return backend.checkoutTokens.countUse(of: request.principal, nowSeconds: now) }
        let refusal: CheckoutTokens.Refusal
        switch (problem.kind.status, problem.detail) {
        case (.forbidden, _): refusal = .lacksRole
        case (.unauthorized, TokenError.expired.description): refusal = .expired
        case (.unauthorized, Self.revokedDetail): refusal = .revoked
        case (.unauthorized, _): refusal = .invalid
        default: return
        }
        backend.checkoutTokens.countRefusal(refusal, nowSeconds: now, payments: ledger.known(\.transactionCount))
    }
}
