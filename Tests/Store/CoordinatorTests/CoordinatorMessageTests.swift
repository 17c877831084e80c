import Basics
import Coordinator
import Detection
import Ledger
import Raft
import Testing

@Suite struct CoordinatorMessageTests {
    private static let label = ProposedLabel(
        id: TransactionID(rawValue: 5), verdict: .fraud, source: "chargeback", labelledAtMicroseconds: 77)
    private static let value = ListedValue(key: 1, keys: [1, 2], sealed: [3, 4])

    private static let partition = StreamPartition(topic: "a.b", number: 3)
    private static let streamBatch = ProposedGroup(
        stream: StreamOrigin(
            range: StreamRange(
                partition: partition, clusterID: "k", expectedOffset: 1, firstOffset: 2, lastOffset: 5),
            offsets: [3], deadLetters: [DeadLetter(offset: 4, reason: "malformed", detail: "no JSON", content: [1])]),
        records: [
            ProposedRecord(
                id: TransactionID(rawValue: 5), fingerprint: 1, userKey: 2, occurredAtMicroseconds: 3, body: [4])
        ], mayBeKnown: true)

    static let proposals: [Proposal] = [
        .labels([label, label]), .verification(id: 3),
        .change(
            author: "ada", RegistryChange.putRules(text: "rules: []", comment: "none", restores: 2, expecting: nil)),
        .change(author: "ada", RegistryChange.putList(name: "a", kind: .user, description: "d", values: [value])),
        .change(author: "ada", RegistryChange.addToList(name: "a", values: [value])),
        .change(
            author: "ada", RegistryChange.addToList(name: "a", values: [value], details: ListEntryDetails(until: 5))),
        .change(author: "ada", RegistryChange.removeFromList(name: "a", keys: [1, 2])),
        .change(author: "ada", RegistryChange.deleteList(name: "a")),
        .change(author: "ada", RegistryChange.deleteList(name: "a"), if: Precondition(match: .these([1, 2]))),
        .change(
            author: "ada", ChangeList<DeliveryChange>([.removeWebhook(name: "a")]),
            if: Precondition(match: .any, noneMatch: .these([]))),
        .change(author: "ada", RegistryChange.putModel(id: ModelID(rawValue: 9), artifact: [1])),
        .change(author: "ada", RegistryChange.activateModel(nil)),
        .change(author: "", RegistryChange.shadowModel(ModelID(rawValue: 9))),
        .change(author: "ada", RegistryChange.rollBackModel(to: nil, from: ModelID(rawValue: 9))),
        .change(author: "ada", RegistryChange.removeModel(ModelID(rawValue: 9))),
        .change(author: "ada", StreamChange(partition: partition, position: nil)),
        .change(
            author: "", StreamChange(partition: partition, position: StreamPosition(clusterID: "k", nextOffset: 4))),
        .groups([streamBatch]),
        .change(
            author: "ada",
            ChangeList<DeliveryChange>([
                .delivered(channel: "kafka:alerts", through: EntryPosition(index: LogIndex(3), ordinal: 1)),
                .removeWebhook(name: "a"),
            ])),
        .reviews([
            ProposedReview(
                number: 1, id: TransactionID(rawValue: 5), author: "ada", action: .assign(to: "bob"), expecting: nil,
                note: nil),
            ProposedReview(
                number: 2, id: TransactionID(rawValue: 5), author: "", action: .dismiss, expecting: 3, note: [1, 2]),
        ]),
    ]

    static let outcomes: [ProposalOutcome] =
        [
            .nothing, .labels([.accepted, .changed, .unchanged, .unknownTransaction]),
            .groups([.accepted([.duplicate]), .keyReused]),
            .groups([
                .streamed(StreamReceipt(nextOffset: 9, accepted: 1, duplicates: 2, deadLetters: 3)),
                .streamRefused(.offsetConflict(next: 4)), .streamRefused(.streamChanged(clusterID: "k", next: 4)),
            ]),
            .reviews([
                .reviewed(.new, label: nil), .reviewed(.new, label: .changed), .unknownAlert,
                .repeated(AlertStanding(state: .dismissed, assignee: "bob", revision: 2, lastReview: 7)),
                .conflict(AlertStanding(state: .open, assignee: nil, revision: 2, lastReview: 7)),
            ]),
            .repeated(Answer(to: RequestNumber(1, fingerprint: 2, memo: [3]), outcome: [9])),
            .of(
                ChangeList<DeliveryChange>.self,
                .init([.changed, .unchanged] + DeliveryRefusal.allCases.map { .refused($0) })),
        ] + registryOutcomes.map { .of(RegistryChange.self, $0) } + streamOutcomes.map { .of(StreamChange.self, $0) }

