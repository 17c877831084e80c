import Basics
package import Raft

/// What a node that runs this program says of its data.
package enum ConversionStage: String, Codable, Sendable {
    /// It needs the conversion, and has changed nothing yet.
    case waiting
    case converting
    case current
}

/// What the members have said of their data, and what follows from it.
///
/// A conversion can't be taken back, and a node of an earlier release ends at its entry. So it begins only when every member
/// has spoken, which only this program does. Members can differ, because one may have a newer checkpoint than another. The
/// majority of the voters then decides: the others either get its state, or convert with it.
package struct ConversionRoll: Sendable {
    package enum Step: Equatable, Sendable {
        case wait(reason: String)
        case convert
        /// The node gets a snapshot as a new member does.
        case beginNewLife
    }

    /// Nil until the node has looked at its data.
    package var own: ConversionStage?
    /// What the connected nodes have announced, by their numbers.
    package var others: [UInt64: ConversionStage] = [:]

    package init() {}

    /// Nil if the other node must not get a message: it may run the previous release.
    package func stage(toTell node: UInt64) -> ConversionStage? {
        own == .current && others[node] ?? .current == .current ? nil : own
    }

    /// For a node that waits.
    package func nextStep(of node: UInt64, among members: Membership) -> Step {
        if 2 * voters(in: .current, members) > members.voters.count { return .beginNewLife }
        let missing = members.members.map(\.number).filter { $0 != node && others[$0] ?? .current == .current }
        guard !missing.isEmpty else { return .convert }
        let names = missing.map { "node \($0)" }.joined(separator: " and ")
        return .wait(
            reason: """
                this node's data must be converted, and it waits for \(names). Nothing was changed. Either stop all nodes and \
                start each with this program, which converts the data. Or go back, upgrade node by node to release \
                \(ClusterVersion.previous).0, and finish that upgrade first. If it is finished, this node lacks a checkpoint, or had \
                no room to copy its state: see "Before you begin" in the manual's "Upgrading". Its "The conversion" says what to \
                do if a member has lost its data
                """)
    }

    /// For a node with current data: whether so many voters wait that no majority is left.
    package func mustJoin(as node: UInt64, among members: Membership) -> Bool {
        let waiting = voters(in: .waiting, members)
        return members.members.contains { $0.number == node }
            && 2 * (members.voters.count - waiting) <= members.voters.count
    }

    private func voters(in stage: ConversionStage, _ members: Membership) -> Int {
        members.voters.count { others[$0.number] == stage }
    }
}
