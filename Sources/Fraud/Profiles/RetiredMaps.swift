package import Basics

// The state's format has fields for bounded maps that are retired: their content is in the records. Such a map is
// encoded as two generations, each a count and its entries.

private let generationsPerMap = 2

extension ByteWriter {
    package mutating func writeRetiredMaps(_ count: Int) {
        for _ in 0..<generationsPerMap * count { write(UInt32(0)) }
    }
}

extension ByteReader {
    /// Reads maps that must be empty.
    package mutating func readRetiredMaps(_ count: Int) throws(MalformedBytes) {
        for _ in 0..<generationsPerMap * count where try read(UInt32.self) != 0 {
            throw MalformedBytes(offset: offset, reason: "entries in a retired map")
        }
    }

    package mutating func skipRetiredMap<Value: ByteCodable>(keyBytes: Int, of type: Value.Type) throws(MalformedBytes)
    {
        for _ in 0..<generationsPerMap {
            for _ in 0..<(try readCount(elementsOfAtLeast: keyBytes)) {
                _ = try take(keyBytes)
                _ = try Value(from: &self)
            }
        }
    }
}
