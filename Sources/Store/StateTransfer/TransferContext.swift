package import Coordinator
import LedgerStore
import Logging
import Raft
import Replica

/// What the parts of this module need of their node.
package struct TransferContext: Sendable {
    let coordinator: Coordinator
    let installation: SnapshotInstallation
    /// The directory for snapshots on their way between members.
    let snapshotDirectory: String
    /// The file that keeps the node's `Damage`.
    let damagePath: String
    let limits: TransferLimits
    /// Adds a line about the tables to the history that operators read.
    let recordEvent: @Sendable (String) -> Void

    package init(
        coordinator: Coordinator, installation: SnapshotInstallation, snapshotDirectory: String, damagePath: String,
        limits: TransferLimits, recordEvent: @escaping @Sendable (String) -> Void
    ) {
        self.coordinator = coordinator
        self.installation = installation
        self.snapshotDirectory = snapshotDirectory
        self.damagePath = damagePath
        self.limits = limits
        self.recordEvent = recordEvent
    }
}

/// The keys of the same names in the section `limits` of a node's configuration.
package struct TransferLimits: Sendable {
    let scrubRestSeconds: Int
    let scrubBytesPerSecond: Int
    let backgroundBytesPerSecond: Int

    package init(scrubRestSeconds: Int, scrubBytesPerSecond: Int, backgroundBytesPerSecond: Int) {
        self.scrubRestSeconds = scrubRestSeconds
        self.scrubBytesPerSecond = scrubBytesPerSecond
        self.backgroundBytesPerSecond = backgroundBytesPerSecond
    }
}

/// Gives a part of this module short names for what is in its context.
protocol TransferPart: Sendable {
    var context: TransferContext { get }
}

extension TransferPart {
    var coordinator: Coordinator { context.coordinator }
    var installation: SnapshotInstallation { context.installation }
    var limits: TransferLimits { context.limits }
    var node: NodeID { coordinator.node }
    var replica: Replica { coordinator.replica }
    var store: LedgerStore { coordinator.store }
    var logger: Logger { coordinator.logger }
}
