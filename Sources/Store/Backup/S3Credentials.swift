import Basics

package struct S3Credentials: Equatable, Sendable {
    package let keyID: String
    package let secret: String
    package let sessionToken: String?
}

/// Where the credentials for S3 come from.
package enum S3CredentialSource: Equatable, Sendable {
    case keys(S3Credentials)
    /// A command of the shell that prints them.
    case process(String)
    case webIdentity(role: String, tokenPath: String, session: String)

    /// From a file, or else from the environment.
    static func load(path: String?, environment: [String: String]) throws -> S3CredentialSource {
        if path == nil, let found = fixed(in: environment) ?? role(in: environment) { return found }
        guard let file = path ?? environment["AWS_CONFIG_FILE"] else {
            throw BackupError(
                "there are no credentials for S3: set backup.s3.credentials, or AWS_ACCESS_KEY_ID and "
                    + "AWS_SECRET_ACCESS_KEY, or AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE, or AWS_CONFIG_FILE")
        }
        guard let bytes = try FileSystem.contents(of: file, count: 64 << 10) else {
            throw BackupError("\(file): there is no such file with credentials for S3")
        }
        let profile = path == nil ? environment["AWS_PROFILE"] : nil
        if let text = try? TypedText.string(of: bytes), let found = parse(text, profile: profile) { return found }
        let place = profile.map { "in the profile \($0)" } ?? "under [default] if several"
        throw BackupError(
            "\(file) must have aws_access_key_id and aws_secret_access_key, or credential_process, or role_arn and "
                + "web_identity_token_file, \(place)")
    }

    /// Reads AWS's file of credentials or of settings, or the same as variables of a shell.
    ///
    /// - Parameter wanted: nil for the only or the default one.
    package static func parse(_ file: String, profile wanted: String? = nil) -> S3CredentialSource? {
        var profiles: [String: [String: String]] = [:]
        var profile = "default"
        for line in file.split(whereSeparator: \.isNewline) {
            if let heading = line.prefixMatch(of: /\s*\[(?:profile\s+)?(.*)\]/) {
                profile = String(heading.1)
            } else if let command = line.prefixMatch(of: /\s*credential_process\s*=\s*(\S.*)/) {
                profiles[profile, default: [:]]["process"] = String(command.1)
            } else if let pair = line.prefixMatch(of: /\s*(?:export\s+)?(\w+)\s*=\s*(?:"(.*?)"|'(.*?)'|(\S+))/) {
                profiles[profile, default: [:]][pair.1.uppercased()] = (pair.2 ?? pair.3 ?? pair.4).map(String.init)
            }
        }
        let chosen = wanted == nil && profiles.count == 1 ? profiles.first?.value : profiles[wanted ?? "default"]
        let given = (chosen ?? [:]).filter { !$0.value.isEmpty }
        if let found = fixed(in: given) ?? role(in: given) ?? role(in: given, prefix: "") { return found }
        return given["process"].map { S3CredentialSource.process($0) }
    }

    private static func fixed(in given: [String: String]) -> S3CredentialSource? {
        guard let keyID = given["AWS_ACCESS_KEY_ID"], let secret = given["AWS_SECRET_ACCESS_KEY"] else { return nil }
        return .keys(S3Credentials(keyID: keyID, secret: secret, sessionToken: given["AWS_SESSION_TOKEN"]))
    }

    private static func role(in given: [String: String], prefix: String = "AWS_") -> S3CredentialSource? {
        guard let name = given[prefix + "ROLE_ARN"], let path = given[prefix + "WEB_IDENTITY_TOKEN_FILE"] else {
            return nil
        }
        return .webIdentity(role: name, tokenPath: path, session: given[prefix + "ROLE_SESSION_NAME"] ?? "redoubt")
    }
}
