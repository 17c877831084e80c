import Basics
import Foundation
import Raft
import RaftLog
import TestSupport
import Testing

@Suite("The log's format follows the cluster's version")
struct UpgradeTests {
    private let old = UInt8(ClusterVersion.previous.version(of: .log))
    private let new = UInt8(ClusterVersion.latest.version(of: .log))

    /// The format of each segment that was begun.
    private func formats(_ directory: TestDirectory) throws -> [UInt8] {
        try directory.names().filter { $0.hasSuffix(".segment") }.compactMap { name in
            let format = FileManager.default.contents(atPath: "\(directory.path)/\(name)")![8]
            return format == 0 ? nil : format
        }
    }

    @Test("An upgrade goes on in a new segment at once, and keeps every entry")
    func upgrade() async throws {
        let directory = try TestDirectory()
        let bench = try TestLog(directory)
        bench.write(entries(1...3), hardState: HardState(term: Term(4), vote: NodeID(2)))
        #expect(try formats(directory) == [old])
        bench.log.upgrade(to: .latest)
        try await eventually { try formats(directory) == [old, new] }
        // Repeated, or to an earlier version, it changes nothing.
        bench.log.upgrade(to: .latest)
        bench.log.upgrade(to: .previous)
        bench.write(entries(4...5))
        #expect(try formats(directory) == [old, new])
        #expect(try bench.entries() == entries(1...5))
        bench.log.close()

        let reopened = try TestLog(directory)
        #expect(try reopened.entries() == entries(1...5))
        #expect(reopened.recovered.hardState == HardState(term: Term(4), vote: NodeID(2)))
        #expect(reopened.log.isNewer(than: .previous) && !reopened.log.isNewer(than: .latest))
        // Later segments keep the format.
        reopened.write(entries(6...9, bytes: 3000))
        #expect(try Set(formats(directory).dropFirst()) == [new])
    }

    @Test("A segment that is begun on request lets all entries before it go")
    func segmentOnRequest() throws {
        let directory = try TestDirectory()
        let bench = try TestLog(directory)
        bench.write(entries(1...3))
        bench.log.compact(through: LogIndex(3))
        #expect(bench.log.firstIndex == LogIndex(1))
        bench.log.beginSegment()
        bench.write(entries(4...5))
        bench.log.compact(through: LogIndex(3))
        bench.log.close()
        #expect(try formats(directory) == [old])
        #expect(try TestLog(directory).entries() == entries(4...5))
    }

    @Test("Entries that replace others while the format changes are the ones that stay")
    func replacedMeanwhile() throws {
        for _ in 0..<20 {
            let directory = try TestDirectory()
            let bench = try TestLog(directory)
            bench.begin(entries(1...6))
            bench.log.upgrade(to: .latest)
            bench.begin(entries(3...4, term: 2))
            bench.wait()
            let kept = entries(1...2) + entries(3...4, term: 2)
            #expect(try bench.entries() == kept)
            bench.log.close()
            #expect(try TestLog(directory).entries() == kept)
        }
    }

    @Test("Without space for another segment, the old format stays until there is some")
    func fullDisk() async throws {
        let disk = FailingDisk()
        let directory = try TestDirectory()
        let bench = try TestLog(directory, segmentRetryMilliseconds: 5, calls: disk.calls)
        bench.write([entry(1, bytes: 2000)])
        try await eventually { bench.log.diskBytes == 2 * 8192 }
        disk.begin(.noSpace)
        bench.write([entry(2, bytes: 3000)])
        try await eventually { bench.log.health(stallMilliseconds: .max) == .full }
        bench.log.upgrade(to: .latest)
        bench.write([entry(3)])
        #expect(try formats(directory) == [old, old])
        disk.begin(.none)
        try await eventually { bench.log.health(stallMilliseconds: .max) == .healthy }
        bench.write([entry(4)])
        try await eventually { try formats(directory) == [old, old, new] }
        #expect(try bench.entries() == [entry(1, bytes: 2000), entry(2, bytes: 3000), entry(3), entry(4)])
    }
}
