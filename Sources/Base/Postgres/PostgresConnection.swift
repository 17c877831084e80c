import Basics
import CLibpq
import Glibc

/// A session with a server over libpq. Every call blocks. One thread at a time may use it.
public final class PostgresConnection {
    /// Nil for a remote session. libpq treats that as a lost connection.
    let handle: OpaquePointer?
    /// Runs the statements in place of libpq.
    package private(set) var remote: (any RemotePostgresSession)?
    /// The process that serves this session. Behind a proxy it is not the one that the handshake names.
    public private(set) var backendProcessID: Int32 = 0
    private let configuration: PostgresConfiguration
    private let interrupter: PostgresInterrupter
    private let socket: Int32
    /// Until then the server has no more time for an answer than for the handshake.
    private var isSetUp = false
    /// The names of prepared statements by their text. Their number is limited; further statements are planned each
    /// time.
    private var prepared: [String: String] = [:]
    private static let preparedLimit = 128
    private var parameterBytes: [UInt8] = []
    var copyEncoder: BinaryCopyEncoder?

    /// Connects and sets up the session. `interrupter` can end the attempt and later the connection.
    public convenience init(
        _ configuration: PostgresConfiguration, interrupter: PostgresInterrupter = PostgresInterrupter()
    ) throws(PostgresError) {
        try configuration.validate()
        try self.init(bare: configuration, interrupter)
        backendProcessID = try askForProcessID()
        // Before any setting, which would stay behind for the pooler's other clients.
        if backendProcessID != PQbackendPID(handle), (try? sharesItsProcess()) == true {
            throw PostgresError(
                .invalidConfiguration,
                "the address is that of a transaction pooler: connect to the server directly, or use session pooling")
        }
        try execute(configuration.sessionScript(serverVersion: serverVersion))
        // Ends a statement whose client is gone. Servers on Windows refuse it.
        do throws(PostgresError) {
            try execute("SET client_connection_check_interval = '1s'")
        } catch {
            if error.isConnectionLost { throw error }
        }
        isSetUp = true
    }

    private init(bare configuration: PostgresConfiguration, _ interrupter: PostgresInterrupter) throws(PostgresError) {
        handle = try ConnectionAttempt.run(configuration.keywords, interrupter)
        self.configuration = configuration
        self.interrupter = interrupter
        // A copy, because libpq closes its own when the connection fails, and the number may then be used again.
        socket = fcntl(PQsocket(handle), F_DUPFD_CLOEXEC, 0)
        interrupter.watch(socket)
        // Notices would go to stderr. Everything important is reported as an error.
        PQsetNoticeProcessor(handle, { _, _ in }, nil)
        guard PQsetnonblocking(handle, 1) == 0 else { throw currentError() }
    }

    /// A connection that can only read. It has no COPY, no COMMIT and no scripts of several statements.
    package init(remote: any RemotePostgresSession) {
        self.remote = remote
        handle = nil
        socket = -1
        configuration = PostgresConfiguration(connectionString: "", applicationName: "")
        interrupter = PostgresInterrupter()
    }

    deinit {
        guard handle != nil else { return }
        interrupter.forget(socket)
        close(socket)
        PQfinish(handle)
    }

    /// Another session with the same settings, which the same interrupter ends.
    public func sibling() throws(PostgresError) -> PostgresConnection {
        precondition(remote == nil, "a remote session has no sibling")
        return try PostgresConnection(configuration, interrupter: interrupter)
    }

    /// The server's version, such as 150004.
    public var serverVersion: Int { Int(PQserverVersion(handle)) }
    /// The database's encoding, such as `UTF8`.
    public var encoding: String? { PQparameterStatus(handle, "server_encoding").map { String(cString: $0) } }
    public var isInTransaction: Bool { PQtransactionStatus(handle) != PQTRANS_IDLE }

    /// Whether the connection is open, as far as it is known without a query.
    public var isUsable: Bool {
        guard PQstatus(handle) == CONNECTION_OK else { return false }
        var descriptor = pollfd(fd: PQsocket(handle), events: Int16(POLLIN), revents: 0)
        // Between statements the server sends data only before it closes the connection.
        guard poll(&descriptor, 1, 0) > 0 else { return true }
        return PQconsumeInput(handle) == 1 && PQstatus(handle) == CONNECTION_OK
    }

    // MARK: Statements

    /// Runs a script of one or more statements without parameters and ignores the results.
    public func execute(_ script: String) throws(PostgresError) {
        if remote != nil {
            try query(script)
            return
        }
        guard PQsendQuery(handle, script) == 1 else { throw currentError() }
        _ = try lastResult()
    }

    /// Runs one statement with parameters and returns its rows. It is prepared at its first use on this connection.
    @discardableResult
    public func query(_ sql: String, _ parameters: [PostgresParameter] = []) throws(PostgresError) -> PostgresResult {
        if let remote { return try remote.run(RemoteStatement(sql, parameters)) }
        let name = try preparedName(for: sql, parameters)
        guard send(sql, name: name, parameters) == 1 else { throw currentError() }
        return PostgresResult(try lastResult())
    }

