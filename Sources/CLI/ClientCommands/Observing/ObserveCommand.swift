import API
import ArgumentParser

struct ObserveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "observe",
        abstract: "Show or set whether the cluster only observes.",
        discussion: """
            While it observes, every answer approves, and observed_decision says what would have been decided. Alerts, \
            learning and figures go on as for payments that went through.
            """, subcommands: [ObserveShowCommand.self, ObserveOnCommand.self, ObserveOffCommand.self],
        defaultSubcommand: ObserveShowCommand.self)
}

struct ObserveShowCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "show", abstract: "Show whether it only observes.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ObservingAnswer {
        try await cluster.send(.get("/observing"))
    }
}

struct ObserveOnCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "on", abstract: "Approve every payment from now on.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ChangeResult { try await cluster.setObserving(true) }
}

struct ObserveOffCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "off", abstract: "Enforce decisions from now on.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ChangeResult { try await cluster.setObserving(false) }
}

extension ClusterClient {
    fileprivate func setObserving(_ isOn: Bool) async throws -> ChangeResult {
        let body = try AdministrationRequest.json(["observing": isOn])
        let change: ChangeReceipt = try await send(AdministrationRequest(method: "PUT", path: "/observing", body: body))
        return ChangeResult(change, ObservingAnswer.sentence(isOn))
    }
}

extension ObservingAnswer: CommandResult {
    fileprivate static func sentence(_ isOn: Bool) -> String {
        isOn ? "The cluster only observes: every answer approves." : "The cluster enforces its decisions."
    }

    package var text: String {
        guard let changedBy, let changedAt else { return Self.sentence(observing) }
        return "\(Self.sentence(observing)) Set by \(changedBy) at \(changedAt)."
    }
}
