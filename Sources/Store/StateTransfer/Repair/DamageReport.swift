import API
import Basics
import Coordinator
import LedgerStore
import Logging
import Metrics
import Raft
import Replica
import Synchronization

/// What the comparisons and the store have shown about this node's tables. A damaged node stays out of service, also
/// across restarts, until it is repaired or gets a snapshot.
package final class DamageReport: TransferPart {
    /// The outcome of a comparison from before a repair may arrive so late.
    private static let lateness = Duration.seconds(12)

    private struct Content {
        var dispute: Comparison?
        var clearedAt: ContinuousClock.Instant?
    }

    let context: TransferContext
    private let content = Mutex(Content())

    private let known = Mutex(Damage())

    init(_ context: TransferContext) {
        self.context = context
        let stored = Damage.read(from: context.damagePath)
        if let fault = stored.fault { store.record(fault) }
        known.withLock { show(stored, insteadOf: &$0) }
    }

    var damage: Damage { known.withLock { $0 } }
    /// Whether PostgreSQL has a bad page or a wrong count.
    package var hasStoreFault: Bool { damage.fault != nil }
    var dispute: Comparison? { content.withLock { $0.dispute } }

    var problem: ClusterStatus.Problem? {
        problem(of: damage) ?? dispute.map { .init(.content, $0.dispute) }
    }

    /// A node without a second voter goes on despite a bad page: it gives no wrong rows, and nobody could take over.
    private func problem(of damage: Damage) -> ClusterStatus.Problem? {
        guard let words = damage.words else { return nil }
        let isAlone = replica.overview.current.membership.voters == [node]
        let command = "redoubt cluster repair \(node.number)" + (isAlone ? " --from \(node.number)" : "")
        return .init(
            .content, "this node's PostgreSQL \(words): run `\(command)`",
            takesOutOfService: !isAlone || damage.piece != nil || damage.lacksRows)
    }

    private func show(_ new: Damage, insteadOf old: inout Damage) {
        coordinator.damage = problem(of: new).flatMap { $0.takesOutOfService ? $0.detail : nil }
        for (piece, value) in [(old.piece, 0), (new.piece, 1)] where old.piece != new.piece {
            guard let piece else { continue }
            let labels = [("from", piece.ends.from), ("table", piece.table.rawValue), ("to", piece.ends.to)]
            Gauge(label: "redoubt_differing_piece", dimensions: labels).record(value)
        }
        old = new
    }

    /// Returns whether anything has changed.
    @discardableResult
    private func update(_ change: (inout Damage) -> Void) throws -> Bool {
        try known.withLock { known in
            var new = known
            change(&new)
            let hasChanged = new != known
            show(new, insteadOf: &known)
            if hasChanged { try new.write(to: context.damagePath) }
            return hasChanged
        }
    }

    func record(_ comparison: Comparison) {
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
        guard try update({ $0.piece = $0.piece ?? piece }) else { return }
        context.recordEvent("differs in \(piece)")
    }

    /// To be called before the rows of bad pages are left out.
    func expectMissingRows() throws {
        try adoptFault()
        try update { $0.lacksRows = true }
    }

    /// A snapshot that is being installed ends the fault by itself.
    private func adoptFault() throws {
        let fault = store.isInstalling ? nil : store.progress.fault
        guard try update({ $0.fault = fault ?? $0.fault }), let fault else { return }
        logger.error("this node's PostgreSQL is damaged", metadata: ["reason": "\(fault)"])
        context.recordEvent("PostgreSQL \(fault)")
    }

    package func clear(because reason: String) throws {
        guard damage != Damage() else { return }
        content.withLock { $0 = Content(clearedAt: .now) }
        try update { $0 = Damage() }
        context.recordEvent(reason)
        logger.notice("this node's PostgreSQL is in service again", metadata: ["reason": "\(reason)"])
    }

    /// To be called before the node can lead, and then once a second.
    package func tick() async {
        do {
            try adoptFault()
        } catch {
            logger.error("a restart would forget that this node is damaged", metadata: ["error": "\(error)"])
        }
        await replica.setMayLead(coordinator.damage == nil, because: .content)
    }
}
