import API
import Coordinator
import HTTPTypes
import NIOHTTP1
import Security
import Services

extension Route {
    static let backups: [Route] = [
        Route(.GET, "/cluster/backup", .supervisor) {
            let status = try await $0.backend.backupStatus()
            return try .json($1.principal.may(.operator) ? status : status.withoutTarget)
        },
        Route(.POST, "/cluster/backup", .operator, keeps: .reply) {
            $0.note("make a full backup", $1)
            return try .json(try await $0.backend.requestBackup(), .accepted)
        },
        Route(.POST, "/cluster/resume", .operator) {
            $0.note("resume webhooks and Kafka", $1)
            return try .json(try await $0.services.backups.resume(author: $1.author))
        },
    ]
}

extension BackupStatus {
    /// The cause of a failure may quote the target, or the id of its key.
    fileprivate var withoutTarget: BackupStatus {
        func masked(_ job: Job) -> Job {
            var job = job
            if job.failure != nil { job.failure = "an operator can see why" }
            return job
        }
        return BackupStatus(
            target: "***", node: node, log: masked(log), full: masked(full), test: masked(test),
            pruneFailure: pruneFailure == nil ? nil : "an operator can see why")
    }
}
