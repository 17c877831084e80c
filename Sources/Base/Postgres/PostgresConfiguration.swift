import CLibpq

/// The address of a server and the settings of its sessions.
public struct PostgresConfiguration: Sendable {
    /// Any libpq connection string: `key=value` pairs or a `postgresql://` URI, TLS settings included.
    public var connectionString: String
    /// Shown in `pg_stat_activity`, unless the connection string sets another name.
    public var applicationName: String
    /// The time limit of a connection attempt, including the handshake, for each address of each host. The connection
    /// string's `connect_timeout` overrides it.
    public var connectTimeoutSeconds = 5
    /// The connection is closed if the server takes longer for one answer. Zero means no limit.
    public var responseTimeoutMilliseconds: Int
    /// The response timeout starts again if a second session finds this one at work. For statements whose duration grows
    /// with the data.
    public var waitsWhileServerWorks: Bool
    /// The server cancels a statement that takes longer. Zero means no limit.
    public var statementTimeoutMilliseconds: Int
    /// Run-time parameters that each session sets, regardless of the server's configuration.
    public var sessionSettings: [String: String]
    /// Gets each error with `isDamage` before it is thrown.
    public var onDamage: (@Sendable (PostgresError) -> Void)?

    public init(
        connectionString: String, applicationName: String, onDamage: (@Sendable (PostgresError) -> Void)? = nil,
        responseTimeoutMilliseconds: Int = 0,
        waitsWhileServerWorks: Bool = false, statementTimeoutMilliseconds: Int = 0,
        sessionSettings: [String: String] = [:]
    ) {
        precondition(responseTimeoutMilliseconds >= 0 && statementTimeoutMilliseconds >= 0, "a timeout is not negative")
        self.connectionString = connectionString
        self.applicationName = applicationName
        self.onDamage = onDamage
        self.waitsWhileServerWorks = waitsWhileServerWorks
        self.responseTimeoutMilliseconds = responseTimeoutMilliseconds
        self.statementTimeoutMilliseconds = statementTimeoutMilliseconds
        self.sessionSettings = sessionSettings
    }

    /// Throws `invalidConfiguration` if libpq can't parse the connection string.
    public func validate() throws(PostgresError) {
        var message: UnsafeMutablePointer<CChar>?
        guard let options = PQconninfoParse(connectionString, &message) else {
            let text = message.map { String(cString: $0) } ?? "out of memory"
            PQfreemem(message)
            // libpq quotes parts of the string, which may be the password.
            let reason = text.trimmed.replacing(/"[^"]{2}.*"/.dotMatchesNewlines(), with: "\"...\"")
            throw PostgresError(.invalidConfiguration, "the connection string is not valid: \(reason)")
        }
        PQconninfoFree(options)
    }

    /// The files that the connection string names as `sslcert` and `sslrootcert`.
    public var certificatePaths: (own: String?, authority: String?) {
        guard let options = PQconninfoParse(connectionString, nil) else { return (nil, nil) }
        defer { PQconninfoFree(options) }
        var values: [String: String] = [:]
        var option = options
        while let keyword = option.pointee.keyword {
            if let value = option.pointee.val, value.pointee != 0 {
                values[String(cString: keyword)] = String(cString: value)
            }
            option += 1
        }
        return (values["sslcert"], values["sslrootcert"].flatMap { $0 == "system" ? nil : $0 })
    }

    /// The parameters for libpq. Later keywords override earlier ones: those before the connection string are defaults,
    /// and those after it are fixed.
    var keywords: [(String, String)] {
        [
            ("application_name", applicationName),
            ("keepalives", "1"), ("keepalives_idle", "10"), ("keepalives_interval", "5"), ("keepalives_count", "3"),
            ("tcp_user_timeout", "30000"), ("connect_timeout", "\(connectTimeoutSeconds)"),
            // Of several hosts, standbys are passed over.
            ("target_session_attrs", "primary"),
            ("dbname", connectionString),
            ("client_encoding", "UTF8"),
        ]
    }

    /// Replaces what the server, the database or the role may have set.
    private static let commonSettings = [
        "lock_timeout": "0", "idle_in_transaction_session_timeout": "0", "idle_session_timeout": "0",
        "default_transaction_isolation": "read committed", "default_transaction_read_only": "off",
        "client_min_messages": "warning", "search_path": "public",
        // They change what a statement means, or what its failure does.
        "standard_conforming_strings": "on", "array_nulls": "on", "transform_null_equals": "off",
        "quote_all_identifiers": "off", "exit_on_error": "off",
        // To compile a plan takes longer than to run it here.
        "jit": "off",
        // The server ends the session of a dead machine, and frees its locks, after 11 s instead of two hours.
        "tcp_keepalives_idle": "5", "tcp_keepalives_interval": "2", "tcp_keepalives_count": "3",
    ]

    /// A script that sets up a session.
    func sessionScript(serverVersion: Int) -> String {
        // Time limits first, because they apply to this script too.
        var settings = [(key: "statement_timeout", value: "\(statementTimeoutMilliseconds)")]
        if serverVersion >= 170_000 { settings.append(("transaction_timeout", "0")) }
        settings += Self.commonSettings.merging(sessionSettings) { $1 }.sorted { $0.key < $1.key }
        return settings.map { "SET \($0.key) = '\($0.value.replacing("'", with: "''"))'" }.joined(separator: ";")
    }
}

