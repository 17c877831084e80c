import Basics
import Foundation
import Glibc
import Logging
import Raft

/// Why a node can't start.
enum NodeFault: Error, CustomStringConvertible {
    /// The log was compacted beyond the newest readable checkpoint, so this node lacks the profiles in between.
    case checkpointMissing(logStartsAfter: LogIndex)
    /// The log lacks entries that were committed and applied: it was lost or replaced by an older copy. A vote with it
    /// could undo acknowledged changes.
    case logBehindCheckpoint(logEndsAt: LogIndex, checkpoint: LogIndex)
    /// There is a log but no identity file.
    case identityMissing(path: String)
    case identityDamaged(FileError)
    case logMissing(path: String)
    case dataDirectory(path: String, reason: String)
    /// The only founder has an empty data directory, but its database has entries.
    case emptyDataDirectory(path: String, applied: LogIndex)
    /// The node would have to get its data from another voter, and there is none.
    case noOtherCopy(reason: String)
    case recoveryBeforeConversion

    private static let missingPartStep =
        "Put the right one back. If it is lost and a majority of the other nodes is well, move the data directory away, and "
        + "this node gets a copy. Otherwise restore a backup"

    var description: String {
        switch self {
        case .checkpointMissing(let base):
            "the log starts after \(base), but no checkpoint since can be read: "
                + "the checkpoint files of this node's data directory are damaged or missing. "
                + "If no other node has the data, restore a backup"
        case .logBehindCheckpoint(let last, let checkpoint):
            "the log ends at \(last), but a checkpoint was written at \(checkpoint): "
                + "the log of this node's data directory was lost or replaced by an older copy. \(Self.missingPartStep)"
        case .logMissing(let path):
            "\(path) is empty or missing, but there is a checkpoint beside it. \(Self.missingPartStep)"
        case .identityMissing(let path):
            "\(path) is missing, but there is a log beside it. \(Self.missingPartStep)"
        case .identityDamaged(let error): "\(error). \(Self.missingPartStep)"
        case .recoveryBeforeConversion:
            "this node's data must be converted, and that can't be part of a recovery: recover it with the program that "
                + "has stored it, start it once with that program, and then with this one"
        case .dataDirectory(let path, let reason):
            "data_directory \(path): \(reason)"
        case .emptyDataDirectory(let path, let applied):
            "the data directory \(path) is empty, but the database holds this cluster's entries through \(applied). "
                + "Nothing was changed. Check that the disk is mounted, and the setting data_directory. If the data "
                + "directories of all nodes are lost, keep the database, and restore a backup into another"
        case .noOtherCopy(let reason):
            "\(reason). No other node has a copy, so nothing was changed. \(DatabaseFit.nextStep) "
                + "If the right data is lost, restore a backup"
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

    /// Restarts the process, which then neither votes nor changes anything, and asks the leader for a new life.
    func withdraw(because reason: String) -> Never {
        logger.critical("this node withdraws", metadata: ["reason": "\(reason)"])
        do {
            try directory.withdraw(because: reason)
        } catch {
            fail(error)
        }
        restart()
    }

    /// Restarts the process, which then moves its data aside and asks to be admitted. Only the leader can allow that.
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

    /// The kernel names a process after its file, which is `exe` after a restart. Monitoring may look for the name.
    static func restoreName() {
        let name = URL(fileURLWithPath: CommandLine.arguments[0]).lastPathComponent
        try? name.write(toFile: "/proc/self/comm", atomically: false, encoding: .utf8)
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
