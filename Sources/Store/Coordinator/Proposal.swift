import Basics
import Detection
package import Ledger
package import Raft

/// A change that the leader is asked to append to the log.
package enum Proposal: Sendable {
    /// Payments, with one group for each request or batch of a stream.
    case groups([ProposedGroup])
    /// At least one label.
    case labels([ProposedLabel])
    /// At least one review.
    case reviews([ProposedReview])
    /// At least one outcome.
    case outcomes([OutcomeReport])
    /// A batch of an import.
    case `import`(ProposedImport)
    case change(author: String, any Change, if: Precondition? = nil)
    /// Records for the audit log.
    case audit(AuditBatch)
    /// A barrier at which every node computes its digest.
    case verification(id: UInt64)
    /// Changes nothing. With a number it keeps the answer to a request whose effect is outside the log.
    case answer
    /// A proposal that takes effect once, however often it is sent. Payments need no number, because they have ids.
    indirect case numbered(RequestNumber, Proposal)
}

/// The answer to a proposal that is committed.
package enum ProposalOutcome: Sendable, Equatable {
    /// One for each group.
    case groups([GroupOutcome])
    /// One for each label.
    case labels([LabelOutcome])
    /// One for each review.
    case reviews([ReviewOutcome])
    /// One for each report.
    case outcomes([ReportResult])
    case `import`(ImportOutcome)
    case change(EncodedOutcome)
    /// The answer to a verification or audit records.
    case nothing
    /// The first answer to a proposal whose number has come before.
    case repeated(Answer)

    /// Whether the whole request was refused. Such a request does not use up its Idempotency-Key.
    package var isRefusal: Bool {
        switch self {
        case .labels(let outcomes): outcomes.allSatisfy { $0 == .unknownTransaction }
        case .reviews(let outcomes):
            outcomes.allSatisfy { if case .conflict = $0 { true } else { $0 == .unknownAlert } }
        case .outcomes(let results): results.allSatisfy(\.isRefusal)
        case .import(let outcome): !outcome.reused.isEmpty
        case .change(let outcome): outcome.outcome?.effect == .refused
        case .groups, .nothing, .repeated: false
        }
    }
}

package enum ProposalReply: Sendable {
    /// The proposal is committed at or below the index.
    case committed(LogIndex, ProposalOutcome)
    case refused(Refusal)

    /// Why a proposal was not committed. After every refusal but `leadershipLost`, this copy of it has had no effect.
    package enum Refusal: UInt8, Sendable, ByteCodable {
        /// This node does not lead.
        case notLeader = 1
        /// The leader lost the leadership while the proposal was under way, so it may or may not be committed.
        case leadershipLost
        /// The leader's queue or its log is full.
        case overloaded
        /// The leader's PostgreSQL is away, so the leader can't check for a repetition or find the payment.
        case lookUpUnavailable
        /// The leader can't decrypt a body, because the nodes' sealing keys differ.
        case unreadable
        /// The request's number was used for other content.
        case keyReused
        /// An entry can't hold the proposal's payments with their bodies and reasons.
        case tooLarge
    }
}

/// Estimates of the bytes that the parts of a proposal need in an entry, apart from contents whose size is known.
private enum EstimatedBytes {
    static let header = 64
    static let payment = 72
    static let streamRange = 128
    static let streamOffset = 8
    static let deadLetter = 256
    static let review = 1_280
    static let importedLabel = 320
    /// The leader adds the payment's body to a label or an outcome. This estimate keeps a batch of them within an entry.
    static let addedBody = 8_192

    static func of(_ records: [ProposedRecord]) -> Int {
        records.reduce(header) { $0 + payment + $1.body.count }
    }

    static func of(_ group: ProposedGroup) -> Int {
        var bytes = of(group.records)
        for origin in group.origins {
            let waits = origin.range.waits.begun.count + origin.range.waits.ended.count
            bytes += streamRange + streamOffset * waits
            for letter in origin.deadLetters { bytes += deadLetter + letter.content.count }
        }
        for report in group.reports { bytes += report.byteCount }
        return bytes
    }

    static func of(_ report: OutcomeReport) -> Int {
        // An outcome with details or a code has the amended body as well.
        let bodies = report.mayAmend ? 2 : 1
        return bodies * addedBody + report.fields.bytes.count
    }
}

extension Proposal {
    /// An estimate of the proposal's size in an entry, by which queues and batches are limited.
    var byteCount: Int {
        switch self {
        case .groups(let groups): groups.reduce(0) { $0 + EstimatedBytes.of($1) }
        case .labels(let labels): labels.count * EstimatedBytes.addedBody
        case .outcomes(let reports): reports.reduce(0) { $0 + EstimatedBytes.of($1) }
        case .reviews(let reviews): reviews.reduce(0) { $0 + EstimatedBytes.review + ($1.note?.count ?? 0) }
        case .import(let batch): EstimatedBytes.of(batch.records) + batch.labels.count * EstimatedBytes.importedLabel
        case .audit(let batch): batch.byteCount
        case .change(_, let change, _): change.byteCount
        case .verification, .answer: EstimatedBytes.header
        case .numbered(let request, let proposal): request.memo.count + proposal.byteCount
        }
    }

