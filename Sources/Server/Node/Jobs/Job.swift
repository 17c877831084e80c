import Basics
import Logging
import ServiceLifecycle

/// Loops that run side by side, and are cancelled together when the node stops.
struct Job: Service {
    typealias Loop = @Sendable () async -> Void

    let loops: [Loop]

    func run() async {
        await cancelWhenGracefulShutdown {
            await withTaskGroup(of: Void.self) { group in
                for loop in loops { group.addTask { await loop() } }
            }
        }
    }
}

extension NodePart {
    /// Repeats the work until the task is cancelled. Logs an error once, for as long as it stays the same.
    func repeating(_ trouble: Logger.Message, _ work: () async throws -> Void) async {
        while await sleepUntilNext(FileWatch.interval) {
            do {
                try await work()
                core.failingJobs.record("\(trouble)", reason: nil)
            } catch {
                let isNew = core.failingJobs.record("\(trouble)", reason: "\(error)")
                if isNew, !Task.isCancelled { logger.warning(trouble, metadata: ["reason": "\(error)"]) }
            }
        }
    }
}
