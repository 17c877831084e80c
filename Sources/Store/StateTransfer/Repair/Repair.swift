package import API
import Basics
package import Coordinator
import Foundation
import LedgerStore
import Logging
import Postgres
import Raft
import Replica
import Synchronization

/// Goes through this node's tables, and replaces each piece that differs by the rows of the majority. The node keeps its
/// log and its vote. Bad pages go first (`Salvage`), which leaves pieces that lack rows.
package final class Repair: TransferPart {
    /// A wrong row can keep a right one out until its own piece is replaced.
    private static let passes = 3
    /// The longest wait for one piece, while members start again or elect a leader.
    private static let timeout = Duration.seconds(20)

    let context: TransferContext
    private let scrubber: Scrubber
    private let progress = Mutex<RepairStatus?>(nil)
    /// The first piece of the repair under way that may still lack rows.
    private let doubtful = Mutex<Piece?>(nil)

    init(_ context: TransferContext, scrubber: Scrubber) {
        self.context = context
        self.scrubber = scrubber
    }

    private var exchange: ScrubExchange { scrubber.exchange }

    /// The status of the last repair since the node started.
    package var status: RepairStatus? { progress.withLock { $0 } }

    /// Begins a repair, unless one is under way.
    ///
    /// - Parameter number: the member whose rows count instead of the majority's. This node's own number accepts its
    ///   rows as they are.
    package func begin(from number: UInt64?) async throws(BackendError) -> RepairStatus {
        let membership = replica.overview.current.membership
        let source = number.flatMap(membership.member(number:))
        if let number, source == nil {
            throw .conflict(code: .memberUnknown, detail: "there is no other member with the number \(number)")
        }
        guard source != nil || membership.members.count > 1 else {
            throw .conflict(
                code: .memberUnknown,
                detail: "there is no other member; --from \(node.number) accepts this node's rows as they are")
        }
        return progress.withLock { progress in
            if let progress, progress.state == .running { return progress }
            progress = RepairStatus()
            Task { await run(from: source) }
            return RepairStatus()
        }
    }

    private func run(from source: NodeID?) async {
        do {
            let knewOfBadPage = store.progress.hasBadPage
            do {
                try await repairAll(from: source)
            } catch  where !knewOfBadPage && store.progress.hasBadPage {
                try await repairAll(from: source)
            }
            try scrubber.damageReport.clear(because: "repaired; replaced pieces: \(status?.replacedPieces ?? 0)")
            progress.withLock { $0?.end(failure: nil) }
        } catch {
            logger.error("the repair has failed", metadata: ["error": "\(error)"])
            progress.withLock { $0?.end(failure: "\(error)") }
        }
    }

    private func repairAll(from source: NodeID?) async throws {
        doubtful.withLock { $0 = nil }
        if store.progress.hasBadPage { try await salvage(for: source) }
        for table in exchange.tables {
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
        if let piece = doubtful.withLock({ $0 }) {
            throw Scrubber.Failure(
                "this node has added the rows of the others to its own, but no majority confirms \(piece): name the "
                    + "right node with --from, which may be this one")
        }
        // No comparison covers indexes, the count of payments and the tables for searches. The applier waits for them.
        if replica.overview.status.leader == node { _ = await replica.transferLeadership(to: nil) }
        let missing = try await store.rebuildDerivedTables()
        // Beside the rows of a majority, only the count can have been wrong.
        if source != nil, missing > 0 {
            logger.error("payments are missing after the repair", metadata: ["count": "\(missing)"])
            progress.withLock { $0?.missingPayments = missing }
        }
        if let fault = store.progress.fault { throw Scrubber.Failure("this node's PostgreSQL \(fault)") }
    }

    /// Gives up the rows of bad pages only if another member can send them.
    private func salvage(for source: NodeID?) async throws {
        guard (try? await store.waitUntilReady(deadline: .now + Self.timeout)) != nil else {
            throw Scrubber.Failure("this node can't open its database. If its PostgreSQL runs, replace this node")
        }
        if source != node {
            let answers = await exchange.ask(source.map { [$0] } ?? exchange.others) { _ in
                .piece(.streamOffsets, first: 0, bytes: Piece.usualBytes)
            }
            guard answers.values.contains(where: { $0.piece != nil }) else {
                throw Scrubber.Failure("no node with the right rows can be reached")
            }
            try scrubber.damageReport.expectMissingRows()
        }
        do {
            try await store.salvage(mayLoseRows: source != node)
        } catch let error as PostgresError where error.mayBeDamage {
            let advice = source == node ? "name a node that has its rows, or restore a backup" : "replace this node"
            throw Scrubber.Failure("a page can't be read (\(error.message)): \(advice)")
        }
        // No entry was applied meanwhile.
        while store.state == .ready, store.progress.lag > LedgerStoreProgress.lagMaximum {
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// One pass. False if a piece still differs.
    private func repair(_ table: LedgerTable, from source: NodeID?) async throws -> Bool {
        var rest: Piece? = Piece(table: table)
        var isEqual = true
        var deadline = ContinuousClock.now + Self.timeout
        while let range = rest {
            do {
                let piece = try await exchange.firstPiece(of: range)
                if try await !repair(piece, from: source) { isEqual = false }
                progress.withLock { $0?.comparedPieces += 1 }
                rest = range.rest(after: piece)
                deadline = .now + Self.timeout
            } catch  where .now < deadline && !store.progress.hasBadPage {
                try await Task.sleep(for: .milliseconds(500))
            }
        }
        return isEqual
    }

    /// False if the piece still differs.
    private func repair(_ piece: Piece, from source: NodeID?) async throws -> Bool {
        let answers = try await exchange.digests(of: piece)
        let comparison = try await scrubber.compare(piece, answers: answers)
        guard let own = answers[node]?.digest else {
            throw Scrubber.Failure(
                "this node's PostgreSQL can't read \(piece) (\(comparison.reason(for: node.number)))")
        }
        if source == node {
            guard let majority = comparison.majority, majority != own else { return true }
            throw Scrubber.Failure("a majority has other rows in \(piece): repair those nodes from this one first")
        }
        // Without this node's vote, nothing would contradict a copy.
        let hasMajority = comparison.majority != nil && comparison.copies.isEmpty
        if source == nil, answers[node]?.lacksRows == true, !hasMajority {
            try await complete(piece, answers, comparison)
            return true
        }
        let right = try rightDigest(comparison, source)
        if own == right { return true }
        guard let donor = source ?? exchange.others.first(where: { comparison.digests[$0.number] == right }) else {
            throw Scrubber.Failure("no node with the right rows can be reached")
        }
        try scrubber.damageReport.mark(piece)
        let isEqual = try await replace(piece, from: donor, trust: source == nil ? .majority : .named)
        progress.withLock { $0?.replacedPieces += 1 }
        // That ends a dispute at the other nodes.
        _ = try await scrubber.compare(piece)
        return isEqual
    }

    /// After a salvage and without a majority: takes the rows that this node lacks, and gives up none of its own.
    private func complete(_ piece: Piece, _ answers: [NodeID: ScrubAnswer], _ comparison: Comparison) async throws {
        let answering = exchange.others.filter { answers[$0]?.digest != nil }
        guard !answering.isEmpty else {
            throw Scrubber.Failure("no other node can read \(piece): bring one back, or repair it too")
        }
        var isEqual = true
        for donor in answering where answers[donor]?.digest != answers[node]?.digest {
            try installation.setUncomparedSource(donor.number)
            let fits = try await replace(piece, from: donor, trust: .additions)
            if !fits, answers[donor]?.lacksRows == false { isEqual = false }
            progress.withLock { $0?.replacedPieces += 1 }
        }
        if !isEqual || comparison.digests.isEmpty || !comparison.isUnanimous { doubtful.withLock { $0 = $0 ?? piece } }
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

    /// Why another node's rows are taken.
    private enum Trust {
        case majority, named
        /// Only where this node has none.
        case additions
    }

    /// The applier stands still from the entry of the rows until they are in place.
    private func replace(_ piece: Piece, from donor: NodeID, trust: Trust) async throws -> Bool {
        for attempt in ScrubExchange.attempts {
            let index = try await exchange.upcomingIndex(attempt: attempt)
            guard let hold = try? ApplyHold(store, at: index, for: .seconds(60)) else { continue }
            defer { hold.release() }
            let answers = await exchange.ask(exchange.others) {
                .content(piece, index: index.rawValue, wantsRows: $0 == donor)
            }
            if answers.values.contains(.missed) { continue }
            guard let digest = answers[donor]?.digest, let rows = answers[donor]?.rows else {
                throw Scrubber.Failure(
                    "node \(donor.number) has not sent \(piece): \(answers[donor]?.reason ?? "it is away")")
            }
            guard trust != .majority || scrubber.comparison(of: piece, answers).majority == digest else {
                throw Scrubber.Failure("no majority confirms the rows of node \(donor.number)")
            }
            try await hold.reach(within: ScrubExchange.reachTime)
            return try await store.replace(
                piece, by: Array(rows), digest: digest, at: hold, onlyAdds: trust == .additions)
        }
        throw Scrubber.Failure("the nodes have found no common entry")
    }
}
