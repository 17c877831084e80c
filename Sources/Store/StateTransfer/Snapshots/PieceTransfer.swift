import Basics
import Dispatch
import LedgerStore
import Logging
import PeerTransport
import Raft
import Replica
import Synchronization

/// Carries the pieces of a snapshot from the leader to its receiver, which asks for each one that it lacks.
final class PieceTransfer: TransferPart {
    /// The first byte of a message, by which `PeerFrame` recognises it. The number of the request follows.
    private enum Kind: UInt8 {
        /// With the snapshot's id and a `PieceSummary`.
        case request = 0xC2
        /// With the next bytes of the rows.
        case rows
        /// With a reason.
        case refusal
        /// With the snapshot's id and a `RecordRequest`. Its `rows` are the length of a
        /// `RecordAnswer`, 4 bytes, and that answer.
        case recordRequest

        var isRequest: Bool { self == .request || self == .recordRequest }
    }

    private struct RecordLoan: Sendable {
        weak var source: RecordSource?
    }

    private struct Request: Sendable {
        let leader: NodeID
        let source: ObjectIdentifier
        var rows: [UInt8] = []
        var refusal: String?
    }

    /// A larger frame would hold up the event loop.
    private static let frameBytes = 128 << 10
    /// The longest wait for the next frame of a piece.
    private static let timeout = Duration.seconds(60)

    /// The last piece that was not sent, because its rows did not fit its digest.
    let altered = Mutex<Piece?>(nil)
    /// The index of the last snapshot whose pieces this node has begun to gather.
    let gatheredIndex = Mutex(LogIndex.zero)
    let context: TransferContext
    private let requests = Monitor<[UInt64: Request]>([:])
    /// By the ids of their snapshots.
    private let recordLoans = Mutex<[UInt64: RecordLoan]>([:])
    private let recordQueue = DispatchQueue(label: "redoubt.records", qos: .utility)

    init(_ context: TransferContext) { self.context = context }

    func received(_ content: UnsafeRawBufferPointer, from peer: NodeID) throws {
        var reader = ByteReader(content)
        guard let kind = Kind(rawValue: try reader.read(UInt8.self)) else {
            throw MalformedBytes(offset: 0, reason: "no message about pieces")
        }
        let number = try reader.read(UInt64.self)
        if kind == .request {
            let id = try reader.read(UInt64.self)
            serve(try PieceSummary(from: &reader), of: id, number: number, to: peer)
            return
        }
        if kind == .recordRequest {
            let id = try reader.read(UInt64.self)
            serve(try RecordRequest(from: &reader), of: id, number: number, to: peer)
            return
        }
        let rest = try reader.take(reader.remaining)
        requests.update { requests in
            guard requests[number]?.leader == peer else { return }
            if kind == .rows {
                requests[number]?.rows.append(contentsOf: rest)
            } else {
                requests[number]?.refusal = String(decoding: rest, as: UTF8.self)
            }
        }
    }

    func peerLost(_ peer: NodeID) {
        requests.update { requests in
            for (number, request) in requests where request.leader == peer {
                requests[number]?.refusal = "the connection was lost"
            }
        }
    }

    private func send(_ kind: Kind, _ number: UInt64, _ content: [UInt8], to peer: NodeID) {
        let frame = PeerFrame.encode(application: [kind.rawValue] + number.encoded + content)
        replica.send(frame, to: peer, over: kind == .rows ? .snapshot : .control) { [self] isSent in
            if !isSent, kind.isRequest { peerLost(peer) }
            if !isSent, kind == .rows { send(.refusal, number, Array("the connection takes no more".utf8), to: peer) }
        }
    }

    // MARK: The leader

    private func serve(_ summary: PieceSummary, of id: UInt64, number: UInt64, to peer: NodeID) {
        guard replica.overview.current.membership.contains(peer), let loan = store.loan(ofSnapshot: id) else {
            return send(.refusal, number, Array("it does not offer this snapshot".utf8), to: peer)
        }
        loan.read(summary, pace: store.pace) { [self] outcome in
            do {
                let rows = try outcome.get()
                for start in stride(from: 0, to: rows.count, by: Self.frameBytes) {
                    send(.rows, number, Array(rows[start...].prefix(Self.frameBytes)), to: peer)
                }
            } catch {
                if error is AlteredPiece { altered.withLock { $0 = summary.piece } }
                logger.error("a piece of a snapshot is not sent", metadata: ["error": "\(error)"])
                send(.refusal, number, Array("\(error)".utf8), to: peer)
            }
        }
    }

    /// Offers the records for as long as something else refers to them.
    func lend(_ records: RecordSource, ofSnapshot id: UInt64) {
        recordLoans.withLock { loans in
            loans = loans.filter { $0.value.source != nil }
            loans[id] = RecordLoan(source: records)
        }
    }

