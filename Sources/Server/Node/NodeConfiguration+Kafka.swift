import Basics
import Coordinator
import Foundation
package import Kafka
import KafkaIngest

/// The section `kafka`. docs/operate/configuration.md lists its keys.
extension NodeConfiguration {
    static func kafka(_ section: inout ConfigurationSection) throws -> StreamConfiguration {
        var connection = KafkaConnection(
            brokers: try section.strings("brokers"), statisticsIntervalMilliseconds: 1_000)
        connection.clientID = try section.optionalString("client_id") ?? connection.clientID
        try readAccess(&section, into: &connection)
        if connection.security.tls != nil { connection.renewal = KafkaRenewal() }
        var configuration = StreamConfiguration(connection: connection, topic: try section.string("topic"))
        try section.read("shards", into: &configuration.shards, in: 1...1_000)
        try section.read("shard", into: &configuration.shard, in: 0...configuration.shards - 1)
        configuration.group = try section.optionalString("group") ?? configuration.group
        if configuration.shards > 1 {
            guard section.keys.contains("shard") else { throw section.error("shard", "is missing") }
            // Each shard's offsets are displayed apart.
            configuration.group += "-shard-\(configuration.shard)"
        }
        configuration.alertsTopic = try section.optionalString("alerts_topic")
        configuration.labelsTopic = try section.optionalString("labels_topic")
        configuration.deadLetterTopic = try section.optionalString("dead_letter_topic")
        configuration.auditTopic = try section.optionalString("audit_topic")
        configuration.whenUnavailable = try section.choice("when_unavailable") ?? configuration.whenUnavailable
        configuration.start = try section.choice("start") ?? configuration.start
        configuration.compression = try section.choice("compression") ?? configuration.compression
        try section.read("linger_milliseconds", into: &configuration.lingerMilliseconds, in: 0...1_000)
        configuration.timeouts = try readerTimeouts(&section)
        try section.read("patience_milliseconds", into: &configuration.patienceMilliseconds, in: 100...60_000)
        try section.read(
            "batch_records", into: &configuration.batchRecords, in: 1...Coordinator.streamRecordsPerRequest)
        try section.read("batches_under_way", into: &configuration.batchesUnderWay, in: 1...64)
        try section.read("held_records", into: &configuration.heldRecords, in: 1...1_000_000)
        try section.read("held_bytes", into: &configuration.heldBytes, in: (1 << 16)...(1 << 30))
        try readSources(&section, into: &configuration)
        configuration.routing = try routing(&section, beside: configuration)
        do throws(KafkaError) {
            try configuration.validate()
        } catch {
            throw section.error(key(of: error.field ?? ""), error.message)
        }
        return configuration
    }

    /// For commands: reads how a node reaches the brokers, and ignores all other keys of the file. Brokers
    /// that the connection has already stay.
    package static func readKafkaAccess(path: String, into connection: inout KafkaConnection) throws {
        var root = try ConfigurationSection(file: path, yaml: try yaml(at: path))
        try root.optionalSection("kafka") { section in
            if connection.brokers.isEmpty, section.keys.contains("brokers") {
                connection.brokers = try section.strings("brokers")
            }
            try readAccess(&section, into: &connection)
            section.ignoreOtherKeys()
        }
    }

    private static func readAccess(_ section: inout ConfigurationSection, into connection: inout KafkaConnection) throws
    {
        connection.security = try security(&section)
        try section.optionalSection("properties") { properties in
            for key in properties.keys { connection.extraProperties[key] = try properties.scalar(key) }
        }
        try section.optionalSection("secret_property_files") { secrets in
            for key in secrets.keys { connection.secretProperties[key] = try secret(key, of: &secrets) }
        }
    }

    private static func security(_ section: inout ConfigurationSection) throws -> KafkaSecurity {
        var security = KafkaSecurity()
        security.tls = try section.optionalSection("tls") { tls in
            KafkaSecurity.TLS(
                authorityFile: try tls.optionalString("authority"),
                certificateFile: try tls.optionalString("certificate"), keyFile: try tls.optionalString("private_key"),
                keyPassword: tls.keys.contains("key_password_file") ? try secret("key_password_file", of: &tls) : nil,
                verifiesHostNames: try tls.optionalBoolean("verify_host_names") ?? true)
        }
        try section.optionalSection("login") { try readLogin(&$0, into: &security) }
        return security
    }

    /// The first line of a file. Secrets are not part of the configuration itself.
    static func secret(_ key: String, of section: inout ConfigurationSection) throws -> KafkaSecret {
        let path = try section.string(key)
        let text: String
        do {
            text = try TypedText.string(of: [UInt8](try Data(contentsOf: URL(fileURLWithPath: path))))
        } catch let error as UnreadableText {
            throw section.error(key, "\(path), \(error)")
        } catch {
            throw section.error(key, "\(path) can't be read: \(error.fileReason)")
        }
        let line = text.prefix { !$0.isNewline }
        guard !line.isEmpty else { throw section.error(key, "\(path) begins with an empty line") }
        return KafkaSecret(String(line))
    }

    /// The configuration key of a module's field.
    private static func key(of field: String) -> String {
        let names = [
            "clientID": "client_id", "topics": "topic", "groupID": "group", "alertsTopic": "alerts_topic",
            "deadLetterTopic": "dead_letter_topic", "security.tls.authorityFile": "tls.authority",
            "security.tls.certificateFile": "tls.certificate", "security.tls.keyFile": "tls.private_key",
            "security.login.userName": "login.user", "security.login.password": "login.password_file",
            "security.login.mechanism": "login.mechanism", "auditTopic": "audit_topic", "labelsTopic": "labels_topic",
        ]
        if let name = names[field] { return name }
        for (own, name) in [("extraProperties.", "properties."), ("secretProperties.", "secret_property_files.")]
        where field.hasPrefix(own) { return name + field.dropFirst(own.count) }
        return field
    }
}
