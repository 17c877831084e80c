import Basics
import Coordinator
import Ledger
import LedgerStore
import Logging
import Raft

/// The first stage of an `ImportUndo`, which has the position. Each step deletes the rows of one entry.
package struct ImportDeletionJob: LeaderJob {
    package static let name = "import_deletion"

    private let context: JobContext

    package init(_ context: JobContext) { self.context = context }

    package func step() async throws -> JobStep? {
        let coordinator = context.coordinator
        // A restored cluster may be there to look at the past.
        guard coordinator.known({ $0.importUndo?.targets.isEmpty == false && !$0.isPaused }),
            let blank = try await coordinator.read({ state, _ in ImportDeletion(after: state.control) })
        else { return nil }
        // The first read has returned only after the commit of all that it saw.
        let index = try await coordinator.read { state, _ in state.applied }
        // A row that a damaged table lacks would stay on the other nodes.
        try coordinator.checkTables()
        let deletion = try await coordinator.store.nextDeletion(blank, atLeast: index)
        try await context.coordinator.sequencer.lookUps.letPass()
        // The next step repeats a refused one.
        if try await coordinator.change(deletion).outcome == .changed, deletion.entry == nil {
            coordinator.logger.notice("an import's rows are deleted", metadata: ["import": "\(blank.target.name)"])
        }
        return JobStep(rows: deletion.rowCount)
    }
}
