import Basics
import DiskStore
import Foundation
import TestSupport
import Testing

struct StoreErasureTests {
    private let directory: TestDirectory

    init() throws { directory = try TestDirectory() }

    private func holders(of secret: [UInt8], among files: [String: Data]) -> [String] {
        let forms = [secret, secret.reversed()].map { Data($0) }
        return files.filter { file in forms.contains { file.value.range(of: $0) != nil } }.map(\.key)
    }

    /// The removed keys are the first and the last of their files, so directories have them too.
    @Test(arguments: [0, 1, 30], ["new", "reopened"])
    func noFileKeepsWhatWasRemoved(otherWrites: Int, kind: String) async throws {
        var random = SeededRandom(seed: 1)
        let removed = [0, UInt16.max].map { StoreKey(prefix: $0, high: random.next()) }
        let overwritten = StoreKey(prefix: 9)
        let secret = random.bytes(16)
        let secrets = [secret] + removed.map { withUnsafeBytes(of: $0.high, Array.init) }
        var store = try directory.store()
        try store.set([removed[0]: secret, removed[1]: secret, overwritten: secret])
        for secret in secrets { #expect(try !holders(of: secret, among: directory.workingFiles()).isEmpty) }
        for _ in 0..<otherWrites { try store.set(random.records(20)) }
        try store.set([removed[0]: [], removed[1]: [], overwritten: [1]])
        if kind == "reopened" {
            try store.save(to: directory.saved)
            store = try directory.store(copying: directory.saved)
        }

        let view = store.view()
        let content = try view.content()
        try await store.compact(savingTo: directory.saved)
        for secret in secrets { #expect(try holders(of: secret, among: directory.workingFiles()) == []) }
        try store.save(to: directory.saved)
        for secret in secrets { #expect(try holders(of: secret, among: files(in: directory.saved)) == []) }
        #expect(try view.content() == content)
        #expect(try store.view().content() == content)
    }

    @Test func theRemovalOfAnAbsentKeyLeavesNoTrace() async throws {
        let store = try directory.store()
        try await store.compact(savingTo: directory.saved)
        try store.set([StoreKey(prefix: 1, high: 0x0102_0304_0506_0708): []])
        try await store.compact(savingTo: directory.saved)
        #expect(try holders(of: Array(1...8), among: directory.workingFiles()) == [])
    }

    @Test func keysThatWereWrittenOnceSurviveCompactions() async throws {
        let store = try directory.store()
        for prefix: UInt16 in 1...30 {
            try store.set([StoreKey(prefix: prefix): [1]])
            try await store.compact(savingTo: directory.saved)
        }
        #expect(try store.view().content().count == 30)
    }

    @Test func aCompactionWaitsForAnEarlierContent() async throws {
        let key = StoreKey(prefix: 1)
        let store = try directory.store()
        try store.set([key: [1]])
        var earlier: (any KeyValueView)? = store.view()
        try store.set([key: [2]])
        let view = store.view()

        let compaction = store.beginCompaction(givesWay: false)
        try await consistently("it waits", for: .milliseconds(50)) { try compaction() == .waiting }
        #expect(try earlier?.content() == [key: [1]])
        earlier = nil
        try await eventually("the compaction") { try compaction() == .finished }
        #expect(try view.content() == [key: [2]])
    }

    @Test func compactionOutlastsAScanAndGoesWithWrites() async throws {
        var random = SeededRandom(seed: 1)
        let secret = random.bytes(16)
        let batches = (0..<60).map { _ in random.records(20) }
        let store = try directory.store()
        try store.set([StoreKey(prefix: 1): secret])
        try store.set([StoreKey(prefix: 1): [1]])

        let isScanning = Monitor(false)
        Thread.detachNewThread {
            try? store.view().scan(allKeys) { _, _ in
                isScanning.update { $0 = true }
                for batch in batches { try store.set(batch) }
                Thread.sleep(forTimeInterval: 0.2)
                return false
            }
        }
        try await eventually("the scan") { isScanning.withLock { $0 } }
        try await store.compact(savingTo: directory.saved)
        #expect(try holders(of: secret, among: directory.workingFiles()) == [])
        #expect(try store.view().content().count == 1_201)
    }
}