    private static let registryOutcomes: [RegistryOutcome] = [
        .changed(version: 7), .unchanged(version: 7), .refused(.rulesChanged(active: 3)),
        .refused(.modelChanged(active: nil)),
        .refused(.unknownList(name: "a")), .refused(.unknownModel(ModelID(rawValue: 9))),
        .refused(.modelInUse(ModelID(rawValue: 9))), .refused(.tooManyModels(limit: 8)),
        .refused(.tooManyLists(limit: 64)),
        .refused(.tooManyValues(limit: 9)), .refused(.listKindDiffers(name: "a", kind: .device)),
        .refused(.unusable(reason: "no")), .refused(.preconditionFailed),
    ]

    private static let streamOutcomes: [StreamChangeOutcome] = [
        .changed(previous: nil), .changed(previous: StreamPosition(clusterID: "k", nextOffset: 4)), .unchanged,
        .refused(.tooManyStreams(limit: 3)),
    ]

    /// During a rolling upgrade, a node of the last release may be at the other end.
    @Test func `messages of released kinds keep their numbers`() {
        let released: [(any Change.Type, [UInt8])] = [
            (RegistryChange.self, [6, 8]), (StreamChange.self, [10, 11]), (ChangeList<DeliveryChange>.self, [14, 15]),
            (ChangeList<BackupNote>.self, [14, 15]), (AccessChange.self, [20, 21]), (KeyChange.self, [22, 23]),
            (PrivacyChange.self, [22, 23]), (PurgeChange.self, [22, 23]),
        ]
        for (type, numbers) in released { #expect([type.kind.messages.plain, type.kind.messages.reply] == numbers) }
        #expect([RegistryChange.kind.messages.conditional, DeliveryChange.kind.messages.conditional] == [17, 18])
        let others: [CoordinatorMessage.Kind] = [
            .forwardGroups, .forwardVerification, .committedGroups, .refused, .forwardLabels, .committedLabels,
            .committedNothing, .forwardReviews, .committedReviews, .forwardAudit, .forwardImport, .committedImport,
        ]
        #expect(others.map(\.rawValue) == [1, 2, 3, 4, 5, 7, 9, 12, 13, 19, 24, 25])
    }

    @Test func `no kind of change has the numbers of another`() {
        for kind in ControlState.kinds.map({ $0.kind }) {
            let (plain, conditional, reply) = kind.messages
            #expect(kind.tag < 64 && Command.Tag(rawValue: kind.tag) == nil)
            #expect([plain, conditional, reply].allSatisfy { CoordinatorMessage.Kind(rawValue: $0) == nil })
            // Only released kinds share a tag.
            #expect(kind.tag <= 14 || ControlState.kinds.count { $0.kind.tag == kind.tag } == 1)
        }
    }

    @Test(arguments: proposals) func `a proposal reads back`(proposal: Proposal) throws {
        let bytes = CoordinatorMessage.forward(batch: 4, proposal).encode()
        guard case .forward(4, let read) = try bytes.withUnsafeBytes({ try CoordinatorMessage.decode($0) }) else {
            Issue.record("read back as something else")
            return
        }
        #expect(CoordinatorMessage.forward(batch: 4, read).encode() == bytes)
        for count in 0..<bytes.count {
            #expect(throws: (any Error).self) {
                try bytes.prefix(count).withUnsafeBytes { try CoordinatorMessage.decode($0) }
            }
        }
    }

    @Test(arguments: outcomes) func `an outcome reads back`(outcome: ProposalOutcome) throws {
        let bytes = CoordinatorMessage.reply(batch: 4, .committed(LogIndex(8), outcome)).encode()
        let message = try bytes.withUnsafeBytes { try CoordinatorMessage.decode($0) }
        guard case .reply(4, .committed(LogIndex(8), let read)) = message else {
            Issue.record("read back as something else")
            return
        }
        #expect(read == outcome)
    }
}

extension ProposalOutcome {
    static func of<Kind: Change>(_ type: Kind.Type, _ outcome: Kind.Outcome) -> Self {
        .change(EncodedOutcome(outcome, of: type))
    }
}
