import API
public import Basics
public import Ledger
import LedgerStore
import Raft
public import Security

/// Who asks for a change, and how a repetition of the request is recognised.
public struct Author: Sendable, Equatable, ExpressibleByStringLiteral {
    /// A client's Idempotency-Key.
    public struct Key: Sendable, Equatable {
        /// The key together with the request's method and path. The same key on another route is unrelated.
        var scope: String
        let content: SHA256Digest

        public init(scope: String, content: SHA256Digest) {
            self.scope = scope
            self.content = content
        }
    }

    /// A token's subject, cut to the length that an entry may hold.
    public let name: String
    public private(set) var key: Key?
    /// The first answer to the key, if the request is a repetition. Such a request skips its preparation, which might
    /// fail by now.
    package var first: Committed<ProposalOutcome>?

    public init(_ subject: String, key: Key? = nil) {
        name = subject.bounded(toBytes: Command.maximumAuthorBytes)
        self.key = key
    }

    public init(stringLiteral subject: String) { self.init(subject) }

    /// The author of one proposal of a request that makes several. Each part has its own key. Parts are counted from
    /// zero.
    package func part(_ number: Int) -> Author {
        var part = self
        if number > 0 {
            part.key = key.map { Key(scope: "\($0.scope) \(number)", content: $0.content) }
            part.first = nil
        }
        return part
    }
}

/// The outcome of a proposal that is committed on a majority. For a repeated request, all of it is that of the first.
public struct Committed<Outcome: Sendable & Equatable>: Sendable, Equatable {
    public let outcome: Outcome
    /// The proposal is committed at or below this entry.
    public let index: UInt64
    /// See `RequestNumber.memo`.
    let memo: [UInt8]

    package init(_ outcome: Outcome, index: UInt64, memo: [UInt8] = []) {
        self.outcome = outcome
        self.index = index
        self.memo = memo
    }

    package func memo<Memo: ByteCodable>(as type: Memo.Type) throws(BackendError) -> Memo {
        do { return try Memo(decoding: memo) } catch { throw .internal("the memo of an answer: \(error)") }
    }

    /// Throws if `pick` does not find the kind of outcome that the proposal must have.
    package func map<Other>(_ pick: (Outcome) -> Other?) throws(BackendError) -> Committed<Other> {
        guard let other = pick(outcome) else { throw .internal("the leader has answered another kind of request") }
        return Committed<Other>(other, index: index, memo: memo)
    }
}

/// Commits everything that changes the ledger, except payments.
///
/// A request may reach the leader twice: this node sends it again after an election, and a client may repeat it with
/// its Idempotency-Key. So it carries a `RequestNumber`, under which the state keeps the outcome. The request then
/// takes effect once, and every repetition gets the first outcome.
extension Coordinator {
    /// Returns once the change is committed on a majority.
    @discardableResult
    public func change<Kind: Change>(
        _ change: Kind, if precondition: Precondition? = nil, by author: Author = "redoubt", memo: [UInt8] = [],
        deadlineMilliseconds: Int? = nil
    ) async throws(BackendError) -> Committed<Kind.Outcome> {
        try await require(Kind.kind.since, for: Kind.kind.name)
        return try await commit(
            .change(author: author.name, change, if: precondition), by: author, memo: memo,
            deadlineMilliseconds: deadlineMilliseconds
        ).map { $0.decoded(as: Kind.self) }
    }

