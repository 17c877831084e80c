/// A decision with its circumstances: whether the application was told to follow it, and whether a person looks.
///
/// For most payments the decision says it all. The others have a `Note`, which is also among their reasons, so that analysts
/// read why a payment was treated differently.
public struct Ruling: Sendable, Equatable {
    /// The raw value is the code of the reason, which no rule can have as its id.
    public enum Note: String, Sendable, CaseIterable {
        case observed = "mode.observing"
        /// An approval does not get it, because it means the same in an import.
        case imported = "mode.import"
        /// What the file of an import says. It counts instead of the decision, which was made afterwards.
        case importedStopped = "import.stopped"
        case importedWaiting = "import.waiting"
        case challengeWithAlert = "alert.review"
        case noAlert = "alert.none"
        /// The alert needs a verdict even if the payment is declined.
        case attack = "alert.attack"
        /// The analyst sees known frauds or a crowd, and a dismissal frees the customer of them.
        case clearable = "alert.clearable"
        /// See `Allowances`.
        case allowed = "customer.allowed"

        public var reason: Reason { Reason(code: rawValue, text: text, points: 0) }

        private var text: String {
            switch self {
            case .observed: "the cluster only observes, so the answer was approve"
            case .imported: "imported, so this decision had no effect"
            case .importedStopped: "imported as stopped at its time, whatever this decision says"
            case .importedWaiting: "imported as challenged at its time, whatever this decision says"
            case .challengeWithAlert: "challenged, and suspicious enough for a review"
            case .noAlert: "declined and no part of an attack, so it needs no verdict"
            case .attack: "it may be part of an attack, so it needs a verdict even if it is declined"
            case .clearable: "a verdict of legitimate clears this customer for later payments too"
            case .allowed: "an analyst has allowed this customer, so the reasons that were looked at don't count"
            }
        }

        /// These bits are part of the log's format.
        fileprivate var bit: UInt16 {
            switch self {
            case .observed: 4
            case .imported: 8
            case .challengeWithAlert: 16
            case .noAlert: 32
            case .attack: 64
            case .importedStopped: 128
            case .importedWaiting: 256
            case .clearable: 512
            case .allowed: 1_024
            }
        }
    }

    public enum Mode: Sendable {
        case enforced, observed, imported, importedStopped, importedWaiting

        /// For an imported payment with this course. A declined one has its outcome to say so.
        public init(importing course: Course) {
            switch course {
            case .stopped: self = .importedStopped
            case .waiting: self = .importedWaiting
            case .wentThrough, .declined: self = .imported
            }
        }
    }

    public static let approve = Ruling(.approve)
    public static let review = Ruling(.review)
    public static let block = Ruling(.block)
    public static let challenge = Ruling(.challenge)

    /// What rules and model decided, whether or not it was enforced.
    public let decision: Decision
    private var bits: UInt16 = 0

    public init(_ decision: Decision) { self.decision = decision }

    /// - Parameter hasNote: whether the payment's reasons have this note.
    public init(_ decision: Decision, where hasNote: (Note) -> Bool) {
        self.decision = decision
        for note in Note.allCases where hasNote(note) { bits |= note.bit }
    }

    public func has(_ note: Note) -> Bool { bits & note.bit != 0 }

    public func with(_ note: Note) -> Ruling {
        var ruling = self
        ruling.bits |= note.bit
        return ruling
    }

    public var notes: [Note] { bits == 0 ? [] : Note.allCases.filter(has) }
    public var mode: Mode {
        if has(.importedStopped) { return .importedStopped }
        if has(.importedWaiting) { return .importedWaiting }
        return has(.observed) ? .observed : has(.imported) ? .imported : .enforced
    }
    /// What the application is told to do.
    public var answer: Decision { has(.observed) ? .approve : decision }
    /// Whether analysts get the payment, unless it is imported.
    public var isAlert: Bool { (decision.isAlert || has(.challengeWithAlert)) && !has(.noAlert) }
    /// Whether analysts get the payment.
    package var reachesAnalysts: Bool { isAlert && (mode == .enforced || mode == .observed) }
    /// For figures that know only decisions, and take reviews and blocks for the alerts.
    public var decisionForAlerts: Decision { isAlert == decision.isAlert ? decision : isAlert ? .review : .approve }
    /// The decision that its alert has: `block` if the payment was stopped and needs no verdict, else `review`.
    public var alertDecision: Decision { answer == .block ? .block : .review }
}

/// Without notes the number is that of the decision.
extension Ruling: RawRepresentable {
    public var rawValue: UInt16 { UInt16(decision.rawValue) | bits }

    public init?(rawValue: UInt16) {
        guard rawValue < 2_048, let decision = Decision(rawValue: UInt8(rawValue & 3)) else { return nil }
        self.decision = decision
        bits = rawValue & ~3
    }
}

extension Decision {
    /// What the decision amounts to with an outcome that was reported later.
    public func course(after outcome: PaymentOutcome?) -> Decision {
        if outcome == .declined { return .block }
        return self == .challenge && outcome == .authorised ? .approve : self
    }
}
