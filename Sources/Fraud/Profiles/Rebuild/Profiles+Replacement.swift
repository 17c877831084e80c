package import Basics
import RecordStore

/// New content for one record. It counts only while the record is as it was when the two were compared.
package struct RecordReplacement: Sendable, Equatable {
    let key: RecordKey
    /// The `RecordChecksum.hash` of the content that it replaces.
    let replacedHash: UInt64
    /// No bytes remove the record.
    let bytes: [UInt8]

    package var byteCount: Int { RecordKey.maximumByteCount + 12 + bytes.count }
}

/// What the profiles hold outside their records: the usual amounts and shares, and the counters' own marks.
package struct SharedProfiles: Sendable, Equatable {
    private let bytes: [UInt8]

    package init(of profiles: Profiles) {
        var writer = ByteWriter()
        profiles.encode(into: &writer)
        bytes = writer.bytes
    }

    package var byteCount: Int { bytes.count }

    fileprivate func decoded() throws(MalformedBytes) -> Profiles {
        try bytes.withUnsafeBufferPointer { bytes throws(MalformedBytes) in
            var reader = ByteReader(UnsafeRawBufferPointer(bytes))
            let profiles = try Profiles(from: &reader)
            try reader.expectEnd()
            return profiles
        }
    }
}

/// Takes over other profiles, record by record and then the rest.
extension Profiles {
    package func isUnchanged(since replacement: RecordReplacement) -> Bool {
        var writer = ByteWriter()
        records.read(replacement.key) { $0.encode(into: &writer) }
        return writer.bytes.withUnsafeBytes { RecordChecksum(replacement.key, $0).hash } == replacement.replacedHash
    }

    package mutating func replace(_ replacements: [RecordReplacement]) {
        records.prefetch(replacements.map(\.key))
        for replacement in replacements {
            guard let new = try? replacement.record() else { preconditionFailure("it was checked when it was read") }
            let old = records.update(replacement.key) { exchange(&$0, with: new).cells }
            forEachCellStore { store, _ in
                store.count += Int64(
                    new.cells.positions(of: store.number).count - old.positions(of: store.number).count)
            }
        }
    }

    /// All records must be those of the other profiles by now. `Counters.adopt` must follow.
    package mutating func replace(_ shared: SharedProfiles) {
        guard var new = try? shared.decoded() else { preconditionFailure("it was checked when it was read") }
        swap(&new.records, &records)
        self = new
    }
}

// MARK: - Bytes

extension RecordReplacement: ByteCodable {
    package static var minimumByteCount: Int { RecordKey.minimumByteCount + 12 }

    fileprivate func record() throws -> StateRecord { try bytes.withUnsafeBytes { try StateRecord(decoding: $0) } }

    package func encode(into writer: inout ByteWriter) {
        writer.put(key, replacedHash)
        writer.writeBlock(bytes)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        key = try reader.next()
        replacedHash = try reader.next()
        let block = try reader.readBlock()
        _ = try StateRecord(decoding: block)
        bytes = Array(block)
    }
}

extension SharedProfiles: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.writeBlock(bytes) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        bytes = Array(try reader.readBlock())
        _ = try decoded()
    }
}
