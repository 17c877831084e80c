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
    /// The digests of the members that have answered, by their numbers.
    package let digests: [UInt64: String]
    /// The digest of more than half of all voters, if there is one.
    package let majority: String?

    /// Why members have no digest.
    package let reasons: [UInt64: String]
    /// The members whose tables are an uncompared copy, each with its source.
    package let copies: [UInt64: UInt64]

    /// A copy has whatever damage its source had. So its digest does not count against a member that is neither its source
    /// nor a copy itself.
    package init(
        _ piece: Piece, digests: [NodeID: String], voters: [NodeID], reasons: [UInt64: String] = [:],
        copies: [UInt64: UInt64] = [:]
    ) {
        self.piece = piece
        self.digests = Dictionary(digests.map { ($0.number, $1) }) { first, _ in first }
        self.reasons = reasons
        self.copies = copies
        let votes = voters.compactMap { voter -> String? in
            guard let source = copies[voter.number] else { return digests[voter] }
            let peers = digests.filter { $0.key.number != source && copies[$0.key.number] == nil }
            let isContradicted = !peers.isEmpty && !peers.values.contains { $0 == digests[voter] }
            return isContradicted ? nil : digests[voter]
        }
        majority = votes.first { digest in votes.count { $0 == digest } > voters.count / 2 }
    }

    /// Why a node was not compared with another one.
    package func reason(for node: UInt64) -> String {
        let named = reasons.filter { digests[node] != nil || $0.key == node }.sorted { $0.key < $1.key }
        return named.first.map { "node \($0.key): \($0.value)" } ?? "no second member was reached"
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
