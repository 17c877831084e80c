import Glibc
import RecordStore
import Synchronization

/// Memory for plain data that is allocated piece by piece and freed at once.
///
/// A payment reads and changes a dozen records in many small steps. If those were objects, each step would count
/// references, and each record would be freed alone. An arena only moves a pointer to allocate, and nothing in it is
/// counted.
///
/// A `Box` or a `List` is a pointer into the arena. It is valid while the arena or one of its forks exists, and until a
/// `rollBack` to an earlier mark. A piece that is shared must not change. `RecordLayer` ensures both.
package struct Arena {
    package struct Mark: @unchecked Sendable {
        fileprivate let chunkCount: Int
        fileprivate let free: UnsafeMutableRawBufferPointer
        fileprivate let byteCount: Int
    }

    fileprivate static let alignment = 16
    /// Chunks grow with the arena, within these sizes.
    private static let chunkBytes = 4 << 10...Chunk.hugeBytes

    private var chunks: [Chunk] = []
    /// The unused rest of the last chunk.
    private var free = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    /// The bytes that have been allocated.
    package private(set) var byteCount = 0

    package init() {}

    /// An arena that keeps all present pieces valid, and allocates elsewhere.
    package func fork() -> Arena {
        var fork = self
        fork.free = UnsafeMutableRawBufferPointer(start: nil, count: 0)
        return fork
    }

    package var mark: Mark { Mark(chunkCount: chunks.count, free: free, byteCount: byteCount) }

    /// Frees what was allocated since the mark. No fork may have been made since.
    package mutating func rollBack(to mark: Mark) {
        chunks.removeLast(chunks.count - mark.chunkCount)
        free = mark.free
        byteCount = mark.byteCount
    }

    @inline(__always)
    private mutating func allocate<Value: BitwiseCopyable>(_: Value.Type, count: Int) -> UnsafeMutablePointer<Value> {
        let size = (max(1, count) * MemoryLayout<Value>.stride + Self.alignment - 1) & ~(Self.alignment - 1)
        if size > free.count { addChunk(ofAtLeast: size) }
        let start = free.baseAddress.unsafelyUnwrapped
        free = UnsafeMutableRawBufferPointer(start: start + size, count: free.count - size)
        byteCount += size
        return start.bindMemory(to: Value.self, capacity: count)
    }

    @inline(never)
    private mutating func addChunk(ofAtLeast size: Int) {
        // A fork that allocates little must not take a large chunk.
        let last = free.baseAddress == nil ? 0 : chunks[chunks.count - 1].memory.count
        let usual = min(max(2 * last, Self.chunkBytes.lowerBound), Self.chunkBytes.upperBound)
        chunks.append(Chunk(byteCount: max(size, usual)))
        free = chunks[chunks.count - 1].memory
    }
}

/// A piece of an arena's memory.
///
/// Records are at random addresses, and a busy node fills hundreds of megabytes between two writes. So the largest
/// chunks are huge pages, which spare the processor most translations of addresses. The next arena uses them again, so
/// the kernel need not clear new ones.
private final class Chunk {
    static let hugeBytes = 2 << 20
    /// At most this many unused huge pages are kept, which is 256 MiB.
    private static let maximumSpare = 128
    /// The addresses of unused huge pages.
    private static let spare = Mutex<[UInt]>([])

    let memory: UnsafeMutableRawBufferPointer

    init(byteCount: Int) {
        guard byteCount == Self.hugeBytes else {
            memory = .allocate(byteCount: byteCount, alignment: Arena.alignment)
            return
        }
        let address = Self.spare.withLock { $0.popLast() } ?? Self.mapHugePage()
        memory = UnsafeMutableRawBufferPointer(start: UnsafeMutableRawPointer(bitPattern: address), count: byteCount)
    }

    deinit {
        guard memory.count == Self.hugeBytes else {
            memory.deallocate()
            return
        }
        let address = UInt(bitPattern: memory.baseAddress)
        let isKept = Self.spare.withLock { spare in
            if spare.count < Self.maximumSpare { spare.append(address) }
            return spare.last == address
        }
        if !isKept { munmap(memory.baseAddress, memory.count) }
    }

    /// A huge page begins at a multiple of its size, so this maps twice as much and keeps that part.
    private static func mapHugePage() -> UInt {
        guard let mapped = mmap(nil, 2 * hugeBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0),
            mapped != MAP_FAILED
        else { fatalError("no memory for records") }
        let before = -Int(bitPattern: mapped) & (hugeBytes - 1)
        if before > 0 { munmap(mapped, before) }
        munmap(mapped + before + hugeBytes, hugeBytes - before)
        madvise(mapped + before, hugeBytes, MADV_HUGEPAGE)
        return UInt(bitPattern: mapped + before)
    }
}

