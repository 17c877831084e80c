import Basics
import Postgres
import Raft
import Synchronization

/// This node's sessions with the databases of other members. Each read has one.
final class RelayClient: Sendable {
    /// A member that has stopped answering is not asked for this long, so that queued reads don't each wait for it.
    private static let silencePause = Duration.seconds(1)

    private struct State {
        var sessions: [RelaySessionID: RelayedSession] = [:]
        var pausedUntil: [NodeID: ContinuousClock.Instant] = [:]
        /// Random, so that a late answer to an earlier process matches no session.
        var lastNumber = UInt64.random(in: 0...(.max / 2))
    }

    private let network: any RelayNetwork
    private let state = Mutex(State())

    init(network: any RelayNetwork) { self.network = network }

    /// Blocks. Throws a `RelayRefusal`, or the body's own error.
    func read<Value>(at peer: NodeID, atLeast: LogIndex, _ body: LedgerStore.ReadBody<Value>) throws -> Value {
        let session = try state.withLock { state in
            if let end = state.pausedUntil[peer], .now < end { throw RelayedSession.silence }
            state.lastNumber += 1
            let session = RelayedSession(id: RelaySessionID(peer: peer, number: state.lastNumber), network: network)
            state.sessions[session.id] = session
            return session
        }
        defer { close(session) }
        session.send(.open(atLeast: atLeast))
        do {
            let (value, applied) = try body(PostgresConnection(remote: session))
            guard applied >= atLeast else { throw RelayRefusal(.unable, "its PostgreSQL has lost entry \(atLeast)") }
            return value
        } catch {
            throw session.refusal ?? error
        }
    }

    func receive(_ body: RelayMessage.Body, in id: RelaySessionID) {
        state.withLock { $0.sessions[id] }?.receive(body)
    }

    private func close(_ session: RelayedSession) {
        let wasSilent = session.refusal == RelayedSession.silence
        session.send(.close)
        state.withLock { state in
            state.sessions[session.id] = nil
            if wasSilent { state.pausedUntil[session.id.peer] = .now + Self.silencePause }
        }
    }
}

/// Sends one statement at a time. While it waits, pings show whether the member is still at work on it.
private final class RelayedSession: RemotePostgresSession, Sendable {
    static let silence = RelayRefusal(.unable, "it does not answer")
    private static let pingMilliseconds = 100
    private static let unansweredPingLimit = 5

    private typealias Chunk = (bytes: [UInt8], isLast: Bool)

    private struct Inbox {
        var chunk: Chunk?
        var refusal: RelayRefusal?
        var unansweredPings = 0
    }

    let id: RelaySessionID
    private let network: any RelayNetwork
    private let inbox = Monitor(Inbox())

    init(id: RelaySessionID, network: any RelayNetwork) {
        self.id = id
        self.network = network
    }

    var serverName: String { "node \(id.peer)" }
    /// Why the session has ended.
    var refusal: RelayRefusal? { inbox.withLock { $0.refusal } }

    func send(_ body: RelayMessage.Body) {
        network.send(body, in: id) { [self] in receive(.refused(RelayRefusal(.unable, "it can't be reached"))) }
    }

    func receive(_ body: RelayMessage.Body) {
        inbox.update { inbox in
            inbox.unansweredPings = 0
            if case .chunk(let bytes, let isLast) = body { inbox.chunk = (bytes, isLast) }
            if case .refused(let refusal) = body, inbox.refusal == nil { inbox.refusal = refusal }
        }
    }

    func run(_ statement: RemoteStatement) throws(PostgresError) -> PostgresResult {
        let bytes: [UInt8]
        do {
            bytes = try result(of: statement.encoded)
        } catch {
            receive(.refused(error))
            throw PostgresError(.connectionLost, "\(serverName): \(error.reason)", isConnectionLost: true)
        }
        return try PostgresResult.decode(bytes)
    }

    private func result(of statement: [UInt8]) throws(RelayRefusal) -> [UInt8] {
        if let refusal { throw refusal }
        guard statement.count <= RelayMessage.statementByteLimit else {
            throw RelayRefusal(.unable, "the statement has more than \(RelayMessage.statementByteLimit) bytes")
        }
        send(.statement(statement))
        var bytes: [UInt8] = []
        while bytes.count < RelayMessage.resultByteLimit {
            let chunk = try waitForChunk()
            bytes += chunk.bytes
            if chunk.isLast { return bytes }
            send(.nextChunk)
        }
        throw RelayRefusal(.unable, "the result has more than \(RelayMessage.resultByteLimit) bytes")
    }

    private func waitForChunk() throws(RelayRefusal) -> Chunk {
        while true {
            let answer = inbox.wait(timeoutMilliseconds: Self.pingMilliseconds) {
                inbox -> Result<Chunk, RelayRefusal>? in
                if let refusal = inbox.refusal { return .failure(refusal) }
                return inbox.chunk.take().map { .success($0) }
            }
            if let answer { return try answer.get() }
            guard inbox.withLock({ $0.unansweredPings }) < Self.unansweredPingLimit else { throw Self.silence }
            inbox.withLock { $0.unansweredPings += 1 }
            send(.ping)
        }
    }
}
