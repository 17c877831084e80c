/// The voters and learners of a cluster.
///
/// A change of the voters goes through a joint phase (dissertation §4.3): meanwhile a decision needs a majority of the
/// incoming voters *and* one of the outgoing voters. So two sets of any shape never decide independently: every
/// majority of either set shares a voter with every majority of both.
public struct Membership: Equatable, Sendable {
    public static let maxMembers = 100
    public static let maxContactBytes = 1024

    /// While joint, the incoming ones.
    public let voters: [NodeID]
    /// Empty unless joint.
    public let outgoing: [NodeID]
    /// They get the log and have no vote. An outgoing voter may be here too: it still votes in the outgoing set, and
    /// becomes a learner when the joint phase ends.
    public let learners: [NodeID]
    /// How the driver reaches each member. Consensus does not look inside.
    public let contacts: [NodeID: [UInt8]]
    /// All of them, ascending.
    public let members: [NodeID]

    /// The membership of a node that knows of none.
    public static let none = Membership(voters: [], outgoing: [], learners: [], contacts: [:])

    /// Lists are sorted, duplicates dropped. No voter is a learner; only a membership with voters has any other
    /// members; `contacts` has one element of 0...1024 bytes for each member, and no more.
    public init(voters: [NodeID], outgoing: [NodeID] = [], learners: [NodeID] = [], contacts: [NodeID: [UInt8]]) {
        self.voters = Self.canonical(voters)
        self.outgoing = Self.canonical(outgoing)
        self.learners = Self.canonical(learners)
        self.contacts = contacts
        self.members = Self.canonical(voters + outgoing + learners)
        precondition(!self.voters.isEmpty || members.isEmpty, "a cluster has at least one voter")
        precondition(!self.learners.contains(where: self.voters.contains), "a voter is not a learner as well")
        precondition(members.count <= Self.maxMembers, "a cluster has at most \(Self.maxMembers) members")
        precondition(
            contacts.count == members.count && members.allSatisfy { contacts[$0] != nil },
            "there is one contact for each member")
        precondition(
            contacts.values.allSatisfy { $0.count <= Self.maxContactBytes },
            "a contact has at most \(Self.maxContactBytes) bytes")
    }

    public var isJoint: Bool { !outgoing.isEmpty }
    public func contains(_ node: NodeID) -> Bool { members.contains(node) }
    /// Outgoing voters still vote.
    public func isVoter(_ node: NodeID) -> Bool { voters.contains(node) || outgoing.contains(node) }

    /// The member with this number. If it has two lives, the one that votes.
    public func member(number: UInt64) -> NodeID? {
        let lives = members.filter { $0.number == number }
        return lives.first(where: isVoter) ?? lives.last
    }

    /// The membership that follows when the joint phase ends.
    var afterJoint: Membership {
        let remaining = voters + learners
        return Membership(
            voters: voters, learners: learners, contacts: contacts.filter { remaining.contains($0.key) })
    }

    fileprivate static func canonical(_ nodes: [NodeID]) -> [NodeID] { Set(nodes).sorted() }
}

extension Membership: CustomStringConvertible {
    /// `n1 n2 n3`, `n1 n2 -> n1 n3` while joint, `+ n4` for learners.
    public var description: String {
        func list(_ nodes: [NodeID]) -> String { nodes.map(\.description).joined(separator: " ") }
        guard !members.isEmpty else { return "nobody" }
        let learning = learners.isEmpty ? "" : " + " + list(learners)
        return (isJoint ? list(outgoing) + " -> " : "") + list(voters) + learning
    }
}

// MARK: - Encoding

/// A membership's bytes, which are the payload of its entry on disk and on the wire. Numbers are little-endian.
///
///     version     1 byte, 1
///     count       2 bytes
///     members, by ascending id:
///       id        8 bytes
///       part      1 byte: 1 voter, 2 outgoing, 4 learner, or their sum
///       contact   2 bytes of length, then the contact
///
/// One membership has one encoding, so that equal bytes are equal memberships.
extension Membership {
    private static let version: UInt8 = 1
    private enum Part {
        static let voter: UInt8 = 1
        static let outgoing: UInt8 = 2
        static let learner: UInt8 = 4
    }

    public func encode() -> [UInt8] {
        var bytes = [Self.version]
        func put(_ value: UInt64, bytes count: Int) {
            for place in 0..<count { bytes.append(UInt8(truncatingIfNeeded: value >> (8 * place))) }
        }
        put(UInt64(members.count), bytes: 2)
        for member in members {
            let contact = contacts[member]!
            put(member.rawValue, bytes: 8)
            bytes.append(part(of: member))
            put(UInt64(contact.count), bytes: 2)
            bytes += contact
        }
        return bytes
    }

