import Basics
import Detection
import Ledger
import LedgerFixture
import Raft
import Testing

/// Who changes something that another has changed meanwhile is refused, unless it was the same request.
@Suite struct PreconditionTests {
    private var state = LedgerState(
        configuration: LedgerConfiguration(transactionIDs: 100, idempotencyKeys: 20, users: 20), version: .initial)

    init() {
        // A budget needs the new version, as a condition does.
        _ = state.propose(VersionChange(to: .latest), author: "", nowMicroseconds: newYear)
        state.confirm(at: state.applied.next)
    }

    private mutating func change(_ change: RegistryChange, _ precondition: Precondition?) -> RegistryOutcome {
        let before = state.registry.revision
        let update = state.propose(change, if: precondition, author: "ada", nowMicroseconds: newYear)
        #expect((update.command == nil) == (state.registry.revision == before))
        if update.command != nil { state.confirm(at: state.applied.next) }
        return update.outcome
    }

    private static func list(_ values: [UInt64]) -> RegistryChange {
        .putList(
            name: "blocked", kind: .user, description: "",
            values: values.map { ListedValue(key: $0, keys: [$0], sealed: [1]) })
    }

    private static func of(_ versions: UInt64...) -> Precondition { Precondition(match: .these(versions)) }
    private static let new = Precondition(noneMatch: .any)
    private static let existing = Precondition(match: .any)

    @Test mutating func aListIsMadeOnceAndChangedFromItsVersion() throws {
        #expect(change(Self.list([1]), Self.existing) == .refused(.preconditionFailed))
        guard case .changed(let first) = change(Self.list([1]), Self.new) else { Issue.record("not made"); return }
        // Also where nothing would change.
        #expect(change(Self.list([1]), Self.new) == .refused(.preconditionFailed))
        #expect(change(Self.list([1]), Self.of(first + 1)) == .refused(.preconditionFailed))
        #expect(change(Self.list([1]), Self.of(first)) == .unchanged(version: first))
        guard case .changed(let second) = change(Self.list([1, 2]), Self.of(77, first)) else {
            Issue.record("not changed")
            return
        }
        #expect(change(Self.list([3]), Self.of(first)) == .refused(.preconditionFailed))
        #expect(state.registry.list("blocked")?.count == 2)
        #expect(change(Self.list([3]), Precondition(noneMatch: .these([second]))) == .refused(.preconditionFailed))
        #expect(change(.deleteList(name: "blocked"), Self.of(first)) == .refused(.preconditionFailed))
        #expect(change(.deleteList(name: "blocked"), Self.of(second)) != .refused(.preconditionFailed))
        // That there is nothing to delete is said first.
        #expect(change(.deleteList(name: "blocked"), Self.of(second)) == .unchanged(version: 0))
    }

    /// The answer to the first attempt was lost with the leader.
    @Test mutating func aRepetitionIsNotRefusedForItsOwnEffect() {
        guard case .changed(let version) = change(Self.list([1]), Self.new) else { Issue.record("not made"); return }
        #expect(change(Self.list([1]), Self.new.repeated) == .unchanged(version: version))
        #expect(change(Self.list([2]), Self.new.repeated) == .refused(.preconditionFailed))
    }

    @Test mutating func anEntryHasTheVersionOfItsList() throws {
        guard case .changed(let version) = change(Self.list([1]), nil) else { Issue.record("not made"); return }
        let entry = RegistryChange.addToList(name: "blocked", values: [ListedValue(key: 2, keys: [2], sealed: [1])])
        #expect(change(entry, Self.of(version + 1)) == .refused(.preconditionFailed))
        #expect(change(entry, Self.new) == .changed(version: version + 1))
        #expect(change(entry, Self.new) == .refused(.preconditionFailed))
        #expect(change(.removeFromList(name: "blocked", keys: [2]), Self.existing) == .changed(version: version + 2))
        #expect(change(.addToList(name: "none", values: []), Self.of(1)) == .refused(.unknownList(name: "none")))
    }

    @Test mutating func rulesBudgetAndModelsHaveVersionsToo() {
        let rules = RegistryChange.putRules(text: "rules: []\n", comment: "", restores: nil, expecting: nil)
        #expect(change(rules, Self.of(1, 2)) == .refused(.preconditionFailed))
        #expect(change(rules, Self.of(0, 2)) == .changed(version: 1))
        #expect(change(.setAlertLimit(.perDay(5)), Self.of(9)) == .refused(.preconditionFailed))
        guard case .changed(let budget) = change(.setAlertLimit(.perDay(5)), Self.of(0)) else {
            Issue.record("not set")
            return
        }
        #expect(change(.setAlertLimit(nil), Self.of(budget)) != .refused(.preconditionFailed))
        let unknown = ModelID(rawValue: 7)
        #expect(change(.removeModel(unknown), Self.of(7)) == .unchanged(version: 0))
        #expect(change(.activateModel(unknown), Self.of(7)) == .refused(.unknownModel(unknown)))
    }

    private mutating func change(_ change: DeliveryChange, _ precondition: Precondition) -> DeliveryChangeOutcome {
        let update = state.propose(
            ChangeList<DeliveryChange>([change]), if: precondition, author: "ada", nowMicroseconds: newYear)
        #expect((update.command == nil) == (update.outcome.all != [.changed]))
        if update.command != nil { state.confirm(at: state.applied.next) }
        return update.outcome.all[0]
    }

    @Test mutating func aWebhookHasAnotherVersionAfterEachChange() throws {
        func webhook(_ url: String, secret: [UInt8]? = [1]) -> DeliveryChange {
            .putWebhook(name: "desk", url: url, secret: secret, isEnabled: true, from: .start)
        }
        #expect(change(webhook("https://a"), Self.new) == .changed)
        #expect(change(webhook("https://b"), Self.new) == .refused(.preconditionFailed))
        let first = try #require(state.deliveries.webhooks["desk"]?.version)
        #expect(change(webhook("https://a", secret: [2]), Self.of(first)) == .changed)
        #expect(change(.removeWebhook(name: "desk"), Self.of(first)) == .refused(.preconditionFailed))
        let second = try #require(state.deliveries.webhooks["desk"]?.version)
        #expect(second != first && second < 1 << 53)
        #expect(change(.removeWebhook(name: "desk"), Self.of(second)) == .changed)
        #expect(change(.removeWebhook(name: "desk"), Self.of(second)) == .refused(.unknownWebhook))
    }
}
