import Basics
package import Detection
public import Raft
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
        judge.adopt(registry)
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
            (outcomes, news) = admission.conclude(groups, drafts, &state.budgets, state.registry.alertLimit)
            let records = news.flatMap(\.records)
            state.reports.note(records, judge.models)
            undo.activity = state.activity?.note(records, at: time)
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
        BodyReader(sealer: sealer, merchantNames: merchantNames, arrival: clusterVersion < .v0_2 ? nil : time)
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
        let savedTransactions = state.transactionCount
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
            state.transactionCount = savedTransactions
            for (record, isNew) in zip(group.records, isNew) where isNew { known.note(record.id, nil) }
            return .answered(.idReused(conflicts))
        }
        try open(group, isNew, at: position)
        let key = group.key.map {
            LedgerKey(
                key: $0, fingerprint: group.keyFingerprint, first: group.records[0].id, count: group.records.count)
        }
        if let key {
            state.insert(key, time, .pending(undo.ordinal), &undo)
            known.note(key.key, state)
        }
        return .taken(isNew: isNew, key: key)
    }

    private mutating func take(
        _ stream: StreamOrigin, _ group: ProposedGroup, at position: Int, into state: inout LedgerState,
        _ undo: inout LedgerUndo
    ) throws(LedgerError) -> Draft {
        if let refusal = state.streams.refusal(of: stream.range) { return .answered(.streamRefused(refusal)) }
        undo.streams.append(state.streams.advance(stream.range))
        var isNew: [Bool] = []
        isNew.reserveCapacity(group.records.count)
        let erased = state.lifecycle.unread.ends(in: stream.range)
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
        undo.ids.append(state.insert(record.id, record.fingerprint, time, .pending(undo.ordinal)))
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

/// Opens sealed bodies one after the other into the same memory.
package struct BodyReader {
    private let sealer: Sealer
    private var plain: [UInt8] = []
    /// Gives events the keys of merchants' names, which lists may hold.
    private let merchantNames: BlindIndex?
    /// The time of the entry with the bodies; nil in a cluster that keeps to version 0.1.
    package var arrival: Int64?

    package init(sealer: Sealer, merchantNames: BlindIndex? = nil, arrival: Int64? = nil) {
        self.sealer = sealer
        self.merchantNames = merchantNames
        self.arrival = arrival
    }

    /// The events of all records, in order.
    package consuming func events(of groups: [LedgerGroup]) throws(LedgerError) -> [PaymentEvent] {
        var events: [PaymentEvent] = []
        events.reserveCapacity(groups.reduce(0) { $0 + $1.records.count })
        for (position, group) in groups.enumerated() {
            for record in group.records {
                events.append(try event(record.id, record.userKey, record.body, group: position))
            }
        }
        return events
    }

    /// What the labels say of their payments, in order.
    package consuming func events(of labels: [LedgerLabel]) throws(LedgerError) -> [LabelEvent] {
        var events: [LabelEvent] = []
        events.reserveCapacity(labels.count)
        for (position, label) in labels.enumerated() { events.append(try event(of: label, at: position)) }
        return events
    }

    package mutating func event(of label: LedgerLabel, at position: Int) throws(LedgerError) -> LabelEvent {
        LabelEvent(
            payment: try event(label.id, label.userKey, label.body, group: position), verdict: label.verdict,
            previous: label.previous, labelledAtMicroseconds: label.labelledAtMicroseconds)
    }

    /// The event in `body`, which must be that of the user and the id around it.
    package mutating func event(
        _ id: TransactionID, _ userKey: UInt64, _ body: [UInt8], group: Int
    ) throws(LedgerError) -> PaymentEvent {
        do throws(SecurityError) {
            try body.withUnsafeBufferPointer { sealed throws(SecurityError) in
                try id.withBigEndianBytes { associatedData throws(SecurityError) in
                    try sealer.open(UnsafeRawBufferPointer(sealed), associatedData: associatedData, into: &plain)
                }
            }
        } catch {
            throw .sealedBody(group: group, id: id, cause: error)
        }
        let event: PaymentEvent
        do throws(MalformedBytes) {
            event = try plain.withUnsafeBufferPointer { bytes throws(MalformedBytes) in
                try TransactionBody.decodeEvent(UnsafeRawBufferPointer(bytes), merchantNames)
            }
        } catch {
            throw .malformedBody(group: group, id: id, reason: error.description)
        }
        guard event.userKey == userKey else {
            throw .malformedBody(group: group, id: id, reason: "the body belongs to another user than the record")
        }
        return arrival.map(event.arrived(at:)) ?? event.withoutChannel
    }
}

/// What the ledger cannot take, and where it met it. Nothing of the call that threw it remains in the state.
public enum LedgerError: Error, Equatable, Sendable, CustomStringConvertible {
    /// A group holds a body that cannot be opened: its node has another key, or the record was changed on its way.
    case sealedBody(group: Int, id: TransactionID, cause: SecurityError)
    /// A body opened, but what is in it is no transaction, or not that of the record around it.
    case malformedBody(group: Int, id: TransactionID, reason: String)
    /// An entry comes before what was folded already, or not right after it.
    case outOfOrder(index: LogIndex, applied: LogIndex)
    /// An entry holds an id that an earlier entry has brought: nothing but a fault of a leader makes one.
    case repeatedID(index: LogIndex, id: TransactionID)
    /// An entry holds a stretch of a stream that does not fit: likewise.
    case streamOutOfPlace(index: LogIndex, partition: StreamPartition, StreamRefusal)
    /// An entry's time is less than that of the entry before.
    case timeWentBack(index: LogIndex)
    /// An entry holds a change that can't be made here, though the leader made it.
    case impossibleChange(index: LogIndex)
    /// An entry changes the sealing key, and this node lacks the new one or an old one.
    case sealingKey(index: LogIndex, cause: SecurityError)

    public var description: String {
        switch self {
        case .sealedBody(let group, let id, let cause): "group \(group), \(id): \(cause)"
        case .malformedBody(let group, let id, let reason): "group \(group), \(id): \(reason)"
        case .outOfOrder(let index, let applied): "entry \(index) cannot follow entry \(applied)"
        case .repeatedID(let index, let id): "entry \(index) brings \(id) a second time"
        case .streamOutOfPlace(let index, let partition, let refusal):
            "entry \(index) holds a stretch of \(partition) that does not fit: \(refusal)"
        case .timeWentBack(let index): "entry \(index) is older than the entry before it"
        case .sealingKey(let index, let cause): "entry \(index) changes the sealing key: \(cause)"
        case .impossibleChange(let index): "entry \(index) holds a change that can't be made"
        }
    }
}
