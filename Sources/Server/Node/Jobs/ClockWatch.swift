internal import Basics
internal import Coordinator
internal import Logging
internal import PeerTransport
internal import Raft
internal import Replica
internal import Synchronization

/// Compares this node's clock with those of the other members, and keeps the node from leading while it is off.
final class ClockWatch: NodePart {
    let core: NodeCore
    private let clock: ClusterClock
    private let wasSound = Atomic(true)

    /// To be made before the node can lead.
    init(_ core: NodeCore) {
        self.core = core
        clock = core.coordinator.clock
        compare()
    }

    private func compare() {
        clock.compare(as: node.number, among: replica.overview.current.membership.voters.map(\.number))
    }

    /// To be called once a second.
    func tick() async {
        ask()
        let standing = clock.standing
        await replica.setMayLead(!standing.isOff, because: .clock)
        let problem = standing.problem
        guard wasSound.exchange(problem == nil, ordering: .relaxed) != (problem == nil) else { return }
        if let problem {
            logger.error("\(problem)")
        } else {
            logger.notice("this node's clock agrees with the majority")
        }
    }

    func askIfUnknown() { if clock.standing == .unknown { ask() } }

    private func ask() {
        let question = ClusterMessage.clockQuestion(asked: clock.monotonic()).frame()
        for member in replica.overview.current.membership.members where member != node {
            replica.send(question, to: member, over: .control)
        }
        compare()
    }

    func answer(_ member: NodeID, asked: Int64) {
        replica.send(ClusterMessage.clockAnswer(asked: asked, time: clock.own).frame(), to: member, over: .control)
    }

    func heard(_ time: Int64, from member: NodeID, asked: Int64) {
        clock.heard(time, from: member.number, asked: asked)
        compare()
    }
}

extension ClusterClock.Standing {
    /// In words for an operator; nil if there is none.
    var problem: String? {
        switch self {
        case .agreed, .unknown: nil
        case .off(let microseconds):
            "this node's clock is \(abs(microseconds) / 1_000_000) s \(microseconds > 0 ? "ahead of" : "behind") the "
                + "majority's: until it is corrected, the node leads only if no other can"
        case .disputed: "no majority of the voters' clocks agrees: nothing expires until they are corrected"
        }
    }
}
