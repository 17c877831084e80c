import Basics
import CMemoryKeeper
import Glibc
import Logging

/// The process that frees a dead node's memory, so that its sockets close at once. A node also works without it.
enum MemoryKeeper {
    /// Call it before any socket or lock is opened.
    static func start(logger: Logger) {
        let keeper: pid_t = memory_keeper_start()
        guard keeper > 0 else { return warn(logger, "memory-keeper can't start: \(String(cString: strerror(errno)))") }
        _ = DedicatedThread(name: "keeper") {
            memory_keeper_wait(keeper)
            warn(logger, "memory-keeper has ended; a restart of this node brings it back")
        }
    }

    private static func warn(_ logger: Logger, _ reason: String) {
        logger.warning("the other nodes will notice a crash of this one later", metadata: ["reason": "\(reason)"])
    }
}
