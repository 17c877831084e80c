package import ArgumentParser
import Foundation
import HTTPSClient

/// Where the cluster is, and how to talk to it. Options win over the environment that `.redoubt/env` sets.
package struct ClusterOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "A node's address, such as https://127.0.0.1:8441. Repeat it for each node. Default: $REDOUBT_URLS.",
            valueName: "url"))
    package var url: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The certificate authority that signed the nodes' certificates, PEM. Default: $REDOUBT_CACERT.",
            valueName: "file"))
    package var cacert: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Bearer token. Default: $REDOUBT_TOKEN, or $REDOUBT_INGEST_TOKEN where transactions are posted.",
            valueName: "token"))
    package var token: String?

    package init() {}

    /// A client whose token may read the cluster's state and change the cluster.
    package func client() throws -> ClusterClient {
        try client(tokens: ["REDOUBT_TOKEN"])
    }

    /// A client whose token may post transactions.
    package func ingestClient() throws -> ClusterClient {
        try client(tokens: ["REDOUBT_INGEST_TOKEN", "REDOUBT_TOKEN"])
    }

    private func client(tokens variables: [String]) throws -> ClusterClient {
        let addresses = url.isEmpty ? Self.words("REDOUBT_URLS") : url
        guard !addresses.isEmpty else {
            throw ValidationError(
                "No node address. Run `source .redoubt/env`, set REDOUBT_URLS, or pass --url https://host:port.")
        }
        let endpoints = try addresses.map { text in
            guard let endpoint = HTTPSEndpoint(text) else {
                throw ValidationError("'\(text)' is not a node address. It must look like https://127.0.0.1:8441.")
            }
            return endpoint
        }
        guard let authority = cacert ?? Self.environment("REDOUBT_CACERT") else {
            throw ValidationError(
                "No certificate authority. Run `source .redoubt/env`, set REDOUBT_CACERT, or pass --cacert FILE.")
        }
        guard let token = token ?? variables.lazy.compactMap(Self.environment).first else {
            throw ValidationError(
                "No token. Run `source .redoubt/env`, set \(variables[0]), or pass --token; "
                    + "`redoubt token mint` makes one.")
        }
        return ClusterClient(
            client: try HTTPSClient(authorityPath: authority, proxies: .direct), endpoints: endpoints,
            token: token.trimmingCharacters(in: .whitespacesAndNewlines))
    }

    /// Nil if the variable is not set or empty.
    package static func environment(_ name: String) -> String? {
        ProcessInfo.processInfo.environment[name].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// The values of a variable that has several, separated by spaces.
    package static func words(_ name: String) -> [String] {
        environment(name)?.split(whereSeparator: \.isWhitespace).map(String.init) ?? []
    }
}
