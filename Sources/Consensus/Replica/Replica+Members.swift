import Basics
import EventLoop
import Logging
public import PeerTransport
public import Raft

/// Who belongs to the cluster, and who leads it.
extension Replica {
    /// Asks the core for another membership; returns the index of its entry once it has been appended, which is not yet
    /// committed.
    public func changeMembership(to target: TargetMembership) async throws(ChangeRefused) -> LogIndex {
        let outcome: Result<LogIndex, ChangeRefused> = await withCheckedContinuation { continuation in
            guard transport != nil else { return continuation.resume(returning: .failure(.stopped)) }
            lastTag += 1
            changes[lastTag] = continuation
            step(.changeMembership(to: target, tag: lastTag))
        }
        return try outcome.get()
    }

    /// Hands the leadership over; nil: to the voter that is best prepared. Returns how that ended, within an election
    /// timeout or so.
    public func transferLeadership(to node: NodeID?) async -> TransferOutcome {
        await withCheckedContinuation { continuation in
            guard transport != nil else { return continuation.resume(returning: .refused(.notLeader(leader: nil))) }
            lastTag += 1
            transfers[lastTag] = continuation
            step(.transferLeadership(to: node, tag: lastTag))
        }
    }

    /// May this node lead? While it may not, it hands leadership over, and leads only if no other node does.
    public func setMayLead(_ mayLead: Bool, because reason: ReasonNotToLead = .maintenance) {
        let before = reasonsNotToLead
        if mayLead { reasonsNotToLead.remove(reason) } else { reasonsNotToLead.insert(reason) }
        if reasonsNotToLead.isEmpty != before.isEmpty { step(.mayLead(reasonsNotToLead.isEmpty)) }
    }

    /// A node may lead while none of them holds.
    public enum ReasonNotToLead: Sendable {
        case maintenance, stopping, clock, content, state
    }

    /// The member may also be at this address: see `PeerTransport.suggest`.
    public func suggest(_ address: PeerAddress, for member: NodeID) { transport?.suggest(address, for: member) }

    func adopt(_ membership: Membership, index: LogIndex, isCommitted: Bool) {
        logger.info(
            isCommitted ? "members" : "members, not yet committed",
            metadata: ["members": "\(membership)", "index": "\(index)"])
        connectMembers()
        renewOverview()
        cluster?.membershipChanged(membership, index: index, isCommitted: isCommitted)
    }

    /// Dials all members, and nobody else but those who dial this node; while it is no member itself, also those it can
    /// ask.
    func connectMembers() {
        var peers = core.membership.contains(options.raft.id) ? [:] : options.introducers
        // Another life of this node's own number can only be this node's past.
        for (member, contact) in core.membership.contacts where member.number != options.raft.id.number {
            if let contact = MemberContact(decoding: contact) { peers[member] = contact.address }
        }
        do {
            try transport?.setPeers(peers)
        } catch {
            // An address that nobody can dial: the others still can be.
            logger.error("not all members can be dialled", metadata: ["error": "\(error)"])
        }
    }
}

/// Why a membership was not changed.
public enum ChangeRefused: Error, Equatable, Sendable {
    case refused(MembershipRefusal)
    /// This node ends.
    case stopped
}

/// How a member is reached, and what it is meant to become, as the replicated membership has it.
public struct MemberContact: Equatable, Sendable {
    /// What a leader does about a learner once it has caught up.
    public enum Intent: Equatable, Sendable {
        /// It goes on listening.
        case stay
        /// It is given a vote, and takes the place of an earlier life of its number, if that still has one.
        case vote
        /// It is given the vote of this number, whose node leaves the cluster.
        case replace(number: UInt64)
    }

    /// For the other nodes. Host names have at most 255 bytes.
    public let address: PeerAddress
    /// For clients, `https://host:port`, at most 512 bytes; empty: not known.
    public let url: String
    public let intent: Intent

    public init(address: PeerAddress, url: String, intent: Intent = .stay) {
        self.address = address
        self.url = url
        self.intent = intent
    }

    public func with(_ intent: Intent) -> MemberContact {
        MemberContact(address: address, url: url, intent: intent)
    }

    /// host, port, url, intent: 0 stay, 1 vote, 2 replace; then the number that is replaced, or zero.
    public func encode() -> [UInt8] {
        var writer = ByteWriter(reservingCapacity: 128)
        writer.writeString(address.host)
        writer.write(UInt16(address.port))
        writer.writeString(url)
        let (kind, number): (UInt8, UInt64) =
            switch intent {
            case .stay: (0, 0)
            case .vote: (1, 0)
            case .replace(let number): (2, number)
            }
        writer.write(kind)
        writer.write(number)
        return writer.bytes
    }

    /// Nil for what `encode` would not have written.
    public init?(decoding bytes: [UInt8]) {
        let decoded = try? bytes.withUnsafeBytes { raw throws(MalformedBytes) -> MemberContact in
            var reader = ByteReader(raw)
            let address = PeerAddress(host: try reader.readString(), port: Int(try reader.read(UInt16.self)))
            let url = try reader.readString()
            let kind = try reader.read(UInt8.self)
            let number = try reader.read(UInt64.self)
            let intent: Intent
            switch kind {
            case 0: intent = .stay
            case 1: intent = .vote
            case 2: intent = .replace(number: number)
            default: throw MalformedBytes(offset: reader.offset, reason: "unknown intent \(kind)")
            }
            guard reader.isAtEnd, address.port > 0, !address.host.isEmpty else {
                throw MalformedBytes(offset: reader.offset, reason: "no address, or bytes too many")
            }
            return MemberContact(address: address, url: url, intent: intent)
        }
        guard let decoded else { return nil }
        self = decoded
    }
}
