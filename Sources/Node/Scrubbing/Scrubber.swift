internal import API
internal import Basics
internal import Coordinator
internal import Gateway
internal import LedgerStore
internal import Logging
internal import Metrics
internal import Raft
internal import Replica
internal import ServiceLifecycle
internal import Synchronization

/// Compares the members' tables piece by piece, again and again. The leader asks, and tells all members the outcome.
final class Scrubber: Service, NodePart {
    struct Failure: Error, CustomStringConvertible {
        let description: String
        init(_ description: String) { self.description = description }
    }

    let core: NodeCore
    let exchange: ScrubExchange
    let damageReport: DamageReport
    private let limits: NodeConfiguration.Limits
    private let state: Mutex<(schedule: ScrubSchedule, comparedAt: ContinuousClock.Instant)>

    init(_ core: NodeCore) {
        self.core = core
        exchange = ScrubExchange(core)
        damageReport = DamageReport(core)
        limits = core.configuration.limits
        state = Mutex((ScrubSchedule(rest: .seconds(limits.scrubRestSeconds), now: .now), .now))
    }

    private var pace: ScrubPace { ScrubPace(bytesPerSecond: limits.scrubBytesPerSecond) }

    /// False while a member may not know the questions, or there is nobody to ask.
    private var isInUse: Bool {
        coordinator.clusterVersion >= .v0_3 && replica.overview.current.membership.members.count > 1
    }

    func run() async {
        let pacing = Task { [exchange] in await exchange.paceSnapshots() }
        defer { pacing.cancel() }
        await cancelWhenGracefulShutdown { [self] in
            var term = replica.overview.status.term
            var leads: Bool { replica.overview.status.leader == node && replica.overview.status.term == term }
            while await sleepUntilNext(.seconds(1)) {
                if term != replica.overview.status.term {
                    term = replica.overview.status.term
                    state.withLock { $0.schedule.leaderChanged(now: .now) }
                }
                while isInUse, leads, !Task.isCancelled,
                    let (table, first) = state.withLock({ $0.schedule.next(now: .now) })
                {
                    do {
                        let piece = try await piece(of: table, from: first, bytes: pace.pieceBytes, at: [node])
                        guard try await compare(piece, isScheduled: true).digests.count > 1 else {
                            throw Failure("no second member has answered")
                        }
                    } catch {
                        logger.debug("a piece is not compared", metadata: ["table": "\(table)", "reason": "\(error)"])
                        state.withLock { $0.schedule.postpone(table, now: .now) }
                    }
                }
            }
        }
    }

    /// Compares all tables now, at the pace of background work. Throws if that leaves this node's tables in doubt. What
    /// no second member answers for passes, or a cluster could not replace a node while another one's PostgreSQL is away.
    ///
    /// A piece is not read if the other voters remember the same digest. Whatever copies it checks its rows against that.
    func compareAll() async throws {
        func check() throws {
            if let problem = damageReport.problem { throw Failure(problem.detail) }
        }
        // It may be settled by now.
        if let piece = damageReport.dispute?.piece { _ = try await compare(piece, isScheduled: false) }
        try check()
        guard isInUse else { return }
        var confirmed = await rememberedByOthers()
        if let altered = coordinator.takeAlteredPiece() { confirmed = confirmed.filter { $0.piece != altered } }
        for summary in try await store.pieces() where !confirmed.contains(summary) {
            var first: UInt128? = summary.piece.keys.lowerBound
            while let key = first {
                // The last piece of a table has grown meanwhile.
                let isLast = summary.piece.next == nil
                let piece =
                    isLast ? try await self.piece(of: summary.piece.table, from: key, at: [node]) : summary.piece
                var comparison = try await compare(piece, isScheduled: false)
                for _ in 0..<3 where comparison.digests.count < 2 && exchange.others.count > 1 {
                    try await Task.sleep(for: .seconds(1))
                    comparison = try await compare(piece, isScheduled: false)
                }
                // This outcome is new, also right after a repair.
                if comparison.standing(of: node.number) == .differs { try damageReport.mark(piece) }
                guard comparison.digests.count > 1 else {
                    return logger.warning("no second member can compare its tables with this node's")
                }
                try check()
                first = isLast ? piece.next : nil
            }
        }
    }

