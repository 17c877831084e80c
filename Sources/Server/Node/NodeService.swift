import API
import Basics
import CCrashReport
import Coordinator
import Deliveries
import EventLoop
import Gateway
import Glibc
import Identity
import Logging
import Metrics
import PeerTransport
import Raft
import Replica
import Security
import ServiceLifecycle
import Services
import StateTransfer
import UnixSignals

/// Runs one node of the cluster.
public enum NodeService {
    /// Reads the configuration and the files that it names, and starts nothing. Throws what would keep the node from
    /// starting. A process of root first becomes the node's user, for good.
    public static func check(configurationPath: String) async throws {
        let dataDirectory = try NodeConfiguration.load(path: configurationPath).dataDirectory
        guard let user = ServiceUser(owning: [dataDirectory, configurationPath]) else {
            return try checkFiles(configurationPath)
        }
        try user.become()
        do {
            try checkFiles(configurationPath)
        } catch {
            throw ConfigurationError(file: configurationPath, key: "", reason: "as the user \(user.name): \(error)")
        }
    }

    private static func checkFiles(_ configurationPath: String) throws {
        let configuration = try NodeConfiguration.load(path: configurationPath)
        _ = try KeyRing.load(path: configuration.sealingKeyPath)
        _ = try TokenKeyWatch(configuration.tokens, logger: Logger(label: "check") { _ in SwiftLogNoOpLogHandler() })
        for path in configuration.ipDatabases { _ = try IPDatabase(path: path) }
        _ = try configuration.backup?.archive(of: configuration.clusterID)
        try configuration.backup?.checkAccess()
        try PeerTransport.check(configuration.transport(as: configuration.nodeID, knowing: .none))
        try Gateway.check(configuration.gatewayConfiguration)
    }

    /// Runs until the process gets SIGTERM or SIGINT. Throws if the node can't start. If it can't continue safely
    /// later, the process ends with status 70 and a message.
    public static func run(configurationPath: String) async throws {
        // First, because the signal would end the process.
        let hangups = await UnixSignalsSequence(trapping: .sighup)
        let configuration = try NodeConfiguration.load(path: configurationPath)
        let metrics = PrometheusRegistry()
        metrics.describeSharedMetrics()
        let log = LoggingState(level: configuration.logLevel, format: configuration.logFormat)
        LoggingSystem.bootstrap { label in
            var handler = NodeLogHandler(label: label, state: log)
            handler.metadata["node"] = "\(configuration.nodeID.rawValue)"
            return handler
        }
        redoubt_report_crashes(configuration.nodeID.number, configuration.logFormat == .json)
        MetricsSystem.bootstrap(metrics)
        let logger = Logger(label: "redoubt")
        ProcessEnd.restoreName()
        MemoryKeeper.start(logger: logger)
        let reloader = Reloader(configuration, path: configurationPath, log: log, metrics: metrics, logger: logger)
        do {
            if let failure = await reloader.runKeyCommands().first { throw failure }
            let reloading = Task { await reloader.run(at: hangups) }
            defer { reloading.cancel() }
            try await run(configuration, at: configurationPath, reloader, metrics: metrics, logger: logger)
        } catch {
            guard log.format == .json else { throw error }
            // A program reads the log, and expects nothing else there.
            logger.critical("this node cannot start", metadata: ["error": "\(error)"])
            exit(EXIT_FAILURE)
        }
    }

