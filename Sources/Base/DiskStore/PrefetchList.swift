import CMappedFile

/// Places in memory that the processor is to fetch together.
///
/// A prefetch at a random address first waits for the address to be translated, and in a virtual machine that takes longer
/// than the read. The processor translates several addresses at once only if few instructions lie between them. So the
/// addresses are collected first, and one tight loop requests them.
struct PrefetchList {
    private var addresses: [UnsafeRawPointer] = []

    init(capacity: Int) { addresses.reserveCapacity(capacity) }

    /// The address need not be readable.
    @inline(__always)
    mutating func append(_ address: UnsafeRawPointer) { addresses.append(address) }

    /// Requests so many bytes at each address, and empties the list.
    mutating func prefetch(byteCount: Int) {
        for offset in stride(from: 0, to: byteCount, by: IndexLine.byteCount) {
            for address in addresses { mapped_prefetch(address + offset) }
        }
        addresses.removeAll(keepingCapacity: true)
    }
}
