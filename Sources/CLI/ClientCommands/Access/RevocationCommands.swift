import API
import ArgumentParser
import Basics
import HTTPSClient

struct RevocationTargetOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("One token, by its id: the claim jti.", valueName: "id"))
    var id: String?

    @Option(name: .long, help: ArgumentHelp("The tokens of this subject.", valueName: "name"))
    var subject: String?
}

struct TokenRevokeCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Make all nodes refuse a token, or all tokens that a subject has got until now.",
        discussion: """
              redoubt token revoke --file leaked.token --reason "found in a build log"
              redoubt token revoke --subject ada --until 30d

            Exit code: 0 when it is in effect, 1 when it was refused, 2 when the outcome is not known.
            """)

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var target: RevocationTargetOptions

    @Option(name: .long, help: ArgumentHelp("The token itself; - is standard input.", valueName: "file"))
    var file: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "With --id and --subject: when the tokens have expired, such as 30d or 2027-01-31. Default: never.",
            valueName: "end"),
        transform: { try EntryEnd.text(of: $0, now: wallClockMicroseconds()) })
    var until: String?

    @Option(name: .long, help: ArgumentHelp("Why.", valueName: "text"))
    var reason: String?

    func validate() throws {
        guard [file, target.id, target.subject].count(where: { $0 != nil }) == 1 else {
            throw ValidationError("Give one of --file, --id and --subject.")
        }
    }

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let token = try file.map { String(decoding: try InputFile.bytes($0, maxBytes: 32 << 10), as: UTF8.self) }
        let fields = [
            "token": token, "token_id": target.id, "subject": target.subject, "reason": reason,
            "until": until == "never" ? nil : until,
        ]
        let receipt: AccessReceipt = try await cluster.send(try AdministrationRequest("POST", "/revocations", fields))
        let what =
            receipt.subject.map { "The tokens that \($0) has got until now are" }
            ?? "The token \(receipt.tokenID ?? "") is"
        return ChangeResult(receipt, "\(what) revoked.")
    }
}

struct TokenRevocationsCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "revocations", abstract: "Show who has used the cluster, and what is revoked.")

    @OptionGroup var administration: AdministrationOptions

    func answer(from cluster: ClusterClient) async throws -> RevocationCollection {
        try await cluster.send(.get("/revocations"))
    }
}

struct TokenLiftCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "lift", abstract: "Lift a revocation: its tokens are accepted again until they expire.")

    @OptionGroup var administration: AdministrationOptions
    @OptionGroup var target: RevocationTargetOptions

    func validate() throws {
        guard (target.id == nil) != (target.subject == nil) else {
            throw ValidationError("Give one of --id and --subject.")
        }
    }

    func answer(from cluster: ClusterClient) async throws -> ChangeResult {
        let name = HTTPSRequest.escaped(target.id ?? target.subject ?? "")
        let path = "/revocations/\(target.id == nil ? "subjects" : "tokens")/\(name)"
        let receipt: AccessReceipt = try await cluster.send(.delete(path))
        return ChangeResult(
            receipt, "The revocation is lifted.",
            unchanged: "Nothing changed: there is no such revocation.")
    }
}

// MARK: - Results

extension RevocationCollection: CommandResult {
    package var text: String { [subjectsText, revocationsText].compactMap(\.self).joined(separator: "\n\n") }

    private var subjectsText: String? {
        guard let subjects, !subjects.isEmpty else { return nil }
        let table = TextTable.text(
            ["SUBJECT", "ROLES", "LAST USE", "STATE"],
            subjects.map { [$0.subject, $0.roles.joined(separator: ","), $0.lastUsedAt, $0.revoked ? "revoked" : nil] })
        return table
            + (droppedSubjects.map { "\nEntries that were unused for longer, and have made room: \($0)." } ?? "")
    }

    private var revocationsText: String {
        guard !revocations.isEmpty else { return "Nothing is revoked." }
        return TextTable.text(
            ["TOKEN", "SUBJECT", "REVOKED", "BY", "UNTIL", "REASON"],
            revocations.map {
                [$0.tokenID ?? "all before", $0.subject, $0.revokedAt, $0.revokedBy, $0.until, $0.reason]
            }
        )
    }
}
