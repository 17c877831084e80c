import Basics
import RecordStore

/// Finds the records in which a cluster's profiles differ from wanted ones, while both go on applying payments.
///
/// The first comparison of a shard reads all its records. A later one reads only those that differed last time, and
/// those that the journal of either side has seen change since. So each pass is shorter than the one before.
package struct ProfileComparison: Sendable {
    /// Where the journals of a shard were at its last comparison.
    private struct Mark {
        let actual: (erasures: UInt32, time: Int64)
        let wanted: (erasures: UInt32, time: Int64)
        let differing: [RecordKey]
    }

    private static let keysAtOnce = 256
    /// Each pass moves the clock of the wanted profiles by a second, so that their journal separates the passes.
    private static let passMicroseconds: Int64 = 1_000_000

    private var marks = [Mark?](repeating: nil, count: RecordKey.shardCount)

    package init() {}

    /// Moves the clock that dates the changes of the wanted profiles. Call it before they apply anything, at the start
    /// and after each pass.
    package func prepare(_ wanted: inout Profiles) { wanted.records.clock += Self.passMicroseconds }

    /// Compares one shard, and blocks while it reads. Both sides must have applied the same entries.
    ///
    /// - Parameter erasedUsers: the users whose marks the wanted profiles may still have. They are removed from every
    ///   record that is compared, like its expired cells, so that nothing comes back that a sweep has removed.
    package mutating func replacements(
        inShard index: Int, of actual: Records, by wanted: inout Profiles, erasedUsers: [UInt64]
    ) throws -> [RecordReplacement] {
        let shard = actual[shard: index]
        let keys =
            try changedKeys(shard, wanted.records[shard: index])
            ?? differingKeys(shard, wanted.records[shard: index])
        var found: [RecordReplacement] = []
        for start in stride(from: 0, to: keys.count, by: Self.keysAtOnce) {
            let some = Array(keys[start...].prefix(Self.keysAtOnce))
            let expiry = wanted.expiry(erasedUsers: erasedUsers, cutoff: .min)
            wanted.records.prefetch(some)
            for key in some { wanted.trim(key, expiry) }
            for (key, old) in zip(some, try shard.read(some)) {
                if old.isEmpty { wanted.removeBareAccount(key) }
                let new = wanted.records.read(key) { $0.encoded }
                guard new != old else { continue }
                let hash = old.withUnsafeBytes { RecordChecksum(key, $0).hash }
                found.append(RecordReplacement(key: key, replacedHash: hash, bytes: new))
            }
            try wanted.records.flushIfFull()
        }
        marks[index] = Mark(
            actual: (shard.erasures, actual.clock),
            wanted: (wanted.records[shard: index].erasures, wanted.records.clock + 1), differing: found.map(\.key))
        return found
    }

    /// Returns nil at the first comparison, and if a journal can't list the changes since the last one.
    private func changedKeys(_ actual: RecordShard, _ wanted: RecordShard) throws -> [RecordKey]? {
        guard let mark = marks[actual.index],
            let ofActual = try actual.changedKeys(sinceErasures: mark.actual.erasures, at: mark.actual.time),
            let ofWanted = try wanted.changedKeys(sinceErasures: mark.wanted.erasures, at: mark.wanted.time)
        else { return nil }
        return Set(ofActual + ofWanted + mark.differing).filter { !$0.kind.isOfIndex }.sorted()
    }

    private func differingKeys(_ actual: RecordShard, _ wanted: RecordShard) throws -> [RecordKey] {
        // Equal records cancel each other out.
        var unmatched: [RecordKey: UInt64] = [:]
        for shard in [actual, wanted] {
            try shard.scan { key, bytes in
                guard !key.kind.isOfIndex else { return false }
                let hash = RecordChecksum(key, bytes).hash
                unmatched[key] = unmatched[key] == hash ? nil : hash
                return true
            }
        }
        return unmatched.keys.sorted()
    }
}

extension Profiles {
    /// Transfers to an erased customer stay stored, so a replay makes that account again. It must not come back.
    fileprivate mutating func removeBareAccount(_ key: RecordKey) {
        guard key.kind == .user, records.read(key, { $0.hasAccount && $0.user == nil && $0.cells.isEmpty }) else {
            return
        }
        records.update(key) { record, _ in record = StateRecord() }
    }
}
