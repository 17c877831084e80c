import Basics
import Synchronization

/// The records of one shard that have changed in memory and are not in the store yet, encoded and in the order of their keys.
package struct ShardChanges: Sendable {
    let all: [RecordChange]
    private let bytes: [UInt8]

    package init(_ changes: [RecordChange], bytes: [UInt8]) {
        all = changes
        self.bytes = bytes
    }

    /// Shows no bytes for a removal.
    func withBytes<Result>(of change: RecordChange, _ body: (UnsafeRawBufferPointer) throws -> Result) rethrows
        -> Result
    {
        try bytes.withUnsafeBytes { try body(UnsafeRawBufferPointer(rebasing: $0[change.bytes])) }
    }

    /// The changes from this key on.
    func from(_ key: RecordKey) -> ArraySlice<RecordChange> { all[all.countOfFirst { $0.key < key }...] }
}

package struct RecordChange: Sendable {
    let key: RecordKey
    /// Where its record is in the `ShardChanges`.
    let bytes: Range<Int>
    /// The log's time of the change; zero if it is unknown.
    let changedAt: Int64
    /// The checksum of the stored record. Nil if that was still being written when this one replaced it.
    let stored: RecordChecksum?
    /// The journal must not name the key: see `ErasedReferences`.
    let isErased: Bool

    package init(key: RecordKey, bytes: Range<Int>, changedAt: Int64, stored: RecordChecksum?, isErased: Bool) {
        self.key = key
        self.bytes = bytes
        self.changedAt = changedAt
        self.stored = stored
        self.isErased = isErased
    }
}

/// `ShardChanges` that are encoded when they are first needed, by the thread that needs them. From then on the layers in
/// memory may end.
final class LazyShardChanges: Sendable {
    private enum State {
        case waiting(@Sendable () -> ShardChanges)
        case encoded(ShardChanges)
    }

    private let state: Mutex<State>

    init(_ encode: @escaping @Sendable () -> ShardChanges) { state = Mutex(.waiting(encode)) }

    var value: ShardChanges {
        state.withLock { state in
            switch state {
            case .encoded(let changes): return changes
            case .waiting(let encode):
                let changes = encode()
                state = .encoded(changes)
                return changes
            }
        }
    }
}