    private static func run(
        _ configuration: NodeConfiguration, at configurationPath: String, _ reloader: Reloader,
        metrics: PrometheusRegistry, logger: Logger
    ) async throws {
        let ring = try KeyRing.load(path: configuration.sealingKeyPath)
        let sealer = Sealer(ring)
        let blindIndex = BlindIndex(ring)
        let directory = try DataDirectory(configuration.dataDirectory)
        let lock = try directory.lock()
        defer { close(lock) }
        guard !directory.isBeingRestored else {
            throw NodeFault.dataDirectory(path: directory.path, reason: "a restore is unfinished: run it again")
        }
        try directory.checkHardLinks()
        directory.removeForgottenSnapshots()
        try await RecoveredTimeline.beginIfAnnounced(configuration, in: directory, keys: ring, logger: logger)
        let installation = SnapshotInstallation(dataDirectory: directory.path)
        let end = ProcessEnd(directory: directory, logger: logger)
        let history = History(directory, logger: logger)

        let loop = try EventLoop(name: "replica")
        loop.start()
        let bootClaimDriver = BootClaimDriver(
            loop: loop, configuration: configuration, directory: directory, installation: installation, end: end,
            logger: logger)
        let certificates = CertificateWatcher(registry: metrics, logger: logger)
        await certificates.watch(configuration, peers: bootClaimDriver)
        let watching = Task { await certificates.run() }
        let serviceManager = ServiceManager.ofThisProcess(logger: logger)
        serviceManager?.report("this node waits for the other members", hasStarted: false)
        let fit = DatabaseFit(configuration: configuration, end: end, serviceManager: serviceManager)
        let outcome = try await bootClaimDriver.settle(fit)
        serviceManager?.report("this node opens its log and its PostgreSQL", hasStarted: false)
        let node = outcome.identity.node
        history.record(
            .identity, term: .zero, index: nil,
            outcome.newLifeReason.map { "\(node) begins a new life: \($0)" }
                ?? "\(node), boot \(outcome.identity.record.boot)")

        let conversion = NodeConversion(
            configuration: configuration, identity: outcome.identity, installation: installation, history: history,
            driver: bootClaimDriver, sealer: sealer, fit: fit)
        try await conversion.runIfNeeded()
        let core = try NodeCore(
            configuration, identity: outcome.identity, directory: directory, history: history,
            installation: installation, loop: loop, sealer: sealer, blindIndex: blindIndex, fit: fit, logger: logger)
        try await fit.awaitIfOnlyVoter(core.store)
        let membershipManager = MembershipManager(core)
        let upgrade = Upgrade(core)
        let administrator = ClusterAdministrator(core, membershipManager: membershipManager, upgrade: upgrade)
        let clockWatch = ClockWatch(core)
        let backupsEnd = BackupsEnd(core)
        let storingWatch = StoringWatch(core)
        let events = ClusterEvents(
            core, membershipManager: membershipManager, administrator: administrator, upgrade: upgrade,
            clockWatch: clockWatch, backupsEnd: backupsEnd, storingWatch: storingWatch, bootClaimDriver: bootClaimDriver
        )
        core.coordinator.start()
        // A stopped sequencer refuses all proposals and reads.
        if core.lostState != nil { core.coordinator.sequencer.stop() }
        try await bootClaimDriver.handOver(to: core, cluster: events)
        await administrator.start()
        let stateWatch = StateWatch(core)
        await stateWatch.tick()
        await core.transfer.scrubber.damageReport.tick()

        let backups = try BackupScheduler(core, configurationPath: configurationPath, members: membershipManager)
        let backend = try makeBackend(
            core, identity: outcome, membershipManager, administrator, backups, stateWatch, storingWatch, metrics)
        let tokenKeys = try TokenKeyWatch(
            configuration.tokens, clock: core.coordinator.clock, sealer: sealer, logger: logger)
        tokenKeys.registerMetrics(in: metrics)
        let gateway = try makeGateway(backend, tokenKeys, serviceManager, reloader, metrics)
        await certificates.watch(gateway, configuration.gateway)
        await reloader.attach(gateway)

        let jobs = NodeJobs(
            backend: backend, clockWatch: clockWatch, backupsEnd: backupsEnd,
            learning: LearningService(core, configurationPath: configurationPath),
            upkeep: MemberUpkeep(
                backend: backend, membershipManager: membershipManager, upgrade: upgrade, serviceManager: serviceManager
            ),
            tokenKeys: tokenKeys)
        // The last service is stopped first.
        var services = jobs.all.map { ServiceGroupConfiguration.ServiceConfiguration(service: $0) }
        services.append(.init(service: gateway))
        services.append(.init(service: backend.departure, successTerminationBehavior: .ignore))
        logger.info(
            "node started",
            metadata: ["identity": "\(node)", "members": "\(core.replica.overview.current.membership)"])
        try await ServiceGroup(
            configuration: ServiceGroupConfiguration(
                services: services, gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
        ).run()

        watching.cancel()
        await watching.value
        await core.stop()
        await bootClaimDriver.stop()
        loop.stop()
        core.close()
        logger.info("node stopped")
    }

    private static func makeBackend(
        _ core: NodeCore, identity: BootClaimDriver.Outcome, _ membershipManager: MembershipManager,
        _ administrator: ClusterAdministrator, _ backups: BackupScheduler?, _ stateWatch: StateWatch,
        _ storingWatch: StoringWatch, _ metrics: PrometheusRegistry
    ) throws -> NodeBackend {
        let configuration = core.configuration
        let directory = core.directory
        let coordinator = core.coordinator
        let replica = core.replica
        let kafka = try configuration.kafka.map { try NodeStreams(core, $0) }
        let deliveries = try NodeDeliveries(core)
        let departure = Departure(
            drain: .milliseconds(configuration.gateway.drainMilliseconds),
            limit: .milliseconds(2 * configuration.consensus.electionMilliseconds), logger: coordinator.logger,
            leads: { replica.overview.status.role == .leader },
            stepAside: {
                // Listeners reconnect to another node.
                deliveries.stream.close()
                await replica.setMayLead(false, because: .stopping)
            })
        let audit = coordinator.audit.makeRecorder(path: directory.audit, recordsReads: configuration.auditsReads)
        let space = DiskSpace(log: directory.path)
        let backend = NodeBackend(
            core: core, recorder: audit, identity: identity, administrator: administrator, departure: departure,
            readinessWatch: ReadinessWatch(core, membershipManager: membershipManager), streams: kafka,
            sending: deliveries, scheduler: backups, space: space, stateWatch: stateWatch, storingWatch: storingWatch,
            shardWatch: ShardWatch(core),
            leaderJobs: LeaderJobs(JobContext(coordinator, rowsPerSecond: configuration.limits.sweepRowsPerSecond)))
        // Before the first request.
        _ = backend.health
        NodeMetrics.register(in: metrics, backend: backend, coordinator: coordinator)
        space.register(in: metrics)
        core.transfer.scrubber.registerMetrics(in: metrics)
        return backend
    }

    private static func makeGateway(
        _ backend: NodeBackend, _ tokenKeys: TokenKeyWatch, _ serviceManager: ServiceManager?, _ reloader: Reloader,
        _ metrics: PrometheusRegistry
    ) throws -> Gateway {
        var configuration = backend.configuration.gatewayConfiguration
        configuration.maxConnections = OpenFiles.makeRoom(
            forConnections: configuration.maxConnections, logger: backend.logger)
        configuration.report = { [weak reloader] in await reloader?.report.document }
        return try Gateway(
            configuration: configuration, services: backend.makeServices(), backend: backend,
            verifier: tokenKeys.verifier, provider: tokenKeys.provider,
            registry: metrics, logger: backend.logger, onListening: { _ in serviceManager?.gatewayListens() })
    }
}
