import API
import Basics
import Conversion
import EventLoop
import Foundation
import Identity
import Ledger
import LedgerStore
import Logging
import Raft
import RaftLog
import Replica
import Security
import StateTransfer

/// Runs the `Conversion` in the place of a node's core, and restarts the process afterwards.
struct NodeConversion: Sendable {
    private static let reportInterval = Duration.seconds(10)
    private static let leftBehind = "the other members have a state that this node can't compute"

    let configuration: NodeConfiguration
    let identity: NodeIdentity
    let installation: SnapshotInstallation
    let history: History
    let driver: BootClaimDriver
    let sealer: Sealer
    let fit: DatabaseFit

    private var end: ProcessEnd { fit.end }
    private var serviceManager: ServiceManager? { fit.serviceManager }
    private var directory: DataDirectory { end.directory }
    private var logger: Logger { end.logger }

    /// Returns only if the node's data needs no conversion.
    func runIfNeeded() async throws {
        let wasAsked = FileSystem.exists(directory.mustConvert)
        if try wasAsked || !isSurelyCurrent() {
            let options = directory.logOptions(as: identity)
            let snapshotPath = try installation.resume(checkpoints: directory.checkpoints, log: options)
            let listener = DurabilityListener()
            let (log, recovered) = try RaftLog.open(
                options, onDurable: { listener.persisted($0) }, onFailure: { end.fail($0) })
            defer { log.close() }
            if wasAsked { try FileSystem.removeDurably(directory.mustConvert) }
            if try wasAsked || directory.needsConversion(log, clusterID: identity.clusterID) {
                try await convert(log, recovered, listener, snapshotPath: snapshotPath)
            }
        }
        try? FileManager.default.removeItem(atPath: directory.conversion)
        await driver.announce(.current)
    }

    /// Spares most starts a second reading of the log.
    private func isSurelyCurrent() throws -> Bool {
        guard installation.unfinished == nil else { return false }
        guard directory.hasLog else { return true }
        let newest = try LedgerCheckpoint.newest(in: directory.checkpoints, clusterID: identity.clusterID).checkpoint
        return newest.map { Conversion.isCurrent($0, in: directory.checkpoints) } ?? false
    }

    private func convert(
        _ log: RaftLog, _ recovered: RecoveredLog, _ listener: DurabilityListener, snapshotPath: String?
    ) async throws -> Never {
        let storage = configuration.stateStorage
        storage.removeLeftovers()
        let start = try ConversionStart(
            checkpoints: directory.checkpoints, clusterID: identity.clusterID, founding: identity.founding, storage)
        try NodeCore.check(recovered, against: start.index, logger)
        try start.state.control.activateKey(in: sealer)
        if try !Conversion.hasEntry(in: log, after: start.index) {
            await waitForRoom()
            if let notice = try Conversion.earlyNotice(for: start.state, before: log) { logger.warning("\(notice)") }
            await waitForMembers()
        }
        await driver.announce(.converting)
        Task { await watchForLeftBehind(log, after: start.index) }

        var storeOptions = LedgerStoreOptions(connectionString: configuration.postgres)
        storeOptions.firstSnapshotPath = snapshotPath
        storeOptions.timeline = (start.state.timeline, start.index)
        let store = try LedgerStore(
            identity: configuration.ownDatabase.owner, options: storeOptions, sealer: sealer,
            blindIndex: sealer.blindIndex,
            logger: logger, events: fit.storeEvents(log, installation, keepsVoting: false)
        ) { from, through, maxBytes in try log.entries(from: from, through: through, maxBytes: maxBytes) }
        try await fit.awaitIfOnlyVoter(store)
        let replica = Replica(
            loop: driver.loop, log: log, recovered: recovered, membership: (start.index, start.membership),
            commit: start.index,
            options: configuration.replicaOptions(as: identity.node, in: directory, pace: .unlimited), logger: logger)
        listener.attach(replica)
        let agreement = ConversionAgreement(replica: replica, store: store, sealer: sealer, storage: storage) {
            failure in
            if failure is ConversionAgreement.LeftBehind { end.withdraw(because: "\(failure)") }
            end.fail(failure)
        }
        try await driver.handOver(to: replica, agreement, cluster: BootEvents(driver))
        let (index, notices) = try await onOwnThread("conversion") {
            try agreement.convert(
                start, savingIn: directory.conversion, checkpoints: directory.checkpoints, progress: report)
        }
        for notice in notices { logger.warning("\(notice)") }
        let summary = (["converted to \(ClusterVersion.latest)"] + notices).joined(separator: "; ")
        history.record(.upgrade, term: replica.overview.status.term, index: index, summary)
        history.flush()
        logger.notice("the conversion is finished, and this node restarts", metadata: ["index": "\(index)"])
        end.restart()
    }

