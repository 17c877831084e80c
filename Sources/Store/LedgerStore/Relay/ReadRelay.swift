import Basics
import Logging
import Metrics
import Postgres
import Raft
import Synchronization

/// Answers reads from another member's PostgreSQL while this node's is away.
///
/// All members have the same rows at the same entry, and a read names the entry that it needs, so any database can
/// answer it. The read's body still runs here: only its statements travel (`RelayClient`) and run in a session of the
/// other member (`RelayServer`). So a new query needs no message of its own.
///
/// A read leaves this node's database if the connection is lost, if the server is silent (`SilenceWatch`), or if the entry
/// is not applied in time. Later reads don't wait again while that lasts. If no member can answer, the read returns to
/// this node's database, and waits for it until its deadline.
final class ReadRelay: Sendable {
    /// How long a read waits for this node's database to apply its entry.
    private static let applyTimeout = Duration.milliseconds(150)
    private static let retryPause = Duration.milliseconds(10)
    private static let warningInterval = Duration.seconds(10)

    private struct State {
        /// A read has waited in vain for this entry. The database lags until it has applied it.
        var overdue = LogIndex.zero
        /// The member that answered last. A change of the database makes the case index read all alerts again.
        var preferred: NodeID?
        var nextWarning = ContinuousClock.now
    }

    /// The store ends the cycle of references when it closes.
    private let store: LedgerStore
    private let network: any RelayNetwork
    private let watch: SilenceWatch
    private let client: RelayClient
    private let server: RelayServer
    private let readThreads = RelayThreads(limit: 16)
    /// Requests for cases take turns at the index, as in `LedgerStore.casePool`.
    private let caseThread = RelayThreads(limit: 1)
    private let state = Mutex(State())
    private let relayedReads = Counter(label: "redoubt_relayed_reads_total")

    init(store: LedgerStore, network: any RelayNetwork) {
        self.store = store
        self.network = network
        // A read that hangs may hold the lock of the case index.
        watch = SilenceWatch(store.readConfiguration, logger: store.logger, onSilence: { store.casePool.disconnect() })
        client = RelayClient(network: network)
        server = RelayServer(store: store, watch: watch, network: network)
    }

    /// Nil if there is no member to ask, which leaves the read to this node's database.
    func read<Value: Sendable>(
        atLeast: LogIndex, deadline: ContinuousClock.Instant, in pool: PostgresPool,
        _ body: @escaping LedgerStore.ReadBody<Value>
    ) async throws -> Value? {
        var peers = network.peers
        guard !peers.isEmpty || watch.isSilent else { return nil }
        if let preferred = state.withLock({ $0.preferred }), let index = peers.firstIndex(of: preferred) {
            peers.swapAt(0, index)
        }
        while !peers.isEmpty {
            if let value = try await readHere(atLeast: atLeast, deadline: deadline, in: pool, body) { return value }
            try Task.checkCancellation()
            watch.requestProbe()
            let peer = peers.removeFirst()
            do {
                let threads = pool === store.casePool ? caseThread : readThreads
                let value = try await threads.run { [client] in try client.read(at: peer, atLeast: atLeast, body) }
                state.withLock { $0.preferred = peer }
                relayedReads.increment()
                return value
            } catch let refusal as RelayRefusal {
                switch refusal.kind {
                case .behind where ContinuousClock.now < deadline:
                    peers.append(peer)
                    try await Task.sleep(for: Self.retryPause)
                case .behind: break
                case .unable: warn(of: refusal, by: peer)
                case .cancelled: throw PostgresError(.server, refusal.reason, sqlState: .queryCanceled)
                }
            }
        }
        return try await waitForOwnDatabase(atLeast: atLeast, deadline: deadline, in: pool, body)
    }

    /// The read stays under the watch: at a silent server it would hang far beyond its deadline.
    private func waitForOwnDatabase<Value: Sendable>(
        atLeast: LogIndex, deadline: ContinuousClock.Instant, in pool: PostgresPool,
        _ body: @escaping LedgerStore.ReadBody<Value>
    ) async throws -> Value {
        while true {
            do {
                guard !watch.isSilent else { throw SilenceWatch.silence }
                return try await store.readOwnDatabase(atLeast: atLeast, deadline: deadline) {
                    try await watch.run(in: pool, body)
                }
            } catch let error as PostgresError where error == SilenceWatch.silence && ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(25))
            }
        }
    }

    /// Nil if this node's database can't answer soon.
    private func readHere<Value: Sendable>(
        atLeast: LogIndex, deadline: ContinuousClock.Instant, in pool: PostgresPool,
        _ body: @escaping LedgerStore.ReadBody<Value>
    ) async throws -> Value? {
        let progress = store.progress
        guard progress.state == .ready, !watch.isSilent else { return nil }
        if progress.applied < atLeast, isLagging(progress) { return nil }
        do {
            let deadline = min(deadline, .now + Self.applyTimeout)
            let value: Value = try await store.readOwnDatabase(atLeast: atLeast, deadline: deadline) {
                try await watch.run(in: pool, body)
            }
            return value
        } catch LedgerStoreError.notAppliedInTime {
            state.withLock { $0.overdue = max($0.overdue, atLeast) }
            return nil
        } catch let error as PostgresError where error.isConnectionLost || error.sqlState == .diskFull {
            return nil
        }
    }

    private func isLagging(_ progress: LedgerStoreProgress) -> Bool {
        progress.obstacle != nil || progress.applied < state.withLock { $0.overdue }
    }

    private func warn(of refusal: RelayRefusal, by peer: NodeID) {
        let isDue = state.withLock { state in
            guard state.nextWarning <= .now else { return false }
            state.nextWarning = .now + Self.warningInterval
            return true
        }
        guard isDue else { return }
        store.logger.warning(
            "a member can't answer a read for this node", metadata: ["peer": "\(peer)", "reason": "\(refusal.reason)"])
    }

    func receive(_ bytes: [UInt8], from peer: NodeID) throws {
        let message = try RelayMessage(decoding: bytes)
        let id = RelaySessionID(peer: peer, number: message.session)
        switch message.body {
        case .open, .statement, .nextChunk, .ping, .close: server.receive(message.body, in: id)
        case .chunk, .pong, .refused: client.receive(message.body, in: id)
        }
    }

    func close() {
        server.close()
        watch.close()
    }
}

struct RelaySessionID: Hashable, Sendable {
    /// The node at the other end.
    let peer: NodeID
    let number: UInt64
}

extension RelayNetwork {
    func send(_ body: RelayMessage.Body, in id: RelaySessionID, onFailure: @escaping @Sendable () -> Void = {}) {
        send(RelayMessage(session: id.number, body).encoded, to: id.peer, onFailure: onFailure)
    }
}
