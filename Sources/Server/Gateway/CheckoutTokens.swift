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
/// A token that has expired ends all decisions, while nodes and checkout look healthy. So the end of every token that posts
/// payments is announced, unless this node has seen that a program renews the subject's short tokens.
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
    /// A person may replace a short token once. So many renewals in a row are a program's.
    private static let renewalsOfProgram = 2
    /// A shared token that has not been used for so long has been replaced everywhere.
    private static let sharedSeconds: Int64 = 3_600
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
        var expiring: [String: ExpiringToken] = [:]
    }

    /// The token of a subject that ends first.
    private struct ExpiringToken {
        var token: Principal
        var usedSeconds: Int64
        /// How often in a row a token for at most a day was replaced by another such token.
        var renewals = 0
        /// The token is in use beside a later one: several checkouts share the subject, and not all have got the new token.
        var isShared = false
        /// A later token has come since this one was last used.
        var isReplaced = false

        var isAnnounced: Bool { renewals < CheckoutTokens.renewalsOfProgram && (isShared || !isReplaced) }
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
        let endsSoon = token.validUntilSeconds - nowSeconds < Self.warningSeconds
        state.withLock { state in
            guard endsSoon || !state.expiring.isEmpty else { return }
            guard var known = state.expiring[token.subject] else {
                return endsSoon ? add(ExpiringToken(token: token, usedSeconds: nowSeconds), to: &state) : ()
            }
            if token.validUntilSeconds <= known.token.validUntilSeconds {
                known.isShared = known.isShared || known.isReplaced || token != known.token
                known.token = token
                known.usedSeconds = nowSeconds
                known.isReplaced = false
            } else if known.isShared, nowSeconds - known.usedSeconds < Self.sharedSeconds,
                nowSeconds < known.token.validUntilSeconds
            {
                known.isReplaced = true
            } else if endsSoon {
                let isRenewal = Self.isShort(known.token, at: nowSeconds) && Self.isShort(token, at: nowSeconds)
                known = ExpiringToken(
                    token: token, usedSeconds: nowSeconds, renewals: isRenewal ? known.renewals + 1 : 0)
            } else {
                known.isShared = false
                known.isReplaced = true
            }
            state.expiring[token.subject] = known
        }
    }

    /// Whether the token is for a day or less. Verifiers allow for five minutes of difference between clocks.
    private static func isShort(_ token: Principal, at nowSeconds: Int64) -> Bool {
        token.validUntilSeconds - (token.issuedAtSeconds ?? nowSeconds) <= daySeconds + 300
    }

    private func add(_ use: ExpiringToken, to state: inout State) {
        state.expiring[use.token.subject] = use
        guard state.expiring.count > Self.maximumSubjects,
            let last = state.expiring.values.max(by: { $0.token.validUntilSeconds < $1.token.validUntilSeconds })
        else { return }
        state.expiring[last.token.subject] = nil
    }

    /// - Parameter payments: as in `countRefusal`.
    public func problems(
        nowSeconds: Int64, payments: UInt64, isRevoked: (Principal) -> Bool
    ) -> [ClusterStatus.Problem] {
        let state = state.withLock { state in
            state.expiring = state.expiring.filter { nowSeconds - $0.value.usedSeconds < Self.daySeconds }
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
        for (subject, use) in state.expiring.sorted(by: { $0.key < $1.key })
        where use.isAnnounced && !isRevoked(use.token) {
            guard use.token.validUntilSeconds > nowSeconds else { continue }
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
