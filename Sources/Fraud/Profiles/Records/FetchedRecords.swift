import RecordStore

/// Records as one view of the store has them, decoded ahead of their use. They never change, so any thread may make
/// them.
public struct FetchedRecords: Sendable {
    private let stored: StoredRecords
    /// A key that was looked up in vain has an empty record here.
    private let layer = RecordLayer()

    init(_ keys: [RecordKey], from stored: StoredRecords) {
        self.stored = stored
        var unread: [Arena.Box<CachedRecord>] = []
        for key in keys where stored.mayHave(key) && layer[key] == nil {
            unread.append(layer.add(CachedRecord(key: key)))
        }
        layer.read(unread, from: stored)
    }

    /// Returns nil for another view of the store, because a write in between may have changed any record.
    func layer(of current: StoredRecords) -> RecordLayer? { current === stored ? layer : nil }
}
