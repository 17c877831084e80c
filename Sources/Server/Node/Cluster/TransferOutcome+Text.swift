import Raft

extension TransferOutcome {
    /// For the log.
    var text: String {
        switch self {
        case .done: "done"
        case .timedOut: "nobody took over in time"
        case .refused(.notLeader): "this node does not lead"
        case .refused(.transferUnderWay): "another handover is under way"
        case .refused(.alreadyLeader): "that node leads already"
        case .refused(.notVoter(let node)): "\(node) has no vote"
        case .refused(.unreachable(let node)): "\(node) does not answer"
        case .refused(.mayNotLead(let node)): "\(node) may not lead"
        case .refused(.nobodyFit): "no voter is fit to lead"
        }
    }
}
