import Basics
import Foundation
import HTTPSClient
import KafkaIngest
import NIOCore

/// Asks a registry with Confluent's API for the schema of an id, and for the schemas that it refers to.
struct SchemaRegistry: Sendable {
    private struct Answer: Decodable {
        struct Reference: Decodable {
            /// The name of the type that it defines.
            let name: String
            let subject: String
            let version: Int
        }

        let schema: String
        /// It begins with its context, as in `:.eu:orders-value`, unless that is the default.
        let subject: String?
        /// Nil for Avro.
        let schemaType: String?
        let references: [Reference]?
    }

    /// The registry has answered, and no record with this id can be read.
    private struct Refusal: Error {
        let reason: String
    }

    private struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private static let maximumReferences = 100
    /// The subject, the version or the schema is not found. Another 404 comes from a wrong address.
    private static let notFoundCodes = 40_401...40_403

    private let client: HTTPSClient
    private let server: HTTPSEndpoint
    private let basePath: String
    /// The file is read for each request, so that a new password needs no restart.
    private let login: (user: String, passwordFile: String)?

    init(_ section: inout ConfigurationSection) throws {
        var url = URLComponents(string: try section.string("registry")) ?? URLComponents()
        basePath = url.percentEncodedPath.replacing(#//+$/#, with: "")
        url.path = ""
        guard let server = HTTPSEndpoint(url.string ?? "", allowsPlainHTTP: true) else {
            throw section.error("registry", "must be one address like https://HOST:PORT, without user and password")
        }
        self.server = server
        if section.keys.contains("user") || section.keys.contains("password_file") {
            login = (try section.string("user"), try section.string("password_file"))
            _ = try NodeConfiguration.secret("password_file", of: &section)
        } else {
            login = nil
        }
        let authority = try section.optionalString("authority")
        do {
            client = try .trusting(authority)
        } catch {
            throw section.error("authority", "\(error)")
        }
    }

    func schema(_ id: SchemaName) async throws -> SchemaCatalog.Entry {
        do {
            let answer = try await get(id)
            switch answer.schemaType ?? "AVRO" {
            case "AVRO": break
            case "JSON": return .json
            case let other: return .unread(format: other, id: id)
            }
            var seen: Set<String> = []
            return .avro(try AvroSchema(answer.schema, references: try await references(of: answer, &seen)))
        } catch let refusal as Refusal {
            return .unreadable(RecordFault(.unknownSchema, "the registry can't give schema \(id): \(refusal.reason)"))
        } catch let error as AvroSchema.Unusable {
            return .unreadable(RecordFault(.unknownSchema, "the registry's schema \(id) can't be used: \(error)"))
        }
    }

    private func get(_ name: SchemaName) async throws -> Answer {
        guard case .number = name.id else { return try await get("/schemas/guids/\(name)") }
        do {
            return try await get("/schemas/ids/\(name)?subject=\(HTTPSRequest.escaped(name.subject))")
        } catch is Refusal {
            // A producer may name subjects after its records. Confluent's registry then answers as for no subject, but not
            // every other one.
            return try await get("/schemas/ids/\(name)")
        }
    }

    /// The first reference with a name counts, as for Confluent's clients.
    private func references(of answer: Answer, _ seen: inout Set<String>) async throws -> [String] {
        var texts: [String] = []
        let context = answer.subject?.prefixMatch(of: #/:\.[^:]*:/#).map { String($0.output) } ?? ""
        for reference in answer.references ?? [] where seen.insert(reference.name).inserted {
            guard seen.count <= Self.maximumReferences else {
                throw Refusal(reason: "it refers to more than \(Self.maximumReferences) others")
            }
            let subject = HTTPSRequest.escaped((reference.subject.hasPrefix(":.") ? "" : context) + reference.subject)
            let used = try await get("/subjects/\(subject)/versions/\(reference.version)?deleted=true")
            texts += try await references(of: used, &seen) + [used.schema]
        }
        return texts
    }

    private func get(_ path: String) async throws -> Answer {
        var fields = ["accept": "application/vnd.schemaregistry.v1+json, application/json"]
        if let login {
            guard let bytes = try FileSystem.contents(of: login.passwordFile) else {
                throw Failure(description: "\(login.passwordFile) does not exist")
            }
            let password = try TypedText.string(of: bytes).prefix { !$0.isNewline }
            fields["authorization"] = "Basic \(Data("\(login.user):\(password)".utf8).base64EncodedString())"
        }
        let response = try await client.request(
            HTTPSRequest("GET", basePath + path, token: nil, fields: fields), to: server, timeout: .seconds(10))
        guard response.isSuccess else {
            let message = (response.object?["message"] as? String).map { ": \($0.prefix(200))" } ?? ""
            if response.status == 404, let code = response.object?["error_code"] as? Int, Self.notFoundCodes ~= code {
                throw Refusal(reason: "error \(code)\(message)")
            }
            throw Failure(description: "\(server) answers \(response.status)\(message)")
        }
        guard let answer = try? JSONDecoder().decode(Answer.self, from: Data(response.body.readableBytesView)) else {
            throw Failure(description: "\(server) does not answer with a schema")
        }
        return answer
    }
}
