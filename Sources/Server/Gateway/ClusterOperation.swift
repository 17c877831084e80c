public import API

/// An operator's change of the cluster. Any node accepts it; maintenance and repair apply to the node that is asked.
public enum ClusterOperation: Codable, Sendable, Equatable, CustomStringConvertible {
    /// Admits a node as a learner, which may vote once it has caught up.
    case add(MemberAddition)
    /// A member that leads first hands the leadership over.
    case remove(number: UInt64)
    /// Admits a node and, once it has caught up, exchanges the two in one step. The new node may have the old one's
    /// number if its disk is empty.
    case replace(number: UInt64, by: MemberAddition)
    /// Nil selects the best prepared voter.
    case transfer(to: UInt64?)
    /// Every member runs the new version: its formats are to be used.
    case finishUpgrade(author: String)
    /// In maintenance a node votes and replicates but does not lead.
    case maintenance(Bool)
    /// Replaces the rows that differ from those of the majority, or of this member.
    case repair(from: UInt64?)

    /// For log messages.
    public var description: String {
        switch self {
        case .add(let member): "add \(Self.words(member))"
        case .remove(let number): "remove node \(number)"
        case .replace(let number, let member): "replace node \(number) by \(Self.words(member))"
        case .transfer(let number): "transfer the leadership" + (number.map { " to node \($0)" } ?? "")
        case .finishUpgrade: "finish the upgrade"
        case .maintenance(let isOn): "maintenance \(isOn ? "on" : "off")"
        case .repair(let number): "repair the tables" + (number.map { " from node \($0)" } ?? "")
        }
    }

    private static func words(_ member: MemberAddition) -> String {
        "node \(member.number) at \(member.peerAddress)" + (member.promote ? "" : " as a learner")
    }
}

public enum ClusterReceipt: Sendable, Equatable {
    case membership(MembershipReceipt)
    case transfer(TransferReceipt)
    case upgrade(UpgradeReceipt)
    case maintenance(MaintenanceReceipt)
    case repair(RepairStatus)
}
