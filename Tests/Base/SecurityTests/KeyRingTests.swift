import Basics
import Security
import Testing

@Suite struct `A ring of keys` {
    private let first = SealingKey(bytes: Array(0..<32))

    private func ring() throws -> (ring: KeyRing, new: KeyID) {
        var ring = KeyRing(first)
        let new = ring.addKey()
        return (ring, try #require(new))
    }

    @Test func `keeps the searchable hashes when the first key has left its file`() throws {
        var (ring, new) = try ring()
        ring.remove(first.keyID)
        let read = try KeyRing(ring.fileText, path: "keys")
        #expect(read.keyIDs == [new])
        #expect(!ring.fileText.contains("000102030405"))
        #expect(BlindIndex(read).index("ada", in: .user) == BlindIndex(key: first).index("ada", in: .user))
    }

    @Test func `reads back as written, in any order and with any line ends, and survives any damage`() throws {
        var random = SeededRandom(seed: 1)
        for _ in 0..<200 {
            var ring = KeyRing(first)
            for _ in 0..<random.next(below: 4) { _ = ring.addKey() }
            var lines = ring.fileText.split(separator: "\n")
            lines.insert(lines.removeFirst(), at: random.next(below: lines.count + 1))
            let text = lines.joined(separator: ["\n", "\r\n", "\n\n# a note\n\t"][random.next(below: 3)])
            let read = try KeyRing(text, path: "keys")
            #expect(read.keyIDs == ring.keyIDs && read.indexKeyID == ring.indexKeyID)

            var damaged = Array(ring.fileText.utf8)
            damaged.remove(at: 6 + random.next(below: 64))
            #expect(
                throws: SecurityError.keyFile(path: "keys", reason: "must have index or seal and 64 digits in line 1")
            ) {
                try KeyRing(String(decoding: damaged, as: UTF8.self), path: "keys")
            }
        }
    }

    @Test func `reseals to the same bytes on every node, which the old key does not open`() throws {
        let (ring, new) = try ring()
        let sealed = (0..<20).map { Sealer(ring).seal([$0, 1, 2], associatedData: [$0]) }
        var newOnly = ring
        newOnly.remove(first.keyID)
        var nonces: Set<ArraySlice<UInt8>> = []
        for (number, record) in zip(UInt8(0)..., sealed) {
            let resealed = try Sealer(ring).resealed(record, associatedData: [number], with: new)
            #expect(try Sealer(ring).resealed(record, associatedData: [number], with: new) == resealed)
            #expect(try Sealer(ring).resealed(resealed, associatedData: [number], with: new) == resealed)
            #expect(try Sealer(newOnly).open(resealed, associatedData: [number]) == [number, 1, 2])
            #expect(throws: SecurityError.wrongKey(record: new, loaded: first.keyID)) {
                try Sealer(key: first).open(resealed, associatedData: [number])
            }
            #expect(nonces.insert(resealed[5..<29]).inserted)
        }
    }

    @Test func `is taken by a running sealer only with its index key and the key that seals`() throws {
        var (ring, new) = try ring()
        let sealer = Sealer(key: first)
        let old = sealer.seal([1], associatedData: [])
        #expect(throws: SecurityError.missingKey(new)) { try sealer.activate(new) }
        let foreign = KeyRing(SealingKey(bytes: Array(1..<33)))
        #expect(throws: SecurityError.wrongIndexKey(found: foreign.indexKeyID, expected: ring.indexKeyID)) {
            try sealer.adopt(foreign)
        }
        try sealer.adopt(ring)
        ring.remove(first.keyID)
        #expect(throws: SecurityError.missingKey(first.keyID)) { try sealer.adopt(ring) }

        try sealer.activate(new)
        #expect(KeyID(ofSealed: sealer.seal([1], associatedData: [])) == new)
        #expect(try sealer.open(old, associatedData: []) == [1])
        try sealer.adopt(ring)
        #expect(throws: SecurityError.wrongKey(record: first.keyID, loaded: new)) {
            try sealer.open(old, associatedData: [])
        }
    }
}
