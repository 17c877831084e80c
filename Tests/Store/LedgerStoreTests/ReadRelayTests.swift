import API
import Basics
import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import Synchronization
import TestSupport
import Testing

/// One store's way to the other.
private final class DirectNetwork: RelayNetwork {
    let peers = [NodeID(1)]
    let other: LedgerStore
    let refusal = Mutex<String?>(nil)
    let dropsMessages = Mutex(false)
    /// How often the store has checked whether it may serve the other one, which it does for each read.
    let checks = Mutex(0)

    init(to other: LedgerStore) { self.other = other }

    func reasonToRefuse(_ peer: NodeID) -> String? {
        checks.withLock { $0 += 1 }
        return refusal.withLock { $0 }
    }

    func send(_ message: [UInt8], to peer: NodeID, onFailure: @escaping @Sendable () -> Void) {
        if !dropsMessages.withLock({ $0 }) { try! other.receiveRelayed(message, from: peer) }
    }
}

@Suite(.serialized) final class `A relayed read` {
    private let scene = CaseScene()
    private let server: PostgresInstance
    private let database: String
    private let own: LedgerStore
    private let other: LedgerStore
    private let networkOfOther: DirectNetwork
    private let first: TransactionID

    init() async throws {
        server = try PostgresInstance()
        database = try server.makeDatabase()
        // No read ends by its own time limit.
        own = try openStore(database, scene.log) { $0.readTimeoutMilliseconds = 600_000 }
        other = try scene.open()
        networkOfOther = DirectNetwork(to: own)
        first = scene.pay("ada", .review)
        own.startRelay(over: DirectNetwork(to: other))
        other.startRelay(over: networkOfOther)
        try await own.applyAll(scene.log)
        try await other.applyAll(scene.log)
    }

    deinit {
        server.thaw()
        own.close()
        other.close()
    }

    /// Runs a query, and returns whether the other database answered.
    private func isRelayed(_ sql: String = "SELECT 1", by deadline: ContinuousClock.Instant = soon) async throws -> Bool
    {
        try await own.relaying {
            try await own.read(deadline: deadline) { connection in
                try connection.query(sql)
                return (connection.remote != nil, .zero)
            }
        }
    }

    private func waitUntilAskedAgain() async throws {
        try await eventually("the other member is asked again") { networkOfOther.checks.withLock { $0 >= 3 } }
    }

    @Test func `leaves a frozen database, and returns when it answers`() async throws {
        try await eventually { try await !isRelayed() }
        server.freeze()
        #expect(try await isRelayed())
        let lookUps = (0..<300).map { [own, first] _ in
            Task { try await own.relaying { try await own.lookUp(ids: [first], keys: [], deadline: soon) } }
        }
        for lookUp in lookUps { #expect(try await Array(lookUp.value.ids.keys) == [first]) }
        server.thaw()
        try await eventually { try await !isRelayed() }
    }

    @Test func `ends at its deadline if no database answers`() async throws {
        try await eventually { try await !isRelayed() }
        networkOfOther.refusal.withLock { $0 = "frozen too" }
        server.freeze()
        let error = await #expect(throws: PostgresError.self) { try await self.isRelayed(by: .now) }
        #expect(error?.message == "the server does not answer")
    }

    @Test func `ends at its deadline if its database freezes after the others have refused`() async throws {
        networkOfOther.refusal.withLock { $0 = "frozen too" }
        let body: LedgerStore.ReadBody<Int> = { [server, networkOfOther] connection in
            if connection.remote == nil {
                guard networkOfOther.checks.withLock({ $0 > 0 }) else {
                    throw PostgresError(.connectionLost, "for a moment", isConnectionLost: true)
                }
                server.freeze()
            }
            return (try connection.query("SELECT 1").rowCount, .zero)
        }
        let error = await #expect(throws: PostgresError.self) {
            try await self.own.relaying { try await self.own.read(body) }
        }
        #expect(error?.message == "the server does not answer")
    }

