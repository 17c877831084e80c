/// What became of a payment. Profiles, counters, cases, figures and training all read this, and never the decision or
/// the outcome alone.
public enum Course: UInt8, Sendable, CaseIterable, BitwiseCopyable {
    case wentThrough
    /// Redoubt blocked it, or an import says that it was blocked.
    case stopped
    /// The issuer, the bank or the application refused it.
    case declined
    /// It was challenged, and has no outcome yet.
    case waiting

    /// A reported outcome outranks the decision: the application knows what happened.
    public init(_ ruling: Ruling, _ outcome: PaymentOutcome?) {
        switch (outcome, ruling.mode, ruling.decision) {
        case (.declined, _, _): self = .declined
        case (nil, .enforced, .block), (nil, .importedStopped, _): self = .stopped
        case (nil, .enforced, .challenge), (nil, .importedWaiting, _): self = .waiting
        default: self = .wentThrough
        }
    }

    public init?(name: String) {
        guard let course = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = course
    }

    /// As the API and the rules spell it.
    public var name: String {
        switch self {
        case .wentThrough: "went_through"
        case .stopped: "stopped"
        case .declined: "declined"
        case .waiting: "waiting"
        }
    }
}

/// All that is known of a payment at some time. The state depends on the latest facts, and not on their order.
public struct PaymentFacts: Sendable, Equatable {
    /// With the outcome, and with the code and the fields that came with it.
    public var event: PaymentEvent
    public var ruling: Ruling
    public var verdict: Verdict?

    public init(_ event: PaymentEvent, _ ruling: Ruling = .approve, verdict: Verdict? = nil) {
        self.event = event
        self.ruling = ruling
        self.verdict = verdict
    }

    public var course: Course { Course(ruling, event.outcome) }
    /// An analyst has seen what speaks against the customer, and has found the payment legitimate.
    package var clearsCustomer: Bool { verdict == .legitimate && ruling.has(.clearable) }
}

/// An outcome that is reported after its payment, or a further report that adds fields to it.
public struct OutcomeEvent: Sendable, Equatable {
    public let before: PaymentFacts
    public let after: PaymentFacts

    /// - Parameter event: the payment with all that the report brings.
    public init(_ before: PaymentFacts, becomes event: PaymentEvent) {
        self.before = before
        after = PaymentFacts(event, before.ruling, verdict: before.verdict)
    }
}

extension LabelEvent {
    package var before: PaymentFacts { PaymentFacts(payment, ruling, verdict: previous) }
    package var after: PaymentFacts { PaymentFacts(payment, ruling, verdict: verdict) }
}
