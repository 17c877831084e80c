import Basics
import Detection
import Security

/// Chooses, on the leader, the payments that go into a new entry. It only reads the state.
///
/// Clients and nodes send a payment again when they get no answer, but the log must hold it once. So the leader looks
/// up each id, reference and Idempotency-Key, first in the entry so far and then in the state's index. Followers rely
/// on that, and refuse an entry that repeats an id.
///
/// For each group, in order:
/// 1. A key less than 24 hours old decides: `duplicateKey` for the same content, else `keyReused`.
/// 2. A record from before its customer's erasure is dropped: see `LedgerState.wasErased`.
/// 3. An id that is known with other content refuses the whole group (`idReused`), whether it is known from an earlier
///    entry, an earlier group or the group itself. With the same content the record is a `duplicate`. The same goes for
///    the reference of a record whose id is new.
/// 4. All other records are new.
///
/// A group from a stream is admitted if it begins at the next offset of each of its partitions. A record whose id is
/// known with other content then becomes a dead letter. A record that was still unread when its customer was erased is
/// dropped.
///
/// `Admission+Reports` does the same for the outcomes and labels of a group.
///
/// A new key is recorded even if every record of its group is a duplicate. So a key always comes back with the same
/// answer, or is refused with other content.
struct Admission {
    var entry: OpenedPayments
    /// The payments of `entry`, at the same positions.
    private(set) var records: [ProposedRecord] = []
    /// The positions of the payments that may have overtaken unread records.
    private(set) var outOfOrder: [Range<Int>] = []

    private enum RecordFate: Equatable {
        case new
        /// The id is known with the same content.
        case dropped
        /// The payment is from before its customer's erasure, or was unread in its stream then.
        case erased
        /// The id or a reference is known with other content.
        case idReused, referenceReused
        /// The id is new, but a reference names this payment, which has the same content.
        case duplicateOf(TransactionID)

        var isReuse: Bool { self == .idReused || self == .referenceReused }
    }

    /// In each case, `positions` are those of the group's new payments in the entry.
    private enum GroupFate {
        /// The group adds nothing to the entry, and its answer is known.
        case answered(GroupOutcome)
        case admitted([RecordFate], key: LedgerKey?, positions: Range<Int>)
        case reported(AdmittedReports, positions: Range<Int>)
        case streamed(ProposedGroup, [StreamOrigin], StreamReceipt, AdmittedReports, positions: Range<Int>)
    }

    /// One for each group, in the order of the groups.
    private var fates: [GroupFate] = []
    /// Admits the reports. It also holds the ids, references and keys of the entry so far.
    var draft: ReportDraft
    /// The position of each of `records` by its id. It is filled only when a group has reports.
    var positions: [TransactionID: Int] = [:]
    private var movesStreams = false
    /// The offsets of the streams, including the groups that were admitted so far.
    private var streams: StreamOffsets
    private var bodies: BodyReader
    private let sealer: Sealer
    private let blindIndex: BlindIndex?
    private let version: ClusterVersion

    init(
        _ groups: [ProposedGroup], known: KnownPayments, in state: LedgerState, at time: Int64, sealer: Sealer,
        judge: Judge
    ) throws(LedgerError) {
        entry = OpenedPayments(timeMicroseconds: time)
        streams = state.control.streams
        draft = ReportDraft(known, in: state, at: time, sealer: sealer)
        bodies = state.bodyReader(sealer, at: time, merchantNames: judge.merchantNames)
        self.sealer = sealer
        blindIndex = judge.blindIndex
        version = state.control.clusterVersion

        let count = groups.reduce(0) { $0 + $1.records.count }
        draft.own.ids.reserveCapacity(count)
        records.reserveCapacity(count)
        entry.payments.reserveCapacity(count)
        entry.events.reserveCapacity(count)
        bodies.keepBodies(count: count, like: groups.first?.records.first?.body)
        for (position, group) in groups.enumerated() {
            let fate =
                if group.stream == nil {
                    try admit(request: group, at: position, state)
                } else {
                    try admit(streamed: group, at: position, state)
                }
            fates.append(fate)
        }
        entry.bodies = bodies.opened
    }

    /// Whether the entry would change the state. If not, the leader proposes nothing.
    var hasChanges: Bool { !entry.payments.isEmpty || !entry.keys.isEmpty || !entry.reports.isEmpty || movesStreams }

    // MARK: Groups

