import Events

/// What rules and scores ask for, and the table that makes one ruling of them. docs/analyse/rules.md prints the table.
///
/// A decision answers two questions: what the application does, and whether a person looks. Each demand can only make
/// an answer stricter, so a further rule never weakens protection unless it approves.
struct Demands: Equatable {
    var block = false
    var challenge = false
    var review = false

    func ruling(_ mode: Ruling.Mode) -> Ruling {
        switch mode {
        case .enforced: ruling
        case .observed: ruling.with(.observed)
        case .imported: block || challenge || review ? ruling.with(.imported) : ruling
        case .importedStopped: ruling.with(.importedStopped)
        case .importedWaiting: ruling.with(.importedWaiting)
        }
    }

    private var ruling: Ruling {
        if block { return .block }
        if challenge { return review ? Ruling.challenge.with(.challengeWithAlert) : .challenge }
        return review ? .review : .approve
    }

    mutating func add(_ decision: Decision) {
        switch decision {
        case .approve: break
        case .review: review = true
        case .block: block = true
        case .challenge: challenge = true
        }
    }
}
