public import Basics
import Detection
public import Security

/// What has become of an alert: of a payment that was decided otherwise than approve.
public enum AlertState: UInt8, Sendable, CaseIterable, ByteCodable {
    /// Nobody has taken it up.
    case open = 0
    case assigned = 1
    /// It was fraud.
    case confirmed = 2
    /// It was not.
    case dismissed = 3
    /// The payment was declined before anybody took it up, so it needs no verdict. From version 0.4 on.
    case declined = 4

    var hasVerdict: Bool { self == .confirmed || self == .dismissed }

    /// As the API and the database spell it.
    public var name: String {
        switch self {
        case .open: "open"
        case .assigned: "assigned"
        case .confirmed: "confirmed"
        case .dismissed: "dismissed"
        case .declined: "declined"
        }
    }

    public init?(name: some StringProtocol) {
        guard let state = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = state
    }
}

/// The state of an alert, and who works on it.
public struct AlertStanding: Sendable, Equatable {
    public internal(set) var state: AlertState
    /// Who looks after it; stays when the alert is decided.
    public internal(set) var assignee: String?
    /// Reviews so far.
    public internal(set) var revision: UInt32
    /// The newest review's own number; nil: there was none.
    public internal(set) var lastReview: UInt128?

    public init(state: AlertState, assignee: String?, revision: UInt32, lastReview: UInt128?) {
        self.state = state
        self.assignee = assignee
        self.revision = revision
        self.lastReview = lastReview
    }

    /// Nobody has looked at it.
    public static let new = AlertStanding(state: .open, assignee: nil, revision: 0, lastReview: nil)

    func after(_ review: ProposedReview) -> AlertStanding {
        var standing = self
        switch review.action {
        case .assign(let assignee):
            standing.state = assignee == nil ? .open : .assigned
            standing.assignee = assignee
        case .confirm: standing.state = .confirmed
        case .dismiss: standing.state = .dismissed
        case .close: standing.state = .declined
        case .note: break
        }
        standing.revision += 1
        standing.lastReview = review.number
        return standing
    }
}

/// What somebody does with an alert.
public enum ReviewAction: Sendable, Equatable {
    /// They look after it from now on, and a verdict is taken back; nil: nobody does.
    case assign(to: String?)
    /// It was fraud: the payment is labelled so.
    case confirm
    /// It was not: the payment is labelled legitimate.
    case dismiss
    /// Something is written down.
    case note
    /// The payment was declined. Only the leader does this, and it gives no label.
    case close

    public var name: String {
        switch self {
        case .assign: "assign"
        case .confirm: "confirm"
        case .dismiss: "dismiss"
        case .note: "note"
        case .close: "close"
        }
    }

    /// The label that it gives the payment.
    var verdict: Verdict? {
        switch self {
        case .confirm: .fraud
        case .dismiss: .legitimate
        case .assign, .note, .close: nil
        }
    }
}

/// A review of an alert on its way to the leader.
public struct ProposedReview: Sendable, Equatable {
    /// Its own: the same review again changes nothing.
    public let number: UInt128
    /// The payment's.
    public let id: TransactionID
    /// A token's subject, at most `Command.maximumAuthorBytes` bytes.
    public let author: String
    public let action: ReviewAction
    /// Only if so many reviews came before it; nil: in any case.
    public let expecting: UInt32?
    /// For people; sealed, see `ReviewNote`. `.note` has one.
    public var note: [UInt8]?

    public static let maximumAssigneeLength = 255

    public init(
        number: UInt128, id: TransactionID, author: String, action: ReviewAction, expecting: UInt32?, note: [UInt8]?
    ) {
        precondition(Command.isValid(author: author), "an author's name is bounded")
        precondition((note?.count ?? 0) <= ReviewNote.maximumSealedBytes, "a note is bounded")
        self.number = number
        self.id = id
        self.author = author
        self.action = action
        self.expecting = expecting
        self.note = note
    }

    /// Whether alerts may be assigned to this name: 1...255 characters, none of them a control character.
    public static func isValid(assignee: String) -> Bool {
        !assignee.isEmpty && assignee.hasAtMost(characters: maximumAssigneeLength)
            && !assignee.utf8.contains { $0 < 0x20 || $0 == 0x7F }
    }
}

/// What became of a review. Final once the entry that carries it is committed.
public enum ReviewOutcome: Sendable, Equatable {
    /// The alert's new state, and what the review's verdict did as a label; nil: it has none.
    case reviewed(AlertStanding, label: LabelOutcome?)
    /// This very review was made before: nothing was done.
    case repeated(AlertStanding)
    /// Somebody else was faster: the alert does not stand as was expected, and nothing was done.
    case conflict(AlertStanding)
    /// The payment is unknown, or was approved.
    case unknownAlert
}

/// The text of a review.
public enum ReviewNote {
    /// In characters.
    public static let maximumLength = 4_096
    static let maximumSealedBytes = 4 * maximumLength + Sealer.overhead

    /// Sealed for this review: it opens with no other.
    public static func seal(_ text: String, of number: UInt128, _ sealer: Sealer) -> [UInt8] {
        precondition(text.hasAtMost(characters: maximumLength), "a note is bounded")
        return sealer.seal(Array(text.utf8), associatedData: withUnsafeBytes(of: number.bigEndian, Array.init))
    }

    public static func open(_ sealed: [UInt8], of number: UInt128, _ sealer: Sealer) throws -> String {
        let plain = try sealer.open(sealed, associatedData: withUnsafeBytes(of: number.bigEndian, Array.init))
        return String(decoding: plain, as: UTF8.self)
    }
}

