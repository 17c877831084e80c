import Basics
import Coordinator
import Foundation
import LedgerStore
import Raft
import Replica
import Synchronization

/// Asks members about their tables, and answers them. A node asks itself in the same way.
package final class ScrubExchange: TransferPart {
    /// For a database to reach the entry.
    static let reachTime = Duration.seconds(2)
    private static let answerTime = Duration.seconds(10)
    /// Rows travel in Base64, in one frame.
    private static let rowBytesMaximum = 11 << 20

    let context: TransferContext
    private let damageReport: DamageReport
    private let witness: Witness
    private let waiters = Mutex<[UInt64: AsyncStream<ScrubAnswer>.Continuation]>([:])

    init(_ context: TransferContext, damageReport: DamageReport) {
        self.damageReport = damageReport
        self.context = context
        witness = Witness(coordinator: context.coordinator)
    }

    /// The other members that this node reaches.
    var others: [NodeID] {
        let overview = replica.overview.current
        return overview.membership.members.filter { $0.number != node.number && overview.reachable.contains($0) }
    }

    /// Without those that need a snapshot from this leader. They may not know it yet, and would wait for every entry that
    /// they are asked about.
    var comparable: [NodeID] {
        let members = replica.overview.current.members
        return others.filter { id in !members.contains { $0.id == id && $0.state == .snapshot } }
    }

    /// An entry that no member has applied yet, or the last one of a cluster at rest. Each attempt looks further ahead.
    func upcomingIndex(attempt: Int) async throws -> LogIndex {
        let before = replica.lastIndex
        guard attempt > 0 else { return before }
        try await Task.sleep(for: .milliseconds(10 << (2 * attempt)))
        let last = replica.lastIndex
        return LogIndex(last.rawValue + (last > before ? UInt64(last.distance(from: before)) : 0))
    }

    static let attempts = 0..<4

    func ask(_ member: NodeID, _ question: ScrubQuestion, within limit: Duration = answerTime) async -> ScrubAnswer {
        guard member != node else { return await answer(question) }
        let id = UInt64.random(in: .min ... .max)
        let (answers, waiter) = AsyncStream.makeStream(of: ScrubAnswer.self)
        waiters.withLock { $0[id] = waiter }
        let alarm = Task {
            try await Task.sleep(for: limit)
            waiter.finish()
        }
        defer {
            alarm.cancel()
            waiters.withLock { $0[id] = nil }
        }
        replica.send(ScrubMessage.scrubQuestion(id: id, question).frame(), to: member) { isSent in
            if !isSent { waiter.finish() }
        }
        return await answers.first { _ in true } ?? .unable(reason: "it has not answered")
    }

    /// Asks them side by side.
    func ask(_ members: [NodeID], _ question: @escaping @Sendable (NodeID) -> ScrubQuestion) async -> [NodeID:
        ScrubAnswer]
    {
        await withTaskGroup(of: (NodeID, ScrubAnswer).self) { group in
            for member in members { group.addTask { (member, await self.ask(member, question(member))) } }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    func received(_ answer: ScrubAnswer, id: UInt64) { _ = waiters.withLock { $0[id] }?.yield(answer) }

    func received(_ question: ScrubQuestion, id: UInt64, from member: NodeID) {
        var isMember = replica.overview.current.membership.contains(member)
        if case .latency(let speedup) = question, member == replica.overview.status.leader,
            replica.overview.current.incomingSnapshot != nil
        {
            store.pace.speedup = speedup
            isMember = true
        }
        // A new node knows no members before its snapshot. Silence would hold up each piece, and so that snapshot.
        let refusal = isMember ? refusal(of: question, from: member) : "it does not know this node as a member"
        Task {
            let answer: ScrubAnswer = if let refusal { .unable(reason: refusal) } else { await answer(question) }
            replica.send(ScrubMessage.scrubAnswer(id: id, answer).frame(), to: member)
        }
    }

    /// Why this node's tables are no evidence for another member.
    private func refusal(of question: ScrubQuestion, from member: NodeID) -> String? {
        guard case .witness = question, installation.uncomparedSource == member.number else { return nil }
        return "it is a copy of this node"
    }

    /// Each member's digest of a piece, at one entry.
    func digests(of piece: Piece) async throws -> [NodeID: ScrubAnswer] {
        var answers: [NodeID: ScrubAnswer] = [:]
        for attempt in Self.attempts {
            let index = try await upcomingIndex(attempt: attempt).rawValue
            answers = await ask(comparable + [node]) { _ in .content(piece, index: index, wantsRows: false) }
            guard answers.values.contains(.missed) else { break }
        }
        return answers
    }

    /// The first piece of a range, as the member with the most rows there cuts it. A member that has lost rows would
    /// make a piece that the others can't read in time.
    func firstPiece(of range: Piece, bytes: Int = Piece.usualBytes) async throws -> Piece {
        let answers = await ask(comparable + [node]) { _ in
            .piece(range.table, first: range.keys.lowerBound, bytes: bytes)
        }
        guard let end = answers.values.compactMap(\.piece?.keys.upperBound).min() else {
            throw Scrubber.Failure("no member can read \(range); node \(node.number): \(answers[node]?.reason ?? "")")
        }
        return Piece(table: range.table, keys: (0...end).clamped(to: range.keys))
    }

    /// The tables that all members know.
    var tables: [LedgerTable] { LedgerTable.compared(in: coordinator.clusterVersion) }

    /// The pieces whose digests a member knows without reading them; nil if it does not say.
    func remembered(by member: NodeID) async -> Set<PieceSummary>? {
        var found: Set<PieceSummary> = []
        for table in tables {
            var first: UInt128? = 0
            while let key = first {
                guard case .remembered(let pieces, let next) = await ask(member, .remembered(table, first: key)) else {
                    return nil
                }
                found.formUnion(pieces)
                first = next
            }
        }
        return found
    }

    private var latency: ScrubAnswer {
        .latency(coordinator.latency.counts(), installation: store.progress.installation)
    }

    private func answer(_ question: ScrubQuestion) async -> ScrubAnswer {
        // A node that is behind takes payments too.
        if case .latency = question { return latency }
        let progress = store.progress
        guard progress.state == .ready, progress.obstacle == nil, progress.lag <= LedgerStoreProgress.lagMaximum,
            replica.overview.current.incomingSnapshot == nil, progress.applied > .zero
        else { return .unable(reason: "its PostgreSQL is away or behind") }
        do {
            switch question {
            case .latency: return latency
            case .remembered(let table, let first):
                let (pieces, next) = try await store.rememberedPieces(of: table, from: first)
                return .remembered(pieces, next: next)
            case .piece(let table, let first, let bytes):
                return .piece(try await store.piece(of: table, from: first, bytes: bytes))
            case .content(let piece, let index, let wantsRows):
                let hold = try ApplyHold(store, at: LogIndex(index), for: Self.reachTime)
                try await hold.reach(within: Self.reachTime)
                let content = try await store.content(of: piece, at: hold, keepsRows: wantsRows)
                guard content.rows.count <= Self.rowBytesMaximum else {
                    return .unable(reason: "the rows have more than \(Self.rowBytesMaximum) bytes")
                }
                return .digest(
                    content.digest, byteCount: content.byteCount, rows: wantsRows ? Data(content.rows) : nil,
                    copyOf: installation.uncomparedSource, lacksRows: damageReport.damage.lacksRows)
            case .witness(let index, let bytesPerSecond):
                try await witness.begin(at: LogIndex(index), bytesPerSecond: bytesPerSecond)
                return .working
            case .witnessed(let index): return witness.answer(at: LogIndex(index))
            }
        } catch is ApplyHold.Missed {
            return .missed
        } catch LedgerStoreError.notAppliedInTime(let index, let applied) {
            // The entry may not exist yet.
            let isBehind = applied < min(index, replica.overview.current.clusterCommit ?? index)
            return isBehind ? .unable(reason: "its PostgreSQL is behind") : .missed
        } catch {
            return .unable(reason: "\(error)")
        }
    }
}
