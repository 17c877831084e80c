import Basics
import Gateway
import Logging
import UnixSignals

/// At SIGHUP reads the configuration again, and runs the commands that print keys.
actor Reloader {
    private static let reloadable: Set<Substring> = ["log_level", "log_format", "client_limits"]

    private let path: String
    private let log: LoggingState
    private let logger: Logger
    private let failing: PrometheusGauge
    private let awaiting: PrometheusGauge
    /// Those in force.
    private var settings: [String: String]
    private var awaitingRestart: [String] = []
    private var clientLimits: ClientLimits?
    private var gateway: Gateway?

    init(
        _ configuration: NodeConfiguration, path: String, log: LoggingState, metrics: PrometheusRegistry, logger: Logger
    ) {
        self.path = path
        self.log = log
        self.logger = logger
        settings = configuration.settings
        clientLimits = configuration.clientLimits
        failing = metrics.gauge("redoubt_reload_failing")
        awaiting = metrics.gauge("redoubt_settings_awaiting_restart")
    }

    var report: NodeDiagnosis { NodeDiagnosis(settings: settings, awaitingRestart: awaitingRestart, log: log.latest) }

    /// The gateway is made late, perhaps after a reload.
    func attach(_ gateway: Gateway) {
        self.gateway = gateway
        gateway.limitClients(clientLimits)
    }

    /// Until the task is cancelled.
    nonisolated func run(at signals: UnixSignalsSequence) async {
        for await _ in signals { await reload() }
    }

    /// Returns the failures. The users of the keys notice new ones as they notice a changed file.
    func runKeyCommands() async -> [ConfigurationError] {
        var failures: [ConfigurationError] = []
        for key in ["sealing_key", "backup.key", "tokens.hs256_secret", "tokens.provider.console.client_secret"] {
            guard let command = KeyCommand(settings[key] ?? "") else { continue }
            do {
                _ = try await onOwnThread("key-command") { try command.run() }
            } catch {
                failures.append(ConfigurationError(file: path, key: key, reason: "the command \(error)"))
            }
        }
        return failures
    }

    private func reload() async {
        var hasFailed = false
        do {
            adopt(try NodeConfiguration.load(path: path))
        } catch {
            hasFailed = true
            logger.error("the configuration is not taken, and stays as it was", metadata: ["error": "\(error)"])
        }
        for failure in await runKeyCommands() where !Task.isCancelled {
            hasFailed = true
            logger.error("a key's command has failed, and the key stays as it was", metadata: ["error": "\(failure)"])
        }
        failing.set(Int64(hasFailed ? 1 : 0))
    }

    private func adopt(_ new: NodeConfiguration) {
        let changed = Set(settings.keys).union(new.settings.keys).filter { settings[$0] != new.settings[$0] }.sorted()
        let taken = changed.filter { key in Self.reloadable.contains(key.prefix { $0 != "." }) }
        for key in taken { settings[key] = new.settings[key] }
        awaitingRestart = changed.filter { settings[$0] != new.settings[$0] }
        clientLimits = new.clientLimits
        gateway?.limitClients(clientLimits)
        // These lines are the answer to the signal, whatever the level is.
        var answer = logger
        answer.logLevel = .notice
        log.set(level: new.logLevel, format: new.logFormat)
        if !awaitingRestart.isEmpty {
            answer.warning(
                "changed settings need a restart", metadata: ["settings": "\(awaitingRestart.joined(separator: ","))"])
        }
        awaiting.set(Int64(awaitingRestart.count))
        answer.notice("the configuration was read again", metadata: ["taken": "\(taken.joined(separator: ","))"])
    }
}
