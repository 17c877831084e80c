import Basics
import CMappedFile

/// The filters of a table, verified and in the process's own memory.
///
/// A look-up reads a filter of every table that it passes. A line in the mapping must be copied and verified each time,
/// which takes longer than the test itself.
struct FilterCopy: ~Copyable, @unchecked Sendable {
    /// That is the filter of 1.3 million keys. Larger tables are the oldest few, so copies take at most about 200 MB of any store.
    private static let maximumBytes = 2 << 20

    private let lines: UnsafeMutablePointer<IndexLine>
    private let count: Int
    private let isOneFilter: Bool

    /// Copies nothing of a large table.
    init(of file: MappedFile, _ directory: TableDirectory, seed: UInt64) throws(FileError) {
        let count = directory.filterLines * IndexLine.byteCount <= Self.maximumBytes ? directory.filterLines : 0
        let room = UnsafeMutableRawPointer.allocate(
            byteCount: count * IndexLine.byteCount, alignment: IndexLine.byteCount)
        let lines = room.bindMemory(to: IndexLine.self, capacity: count)
        do throws(FileError) {
            let sections = count > 0 ? directory.sections : []
            for section in sections {
                file.request(at: section.offset(ofFilterLine: 0), count: section.filterLines * IndexLine.byteCount)
            }
            for section in sections {
                for line in 0..<section.filterLines {
                    let copy = try file.line(at: section.offset(ofFilterLine: line), seed: seed)
                    (lines + section.earlierFilterLines + line).initialize(to: copy)
                }
            }
        } catch {
            room.deallocate()
            throw error
        }
        self.lines = lines
        self.count = count
        isOneFilter = count > 0 && directory.sections.count == 1
    }

    deinit { lines.deallocate() }

    var isEmpty: Bool { count == 0 }

    /// Only a table of one section answers at once. Its filter is small enough to stay in the processor's cache.
    @inline(__always)
    func refusesAtOnce(_ hash: KeyHash) -> Bool { isOneFilter && !lines[hash.filterLine(of: count)].filterPasses(hash) }

    @inline(__always)
    func prefetch(line: Int) { mapped_prefetch(lines + line, IndexLine.byteCount) }

    @inline(__always)
    func passes(_ hash: KeyHash, line: Int) -> Bool {
        precondition(0..<count ~= line, "a line of the filters")
        return lines[line].filterPasses(hash)
    }
}
