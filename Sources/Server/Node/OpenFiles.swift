import Glibc
import Logging

/// The system's limit of open files for this process. Each connection of a client is one.
enum OpenFiles {
    /// For the log, the state's store, PostgreSQL, Kafka, other nodes, and connections that are just being closed.
    private static let others = 1_024

    /// Raises the limit as far as necessary and allowed. Returns how many connections there can be.
    static func makeRoom(forConnections connections: Int, logger: Logger) -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return connections }
        let wanted = rlim_t(connections + others)
        if limit.rlim_cur < wanted {
            var raised = limit
            raised.rlim_cur = min(wanted, limit.rlim_max)
            if setrlimit(resource, &raised) == 0 { limit = raised }
        }
        guard limit.rlim_cur < wanted else { return connections }
        let possible = max(Int(limit.rlim_cur) - others, Int(limit.rlim_cur) / 4)
        logger.warning(
            "the limit of open files is too low for gateway.max_connections; raise it (ulimit -n, LimitNOFILE=)",
            metadata: ["limit": "\(limit.rlim_cur)", "needed": "\(wanted)", "connections": "\(possible)"])
        return possible
    }
}
