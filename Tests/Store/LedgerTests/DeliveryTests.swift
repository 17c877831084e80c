import Basics
import Detection
import Ledger
import LedgerFixture
import Raft
import Security
import Testing

/// What leaves the cluster is part of the state: the next leader goes on where the last one was.
@Suite struct DeliveryTests {
    let ledger = TestLedger()
    var state = LedgerState(configuration: LedgerConfiguration(transactionIDs: 100, idempotencyKeys: 20, users: 20))

    private mutating func make(_ changes: DeliveryChange...) throws -> [DeliveryChangeOutcome] {
        let update = state.propose(ChangeList(changes), author: "ada", nowMicroseconds: newYear)
        #expect((update.command == nil) == (update.undo == nil))
        #expect((update.command == nil) == !update.outcome.all.contains(.changed))
        if let command = update.command { #expect(try Command.decode(command.encode()) == command) }
        return update.outcome.all
    }

    private func position(_ index: UInt64, _ ordinal: UInt32 = 0) -> EntryPosition {
        EntryPosition(index: LogIndex(index), ordinal: ordinal)
    }

    private func failure(_ index: UInt64, attempts: UInt32 = 3) -> FailedDelivery {
        FailedDelivery(
            position: position(index), id: TransactionID(rawValue: 5), attempts: attempts, reason: "410 Gone",
            failedAtMicroseconds: newYear)
    }

    private func webhook(
        _ name: String, secret: [UInt8]? = [1, 2], next: [UInt8]? = nil, isEnabled: Bool = true, from index: UInt64 = 7
    ) -> DeliveryChange {
        .putWebhook(
            name: name, url: "https://example.com/\(name)", secret: secret, nextSecret: next, isEnabled: isEnabled,
            from: position(index))
    }

    @Test mutating func aSubscriptionKeepsWhatAChangeLeavesOut() throws {
        func put(_ events: [DeliveryEvent]?, _ filter: DeliveryFilter?, at index: UInt64) -> DeliveryChange {
            .putWebhook(
                name: "a", url: "https://a", secret: [1], isEnabled: true, from: .end(of: LogIndex(index)),
                subscription: SubscriptionChange(events: events, filter: filter))
        }
        var filter = DeliveryFilter()
        (filter.decisions, filter.kinds, filter.labels) = ([.block], [.refund], [.fraud])
        (filter.rules, filter.minimumScore) = (["large"], 0.5)
        #expect(try make(put(nil, nil, at: 1), put([.alert], DeliveryFilter(), at: 2)) == [.changed, .unchanged])
        #expect(try make(put([.alert, .label], nil, at: 3), put(nil, filter, at: 4)) == [.changed, .changed])
        #expect(try make(put([.label, .alert], nil, at: 5), put(nil, nil, at: 6)) == [.unchanged, .unchanged])
        let webhook = try #require(state.deliveries.webhooks["a"])
        #expect(webhook.subscription.filter == filter)
        #expect(webhook.subscription.start(of: .alert) == .start)
        #expect(webhook.subscription.start(of: .label) == .end(of: LogIndex(3)))
        #expect(try Webhook(decoding: webhook.encoded) == webhook)
    }

    @Test mutating func aNextSecretStaysUntilASecretIsGiven() throws {
        #expect(try make(webhook("a", secret: nil, next: [3])) == [.refused(.noSecret)])
        #expect(try make(webhook("a")) == [.changed])
        let version = state.deliveries.webhooks["a"]?.version
        #expect(try make(webhook("a", secret: nil, next: [3]), webhook("a", next: [3])) == [.changed, .unchanged])
        #expect(state.deliveries.webhooks["a"]?.version != version)
        #expect(try make(webhook("a", secret: nil, isEnabled: false)) == [.changed])
        #expect(state.deliveries.webhooks["a"]?.secret == [1, 2] && state.deliveries.webhooks["a"]?.nextSecret == [3])
        for _ in 0..<3 { state.confirm(at: state.applied.next) }
        #expect(
            try LedgerState(decoding: state.encode()[...], configuration: state.configuration).deliveries
                == state.deliveries)
        #expect(try make(webhook("a", secret: [3], isEnabled: false)) == [.changed])
        #expect(state.deliveries.webhooks["a"]?.secret == [3] && state.deliveries.webhooks["a"]?.nextSecret == nil)
    }

