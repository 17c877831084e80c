import Basics

/// The name of a table's file, which gives the table its place in the store.
struct TableName: Sendable, Equatable, CustomStringConvertible {
    static let suffix = ".sst"

    let partition: Int
    /// The number of the store's newest write that the table has.
    let lastWrite: UInt64
    /// It makes the name unique.
    private let random: UInt64

    init(partition: Int, lastWrite: UInt64) {
        self.partition = partition
        self.lastWrite = lastWrite
        random = .random(in: 0 ... .max)
    }

    init?(_ text: String) {
        let parts = text.dropLast(Self.suffix.count).split(separator: "-")
        guard parts.count == 3, let partition = Int(parts[0]), 0..<StoreKey.partitionCount ~= partition,
            let lastWrite = UInt64(parts[1]), let random = UInt64(parts[2], radix: 16)
        else { return nil }
        self.partition = partition
        self.lastWrite = lastWrite
        self.random = random
        guard description == text else { return nil }
    }

    var description: String { "\(partition)-\(lastWrite)-\(String(random, radix: 16))\(Self.suffix)" }

    /// For the table's checksums. So a file under another name is damaged.
    var seed: UInt64 { TableLayout.mixed(TableLayout.mixed(random ^ lastWrite) ^ UInt64(partition)) }
}

extension StoreKey {
    static let partitionCount = 16

    /// The first four bits.
    var partition: Int { Int(prefix >> 12) }
}
