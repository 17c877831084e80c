internal import API
internal import Basics
internal import Coordinator
internal import LedgerStore
internal import Logging
internal import Metrics
internal import Raft
internal import Replica
internal import Synchronization

/// What the comparisons have shown about this node's tables. A node that differs stays out of service, also across
/// restarts, until it is repaired or gets a snapshot.
final class DamageReport: NodePart {
    /// If no other node leads for so long, this one may. Otherwise payments would stop, and a repair could not begin.
    private static let leaderlessPatience = Duration.seconds(10)
    /// The outcome of a comparison from before a repair may arrive so late.
    private static let lateness = Duration.seconds(12)

    private struct Content {
        var piece: Piece?
        var dispute: Comparison?
        var clearedAt: ContinuousClock.Instant?
        var ledAt = ContinuousClock.now
    }

    let core: NodeCore
    private let content = Mutex(Content())

    init(_ core: NodeCore) {
        self.core = core
        show(directory.damagedPiece)
    }

    /// Nil ends the finding.
    private func show(_ piece: Piece?) {
        coordinator.damage = piece.map {
            "this node's PostgreSQL differs from the majority in \($0): run `redoubt cluster repair \(node.number)`"
        }
        let before = content.withLock { exchange(&$0.piece, with: piece) }
        for (piece, value) in [(before, 0), (piece, 1)] {
            guard let piece else { continue }
            let labels = [("from", piece.ends.from), ("table", piece.table.rawValue), ("to", piece.ends.to)]
            Gauge(label: "redoubt_differing_piece", dimensions: labels).record(value)
        }
    }

    var isDamaged: Bool { coordinator.damage != nil }
    var dispute: Comparison? { content.withLock { $0.dispute } }

    var problem: ClusterStatus.Problem? {
        coordinator.damage.map { .init(kind: "content", detail: $0) }
            ?? dispute.map { .init(kind: "content", detail: $0.dispute, takesOutOfService: false) }
    }

    func note(_ comparison: Comparison) {
        guard let standing = comparison.standing(of: node.number) else { return }
        let (before, clearedAt) = content.withLock { content in
            defer {
                if standing == .disputed {
                    content.dispute = comparison
                } else if let old = content.dispute?.piece, old.table == comparison.piece.table,
                    comparison.piece.keys.contains(old.keys.lowerBound)
                {
                    content.dispute = nil
                }
            }
            return (content.dispute, content.clearedAt)
        }
        if standing == .disputed, before == nil { logger.error("\(comparison.dispute)") }
        guard standing == .differs, clearedAt.map({ .now - $0 > Self.lateness }) ?? true else { return }
        do {
            try mark(comparison.piece)
        } catch {
            logger.error("a restart would forget that this node differs", metadata: ["error": "\(error)"])
        }
    }

    /// Takes the node out of service. The first piece is the one that it names.
    func mark(_ piece: Piece) throws {
        logger.error("this node's PostgreSQL differs from the others", metadata: ["piece": "\(piece)"])
        guard !isDamaged else { return }
        show(piece)
        history.record(.content, term: replica.overview.status.term, index: nil, "differs in \(piece)")
        try directory.setDamagedPiece(piece)
    }

    func clear(because reason: String) throws {
        guard isDamaged else { return }
        try directory.setDamagedPiece(nil)
        content.withLock { ($0.dispute, $0.clearedAt) = (nil, .now) }
        show(nil)
        history.record(.content, term: replica.overview.status.term, index: nil, reason)
        logger.notice("this node's PostgreSQL is in service again", metadata: ["reason": "\(reason)"])
    }

    /// To be called before the node can lead, and then once a second.
    func tick() async {
        let hasLeader = replica.overview.status.leader != nil
        let isNeeded = content.withLock { content in
            if hasLeader { content.ledAt = .now }
            return .now - content.ledAt > Self.leaderlessPatience
        }
        await replica.setMayLead(!isDamaged || isNeeded, because: .content)
    }
}