    private func serve(_ request: RecordRequest, of id: UInt64, number: UInt64, to peer: NodeID) {
        guard replica.overview.current.membership.contains(peer), let source = recordLoans.withLock({ $0[id]?.source })
        else { return send(.refusal, number, Array("it does not offer this snapshot".utf8), to: peer) }
        recordQueue.async { [self] in
            do {
                let answer = try source.answer(request).encoded
                let bytes = UInt32(answer.count).encoded + answer
                for start in stride(from: 0, to: bytes.count, by: Self.frameBytes) {
                    let frame = Array(bytes[start...].prefix(Self.frameBytes))
                    send(.rows, number, frame, to: peer)
                    store.pace.spend(frame.count)
                }
            } catch {
                logger.error("records of a snapshot are not sent", metadata: ["error": "\(error)"])
                send(.refusal, number, Array("\(error)".utf8), to: peer)
            }
        }
    }

    // MARK: The receiver

    /// The pieces of a snapshot at the present leader.
    func source(of pieces: [PieceSummary], snapshot id: UInt64) throws -> Source {
        let status = replica.overview.status
        guard let leader = status.leader else { throw LedgerSnapshotError.interrupted(reason: "no leader is known") }
        return Source(self, id: id, leader: leader, term: status.term, pieces: pieces)
    }

    /// Fills the folder: from this node's own database where that has a piece, and else from the leader. So the
    /// installation needs nobody else, also after a crash. Blocks.
    func gather(_ pieces: [PieceSummary], from source: any PieceSource, in folder: PieceFolder) throws {
        var estimate = Estimate(totalBytes: pieces.totalBytes)
        defer { store.showInstallation(nil) }
        try folder.gather(pieces) { bytes in
            store.showInstallation("it has fetched \(estimate.text(at: bytes))")
            // The next fetch reports a failure.
            try? source.keepOpen()
        } fetch: { [store] summary in
            try source.keepOpen()
            let own = store.progress
            if own.state == .ready, own.transactions > 0 || own.isPartial,
                let rows = try? blockUntilDone({ try await store.heldRows(of: summary) })
            {
                return rows
            }
            return try source.request(summary)()
        }
    }

    final class Source: SnapshotSource {
        let isPaced = true
        private let transfer: PieceTransfer
        private let id: UInt64
        private let leader: NodeID
        private let term: Term
        private let renewal: Mutex<PieceLoan.Renewal>

        init(_ transfer: PieceTransfer, id: UInt64, leader: NodeID, term: Term, pieces: [PieceSummary]) {
            self.transfer = transfer
            self.id = id
            self.leader = leader
            self.term = term
            renewal = Mutex(PieceLoan.Renewal(pieces))
        }

        /// Forgets what nobody has waited for.
        deinit {
            let gone = ObjectIdentifier(self)
            transfer.requests.withLock { $0 = $0.filter { $0.value.source != gone } }
        }

        /// This node takes no entries meanwhile, and a new leader may need it for a majority.
        func keepOpen() throws {
            guard transfer.replica.overview.status.term == term else {
                throw LedgerSnapshotError.interrupted(reason: "the leader has changed")
            }
            // Nobody waits for the answer.
            if let summary = renewal.withLock({ $0.due() }) {
                transfer.send(.request, 0, id.encoded + summary.encoded, to: leader)
            }
        }

        func request(_ summary: PieceSummary) -> () throws -> [UInt8] {
            let number = ask(.request, summary.encoded)
            return { [self] in
                let rows = try wait(for: "\(summary.piece)", number: number) { $0.count >= summary.byteCount }
                guard summary.describes(rows) else {
                    throw LedgerSnapshotError.interrupted(reason: "other rows have come for \(summary.piece)")
                }
                return rows
            }
        }

        func requestRecords(_ request: RecordRequest) -> () throws -> RecordAnswer {
            let number = ask(.recordRequest, request.encoded)
            return { [self] in
                let bytes = try wait(for: "the state's records", number: number) { bytes in
                    (try? UInt32(decoding: Array(bytes.prefix(4)))).map { bytes.count - 4 >= $0 } ?? false
                }
                return try RecordAnswer(decoding: Array(bytes[4...]))
            }
        }

        /// Returns the number of the request.
        private func ask(_ kind: Kind, _ content: [UInt8]) -> UInt64 {
            let number = UInt64.random(in: 1...(.max))
            transfer.requests.withLock { $0[number] = Request(leader: leader, source: ObjectIdentifier(self)) }
            transfer.send(kind, number, id.encoded + content, to: leader)
            return number
        }

        private func wait(for subject: String, number: UInt64, isWhole: ([UInt8]) -> Bool) throws -> [UInt8] {
            defer { transfer.requests.withLock { $0[number] = nil } }
            var received = 0
            var deadline = ContinuousClock.now + timeout
            while ContinuousClock.now < deadline {
                try keepOpen()
                let ended = transfer.requests.wait(timeoutMilliseconds: 100) { requests -> Request? in
                    guard let request = requests[number] else { return nil }
                    if request.rows.count > received {
                        received = request.rows.count
                        deadline = .now + timeout
                    }
                    return request.refusal != nil || isWhole(request.rows) ? request : nil
                }
                if let refusal = ended?.refusal {
                    throw LedgerSnapshotError.interrupted(reason: "node \(leader.number) sends no piece: \(refusal)")
                }
                if let ended { return ended.rows }
            }
            throw LedgerSnapshotError.interrupted(reason: "node \(leader.number) has not sent \(subject)")
        }
    }
}
