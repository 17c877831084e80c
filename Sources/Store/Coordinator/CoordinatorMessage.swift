package import Basics
import Ledger
import Raft

/// The messages between the coordinators of two nodes: a kind, a batch number and the content.
package enum CoordinatorMessage: Sendable {
    /// A proposal for the leader. `batch` is unique among all batches that the sender has ever sent.
    case forward(batch: UInt64, Proposal)
    case reply(batch: UInt64, ProposalReply)

    /// The first byte of a message. The numbers that are missing here belong to `ControlState.kinds`. None may change,
    /// because the nodes of two releases exchange messages during an upgrade.
    package enum Kind: UInt8 {
        case forwardGroups = 1
        case forwardVerification, committedGroups, refused, forwardLabels
        case committedLabels = 7
        case committedNothing = 9
        case forwardReviews = 12
        case committedReviews
        case forwardAudit = 19
        case forwardImport = 24
        case committedImport
        case forwardAnswer, committedBefore, forwardOutcomes, committedOutcomes
    }

    /// The bytes that are reserved for a message at first. The buffer grows for larger ones.
    private static let initialCapacity = 256

    package func encode() -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: Self.initialCapacity)
        switch self {
        case .forward(let batch, let proposal):
            writer.write(proposal.kind)
            writer.write(batch)
            proposal.encode(into: &writer)
        case .reply(let batch, .committed(let index, let outcome)):
            writer.write(outcome.kind)
            writer.write(batch)
            writer.write(index.rawValue)
            outcome.encodeContent(into: &writer)
        case .reply(let batch, .refused(let refusal)): writer.put(Kind.refused.rawValue, batch, refusal)
        }
        return writer.bytes
    }

    package static func decode(_ bytes: UnsafeRawBufferPointer) throws -> CoordinatorMessage {
        var reader = ByteReader(bytes)
        let kind = try reader.read(UInt8.self)
        let batch = try reader.read(UInt64.self)
        let message: CoordinatorMessage
        if kind == Kind.refused.rawValue {
            message = .reply(batch: batch, .refused(try reader.next()))
        } else if let proposal = try Proposal(kind, from: &reader) {
            message = .forward(batch: batch, reader.isAtEnd ? proposal : .numbered(try reader.next(), proposal))
        } else {
            let index = LogIndex(try reader.read())
            message = .reply(batch: batch, .committed(index, try ProposalOutcome(kind, from: &reader)))
        }
        try reader.expectEnd()
        return message
    }
}

private typealias Kind = CoordinatorMessage.Kind

extension Proposal {
    fileprivate var kind: UInt8 {
        switch self {
        case .groups: Kind.forwardGroups.rawValue
        case .labels: Kind.forwardLabels.rawValue
        case .outcomes: Kind.forwardOutcomes.rawValue
        case .import: Kind.forwardImport.rawValue
        case .audit: Kind.forwardAudit.rawValue
        case .reviews: Kind.forwardReviews.rawValue
        case .verification: Kind.forwardVerification.rawValue
        case .answer: Kind.forwardAnswer.rawValue
        case .change(_, let change, nil): type(of: change).kind.messages.plain
        case .change(_, let change, _): type(of: change).kind.messages.conditional
        case .numbered(_, let proposal): proposal.kind
        }
    }

    fileprivate func encode(into writer: inout ByteWriter) {
        switch self {
        case .groups(let groups): writer.writeArray(groups)
        case .labels(let labels): writer.writeArray(labels)
        case .outcomes(let reports): writer.writeArray(reports)
        case .import(let batch): batch.encode(into: &writer)
        case .audit(let batch): batch.encode(into: &writer)
        case .reviews(let reviews): writer.writeArray(reviews)
        case .verification(let id): writer.write(id)
        case .answer: break
        case .change(let author, let change, let precondition):
            precondition?.encode(into: &writer)
            writer.writeString(author)
            change.encode(into: &writer)
        case .numbered(let request, let proposal):
            proposal.encode(into: &writer)
            request.encode(into: &writer)
        }
    }

    /// Returns nil if messages of this kind carry no proposal.
    fileprivate init?(_ kind: UInt8, from reader: inout ByteReader) throws(MalformedBytes) {
        switch Kind(rawValue: kind) {
        case .forwardGroups: self = .groups(try reader.readArray())
        case .forwardLabels: self = .labels(try reader.readArray())
        case .forwardOutcomes: self = .outcomes(try reader.readArray())
        case .forwardImport: self = .import(try ProposedImport(from: &reader))
        case .forwardAudit: self = .audit(try AuditBatch(from: &reader))
        case .forwardReviews: self = .reviews(try reader.readArray())
        case .forwardVerification: self = .verification(id: try reader.read())
        case .forwardAnswer: self = .answer
        case .some: return nil
        case nil:
            func carries(_ other: ChangeKind) -> Bool {
                other.messages.plain == kind || other.messages.conditional == kind
            }
            guard let found = ControlState.kinds.first(where: { carries($0.kind) }) else { return nil }
            let precondition = kind == found.kind.messages.plain ? nil : try Precondition(from: &reader)
            let author = try reader.readString(where: Command.isValid(author:))
            self = .change(author: author, try reader.readChange(where: carries), if: precondition)
        }
    }
}

/// The outcome of a change has no length of its own, so decoding it consumes all bytes that are left.
extension ProposalOutcome: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.write(kind)
        encodeContent(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) { try self.init(reader.read(), from: &reader) }

    fileprivate var kind: UInt8 {
        switch self {
        case .groups: Kind.committedGroups.rawValue
        case .labels: Kind.committedLabels.rawValue
        case .outcomes: Kind.committedOutcomes.rawValue
        case .import: Kind.committedImport.rawValue
        case .reviews: Kind.committedReviews.rawValue
        case .nothing: Kind.committedNothing.rawValue
        case .repeated: Kind.committedBefore.rawValue
        case .change(let outcome): outcome.kind
        }
    }

    fileprivate func encodeContent(into writer: inout ByteWriter) {
        switch self {
        case .groups(let outcomes): writer.writeArray(outcomes)
        case .labels(let outcomes): writer.writeArray(outcomes)
        case .outcomes(let results): writer.writeArray(results)
        case .import(let outcome): outcome.encode(into: &writer)
        case .reviews(let outcomes): writer.writeArray(outcomes)
        case .nothing: break
        case .repeated(let answer): answer.encode(into: &writer)
        case .change(let outcome): writer.append(outcome.bytes)
        }
    }

    fileprivate init(_ kind: UInt8, from reader: inout ByteReader) throws(MalformedBytes) {
        switch Kind(rawValue: kind) {
        case .committedGroups: self = .groups(try reader.readArray())
        case .committedLabels: self = .labels(try reader.readArray())
        case .committedOutcomes: self = .outcomes(try reader.readArray())
        case .committedImport: self = .import(try ImportOutcome(from: &reader))
        case .committedReviews: self = .reviews(try reader.readArray())
        case .committedNothing: self = .nothing
        case .committedBefore: self = .repeated(try reader.next())
        default:
            let outcome = EncodedOutcome(kind: kind, bytes: Array(try reader.take(reader.remaining)))
            guard outcome.outcome != nil else { throw MalformedBytes(offset: 0, reason: "no outcome of kind \(kind)") }
            self = .change(outcome)
        }
    }
}
