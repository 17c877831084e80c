import Basics
package import Ledger

/// Files of a backup never change, so they keep what was erased after them. The erasures are stored beside them, and a
/// restore repeats those that its entry comes before.
extension Archive {
    package func record(_ erasure: Erasure) throws {
        let name = Self.name(erasure.number, erasure.request)
        guard try !target.exists(path(.erasures, name)) else { return }
        var writer = ByteWriter()
        erasure.encode(into: &writer)
        try create(.erasures, name, writer.bytes)
    }

    /// Those with higher numbers, oldest first, and what is wrong with the files that can't be read.
    func erasures(after number: UInt64) throws -> (erasures: [Erasure], faults: [String]) {
        var (erasures, faults): ([Erasure], [String]) = ([], [])
        for name in try names(in: .erasures, after: Self.name(number + 1)) {
            guard let bytes = try target.read(path(.erasures, name)) else { continue }
            do {
                let content = try BackupFile.open(bytes, name: path(.erasures, name), sealer: sealer).content
                erasures.append(
                    try content.withUnsafeBytes { bytes in
                        var reader = ByteReader(bytes)
                        return try Erasure(from: &reader)
                    })
            } catch {
                faults.append("erasure \(Self.numbers(of: name).first) can't be repeated: \(error)")
            }
        }
        return (erasures, faults)
    }
}