    @Test func `asks a member again whose database is slow`() async throws {
        let otherServer = try PostgresInstance()
        let slow = try openStore(try otherServer.makeDatabase(), scene.log)
        defer { slow.close() }
        try await slow.applyAll(scene.log)
        own.startRelay(over: DirectNetwork(to: slow))
        slow.startRelay(over: networkOfOther)
        server.kill()
        otherServer.freeze()
        let read = Task { [own, first] in
            try await own.relaying { try await own.lookUp(ids: [first], keys: [], deadline: soon) }
        }
        try await waitUntilAskedAgain()
        otherServer.thaw()
        #expect(try await Array(read.value.ids.keys) == [first])
    }

    @Test func `is not made of a slow query`() async throws {
        // On a busy machine a probe may be late.
        try await eventually { try await !isRelayed("SELECT pg_sleep(0.6)") }
    }

    @Test func `waits for its entry at the other member if this one lags`() async throws {
        let id = scene.pay("bob", .approve)
        let read = Task { [own, index = scene.log.last] in
            try await own.relaying { try await own.lookUp(ids: [id], keys: [], atLeast: index, deadline: soon) }
        }
        try await waitUntilAskedAgain()
        try await other.applyAll(scene.log)
        #expect(try await Array(read.value.ids.keys) == [id])
        try await own.applyAll(scene.log)
        try await eventually { try await !isRelayed() }
    }

    @Test func `gets the case index from a read that hangs`() async throws {
        #expect(try await scene.queue(own).map(\.alertCount) == [1])
        scene.pay("ada", .review)
        try await own.applyAll(scene.log)
        #expect(try await scene.queue(other).map(\.alertCount) == [2])
        let holder = try connect(database)
        try holder.execute("BEGIN; LOCK alert_reviews")
        let read = Task { [own] in
            try await own.relaying { try await own.cases(CaseFilter(), limit: 5, deadline: soon) }
        }
        try await eventually { try holder.query("SELECT 1 FROM pg_locks WHERE NOT granted").rowCount > 0 }
        server.freeze()
        #expect(try await read.value.cases.map(\.summary.alertCount) == [2])
        withExtendedLifetime(holder) {}
    }

    @Test func `may be large, slow or empty`() async throws {
        server.kill()
        let text: String = try await own.relaying {
            try await own.read(deadline: soon) {
                (try $0.query("SELECT repeat('abc', 400000), pg_sleep(1)").text(0, 0), .zero)
            }
        }
        #expect(text == String(repeating: "abc", count: 400_000))
        let missing = try await own.relaying { try await own.transaction(TestCommands.id(999), deadline: soon) }
        #expect(missing == nil)
    }

    @Test func `needs permission and a member that can answer`() async throws {
        server.kill()
        #expect(try await isRelayed())
        await #expect(throws: PostgresError.self) { try await self.own.lookUp(ids: [], keys: []) }
        networkOfOther.refusal.withLock { $0 = "no member" }
        await #expect(throws: PostgresError.self) { try await self.isRelayed() }
        networkOfOther.refusal.withLock { $0 = nil }
        networkOfOther.dropsMessages.withLock { $0 = true }
        await #expect(throws: PostgresError.self) { try await self.isRelayed() }
        networkOfOther.dropsMessages.withLock { $0 = false }
        try await eventually { (try? await isRelayed()) == true }
        other.record(.miscount)
        await #expect(throws: PostgresError.self) { try await self.isRelayed() }
    }
}

@Suite struct `A relayed message` {
    @Test(arguments: seeds(5) as [UInt64])
    func `is read as it was written, and any change is noticed`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let bodies: [RelayMessage.Body] = [
            .open(atLeast: LogIndex(random.next())), .statement([1, 2]), .nextChunk, .ping, .close,
            .chunk([3], isLast: true), .pong, .refused(RelayRefusal(.behind, "late")),
        ]
        for body in bodies {
            let message = RelayMessage(session: random.next(), body)
            #expect(try RelayMessage(decoding: message.encoded) == message)
            for index in message.encoded.indices {
                var bytes = message.encoded
                bytes[index] ^= UInt8(1 + random.next() % 255)
                #expect((try? RelayMessage(decoding: bytes)) != message)
                #expect((try? RelayMessage(decoding: Array(bytes.prefix(index)))) == nil)
            }
        }
    }
}
