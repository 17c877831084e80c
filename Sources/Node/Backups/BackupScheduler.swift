import API
import Backup
import Basics
import Coordinator
import Gateway
import Ledger
import LedgerStore
import Logging
import Raft
import Replica
import Security
import ServiceLifecycle
import Services
import Synchronization

/// Runs the backups. The leader ships the log and assigns another node, which makes full backups and tests restores.
final class BackupScheduler: Service, NodePart {
    private static let tick = Duration.milliseconds(250)
    /// The assigned node may be not ready for so long.
    private static let patience = Duration.seconds(15)
    /// Its full backups may fail for so long, perhaps for a reason of its own.
    private static let failurePatience = Duration.seconds(300)
    /// For the last entries of a node that stops.
    private static let stopTime = Duration.seconds(3)

    let core: NodeCore
    private let settings: BackupSettings
    private let configurationPath: String
    private let archive: Archive
    private let shipper: LogShipper
    private let members: MembershipManager
    private let scrubber: Scrubber
    /// The last witness that had another digest.
    private let dissenter = Mutex<NodeID?>(nil)

    /// Nil without a target. Works while the target is away.
    init?(_ core: NodeCore, configurationPath path: String, members: MembershipManager, scrubber: Scrubber) throws {
        guard let settings = core.configuration.backup else { return nil }
        self.core = core
        self.settings = settings
        configurationPath = path
        archive = try settings.archive(of: core.configuration.clusterID)
        shipper = LogShipper(core, archive, settings)
        self.members = members
        self.scrubber = scrubber
    }

    private var isLeading: Bool {
        let status = replica.overview.status
        return status.role == .leader && status.established && coordinator.clusterVersion >= .v0_2
    }

    private var isAssigned: Bool { coordinator.backups.progress.node == configuration.nodeID.number }

    func run() async {
        await cancelWhenGracefulShutdown { [self] in
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await self.shipLog() }
                group.addTask { while await Self.pause() { await self.shipper.recordDigests() } }
                group.addTask { await self.assignNode() }
                group.addTask { await self.keepUp() }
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
            if job == .test, scrubber.exchange.sendsSnapshot { return false }
            return isAssigned && settings.isDue(job, progress, nowMicroseconds: coordinator.clock.now)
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

    private func makeFull() async throws {
        guard let log = coordinator.backups.progress.log else { return }
        try await onOwnThread("backup-full") { [archive] in try archive.checkEnd(at: log) }
        let sealingKeyID = sealer.keyID
        let writer = FullBackupWriter(archive, nowMicroseconds: coordinator.clock.now)
        let pace = Pace(bytesPerSecond: settings.bytesPerSecond)
        var isExported = false
        defer { if !isExported { _ = DedicatedThread(name: "backup-full") { try? writer.abandon() } } }
        let (exchange, start) = (scrubber.exchange, ContinuousClock.now)
        let (point, witness) = try await exchange.witnessedPoint(
            bytesPerSecond: settings.bytesPerSecond, dissenter: dissenter.withLock { $0 })
        let (snapshot, digest) = try await coordinator.exportBackup(of: point, pace: pace, sink: writer.pieces) {
            try writer.append($0)
        }
        var confirmedBy: UInt64?
        // The witness may remember no piece, and then reads all of them.
        let reading = Duration.seconds(60 + 2 * (snapshot.pieces?.totalBytes ?? 0) / settings.bytesPerSecond)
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
        isExported = true
        let full = try await onOwnThread("backup-full") { [self, confirmedBy] in
            try writer.finish(
                snapshot, digest: digest, confirmedBy: confirmedBy, log: log, sealingKeyID: sealingKeyID,
                capacities: configuration.capacities)
        }
        try await coordinator.backups.note(.succeeded(.full, chain: log.chain, index: full.index))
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
            if coordinator.clusterVersion >= .v0_3, failure != coordinator.backups.progress.pruneFailure {
                try? await coordinator.backups.note(.pruned(failure: failure))
            }
        }
    }

    private func testRestore() async throws {
        guard let scratch = settings.scratchPostgres else { return }
        let index = try await RestoreTest(
            configurationPath: configurationPath, scratch: scratch,
            snapshotPath: configuration.dataDirectory + "/snapshots/ledger-test.snapshot", coordinator: coordinator
        ).run()
        try await coordinator.backups.note(
            .succeeded(.test, chain: coordinator.backups.progress.log?.chain ?? 0, index: index.rawValue))
        logger.info("a restore has proved the backup", metadata: ["index": "\(index)"])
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

    // MARK: Operators

    func status() async throws(BackendError) -> BackupStatus {
        let progress = try await coordinator.backups.current().progress
        func job(_ job: BackupProgress.Job) -> BackupStatus.Job {
            let last = progress.successes[job]
            return .init(index: last?.index, microseconds: last?.timeMicroseconds, failure: failure(of: job, progress))
        }
        return BackupStatus(
            target: "\(archive.target)", node: progress.node == 0 ? nil : progress.node,
            log: .init(
                index: progress.log?.last, microseconds: progress.log?.timeMicroseconds,
                failure: progress.failures[.log]),
            full: job(.full), test: job(.test), pruneFailure: progress.pruneFailure)
    }

    private func failure(of job: BackupProgress.Job, _ progress: BackupProgress) -> String? {
        job == .test && settings.scratchPostgres == nil ? nil : progress.failures[job]
    }

    func requestFull() async throws(BackendError) -> BackupReceipt {
        let index = try await coordinator.backups.current().index
        try await coordinator.backups.note(.wanted(index: index))
        return BackupReceipt(index: index)
    }

    /// What has never succeeded is as old as this process.
    func registerMetrics(in registry: PrometheusRegistry) {
        let start = coordinator.clock.now
        registry.describe("redoubt_backup_log_age_seconds", "Age of the oldest entry that the backup lacks, or 0.")
        registry.describe("redoubt_backup_full_age_seconds", "Time since the last full backup.")
        registry.describe("redoubt_backup_test_age_seconds", "Time since a restore last proved the backup.")
        registry.describe("redoubt_backup_failing", "1 if the last attempt failed, else 0.")
        registry.onCollect { [self, unowned registry] in
            let (progress, now) = (coordinator.backups.progress, coordinator.clock.now)
            registry.gauge("redoubt_backup_failing", [("kind", "prune")]).set(
                Int64(progress.pruneFailure == nil ? 0 : 1))
            for job in BackupProgress.Job.allCases {
                var since = progress.successes[job]?.timeMicroseconds ?? start
                if job == .log, let chain = progress.log?.chain {
                    // Without a full backup nothing of a chain can be restored.
                    let isOfUse = progress.successes[.full]?.chain == chain
                    since = isOfUse ? shipper.waitingSinceMicroseconds ?? now : Int64(chain)
                }
                registry.gauge("redoubt_backup_\(job)_age_seconds").set(max(0, now - since) / 1_000_000)
                registry.gauge("redoubt_backup_failing", [("kind", "\(job)")]).set(
                    Int64(failure(of: job, progress) == nil ? 0 : 1))
            }
        }
    }
}

extension NodeBackend {
    func backupStatus() async throws(BackendError) -> BackupStatus { try await backupService().status() }
    func requestBackup() async throws(BackendError) -> BackupReceipt { try await backupService().requestFull() }

    private func backupService() throws(BackendError) -> BackupScheduler {
        guard let scheduler else { throw .notFound(what: "backup target in this node's configuration") }
        return scheduler
    }
}
