internal import API
import Basics
internal import Coordinator
internal import Ledger
import LedgerStore
internal import Raft
internal import RaftLog
internal import RaftSimulator
internal import Security

/// A leader's proposed update, with what only the simulation knows.
final class ObservedUpdate {
    let update: ProposedUpdate
    let at: Microseconds
    let trueTime: Int64
    /// The updates after it that changed nothing, and count if it does.
    var reads: [ObservedUpdate] = []

    init(_ update: ProposedUpdate, at: Microseconds, trueTime: Int64) {
        self.update = update
        self.at = at
        self.trueTime = trueTime
    }
}

/// All that has happened to a simulated ledger. After the end it is replayed on the model.
final class SimulatedHistory {
    /// What a client was told.
    struct Answer {
        let proposal: Proposal
        let outcome: ProposalOutcome
        let index: LogIndex
        /// The highest index that any client had been told when this one asked.
        let floor: LogIndex
    }

    /// The committed entries.
    private(set) var log: [LogEntry] = []
    var updates: [LedgerWorkload.Slot: ObservedUpdate] = [:]
    /// The updates that changed nothing, by the entry before them.
    var reads: [LogIndex: [ObservedUpdate]] = [:]
    var answers: [LogIndex: [Answer]] = [:]
    /// When the clients first sent a label or a review, by its number.
    var sentAt: [UInt128: Microseconds] = [:]
    /// What nodes have had at some entries. States are encoded.
    var states: [LogIndex: [[UInt8]]] = [:]
    private var kept: [LogIndex: [Ledger.Answer]] = [:]
    private var stores: [LogIndex: [MemoryStore]] = [:]

    func keep(_ entries: [LogEntry]) {
        for entry in entries where entry.index.rawValue == log.count + 1 { log.append(entry) }
    }

    func keep(_ state: LedgerState, _ store: MemoryStore) {
        states[state.applied, default: []].append(state.encode())
        stores[store.applied, default: []].append(store)
    }

    /// Beside the model runs a follower that never led, undid, restarted or had a store. All nodes must have its bytes.
    func check(_ memories: LedgerConfiguration, count: @escaping (String) -> Void) throws {
        var model = LedgerModel(memories, sentAt: sentAt, count: count)
        var (state, store, sealer) = (
            LedgerState(configuration: memories, version: .initial), MemoryStore(), Sealer(Keys.ring)
        )
        var given: [String: [ProposalOutcome]] = [:]
        for entry in log {
            var observed = reads[entry.index] ?? []
            if entry.kind == .command {
                let (command, ownAnswers) = try Command.decodeWithAnswers(entry.payload)
                kept[entry.index] = ownAnswers
                guard let own = updates[LedgerWorkload.Slot(index: entry.index, term: entry.term)] else {
                    throw Violation(description: "log: no leader has proposed entry \(entry.index)")
                }
                try require(command == own.update.command, "codec: entry \(entry.index) is not what was proposed")
                try checkSealing(of: command, state)
                for name in command.names { count(Counted.entry(name)) }
                observed = [own] + own.reads + observed
            }
            let turns = state.mapRotations
            try state.apply(entry.kind, entry.payload, at: entry.index, sealer: sealer)
            try store.apply(entry, sealer)
            for (before, after) in zip(turns, state.mapRotations) where before.mark != after.mark {
                count(Counted.turn(after.memory))
            }
            for one in observed {
                defer { model.placeNewLetters(at: entry.index) }
                do { try model.follow(one) } catch {
                    throw Violation(description: "\(error), in \(one.update.proposal.summary) at entry \(entry.index)")
                }
                for (name, part) in zip(one.update.proposal.names, one.update.outcome.parts) {
                    given[name, default: []].append(part)
                }
            }
            if let command = observed.first?.update.command {
                model.followRebuild(by: command)
                try model.noteLosses(in: state, by: command)
            }
            for answer in answers[entry.index] ?? [] { try check(answer, given, model) }
            if let found = states[entry.index] {
                let bytes = state.encode()
                try require(found.allSatisfy { $0 == bytes }, "agreement: the nodes' states differ at \(entry.index)")
                let read = try LedgerState(decoding: bytes[...], configuration: memories)
                try require(read.control == state.control, "codec: a checkpoint lacks a part of the control state")
                try model.recount(read)
                try model.checkNothingIsForgotten(in: read)
            }
            if let found = stores[entry.index] {
                try require(found.allSatisfy { $0 == store }, "agreement: the nodes' tables differ at \(entry.index)")
            }
            if entry.kind == .command { try model.compare(with: state, store) }
        }
        try require(answers.keys.allSatisfy { $0.rawValue <= log.count }, "durability: an answer names no entry")
        let trial = try store.trialPayments.trial(of: state.registry, beside: state.registry, sealer: sealer)
        try require(
            trial.payments, is: min(store.payments.count, TrialPayments.tried), "trial: the number of payments")
        try require(trial.withChange == trial.today && !trial.drastic, "trial: no change has an effect")
    }

    private func check(_ answer: Answer, _ given: [String: [ProposalOutcome]], _ model: LedgerModel) throws {
        if case .repeated(let first) = answer.outcome {
            return try require(
                kept[answer.index]?.contains(first) == true, "durability: the entry of a first answer does not have it"
            )
        }
        for (name, part) in zip(answer.proposal.names, answer.outcome.parts) {
            try require(
                given[name]?.contains(part) == true,
                "durability: no committed entry stands behind the answer to \(name): \(part.summary)")
        }
        if case .groups = answer.proposal { return }
        try require(
            answer.index >= answer.floor,
            "freshness: an answer comes from a stale state: \(answer.proposal.summary) at \(answer.index), not \(answer.floor)"
        )
        var proposal = answer.proposal
        if case .numbered(_, let content) = proposal { proposal = content }
        guard case .labels(let labels) = proposal, case .labels(let outcomes) = answer.outcome else { return }
        for (label, outcome) in zip(labels, outcomes) where outcome == .accepted || outcome == .changed {
            try require(!model.hasUndecidedAlert(label), "alerts: a label leaves the alert undecided: \(label.id)")
        }
    }

    /// After an activation no entry has a payment under an earlier key.
    private func checkSealing(of command: Command, _ state: LedgerState) throws(Violation) {
        guard let key = state.rotation?.key else { return }
        var bodies: [[UInt8]] =
            switch command {
            case .transactions(_, let groups, _):
                groups.flatMap { $0.records.map(\.body) + $0.deadLetters.map(\.content) }
            case .import(_, let batch): batch.records.map(\.body)

            case .reviews(_, let reviews): reviews.compactMap(\.note)

            default: []
            }
        for report in command.reports {
            let own = [report.label?.body, report.outcome?.body, report.outcome?.amendment?.body]
            bodies += own.compactMap(\.self).filter { !$0.isEmpty }
        }
        try require(bodies.allSatisfy { KeyID(ofSealed: $0) == key }, "keys: an entry is sealed with an earlier key")
    }
}
