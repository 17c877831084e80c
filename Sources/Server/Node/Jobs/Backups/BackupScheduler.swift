import API
import Backup
import Basics
import Coordinator
import Ledger
import LedgerStore
import Logging
import Raft
import Replica
import Security
import ServiceLifecycle
import Services
import StateTransfer
import Synchronization

/// Runs the backups. The leader ships the log and assigns another node, which makes full backups and tests restores.
final class BackupScheduler: Service, NodePart {
    private static let tick = Duration.milliseconds(250)
    /// The assigned node may be not ready for so long.
    private static let patience = Duration.seconds(15)
    /// Its full backups may fail for so long, perhaps for a reason of its own.
    private static let failurePatience = Duration.seconds(300)
    /// A full backup waits so long for the sweep of earlier erasures.
    private static let sweepTimeout = Duration.seconds(600)
    /// For the last entries of a node that stops.
    private static let stopTime = Duration.seconds(3)

    let core: NodeCore
    let settings: BackupSettings
    private let configurationPath: String
    let archive: Archive
    let shipper: LogShipper
    let targetWatch: TargetWatch
    let startMicroseconds: Int64
    private let members: MembershipManager
    /// The last witness that had another digest.
    private let dissenter = Mutex<NodeID?>(nil)

    /// A test may have been killed before it could empty the scratch database.
    private let mayHaveLeftovers = Atomic(true)

    /// Nil without a target. Works while the target is away.
    init?(_ core: NodeCore, configurationPath path: String, members: MembershipManager) throws {
        guard let settings = core.configuration.backup else { return nil }
        self.core = core
        self.settings = settings
        configurationPath = path
        var archive = try settings.archive(of: core.configuration.clusterID)
        archive.ownTimeline = { core.coordinator.known(\.timeline) }
        self.archive = archive
        shipper = LogShipper(core, archive, settings)
        targetWatch = TargetWatch(core, archive)
        startMicroseconds = core.coordinator.clock.now
        self.members = members
    }

    private var isLeading: Bool {
        let status = replica.overview.status
        return status.role == .leader && status.established && coordinator.known(\.isCurrent)
    }

    private var isAssigned: Bool { coordinator.backups.progress.node == configuration.nodeID.number }

