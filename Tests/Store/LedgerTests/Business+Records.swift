import Basics
import Detection
import Ledger
import Security
import Testing

extension Business {
    func key(ofUser name: String) -> UInt64 { ledger.blindIndex.index(name, in: .user) }

    func erase(_ name: String) throws {
        let request = leader.privacy.erasureCount + 1
        try change(PrivacyChange.erase(request: request, userKeys: [key(ofUser: name)], payments: 1, unread: []))
    }

    /// What a pass over all shards finds: for the erasures that wait, or else for all that expires.
    ///
    /// - Parameter stored: the payments that the database has.
    func search(keeping stored: Set<TransactionID> = []) throws -> RecordSweep {
        let erasures = Array(leader.privacy.unswept)
        var sweep = RecordSweep(of: leader, erasures: erasures)
        sweep.finishedErasures = erasures.last?.number ?? 0
        for shard in 0..<RecordKey.shardCount {
            let search = SweepSearch(shard: shard, of: leader, erasures: erasures)
            var next: RecordKey?
            repeat {
                let step = try search.step(from: next, limit: 3)
                sweep.trimmed += step.sweep(keeping: stored).trimmed
                sweep.deleted += step.sweep(keeping: stored).deleted
                next = step.next
            } while next != nil
        }
        return sweep
    }

    func sweep(keeping stored: Set<TransactionID> = []) throws { try change(search(keeping: stored)) }

    /// The follower's number of records of each of these kinds.
    func recordCounts(_ kinds: RecordKey.Kind...) throws -> [Int] {
        var counts: [RecordKey.Kind: Int] = [:]
        for shard in 0..<RecordKey.shardCount {
            try follower.records[shard: shard].scan { key, _ in
                counts[key.kind, default: 0] += 1
                return true
            }
        }
        return kinds.map { counts[$0] ?? 0 }
    }
}
