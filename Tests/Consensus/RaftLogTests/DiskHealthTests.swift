import Raft
import RaftLog
import TestSupport
import Testing

@Suite("The health of a log's disk")
struct DiskHealthTests {
    @Test("The age of a waiting write is reported until the write is durable")
    func stalled() async throws {
        let disk = GatedDisk()
        let bench = try TestLog(try TestDirectory(), calls: disk.calls)
        bench.write([entry(1)])
        #expect(bench.log.oldestPendingMilliseconds == nil)
        #expect(bench.log.health(stallMilliseconds: 0) == .healthy)
        disk.hold()
        bench.begin([entry(2)])
        try await eventually { (bench.log.oldestPendingMilliseconds ?? 0) >= 40 }
        #expect(bench.log.health(stallMilliseconds: 30) == .stalled)
        #expect(bench.log.health(stallMilliseconds: .max) == .healthy)
        disk.waitForSync()
        bench.beginReset(to: 9, term: 1)
        // The older one counts.
        #expect((bench.log.oldestPendingMilliseconds ?? 0) >= 40)
        disk.release()
        bench.wait()
        #expect(bench.log.oldestPendingMilliseconds == nil)
        #expect(bench.log.health(stallMilliseconds: 0) == .healthy)
    }

    @Test("A lack of space for another segment is reported ahead; writes wait, and nothing is lost")
    func full() async throws {
        let disk = FailingDisk()
        let directory = try TestDirectory()
        let bench = try TestLog(directory, segmentRetryMilliseconds: 5, calls: disk.calls)
        bench.write([entry(1, bytes: 2000)])
        try await eventually { bench.log.diskBytes == 2 * 8192 }
        disk.begin(.noSpace)
        #expect(bench.log.health(stallMilliseconds: .max) == .healthy)
        // The log takes the prepared segment; the one after it can't be made.
        bench.write([entry(2, bytes: 3000)])
        try await eventually { bench.log.health(stallMilliseconds: .max) == .full }
        // Records that fit are still written.
        bench.write(hardState: HardState(term: Term(5)))
        bench.begin([entry(3, bytes: 3000)])
        try await eventually { (bench.log.oldestPendingMilliseconds ?? 0) > 30 }
        #expect(bench.reports.durable == PersistTicket(3))
        #expect(bench.reports.failures.isEmpty)
        // The file of a failed attempt is removed; the next attempt may have begun.
        try await eventually { try directory.names().allSatisfy { !$0.hasSuffix(".new") } }
        disk.begin(.none)
        bench.wait()
        #expect(bench.reports.durable == PersistTicket(4))
        try await eventually { bench.log.health(stallMilliseconds: .max) == .healthy }
        bench.log.close()
        let found = try TestLog(directory).entries()
        #expect(found == [entry(1, bytes: 2000), entry(2, bytes: 3000), entry(3, bytes: 3000)])
    }

    @Test("Space that a compaction frees is used at once")
    func spaceGivenBack() async throws {
        let disk = FailingDisk()
        let bench = try TestLog(try TestDirectory(), segmentRetryMilliseconds: 600_000, calls: disk.calls)
        bench.write([entry(1, bytes: 3000)])
        try await eventually { bench.log.diskBytes == 2 * 8192 }
        disk.begin(.noSpace)
        bench.write([entry(2, bytes: 3000)])
        try await eventually { bench.log.health(stallMilliseconds: .max) == .full }
        disk.begin(.none)
        bench.log.compact(through: LogIndex(1))
        try await eventually { bench.log.health(stallMilliseconds: .max) == .healthy }
    }

    @Test("A record longer than a segment waits for its space too")
    func longRecord() async throws {
        let disk = FailingDisk()
        let directory = try TestDirectory()
        let bench = try TestLog(directory, segmentRetryMilliseconds: 5, calls: disk.calls)
        bench.write([entry(1)])
        try await eventually { bench.log.diskBytes == 2 * 8192 }
        disk.begin(.noSpace)
        bench.begin([entry(2, bytes: 100_000)])
        try await eventually { bench.log.health(stallMilliseconds: .max) == .full }
        disk.begin(.none)
        bench.wait()
        try await eventually { bench.log.health(stallMilliseconds: .max) == .healthy }
        bench.log.close()
        let found = try TestLog(directory).entries()
        #expect(found == [entry(1), entry(2, bytes: 100_000)])
    }

    @Test("A log that is closed while it waits for space reports a failure")
    func closedWhileFull() async throws {
        let disk = FailingDisk()
        let directory = try TestDirectory()
        let bench = try TestLog(directory, segmentRetryMilliseconds: 5, calls: disk.calls)
        bench.write([entry(1, bytes: 3000)])
        try await eventually { bench.log.diskBytes == 2 * 8192 }
        disk.begin(.noSpace)
        bench.write([entry(2, bytes: 3000)])
        bench.begin([entry(3, bytes: 3000)])
        try await eventually { bench.log.health(stallMilliseconds: .max) == .full }
        bench.log.close()
        #expect(bench.reports.durable == PersistTicket(2))
        guard case .system("fallocate", _, _) = bench.reports.failures.first else {
            Issue.record("not told: \(bench.reports.failures)")
            return
        }
        disk.begin(.none)
        let found = try TestLog(directory).entries()
        #expect(found == [entry(1, bytes: 3000), entry(2, bytes: 3000)])
    }
}
