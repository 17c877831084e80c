import Basics
import Glibc

/// Runs a program that may use only the memory that the node does not need.
///
/// At a container's limit Kubernetes kills all its processes, so the node ends the program before that. A limit for the
/// program alone (`RLIMIT_DATA`) would count memory that is never touched, and miss that the node grows meanwhile.
package enum BoundedCommand {
    private static let lookMilliseconds = 10

    private struct Watch: Sendable {
        var hasEnded = false
        var shortage: String?
    }

    /// Like `SystemCommand.result`. If the program was ended for lack of memory, the output says so.
    package static func result(
        _ arguments: [String], environment: [String: String] = [:], limits: [MemoryLimit] = MemoryLimit.all(),
        onStart: (Int32) -> Void = { _ in }
    ) async throws -> (status: Int32, output: String) {
        let watch = Monitor(Watch())
        defer { watch.update { $0.hasEnded = true } }
        let (status, output) = try await SystemCommand.result(
            arguments, environment: environment.merging(ParentNode.environment) { $1 }, inheritsFiles: false
        ) { process in
            makeFirstVictim(process)
            // Not a task, because a busy pool would look too late.
            if !limits.isEmpty { _ = DedicatedThread(name: "memory") { keep(process, within: limits, watch) } }
            onStart(process)
        }
        guard status == 128 + SIGKILL else { return (status, output) }
        let reason: String? = watch.update { $0.shortage }
        return (status, reason ?? output)
    }

    private static func keep(_ process: Int32, within limits: [MemoryLimit], _ watch: Monitor<Watch>) {
        var isOver = false
        while !isOver {
            usleep(UInt32(lookMilliseconds * 1_000))
            let reason = shortage(of: limits)
            isOver = watch.update { (state: inout Watch) -> Bool in
                guard !state.hasEnded, reason != nil else { return state.hasEnded }
                state.shortage = reason
                kill(process, SIGKILL)
                return true
            }
        }
    }

    private static func shortage(of limits: [MemoryLimit]) -> String? {
        for limit in limits {
            // It must be more than the processes can take between two looks.
            let reserve: Int = min(max(limit.bytes / 8, 128 << 20), 1 << 30)
            guard limit.usedBytes > limit.bytes - reserve else { continue }
            return """
                the node ended the process, because less than \(reserve >> 20) MiB of its \(limit.bytes >> 20) MiB of \
                memory were free; raise the memory limit of its container or service
                """
        }
        return nil
    }

    /// For when the whole machine runs out. It fails if the process has ended already.
    private static func makeFirstVictim(_ process: Int32) {
        guard let file = fopen("/proc/\(process)/oom_score_adj", "we") else { return }
        fputs("1000", file)
        fclose(file)
    }
}
