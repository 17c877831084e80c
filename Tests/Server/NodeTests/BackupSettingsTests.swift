import Ledger
import Node
import Testing

@Suite struct `The schedule of backups` {
    private let minute: Int64 = 60_000_000
    private let midnight: Int64 = 20_000 * 86_400_000_000

    private func position(chain: UInt64, last: UInt64) -> BackupNote {
        .shipped(ChainPosition(chain: chain, keyID: 1, first: 1, last: last, hash: "", timeMicroseconds: 0))
    }

    @Test func `goes on after a clock that was three days ahead, and does each job once`() throws {
        let yaml = leastConfiguration + "backup: { target: /mnt/b, key: k, scratch_postgres: dbname=s }"
        let settings = try #require(try NodeConfiguration(file: "node.yaml", yaml: yaml).backup)
        let logTime = midnight + 3 * 1_440 * minute
        var progress = BackupProgress()
        progress.apply(position(chain: 1, last: 2), timeMicroseconds: midnight)
        for job in [BackupProgress.Job.full, .test] {
            progress.apply(.succeeded(job, chain: 1, index: 3), timeMicroseconds: logTime)
            #expect(settings.isDue(job, progress, nowMicroseconds: midnight))
            progress.apply(
                .completed(job, chain: 1, index: 4, clockMicroseconds: midnight, lacksWitness: job == .full),
                timeMicroseconds: logTime)
            #expect(!settings.isDue(job, progress, nowMicroseconds: midnight + minute))
            #expect(settings.isDue(job, progress, nowMicroseconds: midnight + 1_440 * minute))
        }
        #expect(progress.unconfirmedSinceMicroseconds == midnight)
        progress.apply(
            .completed(.full, chain: 1, index: 5, clockMicroseconds: midnight, lacksWitness: false), timeMicroseconds: 0
        )
        #expect(progress.unconfirmedSinceMicroseconds == nil)
    }

    @Test func `has a full one each hour, on request and after a gap, and a test each night`() throws {
        let yaml = leastConfiguration + "backup: { target: /mnt/b, key: k, scratch_postgres: dbname=s }"
        let settings = try #require(try NodeConfiguration(file: "node.yaml", yaml: yaml).backup)
        var progress = BackupProgress()
        func due(after note: BackupNote? = nil, at minutes: Int64) -> [BackupProgress.Job] {
            let now = midnight + minutes * minute
            if let note { progress.apply(note, timeMicroseconds: now) }
            return [.full, .test].filter { settings.isDue($0, progress, nowMicroseconds: now) }
        }
        #expect(due(at: 0) == [])
        #expect(due(after: position(chain: 1, last: 2), at: 0) == [.full])
        #expect(due(after: .succeeded(.full, chain: 1, index: 3), at: 0) == [.test])
        #expect(due(after: .succeeded(.test, chain: 1, index: 5), at: 59) == [])
        #expect(due(at: 60) == [.full])
        #expect(due(after: .succeeded(.full, chain: 1, index: 7), at: 179) == [])
        #expect(due(at: 180) == [.test])
        #expect(due(after: .wanted(index: 8), at: 181) == [.full, .test])
        #expect(due(after: .succeeded(.full, chain: 1, index: 9), at: 182) == [.test])
        #expect(due(after: position(chain: 2, last: 20), at: 183) == [.full])
        // A note of a former leader.
        #expect(due(after: position(chain: 1, last: 30), at: 183) == [.full])
    }
}
