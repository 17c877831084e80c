internal import HistoryChecker

/// Payments with their labels, batches, alerts, lists and rules can be read and changed at any node as if there were one
/// copy of each. A node's own copy may be old, but does not get older while no fault affects the node.
package struct RegisterChecker: Checker {
    private static let least = 30

    package init() {}

    package func check(_ history: RunHistory) -> CheckResult {
        var wrong: [String] = []
        var (undecided, readCount, labelCount) = (0, 0, 0)
        for (name, register) in RunRegisters(history).all {
            let (local, shared) = register.observations.divided(by: \.isLocal)
            let (reads, changes) = shared.divided(by: \.call.step.isRead)
            readCount += reads.count { $0.number != nil && $0.payment == nil }
            labelCount += changes.count { if case .label = $0.call.step { true } else { false } }
            let stretches = Dictionary(grouping: local) { Stretch($0, history.faults) }
            for observations in [shared] + stretches.values.map({ changes + $0 }) {
                let search = RegisterSearch(observations, initial: register.initial)
                switch search.verdict {
                case .linearizable: break
                case .undecided: undecided += 1
                case .violated: wrong.append("\(name): \(search.explanation)")
                }
            }
        }
        return .of(
            "registers", wrong: wrong.sorted(),
            looked: "\(readCount) linearizable reads, \(labelCount) labels, \(undecided) undecided",
            isExercised: readCount >= Self.least && labelCount > 0 && undecided == 0)
    }

    /// A time between two faults of a node. What it reads during a fault is judged for itself: the node may lose what it
    /// had, and get it again.
    private struct Stretch: Hashable {
        var node: Int
        var faultsBefore = 0
        var readDuringFault: Int?

        init(_ read: Register.Observation, _ faults: [FaultRecord]) {
            node = read.node
            for fault in faults where fault.excused.contains(node) && fault.started <= read.call.returned! {
                if fault.ended < read.call.invoked { faultsBefore += 1 } else { readDuringFault = read.number }
            }
        }
    }
}

extension [Register.Observation] {
    fileprivate func divided(by property: KeyPath<Element, Bool>) -> (those: [Element], others: [Element]) {
        (filter { $0[keyPath: property] }, filter { !$0[keyPath: property] })
    }
}

/// Whether an order explains some observations of a register, and if not, the first that has no explanation.
private struct RegisterSearch {
    private struct Step: Hashable {
        var step: Register.Step
        /// For a read of a node's own copy: how many others come before it.
        var place: Int?
    }

    private struct State: Hashable {
        var value: String
        var placedReads = 0
    }

    private let observations: [Register.Observation]
    private let initial: State
    private var calls: [Linearizability.Call<Step>] = []

    init(_ observations: [Register.Observation], initial: String) {
        self.observations = observations
        self.initial = State(value: initial)
        let answers = Set(observations.compactMap(\.call.step.answer))
        for observation in observations {
            var call = observation.call
            if call.returned == nil { call.step = call.step.simplified(answers) }
            // A node's own copy may be as old as it likes.
            calls.append(
                Linearizability.Call(
                    Step(step: call.step), invoked: observation.isLocal ? .min : call.invoked, returned: call.returned))
        }
        placeLocalReads()
    }

    /// Reads of a node's own copy have an order if one was answered before the other began.
    private mutating func placeLocalReads() {
        var place = 0
        var last = Int64.min
        let local = observations.indices.filter { observations[$0].isLocal }
        for read in local.sorted(by: { calls[$0].returned! < calls[$1].returned! })
        where observations[read].call.invoked > last {
            calls[read].step.place = place
            place += 1
            last = calls[read].returned!
        }
    }

    var verdict: Linearizability.Verdict { Linearizability.check(calls, initial: initial, apply: Self.apply) }

    private static func apply(_ step: Step, _ state: State) -> State? {
        guard step.place == nil || step.place == state.placedReads,
            let value = Register.apply(step.step, state.value)
        else { return nil }
        return State(value: value, placedReads: state.placedReads + (step.place == nil ? 0 : 1))
    }

    /// The first answer that can't be right, and what would have been.
    var explanation: String {
        let place = Linearizability.firstViolation(calls, initial: initial, apply: Self.apply)
        let wrong = observations[place]
        let values = Set(calls.compactMap(\.step.step.written) + [initial.value, "none"])
        let possible = values.filter { value in
            var calls = calls
            calls[place].step.step = .read(value)
            let early = Linearizability.calls(calls, through: calls[place].returned!)
            return Linearizability.check(early, initial: initial, apply: Self.apply) == .linearizable
        }
        let payment = wrong.payment.map { "\($0) " } ?? ""
        let call = wrong.number.map { "call \($0)" } ?? "at the end"
        return "\(payment)\(wrong.call.step) at node \(wrong.node), \(call); possible: "
            + possible.map(Register.Step.words).sorted().joined(separator: " or ")
    }
}

extension Register.Step {
    /// What a read has found.
    fileprivate var answer: String? { if case .read(let value) = self { value } else { nil } }

    fileprivate var written: String? {
        switch self {
        case .label(let value, _), .write(let value), .swap(let value, _): value
        case .add, .read, .readOther: nil
        }
    }

    /// Changes without an answer are interchangeable if nobody has read what they write. That shortens the search.
    fileprivate func simplified(_ answers: Set<String>) -> Register.Step {
        guard let written, !answers.contains(written) else { return self }
        return switch self {
        case .label: .label("\(written.prefix { $0 != ":" }):", effect: nil)
        case .write: .write("")
        default: self
        }
    }

    fileprivate static func words(_ value: String) -> String {
        switch value {
        case "absent": "not there"
        case "none": "there without a label"
        default: value
        }
    }
}

extension Register.Step: CustomStringConvertible {
    var description: String {
        switch self {
        case .add: "accepted"
        case .label(let value, let effect): "\(effect ?? "changed") by the label \(value)"
        case .write(let value): "replaced by \(value)"
        case .swap(let value, let expected): "changed from \(expected) to \(value)"
        case .read(let value): Self.words(value)
        case .readOther("absent"): "there"
        case .readOther(let value): "not \(value)"
        }
    }
}
