/// With four eyes the training asks for approval, and its note begins with that request. The next step may be weeks away,
/// so readers get the note with what has become of the request since.
extension TrainingNote {
    /// What the note says of a model, without the figures.
    package var headline: String { String(detail.prefix { $0 != ";" }) }

    /// Whether the request has ended without an answer, so that the training may ask again.
    package var hasLapsed: Bool { headline.hasSuffix(Self.lapsed) }

    private static let lapsed = "has ended without an answer"

    package func updated(by state: (_ request: UInt64) -> ChangeRequest.State?) -> TrainingNote {
        // The headline says what the model is like, then " and ", then which request it waits for.
        let clauses = headline.split(separator: " and ", maxSplits: 1)
        guard !hasFailed, clauses.count == 2, let aboutModel = clauses.first, let aboutRequest = clauses.last,
            let number = aboutRequest.split(separator: "request ").dropFirst().first,
            let request = UInt64(number.prefix(while: \.isNumber))
        else { return self }
        let end: String
        switch state(request) {
        case .pending, nil: return self
        case .approved, .emergency: end = "was approved"
        case .rejected: end = "was rejected"
        case .withdrawn, .expired, .dropped: end = Self.lapsed
        }
        return TrainingNote(
            node: node, hasFailed: false,
            detail: "\(aboutModel): request \(request) \(end)" + detail.drop { $0 != ";" },
            timeMicroseconds: timeMicroseconds)
    }
}

extension ControlState {
    package var updatedTraining: TrainingNote? { training?.updated { approvals[$0]?.state } }
}
