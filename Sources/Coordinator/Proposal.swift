package import Basics
package import Ledger
package import Raft

/// A change that the leader is asked to append to the log.
package enum Proposal: Sendable {
    case groups([ProposedGroup])
    /// At least one.
    case labels([ProposedLabel])
    /// At least one.
    case reviews([ProposedReview])
    /// A batch of an import. From version 0.2 on.
    case past(ProposedPast)
    case change(author: String, RegistryChange, if: Precondition? = nil)
    /// A revocation, or a step of four eyes.
    case access(author: String, AccessChange)
    /// Changes of webhooks and deliveries; at least one. A condition goes with a single change of a webhook.
    case outbox(author: String, [OutboxChange], if: Precondition? = nil)
    /// Records for the audit log. From version 0.2 on.
    case audit(AuditBatch)
    /// Sets the offset at which a stream continues.
    /// - Parameter onlyIfUnknown: for a reader that sets where the stream starts. From version 0.3 on.
    case stream(author: String, StreamChange, onlyIfUnknown: Bool = false)
    /// Keys, retention and erasure.
    case lifecycle(author: String, LifecycleChange)
    /// All nodes are to keep to this version. Every member must know it.
    case upgrade(author: String, to: ClusterVersion)
    /// A barrier at which every node computes its digest.
    case verification(id: UInt64)
}

/// The answer to a proposal that is committed.
package enum ProposalOutcome: Sendable, Equatable {
    /// One for each group.
    case groups([GroupOutcome])
    /// One for each label.
    case labels([LabelOutcome])
    /// One for each review.
    case reviews([ReviewOutcome])
    case past(PastOutcome)
    case change(RegistryOutcome)
    /// Also the answer to a change that has to wait for a second person.
    case access(AccessOutcome)
    /// One for each change.
    case outbox([OutboxOutcome])
    case stream(StreamChangeOutcome)
    case lifecycle(LifecycleOutcome)
    /// The answer to an upgrade, a verification or audit records.
    case nothing
}

package enum ProposalReply: Sendable {
    /// Committed at or below the index.
    case committed(LogIndex, ProposalOutcome)
    case refused(Refusal)

    package enum Refusal: UInt8, Sendable, ByteCodable {
        /// This node does not lead. Nothing was taken.
        case notLeader = 1
        /// The leader lost the leadership while the proposal was under way, so it may or may not have been taken.
        case leadershipLost
        /// The leader's queue is full. Nothing was taken.
        case overloaded
        /// The leader's PostgreSQL is away, so the leader can't check for a repetition or find the payment. Nothing was
        /// taken.
        case lookUpUnavailable
        /// The leader can't decrypt a body, because the nodes' sealing keys differ. Nothing was taken.
        case unreadable
    }
}

extension Proposal {
    var byteCount: Int {
        switch self {
        case .groups(let groups):
            groups.reduce(0) { total, group in
                let letters = group.stream?.deadLetters.reduce(128) { $0 + $1.content.count + 256 } ?? 0
                return total + letters + group.records.reduce(64) { $0 + $1.body.count + 72 }
            }
        // The leader adds the payments' bodies.
        case .labels(let labels): labels.count * 320
        case .reviews(let reviews): reviews.reduce(0) { $0 + 1_280 + ($1.note?.count ?? 0) }
        case .past(let past): past.records.reduce(64 + past.labels.count * 320) { $0 + $1.body.count + 72 }
        case .audit(let batch): batch.byteCount
        case .change(_, let change, _): change.byteCount
        case .access(_, let change): change.byteCount
        case .outbox(_, let changes, _): changes.reduce(256) { $0 + $1.byteCount }
        case .lifecycle(_, let change): change.byteCount
        case .stream, .upgrade: 1_024
        case .verification: 64
        }
    }

    /// The number of payments, dead letters, labels or reviews.
    var recordCount: Int {
        switch self {
        case .groups(let groups): groups.reduce(0) { $0 + $1.records.count + ($1.stream?.deadLetters.count ?? 0) }
        case .labels(let labels): labels.count
        case .past(let past): past.records.count + past.labels.count
        case .audit: 0
        case .reviews(let reviews): reviews.count
        case .change, .outbox, .access, .lifecycle, .stream, .upgrade, .verification: 0
        }
    }

    /// Marks all ids as possibly known, so that the leader looks them up, and what may have failed its condition by
    /// its own effect. Streams don't need this: their offsets already prevent repetitions.
    package func markedAsRepetition() -> Proposal {
        switch self {
        case .groups(var groups):
            for position in groups.indices where groups[position].stream == nil { groups[position].mayBeKnown = true }
            return .groups(groups)
        case .change(let author, let change, let precondition?):
            return .change(author: author, change, if: precondition.repeated)
        case .outbox(let author, let changes, let precondition?):
            return .outbox(author: author, changes, if: precondition.repeated)
        default: return self
        }
    }

    var isPayments: Bool { if case .groups = self { true } else { false } }

