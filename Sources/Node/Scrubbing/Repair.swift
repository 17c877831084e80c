internal import API
internal import Basics
internal import Coordinator
internal import Foundation
internal import LedgerStore
internal import Logging
internal import Raft
internal import Replica
internal import Synchronization

/// Goes through this node's tables, and replaces each piece that differs by the rows of the majority. The node keeps its
/// log and its vote.
final class Repair: NodePart {
    /// A wrong row can keep a right one out until its own piece is replaced.
    private static let passes = 3
    /// For one piece, while members start again or elect a leader.
    private static let patience = Duration.seconds(20)

    let core: NodeCore
    private let scrubber: Scrubber
    private let progress = Mutex<RepairStatus?>(nil)

    init(_ core: NodeCore, scrubber: Scrubber) {
        self.core = core
        self.scrubber = scrubber
    }

    var exchange: ScrubExchange { scrubber.exchange }

    /// Of the last repair since the node started.
    var status: RepairStatus? { progress.withLock { $0 } }

    /// Begins a repair, unless one is under way.
    ///
    /// - Parameter number: the member whose rows count instead of the majority's.
    func begin(from number: UInt64?) async throws(BackendError) -> RepairStatus {
        let membership = replica.overview.current.membership
        let source = number.flatMap(membership.member(number:))
        guard membership.members.count > 1, number == nil || source != nil && source != node else {
            throw .conflict(
                code: .memberUnknown,
                detail: "there is no other member" + (number.map { " with the number \($0)" } ?? ""))
        }
        try await coordinator.require(.v0_3, for: "repairs")
        return progress.withLock { progress in
            if let progress, progress.state == .running { return progress }
            progress = RepairStatus()
            Task { await run(from: source) }
            return RepairStatus()
        }
    }

    private func run(from source: NodeID?) async {
        do {
            for table in LedgerTable.allCases {
                progress.withLock { $0?.table = table.rawValue }
                var passes = 1
                while try await !repair(table, from: source) {
                    passes += 1
                    guard passes <= Self.passes else {
                        throw Scrubber.Failure(
                            "the table \(table.rawValue) does not take the right rows: replace this node")
                    }
                }
            }
            if scrubber.damageReport.isDamaged { try await store.rebuildDerivedTables() }
            try scrubber.damageReport.clear(because: "repaired; replaced pieces: \(status?.replacedPieces ?? 0)")
            progress.withLock { $0?.end(failure: nil) }
        } catch {
            logger.error("the repair has failed", metadata: ["error": "\(error)"])
            progress.withLock { $0?.end(failure: "\(error)") }
        }
    }

    /// One pass. False if a piece still differs.
    private func repair(_ table: LedgerTable, from source: NodeID?) async throws -> Bool {
        var (first, isEqual, deadline): (UInt128?, Bool, ContinuousClock.Instant) = (0, true, .now + Self.patience)
        while let key = first {
            do {
                // This node may lack rows, and would then make a piece too large.
                let piece = try await scrubber.piece(of: table, from: key, at: source.map { [$0] } ?? exchange.others)
                let comparison = try await scrubber.compare(piece, isScheduled: false)
                let right = try rightDigest(comparison, source)
                guard let own = comparison.digests[node.number] else {
                    throw Scrubber.Failure("this node's PostgreSQL can't read \(piece)")
                }
                if own != right,
                    let donor = source ?? exchange.others.first(where: { comparison.digests[$0.number] == right })
                {
                    try scrubber.damageReport.mark(piece)
                    if try await !replace(piece, from: donor, isNamed: source != nil) { isEqual = false }
                    progress.withLock { $0?.replacedPieces += 1 }
                    // That ends a dispute at the other nodes.
                    _ = try await scrubber.compare(piece, isScheduled: false)
                } else if own != right {
                    throw Scrubber.Failure("no node with the right rows can be reached")
                }
                progress.withLock { $0?.comparedPieces += 1 }
                (first, deadline) = (piece.next, .now + Self.patience)
            } catch  where .now < deadline {
                try await Task.sleep(for: .milliseconds(500))
            }
        }
        return isEqual
    }

    private func rightDigest(_ comparison: Comparison, _ source: NodeID?) throws -> String {
        if let source {
            guard let digest = comparison.digests[source.number] else {
                throw Scrubber.Failure("node \(source.number) has not answered")
            }
            return digest
        }
        if let majority = comparison.majority { return majority }
        throw Scrubber.Failure(
            comparison.isUnanimous
                ? "no majority of the voters has answered" : comparison.dispute + ": name the right node with --from")
    }

    /// The applier stands still from the entry of the rows until they are in place.
    private func replace(_ piece: Piece, from donor: NodeID, isNamed: Bool) async throws -> Bool {
        for attempt in ScrubExchange.attempts {
            let index = try await exchange.upcomingIndex(attempt: attempt)
            guard let hold = try? ApplyHold(store, at: index, for: .seconds(60)) else { continue }
            defer { hold.release() }
            let answers = await exchange.ask(exchange.others) {
                .content(piece, index: index.rawValue, wantsRows: $0 == donor)
            }
            if answers.values.contains(.missed) { continue }
            guard case .digest(let digest, _, let rows?) = answers[donor] else {
                throw Scrubber.Failure(
                    "node \(donor.number) has not sent \(piece): \(answers[donor]?.reason ?? "it is away")")
            }
            let voters = replica.overview.current.membership.voters
            guard
                isNamed
                    || Comparison(piece, digests: answers.compactMapValues(\.digest), voters: voters).majority == digest
            else {
                throw Scrubber.Failure("no majority confirms the rows of node \(donor.number)")
            }
            try await hold.reach(within: ScrubExchange.reachTime)
            return try await store.replace(piece, by: Array(rows), digest: digest, at: hold)
        }
        throw Scrubber.Failure("the nodes have found no common entry")
    }
}
