import API
import ArgumentParser

struct CountersCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "counters",
        abstract: "Show the counters of rules and models: how large they are, and whether exact.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> CounterList { try await cluster.send(.get("/counters")) }
}

extension CounterList: CommandResult {
    package var text: String {
        guard !counters.isEmpty else { return "The active rules have no counters." }
        return TextTable.text(
            ["NAME", "WINDOW", "CELLS", "STATE"],
            counters.map { [$0.title, $0.window, $0.cells, $0.state] })
    }
}

extension CounterList.Counter {
    fileprivate var title: String {
        if onlyForModels { return "\(name) (for model \(models.joined(separator: " and ")))" }
        return builtIn ? "\(name) (built in)" : name
    }

    fileprivate var window: String {
        let units: [(Int64, String)] = [(86_400, "d"), (3_600, "h"), (60, "m")]
        let (seconds, unit) = units.first { windowSeconds.isMultiple(of: $0.0) } ?? (1, "s")
        return "\(windowSeconds / seconds)\(unit)"
    }

    fileprivate var state: String {
        if filling { return "filling" }
        return exact ? "exact" : "may lack events" + (missingThrough.map { " up to \($0)" } ?? "")
    }
}