/// A review of an alert as the log and every database hold it: what was done, and the alert's state since.
public struct LedgerReview: Sendable, Equatable {
    /// The payment's.
    public let id: TransactionID
    public let author: String
    public let action: ReviewAction
    /// Sealed; see `ReviewNote`.
    public let note: [UInt8]?
    /// Afterwards. `lastReview` is this one's number.
    public let standing: AlertStanding
    /// A verdict that is news of the payment, or what takes one back.
    public let label: LedgerLabel?

    public init(
        id: TransactionID, author: String, action: ReviewAction, note: [UInt8]?, standing: AlertStanding,
        label: LedgerLabel?
    ) {
        self.id = id
        self.author = author
        self.action = action
        self.note = note
        self.standing = standing
        self.label = label
    }

    /// The source of the label that a review by this author gives.
    public static func labelSource(of author: String) -> String {
        var source = LabelSources.verdictPrefix
        for character in author.unicodeScalars
        where character.value >= 0x20 && character.value != 0x7F {
            guard source.utf8.count + UTF8.width(character) <= ProposedLabel.maximumSourceLength else { break }
            source.unicodeScalars.append(character)
        }
        return source
    }
}

// MARK: - Between nodes, and in the log

extension AlertStanding: ByteCodable {
    public static let minimumByteCount = 7

    public func encode(into writer: inout ByteWriter) { writer.put(state.rawValue, assignee, revision, lastReview) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        state = try AlertState(from: &reader)
        assignee = try reader.readAssignee()
        revision = try reader.read()
        lastReview = try reader.readOptional()
    }
}

extension ReviewAction: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case assign = 0
        case confirm = 1
        case dismiss = 2
        case note = 3
        case close = 4
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .assign(let assignee): writer.put(Tag.assign, assignee)
        case .confirm: writer.write(Tag.confirm.rawValue)
        case .dismiss: writer.write(Tag.dismiss.rawValue)
        case .note: writer.write(Tag.note.rawValue)
        case .close: writer.write(Tag.close.rawValue)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .assign: self = .assign(to: try reader.readAssignee())
        case .confirm: self = .confirm
        case .dismiss: self = .dismiss
        case .note: self = .note
        case .close: self = .close
        }
    }
}

extension ProposedReview: ByteCodable {
    public static let minimumByteCount = 37

    public func encode(into writer: inout ByteWriter) {
        writer.put(number, id.rawValue, author, action, expecting, note)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        number = try reader.read()
        id = try TransactionID(from: &reader)
        author = try reader.readString(where: Command.isValid(author:))
        action = try ReviewAction(from: &reader)
        expecting = try reader.readOptional()
        note = try reader.readNote()
    }
}

extension ReviewOutcome: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case reviewed = 0
        case labelled = 1
        case repeated = 2
        case conflict = 3
        case unknownAlert = 4
    }

    public func encode(into writer: inout ByteWriter) {
        let (tag, standing, label): (Tag, AlertStanding?, LabelOutcome?) =
            switch self {
            case .reviewed(let standing, let label): (label == nil ? .reviewed : .labelled, standing, label)
            case .repeated(let standing): (.repeated, standing, nil)
            case .conflict(let standing): (.conflict, standing, nil)
            case .unknownAlert: (.unknownAlert, nil, nil)
            }
        writer.write(tag.rawValue)
        standing?.encode(into: &writer)
        label?.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .reviewed: self = .reviewed(try AlertStanding(from: &reader), label: nil)
        case .labelled:
            let standing = try AlertStanding(from: &reader)
            self = .reviewed(standing, label: try LabelOutcome(from: &reader))
        case .repeated: self = .repeated(try AlertStanding(from: &reader))
        case .conflict: self = .conflict(try AlertStanding(from: &reader))
        case .unknownAlert: self = .unknownAlert
        }
    }
}

extension LedgerReview: ByteCodable {
    public static let minimumByteCount = 28

    /// About as many as it encodes to.
    var byteCount: Int { 1_024 + (note?.count ?? 0) + (label.map { $0.body.count + 128 } ?? 0) }

    public func encode(into writer: inout ByteWriter) {
        writer.put(id.rawValue, author, action, note, standing, label)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        id = try TransactionID(from: &reader)
        author = try reader.readString(where: Command.isValid(author:))
        action = try ReviewAction(from: &reader)
        note = try reader.readNote()
        standing = try AlertStanding(from: &reader)
        label = try reader.readOptional()
        guard label == nil || label?.id == id else {
            throw MalformedBytes(offset: reader.offset, reason: "a label of another payment than the review is of")
        }
    }
}

extension ByteReader {
    fileprivate mutating func readAssignee() throws(MalformedBytes) -> String? {
        let assignee = try readOptional(String.self)
        guard assignee.map(ProposedReview.isValid(assignee:)) ?? true else {
            throw MalformedBytes(offset: offset, reason: "an assignee of \(assignee?.utf8.count ?? 0) bytes")
        }
        return assignee
    }

    fileprivate mutating func readNote() throws(MalformedBytes) -> [UInt8]? {
        let note = try readOptional([UInt8].self)
        guard note?.count ?? 0 <= ReviewNote.maximumSealedBytes else {
            throw MalformedBytes(offset: offset, reason: "a note of \(note?.count ?? 0) bytes")
        }
        return note
    }
}
