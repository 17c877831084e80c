import Basics
import Foundation
import KafkaIngest

/// The section `kafka.schemas`. docs/integrate/kafka-mapping.md describes it.
extension NodeConfiguration {
    static func schemas(_ kafka: inout ConfigurationSection, topic: String, sources: [TopicSource]) throws
        -> SchemaCatalog
    {
        let topics = [topic] + sources.map(\.name)
        let catalog = try kafka.optionalSection("schemas") { section in
            var byID: [Int: AvroSchema] = [:]
            var byTopic: [String: AvroSchema] = [:]
            try section.optionalSection("files") { files in
                for key in files.keys {
                    if topics.contains(key) {
                        byTopic[key] = try schema(key, of: &files)
                    } else if let id = UInt32(key) {
                        byID[Int(id)] = try schema(key, of: &files)
                    } else {
                        throw files.error(key, "is neither a schema's id nor a topic that is read")
                    }
                }
            }
            guard section.keys.contains("registry") else {
                return SchemaCatalog(byID: byID, byTopic: byTopic, sources: sources)
            }
            let registry = try SchemaRegistry(&section)
            return SchemaCatalog(
                registry: { try await registry.schema($0) }, byID: byID, byTopic: byTopic, sources: sources)
        }
        return catalog ?? SchemaCatalog()
    }

    private static func schema(_ key: String, of files: inout ConfigurationSection) throws -> AvroSchema {
        let path = try files.string(key)
        let text: String
        do {
            text = try TypedText.string(of: [UInt8](try Data(contentsOf: URL(fileURLWithPath: path))))
        } catch let error as UnreadableText {
            throw files.error(key, "\(path), \(error)")
        } catch {
            throw files.error(key, "\(path) can't be read: \(error.fileReason)")
        }
        do {
            return try AvroSchema(text)
        } catch {
            throw files.error(key, "\(path) is no Avro schema: \(error)")
        }
    }
}
