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
import UnixSignals

/// Runs one node of the cluster.
public enum NodeService {
    /// Reads the configuration and the files that it names, and starts nothing. Throws what would keep the node from
    /// starting.
    public static func check(configurationPath: String) async throws {
        let configuration = try NodeConfiguration.load(path: configurationPath)
        _ = try KeyRing.load(path: configuration.sealingKeyPath)
        _ = try TokenKeyWatch(configuration.tokens, logger: Logger(label: "check") { _ in SwiftLogNoOpLogHandler() })
        _ = try configuration.backup?.archive(of: configuration.clusterID)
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
        let outcome = try await bootClaimDriver.settle()
        serviceManager?.report("this node opens its log and its PostgreSQL", hasStarted: false)
        let node = outcome.identity.node
        history.record(
            .identity, term: .zero, index: nil,
            outcome.newLifeReason.map { "\(node) begins a new life: \($0)" }
                ?? "\(node), boot \(outcome.identity.record.boot)")

        let core = try NodeCore(
            configuration, identity: outcome.identity, directory: directory, history: history,
            installation: installation, loop: loop, sealer: sealer, blindIndex: blindIndex, end: end, logger: logger)
        let membershipManager = MembershipManager(core)
        let upgrade = Upgrade(core)
        let scrubber = Scrubber(core)
        core.coordinator.checkSnapshots { [weak scrubber] in try await scrubber?.compareAll() }
        scrubber.registerMetrics(in: metrics)
        let administrator = ClusterAdministrator(
            core, membershipManager: membershipManager, upgrade: upgrade, repair: Repair(core, scrubber: scrubber))
        let clockWatch = ClockWatch(core)
        let backupsEnd = BackupsEnd(core)
        let events = ClusterEvents(
            core, membershipManager: membershipManager, administrator: administrator, upgrade: upgrade,
            clockWatch: clockWatch, backupsEnd: backupsEnd, scrubber: scrubber, bootClaimDriver: bootClaimDriver)
        core.coordinator.start()
        try await bootClaimDriver.handOver(to: core.replica, delegate: core.coordinator, cluster: events)
        await administrator.start()
        await scrubber.damageReport.tick()

        let learning = LearningService(core, configurationPath: configurationPath)
        let backups = try BackupScheduler(
            core, configurationPath: configurationPath, members: membershipManager, scrubber: scrubber)
        let services = try await services(
            core, identity: outcome, membershipManager, administrator, upgrade, backups, scrubber,
            certificates, serviceManager, reloader, metrics: metrics, logger: logger)
        let watches = Clock {
            while await sleepUntilNext(.seconds(1)) {
                await clockWatch.tick()
                await scrubber.damageReport.tick()
                await backupsEnd.tick()
            }
        }
        logger.info(
            "node started",
            metadata: ["identity": "\(node)", "members": "\(core.replica.overview.current.membership)"])
        try await ServiceGroup(
            configuration: ServiceGroupConfiguration(
                services: [.init(service: watches), .init(service: scrubber), .init(service: learning)] + services,
                gracefulShutdownSignals: [.sigterm, .sigint],
                logger: logger)
        ).run()

        watching.cancel()
        await watching.value
        await core.stop()
        await bootClaimDriver.stop()
        loop.stop()
        core.close()
        logger.info("node stopped")
    }

