import API
import ArgumentParser

struct PlaceholdersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "placeholders",
        abstract: "Show or change the values that count as absent.",
        discussion: """
            A placeholder such as customer 0 would make one customer out of all guests. The list applies to the API, \
            Kafka and imports. A change leaves stored payments as they are.

              redoubt placeholders add ip 203.0.113.0/24
              redoubt placeholders add fields.email nobody@example.com
              redoubt placeholders remove user_id -- 0 -1
            """,
        subcommands: [
            PlaceholdersShowCommand.self, PlaceholdersAddCommand.self, PlaceholdersRemoveCommand.self,
            PlaceholdersResetCommand.self,
        ], defaultSubcommand: PlaceholdersShowCommand.self)

    fileprivate static var fieldHelp: ArgumentHelp {
        """
        user_id, merchant_id, device_id, ip, country, reference, provider_reference, shared_details, fields, or \
        fields.NAME.
        """
    }
}

struct PlaceholdersShowCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the placeholders of all fields.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> PlaceholderList {
        try await cluster.send(.get("/placeholders"))
    }
}

struct PlaceholdersAddCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "add", abstract: "Let values count as absent.")

    @OptionGroup var administration: AdministrationOptions
    @Argument(help: PlaceholdersCommand.fieldHelp) var field: String
    @Argument(help: "Letter case counts. For ip a value may be a range.") var values: [String]

    func answer(from cluster: ClusterClient) async throws -> PlaceholderReceipt {
        try await PlaceholderRequest(field: field, add: values).send(to: cluster)
    }
}

struct PlaceholdersRemoveCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "remove", abstract: "Let values count as real ones.")

    @OptionGroup var administration: AdministrationOptions
    @Argument(help: PlaceholdersCommand.fieldHelp) var field: String
    @Argument(help: "As the list spells them.") var values: [String]

    func answer(from cluster: ClusterClient) async throws -> PlaceholderReceipt {
        try await PlaceholderRequest(field: field, remove: values).send(to: cluster)
    }
}

struct PlaceholdersResetCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "reset", abstract: "Give a field the placeholders of a new cluster.")

    @OptionGroup var administration: AdministrationOptions
    @Argument(help: PlaceholdersCommand.fieldHelp) var field: String

    func answer(from cluster: ClusterClient) async throws -> PlaceholderReceipt {
        try await PlaceholderRequest(field: field, reset: true).send(to: cluster)
    }
}

private struct PlaceholderRequest: Encodable {
    let field: String
    var reset = false
    var add: [String] = []
    var remove: [String] = []

    func send(to cluster: ClusterClient) async throws -> PlaceholderReceipt {
        let body = try AdministrationRequest.json(self)
        return try await cluster.send(AdministrationRequest(method: "POST", path: "/placeholders", body: body))
    }
}

extension PlaceholderReceipt: CommandResult {
    package var text: String { changed ? "The change is in effect." : "It was so already." }
}

extension PlaceholderList: CommandResult {
    package var text: String {
        var lines = placeholders.map { "\($0.field): \($0.values.joined(separator: ", "))" }
        if valuesByField["user_id"]?.isEmpty == true {
            lines.append("0 and guest are customers here. `redoubt placeholders reset user_id` makes them guests.")
        }
        return lines.joined(separator: "\n")
    }
}
