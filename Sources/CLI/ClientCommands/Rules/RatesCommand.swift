import API
import ArgumentParser
import Detection

struct RatesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rates",
        abstract: "Show and change the exchange rates of rules and counters.",
        subcommands: [RatesShowCommand.self, RatesSetCommand.self, RatesResetCommand.self],
        defaultSubcommand: RatesShowCommand.self)

    /// Edits the own rates, unless somebody else changes them meanwhile.
    fileprivate static func change(
        at cluster: ClusterClient, after trial: TrialOptions, _ edit: (inout [String: Double]) throws -> Void
    ) async throws -> ChangeResult {
        var table: RateTable = try await cluster.send(.get("/rates"))
        try edit(&table.overrides)
        var request = try AdministrationRequest("PUT", "/rates", ["overrides": table.overrides])
        request.fields["if-match"] = "\"\(table.version)\""
        let receipt = try await trial.send(request, to: cluster)
        return ChangeResult(receipt, "The rates are in effect." + receipt.warningLines)
    }
}

struct RatesShowCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "show", abstract: "Show the rate of every currency.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> RateTable { try await cluster.send(.get("/rates")) }
}

struct RatesSetCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Replace the built-in rates of some currencies.",
        discussion: """
            A rate is the units for one euro. Counters keep earlier payments at the rates of their time.

              redoubt rates set SEK=11.2 USD=1.08
            """)

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions

    @Argument(help: ArgumentHelp("Such as SEK=11.2.", valueName: "rate"))
    var rates: [String]

    func validate() throws {
        var known: [String: Double] = [:]
        for (currency, units) in try parsed() where known.updateValue(units, forKey: currency) ?? units != units {
            throw ValidationError("\(currency) is given twice, with different rates.")
        }
    }

    private func parsed() throws -> [(String, Double)] {
        try rates.map { text in
            let parts = text.split(separator: "=")
            guard parts.count == 2, let units = Double(parts[1]), units.isFinite else {
                throw ValidationError("\(text) is not a currency with its units for one euro, such as SEK=11.2.")
            }
            return (try CurrencyTag.named(String(parts[0])).description, units)
        }
    }

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        try await RatesCommand.change(at: cluster, after: trial) { $0.merge(try parsed()) { _, new in new } }
    }
}

struct RatesResetCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "reset", abstract: "Go back to the built-in rates of some currencies.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var trial: TrialOptions

    @Argument(help: ArgumentHelp("Such as SEK.", valueName: "currency"))
    var currencies: [String]

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        try await RatesCommand.change(at: cluster, after: trial) { overrides in
            for code in currencies { overrides[try CurrencyTag.named(code).description] = nil }
        }
    }
}

extension RateTable: CommandResult {
    package var text: String {
        TextTable.text(
            ["CURRENCY", "FOR 1 EUR", "SOURCE"],
            rates.keys.sorted().map { [$0, rates[$0], overrides[$0] == nil ? "built in" : "own"] })
    }
}
