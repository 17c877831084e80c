import API
import Basics
import Foundation
import HTTPSClient
import NIOCore

/// Has the credentials for each request to S3, and renews temporary ones. Calls block.
struct S3Login: Sendable {
    private struct Lease {
        let source: S3CredentialSource
        let credentials: S3Credentials
        var renewalMicroseconds = Int64.max
    }

    private static let marginMicroseconds: Int64 = 300_000_000

    private let options: S3Options
    private let environment: [String: String]
    private let client: HTTPSClient
    private let tokenService: HTTPSEndpoint
    private let lease = Monitor<Lease?>(nil)

    /// Throws if no source is named. Asks none yet.
    init(_ options: S3Options, environment: [String: String], client: HTTPSClient, tokenService: HTTPSEndpoint) throws {
        self.options = options
        self.environment = environment
        self.client = client
        self.tokenService = tokenService
        _ = try S3CredentialSource.load(path: options.credentialsPath, environment: environment)
    }

    /// Reads the file each time, so that it can be changed. Of several threads one renews, and the others wait.
    func credentials() throws -> S3Credentials {
        let source = try S3CredentialSource.load(path: options.credentialsPath, environment: environment)
        return try lease.withLock { (held: inout Lease?) throws -> S3Credentials in
            if let last = held, last.source == source, wallClockMicroseconds() < last.renewalMicroseconds {
                return last.credentials
            }
            let new = try fetch(source)
            held = new
            return new.credentials
        }
    }

    /// For credentials that the server no longer takes. Returns whether their source may have others.
    func expire(_ refused: S3Credentials) -> Bool {
        lease.withLock { (held: inout Lease?) -> Bool in
            if held?.credentials == refused { held?.renewalMicroseconds = 0 }
            return held?.source != S3CredentialSource.keys(refused)
        }
    }

    private func fetch(_ source: S3CredentialSource) throws -> Lease {
        switch source {
        case .keys(let credentials): return Lease(source: source, credentials: credentials)
        case .process(let command):
            let output = try S3CredentialProcess.output(of: command, timeoutMilliseconds: options.timeoutMilliseconds)
            guard let object = (try? JSONSerialization.jsonObject(with: Data(output))) as? [String: Any],
                (object["Version"] as? Int) == 1
            else { throw BackupError("credential_process must print a JSON object with \"Version\": 1") }
            return try Self.read(source, from: "credential_process") { object[$0] as? String }
        case .webIdentity(let role, let tokenPath, let session):
            let xml = try assume(role, tokenPath: tokenPath, session: session)
            return try Self.read(source, from: "\(tokenService)") { xml?.texts(of: $0).first }
        }
    }

    private func assume(_ role: String, tokenPath: String, session: String) throws -> S3Element? {
        guard let token = try FileSystem.contents(of: tokenPath, count: 64 << 10) else {
            throw BackupError("\(tokenPath): there is no such file with a web identity token")
        }
        let form: [String: String] = [
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": role, "RoleSessionName": session,
            "WebIdentityToken": String(decoding: token, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines),
        ]
        let body = ByteBuffer(string: form.map { "\($0.key)=\(HTTPSRequest.escaped($0.value))" }.joined(separator: "&"))
        let request = HTTPSRequest("POST", "/", token: nil, contentType: "application/x-www-form-urlencoded")
        let timeout = TimeAmount.milliseconds(Int64(options.timeoutMilliseconds))
        let response = try blockUntilDone {
            try await client.request(request, to: tokenService, body: body, timeout: timeout)
        }
        guard response.isSuccess else {
            throw BackupError("\(tokenService) refuses the web identity for \(role): \(response.s3Reason)")
        }
        return response.xml
    }

    /// A process and the token service use the same names.
    private static func read(_ source: S3CredentialSource, from giver: String, field: (String) -> String?) throws
        -> Lease
    {
        let values: [String?] = ["AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration"].map { name in
            let value = field(name)?.trimmingCharacters(in: .whitespacesAndNewlines)
            return value == "" ? nil : value
        }
        guard let keyID = values[0], let secret = values[1] else {
            throw BackupError("\(giver) gives no AccessKeyId or no SecretAccessKey")
        }
        let credentials = S3Credentials(keyID: keyID, secret: secret, sessionToken: values[2])
        guard let expiration = values[3] else { return Lease(source: source, credentials: credentials) }
        let now = wallClockMicroseconds()
        guard let end = RFC3339.microseconds(from: expiration), end > now else {
            throw BackupError("\(giver) gives an Expiration that is past, or no time such as 2026-03-01T14:30:00Z")
        }
        let renewal = end - min(marginMicroseconds, (end - now) / 2)
        return Lease(source: source, credentials: credentials, renewalMicroseconds: renewal)
    }
}
