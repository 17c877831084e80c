package import API
import ArgumentParser
import HTTPSClient
import NIOCore

struct UsersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "users",
        abstract: "Export, erase or hold the data of one customer.",
        subcommands: [
            UserExportCommand.self, UserEraseCommand.self, ErasureReceiptCommand.self, UserHoldCommand.self,
            UserReleaseCommand.self, HoldsCommand.self,
        ])
}

struct UserExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Print all that the cluster has about a customer.",
        discussion: "Each line is a JSON object with up to 500 payments, their labels and their alerts.")

    @Argument(help: "The customer's user_id.")
    var user: String

    @OptionGroup var cluster: ClusterOptions

    func run() async throws {
        struct Page: Decodable { let nextCursor: String? }
        let cluster = try cluster.client()
        var cursor: String?
        repeat {
            let response = try await cluster.response(to: .export(user, cursor: cursor))
            guard try StandardOutput.offer(Array(response.body.readableBytesView) + [0x0A]) else { return }
            cursor = try response.decoded(as: Page.self).nextCursor
        } while cursor != nil
    }
}

struct UserEraseCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Erase a customer, and print the receipt. This can't be undone.",
        discussion: """
            The customer's data is gone from all answers at once. The receipt is complete when every node has purged \
            its files too.

            Exit code: 0 when the erasure is in effect, 1 when it was refused, 2 when the outcome is not known.
            """)

    @Argument(help: "The customer's user_id.")
    var user: String

    @Option(name: .long, help: ArgumentHelp("How long to wait for a complete receipt.", valueName: "seconds"))
    var wait = 60

    @OptionGroup var administration: AdministrationOptions

    func validate() throws { try check("--wait", wait, in: 0...86_400) }

    func answer(from cluster: ClusterClient) async throws -> ErasureReceipt {
        var receipt: ErasureReceipt = try await cluster.send(.erase(user))
        let deadline = ContinuousClock.now + .seconds(wait)
        let isKnown = receipt.customerKnown
        var progress = ProgressLine(isQuiet: administration.format.json)
        defer { progress.finish() }
        while !receipt.complete, .now < deadline {
            progress.show(fraction: nil, "erased; receipt \(receipt.number) waits for \(receipt.awaited)")
            try await Task.sleep(for: .milliseconds(500))
            receipt = (try? await cluster.send(.erasure(receipt.number))) ?? receipt
        }
        receipt.customerKnown = isKnown
        return receipt
    }
}

struct ErasureReceiptCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "receipt", abstract: "Show the receipt of an erasure.")

    @Argument(help: "The erasure's number.")
    var number: UInt64

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> ErasureReceipt { try await cluster.send(.erasure(number)) }
}

struct UserHoldCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "hold", abstract: "Keep a customer's payments from retention and erasure.")

    @Argument(help: "The customer's user_id.")
    var user: String

    @Option(
        name: .long, help: ArgumentHelp("The case. It is not encrypted, so do not name the person.", valueName: "text"))
    var reason: String

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> SettingReceipt {
        try await cluster.send(try .hold(user, reason: reason))
    }
}

struct UserReleaseCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "release", abstract: "End a customer's legal hold.")

    @Argument(help: "The customer's user_id.")
    var user: String

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> SettingReceipt { try await cluster.send(.release(user)) }
}

struct HoldsCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "holds", abstract: "List the legal holds.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> HoldCollection { try await cluster.send(.holds) }
}

extension ErasureReceipt: CommandResult {
    fileprivate var awaited: String {
        (waitingForNodes.map { "node \($0)" } + (waitingForBackup ? ["the backup"] : [])).joined(separator: ", ")
    }

    package var text: String {
        let state =
            complete
            ? "Complete: no node has the customer's data in its tables, log, checkpoints or snapshots."
            : "It waits for \(awaited). Look again with: redoubt users receipt \(number)\n"
                + "While a member is away, the others keep their log for it. `redoubt cluster status` shows that."
        let unknown =
            "The cluster knew no such customer. Ids count in upper and lower case as they were sent, "
            + "and a guest's id is the payment's transaction_id.\n"
        return (customerKnown == false ? unknown : "")
            + "Erasure \(number), requested by \(requestedBy) at \(requestedAt). Payments: \(payments).\n\(state)"
    }
}

extension HoldCollection: CommandResult {
    package var text: String {
        holds.isEmpty
            ? "There are no legal holds."
            : TextTable.text(
                ["USER", "SINCE", "BY", "REASON"], holds.map { [$0.userID, $0.placedAt, $0.placedBy, $0.reason] })
    }
}
