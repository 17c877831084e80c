import Foundation

extension TestCluster {
    /// The paths of a test cluster's files, and the ports of its nodes.
    package struct Layout: Sendable {
        static let founders = [1, 2, 3]

        private let home: String
        private let kind: Settings.Kind
        private let number: Int

        init(_ settings: Settings) {
            home = settings.home
            kind = settings.kind
            number = settings.number
        }

        /// What every run begins with; kept.
        var template: String { home + "/template" }
        /// What belongs to this run; deleted at its end.
        var run: String { home + "/world" }
        /// The processes that have to be ended if the run is killed.
        var stateFile: String { home + "/state.json" }
        var shims: String { home + "/shims" }
        func library(_ shim: Shim) -> String { "\(shims)/\(shim.rawValue).so" }

        func directory(_ node: Int) -> String { "\(run)/node-\(node)" }
        func data(_ node: Int) -> String { directory(node) + "/data" }
        func log(_ node: Int) -> String { directory(node) + "/log" }
        func configuration(_ node: Int) -> String { directory(node) + "/node.yaml" }
        func postgres(_ node: Int) -> String { directory(node) + "/postgres" }
        func postgresLog(_ node: Int) -> String { directory(node) + "/postgres.log" }
        /// Files that control the shims of a node.
        func control(_ node: Int) -> String { directory(node) + "/control" }
        /// The office changes the sealing key, so it has a copy of the template's keys.
        var keys: String { run + "/keys" }
        var office: String { run + "/office" }
        var backups: String { run + "/backups" }
        var ipDatabase: String { run + "/addresses.mmdb" }

        var templatePostgres: String { template + "/node-1/postgres" }
        var authority: String { template + "/keys/ca.crt" }
        /// The output of the programs beside a node or beside the clients.
        func helperLog(_ place: Place) -> String {
            switch place {
            case .node(let node): directory(node) + "/helpers.log"
            case .client: run + "/clients.log"
            }
        }
        /// The addresses of the mock brokers. The file appears when they accept connections.
        var mockBrokers: String { run + "/brokers" }
        /// The alerts that a listener has received. The file appears when it is ready.
        func alerts(_ listener: AlertListener) -> String { "\(run)/\(listener.rawValue).jsonl" }

        // Namespaces have addresses of their own. On loopback the ports differ, below those that the kernel gives out.
        func gatewayPort(_ node: Int) -> Int { kind == .namespaces ? 8_443 : 20_000 + number * 10 + node }
        func peerPort(_ node: Int) -> Int { kind == .namespaces ? 7_100 : 21_000 + number * 10 + node }
        func postgresPort(_ node: Int) -> Int { kind == .namespaces ? 5_432 : 22_000 + number * 10 + node }
        var webhookPort: Int { kind == .namespaces ? 8_080 : 23_000 + number * 10 }

        /// Where a node reaches another one through its relay. In namespaces the port depends on the other node only,
        /// so that an address that nodes pass on is valid at each of them.
        func relayPort(from node: Int, to other: Int) -> Int {
            kind == .namespaces ? 7_110 + other : 23_000 + number * 10 + (node - 1) * Self.founders.count + other - 1
        }
        func relayFiles(from node: Int, to other: Int) -> RelayFiles {
            let base = "\(directory(node))/relay-to-\(other)"
            return RelayFiles(control: base + ".control", status: base + ".status")
        }

        /// The content of a small file of the template.
        func templateText(_ name: String) throws -> String { try Self.text("\(template)/\(name)") }

        static func text(_ path: String) throws -> String {
            guard let text = try? String(contentsOfFile: path, encoding: .utf8) else {
                throw ChaosError.file(path, "can't be read")
            }
            return text.trimmingCharacters(in: .whitespacesAndNewlines)
        }

        func databaseURI(_ node: Int) throws -> String {
            let password = try templateText("keys/postgres.password")
            return "postgresql://redoubt:\(password)@127.0.0.1:\(postgresPort(node))/redoubt"
        }
    }

    /// Writes a node's node.yaml.
    /// - Parameter joins: the node founds no cluster, but waits until it is added to one.
    func writeConfiguration(of node: Int, joins: Bool) throws {
        let members = nodes.contains(node) ? nodes : nodes + [node]
        // A node connects to the others through relays, if there are any.
        let peers = members.map { other in
            let isRelayed = settings.hasRelays && other != node
            return "  \(other): \"\(isRelayed ? relayAddress(from: node, to: other) : peerAddress(of: other))\""
        }
        var text = """
            cluster_id: \(try layout.templateText("cluster-id"))
            node_id: \(node)
            data_directory: "\(layout.data(node))"
            peers:
            \(peers.joined(separator: "\n"))
            gateway:
              listen: "\(network.address(.node(node))):\(layout.gatewayPort(node))"
              certificate: "\(layout.template)/node-\(node)/node.crt"
              private_key: "\(layout.template)/node-\(node)/node.key"
              advertised_urls:
            \(members.map { "    \($0): \"\(endpoint($0))\"" }.joined(separator: "\n"))
            tls:
              certificate: "\(layout.template)/node-\(node)/node.crt"
              private_key: "\(layout.template)/node-\(node)/node.key"
              authority: "\(layout.authority)"
            postgres: "\(try layout.databaseURI(node))"
            sealing_key: "\(settings.hasOffice ? layout.keys : layout.template + "/keys")/sealing.key"
            tokens:
              hs256_secret: "\(layout.template)/keys/token.secret"
              issuer: redoubt
            log_level: info

            """
        if joins { text += "cluster:\n  join: true\n" }
        let limits: [String] = [
            settings.logRetainedBytes.map { "log_retained_bytes: \($0)" },
            settings.hasCheckouts ? Self.smallCaches : nil,
            settings.hasOffice ? Office.limits : nil,
        ].compactMap(\.self)
        if !limits.isEmpty { text += "limits: { \(limits.joined(separator: ", ")) }\n" }
        if settings.hasOffice {
            text += "backup: { target: \"\(layout.backups)\", key: \"\(layout.keys)/backup.key\", log_seconds: 1 }\n"
            text += "ip_databases: [\"\(layout.ipDatabase)\"]\n"
        }
        if settings.usesKafka {
            text += """
                kafka:
                  brokers: [\(try brokers().map { "\"\($0)\"" }.joined(separator: ", "))]
                  topic: \(topics.payments)
                  alerts_topic: \(topics.alerts)
                  dead_letter_topic: \(topics.deadLetters)
                  group: \(topics.group)
                  posts: topic

                """
            if settings.hasOwnTopics {
                let schemaPath = layout.directory(node) + "/result.avsc"
                try Data(OrderEvents.resultSchema.utf8).write(to: URL(fileURLWithPath: schemaPath))
                text += OrderEvents.settings(topics, schemaPath: schemaPath)
            }
        }
        if settings.receivesAlerts {
            text += "deliveries:\n  allow_plain_http: true\n  allowed_ranges: [\"\(network.address(.client))/32\"]\n"
        }
        let path = layout.configuration(node)
        try Data(text.utf8).write(to: URL(fileURLWithPath: path))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
    }
}
