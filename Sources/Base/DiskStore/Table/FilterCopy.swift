import Basics
import Synchronization

/// The filters of a table, verified and in the process's own memory.
///
/// A look-up reads a filter of every table that it passes. A line in the mapping must be copied and verified each time,
/// which takes longer than the test itself.
struct FilterCopy: ~Copyable, @unchecked Sendable {
    /// That is the filter of 1.3 million keys. Larger tables are the oldest few.
    private static let maximumBytes = 2 << 20
    /// For all copies of the process. Tables that come beyond that read their filters from the mapping.
    private static let maximumTotalBytes = 200 << 20
    private static let totalBytes = Atomic(0)

    private let lines: UnsafeMutablePointer<IndexLine>
    private let count: Int

    /// Has no lines.
    init() {
        lines = .allocate(capacity: 0)
        count = 0
    }

    /// Copies nothing of a large table.
    init(of file: MappedFile, _ directory: TableDirectory, seed: UInt64) throws(FileError) {
        let count = Self.reserve(directory.filterLines) ? directory.filterLines : 0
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
            Self.release(count)
            throw error
        }
        self.lines = lines
        self.count = count
    }

    deinit {
        lines.deallocate()
        Self.release(count)
    }

    private static func reserve(_ lines: Int) -> Bool {
        let bytes = lines * IndexLine.byteCount
        guard bytes <= maximumBytes else { return false }
        if totalBytes.add(bytes, ordering: .relaxed).newValue <= maximumTotalBytes { return true }
        release(lines)
        return false
    }

    private static func release(_ lines: Int) { totalBytes.subtract(lines * IndexLine.byteCount, ordering: .relaxed) }

    var isEmpty: Bool { count == 0 }

    @inline(__always)
    func address(ofLine line: Int) -> UnsafeRawPointer {
        precondition(0..<count ~= line, "a line of the filters")
        return UnsafeRawPointer(lines + line)
    }
}
