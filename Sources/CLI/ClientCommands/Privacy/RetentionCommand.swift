package import API
import ArgumentParser

struct RetentionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retention",
        abstract: "Show or set after how many days payments are deleted.",
        subcommands: [RetentionShowCommand.self, RetentionSetCommand.self, RetentionOffCommand.self],
        defaultSubcommand: RetentionShowCommand.self)
}

struct RetentionShowCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "show", abstract: "Show the policy.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> RetentionAnswer { try await cluster.send(.retention) }
}

struct RetentionSetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Set the policy. Deleting begins at once, and can't be undone.",
        discussion: """
              redoubt retention set --days 400 --fraud-days 1825 --dry-run

            Periods that are not named stay as they are. One that equals --days changes with it.

            Exit code: 0 when it is in effect, 1 when it was refused, 2 when the outcome is not known.
            """)

    @Option(name: .long, help: ArgumentHelp("Days after a payment has occurred, 1 to 36500.", valueName: "days"))
    var days: UInt32?

    @Option(name: .long, help: ArgumentHelp("For payments labelled fraud; at least --days.", valueName: "days"))
    var fraudDays: UInt32?

    @Option(name: .long, help: ArgumentHelp("For payments labelled legitimate; at least --days.", valueName: "days"))
    var legitimateDays: UInt32?

    @Flag(name: .long, help: "Count what it would delete now, and change nothing.")
    var dryRun = false

    @Flag(name: .long, help: "Set the policy although it deletes something at once.")
    var yes = false

    @OptionGroup var administration: AdministrationOptions

    func validate() throws {
        guard days ?? fraudDays ?? legitimateDays != nil else {
            throw ValidationError("Name a period, such as --days 400.")
        }
    }

    private var policy: RetentionAnswer {
        RetentionAnswer(days: days, fraudDays: fraudDays, legitimateDays: legitimateDays)
    }

    func run() async throws {
        if dryRun { return try await administration.run(count) }
        try await administration.run { cluster in
            try await cluster.send(try AdministrationRequest.setRetention(policy).confirmed(if: yes)) as SettingReceipt
        }
    }

    private func count(_ cluster: ClusterClient) async throws -> RetentionCounts {
        var total = RetentionCounts()
        repeat {
            let part: RetentionCounts = try await cluster.send(try .countExpired(policy, cursor: total.nextCursor))
            total.payments += part.payments
            total.deadLetters += part.deadLetters
            total.keptByVerdict += part.keptByVerdict
            total.keptByHold += part.keptByHold
            total.nextCursor = part.nextCursor
        } while total.nextCursor != nil
        return total
    }
}

struct RetentionOffCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(commandName: "off", abstract: "Keep payments for ever.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> SettingReceipt { try await cluster.send(.endRetention) }
}

extension RetentionAnswer: CommandResult {
    package var text: String {
        guard let days, let fraudDays, let legitimateDays else { return "Payments stay for ever." }
        return "Payments are deleted after \(days) days; if labelled fraud after \(fraudDays), if labelled legitimate "
            + "after \(legitimateDays)."
    }
}

extension RetentionCounts: CommandResult {
    package var text: String {
        """
        It would delete \(payments) payments and \(deadLetters) dead letters now.
        Of the same age it would keep \(keptByVerdict) payments for their labels, and \(keptByHold) for legal holds.
        """
    }
}
