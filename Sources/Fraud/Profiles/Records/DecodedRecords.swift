import Basics
import RecordStore
import Synchronization

/// Decodes single `StoredRecords` for readers that may change nothing. All threads share what was read lately.
final class DecodedRecords: Sendable {
    /// `recent` is dropped when it exceeds a sixteenth of the record cache, or 8 MiB if that is less.
    private static let cacheDivisor = 16
    private static let maximumBytes = 8 << 20

    let stored: StoredRecords
    /// The records that were read lately, with an empty one for each absent key. They never change, so only the layer's
    /// index needs the lock.
    private let recent = Mutex<RecordLayer?>(nil)

    init(_ stored: StoredRecords) { self.stored = stored }

    func read<Part>(_ key: RecordKey, _ part: (StateRecord) -> Part) -> Part {
        guard stored.mayHave(key) else { return part(StateRecord()) }
        let known = recent.withLock { layer in layer?[key].map { (layer: layer, record: $0.value.record) } }
        let found = known ?? fetch(key)
        return withExtendedLifetime(found.layer) { part(found.record) }
    }

    private func fetch(_ key: RecordKey) -> (layer: RecordLayer?, record: StateRecord) {
        // The lock is not held while the disk is read.
        var bytes: [UInt8] = []
        stored.read([key]) { bytes = Array($1) }
        let limit = min((stored.storage?.cacheSize.bytes ?? 0) / Self.cacheDivisor, Self.maximumBytes)
        do {
            return try recent.withLock { [bytes] recent in
                let layer = recent.flatMap { $0.size.bytes > limit ? nil : $0 } ?? RecordLayer()
                recent = layer
                if let known = layer[key] { return (layer, known.value.record) }
                var cached = CachedRecord(key: key)
                cached.record = try bytes.withUnsafeBytes { try StateRecord(decoding: $0, in: &layer.arena) }
                return (layer, layer.add(cached).value.record)
            }
        } catch {
            stored.storage?.fail(error)
            return (nil, StateRecord())
        }
    }
}
