public import API
import Basics
public import Coordinator
import Detection
import Ledger
import LedgerStore

/// The list of imports, and the request to undo one. `ImportDeletionJob` and `ProfileRebuildJob` do the work.
extension ImportService {
    /// The name under which a batch is stored. Throws during an undo, because the batch's
    /// payments might pass for duplicates of some that are about to be deleted.
    func admit(_ name: String?, by author: Author) async throws(BackendError) -> String {
        if author.first == nil, try await coordinator.control().importUndo != nil {
            throw .conflict(code: .undoUnderWay, detail: "nothing of this batch was imported")
        }
        return name ?? "unnamed-\(RFC3339.text(coordinator.clock.now).prefix(10))"
    }

    /// Notes those that another import has stored, so that its undo keeps them. Returns the entry, if there is one.
    func claim(
        _ payments: [TransactionID], _ labels: [ProposedLabel], forImport name: String
    ) async throws(BackendError) -> UInt64? {
        guard !payments.isEmpty || !labels.isEmpty, coordinator.known(\.clusterVersion) >= ImportClaims.kind.since
        else {
            return nil
        }
        let claims = try await coordinator.query(.linearizable) {
            try await $0.claims(ofImport: name, payments: payments, labels: labels, atLeast: $1, deadline: $2)
        }
        guard !claims.isEmpty else { return nil }
        let made = try await coordinator.change(ImportClaims(name: name, claims: claims))
        guard made.outcome == .changed else {
            throw .conflict(code: .undoUnderWay, detail: "send this batch again when the undo has ended")
        }
        return made.index
    }

    /// - Parameter cursor: the last entry of the last import on the page before.
    public func imports(before cursor: UInt64?, limit: Int) async throws(BackendError) -> ImportCollection {
        // First the state, so that a finished undo comes with the list after it.
        let state = try await coordinator.control()
        let found = try await coordinator.query(.linearizable) {
            try await $0.imports(before: cursor, limit: limit + 1, atLeast: $1, deadline: $2)
        }
        return ImportCollection(
            imports: Array(found.prefix(limit)),
            undo: state.importUndo.map {
                ImportCollection.Undo(deleting: $0.targets.map(\.name), paused: state.isPaused && !$0.targets.isEmpty)
            },
            nextCursor: found.count > limit ? "\(found[limit - 1].logIndex)" : nil)
    }

    public func summary(ofImport name: String) async throws(BackendError) -> ImportSummary {
        try await summary(ofImport: name, through: nil)
    }

    private func summary(ofImport name: String, through: UInt64?) async throws(BackendError) -> ImportSummary {
        guard ImportName.isValid(name) else { throw .notFound(what: "import with this name") }
        let held = try await coordinator.control().privacy.heldUsers
        let found = try await coordinator.query(.linearizable) {
            try await $0.importSummary(named: name, through: through, heldUsers: held, atLeast: $1, deadline: $2)
        }
        guard let found else { throw .notFound(what: "import \(name)") }
        return found
    }

    /// The change that begins an undo.
    func undo(_ name: String, through: UInt64?) async throws(BackendError) -> RegistryChange {
        let summary = try await summary(ofImport: name, through: through)
        guard try await coordinator.control().importUndo?.targets.count ?? 0 < ImportUndo.maximumTargets else {
            throw .conflict(code: .undoUnderWay, detail: "\(ImportUndo.maximumTargets) imports wait to be undone")
        }
        return .undoImport(name: name, through: summary.logIndex, extent: summary.extent)
    }
}

extension ImportSummary {
    fileprivate var extent: String {
        var text = payments == 1 ? "1 payment" : "\(payments) payments"
        if let from, let to { text += " from \(from.prefix(10)) to \(to.prefix(10))" }
        return text + (labels == 1 ? " and 1 label" : " and \(labels) labels")
    }
}
