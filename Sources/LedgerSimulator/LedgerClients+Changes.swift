internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import Raft
internal import RaftSimulator
internal import Security

/// What operators, analysts and the nodes' own services ask for. They see the state of their node, which may lag.
extension LedgerClients {
    /// Nil if the cluster's version does not have it yet, or there is nothing to do.
    func change(_ kind: Kind, _ node: LedgerMachine.Process) -> Proposal? {
        let (state, author) = (node.sequencer.state, random.pick(["ada", "bob"]))
        switch kind {
        case .rules:
            if version >= .v0_2, random.chance(percent: 30) {
                return .change(author: author, .setAlertLimit(random.pick([nil, .perDay(5), .perThousand(100)])))
            }
            let rules = Self.rules(limit: random.pick([200, 500]))
            return .change(author: author, .putRules(text: rules, comment: "", restores: nil, expecting: nil))
        case .list: return .change(author: author, listChange(node))
        case .webhook where version >= .v0_3 && random.chance(percent: 30):
            let note = TrainingNote(node: 1, hasFailed: random.chance(percent: 50), detail: "", timeMicroseconds: 0)
            return .outbox(author: author, [.training(note)])
        case .webhook: return .outbox(author: author, [webhookChange(node)])
        case .verification: return .verification(id: nextNumber())
        case .offset:
            let number = random.next(below: Self.partitions.count)
            let offset = Int64(random.within(0...memory.topic[number].count))
            let position = StreamPosition(clusterID: Self.clusterID, nextOffset: offset)
            let change = StreamChange(partition: Self.partitions[number], position: position)
            return .stream(author: author, change, onlyIfUnknown: version >= .v0_3 && random.chance(percent: 30))
        case _ where version < .v0_2: return nil
        case .approval: return .access(author: author, approval(state))
        case .revocation:
            let target = Revocation.Target(.subject, random.pick(["eve", "mallory"]))
            let revocation = Revocation(target, author: author, timeMicroseconds: world.time.now)
            return .access(author: author, random.chance(percent: 60) ? .revoke(revocation) : .lift(target))
        case .audit:
            if memory.auditSequence == 0 || random.chance(percent: 70) { memory.auditSequence += 1 }
            let record = AuditRecord(.change, timeMicroseconds: world.time.now, subject: author)
            return .audit(AuditBatch(id: AuditBatchID(source: 1, sequence: memory.auditSequence), records: [record]))
        default: return lifecycleChange(kind, state, node).map { .lifecycle(author: author, $0) }
        }
    }

    private static func rules(limit: Int) -> String {
        """
        lists: { blocked_users: user }
        rules:
          - { id: large, when: amount > \(limit), decision: review, reason: the amount is large }
          - { id: blocked, when: user in list blocked_users, decision: block, reason: the user is blocked }
        """
    }

    private func sealed(_ text: String, _ key: UInt64, _ node: LedgerMachine.Process) -> [UInt8] {
        node.sealer.seal(Array(text.utf8), associatedData: withUnsafeBytes(of: key.littleEndian, Array.init))
    }

    private func listChange(_ node: LedgerMachine.Process) -> RegistryChange {
        let name = random.pick(Self.lists)
        let values = random.sample(random.within(1...2), below: Self.users.count).map { user in
            let key = Self.userKeys[user]
            return ListedValue(key: key, keys: [key], sealed: sealed(Self.users[user], key, node))
        }
        var details = ListEntryDetails()
        if version >= .v0_2, random.chance(percent: 50) {
            details.until = world.time.now + random.pick([2_000_000, SimulatedTime.day, 30 * SimulatedTime.day])
            details.reason = SealedText(key: 1, sealed: sealed("a case", 1, node))
        }
        return switch random.next(below: 8) {
        case 0..<3: .putList(name: name, kind: .user, description: "", values: values, details: details)
        case 3..<6: .addToList(name: name, values: values, details: details)
        case 6: .removeFromList(name: name, keys: values.map(\.key))
        default: .deleteList(name: name)
        }
    }

    private func webhookChange(_ node: LedgerMachine.Process) -> OutboxChange {
        let name = random.pick(["desk", "pager"])
        guard random.chance(percent: 70) else { return .removeWebhook(name: name) }
        return .putWebhook(
            name: name, url: "https://example.org/\(random.next(below: 2))",
            secret: WebhookSecret.seal([UInt8](repeating: 1, count: 16), of: name, node.sealer), isEnabled: true,
            from: .start)
    }

    private func approval(_ state: LedgerState) -> AccessChange {
        guard state.approvals.isRequired else { return .requireApprovals }
        guard !state.approvals.pending.isEmpty, random.chance(percent: 80) else {
            return .request(nil, if: nil, summary: "turn four eyes off")
        }
        let action = random.pick([ApprovalAction.approve, .approve, .approve, .emergency, .reject, .withdraw])
        return .close(request: random.pick(state.approvals.pending).id, action, note: "")
    }

    private func lifecycleChange(_ kind: Kind, _ state: LedgerState, _ node: LedgerMachine.Process) -> LifecycleChange?
    {
        let user = random.next(below: Self.users.count)
        let keys = [Self.userKeys[user]]
        switch kind {
        case .erasure:
            let ends = zip(Self.partitions, memory.topic).map {
                StreamEnd($0, StreamPosition(clusterID: Self.clusterID, nextOffset: Int64($1.count)))
            }
            return .erase(request: nextNumber(), userKeys: keys, payments: 0, unread: version < .v0_3 ? nil : ends)
        case .hold:
            guard random.chance(percent: 50) else { return .release(userKeys: keys) }
            return .hold(userKeys: keys, sealedUser: sealed(Self.users[user], keys[0], node), reason: "a case")
        case .retention:
            guard let policy = state.lifecycle.retention, random.chance(percent: 70) else {
                let days = UInt32(random.within(1...15))
                let policy = RetentionPolicy(days: days, fraudDays: days + 10, legitimateDays: days + 3)
                return .setRetention(random.chance(percent: 15) ? nil : policy)
            }
            let end = Expiry.Place(
                occurredAtMicroseconds: world.time.now + 2_000 * SimulatedTime.day, id: TransactionID(rawValue: 0))
            let scope = Expiry.Scope.rows(after: .start, through: end, count: 1)
            return .expire(Expiry(policy: policy, heldUsers: state.lifecycle.heldUsers, scope: scope))
        default: return keyChange(state, node)
        }
    }

    /// The next step to a new sealing key: reports, the activation, resealing table by table.
    private func keyChange(_ state: LedgerState, _ node: LedgerMachine.Process) -> LifecycleChange? {
        let ids = Keys.ring.keyIDs
        let reports = world.machines.map { state.lifecycle.report(of: $0.node.id.number) }
        if var report = reports.first(where: \.keys.isEmpty) {
            report.keys = ids
            return .report(report)
        }
        guard let rotation = state.lifecycle.rotation, rotation.end == nil else {
            guard random.chance(percent: 80) else { return .beginPurge }
            return .activateKey(random.pick(ids), indexKey: Keys.ring.indexKeyID, earlierKeys: [node.sealer.keyID])
        }
        guard let next = rotation.next else { return .finishResealing(rotation.key, index: state.applied.rawValue) }
        return .reseal(
            ResealStep(key: rotation.key, earlierKeys: rotation.earlierKeys, first: next, last: .max, rows: 0))
    }
}
