package import Basics

// The state's format has places for bounded maps, whose content is in the records today. A map is two generations, each a
// count and its entries.

extension ByteWriter {
    package mutating func writeRetiredMaps(_ count: Int) {
        for _ in 0..<2 * count { write(UInt32(0)) }
    }
}

extension ByteReader {
    /// Reads maps that must be empty.
    package mutating func readRetiredMaps(_ count: Int) throws(MalformedBytes) {
        for _ in 0..<2 * count where try read(UInt32.self) != 0 {
            throw MalformedBytes(offset: offset, reason: "entries in a retired map")
        }
    }

    package mutating func skipRetiredMap<Value: ByteCodable>(keyBytes: Int, of type: Value.Type) throws(MalformedBytes)
    {
        for _ in 0..<2 {
            for _ in 0..<(try readCount(elementsOfAtLeast: keyBytes)) {
                _ = try take(keyBytes)
                _ = try Value(from: &self)
            }
        }
    }
}
