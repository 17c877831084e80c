import Basics
import Detection
public import Security

extension LedgerState {
    /// The leader's part: drops what was taken before, judges the rest by the profiles, and makes the entry of it.
    ///
    /// For each group, in order:
    /// 1. A key less than 24 hours old decides: `duplicateKey` for the same content, else `keyReused`.
    /// 2. An id that is known with other content refuses the whole group (`idReused`), whether it is known from an
    ///    earlier entry, an earlier group or from the group itself. With the same content the record is a `duplicate`.
    /// 3. What is left is judged and folded record by record, so each record is judged by all before it.
    ///
    /// A group of a stream is taken if the stream goes on where it begins, and then as far as it can be: a record whose
    /// id is known with other content becomes a dead letter, and one that waited while its customer was erased is
    /// dropped.
    ///
    /// A new key is recorded even if every record of its group is a duplicate: the promise that a key comes back with
    /// the same answer, or is refused with other content, holds without exception.
    ///
    /// `known` must cover what the memories have forgotten, for groups that need it: see `needsLookUp` and `isCovered`.
    /// The entry's time is `nowMicroseconds`, or that of the entry before if the clock is behind it.
    ///
    /// Throws if a body cannot be opened or understood, naming group and id; the state is then as before, and the other
    /// groups can be taken without that one.
    public mutating func take(
        _ groups: [ProposedGroup], known: KnownDuplicates = .none, nowMicroseconds: Int64, sealer: Sealer, judge: Judge
    ) throws(LedgerError) -> Taken<[GroupOutcome]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        judge.adopt(control.registry)
        var outcomes: [GroupOutcome] = []
        var news: [LedgerGroup] = []
        let undo = try propose { state, undo throws(LedgerError) in
            var admission = Admission(
                known: KnownInEntry(groups, lookedUp: known, state), time: time, judge: judge, sealer: sealer,
                bodies: state.bodyReader(sealer, at: time, merchantNames: judge.merchantNames))
            var drafts: [Admission.Draft] = []
            drafts.reserveCapacity(groups.count)
            for group in groups {
                for record in group.records { state.ids.map.prefetch(record.id) }
            }
            for (position, group) in groups.enumerated() {
                drafts.append(try admission.take(group, at: position, into: &state, &undo))
            }
            admission.fold(into: &state, &undo)
            (outcomes, news) = admission.conclude(
                groups, drafts, &state.control.budgets, state.control.registry.alertLimit)
            let records = news.flatMap(\.records)
            state.control.reports.note(records, judge.models)
            state.control.activity?.note(records, at: time)
            state.timeMicroseconds = time
            return !news.isEmpty
        }
        return Taken(.transactions(timeMicroseconds: time, groups: news, models: judge.models), outcomes, undo)
    }
}

extension LedgerState {
    /// For the bodies of an entry of this time.
    func bodyReader(_ sealer: Sealer, at time: Int64, merchantNames: BlindIndex? = nil) -> BodyReader {
        // Version 0.1 folds any time that a payment gives, and no channel.
        BodyReader(sealer: sealer, merchantNames: merchantNames, arrival: control.clusterVersion < .v0_2 ? nil : time)
    }
}

/// One `take` at work.
private struct Admission {
    var known: KnownInEntry
    let time: Int64
    let judge: Judge
    let sealer: Sealer
    var bodies: BodyReader
    /// Of what was taken, in order.
    var events: [PaymentEvent] = []
    var tokens: [Token] = []

    /// What a group comes to, before its records are judged.
    enum Draft {
        case answered(GroupOutcome)
        case taken(isNew: [Bool], key: LedgerKey?)
        case streamed(StreamOrigin, isNew: [Bool], deadLetters: [DeadLetter], reused: Int)
    }

    mutating func take(
        _ group: ProposedGroup, at position: Int, into state: inout LedgerState, _ undo: inout LedgerUndo
    ) throws(LedgerError) -> Draft {
        if let stream = group.stream { return try take(stream, group, at: position, into: &state, &undo) }
        if let key = group.key, let answer = answer(to: key, group.keyFingerprint, state) { return .answered(answer) }

        let savedStamps = state.ids.stamps
        let savedCount = undo.ids.count
        let savedTransactions = state.control.transactionCount
        var isNew: [Bool] = []
        isNew.reserveCapacity(group.records.count)
        var conflicts: [TransactionID] = []
        for record in group.records {
            if let fingerprint = known.fingerprint(of: record.id, state) {
                if fingerprint != record.fingerprint { conflicts.append(record.id) }
                isNew.append(false)
            } else {
                insert(record, into: &state, &undo)
                isNew.append(true)
            }
        }
        guard conflicts.isEmpty else {
            state.ids.undo(undo.ids[savedCount...], restoring: savedStamps)
            undo.ids.removeSubrange(savedCount...)
            state.control.transactionCount = savedTransactions
            for (record, isNew) in zip(group.records, isNew) where isNew { known.note(record.id, nil) }
            return .answered(.idReused(conflicts))
        }
        try open(group, isNew, at: position)
        let key = group.key.map {
            LedgerKey(
                key: $0, fingerprint: group.keyFingerprint, first: group.records[0].id, count: group.records.count)
        }
        if let key {
            undo.keys.append(state.insert(key, time, .pending(undo.ordinal)))
            known.note(key.key, state)
        }
        return .taken(isNew: isNew, key: key)
    }

