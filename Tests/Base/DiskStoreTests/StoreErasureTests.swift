import Basics
import DiskStore
import Foundation
import TestSupport
import Testing

struct StoreErasureTests {
    private let directory: TestDirectory

    init() throws { directory = try TestDirectory() }

    private func holders(of secret: [UInt8], in folder: String) throws -> [String] {
        try files(in: folder).filter { $0.value.range(of: Data(secret)) != nil }.map(\.key)
    }

    /// The removed keys are the first and the last of their files, so the manifest has them too.
    @Test(arguments: [0, 1, 30], [false, true])
    func noFileKeepsWhatWasRemoved(otherWrites: Int, isReopened: Bool) throws {
        var random = SeededRandom(seed: 1)
        let removed = [0, UInt16.max].map { StoreKey(prefix: $0, high: random.next()) }
        let overwritten = StoreKey(prefix: 9)
        let secret = random.bytes(16)
        let secrets = [secret] + removed.map { withUnsafeBytes(of: $0.high.bigEndian, Array.init) }
        var store = try directory.store()
        try store.set([removed[0]: secret, removed[1]: secret, overwritten: secret])
        for secret in secrets { #expect(try !holders(of: secret, in: store.path).isEmpty) }
        for _ in 0..<otherWrites { try store.set(random.records(20)) }
        try store.set([removed[0]: [], removed[1]: [], overwritten: [1]])
        if isReopened {
            try store.save(to: directory.saved)
            store = try directory.store(copying: directory.saved)
        }

        let view = store.view()
        let content = try view.content()
        #expect(try store.compact(through: view))
        for secret in secrets { #expect(try holders(of: secret, in: store.path) == []) }
        try store.save(to: directory.saved)
        for secret in secrets { #expect(try holders(of: secret, in: directory.saved) == []) }
        #expect(try view.content() == content)
        #expect(try store.view().content() == content)
    }

    @Test func theRemovalOfAnAbsentKeyLeavesNoTrace() throws {
        let store = try directory.store()
        #expect(try store.compact(through: store.view()))
        try store.set([StoreKey(prefix: 1, high: 0x0102_0304_0506_0708): []])
        #expect(try store.compact(through: store.view()))
        #expect(try holders(of: Array(1...8), in: store.path) == [])
    }

    @Test(arguments: [false, true])
    func keysThatWereWrittenOnceSurviveCompactions(keepsFirstView: Bool) throws {
        let store = try directory.store()
        let empty = keepsFirstView ? store.view() : nil
        for prefix: UInt16 in 1...30 {
            try store.set([StoreKey(prefix: prefix): [1]])
            #expect(try store.compact(through: empty ?? store.view()))
        }
        #expect(try store.view().content().count == 30)
        #expect(try empty?.content().isEmpty != false)
    }

    @Test func onlyAnEarlierContentPreventsCompaction() throws {
        let key = StoreKey(prefix: 1)
        let store = try directory.store()
        try store.set([key: [1]])
        var earlier: (any KeyValueView)? = store.view()
        try store.set([key: [2]])
        let twin = store.view()
        let view = store.view()
        try store.set([key: [3]])

        #expect(try !store.compact(through: view))
        #expect(try earlier?.content() == [key: [1]])
        earlier = nil
        #expect(try store.compact(through: view))
        #expect(try twin.content() == [key: [2]])
        #expect(try store.view().content() == [key: [3]])
    }

    @Test func compactionOutlastsAScanAndGoesWithWrites() throws {
        var random = SeededRandom(seed: 1)
        let secret = random.bytes(16)
        let batches = (0..<60).map { _ in random.records(20) }
        let store = try directory.store()
        try store.set([StoreKey(prefix: 1): secret])
        try store.set([StoreKey(prefix: 1): [1]])
        let view = store.view()

        let isScanning = DispatchSemaphore(value: 0)
        Thread.detachNewThread {
            try? view.scan(allKeys) { _, _ in
                isScanning.signal()
                for batch in batches { try store.set(batch) }
                Thread.sleep(forTimeInterval: 0.2)
                return false
            }
        }
        isScanning.wait()
        #expect(try store.compact(through: view))
        #expect(try holders(of: secret, in: store.path) == [])
        #expect(try store.view().content().count == 1_201)
    }
}
