package import LedgerStore
package import Raft

/// The digests that the members have of one piece, at the same entry.
package struct Comparison: Codable, Equatable, Sendable {
    package enum Standing: Equatable, Sendable {
        case equal
        /// A majority of the voters agrees on other rows.
        case differs
        /// The digests differ, and no majority shows which is right.
        case disputed
    }

    package let piece: Piece
    /// Of the members that have answered, by their numbers.
    package let digests: [UInt64: String]
    /// The digest of more than half of all voters, if there is one.
    package let majority: String?

    package init(_ piece: Piece, digests: [NodeID: String], voters: [NodeID]) {
        self.piece = piece
        self.digests = Dictionary(digests.map { ($0.number, $1) }) { first, _ in first }
        majority = digests.values.first { digest in voters.count { digests[$0] == digest } > voters.count / 2 }
    }

    package var isUnanimous: Bool { Set(digests.values).count <= 1 }

    /// Nil if the node was not compared with another one.
    package func standing(of node: UInt64) -> Standing? {
        guard let own = digests[node], digests.count > 1 else { return nil }
        guard let majority else { return isUnanimous ? .equal : .disputed }
        return own == majority ? .equal : .differs
    }

    package var dispute: String {
        "the nodes \(digests.keys.sorted().map(String.init).joined(separator: " and ")) differ in \(piece), and no "
            + "majority shows which is right"
    }
}