    func run() async {
        await cancelWhenGracefulShutdown { [self] in
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await self.shipLog() }
                group.addTask { while await Self.pause() { await self.shipper.recordDigests() } }
                group.addTask { await self.assignNode() }
                group.addTask { await self.keepUp() }
                group.addTask { await self.targetWatch.run() }
                group.addTask { await self.removeLeftovers() }
                group.addTask { await self.perform(.full, firstRetry: .seconds(5)) { try await self.makeFull() } }
                group.addTask { await self.perform(.test, firstRetry: .seconds(60)) { try await self.testRestore() } }
            }
        }
        let deadline = ContinuousClock.now + Self.stopTime
        try? await Self.run(while: { .now < deadline }, { try await self.shipper.shipRest() })
    }

    // MARK: The leader

    private func shipLog() async {
        while await Self.pause() {
            do {
                while shipper.look(isLeading: isLeading) {
                    // A folder that is missing later on may be a file server that is not mounted.
                    if let folder = settings.folder, coordinator.backups.progress.log == nil,
                        try await coordinator.backups.current().progress.log == nil
                    {
                        try await onOwnThread("backup-log") { try FolderTarget.make(folder) }
                    }
                    let watch = Task {
                        try await Task.sleep(for: .seconds(120))
                        await report(BackupError("\(archive.target) has not answered for two minutes"), of: .log)
                    }
                    defer { watch.cancel() }
                    try await shipper.ship()
                }
                if isLeading { try await recordErasures() }
            } catch {
                if isLeading { await report(error, of: .log) }
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    private func recordErasures() async throws {
        let privacy = coordinator.known(\.privacy)
        guard privacy.erasureCount > privacy.erasuresBackedUp, coordinator.backups.progress.log != nil else { return }
        try await onOwnThread("backup-erasures") { [archive, sealer] in
            for erasure in privacy.erasures where erasure.number > privacy.erasuresBackedUp {
                try archive.record(erasure, keys: sealer.ring)
            }
        }
        try await coordinator.change(PrivacyChange.erasuresBackedUp(through: privacy.erasureCount))
    }

    /// The leader takes the work itself only if no other node is ready for it.
    private func assignNode() async {
        var (lastReady, lastSound) = (ContinuousClock.now, ContinuousClock.now)
        while await Self.pause() {
            let (progress, own) = (coordinator.backups.progress, configuration.nodeID.number)
            let ready = await members.readyFollowers.map(\.number)
            if !isLeading || ready.contains(progress.node) { lastReady = .now }
            if !isLeading || progress.failures[.full] == nil { lastSound = .now }
            let isOverdue = .now - lastReady > Self.patience || .now - lastSound > Self.failurePatience
            let isAlone = replica.overview.current.membership.voters.count == 1
            guard isLeading, isOverdue || isAlone || [0, own].contains(progress.node) && !ready.isEmpty else {
                continue
            }
            // The lowest number trains models.
            let chosen = ready.filter { $0 != progress.node }.max() ?? ready.first ?? own
            if chosen != progress.node { try? await coordinator.backups.note(.assigned(node: chosen)) }
        }
    }

    // MARK: The assigned node

    /// Does the job whenever it is due. After each failure it waits twice as long, unless an operator asks.
    private func perform(
        _ job: BackupProgress.Job, firstRetry: Duration, _ work: @escaping @Sendable () async throws -> Void
    ) async {
        func isDue(_ progress: BackupProgress) -> Bool {
            // A test costs as much as the snapshot, and its receiver would take the job over.
            if job == .test, core.transfer.pace.sendsSnapshot { return false }
            return isAssigned
                && settings.isDue(job, progress, nowMicroseconds: coordinator.clock.now)
        }
        var retry = firstRetry
        while await Self.pause() {
            // A node that catches up passes through old states.
            guard isDue(coordinator.backups.progress), let current = try? await coordinator.backups.current().progress,
                isDue(current)
            else { continue }
            do {
                try await Self.run(while: { self.isAssigned }, work)
                retry = firstRetry
            } catch {
                guard isAssigned else { continue }
                await report(error, of: job)
                let next = ContinuousClock.now + retry
                retry = min(retry * 2, firstRetry * 128)
                while .now < next, coordinator.backups.progress.wantedIndex == current.wantedIndex,
                    coordinator.backups.progress.log?.chain == current.log?.chain, await Self.pause()
                {}
            }
        }
    }

    /// An erased customer stays in the state's records until the leader has swept them. A backup waits for the erasures
    /// from before it was due or asked for. It does not wait for later ones, of which there may always be some.
    private func waitForSweep() async throws {
        let deadline = ContinuousClock.now + Self.sweepTimeout
        var asked = coordinator.known(\.self)
        while .now < deadline {
            let state = coordinator.known(\.self)
            if state.backups.wantedIndex != asked.backups.wantedIndex { asked = state }
            guard let oldest = state.privacy.unswept.first, oldest.number <= asked.privacy.erasureCount else { return }
            try await Task.sleep(for: Self.tick)
        }
        logger.warning("erasures are not swept yet, so this full backup may have their customers' keyed hashes")
    }

    private func makeFull() async throws {
        try await waitForSweep()
        guard let log = coordinator.backups.progress.log else { return }
        try await onOwnThread("backup-full") { [archive] in try archive.checkEnd(at: log) }
        let sealingKeyID = sealer.keyID
        let writer = FullBackupWriter(archive, nowMicroseconds: coordinator.clock.now)
        let pace = Pace(bytesPerSecond: settings.bytesPerSecond, share: store.backgroundShare)
        var isExported = false
        defer { if !isExported { _ = DedicatedThread(name: "backup-full") { try? writer.abandon() } } }
        let (exchange, start) = (scrubber.exchange, ContinuousClock.now)
        let (point, witness) = try await exchange.witnessedPoint(
            bytesPerSecond: settings.bytesPerSecond, dissenter: dissenter.withLock { $0 })
        let (snapshot, digest) = try await coordinator.exportBackup(of: point, pace: pace, sink: writer.pieces) {
            try writer.append($0)
        } writeRecords: {
            try writer.add($0, pace: pace)
        }
        var confirmedBy: UInt64?
        // The witness may remember no piece, and then reads all of them, giving way to decisions.
        let slowestRate = min(settings.bytesPerSecond, 4 << 20)
        let reading = Duration.seconds(60 + 2 * (snapshot.pieces?.totalBytes ?? 0) / slowestRate)
        let deadline = ContinuousClock.now + (.now - start) + reading
        if let witness,
            let second = try await exchange.digest(of: witness, at: snapshot.appliedIndex, deadline: deadline)
        {
            guard second == digest else {
                dissenter.withLock { $0 = witness }
                try await scrubber.compareAll()
                throw BackupError("node \(witness.number) has another digest at entry \(snapshot.appliedIndex)")
            }
            confirmedBy = witness.number
        }
        try coordinator.checkTables()
        // Afterwards this node's state has at least the entries of the snapshot.
        _ = try await coordinator.backups.current()
        let privacy = coordinator.known(\.privacy)
        try await onOwnThread("backup-full") { [self] in try archive.healErasures(of: privacy, keys: sealer.ring) }
        isExported = true
        let full = try await onOwnThread("backup-full") { [self, confirmedBy] in
            try writer.finish(
                snapshot, digest: digest, confirmedBy: confirmedBy, log: log, sealingKeyID: sealingKeyID,
                capacities: configuration.capacities, privacy: privacy)
        }
        let lacksWitness = confirmedBy == nil && replica.overview.current.membership.voters.count > 1
        try await noteSuccess(of: .full, chain: log.chain, index: full.index, lacksWitness: lacksWitness)
        logger.info(
            "full backup written",
            metadata: ["index": "\(full.index)", "bytes": "\(full.bytes)", "confirmed": "\(confirmedBy != nil)"])
    }

    /// After each full backup, and beside the next one: a week of log files takes long to delete.
    private func keepUp() async {
        var last: BackupProgress.Success?
        let upkeep = BackupUpkeep(core, archive, settings)
        while await Self.pause() {
            let full = coordinator.backups.progress.successes[.full]
            // The age of a backup must not depend on one clock.
            guard coordinator.clock.standing == .agreed else { continue }
            defer { last = full }
            guard isAssigned, full != last else { continue }
            let failure = await upkeep.run { self.isAssigned }
            guard !Task.isCancelled else { return }
            if failure != coordinator.backups.progress.pruneFailure {
                try? await coordinator.backups.note(.pruned(failure: failure))
            }
        }
    }

    private func testRestore() async throws {
        guard let scratch = settings.scratchPostgres else { return }
        let index: LogIndex
        do {
            index = try await RestoreTest(
                configurationPath: configurationPath, scratch: scratch,
                snapshotPath: configuration.dataDirectory + "/snapshots/ledger-test.snapshot", coordinator: coordinator
            ).run()
        } catch {
            mayHaveLeftovers.store(true, ordering: .relaxed)
            throw error
        }
        try await noteSuccess(of: .test, chain: coordinator.backups.progress.log?.chain ?? 0, index: index.rawValue)
        logger.info("a restore has proved the backup", metadata: ["index": "\(index)"])
    }

    /// Empties the scratch database after a start and after a failed test, because no erasure reaches it.
    private func removeLeftovers() async {
        guard let scratch = settings.scratchPostgres else { return }
        while await sleepUntilNext(.seconds(1)) {
            guard mayHaveLeftovers.exchange(false, ordering: .relaxed) else { continue }
            do {
                try await onOwnThread("backup-test") { try Restore.scratchDatabase(scratch).empty() }
            } catch {
                logger.info("the scratch database is not emptied yet", metadata: ["reason": "\(error)"])
                mayHaveLeftovers.store(true, ordering: .relaxed)
                try? await Task.sleep(for: .seconds(60))
            }
        }
    }

    private func noteSuccess(
        of job: BackupProgress.Job, chain: UInt64, index: UInt64, lacksWitness: Bool = false
    ) async throws {
        let now = coordinator.clock.now
        try await coordinator.backups.note(
            .completed(job, chain: chain, index: index, clockMicroseconds: now, lacksWitness: lacksWitness))
    }

    // MARK: Both

    /// Replicates the reason, so that every node can show it.
    private func report(_ error: any Error, of job: BackupProgress.Job) async {
        let reason = "\(error)".bounded(toBytes: BackupNote.maximumReasonBytes)
        guard !Task.isCancelled else { return }
        // Names of files differ from one attempt to the next.
        let isKnown =
            coordinator.backups.progress.failures[job]?.filter { !$0.isNumber } == reason.filter { !$0.isNumber }
        guard !isKnown else { return }
        logger.error("backup failed, and is tried again", metadata: ["job": "\(job)", "error": "\(reason)"])
        try? await coordinator.backups.note(.failed(job, reason: reason))
    }

    /// False if the task is cancelled.
    private static func pause() async -> Bool { (try? await Task.sleep(for: tick)) != nil }

    /// Cancels the work when the condition ends, and does not wait for a target that hangs.
    private static func run(
        while condition: () -> Bool, _ work: @escaping @Sendable () async throws -> Void
    ) async throws {
        let isDone = Atomic(false)
        let task = Task {
            defer { isDone.store(true, ordering: .releasing) }
            try await work()
        }
        defer { task.cancel() }
        while !isDone.load(ordering: .acquiring) {
            guard condition() else { throw CancellationError() }
            try await Task.sleep(for: .milliseconds(50))
        }
        try await task.value
    }
}
