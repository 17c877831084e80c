import API
import Basics
import Coordinator
import Foundation
import Ledger
import Logging
import PostgresFixture
import Security
import Services
import Synchronization
import TestSupport
import Testing

@Suite struct `The recorder of a node` {
    /// Takes batches as the ledger does.
    private final class Leader: Sendable {
        let losesAnswers = Atomic(false)
        let batches = Mutex<[AuditBatch]>([])

        var records: [AuditRecord] { batches.withLock { $0.flatMap(\.records) } }

        func take(_ batch: AuditBatch) -> Bool {
            batches.withLock { batches in
                if let known = batches.first(where: { $0.id == batch.id }) {
                    #expect(known == batch)
                } else {
                    batches.append(batch)
                }
            }
            return !losesAnswers.load(ordering: .relaxed)
        }
    }

    private let leader = Leader()
    private let blindIndex = BlindIndex(key: SealingKey(bytes: [UInt8](repeating: 3, count: 32)))

    private func recorder(_ configure: (inout AuditRecorder.Options) -> Void = { _ in }) -> AuditRecorder {
        var options = AuditRecorder.Options(node: 2)
        options.gathering = .seconds(3_600)
        configure(&options)
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        return AuditRecorder(options, blindIndex: blindIndex, logger: logger) { [leader] in leader.take($0) }
    }

    private func record(_ kind: AuditRecord.Kind, _ time: Int = 1, client: String = "") -> AuditRecord {
        AuditRecord(kind, timeMicroseconds: Int64(time), client: client)
    }

    @Test func `sends records together, with keyed hashes for names`() async {
        let recorder = recorder()
        recorder.add(record(.read), naming: [(.user, " Zoe\u{308}"), (.user, "Zoë"), (.device, "d")])
        recorder.add(record(.change), naming: (0..<1_001).map { (.user, "\($0)") })
        await recorder.flush()
        let records = leader.records
        #expect(leader.batches.withLock { $0.count } == 1)
        #expect(records.map(\.customers.count) == [1, 1_000, 1] && records.allSatisfy { $0.node == 2 })
        #expect(records.first?.customers == [blindIndex.index("Zoë", in: .user)])
        #expect(records.first?.devices == [blindIndex.index("d", in: .device)])
    }

    @Test func `tries again by itself`() async throws {
        let recorder = recorder { $0.gathering = .milliseconds(5) }
        leader.losesAnswers.store(true, ordering: .relaxed)
        for time in 1...3 {
            recorder.add(record(.read, time))
            await recorder.flush()
        }
        #expect(recorder.counts.waiting == 3)
        leader.losesAnswers.store(false, ordering: .relaxed)
        try await eventually { recorder.counts.waiting == 0 }
        #expect(leader.records.map(\.timeMicroseconds) == [1, 2, 3])
    }

    @Test func `drops reads first at its bound, and says how many`() async {
        let size = record(.read).byteCount
        let recorder = recorder { $0.bytesWaiting = 8 * size }
        for time in 1...10 { recorder.add(record(.read, time)) }
        recorder.add(record(.change))
        #expect(recorder.counts == (7, 4))
        await recorder.flush()
        await recorder.flush()
        #expect(leader.records.map(\.kind) == [AuditRecord.Kind](repeating: .read, count: 6) + [.change, .gap])
        #expect(leader.records.last?.count == 4 && leader.records.last?.timeMicroseconds == 7)
    }

    @Test func `counts any number of refusals in few records`() async {
        let recorder = recorder()
        for number in 0..<5_000 { recorder.addRefusal(record(.refusal, client: "\(number % 500)")) }
        await recorder.close()
        #expect(leader.records.count == 66 && leader.records.map(\.count).reduce(0, +) == 5_000)
    }

    @Test func `writes the count of refusals when their period ends`() async throws {
        let recorder = recorder { ($0.gathering, $0.refusalPeriod) = (.milliseconds(5), .milliseconds(20)) }
        for _ in 0..<50 { recorder.addRefusal(record(.refusal)) }
        try await eventually { leader.records.map(\.count).reduce(0, +) == 50 && recorder.counts.waiting == 0 }
    }

    @Test(arguments: [false, true]) func `keeps in a file what it can't send before it stops`(isDamaged: Bool)
        async throws
    {
        let path = NSTemporaryDirectory() + "redoubt-audit-\(UUID().uuidString)"
        defer { try? FileSystem.remove(path) }
        let first = recorder { $0.path = path }
        leader.losesAnswers.store(true, ordering: .relaxed)
        first.add(record(.change, 1))
        await first.flush()
        first.add(record(.read, 2))
        await first.close()
        if isDamaged {
            try FileSystem.replace(path, by: Array(try #require(try FileSystem.contents(of: path)).dropFirst()))
        }

        leader.losesAnswers.store(false, ordering: .relaxed)
        await recorder { $0.path = path }.flush()
        #expect(leader.records.map(\.kind) == [.change, isDamaged ? .gap : .read])
        #expect(!FileSystem.exists(path))
    }
}
