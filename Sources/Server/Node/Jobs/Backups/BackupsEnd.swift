internal import Basics
internal import Coordinator
internal import Ledger
internal import Logging
internal import Raft
internal import Replica
internal import Services
internal import Synchronization

/// Notes in the replicated state that the cluster has no backups any more, so that erasures and new keys do not wait for
/// them. One node that lacks the target is not enough: its configuration may be wrong, or may not be updated yet.
final class BackupsEnd: NodePart {
    let core: NodeCore
    /// When each member last said that it has no target.
    private let withoutTarget = Mutex<[NodeID: ContinuousClock.Instant]>([:])

    init(_ core: NodeCore) { self.core = core }

    /// - Parameter hasTarget: nil if the member does not say.
    func heard(from member: NodeID, hasTarget: Bool?) {
        withoutTarget.withLock { said in
            said = said.filter { .now - $0.value <= MemberVersions.validity }
            said[member] = hasTarget == false ? .now : nil
        }
    }

    /// To be called about once a second.
    func tick() async {
        let (overview, said) = (replica.overview.current, withoutTarget.withLock { $0 })
        guard configuration.backup == nil, coordinator.backups.progress.log != nil, overview.status.leader == node,
            overview.membership.members.allSatisfy({ member in
                member == node || said[member].map { .now - $0 <= MemberVersions.validity } == true
            }), (try? await coordinator.backups.note(.ended)) != nil
        else { return }
        logger.warning("no member has a backup target: the backups end, and those that exist do not learn of erasures")
    }
}
