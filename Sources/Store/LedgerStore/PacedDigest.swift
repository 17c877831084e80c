package import Basics
package import Security

extension Pace {
    /// The SHA-256 of a state's head, which is the whole state in formats before 5.
    package func digest(of bytes: ArraySlice<UInt8>) -> SHA256Digest {
        let pieceBytes = 256 << 10
        let hash = SHA256Stream()
        for start in stride(from: bytes.startIndex, to: bytes.endIndex, by: pieceBytes) {
            bytes[start...].prefix(pieceBytes).withUnsafeBytes { hash.update($0) }
            spend(pieceBytes)
        }
        return hash.finish()
    }
}