    /// Returns once the proposal is committed on a majority.
    package func commit(
        _ proposal: Proposal, by author: Author, memo: [UInt8] = [], deadlineMilliseconds: Int? = nil
    ) async throws(BackendError) -> Committed<ProposalOutcome> {
        if let first = author.first { return first }
        try checkWrites()
        let request: RequestNumber? =
            switch proposal {
            // These have numbers of their own, or change nothing.
            case .audit, .verification: nil
            case .labels, .outcomes: number(of: author, memo: memo)
            default: number(of: author, memo: memo) ?? RequestNumber(.random(in: .min ... .max))
            }
        let (index, outcome) = try await forwarder.submit(
            request.map { .numbered($0, proposal) } ?? proposal,
            deadline: deadlineMilliseconds.map { .now + .milliseconds($0) } ?? requestDeadline)
        guard case .repeated(let answer) = outcome else { return Committed(outcome, index: index.rawValue, memo: memo) }
        return try Committed(answer, at: index, memo: author.key == nil ? memo : answer.request.memo)
    }

    /// Returns the author with the first answer to its key, if there is one. Throws if the key was used for other
    /// content.
    public func recognise(_ author: Author) async throws(BackendError) -> Author {
        try await waitForState(.linearizable, deadline: requestDeadline)
        guard let request = number(of: author) else { return Author(author.name) }
        // A read returns once all that it saw is committed, so an entry that was pending is found the next time.
        while let (answer, index) = try await read({ state, _ in
            state.firstAnswer(to: request, nowMicroseconds: self.clock.now)
        }) {
            guard answer.request.fingerprint == request.fingerprint else { throw .idempotencyKeyReused }
            guard let index else { continue }
            var author = author
            author.first = try Committed(answer, at: index, memo: answer.request.memo)
            return author
        }
        return author
    }

    /// Keeps the answer to a request with a key whose effect is outside the log.
    public func keep(_ memo: [UInt8], for author: Author) async throws(BackendError) {
        _ = try await commit(.answer, by: author, memo: memo)
    }

    /// Appends a barrier to the log, at which every node computes its digest. Returns the barrier's index.
    public func startVerification(isFull: Bool = false) async throws(BackendError) -> UInt64 {
        let full = ContentDigest.fullVerifyIDs
        let id = isFull ? UInt64.random(in: full) : UInt64.random(in: 0..<full.lowerBound)
        return try await commit(.verification(id: id), by: "").index
    }

    /// The number that the author's Idempotency-Key gives a request; nil without a key.
    package func number(of author: Author, memo: [UInt8] = []) -> RequestNumber? {
        author.key.map {
            RequestNumber(
                IdempotencyKey(subject: author.name, key: $0.scope, blindIndex).digest,
                fingerprint: blindIndex.fingerprint(of: $0.content.bytes), memo: memo)
        }
    }

    /// Returns the cluster's version with all that was committed before the call, and brings `clusterVersion` up to
    /// date. That property alone may lag: a node that has just started knows only the version of its checkpoint, and a
    /// follower may not have applied the end of an upgrade.
    @discardableResult
    public func currentVersion() async throws(BackendError) -> ClusterVersion {
        if clusterVersion < .latest { try await waitForState(.linearizable, deadline: requestDeadline) }
        return clusterVersion
    }

    /// Throws until the upgrade to this version is finished. A running cluster has at least the release before this
    /// program, so only a later version needs a check.
    ///
    /// - Parameter what: the name of the feature in the plural, for the error.
    package func require(_ version: ClusterVersion, for what: String) async throws(BackendError) {
        guard max(clusterVersion, .previous) < version, try await currentVersion() < version else { return }
        throw .conflict(code: .upgradeNotFinished, detail: "\(what) begin when the upgrade is finished")
    }
}

extension Committed<ProposalOutcome> {
    fileprivate init(_ answer: Answer, at index: LogIndex, memo: [UInt8]) throws(BackendError) {
        guard let outcome = try? ProposalOutcome(decoding: answer.outcome) else {
            throw .internal("a kept answer can't be read")
        }
        self.init(outcome, index: index.rawValue, memo: memo)
    }
}

extension ProposalOutcome {
    /// Nil unless it is the outcome of this kind of change.
    package func decoded<Kind: Change>(as type: Kind.Type) -> Kind.Outcome? {
        if case .change(let outcome) = self { outcome.decoded(as: type) } else { nil }
    }
}
