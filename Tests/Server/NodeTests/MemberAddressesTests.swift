import Node
import PeerTransport
import Raft
import Replica
import Testing

@Suite("The address of a member") struct MemberAddressesTests {
    private static let others = [NodeID(1), NodeID(2)]
    private static let moved = NodeID(number: 3, life: 9)
    private let now = ContinuousClock.now
    private let membership = Membership(
        voters: Self.others, learners: [Self.moved],
        contacts: [
            Self.others[0]: MemberContact(address: Self.address(1), url: "https://a:1").encode(),
            Self.others[1]: MemberContact(address: Self.address(2), url: "").encode(),
            Self.moved: MemberContact(address: Self.address(3), url: "https://c:1", intent: .vote).encode(),
        ])

    private static func address(_ port: Int, _ host: String = "10.0.0.1") -> PeerAddress {
        PeerAddress(host: host, port: port)
    }

    private func contact(_ port: Int, _ url: String = "", host: String = "10.0.0.1") -> MemberContact {
        MemberContact(address: Self.address(port, host), url: url)
    }

    @Test func `changes when another member has reached it at the one that it names itself`() {
        var addresses = MemberAddresses()
        addresses.named(contact(7, "https://c:2"), by: Self.moved, now: now)
        #expect(addresses.changes(of: membership, now: now).isEmpty)
        // Elsewhere than it says, as behind a relay.
        addresses.found([Self.moved: Self.address(8)], by: Self.others[0], now: now)
        #expect(addresses.changes(of: membership, now: now).isEmpty)
        addresses.found([Self.moved: Self.address(7)], by: Self.others[1], now: now)
        #expect(
            addresses.changes(of: membership, now: now) == [
                Self.moved: MemberContact(address: Self.address(7), url: "https://c:2", intent: .vote)
            ])
        #expect(addresses.changes(of: membership, now: now + .seconds(4)).isEmpty)
    }

    @Test func `is not changed by what other members or strangers say`() {
        var addresses = MemberAddresses()
        let stranger = NodeID(number: 3, life: 10)
        addresses.named(contact(7), by: stranger, now: now)
        addresses.found([stranger: Self.address(7), Self.moved: Self.address(7)], by: Self.others[0], now: now)
        #expect(addresses.changes(of: membership, now: now).isEmpty)
    }

    @Test func `may be the same with another URL, and a missing URL changes nothing`() {
        var addresses = MemberAddresses()
        addresses.named(contact(1, "https://a:2"), by: Self.others[0], now: now)
        addresses.named(contact(2), by: Self.others[1], now: now)
        addresses.named(contact(3), by: Self.moved, now: now)
        #expect(addresses.changes(of: membership, now: now) == [Self.others[0]: contact(1, "https://a:2")])
    }

    @Test func `has changed for a node whose configuration names another one`() {
        #expect(membership.hasMoved(Self.moved, to: contact(7)))
        #expect(!membership.hasMoved(Self.moved, to: contact(3)))
        #expect(membership.hasMoved(Self.moved, to: contact(3, "https://c:2")))
        #expect(!membership.hasMoved(NodeID(4), to: contact(7)))
        // Where it listens, not where it is.
        #expect(!membership.hasMoved(Self.moved, to: contact(7, host: "0.0.0.0")))
    }
}