    /// Whether both can be merged: two proposals of groups, or two of labels.
    func isJoinable(with other: Proposal) -> Bool {
        switch (self, other) {
        case (.groups, .groups), (.labels, .labels): true
        default: false
        }
    }

    /// Merges joinable proposals in their order.
    static func joined(_ proposals: [Proposal]) -> Proposal {
        guard proposals.count > 1 else { return proposals[0] }
        var groups: [ProposedGroup] = []
        var labels: [ProposedLabel] = []
        for proposal in proposals {
            switch proposal {
            case .groups(let own): groups += own
            case .labels(let own): labels += own
            default: preconditionFailure("such a proposal travels alone")
            }
        }
        precondition(groups.isEmpty || labels.isEmpty, "proposals of two kinds are not joined")
        return groups.isEmpty ? .labels(labels) : .groups(groups)
    }
}

extension ProposalOutcome {
    /// Removes and returns the answer to `proposal` from the front of the answer to a merged proposal. Nil if the rest
    /// is too short or of another kind.
    package mutating func removeFirst(for proposal: Proposal) -> ProposalOutcome? {
        switch (proposal, self) {
        case (.groups(let groups), .groups(let outcomes)):
            guard outcomes.count >= groups.count else { return nil }
            self = .groups(Array(outcomes.dropFirst(groups.count)))
            return .groups(Array(outcomes.prefix(groups.count)))
        case (.labels(let labels), .labels(let outcomes)):
            guard outcomes.count >= labels.count else { return nil }
            self = .labels(Array(outcomes.dropFirst(labels.count)))
            return .labels(Array(outcomes.prefix(labels.count)))
        case (.audit, .nothing), (.past, .past): return self
        case (.reviews(let reviews), .reviews(let outcomes)): return reviews.count == outcomes.count ? self : nil
        case (.outbox(_, let changes, _), .outbox(let outcomes)): return changes.count == outcomes.count ? self : nil
        case (.access, .access), (.change, .access): return self
        case (.lifecycle, .lifecycle): return self
        case (.change, .change), (.stream, .stream), (.upgrade, .nothing), (.verification, .nothing): return self
        default: return nil
        }
    }
}

/// The messages between the coordinators of two nodes: a kind, a batch number and the content.
package enum CoordinatorMessage: Sendable {
    /// For the leader. `batch` is unique among all batches that the sender has ever sent.
    case forward(batch: UInt64, Proposal)
    case reply(batch: UInt64, ProposalReply)

    fileprivate enum Kind: UInt8, ByteCodable {
        case forwardGroups = 1
        case forwardVerification, committedGroups, refused
        case forwardLabels, forwardChange, committedLabels, committedChange, committedVerification
        case forwardStreamChange, committedStreamChange
        case forwardReviews, committedReviews, forwardOutbox, committedOutbox
        case forwardUpgrade
        /// Version 0.1 does not know these.
        case forwardConditionalChange, forwardConditionalOutbox
        case forwardAudit, forwardAccess, committedAccess, forwardLifecycle, committedLifecycle
        case forwardPast, committedPast
        /// Version 0.2 does not know this one.
        case forwardStreamStart
    }

    package func encode() -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: 256)
        switch self {
        case .forward(let batch, let proposal):
            writer.write(proposal.kind.rawValue)
            writer.write(batch)
            proposal.encode(into: &writer)
        case .reply(let batch, .committed(let index, let outcome)):
            writer.write(outcome.kind.rawValue)
            writer.write(batch)
            writer.write(index.rawValue)
            outcome.encode(into: &writer)
        case .reply(let batch, .refused(let refusal)):
            writer.write(Kind.refused.rawValue)
            writer.write(batch)
            writer.write(refusal.rawValue)
        }
        return writer.bytes
    }

    package static func decode(_ bytes: UnsafeRawBufferPointer) throws -> CoordinatorMessage {
        var reader = ByteReader(bytes)
        let kind = try Kind(from: &reader)
        let batch = try reader.read(UInt64.self)
        let message: CoordinatorMessage
        if kind == .refused {
            message = .reply(batch: batch, .refused(try ProposalReply.Refusal(from: &reader)))
        } else if let proposal = try Proposal(kind, from: &reader) {
            message = .forward(batch: batch, proposal)
        } else {
            let index = LogIndex(try reader.read())
            message = .reply(batch: batch, .committed(index, try ProposalOutcome(kind, from: &reader)))
        }
        try reader.expectEnd()
        return message
    }
}

extension Proposal {
    fileprivate var kind: CoordinatorMessage.Kind {
        switch self {
        case .groups: .forwardGroups
        case .labels: .forwardLabels
        case .past: .forwardPast
        case .audit: .forwardAudit
        case .reviews: .forwardReviews
        case .access: .forwardAccess
        case .change(_, _, let precondition): precondition == nil ? .forwardChange : .forwardConditionalChange
        case .outbox(_, _, let precondition): precondition == nil ? .forwardOutbox : .forwardConditionalOutbox
        case .lifecycle: .forwardLifecycle
        case .stream(_, _, let onlyIfUnknown): onlyIfUnknown ? .forwardStreamStart : .forwardStreamChange
        case .upgrade: .forwardUpgrade
        case .verification: .forwardVerification
        }
    }

