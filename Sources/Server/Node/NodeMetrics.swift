import API
import Basics
import Coordinator
import Gateway
import KafkaIngest
import Ledger
import LedgerStore
import Services

/// The node's own metrics, updated for each scrape.
enum NodeMetrics {
    static func register(in registry: PrometheusRegistry, backend: NodeBackend, coordinator: Coordinator) {
        func gauge(_ name: String, _ help: String) -> PrometheusGauge {
            registry.describe(name, help)
            return registry.gauge(name)
        }
        let leader = gauge("redoubt_is_leader", "1 on the node that leads, else 0.")
        let ready = gauge("redoubt_is_ready", "1 when the node serves reads and writes, else 0.")
        let members = gauge("redoubt_members", "Nodes that are members, with or without a vote, as this node knows.")
        let term = gauge("redoubt_raft_term", "The election term this node is in.")
        let last = gauge("redoubt_raft_last_index", "Last entry of this node's log.")
        let commit = gauge("redoubt_raft_commit_index", "Last entry known to be committed.")
        let folded = gauge("redoubt_folded_index", "Last entry folded into the profiles.")
        let applied = gauge("redoubt_applied_index", "Last entry in this node's PostgreSQL.")
        let flushed = gauge("redoubt_flushed_index", "Last entry that this node's PostgreSQL can't lose.")
        let logBytes = gauge("redoubt_log_bytes", "Size of the log's segments on disk.")
        let transactions = gauge("redoubt_transactions_stored", "Transactions in this node's PostgreSQL.")
        let conflicts = gauge("redoubt_apply_conflicts", "Batches that only the unique index kept from doubling.")
        let migrating = gauge("redoubt_migration_payments_left", "Payments that a background migration has yet to do.")
        let waiting = gauge("redoubt_intake_waiting", "Requests at this node that wait for the leader's answer.")
        let paused = gauge("redoubt_is_paused", "1 while a restored cluster leaves webhooks and Kafka alone, else 0.")
        let auditWaiting = gauge("redoubt_audit_waiting", "Audit records of this node that are not committed yet.")
        let auditDropped = gauge("redoubt_audit_dropped", "Audit records for which this node had no room.")
        let erasing = gauge(
            "redoubt_erasure_age_seconds", "Age of the oldest erasure that this node has yet to finish.")
        let answersDropped = gauge(
            "redoubt_answers_dropped", "Answers to changes that made room for newer ones before their time.")
        let resealing = gauge("redoubt_is_resealing", "1 while stored rows are put under a new sealing key, else 0.")
        let training = gauge("redoubt_training_failing", "1 if the last step of the cluster's training failed, else 0.")
        let offset = gauge("redoubt_clock_offset_seconds", "How far this node's clock is off the majority's, or 0.")
        let retentionLag = gauge("redoubt_retention_lag_seconds", "How far retention is behind while it deletes, or 0.")
        let allocations = gauge("redoubt_allocations", "Memory allocations since the node started.")
        registry.describe("redoubt_problem", "1 while this node or its cluster has a problem of this kind, else 0.")
        registry.describe("redoubt_job_failing_seconds", "Time for which a job of the leader has failed, or 0.")
        registry.describe("redoubt_state_records", "Records in the state's store: one for each key and each id.")
        registry.describe("redoubt_state_disk_bytes", "Size of the files of the state's store.")
        registry.describe("redoubt_state_missing_bytes", "Free space that the state's disk lacks for its work, or 0.")
        registry.describe("redoubt_state_wait_seconds_total", "Time that this node has waited for the state's store.")
        registry.describe("redoubt_state_cached_bytes", "Memory that the state's cached records take.")
        backend.scheduler?.registerMetrics(in: registry)
        backend.store.backgroundShare.registerMetrics(in: registry)
        IntakeMetrics().register(in: registry, watch: coordinator.intakeWatch)
        AccessMetrics().register(in: registry, coordinator: coordinator)
        if backend.streams != nil {
            for (name, help) in StreamMetrics.descriptions + PostMetrics.descriptions { registry.describe(name, help) }
        }
        registry.onCollect { [unowned registry] in
            backend.streams?.publishMetrics()
            if let count = Allocations.count { allocations.set(Int64(count)) }
            let status = backend.status
            let health = backend.health
            leader.set(Int64(health.isLeader ? 1 : 0))
            ready.set(Int64(health.isReady ? 1 : 0))
            paused.set(Int64(status.paused == true ? 1 : 0))
            members.set(Int64(Set(status.members.map(\.id)).count))
            term.set(Int64(clamping: status.term))
            last.set(Int64(clamping: status.lastIndex))
            commit.set(Int64(clamping: status.commitIndex))
            folded.set(Int64(clamping: status.foldedIndex))
            applied.set(Int64(clamping: status.appliedIndex))
            flushed.set(Int64(clamping: status.flushedIndex))
            logBytes.set(Int64(status.logBytes))
            let audit = backend.recorder.counts
            auditWaiting.set(Int64(audit.waiting))
            auditDropped.set(Int64(audit.dropped))
            let store = backend.store.progress
            transactions.set(Int64(store.transactions))
            conflicts.set(Int64(store.statistics.conflicts))
            migrating.set(Int64(store.migration?.left ?? 0))
            training.set(Int64(coordinator.known(\.training)?.hasFailed == true ? 1 : 0))
            let (now, standing) = coordinator.clock.reading
            if case .off(let microseconds) = standing {
                offset.set(microseconds / 1_000_000)
            } else {
                offset.set(Int64(0))
            }
            let problems = (status.problems ?? []) + status.clusterProblems
            for kind in ClusterStatus.Problem.Kind.allCases.map(\.rawValue) {
                let isThere = problems.contains { $0.kind == kind }
                registry.gauge("redoubt_problem", [("kind", kind)]).set(Int64(isThere ? 1 : 0))
            }
            for job in LeaderJobs.names {
                let failing = backend.leaderJobs.failures[job].map { ContinuousClock.now - $0.since } ?? .zero
                registry.gauge("redoubt_job_failing_seconds", [("job_name", job)]).set(failing.components.seconds)
            }
            erasing.set(max(0, now - (coordinator.privacy.pendingErasureMicroseconds ?? now)) / 1_000_000)
            retentionLag.set(backend.clusterProblems.retentionLagSeconds)
            resealing.set(Int64(coordinator.known(\.rotation).map { $0.end == nil } == true ? 1 : 0))
            answersDropped.set(Int64(clamping: coordinator.known(\.droppedAnswers)))
            waiting.set(Int64(coordinator.requestsWaiting))
        }
    }
}
