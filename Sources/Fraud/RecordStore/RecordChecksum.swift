import CXXHash
import Events

/// What a record adds to the summary of its shard.
package struct RecordChecksum: BitwiseCopyable, Sendable, Equatable {
    package private(set) var hash: UInt64 = 0
    /// Zero if there is no record.
    private(set) var byteCount: UInt32 = 0

    package init() {}

    package init(_ key: RecordKey, _ bytes: UnsafeRawBufferPointer) {
        guard !bytes.isEmpty else { return }
        let content = XXH3_64bits(bytes.baseAddress, bytes.count) &+ UInt64(key.kind.rawValue)
        hash = Mathematics.mixed(Mathematics.mixed(Mathematics.mixed(content) ^ key.high) ^ key.low)
        byteCount = UInt32(bytes.count)
    }
}