    private mutating func admit(
        request group: ProposedGroup, at position: Int, _ state: LedgerState
    ) throws(LedgerError) -> GroupFate {
        guard group.reports.isEmpty else {
            let positions = records.count..<records.count
            return .reported(
                try admitReports(of: group, at: position, from: records.count, [], state), positions: positions)
        }
        let time = entry.timeMicroseconds
        if let key = group.key, let before = draft.knownKey(key, in: state),
            time - before.acceptedAtMicroseconds < IdempotencyKey.lifetimeMicroseconds
        {
            guard before.fingerprint == group.keyFingerprint else { return .answered(.keyReused) }
            return .answered(.duplicateKey(first: before.first, count: before.count))
        }
        let fates = group.records.map { admit($0, state) }
        if let refusal = refuseReuse(in: group, fates) { return .answered(refusal) }
        let positions = try append(group, fates, at: position)
        guard let name = group.key else { return .admitted(fates, key: nil, positions: positions) }
        let key = LedgerKey(
            key: name, fingerprint: group.keyFingerprint, first: group.records[0].id, count: fates.count)
        draft.own.keys[name] = KnownKey(
            first: key.first, count: key.count, fingerprint: key.fingerprint, acceptedAtMicroseconds: time)
        entry.keys.append((records.count, key))
        return .admitted(fates, key: key, positions: positions)
    }

    private mutating func admit(
        streamed group: ProposedGroup, at position: Int, _ state: LedgerState
    ) throws(LedgerError) -> GroupFate {
        var origins = group.origins
        if let refusal = streams.refusal(of: origins) { return .answered(.streamRefused(refusal)) }
        let erased = origins.map { state.control.privacy.unread.ends(in: $0.range) }
        for (index, origin) in origins.enumerated() {
            origins[index].deadLetters = origin.deadLetters.compactMap {
                remainder(of: $0, in: origin.range.partition, erased[index])
            }
        }
        var fates: [RecordFate] = []
        fates.reserveCapacity(group.records.count)
        var reused = 0
        for (record, (origin, offset)) in zip(group.records, group.recordOffsets) {
            let fate = offset < erased[origin][record.userKey] ?? 0 ? .erased : admit(record, state)
            fates.append(fate)
            guard fate.isReuse else { continue }
            let held = fate == .idReused ? "\(record.id)" : "its reference"
            reused += 1
            origins[origin].deadLetters.append(
                DeadLetter(
                    offset: offset, reason: DeadLetter.idReused, detail: "the ledger holds \(held) with other content",
                    transactionID: record.id, content: record.body))
        }
        if group.isRefusedOnReuse, let refusal = refuseReuse(in: group, fates) { return .answered(refusal) }
        for index in origins.indices {
            streams.advance(origins[index].range)
            movesStreams = true
            if reused > 0 { origins[index].deadLetters.sort { $0.offset < $1.offset } }
            guard version.encryptsAllValues else { continue }
            let partition = origins[index].range.partition
            origins[index].deadLetters = origins[index].deadLetters.map { $0.protected(in: partition, sealer) }
        }
        let positions = try append(group, fates, at: position)
        if group.isOutOfOrder { outOfOrder.append(positions) }
        var receipt = StreamReceipt(
            nextOffset: origins[0].range.nextOffset, accepted: positions.count,
            duplicates: fates.count - positions.count - reused,
            deadLetters: origins.reduce(0) { $0 + $1.deadLetters.count })
        receipt.erased = fates.count { $0 == .erased }
        let reports = try admitReports(
            of: group, at: position, from: positions.lowerBound, fates.lazy.map { $0 == .new }, state)
        return .streamed(group, origins, receipt, reports, positions: positions)
    }

    /// Returns the refusal of a group in which an id or a reference belongs to other content, and removes all of its
    /// records from the draft. Returns nil for any other group.
    private mutating func refuseReuse(in group: ProposedGroup, _ fates: [RecordFate]) -> GroupOutcome? {
        guard let conflict = fates.first(where: \.isReuse) else { return nil }
        for (record, fate) in zip(group.records, fates) where fate == .new {
            draft.own.ids[record.id] = nil
            for reference in record.references { draft.own.keys[reference] = nil }
        }
        let reused = zip(group.records, fates).filter { _, fate in fate == conflict }.map { record, _ in record.id }
        return conflict == .idReused ? .idReused(reused) : .referenceReused(reused)
    }

    /// Returns what erasures leave of a dead letter, or nil if it concerns an erased customer.
    ///
    /// - Parameter erased: see `UnreadErasures.ends`.
    private func remainder(of letter: DeadLetter, in partition: StreamPartition, _ erased: [UInt64: Int64])
        -> DeadLetter?
    {
        let users = erased.filter { letter.offset < $0.value }.map(\.key)
        guard !users.isEmpty, let blindIndex else { return letter }
        if letter.concerns(users, in: partition, sealer, blindIndex) { return nil }
        return letter.withoutUnownedRecord(in: partition, sealer)
    }