    @Test mutating func aCursorMovesForwardOnly() throws {
        let channel = "kafka:alerts"
        #expect(try make(.delivered(channel: channel, through: position(4, 2))) == [.changed])
        #expect(
            try make(
                .delivered(channel: channel, through: position(4, 1)),
                .delivered(channel: channel, through: position(4, 2)),
                .delivered(channel: channel, through: position(4, 3))) == [.unchanged, .unchanged, .changed])
        #expect(try make(.delivered(channel: channel, through: position(3, 9))) == [.unchanged])
        #expect(state.deliveries.channels[channel]?.position == position(4, 3))
    }

    @Test mutating func whatIsGivenUpIsKeptUntilItIsSettled() throws {
        let channel = "kafka:alerts"
        #expect(try make(.failed(channel: channel, failure(1))) == [.refused(.unknownChannel)])
        #expect(
            try make(
                .delivered(channel: channel, through: position(3)), .failed(channel: channel, failure(1)),
                .failed(channel: channel, failure(2)), .failed(channel: channel, failure(2)))
                == [.changed, .changed, .changed, .unchanged])
        // The newer word on a delivery stands.
        #expect(try make(.failed(channel: channel, failure(2, attempts: 9))) == [.changed])
        #expect(
            try make(.settled(channel: channel, position(1)), .settled(channel: channel, position(1)))
                == [.changed, .refused(.unknownDelivery)])
        #expect(state.deliveries.channels[channel]?.failures.map(\.attempts) == [9])
    }

    @Test mutating func theOldestFailuresMakeRoomAndAreCounted() throws {
        _ = try make(.delivered(channel: "a", through: position(1)))
        for index in 0..<UInt64(ChannelProgress.failuresKept) + 3 {
            _ = try make(.failed(channel: "a", failure(index)))
        }
        let channel = state.deliveries.channels["a"]
        #expect(channel?.failures.count == ChannelProgress.failuresKept && channel?.dropped == 3)
        #expect(channel?.failures.first?.position == position(3))
    }

    @Test mutating func aWebhookBringsItsChannelAndTakesItAlong() throws {
        #expect(try make(webhook("a", secret: nil)) == [.refused(.noSecret)])
        #expect(try make(webhook("a")) == [.changed])
        #expect(state.deliveries.channels["webhook:a"]?.position == position(7))
        #expect(try make(webhook("a", from: 99)) == [.unchanged])
        #expect(try make(.delivered(channel: "webhook:a", through: position(8))) == [.changed])
        // It keeps its secret and its place when it changes.
        #expect(try make(webhook("a", secret: nil, isEnabled: false, from: 99)) == [.changed])
        let changed = try #require(state.deliveries.webhooks["a"])
        #expect(!changed.isEnabled && changed.secret == [1, 2] && changed.createdBy == "ada")
        #expect(state.deliveries.channels["webhook:a"]?.position == position(8))
        #expect(try make(.removeWebhook(name: "a")) == [.changed])
        #expect(try make(.removeWebhook(name: "a")) == [.refused(.unknownWebhook)])
        // A late word of it does not bring it back.
        #expect(
            try make(.delivered(channel: "webhook:a", through: position(9)), .failed(channel: "webhook:a", failure(9)))
                == [.refused(.unknownChannel), .refused(.unknownChannel)])
        #expect(state.deliveries.channels.isEmpty && state.deliveries.webhooks.isEmpty)
    }

    @Test mutating func noMoreAreKeptThanMayBe() throws {
        for number in 0..<DeliveryState.webhooksKept { #expect(try make(webhook("w\(number)")) == [.changed]) }
        #expect(try make(webhook("more")) == [.refused(.tooManyWebhooks)])
        for number in DeliveryState.webhooksKept..<DeliveryState.channelsKept {
            #expect(try make(.delivered(channel: "c\(number)", through: position(1))) == [.changed])
        }
        #expect(try make(.delivered(channel: "more", through: position(1))) == [.refused(.tooManyChannels)])
        #expect(try make(.delivered(channel: "c40", through: position(2))) == [.changed])
    }

    @Test mutating func whatIsUndoneIsAsBefore() throws {
        _ = try make(webhook("a"), .delivered(channel: "kafka:alerts", through: position(3)))
        state.confirm(at: LogIndex(1))
        let before = state.encode()
        var undos: [LedgerUndo] = []
        for change in [
            webhook("a", isEnabled: false), .failed(channel: "webhook:a", failure(2)), .removeWebhook(name: "a"),
            .delivered(channel: "kafka:alerts", through: position(9)),
        ] {
            undos.append(
                try #require(
                    state.propose(ChangeList<DeliveryChange>([change]), author: "bob", nowMicroseconds: newYear + 9)
                        .undo))
        }
        for undo in undos.reversed() { state.undo(undo) }
        #expect(state.encode() == before)
    }

    @Test func namesAndAddressesAreChecked() {
        for name in ["a", "kafka:dead-letters", "webhook:a_b-1", String(repeating: "x", count: 64)] {
            #expect(ChannelProgress.isValid(name: name))
        }
        for name in ["", "A", "a b", "é", String(repeating: "x", count: 65)] {
            #expect(!ChannelProgress.isValid(name: name))
        }
        #expect(Webhook.isValid(name: "a-1") && !Webhook.isValid(name: "a:1"))
        #expect(!Webhook.isValid(url: "https://a b") && !Webhook.isValid(url: "https://é"))
    }

    @Test func aSecretOpensForItsWebhookAlone() throws {
        let secret = [UInt8](repeating: 9, count: 32)
        let sealed = WebhookSecret.seal(secret, of: "a", ledger.sealer)
        #expect(try WebhookSecret.open(sealed, of: "a", ledger.sealer) == secret)
        #expect(throws: SecurityError.self) { try WebhookSecret.open(sealed, of: "b", ledger.sealer) }
    }

    @Test func positionsAreWrittenAndReadBack() {
        for place in [position(0), position(7, 3), .end(of: LogIndex(.max))] {
            #expect(EntryPosition(place.description) == place)
        }
        for text in ["", "1", "1.", ".1", "1.2.3", "-1.2", "1.4294967296", "+1.2", "1.2 "] {
            #expect(EntryPosition(text) == nil)
        }
        #expect(position(2) > position(1, 9) && position(1, 2) > position(1, 1))
    }
}