    private func part(of member: NodeID) -> UInt8 {
        (voters.contains(member) ? Part.voter : 0) + (outgoing.contains(member) ? Part.outgoing : 0)
            + (learners.contains(member) ? Part.learner : 0)
    }

    /// Takes any bytes: nil unless they are exactly those of a membership.
    public init?(decoding bytes: [UInt8]) {
        var place = 0
        func take(_ count: Int) -> UInt64? {
            guard place + count <= bytes.count else { return nil }
            defer { place += count }
            return bytes[place..<place + count].reversed().reduce(0) { $0 << 8 | UInt64($1) }
        }
        guard take(1) == UInt64(Self.version), let count = take(2), count <= UInt64(Self.maxMembers) else { return nil }
        var voters: [NodeID] = []
        var outgoing: [NodeID] = []
        var learners: [NodeID] = []
        var contacts: [NodeID: [UInt8]] = [:]
        var previous: NodeID?
        for _ in 0..<count {
            guard let id = take(8).flatMap(NodeID.init(validating:)), previous.map({ $0 < id }) ?? true,
                let part = take(1).map(UInt8.init(truncatingIfNeeded:)),
                let length = take(2).map(Int.init), length <= Self.maxContactBytes, place + length <= bytes.count
            else { return nil }
            guard part & Part.voter == 0 || part & Part.learner == 0, (1..<8).contains(part) else { return nil }
            if part & Part.voter != 0 { voters.append(id) }
            if part & Part.outgoing != 0 { outgoing.append(id) }
            if part & Part.learner != 0 { learners.append(id) }
            contacts[id] = Array(bytes[place..<place + length])
            place += length
            previous = id
        }
        guard place == bytes.count, !voters.isEmpty || count == 0 else { return nil }
        self.init(voters: voters, outgoing: outgoing, learners: learners, contacts: contacts)
    }
}

// MARK: - Changes

/// The membership that a change should lead to: the whole of it, not the difference.
public struct TargetMembership: Equatable, Sendable {
    public let voters: [NodeID]
    public let learners: [NodeID]
    /// A member without an element here keeps its present contact.
    public let contacts: [NodeID: [UInt8]]

    /// Lists are sorted. No voter is a learner; at most `Membership.maxMembers` are named, and no contact is longer
    /// than `Membership.maxContactBytes`.
    public init(voters: [NodeID], learners: [NodeID] = [], contacts: [NodeID: [UInt8]] = [:]) {
        self.voters = Membership.canonical(voters)
        self.learners = Membership.canonical(learners)
        self.contacts = contacts
        precondition(!self.learners.contains(where: self.voters.contains), "a voter is not a learner as well")
        precondition(
            self.voters.count + self.learners.count <= Membership.maxMembers,
            "a cluster has at most \(Membership.maxMembers) members")
        precondition(
            contacts.values.allSatisfy { $0.count <= Membership.maxContactBytes },
            "a contact has at most \(Membership.maxContactBytes) bytes")
    }

    /// The first step from `present` to this: joint if the voters change, else the only one. There must be voters.
    func step(from present: Membership) -> Membership {
        precondition(!present.isJoint && !voters.isEmpty, "a change begins when the last one has ended")
        let outgoing = voters == present.voters ? [] : present.voters
        var reached: [NodeID: [UInt8]] = [:]
        for member in voters + outgoing + learners {
            reached[member] = contacts[member] ?? present.contacts[member] ?? []
        }
        return Membership(voters: voters, outgoing: outgoing, learners: learners, contacts: reached)
    }

    /// How many members there would be at most on the way from `present`.
    func memberCount(from present: Membership) -> Int { Set(voters + learners + present.voters).count }
}

public enum MembershipRefusal: Equatable, Sendable {
    case notLeader(leader: NodeID?)
    /// Nothing of this leader's own term is committed yet: try again in a moment.
    case notEstablished
    /// The change before this one has not ended.
    case changeUnderWay
    /// The new voter is not a learner that is alive and has (nearly) all of the log.
    case notCaughtUp(NodeID)
    case noVoters
    /// The target, or a joint phase on the way to it, would have more than `Membership.maxMembers`.
    case tooManyMembers
    /// This is already the membership.
    case unchanged
    case transferUnderWay
}