    /// The number of payments, dead letters, labels or reviews.
    var recordCount: Int {
        switch self {
        case .groups(let groups): groups.reduce(0) { $0 + $1.records.count + $1.deadLetterCount + $1.reports.count }
        case .labels(let labels): labels.count
        case .import(let batch): batch.records.count + batch.labels.count
        case .reviews(let reviews): reviews.count
        case .outcomes(let reports): reports.count
        case .audit, .change, .verification, .answer: 0
        case .numbered(_, let proposal): proposal.recordCount
        }
    }

    /// Returns the proposal as it must be sent again if its first copy may be committed. Its ids are marked as possibly
    /// known, so that the leader looks them up. Its precondition is marked too, because the first copy may have made it
    /// false. Streams and numbered proposals need no mark: their offsets and numbers prevent repetitions.
    package func markedAsRepetition() -> Proposal {
        switch self {
        case .groups(var groups):
            for position in groups.indices where groups[position].stream == nil { groups[position].mayBeKnown = true }
            return .groups(groups)
        case .change(let author, let change, let precondition?):
            return .change(author: author, change, if: precondition.repeated)
        default: return self
        }
    }

    var isPayments: Bool { if case .groups = self { true } else { false } }
    var isOutcomes: Bool { if case .outcomes = self { true } else { false } }

    /// The proposal's outcomes or labels; nil for any other kind of proposal.
    var reports: [ProposedReport.Content]? {
        switch self {
        case .outcomes(let reports): reports.map { .outcome($0) }
        case .labels(let labels): labels.map { .label($0) }
        default: nil
        }
    }

    /// The groups that the proposal adds to an entry of payments.
    var groups: [ProposedGroup] {
        if case .groups(let groups) = self { return groups }
        guard let reports else { return [] }
        return [ProposedGroup(reports: reports)]
    }

    /// Whether the proposal has only payments for which customers wait.
    var isDecisions: Bool {
        guard case .groups(let groups) = self else { return false }
        return groups.allSatisfy { $0.stream == nil && 1...Command.paymentsOfLiveRequest ~= $0.records.count }
    }

    /// Whether the proposal's sender can produce rows faster than PostgreSQL stores them.
    var isBulk: Bool {
        switch self {
        case .groups: !isDecisions
        case .import: true
        case .change(_, let change, _): change.rowCount > 1
        default: false
        }
    }

    /// Whether both can be merged: two proposals of groups, of labels or of outcomes.
    func isJoinable(with other: Proposal) -> Bool {
        switch (self, other) {
        case (.groups, .groups), (.labels, .labels), (.outcomes, .outcomes): true
        default: false
        }
    }

    /// Merges joinable proposals in their order, or payments with the outcomes and labels that share their entry.
    static func joined(_ proposals: [Proposal]) -> Proposal {
        guard proposals.count > 1 else { return proposals[0] }
        if proposals.contains(where: \.isPayments) { return .groups(proposals.flatMap(\.groups)) }
        var labels: [ProposedLabel] = []
        var reports: [OutcomeReport] = []
        for proposal in proposals {
            switch proposal {
            case .labels(let own): labels += own
            case .outcomes(let own): reports += own
            default: preconditionFailure("such a proposal travels alone")
            }
        }
        precondition(proposals.allSatisfy(proposals[0].isJoinable), "proposals of two kinds are not joined")
        return reports.isEmpty ? .labels(labels) : .outcomes(reports)
    }
}

extension ProposalOutcome {
    /// Returns the answer to `proposal` within the answer to a merged proposal, and moves `start` past it. Returns nil
    /// if the rest is too short or of another kind.
    func part(for proposal: Proposal, from start: inout Int) -> ProposalOutcome? {
        func split<Part>(_ all: [Part], _ count: Int, _ make: ([Part]) -> Self) -> Self? {
            let range = start..<start + count
            guard range.upperBound <= all.count else { return nil }
            start = range.upperBound
            return make(Array(all[range]))
        }
        return switch (proposal, self) {
        case (.groups(let own), .groups(let all)): split(all, own.count, Self.groups)
        case (.labels(let own), .labels(let all)): split(all, own.count, Self.labels)
        case (.outcomes(let own), .outcomes(let all)): split(all, own.count, Self.outcomes)
        case (.labels, .groups(let all)), (.outcomes, .groups(let all)):
            split(all, 1, Self.groups).flatMap { $0.answers(to: proposal) }
        case (.groups, _), (.labels, _), (.outcomes, _): nil
        default: self
        }
    }

    /// Returns the answer to outcomes or labels that were a group in an entry of payments.
    private func answers(to proposal: Proposal) -> ProposalOutcome? {
        guard case .groups(let own) = self, case .reported(let answers)? = own.first else { return nil }
        var results: [ReportResult] = []
        var outcomes: [LabelOutcome] = []
        for case .outcome(let result) in answers { results.append(result) }
        for case .label(let outcome) in answers { outcomes.append(outcome) }
        return proposal.isOutcomes ? .outcomes(results) : .labels(outcomes)
    }
}
