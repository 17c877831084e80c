import Basics
import Coordinator
import LedgerStore
import Logging
import Raft
import Replica

/// Compares the tables that a snapshot has brought with a voter other than its source.
///
/// A copy has whatever damage its source had, and the two would outvote the only node that is right. So a copy has no vote
/// against such a peer (see `Comparison`) until every piece has been equal to a peer's. That usually takes seconds,
/// because pieces that both remember are not read.
struct CopyCheck: TransferPart {
    let scrubber: Scrubber

    var context: TransferContext { scrubber.context }
    private var exchange: ScrubExchange { scrubber.exchange }

    func run() async {
        // What is still to be compared. It outlasts an absent peer, but not the next snapshot.
        var rest: [Piece]?
        while await sleepUntilNext(.seconds(1)) {
            guard let source = installation.uncomparedSource, isSettled else {
                rest = nil
                continue
            }
            do {
                guard try await advance(&rest, copiedFrom: source), isSettled else { continue }
                try installation.setUncomparedSource(nil)
                logger.info("the tables of the snapshot are compared, and count in comparisons")
            } catch {
                logger.debug("the tables of the snapshot are not compared", metadata: ["reason": "\(error)"])
            }
        }
    }

    private var isSettled: Bool {
        let overview = replica.overview.current
        return overview.incomingSnapshot == nil && overview.membership.contains(node) && store.state == .ready
            && scrubber.damageReport.damage == Damage()
    }

    /// Returns whether nothing is left to compare.
    private func advance(_ rest: inout [Piece]?, copiedFrom source: UInt64) async throws -> Bool {
        // A table that is one small piece shows which members answer, and which are copies too.
        let answers = try await exchange.digests(of: Piece(table: .streamOffsets))
        guard answers[node]?.digest != nil else { return false }
        let peers = replica.overview.current.membership.voters.filter {
            $0.number != node.number && $0.number != source && answers[$0]?.copyOf == nil
        }
        // There is no other original, as after a recovery.
        if peers.isEmpty { return true }
        guard let peer = peers.first(where: { answers[$0]?.digest != nil }) else { return false }
        if rest == nil { rest = await ranges(notRememberedWith: peer) }
        while let range = rest?.last {
            let piece = try await exchange.firstPiece(of: range)
            let digests = try await scrubber.compare(piece).digests
            guard let own = digests[node.number], peers.contains(where: { digests[$0.number] == own }) else {
                return false
            }
            rest?.removeLast()
            if let more = range.rest(after: piece) { rest?.append(more) }
        }
        return true
    }

    private func ranges(notRememberedWith peer: NodeID) async -> [Piece] {
        let own = await exchange.remembered(by: node) ?? []
        let equal = own.intersection(await exchange.remembered(by: peer) ?? []).map(\.piece)
            .sorted { $0.keys.lowerBound < $1.keys.lowerBound }
        var ranges: [Piece] = []
        for table in exchange.tables {
            var first: UInt128 = 0
            // The last piece of a table is never remembered.
            for piece in equal where piece.table == table {
                if first < piece.keys.lowerBound {
                    ranges.append(Piece(table: table, keys: first...piece.keys.lowerBound - 1))
                }
                first = piece.next ?? first
            }
            ranges.append(Piece(table: table, keys: first...UInt128.max))
        }
        return ranges
    }
}