    fileprivate func encode(into writer: inout ByteWriter) {
        switch self {
        case .groups(let groups): writer.writeArray(groups)
        case .labels(let labels): writer.writeArray(labels)
        case .past(let past): past.encode(into: &writer)
        case .audit(let batch): batch.encode(into: &writer)
        case .reviews(let reviews): writer.writeArray(reviews)
        case .change(let author, let change, let precondition):
            precondition?.encode(into: &writer)
            writer.writeString(author)
            change.encode(into: &writer)
        case .outbox(let author, let changes, let precondition):
            precondition?.encode(into: &writer)
            writer.writeString(author)
            writer.writeArray(changes)
        case .access(let author, let change):
            writer.writeString(author)
            change.encode(into: &writer)
        case .lifecycle(let author, let change):
            writer.writeString(author)
            change.encode(into: &writer)
        case .stream(let author, let change, _):
            writer.writeString(author)
            change.encode(into: &writer)
        case .upgrade(let author, let version):
            writer.writeString(author)
            version.encode(into: &writer)
        case .verification(let id): writer.write(id)
        }
    }

    /// Nil if messages of this kind forward nothing.
    fileprivate init?(_ kind: CoordinatorMessage.Kind, from reader: inout ByteReader) throws(MalformedBytes) {
        func author() throws(MalformedBytes) -> String { try reader.readString(where: Command.isValid(author:)) }
        switch kind {
        case .forwardGroups: self = .groups(try reader.readArray())
        case .forwardLabels: self = .labels(try reader.readArray())
        case .forwardPast: self = .past(try ProposedPast(from: &reader))
        case .forwardAudit: self = .audit(try AuditBatch(from: &reader))
        case .forwardReviews: self = .reviews(try reader.readArray())
        case .forwardChange: self = .change(author: try author(), try RegistryChange(from: &reader))
        case .forwardAccess: self = .access(author: try author(), try AccessChange(from: &reader))
        case .forwardOutbox: self = .outbox(author: try author(), try reader.readArray())
        case .forwardConditionalChange:
            let precondition = try Precondition(from: &reader)
            self = .change(author: try author(), try RegistryChange(from: &reader), if: precondition)
        case .forwardConditionalOutbox:
            let precondition = try Precondition(from: &reader)
            self = .outbox(author: try author(), try reader.readArray(), if: precondition)
        case .forwardLifecycle: self = .lifecycle(author: try author(), try LifecycleChange(from: &reader))
        case .forwardStreamChange, .forwardStreamStart:
            self = .stream(
                author: try author(), try StreamChange(from: &reader), onlyIfUnknown: kind == .forwardStreamStart)
        case .forwardUpgrade: self = .upgrade(author: try author(), to: try ClusterVersion(from: &reader))
        case .forwardVerification: self = .verification(id: try reader.read())
        default: return nil
        }
    }
}

extension ProposalOutcome {
    fileprivate var kind: CoordinatorMessage.Kind {
        switch self {
        case .groups: .committedGroups
        case .labels: .committedLabels
        case .past: .committedPast
        case .reviews: .committedReviews
        case .outbox: .committedOutbox
        case .change: .committedChange
        case .access: .committedAccess
        case .lifecycle: .committedLifecycle
        case .stream: .committedStreamChange
        case .nothing: .committedVerification
        }
    }

    fileprivate func encode(into writer: inout ByteWriter) {
        switch self {
        case .groups(let outcomes): writer.writeArray(outcomes)
        case .labels(let outcomes): writer.writeArray(outcomes)
        case .past(let outcome): outcome.encode(into: &writer)
        case .reviews(let outcomes): writer.writeArray(outcomes)
        case .outbox(let outcomes): writer.writeArray(outcomes)
        case .change(let outcome): outcome.encode(into: &writer)
        case .access(let outcome): outcome.encode(into: &writer)
        case .lifecycle(let outcome): outcome.encode(into: &writer)
        case .stream(let outcome): outcome.encode(into: &writer)
        case .nothing: break
        }
    }

    fileprivate init(_ kind: CoordinatorMessage.Kind, from reader: inout ByteReader) throws(MalformedBytes) {
        switch kind {
        case .committedGroups: self = .groups(try reader.readArray())
        case .committedLabels: self = .labels(try reader.readArray())
        case .committedPast: self = .past(try PastOutcome(from: &reader))
        case .committedReviews: self = .reviews(try reader.readArray())
        case .committedOutbox: self = .outbox(try reader.readArray())
        case .committedAccess: self = .access(try AccessOutcome(from: &reader))
        case .committedChange: self = .change(try RegistryOutcome(from: &reader))
        case .committedLifecycle: self = .lifecycle(try LifecycleOutcome(from: &reader))
        case .committedStreamChange: self = .stream(try StreamChangeOutcome(from: &reader))
        default: self = .nothing
        }
    }
}