    /// Adds the group's new records to the entry, and returns their positions there.
    private mutating func append(
        _ group: ProposedGroup, _ fates: [RecordFate], at position: Int
    ) throws(LedgerError) -> Range<Int> {
        let first = records.count
        if let prepared = group.prepared, prepared.suits(bodies), fates.allSatisfy({ $0 == .new }) {
            let time = entry.timeMicroseconds
            entry.events += prepared.events.planned.lazy.map { $0.event.arrived(at: time) }
            entry.prepared.append((first..<entry.events.count, prepared.events))
            bodies.keep(prepared.bodies)
            records += group.records
        } else {
            for (record, fate) in zip(group.records, fates) where fate == .new {
                entry.events.append(try bodies.event(record.id, record.userKey, record.body, group: position))
                records.append(record)
            }
        }
        entry.payments += records[first...].lazy.map(\.indexed)
        return first..<records.count
    }

    // MARK: Records

    /// Decides whether the record is new. If so, adds its id and references to the draft, where later records find
    /// them.
    private mutating func admit(_ record: ProposedRecord, _ state: LedgerState) -> RecordFate {
        guard !state.wasErased(record, sealer) else { return .erased }
        if let fingerprint = draft.own.ids[record.id] ?? state.fingerprint(of: record.id) {
            return fingerprint == record.fingerprint ? .dropped : .idReused
        }
        for reference in record.references {
            guard let before = draft.knownKey(reference, in: state) else { continue }
            return before.fingerprint == record.fingerprint ? .duplicateOf(before.first) : .referenceReused
        }
        draft.own.ids[record.id] = record.fingerprint
        for reference in record.references {
            draft.own.keys[reference] = KnownKey(
                first: record.id, count: 1, fingerprint: record.fingerprint, acceptedAtMicroseconds: 0)
        }
        return .new
    }

    // MARK: Results

    /// Returns the groups as the log holds them.
    ///
    /// - Parameter decided: `records` with their decisions.
    /// - Parameter reports: the entry's reports, completed with those decisions.
    func groups(with decided: [LedgerRecord], _ reports: [LedgerReport]) -> [LedgerGroup] {
        func own(_ admitted: AdmittedReports, from first: Int) -> [LedgerReport] {
            reports[admitted.positions].map { LedgerReport($0.content, after: $0.after - first) }
        }
        var newGroups: [LedgerGroup] = []
        for fate in fates {
            switch fate {
            case .answered: break
            case .admitted(_, let key, let positions):
                guard key != nil || !positions.isEmpty else { break }
                newGroups.append(LedgerGroup(key: key, records: Array(decided[positions])))
            case .reported(let admitted, let positions):
                guard !admitted.positions.isEmpty else { break }
                newGroups.append(LedgerGroup(key: nil, records: [], reports: own(admitted, from: positions.lowerBound)))
            case .streamed(let group, let origins, _, let admitted, let positions):
                for (index, range) in group.ranges(settling: settled(among: admitted, decided)).enumerated() {
                    newGroups.append(
                        LedgerGroup(
                            source: range, records: index == 0 ? Array(decided[positions]) : [],
                            deadLetters: origins[index].deadLetters,
                            reports: index == 0 ? own(admitted, from: positions.lowerBound) : []))
                }
            }
        }
        return newGroups
    }

    /// Returns the answer to each group.
    ///
    /// Both parameters have one element for each of `records`.
    func outcomes(with judged: [Judge.Judged], _ decided: [LedgerRecord]) -> [GroupOutcome] {
        fates.map { fate -> GroupOutcome in
            switch fate {
            case .answered(let outcome): return outcome
            case .reported(let admitted, _): return .reported(admitted.answers)
            case .streamed(_, _, var receipt, let admitted, _):
                receipt.settledReports = settled(among: admitted, decided)
                receipt.repeatedReports = receipt.settledReports.count { admitted.repeated.contains(Int($0)) }
                return .streamed(receipt)
            case .admitted(let fates, _, let positions):
                var decisions = judged[positions]
                return .accepted(
                    fates.map { fate -> RecordOutcome in
                        switch fate {
                        case .new: .accepted(decisions.removeFirst().decision)
                        case .duplicateOf(let id): .duplicateOf(id)
                        case .erased where version.keepsTombstones: .erased
                        case .dropped, .erased, .idReused, .referenceReused: .duplicate
                        }
                    })
            }
        }
    }
}
