import Basics
import Coordinator
import Raft
import Replica
import StateTransfer

/// Advances changes of the membership and upgrades, announces this node's readiness, and compacts its log.
///
/// These share one timer, because waking costs an idle node more than the work does. The timer ticks ten times a second,
/// but only once a second while the node is well and has had no entry for two seconds.
struct MemberUpkeep: NodePart {
    let backend: NodeBackend
    let membershipManager: MembershipManager
    let upgrade: Upgrade
    let serviceManager: ServiceManager?

    var core: NodeCore { backend.core }

    func run() async {
        var ticks = 0
        var step = 1
        var lastBusyTick = 0
        var lastIndex = LogIndex.zero
        while await sleepUntilNext(.milliseconds(100 * step)) {
            ticks += step
            await membershipManager.tick()
            upgrade.tick()
            // Every time, because readiness depends on how long trouble lasts.
            let isHeir = backend.isHeir
            if let serviceManager { backend.report(to: serviceManager) }
            if !isHeir || replica.lastIndex != lastIndex {
                lastBusyTick = ticks
                lastIndex = replica.lastIndex
            }
            guard ticks.isMultiple(of: 5) else { continue }
            await membershipManager.announce(isReady: isHeir)
            guard ticks.isMultiple(of: 10) else { continue }
            core.transfer.receiver.removeLeftovers()
            await coordinator.compact()
            backend.space.search(in: store)
            step = ticks - lastBusyTick < 20 ? 1 : 10
        }
    }
}