    private mutating func take(
        _ stream: StreamOrigin, _ group: ProposedGroup, at position: Int, into state: inout LedgerState,
        _ undo: inout LedgerUndo
    ) throws(LedgerError) -> Draft {
        if let refusal = state.control.streams.refusal(of: stream.range) { return .answered(.streamRefused(refusal)) }
        state.control.streams.advance(stream.range)
        var isNew: [Bool] = []
        isNew.reserveCapacity(group.records.count)
        let erased = state.control.privacy.unread.ends(in: stream.range)
        var deadLetters = stream.deadLetters.filter { !isErased($0, of: stream.range.partition, erased) }
        let unreadable = deadLetters.count
        for (record, offset) in zip(group.records, stream.offsets) {
            if offset < erased[record.userKey] ?? 0 {
                isNew.append(false)
                continue
            }
            let known = known.fingerprint(of: record.id, state)
            isNew.append(known == nil)
            if known == nil {
                insert(record, into: &state, &undo)
            } else if known != record.fingerprint {
                deadLetters.append(
                    DeadLetter(
                        offset: offset, reason: DeadLetter.idReused,
                        detail: "the ledger holds \(record.id) with other content", transactionID: record.id,
                        content: record.body))
            }
        }
        if deadLetters.count > unreadable { deadLetters.sort { $0.offset < $1.offset } }
        try open(group, isNew, at: position)
        return .streamed(stream, isNew: isNew, deadLetters: deadLetters, reused: deadLetters.count - unreadable)
    }

    /// - Parameter erased: see `UnreadErasures.ends`.
    private func isErased(_ letter: DeadLetter, of partition: StreamPartition, _ erased: [UInt64: Int64]) -> Bool {
        let users = erased.filter { letter.offset < $0.value }.map(\.key)
        guard !users.isEmpty, let blindIndex = judge.blindIndex else { return false }
        return letter.concerns(users, in: partition, sealer, blindIndex)
    }

    private mutating func insert(_ record: ProposedRecord, into state: inout LedgerState, _ undo: inout LedgerUndo) {
        undo.ids.append(state.insert(record.id, record.fingerprint, .pending(undo.ordinal)))
        known.note(record.id, record.fingerprint)
    }

    private mutating func open(_ group: ProposedGroup, _ isNew: [Bool], at position: Int) throws(LedgerError) {
        for (record, isNew) in zip(group.records, isNew) where isNew {
            events.append(try bodies.event(record.id, record.userKey, record.body, group: position))
        }
    }

    /// Folds what is new, one by one, so that each is judged by all before it; judged together, which costs less.
    mutating func fold(into state: inout LedgerState, _ undo: inout LedgerUndo) {
        for (position, event) in events.enumerated() {
            state.profiles.prefetch(events, from: position)
            let user = state.profiles[user: event.userKey]
            let observation = state.profiles.observe(
                event, user: user, merchant: state.profiles[merchant: event.merchantKey])
            judge.stage(event, observation, history: user?.sequence ?? TokenSequence())
            undo.profiles.append(state.profiles.foldUndoably(event, observation.token))
            tokens.append(observation.token)
        }
    }

    private func answer(to key: IdempotencyKey, _ fingerprint: UInt64, _ state: LedgerState) -> GroupOutcome? {
        guard let before = known.key(key, state),
            time - before.acceptedAtMicroseconds < IdempotencyKey.lifetimeMicroseconds
        else { return nil }
        return before.fingerprint == fingerprint ? .duplicateKey(first: before.first, count: before.count) : .keyReused
    }

    /// Judges what was taken, and makes the groups' outcomes and the entry's content of it.
    func conclude(
        _ groups: [ProposedGroup], _ drafts: [Draft], _ budgets: inout AlertBudgets, _ limit: AlertLimit?
    ) -> (outcomes: [GroupOutcome], news: [LedgerGroup]) {
        var judged = judge.judgeStaged(&budgets, within: limit, at: time)[...]
        var tokens = tokens[...]
        var outcomes: [GroupOutcome] = []
        outcomes.reserveCapacity(groups.count)
        var news: [LedgerGroup] = []
        for (group, draft) in zip(groups, drafts) {
            switch draft {
            case .answered(let outcome): outcomes.append(outcome)
            case .taken(let isNew, let key):
                let (records, own) = Self.records(group, isNew, &judged, &tokens)
                outcomes.append(.accepted(own))
                if key != nil || !records.isEmpty { news.append(LedgerGroup(key: key, records: records)) }
            case .streamed(let stream, let isNew, let deadLetters, let reused):
                let (records, _) = Self.records(group, isNew, &judged, &tokens)
                outcomes.append(
                    .streamed(
                        StreamReceipt(
                            nextOffset: stream.range.nextOffset, accepted: records.count,
                            duplicates: isNew.count - records.count - reused, deadLetters: deadLetters.count)))
                news.append(LedgerGroup(source: stream.range, records: records, deadLetters: deadLetters))
            }
        }
        return (outcomes, news)
    }

    private static func records(
        _ group: ProposedGroup, _ isNew: [Bool],
        _ judged: inout ArraySlice<(assessment: Assessment, decision: ScoredDecision, scores: RecordScores)>,
        _ tokens: inout ArraySlice<Token>
    ) -> ([LedgerRecord], [RecordOutcome]) {
        var outcomes: [RecordOutcome] = []
        outcomes.reserveCapacity(isNew.count)
        var records: [LedgerRecord] = []
        records.reserveCapacity(isNew.count)
        for (record, isNew) in zip(group.records, isNew) {
            guard isNew, let (_, decision, scores) = judged.popFirst(), let token = tokens.popFirst() else {
                outcomes.append(.duplicate)
                continue
            }
            outcomes.append(.accepted(decision))
            records.append(LedgerRecord(record, decision, token: token, scores: scores))
        }
        return (records, outcomes)
    }
}
