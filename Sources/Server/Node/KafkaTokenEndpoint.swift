import Basics
import Foundation
import HTTPSClient
import Kafka
import NIOCore

/// Gets tokens for Kafka from an OpenID Connect provider, with the client credentials grant (RFC 6749, section 4.4).
///
/// Only some builds of librdkafka can do that themselves, and Debian 12's can't.
struct KafkaTokenEndpoint: Sendable {
    private let client: HTTPSClient
    private let server: HTTPSEndpoint
    private let path: String
    private let clientID: String
    /// Read for each request, so that a new secret needs no restart.
    private let secretFile: String
    private let form: String

    init(_ login: inout ConfigurationSection) throws {
        var url = URLComponents(string: try login.string("token_url")) ?? URLComponents()
        path = (url.path.isEmpty ? "/" : url.percentEncodedPath) + (url.percentEncodedQuery.map { "?" + $0 } ?? "")
        url.path = ""
        url.query = nil
        guard let server = HTTPSEndpoint(url.string ?? "") else {
            throw login.error("token_url", "must have the form https://HOST/PATH")
        }
        self.server = server
        clientID = try login.string("client_id")
        secretFile = try login.string("client_secret_file")
        _ = try NodeConfiguration.secret("client_secret_file", of: &login)
        var form = "grant_type=client_credentials"
        for key in ["scope", "audience"] {
            if let value = try login.optionalString(key) { form += "&\(key)=\(HTTPSRequest.escaped(value))" }
        }
        self.form = form
        let authority = try login.optionalString("authority")
        do {
            client = try .trusting(authority)
        } catch {
            throw login.error("authority", "\(error)")
        }
    }

    /// Returns the provider's JSON.
    func requestToken() async throws -> [UInt8] {
        guard let bytes = try FileSystem.contents(of: secretFile) else {
            throw KafkaToken.Failure("\(secretFile) does not exist")
        }
        let secret = String(try TypedText.string(of: bytes).prefix { !$0.isNewline })
        let credentials = Data("\(HTTPSRequest.escaped(clientID)):\(HTTPSRequest.escaped(secret))".utf8)
        let request = HTTPSRequest(
            "POST", path, token: nil, contentType: "application/x-www-form-urlencoded",
            fields: ["authorization": "Basic \(credentials.base64EncodedString())", "accept": "application/json"])
        let answer = try await client.request(
            request, to: server, body: ByteBuffer(string: form), timeout: .seconds(10))
        guard answer.isSuccess else {
            let words = ["error", "error_description"].compactMap { answer.object?[$0] as? String }
            let reason = (["\(answer.status)"] + words).joined(separator: ": ")
            // A provider may quote what it refuses.
            throw KafkaToken.Failure(
                "\(server) answers \(reason.replacingOccurrences(of: secret, with: "(hidden)").prefix(300))")
        }
        guard answer.object != nil else { throw KafkaToken.Failure("\(server) does not answer with JSON") }
        return Array(answer.body.readableBytesView)
    }
}
