import Basics
import Foundation
import Identity
import Raft
import TestSupport
import Testing

@Suite struct IdentityFileTests {
    private let founding = founders(3)
    private var identity: NodeIdentity {
        NodeIdentity(
            clusterID: "blue",
            record: BootRecord(
                node: NodeID(number: 2, life: 0xABC), boot: 7, nonce: .max, witnesses: [NodeID(3), NodeID(1)]),
            founding: founding)
    }

    private func register() -> BootRegister {
        var register = BootRegister()
        _ = register.learn([
            identity.record, BootRecord(node: NodeID(3), boot: 1, nonce: 2, witnesses: []),
        ])
        _ = register.admit(NodeID(number: 4, life: 5))
        _ = register.admit(NodeID(number: 4, life: 6))
        return register
    }

    @Test func `an identity and a register are read back as they were written`() throws {
        let directory = try TestDirectory()
        #expect(try NodeIdentity.read(path: directory.path + "/identity") == nil)
        #expect(try BootRegister.read(path: directory.path + "/register") == nil)
        try identity.write(path: directory.path + "/identity")
        try register().write(path: directory.path + "/register")
        #expect(try NodeIdentity.read(path: directory.path + "/identity") == identity)
        #expect(try BootRegister.read(path: directory.path + "/register") == register())
        let names = try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
        #expect(names == ["identity", "register"])
    }

    /// Of a node that 0.1.0 has run.
    private static let releasedIdentity = """
        UkRCVElETjFSsJhvDgBsb2NhbC1iNzYyY2ZjOQIAAAAAAAAABgAAAAAAAADuodW1jzxYwwIAAAABAAAAAAAAAAMAAAAAAAAAsQAA\
        AAEDAAEAAAAAAAAAAS8ACQAxMjcuMC4wLjFdKxcAaHR0cHM6Ly8xMjcuMC4wLjE6MTI0NDEAAAAAAAAAAAACAAAAAAAAAAEvAAkA\
        MTI3LjAuMC4xXisXAGh0dHBzOi8vMTI3LjAuMC4xOjEyNDQyAAAAAAAAAAAAAwAAAAAAAAABLwAJADEyNy4wLjAuMV8rFwBodHRw\
        czovLzEyNy4wLjAuMToxMjQ0MwAAAAAAAAAAAAA=
        """
    private static let releasedRegister = """
        UkRCVFJFRzFjz6S9BAAAAAEAAAAAAAAABgAAAAAAAABGDAKehBcxMwIAAAACAAAAAAAAAAMAAAAAAAAAAgAAAAAAAAAGAAAAAAAA\
        AO6h1bWPPFjDAgAAAAEAAAAAAAAAAwAAAAAAAAADAAAAAAAAAAYAAAAAAAAAFlE2RaB2lu4CAAAAAQAAAAAAAAACAAAAAAAAAAQA\
        eSyLIvTcAQAAAAAAAACL2gFpLmA1VQEAAAACAAAAAAAAAAEAAAAEAHksiyL03AAAAAA=
        """

    @Test func `files have the bytes of version 0 1 0`() throws {
        let directory = try TestDirectory()
        func rewritten<Record: DurableRecord>(_ type: Record.Type, _ released: String) throws -> String? {
            let path = directory.path + "/file"
            try #require(Data(base64Encoded: released)).write(to: URL(fileURLWithPath: path))
            try #require(try Record.read(path: path)).write(path: path)
            return FileManager.default.contents(atPath: path)?.base64EncodedString()
        }
        #expect(try rewritten(NodeIdentity.self, Self.releasedIdentity) == Self.releasedIdentity)
        #expect(try rewritten(BootRegister.self, Self.releasedRegister) == Self.releasedRegister)
    }

    @Test func `messages have the bytes of version 0 1 0`() {
        func join(_ parts: [UInt8]...) -> [UInt8] { parts.flatMap { $0 } }
        func number(_ value: UInt8) -> [UInt8] { [value, 0, 0, 0, 0, 0, 0, 0] }
        let none: [UInt8] = [0, 0, 0, 0]
        let one: [UInt8] = [1, 0, 0, 0]
        let record = BootRecord(node: NodeID(2), boot: 7, nonce: 9, witnesses: [NodeID(3)])
        let stored = join(number(2), number(7), number(9), one, number(3))
        let unborn = BootMessage.ask(BootAsk(subject: .unborn(number: 2, nonce: 5), records: []))
        #expect(unborn.encode() == join([1], number(2), number(5), none))
        let claim = BootMessage.ask(BootAsk(subject: .claim(record), records: [record]))
        #expect(claim.encode() == join([2], stored, one, stored))
        let verdicts: [(BootAnswer.Verdict, kind: UInt8, bytes: [UInt8])] = [
            (.unborn, 3, []), (.exists(known: nil, isFounder: true), 4, join(number(0), [1])),
            (.exists(known: NodeID(2), isFounder: false), 4, join(number(2), [0])), (.welcome(known: nil), 5, [0]),
            (.welcome(known: record), 5, join([1], stored)), (.stale(known: record), 6, stored),
            (.otherLife(NodeID(3)), 7, number(3)),
        ]
        for (verdict, kind, bytes) in verdicts {
            let answer = BootMessage.answer(BootAnswer(nonce: 5, verdict: verdict, records: []))
            #expect(answer.encode() == join([kind], number(5), bytes, none))
        }
    }

