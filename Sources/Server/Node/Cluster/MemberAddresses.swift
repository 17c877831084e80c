package import PeerTransport
package import Raft
package import Replica

/// Where members say that they are, and where other members have reached them.
///
/// A member's own configuration counts once another member has reached it at that address, where it had to show its
/// certificate. So an address that is wrong, or that other nodes can't use, never gets into the membership.
package struct MemberAddresses {
    /// Members repeat what they say at least once a second.
    static let validity: Duration = .seconds(3)

    private var named: [NodeID: (contact: MemberContact, at: ContinuousClock.Instant)] = [:]
    private var found: [NodeID: (addresses: [NodeID: PeerAddress], at: ContinuousClock.Instant)] = [:]

    package init() {}

    /// The member's own configuration has this contact.
    package mutating func named(_ contact: MemberContact, by member: NodeID, now: ContinuousClock.Instant) {
        named = named.filter { now - $0.value.at <= Self.validity }
        named[member] = (contact, now)
    }

    /// A member reaches others at these addresses, which differ from those of the membership.
    package mutating func found(
        _ addresses: [NodeID: PeerAddress], by member: NodeID, now: ContinuousClock.Instant
    ) {
        found = found.filter { now - $0.value.at <= Self.validity }
        found[member] = (addresses, now)
    }

    /// The new contacts of members that have moved.
    package func changes(of membership: Membership, now: ContinuousClock.Instant) -> [NodeID: MemberContact] {
        var changes: [NodeID: MemberContact] = [:]
        for (member, claim) in named where now - claim.at <= Self.validity {
            guard let known = membership.contact(of: member), known.isOutdated(by: claim.contact) else { continue }
            let address = claim.contact.address
            let isReached = found.values.contains { now - $0.at <= Self.validity && $0.addresses[member] == address }
            guard isReached || address == known.address else { continue }
            changes[member] = MemberContact(
                address: address, url: claim.contact.url.isEmpty ? known.url : claim.contact.url, intent: known.intent)
        }
        return changes
    }
}

extension Membership {
    /// Whether the member's own configuration has another address or URL than this membership.
    package func hasMoved(_ member: NodeID, to own: MemberContact) -> Bool {
        contact(of: member)?.isOutdated(by: own) ?? false
    }
}

extension MemberContact {
    private static let anyAddress = ["0.0.0.0", "::"]

    /// Whether a membership can hold it.
    var isBounded: Bool { address.host.utf8.count <= 255 && url.utf8.count <= 512 }

    fileprivate func isOutdated(by own: MemberContact) -> Bool {
        // A node can listen at every address, but not be reached there.
        guard own.isBounded, !Self.anyAddress.contains(own.address.host) else { return false }
        return own.address != address || !own.url.isEmpty && own.url != url
    }
}
