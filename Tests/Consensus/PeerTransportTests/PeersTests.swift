import PeerTransport
import Raft
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5))) struct PeersTests {
    private let newLife = NodeID(number: 2, life: 0x7E57).rawValue

    @Test func `a new peer is dialled and welcome, without disturbing the others`() async throws {
        let ports = try freePorts(3)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]])
        let second = try await TestNode(2, listening: ports[1], peers: [1: ports[0]])
        let third = try await TestNode(3, listening: ports[2], peers: [1: ports[0]])
        defer { for node in [first, second, third] { node.stop() } }
        try await first.waitForConnection(to: 2)
        try await third.waitForLog("refused by the peer: node 3 is not a member")
        try await first.setPeers([2: ports[1], 3: ports[2]])
        try await first.waitForConnection(to: 2, 3)
        try await third.waitForConnection(to: 1)
        #expect(try await third.send([7], to: 1, over: .snapshot))
        try await eventually { first.frames.value == [.init(from: 3, channel: .snapshot, bytes: [7])] }
        #expect(first.events.value.filter { $0.contains("n2") }.count == 3)
        #expect(!second.events.value.contains { $0.hasPrefix("lost") })
    }

    @Test func `a removed peer is disconnected both ways and refused after that`() async throws {
        let ports = try freePorts(2)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]])
        let second = try await TestNode(2, listening: ports[1], peers: [1: ports[0]])
        defer { for node in [first, second] { node.stop() } }
        try await first.waitForConnection(to: 2)
        try await second.waitForConnection(to: 1)
        try await first.setPeers([:])
        #expect(try await !first.send([1], to: 2, over: .control))
        try await eventually { second.events.value.filter { $0.hasPrefix("lost") }.count == 6 }
        try await second.waitForLog("refused by the peer: node 2 is not a member")
        // What a node closes itself is no event.
        #expect(!first.events.value.contains { $0.hasPrefix("lost") })
        try await first.setPeers([2: ports[1]])
        try await first.waitForConnection(to: 2)
        try await second.waitForConnection(to: 1)
    }

    @Test func `a peer that moves is dialled at its new address`() async throws {
        let ports = try freePorts(3)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]])
        defer { first.stop() }
        let old = try await TestNode(2, listening: ports[1], peers: [1: ports[0]])
        try await first.waitForConnection(to: 2)
        old.stop()
        let new = try await TestNode(2, listening: ports[2], peers: [1: ports[0]])
        defer { new.stop() }
        try await first.setPeers([2: ports[2]])
        try await first.waitForConnection(to: 2)
        #expect(try await first.send([1], to: 2, over: .bulk))
        try await eventually { new.frames.value.count == 1 }
    }

    @Test func `a peer whose new address this node can't reach stays connected at the former one`() async throws {
        let ports = try freePorts(3)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]])
        let second = try await TestNode(2, listening: ports[1], peers: [1: ports[0]])
        defer { for node in [first, second] { node.stop() } }
        try await first.waitForConnection(to: 2)
        try await first.setPeers([2: ports[2]])
        try await first.waitForConnection(to: 2)
        #expect(try await first.relocated == [2: ports[1]])
    }

    @Test func `a peer that has moved is found where it is suggested, and stays connected when its address follows`()
        async throws
    {
        let ports = try freePorts(4)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]])
        let moved = try await TestNode(2, listening: ports[2], peers: [1: ports[0]])
        defer { for node in [first, moved] { node.stop() } }
        try await first.suggest(ports[3], for: 2)
        try await first.suggest(ports[2], for: 2)
        try await first.waitForConnection(to: 2)
        #expect(try await first.relocated == [2: ports[2]])
        try await first.setPeers([2: ports[2]])
        #expect(try await first.relocated.isEmpty)
        #expect(try await first.send([1], to: 2, over: .bulk))
        try await eventually { moved.frames.value.count == 1 }
        #expect(first.events.value.count == 3 && !moved.events.value.contains { $0.hasPrefix("lost") })
    }

    @Test func `another life, or another node, at a suggested address is not taken for the peer`() async throws {
        let ports = try freePorts(4)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]]) {
            $0.reconnectMaxMilliseconds = 20
            $0.otherAddresses = [NodeID(2): [PeerAddress(host: "127.0.0.1", port: ports[3])]]
        }
        let stranger = try await TestNode(
            newLife, listening: ports[2], peers: [1: ports[0]], certificate: "ca-blue-2")
        let third = try await TestNode(3, listening: ports[3], peers: [1: ports[0]])
        defer { for node in [first, stranger, third] { node.stop() } }
        try await first.suggest(ports[2], for: 2)
        try await first.waitForLog("n2/7e57 is there now")
        try await first.waitForLog("the certificate shown is not redoubt://blue/node/2")
        #expect(first.events.value.isEmpty)
        let own = try await TestNode(2, listening: ports[1], peers: [1: ports[0]])
        defer { own.stop() }
        try await first.waitForConnection(to: 2)
        #expect(try await first.relocated.isEmpty)
    }

    @Test func `another life at a peer's address is reported, and reached only by its own id`() async throws {
        let ports = try freePorts(2)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]])
        let second = try await TestNode(
            newLife, listening: ports[1], peers: [1: ports[0]], certificate: "ca-blue-2")
        defer { for node in [first, second] { node.stop() } }
        try await first.waitForConnection(to: newLife)
        try await second.waitForConnection(to: 1)
        #expect(try await !first.send([1], to: 2, over: .control))
        #expect(try await first.send([1], to: newLife, over: .control))
        try await eventually { second.frames.value.map(\.bytes) == [[1]] }
        #expect(try await second.send([2], to: 1, over: .control))
        try await eventually { first.frames.value == [.init(from: newLife, channel: .control, bytes: [2])] }
        let events = first.events.value
        #expect(events.filter { $0 == "n2/7e57 instead of n2" }.count == 3)
        #expect(events.filter { $0.hasPrefix("connected n2/7e57") }.count == 3)
        #expect(events.count == 6)
    }

    @Test func `two lives of one number at one address don't replace each other`() async throws {
        let ports = try freePorts(2)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1], newLife: ports[1]]) {
            $0.reconnectMaxMilliseconds = 20
        }
        let second = try await TestNode(
            newLife, listening: ports[1], peers: [1: ports[0]], certificate: "ca-blue-2")
        defer { for node in [first, second] { node.stop() } }
        try await first.waitForConnection(to: newLife)
        // The link for the former life keeps trying.
        try await eventually { first.log.value.contains { $0.contains("n2/7e57 is there now") } }
        for number in 0..<200 { #expect(try await first.send([UInt8(number)], to: newLife, over: .bulk)) }
        try await eventually { second.frames.value.count == 200 }
        #expect(first.events.value.sorted() == Channel.allCases.map { "connected n2/7e57 \($0)" }.sorted())
    }

    @Test func `a former life is dialled only while no other one is connected at its address`() async throws {
        let ports = try freePorts(2)
        let first = try await TestNode(1, listening: ports[0], peers: [newLife: ports[1]])
        defer { first.stop() }
        let second = try await TestNode(
            newLife, listening: ports[1], peers: [1: ports[0]], certificate: "ca-blue-2")
        try await first.waitForConnection(to: newLife)
        try await first.setPeers([2: ports[1], newLife: ports[1]])
        try await eventually { first.log.value.count { $0.contains("n2/7e57 is there now") } == 3 }
        #expect(try await first.send([1], to: newLife, over: .bulk))
        try await eventually { second.frames.value.count == 1 }
        #expect(!second.log.value.contains { $0.contains("lost the connection") })
        second.stop()
        let former = try await TestNode(2, listening: ports[1], peers: [1: ports[0]])
        defer { former.stop() }
        try await first.waitForConnection(to: 2)
    }

    @Test func `a peer that looks for a former life under another name is not lost`() async throws {
        let ports = try freePorts(2)
        let first = try await TestNode(1, listening: ports[0], peers: [newLife: ports[1]]) {
            $0.peers[NodeID(2)] = PeerAddress(host: "localhost", port: ports[1])
        }
        let second = try await TestNode(
            newLife, listening: ports[1], peers: [1: ports[0]], certificate: "ca-blue-2")
        defer { for node in [first, second] { node.stop() } }
        try await first.waitForConnection(to: newLife)
        let (losses, lines) = (second.events.value.count { $0.hasPrefix("lost") }, second.log.value.count)
        try await eventually { second.log.value.dropFirst(lines).count { $0.contains("lost the connection") } >= 3 }
        #expect(second.events.value.count { $0.hasPrefix("lost") } == losses)
    }

    @Test func `invalid peers are refused, and nothing changes`() async throws {
        let ports = try freePorts(2)
        let first = try await TestNode(1, listening: ports[0], peers: [2: ports[1]])
        let second = try await TestNode(2, listening: ports[1], peers: [1: ports[0]])
        defer { for node in [first, second] { node.stop() } }
        try await first.waitForConnection(to: 2)
        await #expect(throws: PeerTransportError.invalid(field: "peers[n3].port", rule: "must be 1...65535")) {
            try await first.setPeers([3: 0])
        }
        await #expect(
            throws: PeerTransportError.invalid(field: "peers", rule: "must not hold the node itself (n1)")
        ) { try await first.setPeers([1: 9]) }
        try await first.waitForConnection(to: 2)
    }
}
