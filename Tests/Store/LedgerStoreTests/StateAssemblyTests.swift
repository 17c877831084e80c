import Basics
import Detection
import Ledger
import LedgerStore
import Raft
import Testing

import class Security.Sealer

/// Records travel between two stores on disk, in pieces of a few records and through tiny caches.
@Suite struct StateAssemblyTests {
    private let folder: SnapshotDirectory
    private let storage: StateStorage

    init() throws {
        folder = try SnapshotDirectory()
        storage = StateStorage(directory: folder.path, configuration: LedgerConfiguration(), cacheBytes: 200_000)
    }

    /// In eight shards.
    private func key(_ number: Int) -> RecordKey { RecordKey(.key, UInt64(number % 8), UInt64(number)) }

    private func set(_ numbers: some Sequence<Int>, to bytes: [UInt8], in state: inout LedgerState) throws {
        for number in numbers { state.records[bytes: key(number)] = bytes }
        try state.records.flush()
        let later = Command.transactions(timeMicroseconds: state.timeMicroseconds + 1_000_000, groups: [])
        try state.apply(later, at: state.applied.next, sealer: Sealer(key: testKey))
    }

    private func stateWith800Records() throws -> LedgerState {
        var state = TestHistory().state
        state.records = Records(in: storage.makeRecordStorage())
        try set([], to: [], in: &state)
        try set(0..<800, to: [1], in: &state)
        return state
    }

    /// Also returns the number of records and removals that were sent.
    private func copy(
        _ state: LedgerState, onto start: Records? = nil, servedBy server: LedgerState? = nil
    ) throws -> (state: LedgerState, sent: Int) {
        let source = RecordSource(server ?? state, pieceBytes: 200)
        let head = try LedgerState.Head(decoding: state.encodeHead()[...], configuration: storage.configuration)
        var assembly = StateAssembly(head, from: start ?? Records(in: storage.makeRecordStorage()))
        var sent = 0
        try assembly.fetch(progress: { _ in }) { request in
            {
                let bytes = try source.answer(RecordRequest(decoding: request.encoded)).encoded
                #expect(bytes.count < 260)
                let piece = try bytes.withUnsafeBytes { bytes -> [UInt8]? in
                    var reader = ByteReader(bytes)
                    return try reader.readOptional()
                }
                sent += try RecordPiece.keys(of: piece ?? []).count
                return try RecordAnswer(decoding: bytes)
            }
        }
        let copy = try assembly.finish()
        #expect(copy.encode() == state.encode())
        return (copy, sent)
    }

    @Test func `a node gets only what has changed, and a whole shard after an erasure`() throws {
        var state = try stateWith800Records()
        var own = try copy(state)
        #expect(own.sent == 800)
        try set(700..<900, to: [2], in: &state)
        try set(0..<8, to: [], in: &state)
        own = try copy(state, onto: own.state.records)
        #expect(own.sent == 208)

        state.records.recordErasure(of: key(8))
        try set([8, 400, 896], to: [], in: &state)
        own = try copy(state, onto: own.state.records)
        #expect(own.sent == 109)
        #expect(try copy(state, onto: own.state.records).sent == 0)
    }

    @Test func `an erased reference costs the references of its range`() throws {
        var state = try stateWith800Records()
        let references = (1...UInt64(3_000)).map { RecordKey(.key, ($0 % 3 + 1) << 48 | $0 << 20, 1) }
        for key in references { state.records[bytes: key] = [1] }
        try set([], to: [], in: &state)
        let own = try copy(state).state.records
        state.records.eraseReference(references[0])
        try set([], to: [], in: &state)
        let neighbours = references.count { ErasedReferences(around: $0) == ErasedReferences(around: references[0]) }
        #expect(neighbours > 1)
        #expect(try copy(state, onto: own).sent == neighbours)
    }

    @Test func `a shard that differs after its changes is fetched whole`() throws {
        var state = try stateWith800Records()
        var own = try copy(state).state.records
        own[bytes: key(8)] = [9]
        own[bytes: key(8_000)] = [9]
        try set([0, 1], to: [2], in: &state)
        #expect(try copy(state, onto: own).sent == 102)
    }

    @Test func `a copy knows the changes after its own time, and claims none from before`() throws {
        var state = try stateWith800Records()
        let oldest = try copy(state).state
        try set([1], to: [2], in: &state)
        var second = try copy(state).state
        try set([], to: [], in: &second)
        let third = try copy(second, onto: oldest.records)
        #expect(third.sent == 100)
        try set([2], to: [2], in: &second)
        #expect(try copy(second, onto: third.state.records).sent == 1)
    }

    @Test func `records of another state are refused`() throws {
        let state = try stateWith800Records()
        var other = state
        other.records[bytes: key(0)] = [2]
        #expect(throws: FileError.damaged(path: "the snapshot", reason: "shard 0 does not fit its digest")) {
            try copy(state, servedBy: other)
        }
    }

    @Test func `a piece that is cut or altered never has the same digests`() throws {
        var piece: [UInt8] = []
        try RecordSource(stateWith800Records()).forEachPiece(ofKeys: (0..<5).map(key)) { piece = $0 }
        func summaries(_ piece: [UInt8]) throws -> [ShardSummary] {
            var tally = RecordTally()
            try tally.add(piece, isBase: true)
            return tally.summaries
        }
        let sound = try summaries(piece)
        for offset in piece.indices {
            #expect((try? summaries(Array(piece[..<offset]))) != sound)
            for bit in 0..<8 {
                var altered = piece
                altered[offset] ^= 1 << bit
                #expect((try? summaries(altered)) != sound)
            }
        }
    }
}