    public enum TransactionMode: Sendable {
        case readWrite
        /// All statements see one snapshot, which the first one takes.
        case readOnlySnapshot

        var script: String {
            switch self {
            case .readWrite: "BEGIN"
            case .readOnlySnapshot: "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"
            }
        }
    }

    /// Commits if `body` returns, and rolls back if it throws.
    @discardableResult
    public func transaction<Value>(
        _ mode: TransactionMode = .readWrite, _ body: () throws(PostgresError) -> Value
    ) throws(PostgresError) -> Value {
        try execute(mode.script)
        let value: Value
        do {
            value = try body()
        } catch {
            if !error.isConnectionLost { try execute("ROLLBACK") }
            throw error
        }
        try commit()
        return value
    }

    /// Begins a transaction. The caller ends it with `commit` or `rollBack`.
    public func begin(_ mode: TransactionMode = .readWrite) throws(PostgresError) { try execute(mode.script) }

    /// Throws if the server rolled back because an earlier statement had failed.
    public func commit() throws(PostgresError) {
        guard PQsendQuery(handle, "COMMIT") == 1 else { throw currentError() }
        let tag = PostgresResult(try lastResult()).commandTag
        guard tag == "COMMIT" else {
            throw PostgresError(.unexpectedResult, "COMMIT was answered with \(tag)")
        }
    }

    public func rollBack() throws(PostgresError) { try execute("ROLLBACK") }

    // MARK: Waiting

    private func preparedName(
        for sql: String, _ parameters: [PostgresParameter]
    ) throws(PostgresError) -> String? {
        if let name = prepared[sql] { return name }
        guard prepared.count < Self.preparedLimit else { return nil }
        let name = "s\(prepared.count)"
        let types = parameters.map(\.typeOID)
        guard PQsendPrepare(handle, name, sql, Int32(types.count), types) == 1 else { throw currentError() }
        PQclear(try lastResult())
        prepared[sql] = name
        return name
    }

    private func send(_ sql: String, name: String?, _ parameters: [PostgresParameter]) -> Int32 {
        parameterBytes.removeAll(keepingCapacity: true)
        let ranges = parameters.map { parameter in
            let start = parameterBytes.count
            parameter.encode(into: &parameterBytes)
            return start..<parameterBytes.count
        }
        // libpq treats a null pointer as NULL, so an empty value needs an address too.
        if parameterBytes.isEmpty { parameterBytes.append(0) }
        let types = parameters.map(\.typeOID)
        let lengths = ranges.map { Int32($0.count) }
        let formats = [Int32](repeating: 1, count: parameters.count)
        let count = Int32(parameters.count)
        return parameterBytes.withUnsafeBufferPointer { buffer in
            buffer.withMemoryRebound(to: CChar.self) { base in
                let values = ranges.map { Optional(base.baseAddress! + $0.lowerBound) }
                if let name { return PQsendQueryPrepared(handle, name, count, values, lengths, formats, 1) }
                return PQsendQueryParams(handle, sql, count, types, values, lengths, formats, 1)
            }
        }
    }

    /// Reads all results of the query. Returns the last one or throws the first error.
    func lastResult() throws(PostgresError) -> OpaquePointer {
        try flush()
        var last: OpaquePointer?
        var failure: PostgresError?
        while let result = try nextResult() {
            if let last { PQclear(last) }
            last = result
            switch PQresultStatus(result) {
            case PGRES_COMMAND_OK, PGRES_TUPLES_OK, PGRES_EMPTY_QUERY: break
            case PGRES_COPY_IN, PGRES_COPY_OUT, PGRES_COPY_BOTH:
                // An unexpected COPY can't be ended cleanly, so the session is unusable.
                PQclear(result)
                throw PostgresError(.unexpectedResult, "a COPY where none was expected", isConnectionLost: true)
            default: failure = failure ?? serverError(result)
            }
        }
        if let failure {
            if let last { PQclear(last) }
            throw failure
        }
        guard let last else { throw currentError() }
        return last
    }

    func drain() throws(PostgresError) {
        while let result = try nextResult() { PQclear(result) }
    }

    func nextResult() throws(PostgresError) -> OpaquePointer? {
        let deadline = responseDeadline()
        while PQisBusy(handle) == 1 {
            try flush()
            if PQisBusy(handle) == 0 { break }
            try waitForInput(deadline: deadline)
        }
        return PQgetResult(handle)
    }

    func waitForInput(deadline: Deadline? = nil) throws(PostgresError) {
        try wait(for: Int16(POLLIN), deadline: deadline ?? responseDeadline())
        guard PQconsumeInput(handle) == 1 else { throw currentError() }
    }