    private func rememberedByOthers() async -> Set<PieceSummary> {
        var common: Set<PieceSummary>?
        for voter in exchange.comparable.filter(replica.overview.current.membership.isVoter) {
            var found: Set<PieceSummary> = []
            var (tables, first): (ArraySlice<LedgerTable>, UInt128) = (LedgerTable.allCases[...], 0)
            while let table = tables.first,
                case .remembered(let pieces, let next) = await exchange.ask(voter, .remembered(table, first: first))
            {
                found.formUnion(pieces)
                first = next ?? 0
                if next == nil { tables.removeFirst() }
            }
            if tables.isEmpty { common = found.intersection(common ?? found) }
        }
        return common ?? []
    }

    /// As the first of these members sees it that answers.
    func piece(
        of table: LedgerTable, from first: UInt128, bytes: Int = Piece.usualBytes, at members: [NodeID]
    ) async throws -> Piece {
        let question = ScrubQuestion.piece(table, first: first, bytes: bytes)
        for member in members {
            if case .piece(let piece) = await exchange.ask(member, question) { return piece }
        }
        throw Failure("no PostgreSQL that is needed is up to date")
    }

    /// Returns when the pace allows the next piece.
    func compare(_ piece: Piece, isScheduled: Bool) async throws -> Comparison {
        let began = ContinuousClock.now
        var answers: [NodeID: ScrubAnswer] = [:]
        for attempt in ScrubExchange.attempts {
            let index = try await exchange.upcomingIndex(attempt: attempt).rawValue
            answers = await exchange.ask(exchange.comparable + [node]) { _ in
                .content(piece, index: index, wantsRows: false)
            }
            guard answers.values.contains(.missed) else { break }
        }
        let voters = replica.overview.current.membership.voters
        let comparison = Comparison(piece, digests: answers.compactMapValues(\.digest), voters: voters)
        guard comparison.digests.count > 1 else { return comparison }
        let message = ClusterMessage.comparison(comparison, isScheduled: isScheduled).frame()
        for member in exchange.others { replica.send(message, to: member) }
        heard(comparison, isScheduled: isScheduled)
        if case .digest(_, let bytes, _) = answers[node] {
            let unscheduled = Duration.seconds(
                Double(bytes) / Double(limits.backgroundBytesPerSecond) / store.pace.speedup)
            try await Task.sleep(for: isScheduled ? pace.pause(after: bytes, took: .now - began) : unscheduled)
        }
        return comparison
    }

    func heard(_ comparison: Comparison, isScheduled: Bool) {
        let isOwn = comparison.standing(of: node.number) != nil
        state.withLock { state in
            if isScheduled { state.schedule.compared(comparison.piece, now: .now) }
            if isOwn { state.comparedAt = .now }
        }
        if isOwn, isScheduled, comparison.piece.next == nil {
            Counter(label: "redoubt_scrub_passes_total", dimensions: [("table", comparison.piece.table.rawValue)])
                .increment()
        }
        damageReport.note(comparison)
    }

    func registerMetrics(in registry: PrometheusRegistry) {
        registry.describe("redoubt_scrub_age_seconds", "Time since a piece of this node's tables was compared, or 0.")
        registry.describe("redoubt_scrub_passes_total", "Comparisons of a table that have come to its last piece.")
        registry.describe(
            "redoubt_differing_piece", "1 for the first piece in which this node differs from the majority.")
        registry.onCollect { [self, unowned registry] in
            let isInUse = isInUse
            let age = state.withLock { state in
                if !isInUse { state.comparedAt = .now }
                return .now - state.comparedAt
            }
            registry.gauge("redoubt_scrub_age_seconds").set(age.components.seconds)
        }
    }
}
