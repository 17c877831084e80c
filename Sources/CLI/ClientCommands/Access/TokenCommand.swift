public import ArgumentParser
import Security

struct TokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Make tokens for clients, and revoke them.",
        subcommands: [
            TokenMintCommand.self, TokenRevokeCommand.self, TokenRevocationsCommand.self, TokenLiftCommand.self,
        ])
}

extension TokenAlgorithm: ExpressibleByArgument {}

struct TokenMintCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mint",
        abstract: "Sign a token and print it.",
        discussion: """
            The key is the HS256 secret that the nodes share (.redoubt/keys/token.secret in the local cluster), or \
            a private key in PEM form whose public half the nodes have.

              redoubt token mint --subject till-7 --role ingest --lifetime 30d --key .redoubt/keys/token.secret
            """)

    @Option(name: .long, help: ArgumentHelp("The client's name; part of every idempotency key.", valueName: "name"))
    var subject: String

    @Option(
        name: .long,
        help: ArgumentHelp("ingest, viewer, analyst, supervisor or operator. May be repeated.", valueName: "role"))
    var role: [String]

    @Option(
        name: .long,
        help: ArgumentHelp("How long the token is valid: seconds, or a number with s, m, h or d.", valueName: "time"))
    var lifetime = "24h"

    @Option(name: .long, help: ArgumentHelp("The signing key; its mode must be 0600 or 0400.", valueName: "file"))
    var key: String

    @Option(name: .long, help: ArgumentHelp("The kind of signature.", valueName: "name"))
    var algorithm = TokenAlgorithm.hs256

    @Option(name: .long, help: ArgumentHelp("The issuer that the nodes expect.", valueName: "name"))
    var issuer = "redoubt"

    @Option(name: .long, help: ArgumentHelp("The audience that the nodes expect, if any.", valueName: "name"))
    var audience: String?

    @Option(
        name: .long,
        help: ArgumentHelp("The name of the key's file at the nodes, without its ending.", valueName: "name"))
    var kid: String?

    func run() async throws {
        let roles = try parsedRoles()
        let seconds = try parsedLifetime()
        print(
            try await TokenMint(algorithm, keyPath: key).mint(
                subject: subject, roles: roles, lifetimeSeconds: seconds, issuer: issuer, audience: audience, keyID: kid
            ))
    }

    private func parsedRoles() throws -> Set<AccessRole> {
        let known = AccessRole.allCases.map(\.rawValue).joined(separator: ", ")
        guard !role.isEmpty else { throw ValidationError("Name at least one --role of: \(known).") }
        return Set(
            try role.map { name in
                guard let role = AccessRole(rawValue: name) else {
                    throw ValidationError("'\(name)' is not a role. Roles: \(known).")
                }
                return role
            })
    }

    private func parsedLifetime() throws -> Int64 {
        let units: [Character: Int64] = ["s": 1, "m": 60, "h": 3_600, "d": 86_400]
        let unit = lifetime.last.flatMap { units[$0] }
        let digits = unit == nil ? lifetime[...] : lifetime.dropLast()
        guard let number = Int64(digits), number >= 1, number <= TokenMint.maxLifetimeSeconds,
            number * (unit ?? 1) <= TokenMint.maxLifetimeSeconds
        else {
            throw ValidationError(
                "'\(lifetime)' is not a lifetime. Examples: 3600, 90s, 15m, 24h, 30d; ten years at most.")
        }
        return number * (unit ?? 1)
    }
}
