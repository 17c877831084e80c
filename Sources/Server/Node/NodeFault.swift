import Basics
import Foundation
import Glibc
import Logging
import Raft

/// Why a node can't start.
enum NodeFault: Error, CustomStringConvertible {
    /// The log was compacted beyond the newest readable checkpoint, so this node lacks the profiles in between.
    case checkpointMissing(logStartsAfter: LogIndex, checkpoint: LogIndex)
    /// The log lacks entries that were committed and applied: it was lost or replaced by an older copy. A vote with it
    /// could undo acknowledged changes.
    case logBehindCheckpoint(logEndsAt: LogIndex, checkpoint: LogIndex)
    /// There is a log but no identity file.
    case identityMissing(path: String)
    case dataDirectory(path: String, reason: String)
    case recoveryBeforeConversion

    var description: String {
        switch self {
        case .checkpointMissing(let base, let checkpoint):
            "the log starts after \(base), but the newest readable checkpoint is at \(checkpoint): "
                + "the checkpoint files of this node's data directory are damaged or missing. "
                + "If no other node has the data, restore a backup"
        case .logBehindCheckpoint(let last, let checkpoint):
            "the log ends at \(last), but a checkpoint was written at \(checkpoint): "
                + "the log of this node's data directory was lost or replaced by an older copy"
        case .identityMissing(let path):
            "\(path) is missing, but there is a log beside it: put the file back, or empty the data directory, and the node "
                + "will join the cluster again"
        case .recoveryBeforeConversion:
            "this node's data must be converted, and that can't be part of a recovery: recover it with the program that "
                + "has stored it, start it once with that program, and then with this one"
        case .dataDirectory(let path, let reason):
            "data_directory \(path): \(reason)"
        }
    }
}

/// Ends the process at once when it can't continue safely, so that nothing more is sent under the node's identity.
struct ProcessEnd: Sendable {
    /// EX_SOFTWARE of sysexits.h.
    private static let exitStatus: Int32 = 70

    let directory: DataDirectory
    let logger: Logger

    func fail(_ error: any Error) -> Never {
        logger.critical("this node can't go on", metadata: ["error": "\(error)"])
        _exit(Self.exitStatus)
    }

    /// Restarts the process, which then moves its data aside and asks to be admitted.
    func beginNewLife(because reason: String) -> Never {
        logger.critical("this life of the node is over", metadata: ["reason": "\(reason)"])
        do {
            try directory.giveUp(because: reason)
        } catch {
            fail(error)
        }
        restart()
    }

    /// Restarts the process, which then waits for the other members and converts its data.
    func convert(because reason: String) -> Never {
        logger.warning("this node restarts for a conversion", metadata: ["reason": "\(reason)"])
        do {
            try FileSystem.replace(directory.mustConvert, by: [])
        } catch {
            fail(error)
        }
        restart()
    }

    /// Replaces the process by a new one with the same arguments.
    func restart() -> Never {
        // Sockets that stay open across the exec would block the new program's ports.
        let descriptors = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")) ?? []
        for descriptor in descriptors.compactMap(Int32.init) where descriptor > STDERR_FILENO {
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        }
        var arguments: [UnsafeMutablePointer<CChar>?] = CommandLine.arguments.map { strdup($0) } + [nil]
        execv("/proc/self/exe", &arguments)
        _exit(Self.exitStatus)
    }
}