    @Test func `every cut and every flipped byte is damage`() throws {
        let directory = try TestDirectory()
        let path = directory.path + "/identity"
        try identity.write(path: path)
        let whole = try #require(FileManager.default.contents(atPath: path))
        for offset in whole.indices {
            try whole[..<offset].write(to: URL(fileURLWithPath: path))
            #expect(throws: FileError.self) { try NodeIdentity.read(path: path) }
            var flipped = whole
            flipped[offset] ^= 0x20
            try flipped.write(to: URL(fileURLWithPath: path))
            #expect(throws: FileError.self) { try NodeIdentity.read(path: path) }
        }
    }

    @Test func `messages are decoded as they were sent; cut and changed ones do no harm`() throws {
        let record = identity.record
        let records = register().all
        var messages = [
            BootMessage.ask(BootAsk(subject: .unborn(number: 2, nonce: 5), records: records)),
            .ask(BootAsk(subject: .claim(record), records: [])),
        ]
        let verdicts: [BootAnswer.Verdict] = [
            .unborn, .exists(known: nil, isFounder: true), .exists(known: NodeID(number: 2, life: 9), isFounder: false),
            .welcome(known: nil), .welcome(known: record), .stale(known: record),
            .otherLife(NodeID(number: 2, life: 1)),
        ]
        messages += verdicts.map { .answer(BootAnswer(nonce: 77, verdict: $0, records: records)) }
        var random = SystemRandomNumberGenerator()
        for message in messages {
            let bytes = message.encode()
            #expect(try bytes.withUnsafeBytes { try BootMessage.decode($0) } == message)
            for length in 0..<bytes.count {
                #expect(throws: (any Error).self) {
                    try Array(bytes[..<length]).withUnsafeBytes { try BootMessage.decode($0) }
                }
                var changed = bytes
                changed[length] = .random(in: 0...255, using: &random)
                _ = changed.withUnsafeBytes { try? BootMessage.decode($0) }
            }
            #expect(throws: (any Error).self) { try (bytes + [0]).withUnsafeBytes { try BootMessage.decode($0) } }
        }
    }
}

@Suite struct BootRegisterTests {
    private struct Answer: Equatable {
        var verdict: BootAnswer.Verdict
        var didChange: Bool
    }

    /// A register that `#expect` can change.
    private final class Witness {
        var register = BootRegister()

        func answer(_ boot: UInt64, nonce: UInt64, life: UInt64 = 0, isUnborn: Bool = false) -> Answer {
            let claim = BootRecord(node: NodeID(number: 2, life: life), boot: boot, nonce: nonce, witnesses: [])
            let (answer, didChange) = register.answer(
                BootAsk(subject: .claim(claim), records: []), as: isUnborn ? .unborn : .member(founders(3)))
            return Answer(verdict: answer.verdict, didChange: didChange)
        }

        func admit(_ node: NodeID) -> Bool { register.admit(node) }
        func learn(_ records: [BootRecord]) -> Bool { register.learn(records) }
    }

    private let witness = Witness()

    @Test func `a claim is welcome when it is newer or the same, and stale when it is older or another's`() throws {
        #expect(witness.answer(5, nonce: 1) == Answer(verdict: .welcome(known: nil), didChange: true))
        let known = try #require(witness.register.record(of: NodeID(2)))
        #expect(witness.answer(5, nonce: 1) == Answer(verdict: .welcome(known: known), didChange: false))
        #expect(witness.answer(5, nonce: 2) == Answer(verdict: .stale(known: known), didChange: false))
        #expect(witness.answer(4, nonce: 9) == Answer(verdict: .stale(known: known), didChange: false))
        #expect(witness.answer(9, nonce: 2) == Answer(verdict: .welcome(known: known), didChange: true))
        #expect(witness.register.record(of: NodeID(2))?.boot == 9)
    }

    @Test func `a replaced life learns of the new one, and a newer one is accepted`() {
        let (first, second) = (NodeID(number: 2, life: 8), NodeID(number: 2, life: 9))
        #expect(witness.admit(first))
        #expect(!witness.admit(first))
        #expect(witness.answer(5, nonce: 1).verdict == .otherLife(first))
        #expect(witness.answer(1, nonce: 1, life: 9).verdict == .welcome(known: nil))
        #expect(witness.admit(second))
        #expect(witness.answer(5, nonce: 1, life: 8).verdict == .otherLife(second))
        #expect(!witness.admit(first))
        #expect(witness.register.newestLife(ofNumber: 2) == second)
    }

    @Test func `an empty directory confirms nothing, but remembers claims`() {
        #expect(witness.answer(5, nonce: 1, isUnborn: true) == Answer(verdict: .unborn, didChange: true))
        #expect(witness.register.record(of: NodeID(2))?.boot == 5)
    }

    @Test func `records of others are learned, and never replace newer ones`() {
        func record(_ boot: UInt64) -> BootRecord {
            BootRecord(node: NodeID(3), boot: boot, nonce: boot, witnesses: [])
        }
        #expect(witness.learn([record(4)]))
        #expect(!witness.learn([record(3), record(4)]))
        let ask = BootAsk(subject: .unborn(number: 1, nonce: 0), records: [record(6)])
        let didChange = witness.register.answer(ask, as: .unborn).didChange
        #expect(didChange)
        #expect(witness.register.record(of: NodeID(3))?.boot == 6)
    }

    @Test func `it has a bound`() {
        for life in UInt64(1)...3000 {
            let node = NodeID(number: 2, life: life)
            _ = witness.learn([BootRecord(node: node, boot: 1, nonce: 1, witnesses: [])])
            _ = witness.admit(node)
        }
        #expect(witness.register.all.count <= 1024)
        #expect(witness.register.newestLife(ofNumber: 2) == NodeID(number: 2, life: 3000))
        #expect(witness.register.record(of: NodeID(number: 2, life: 3000)) != nil)
    }
}