    /// The old records stay until the new ones are whole, which are about as large.
    private func waitForRoom() async {
        var nextReport = ContinuousClock.now
        while case let missing = directory.recordBytes - FileSystem.freeBytes(at: directory.path), missing > 0 {
            if nextReport <= .now {
                let reason =
                    "this node must compute its state again, and waits for \((missing >> 20) + 1) MiB more free space in "
                    + "\(directory.path). Nothing was changed"
                logger.warning("\(reason)")
                serviceManager?.report(reason, hasStarted: false)
                nextReport = .now + Self.reportInterval
            }
            try? await Task.sleep(for: .seconds(1))
        }
    }

    /// Changes nothing.
    private func waitForMembers() async {
        await driver.announce(.waiting)
        // Members that start together need no warning.
        var nextReport = ContinuousClock.now + .seconds(2)
        while true {
            switch await driver.roll.nextStep(of: identity.node.number, among: driver.members) {
            case .convert: return
            case .beginNewLife: end.withdraw(because: Self.leftBehind)
            case .wait(let reason) where nextReport <= .now:
                logger.warning("\(reason)")
                serviceManager?.report(reason, hasStarted: false)
                nextReport = .now + Self.reportInterval
            case .wait: break
            }
            try? await Task.sleep(for: .milliseconds(100))
        }
    }

    /// No leader sends the log to a node that is not a member yet, such as one with a new disk.
    private func watchForLeftBehind(_ log: RaftLog, after index: LogIndex) async {
        while await sleepUntilNext(.seconds(5)) {
            guard await driver.roll.nextStep(of: identity.node.number, among: driver.members) == .beginNewLife else {
                continue
            }
            if (try? Conversion.hasEntry(in: log, after: index)) == true { return }
            end.withdraw(because: Self.leftBehind)
        }
    }

    private func report(_ progress: String) {
        logger.notice("this node converts its data", metadata: ["progress": "\(progress)"])
        serviceManager?.report("this node converts its data. \(progress)", hasStarted: false)
    }
}

extension DataDirectory {
    func needsConversion(_ log: RaftLog, clusterID: String) throws -> Bool {
        try Conversion.isNeeded(checkpoints: checkpoints, clusterID: clusterID, log)
    }
}

/// Keeps the boot claim going while no core runs.
private final class BootEvents: ClusterDelegate {
    private let driver: BootClaimDriver

    init(_ driver: BootClaimDriver) { self.driver = driver }

    func statusChanged(_ status: Status) {}

    func snapshotInstalled(_ outline: SnapshotOutline) {}

    func membershipChanged(_ membership: Membership, index: LogIndex, isCommitted: Bool) {
        driver.assumeIsolated { $0.membershipChanged(membership, index: index, isCommitted: isCommitted) }
    }

    func received(_ message: BootMessage, from node: NodeID) {
        driver.assumeIsolated { $0.received(message, from: node) }
    }

    func received(_ content: [UInt8], from node: NodeID) { driver.assumeIsolated { $0.received(content, from: node) } }

    func peerConnected(_ node: NodeID) { driver.assumeIsolated { $0.peerConnected(node) } }

    func peerLost(_ node: NodeID) { driver.assumeIsolated { $0.peerLost(node) } }
}
