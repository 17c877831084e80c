import DiskStore
import Testing

struct DiskReadsTests {
    private let disk = DiskReads()

    /// A checkout first looks for its reference, which the filters refuse, and then for its records.
    @Test func aLookUpWithoutPagesLeavesAColdStoreCold() {
        #expect(!disk.isCold)
        for _ in 0..<100 {
            disk.note(pages: 6, forKeys: 9)
            disk.note(pages: 0, forKeys: 2)
            #expect(disk.isCold)
        }
    }

    @Test func aStoreBecomesWarmHoweverColdItWas() {
        disk.note(pages: 1_000_000, forKeys: 1_000_000)
        disk.note(pages: 0, forKeys: 2_000)
        #expect(!disk.isCold)
    }

    @Test func aRarePageLeavesAWarmStoreWarm() {
        disk.note(pages: 3, forKeys: 500)
        #expect(!disk.isCold)
    }
}