extension String {
    /// Without the white space at the end of libpq's messages.
    var trimmed: String {
        var text = Substring(self)
        while let last = text.last, last.isWhitespace { text.removeLast() }
        return String(text)
    }
}

/// An error of a PostgreSQL server or of the connection to it.
public struct PostgresError: Error, Equatable, Sendable, CustomStringConvertible {
    public enum Kind: Equatable, Sendable {
        /// The server reported an error with an `sqlState`.
        case server
        /// The connection attempt failed.
        case connectFailed
        /// The connection broke, or it was closed because the server did not answer in time.
        case connectionLost
        /// A result does not have the expected type or shape.
        case unexpectedResult
        /// The connection string is invalid, or leads to a transaction pooler.
        case invalidConfiguration
        /// The queue of a thread or pool is full.
        case queueFull
        /// A job waited in the queue for too long.
        case queuedTooLong
        /// The thread or pool has been closed.
        case closed
    }

    public var kind: Kind
    /// `ERROR`, `FATAL` or `PANIC`, if reported by the server.
    public var severity: String?
    public var sqlState: SQLState?
    public var message: String
    public var detail: String?
    /// The connection is unusable.
    public var isConnectionLost: Bool

    public init(
        _ kind: Kind, _ message: String, severity: String? = nil, sqlState: SQLState? = nil, detail: String? = nil,
        isConnectionLost: Bool = false
    ) {
        self.kind = kind
        self.message = message
        self.severity = severity
        self.sqlState = sqlState
        self.detail = detail
        self.isConnectionLost = isConnectionLost
    }

    /// The same statement may succeed later: the server lacked a resource (class 53), resolved a conflict (class 40),
    /// was told to stop (class 57), had an error outside PostgreSQL (class 58), or is read-only, as managed servers are
    /// during a failover or with a full disk.
    public var isTemporary: Bool {
        if isConnectionLost { return true }
        guard let sqlState else { return false }
        return ["40", "53", "57", "58"].contains(sqlState.errorClass)
            || [.lockNotAvailable, .readOnlyTransaction].contains(sqlState)
    }

    /// A page of a table or of an index can't be read, as on a failing disk.
    public var isDamage: Bool { sqlState == .dataCorrupted || sqlState == .indexCorrupted }

    /// Without data checksums, a bad page causes any of the server's internal errors. So may a race in its catalogs.
    public var mayBeDamage: Bool { sqlState?.errorClass == "XX" && !isConnectionLost }

    public var description: String {
        var text = "PostgreSQL"
        if let sqlState { text += " \(sqlState)" }
        text += ": \(message)"
        if let detail { text += " (\(detail))" }
        return text
    }
}

/// PostgreSQL's error code of five characters (PostgreSQL manual, appendix A).
public struct SQLState: Hashable, Sendable, CustomStringConvertible {
    public let rawValue: String

    public init(_ rawValue: String) { self.rawValue = rawValue }

    public var description: String { rawValue }
    /// The first two characters: the class of the error.
    public var errorClass: Substring { rawValue.prefix(2) }

    public static let uniqueViolation = SQLState("23505")
    public static let readOnlyTransaction = SQLState("25006")
    public static let queryCanceled = SQLState("57014")
    public static let adminShutdown = SQLState("57P01")
    public static let crashShutdown = SQLState("57P02")
    public static let cannotConnectNow = SQLState("57P03")
    public static let lockNotAvailable = SQLState("55P03")
    public static let diskFull = SQLState("53100")
    public static let dataCorrupted = SQLState("XX001")
    public static let indexCorrupted = SQLState("XX002")
}
