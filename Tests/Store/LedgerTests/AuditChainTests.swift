import Basics
import Ledger
import LedgerFixture
import Raft
import Security
import Testing

@Suite struct `The chain of audit records` {
    private let ledger = TestLedger()

    private static func batch(_ sequence: UInt64, source: UInt64 = 1, subject: String = "ada") -> AuditBatch {
        let records = (0..<3).map { place in
            var record = AuditRecord(
                .read, timeMicroseconds: newYear + Int64(place), subject: subject, client: "::1",
                action: "GET /alerts/{id}", detail: "id=1", status: 200)
            (record.node, record.customers, record.devices, record.addresses) = (2, [7, 8], [9], [10])
            return record
        }
        return AuditBatch(id: AuditBatchID(source: source, sequence: sequence), records: records)
    }

    private func upgraded() -> LedgerState {
        var state = LedgerState(version: .initial)
        _ = state.propose(VersionChange(to: .latest), author: "ada", nowMicroseconds: newYear)
        state.confirm(at: LogIndex(1))
        return state
    }

    @Test func `takes a batch once, also at the next leader and after a checkpoint`() throws {
        var (leader, follower) = (upgraded(), upgraded())
        for batch in [Self.batch(1), Self.batch(1, source: 2), Self.batch(2)] {
            let command = try #require(leader.proposeAudit(batch, nowMicroseconds: newYear).command)
            leader.confirm(at: leader.applied.next)
            try follower.apply(.command, command.encode(), at: leader.applied, sealer: ledger.sealer)
        }
        #expect(follower.encode() == leader.encode() && follower.audit.count == 9)
        var next = try LedgerState(decoding: follower.encode()[...], configuration: follower.configuration)
        for batch in [Self.batch(1), Self.batch(2), Self.batch(1, source: 2)] {
            #expect(next.proposeAudit(batch, nowMicroseconds: newYear + 5).command == nil)
        }
        let undo = try #require(next.proposeAudit(Self.batch(3), nowMicroseconds: newYear + 5).undo)
        #expect(next.audit.count == 12)
        next.undo(undo)
        #expect(next.encode() == leader.encode())
    }

    @Test func `keeps its format`() throws {
        let batch = Self.batch(1)
        let command = Command.audit(timeMicroseconds: newYear, AuditBlock(batch, after: AuditChain()))
        #expect(try Command.decode(command.encode()) == command)
        #expect("\(SHA256Digest(of: command.encode()))".prefix(16) == "0cbd40b0706fe964")
        var writer = ByteWriter()
        batch.encode(into: &writer)
        #expect(writer.count == batch.byteCount)
    }

    /// Three blocks of three records.
    private func blocks(secondBy subject: String = "ada") -> (rows: [[UInt8]], chain: AuditChain) {
        var chain = AuditChain()
        let rows = (1...3).map { sequence in
            let block = AuditBlock(Self.batch(UInt64(sequence), subject: sequence == 2 ? subject : "ada"), after: chain)
            _ = chain.append(block)
            return block.links
        }
        return (rows, chain)
    }

    private func faults(_ rows: [[UInt8]], earliest: Int64 = newYear) -> [String] {
        var check = AuditCheck()
        for (entry, row) in rows.enumerated() {
            check.read(row, ofEntry: UInt64(entry), times: (earliest, newYear + 2))
        }
        return check.faults(against: blocks().chain)
    }

    @Test func `names what is missing, added or rewritten`() {
        let rows = blocks().rows
        let size = rows[0].count / 3
        #expect(faults(rows).isEmpty)
        #expect(faults([rows[1], rows[2]]) == ["records 1 to 3 are missing"])
        #expect(faults([rows[0], rows[1]]) == ["records 7 to 9 are missing at the end"])
        #expect(faults([]) == ["records 1 to 9 are missing at the end"])
        #expect(
            faults([rows[0], Array(rows[1][..<size] + rows[1][(2 * size)...]), rows[2]]) == ["record 5 is missing"])
        #expect(faults(rows + [rows[0]]).first == "record 1 is out of place, after record 9")
        #expect(
            faults(rows, earliest: newYear + 1).first == "the times in the row of entry 0 are not those of its records")
        let fourth = AuditBlock(Self.batch(4), after: blocks().chain).links
        #expect(faults(rows + [fourth]) == ["records 10 to 12 are not from this cluster's log"])
        // With all hashes made again.
        #expect(faults(blocks(secondBy: "eve").rows).first?.hasPrefix("record 9 has another hash") == true)
    }

    @Test func `notices a change of any byte`() {
        let rows = blocks().rows
        let size = rows[0].count / 3
        var random = SeededRandom(seed: 5)
        for row in rows.indices {
            for place in rows[row].indices {
                var changed = rows
                changed[row][place] ^= UInt8(1 + random.next() % 255)
                let found = faults(changed)
                #expect(!found.isEmpty)
                // Without its length, a record and those after it in the row can't be told apart.
                guard !(8..<12).contains(place % size) else { continue }
                #expect(found.first == "record \(3 * row + place / size + 1) is altered")
            }
        }
    }
}
