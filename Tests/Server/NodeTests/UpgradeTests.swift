import API
import Basics
import Gateway
import Node
import Raft
import Testing

@Suite("Members of several versions")
struct UpgradeTests {
    private let start = ContinuousClock.now

    @Test("The cluster's version may rise once every member has lately said that it knows the new one")
    func readiness() {
        var versions = MemberVersions()
        func reasons(_ milliseconds: Int) -> [String] {
            versions.reasonsNotReady(
                for: .v0_6, among: [NodeID(2), NodeID(3)], now: start + .milliseconds(milliseconds))
        }
        #expect(
            reasons(0) == ["node 2 has not been heard from lately", "node 3 has not been heard from lately"])
        versions.heard(from: NodeID(2), version: 5, now: start)
        versions.heard(from: NodeID(3), version: 6, now: start)
        #expect(reasons(10) == ["node 2 runs 0.5"])
        versions.heard(from: NodeID(2), version: 7, now: start + .milliseconds(2_000))
        #expect(reasons(2_010) == [])
        #expect(reasons(3_001) == ["node 3 has not been heard from lately"])
        // Another life of a number may run another version.
        versions.heard(from: NodeID(number: 3, life: 5), version: 6, now: start + .milliseconds(3_000))
        #expect(reasons(3_001) == ["node 3 has not been heard from lately"])
    }

    /// As 0.5.0 writes them, and as today's program does; each reads the other's.
    @Test(
        "Messages between members read as those of 0.5.0 do",
        arguments: [
            (.readiness(false, version: 2), #"{"readiness":{"_0":false,"version":2}}"#),
            (
                .readiness(true, version: 2, relocated: ["3": "b:2"]),
                #"{"readiness":{"_0":true,"relocated":{"3":"b:2"},"version":2}}"#
            ),
            (
                .application(address: "a:1", url: "u", version: 5),
                #"{"application":{"address":"a:1","url":"u","version":5}}"#
            ),
            (.answer(reason: "r"), #"{"answer":{"reason":"r"}}"#),
            (.answer(reason: "r", membershipIndex: 7), #"{"answer":{"membership_index":7,"reason":"r"}}"#),
            (
                .request(id: 7, .add(MemberAddition(number: 4, peerAddress: "a:1", url: "u"))),
                #"{"request":{"_1":{"add":{"_0":{"number":4,"peer_address":"a:1","promote":true,"url":"u"}}},"id":7}}"#
            ),
            (.request(id: 7, .transfer(to: 2)), #"{"request":{"_1":{"transfer":{"to":2}},"id":7}}"#),
            (
                .response(id: 7, .transfer(TransferReceipt(from: 1, to: 2, term: 3, pauseMs: 1.5))),
                #"{"response":{"_1":{"transfer":{"_0":{"from":1,"pause_ms":1.5,"term":3,"to":2}}},"id":7}}"#
            ),
            (
                .response(
                    id: 7, .membership(MembershipReceipt(index: 9, voters: [1, 2], learners: [], isFinal: true))),
                #"{"response":{"_1":{"membership":{"_0":{"final":true,"index":9,"learners":[],"voters":[1,2]}}},"id":7}}"#
            ),
        ] as [(ClusterMessage, String)])
    func messages(message: ClusterMessage, json: String) throws {
        #expect(try JSONDocument.decode(ClusterMessage.self, from: Array(json.utf8)) == message)
        // Behind the frame's kind and its marker.
        #expect(String(decoding: message.frame().dropFirst(2), as: UTF8.self) == json)
    }
}