extension Arena {
    /// A pointer to one value in an arena.
    package struct Box<Value: BitwiseCopyable>: BitwiseCopyable, @unchecked Sendable {
        private let address: UnsafeMutablePointer<Value>

        @inline(__always)
        package init(_ value: Value, in arena: inout Arena) {
            address = arena.allocate(Value.self, count: 1)
            address.initialize(to: value)
        }

        /// Copies from address to address, which spares a large value a second copy.
        @inline(__always)
        package init(copying other: Box, in arena: inout Arena) {
            address = arena.allocate(Value.self, count: 1)
            address.initialize(from: other.address, count: 1)
        }

        package var value: Value {
            @inline(__always) unsafeAddress { UnsafePointer(address) }
            @inline(__always) nonmutating unsafeMutableAddress { address }
        }

        /// Prefetches the value into the processor's cache.
        @inline(__always)
        func prefetch() { prefetchMemory(at: address, bytes: MemoryLayout<Value>.size) }
    }

    /// An array in an arena that checks its bounds. When it outgrows its capacity, it moves and leaves the old memory
    /// unused.
    package struct List<Element: BitwiseCopyable>: RandomAccessCollection, BitwiseCopyable, @unchecked Sendable {
        /// A full list doubles its capacity, and grows by at least this many elements.
        private static var minimumGrowth: Int { 4 }

        private var start: UnsafeMutablePointer<Element>?
        private var length: Int32 = 0
        private var capacity: Int32 = 0

        package init() {}

        @inline(__always)
        package init(capacity: Int, in arena: inout Arena) {
            guard capacity > 0 else { return }
            start = arena.allocate(Element.self, count: capacity)
            self.capacity = Int32(capacity)
        }

        @inline(__always)
        package init(repeating element: Element, count: Int, in arena: inout Arena) {
            self.init(capacity: count, in: &arena)
            start?.initialize(repeating: element, count: count)
            length = Int32(count)
        }

        /// - Parameter spare: the number of further elements for which the list gets room.
        @inline(__always)
        package init(copying elements: UnsafeBufferPointer<Element>, spare: Int = 0, in arena: inout Arena) {
            self.init(capacity: elements.count + spare, in: &arena)
            if let source = elements.baseAddress { start?.initialize(from: source, count: elements.count) }
            length = Int32(elements.count)
        }

        @inline(__always)
        package init(copying other: List, spare: Int = 0, in arena: inout Arena) {
            self.init(copying: UnsafeBufferPointer(start: other.start, count: other.count), spare: spare, in: &arena)
        }

        @inline(__always) package var startIndex: Int { 0 }
        @inline(__always) package var endIndex: Int { Int(length) }

        package subscript(index: Int) -> Element {
            @inline(__always) unsafeAddress { UnsafePointer(address(of: index)) }
            @inline(__always) nonmutating unsafeMutableAddress { address(of: index) }
        }

        @inline(__always)
        private func address(of index: Int) -> UnsafeMutablePointer<Element> {
            precondition(UInt(bitPattern: index) < UInt(bitPattern: endIndex), "no such element")
            return start.unsafelyUnwrapped + index
        }

        @inline(__always)
        package func withUnsafeBytes<Result, Failure>(
            _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
        ) throws(Failure) -> Result {
            try body(UnsafeRawBufferPointer(start: start, count: count * MemoryLayout<Element>.stride))
        }

        @inline(__always)
        package mutating func insert(_ element: Element, at index: Int, in arena: inout Arena) {
            precondition(0...count ~= index, "no such index")
            if length == capacity {
                self = List(copying: self, spare: Swift.max(Self.minimumGrowth, count), in: &arena)
            }
            let target = start.unsafelyUnwrapped + index
            if index < count { (target + 1).moveInitialize(from: target, count: count - index) }
            target.initialize(to: element)
            length += 1
        }

        package mutating func removeSubrange(_ range: Range<Int>) {
            precondition(range.lowerBound >= 0 && range.upperBound <= count, "no such elements")
            guard let start else { return }
            (start + range.lowerBound).moveInitialize(from: start + range.upperBound, count: count - range.upperBound)
            length -= Int32(range.count)
        }

        package mutating func removeAll(where matches: (Element) -> Bool) {
            var kept = 0
            for element in self where !matches(element) {
                self[kept] = element
                kept += 1
            }
            length = Int32(kept)
        }

        /// Prefetches these elements into the processor's cache.
        @inline(__always)
        func prefetch(_ range: Range<Int>) {
            guard let start else { return }
            prefetchMemory(at: start + range.lowerBound, bytes: range.count * MemoryLayout<Element>.stride)
        }
    }
}
