import Foundation
import Kafka

/// How a record names the schema of its value or its key in a registry.
public struct SchemaName: Hashable, Sendable, CustomStringConvertible {
    public enum ID: Hashable, Sendable {
        case number(Int)
        case guid(String)
    }

    enum Part: String {
        case key, value

        /// Confluent's serializers can put the id there, and nothing before the content.
        var header: String { self == .key ? "__key_schema_id" : "__value_schema_id" }
    }

    public let id: ID
    /// Each context of a registry counts its ids separately. The subject says which one is meant.
    public let subject: String
    let isInHeader: Bool

    /// Nil if the record names none in a way that is read.
    init?(of part: Part, in record: KafkaReceivedRecord, topic: String) {
        guard let content = part == .key ? record.key : record.value else { return nil }
        let header = record.header(part.header)
        if let header, header.count == 17, header[0] == 1 {
            id = .guid(
                header[1...].withUnsafeBytes { UUID(uuid: $0.loadUnaligned(as: uuid_t.self)) }.uuidString.lowercased())
        } else {
            guard RecordFraming.apicurioHeader(of: part, in: record) == nil,
                let number = RecordFraming.schemaID(of: header ?? content)
            else { return nil }
            id = .number(number)
        }
        subject = "\(topic)-\(part.rawValue)"
        isInHeader = header != nil
    }

    public var description: String {
        switch id {
        case .number(let number): "\(number)"
        case .guid(let guid): guid
        }
    }
}
