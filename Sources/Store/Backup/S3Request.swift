import API
import Basics
import Foundation
import HTTPSClient
import Security

/// A request to S3, and its signature of version 4.
struct S3Request {
    let method: String
    private let host: String
    private let path: String
    private let query: String
    private let fields: [String: String]
    private let bodyHash: String

    /// - Parameter fields: with names in small letters.
    init(method: String, host: String, path: String, query: [String: String], fields: [String: String], body: [UInt8]) {
        self.method = method
        self.host = host
        self.path = path.components(separatedBy: "/").map(HTTPSRequest.escaped).joined(separator: "/")
        self.query = query.sorted { $0.key < $1.key }.map { "\($0)=\(HTTPSRequest.escaped($1))" }.joined(separator: "&")
        self.fields = fields
        bodyHash = "\(SHA256Digest(of: body))"
    }

    var target: String { query.isEmpty ? path : "\(path)?\(query)" }

    /// All header fields but the host.
    func signedFields(_ credentials: S3Credentials, region: String, nowMicroseconds: Int64) -> [String: String] {
        let time = RFC3339.text(nowMicroseconds / 1_000_000 * 1_000_000).filter { $0 != "-" && $0 != ":" }
        var fields = fields
        fields["x-amz-date"] = time
        fields["x-amz-content-sha256"] = bodyHash
        fields["x-amz-security-token"] = credentials.sessionToken
        let signed = fields.merging(["host": host]) { $1 }.sorted { $0.key < $1.key }
        let names = signed.map(\.key).joined(separator: ";")
        let canonical = [method, path, query, signed.map { "\($0):\($1)\n" }.joined(), names, bodyHash]
        let scope = [String(time.prefix(8)), region, "s3", "aws4_request"]
        let hash = SHA256Digest(of: Array(canonical.joined(separator: "\n").utf8))
        let statement = "AWS4-HMAC-SHA256\n\(time)\n\(scope.joined(separator: "/"))\n\(hash)"
        let signature = (scope + [statement]).reduce(Array("AWS4\(credentials.secret)".utf8)) { key, message in
            MessageAuthentication.code(of: Array(message.utf8), key: key)
        }
        fields["authorization"] =
            "AWS4-HMAC-SHA256 Credential=\(credentials.keyID)/\(scope.joined(separator: "/")), "
            + "SignedHeaders=\(names), Signature=\(hexadecimal(signature))"
        return fields
    }
}
