import Glibc

/// What a report for a support request may show of a text.
///
/// An error can quote anything, and no pattern recognizes a customer's id. So this does not look for what must go: it
/// keeps only what is known to be harmless.
package enum Redaction {
    /// The system's own errors, and usual words of PostgreSQL, TLS, Kafka, S3 and this program.
    private static let causes: [String] =
        (Int32(1)...125).map { String(cString: strerror($0)).lowercased() } + [
            "postgresql", "authentication failed", "too many clients", "starting up", "shutting down", "standby",
            "lock timeout", "statement timeout", "deadlock", "out of shared memory", "out of memory", "duplicate key",
            "does not exist", "closed the connection", "another session applies", "disk is full", "checksum",
            "certificate", "handshake", "expired", "not valid yet", "authority", "resolve", "broker", "authorization",
            "accessdenied", "nosuchbucket", "slowdown", "signaturedoesnotmatch", "notimplemented",
            "no leader", "majority", "catches up", "in time", "is stopping", "data directory is empty",
            "lacks the sealing key", "differs", "clock", "failed", "status 137",
        ]

    /// Replaces a text by the known causes that it names: `(withheld: connection refused, postgresql)`.
    package static func withheld(_ text: String) -> String {
        let text = text.lowercased()
        let found = causes.filter { strstr(text, $0) != nil }
        return found.isEmpty ? "(withheld)" : "(withheld: \(found.joined(separator: ", ")))"
    }

    /// The words of a log message up to the first one that may be a value.
    ///
    /// - Parameter hasDetails: its values are in details of their own. Otherwise anything may follow a colon.
    package static func message(_ text: String, hasDetails: Bool) -> String {
        let words = text.split(separator: " ")
        var count = 0
        for word in words {
            let isPlain = word.allSatisfy { $0.isLetter || "',;:-".contains($0) }
            let isNode = word.first == "n" && word.dropFirst().allSatisfy { $0.isNumber || $0 == "," }
            guard isPlain || isNode else { break }
            count += 1
            if word.last == ":", !hasDetails { break }
        }
        guard count < words.count else { return text }
        let rest = withheld(words[count...].joined(separator: " "))
        return (words[..<count].map { String($0) } + [rest]).joined(separator: " ")
    }
}
