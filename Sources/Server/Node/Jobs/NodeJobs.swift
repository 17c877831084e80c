import Basics
import ServiceLifecycle
import Services
import StateTransfer

/// The list of a node's background jobs. Each has a file or a folder beside this one, except for the `LeaderJobs`.
///
/// A node stops its jobs from the last to the first, each when the one after it has ended. `CertificateWatcher` and
/// `Reloader` are not in the list, because they already run while the node waits for the other members.
struct NodeJobs: NodePart {
    let backend: NodeBackend
    let clockWatch: ClockWatch
    let backupsEnd: BackupsEnd
    let learning: LearningService
    let upkeep: MemberUpkeep
    let tokenKeys: TokenKeyWatch

    var core: NodeCore { backend.core }

    var all: [any Service] {
        if core.lostState != nil {
            return [Job(loops: watches + [{ await upkeep.run() }]), tokenKeys]
        }
        let purger = Purger(core)
        let jobs: [(any Service)?] = [
            Job(loops: watches + [{ await backend.readinessWatch.run() }]),
            Job(loops: [{ await scrubber.run() }, { await core.transfer.pace.run() }]),
            Job(loops: [{ await backend.stateWatch.keepScrubbing() }]),
            learning,
            Job(loops: [{ await upkeep.run() }]),
            tokenKeys,
            Job(loops: [
                { await SealingKeyWatch(core: core).run() },
                { await core.ipDatabases.run() },
                { await backend.leaderJobs.run() },
                { await purger.keepPurging() },
                { await purger.keepReporting() },
                { await RetentionCompaction(core: core).run() },
            ]),
            Job(loops: [
                { await backend.shardWatch.keepVoting() }, { await backend.shardWatch.keepCountingPartitions() },
            ]),
            backend.scheduler,
            backend.streams,
            Job(loops: [{ await core.access.tokenUses.keepReporting() }]),
            GatewayEnd(audit: backend.recorder, tokenUses: core.access.tokenUses),
            backend.sending,
        ]
        return jobs.compactMap { $0 }
    }

    private var watches: [@Sendable () async -> Void] {
        [{ await checkEverySecond() }, { await backend.storingWatch.run() }]
    }

    private func checkEverySecond() async {
        while await sleepUntilNext(.seconds(1)) {
            await clockWatch.tick()
            await scrubber.damageReport.tick()
            await backend.stateWatch.tick()
            await backupsEnd.tick()
        }
    }
}

/// Saves the audit records and the uses of tokens that are left when the gateway has ended.
private struct GatewayEnd: Service {
    let audit: AuditRecorder
    let tokenUses: TokenUseRecorder

    func run() async {
        try? await gracefulShutdown()
        async let reported: Void = tokenUses.reportBeforeStop()
        await audit.close()
        await reported
    }
}