    func flush() throws(PostgresError) {
        let deadline = responseDeadline()
        while true {
            let status = PQflush(handle)
            if status == 0 { return }
            guard status == 1 else { throw currentError() }
            let events = try wait(for: Int16(POLLIN | POLLOUT), deadline: deadline)
            // The server may have to send data before it reads again.
            if events & Int16(POLLIN) != 0, PQconsumeInput(handle) != 1 { throw currentError() }
        }
    }

    private var responseTimeoutMilliseconds: Int {
        isSetUp ? configuration.responseTimeoutMilliseconds : configuration.connectTimeoutSeconds * 1_000
    }

    private func responseDeadline() -> Deadline { Deadline(milliseconds: responseTimeoutMilliseconds) }

    @discardableResult
    private func wait(for events: Int16, deadline: Deadline) throws(PostgresError) -> Int16 {
        var descriptor = pollfd(fd: PQsocket(handle), events: events, revents: 0)
        var deadline = deadline
        while true {
            let ready = poll(&descriptor, 1, deadline.remainingMilliseconds)
            if ready > 0 { return descriptor.revents }
            if ready < 0, errno == EINTR { continue }
            guard ready == 0 else {
                throw PostgresError(
                    .connectionLost, "poll failed: \(String(cString: strerror(errno)))", isConnectionLost: true)
            }
            // The answer may have arrived while the second session looked.
            if isSetUp, configuration.waitsWhileServerWorks, isAtWork() || poll(&descriptor, 1, 0) > 0 {
                deadline = responseDeadline()
                continue
            }
            throw PostgresError(
                .connectionLost, "the server did not answer within \(responseTimeoutMilliseconds) ms",
                isConnectionLost: true)
        }
    }

    // MARK: A second session

    /// Whether the server's process does anything but wait for this client.
    private func isAtWork() -> Bool {
        let began = ContinuousClock.now
        let found = try? PostgresConnection(bare: configuration, interrupter).unprepared(
            """
            SELECT 1 FROM pg_stat_activity WHERE pid = \(backendProcessID) AND wait_event_type IS DISTINCT FROM 'Client'
            """
        ).rowCount
        // A server that refuses at once lives, and may be at its limit of connections.
        return found.map { $0 > 0 } ?? (.now - began < .seconds(1))
    }

    /// A transaction pooler gives two clients the same process, or one client different ones.
    private func sharesItsProcess() throws(PostgresError) -> Bool {
        if try askForProcessID() != backendProcessID { return true }
        return try PostgresConnection(bare: configuration, interrupter).askForProcessID() == backendProcessID
    }

    private func askForProcessID() throws(PostgresError) -> Int32 {
        try unprepared("SELECT pg_backend_pid()").int4(0, 0)
    }

    private func unprepared(_ sql: String) throws(PostgresError) -> PostgresResult {
        guard send(sql, name: nil, []) == 1 else { throw currentError() }
        return PostgresResult(try lastResult())
    }

    // MARK: Errors

    func currentError() -> PostgresError {
        let lost = PQstatus(handle) == CONNECTION_BAD
        let message = String(cString: PQerrorMessage(handle)).trimmed
        return PostgresError(lost ? .connectionLost : .server, message, isConnectionLost: lost)
    }

    func serverError(_ result: OpaquePointer) -> PostgresError {
        let lost = PQstatus(handle) == CONNECTION_BAD
        let message = field(.message, of: result) ?? String(cString: PQresultErrorMessage(result)).trimmed
        let sqlState = field(.sqlState, of: result).map { SQLState($0) }
        // A server that shuts down reports this error just before it closes the connection.
        let isGoodbye = [.adminShutdown, .crashShutdown, .cannotConnectNow].contains(sqlState)
        let error = PostgresError(
            lost || isGoodbye ? .connectionLost : .server, message, severity: field(.severity, of: result),
            sqlState: sqlState, detail: field(.detail, of: result), isConnectionLost: lost || isGoodbye)
        if error.isDamage { configuration.onDamage?(error) }
        return error
    }

    /// The `PG_DIAG_*` codes, which are character literals that Swift does not import.
    private enum Diagnostic: Int32 {
        case severity = 86  // 'V', never translated
        case sqlState = 67  // 'C'
        case message = 77  // 'M'
        case detail = 68  // 'D'
    }

    private func field(_ code: Diagnostic, of result: OpaquePointer) -> String? {
        PQresultErrorField(result, code.rawValue).map { String(cString: $0) }
    }
}

/// A time on the monotonic clock, for poll(2).
struct Deadline {
    /// Nil for no deadline.
    private let nanoseconds: Int64?

    /// A deadline in so many milliseconds; zero for none.
    init(milliseconds: Int) {
        nanoseconds = milliseconds == 0 ? nil : monotonicNanoseconds() + Int64(milliseconds) * 1_000_000
    }

    /// The timeout for poll(2): -1 without a deadline, 0 after it.
    var remainingMilliseconds: Int32 {
        guard let nanoseconds else { return -1 }
        let now = monotonicNanoseconds()
        guard nanoseconds > now else { return 0 }
        return Int32(clamping: (nanoseconds - now + 999_999) / 1_000_000)
    }
}