    /// The services beside consensus. The last one is stopped first; each of the others waits until the next one has
    /// ended.
    private static func services(
        _ core: NodeCore, identity: BootClaimDriver.Outcome,
        _ membershipManager: MembershipManager, _ administrator: ClusterAdministrator, _ upgrade: Upgrade,
        _ backups: BackupScheduler?, _ scrubber: Scrubber, _ certificates: CertificateWatcher,
        _ serviceManager: ServiceManager?, _ reloader: Reloader, metrics: PrometheusRegistry, logger: Logger
    ) async throws -> [ServiceGroupConfiguration.ServiceConfiguration] {
        let (configuration, directory) = (core.configuration, core.directory)
        let (coordinator, replica) = (core.coordinator, core.replica)
        let kafka = try configuration.kafka.map { try NodeStreams(core, $0) }
        let deliveries = try NodeDeliveries(core)
        let departure = Departure(
            drain: .milliseconds(configuration.gateway.drainMilliseconds),
            limit: .milliseconds(2 * configuration.consensus.electionMilliseconds), logger: logger,
            leads: { replica.overview.status.role == .leader },
            stepAside: {
                // Listeners reconnect to another node.
                deliveries.stream.close()
                await replica.setMayLead(false, because: .stopping)
            })
        let audit = coordinator.audit.makeRecorder(path: directory.audit, recordsReads: configuration.auditsReads)
        let space = DiskSpace(log: directory.path)
        let backend = NodeBackend(
            core: core, recorder: audit, alertService: AlertService(coordinator), access: core.access,
            backtests: core.backtests, identity: identity, administrator: administrator, departure: departure,
            readinessWatch: ReadinessWatch(core, membershipManager: membershipManager), streams: kafka,
            sending: deliveries, scheduler: backups, scrubber: scrubber, space: space)
        // Before the first request.
        _ = backend.health
        NodeMetrics.register(in: metrics, backend: backend, coordinator: coordinator)
        space.register(in: metrics)
        let tokens = try TokenKeyWatch(
            configuration.tokens, clock: coordinator.clock, sealer: coordinator.sealer, logger: logger)
        tokens.registerMetrics(in: metrics)
        var gatewayConfiguration = configuration.gatewayConfiguration
        gatewayConfiguration.maxConnections = OpenFiles.makeRoom(
            forConnections: gatewayConfiguration.maxConnections, logger: logger)
        gatewayConfiguration.report = { [weak reloader] in await reloader?.report.document }
        let gateway = try Gateway(
            configuration: gatewayConfiguration, backend: backend,
            verifier: tokens.verifier, provider: tokens.provider,
            registry: metrics, logger: logger, onListening: { _ in serviceManager?.gatewayListens() })
        await certificates.watch(gateway, configuration.gateway)
        await reloader.attach(gateway)

        let clock = Clock {
            // In tenths of a second. A node that is well and has had no entry for two seconds skips nine of ten.
            var (time, step, busyAt, last) = (0, 1, 0, LogIndex.zero)
            while await sleepUntilNext(.milliseconds(100 * step)) {
                time += step
                await membershipManager.tick()
                await upgrade.tick()
                // Every time, because readiness depends on how long trouble lasts.
                let isHeir = backend.isHeir
                if let serviceManager { backend.report(to: serviceManager) }
                if !isHeir || replica.lastIndex != last { (busyAt, last) = (time, replica.lastIndex) }
                guard time.isMultiple(of: 5) else { continue }
                await membershipManager.announce(isReady: isHeir)
                guard time.isMultiple(of: 10) else { continue }
                await coordinator.compact()
                space.search(in: core.store)
                step = time - busyAt < 20 ? 1 : 10
            }
        }
        var services = [ServiceGroupConfiguration.ServiceConfiguration(service: clock)]
        services.append(.init(service: tokens))
        services.append(.init(service: Housekeeping(core)))
        if let backups { services.append(.init(service: backups)) }
        if let kafka { services.append(.init(service: kafka)) }
        services.append(.init(service: AuditEnd(audit: audit)))
        return services + [
            .init(service: deliveries), .init(service: gateway),
            .init(service: departure, successTerminationBehavior: .ignore),
        ]
    }
}

/// Saves the audit records that are left when the gateway has ended.
private struct AuditEnd: Service {
    let audit: AuditRecorder

    func run() async {
        try? await gracefulShutdown()
        await audit.close()
    }
}

/// Regular work, which is cancelled when the node stops.
private struct Clock: Service {
    let work: @Sendable () async -> Void

    func run() async { await cancelWhenGracefulShutdown { await work() } }
}
