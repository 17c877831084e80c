import Basics
import Foundation
import Tables
import TestSupport
import Testing

/// `REDOUBT_FUZZ_SECONDS` sets the duration, and `REDOUBT_FUZZ_FILES` names a folder with more files to mutate.
@Suite("Damaged Parquet files") struct ParquetFuzzTests {
    private let environment = ProcessInfo.processInfo.environment

    private func originals() throws -> [[UInt8]] {
        var writer = ParquetWriter([("t", .text), ("amount", .amount)], bytesPerGroup: 100)
        let groups = try (0..<4).flatMap { try writer.add(csv: Array("a,\($0).5\n,7\n".utf8)) }
        let files = ParquetSample.all.map(\.bytes) + [groups + writer.finish()]
        guard let folder = environment["REDOUBT_FUZZ_FILES"] else { return files }
        let names = try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".parquet") }
        return try files + names.sorted().map { Array(try Data(contentsOf: URL(fileURLWithPath: "\(folder)/\($0)"))) }
    }

    private func mutate(_ bytes: inout [UInt8], _ random: inout SeededRandom) {
        guard bytes.count > 12 else { return }
        let length = bytes.suffix(8).prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        let footer = max(bytes.count - 8 - length, 1)
        let place = random.next(below: random.next(below: 2) == 0 ? footer : bytes.count)
        // A number at the edge of 14, 31, 32 or 64 bits.
        let (middle, top): (Int, UInt8) = [(0, 0x7F), (3, 7), (3, 15), (8, 1)][random.next(below: 4)]
        let edge = [UInt8(0xFE + random.next(below: 2))] + [UInt8](repeating: 0xFF, count: middle) + [top]
        func overwrite(_ patch: [UInt8], at start: Int) {
            for (index, byte) in zip(start..<bytes.count, patch) { bytes[index] = byte }
        }
        switch random.next(below: 7) {
        case 0: bytes[place] ^= 1 << random.next(below: 8)
        case 1: bytes[place] = UInt8(random.next(below: 256))
        case 2: bytes[place] = UInt8(random.next(below: 12) * 2)
        case 3: bytes[place] = 0
        case 4: overwrite(edge, at: place)
        case 5:
            overwrite(Array(bytes[random.next(below: bytes.count)...].prefix(1 + random.next(below: 24))), at: place)
        default:
            // A longer number in place of a short one. The footer's length stays right.
            bytes.replaceSubrange(place...place, with: edge)
            let longer = length + (place < footer ? 0 : edge.count - 1)
            overwrite((0..<4).map { UInt8(truncatingIfNeeded: longer >> (8 * $0)) }, at: bytes.count - 8)
        }
    }

    /// Reads all rows, and returns the error if there is one.
    private func refusal(_ bytes: [UInt8], maximumBytes: Int? = nil) throws -> TableError? {
        let file = try TemporaryFile()
        defer { withExtendedLifetime(file) {} }
        try bytes.withUnsafeBytes { try file.append($0) }
        do throws(TableError) {
            let rows = try ParquetRows(descriptor: file.descriptor, path: "a", maximumBytes: maximumBytes) { _ in }
            var row = RowBuffer()
            while try rows.next(into: &row) { row.clear() }
            return nil
        } catch {
            return error
        }
    }

    @Test("A mutated file is read, or refused with its name", arguments: seeds(1) as [UInt64])
    func mutations(seed: UInt64) throws {
        let files = try originals()
        let end = ContinuousClock.now + .seconds(environment["REDOUBT_FUZZ_SECONDS"].flatMap { Double($0) } ?? 1)
        var random = SeededRandom(seed: seed)
        var (rounds, refused) = (0, 0)
        while rounds < 300 || ContinuousClock.now < end {
            var bytes = files[rounds % files.count]
            for _ in 0...random.next(below: 3) { mutate(&bytes, &random) }
            rounds += 1
            guard let error = try refusal(bytes) else { continue }
            refused += 1
            if !error.isLocated { Issue.record("round \(rounds): \(error)") }
        }
        #expect(refused > 0 && refused < rounds)
        if environment["REDOUBT_FUZZ_SECONDS"] != nil { print("\(rounds) mutated Parquet files, \(refused) refused") }
    }

    @Test("The limit counts cells, unpacked pages and text", arguments: [10, 100, 500])
    func limit(bytes: Int) throws {
        let error = try refusal(ParquetSample.dictionaries.bytes, maximumBytes: bytes)
        #expect(error?.reason == "has more than \(bytes) bytes after unpacking")
    }
}
