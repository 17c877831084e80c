import Basics
import Detection
package import Ledger
package import RaftLog
package import Security

/// Reads the states and entries of any version, as far as the conversion keeps them.
///
/// Before version 0.4 a checkpoint had the whole state, with the profiles and the index in bounded maps. Those are skipped.
extension LedgerState {
    /// A state that is being converted.
    package init(toConvert bytes: ArraySlice<UInt8>, _ storage: StateStorage) throws {
        if let version = Self.olderVersion(of: bytes) {
            self.init(configuration: storage.configuration, version: version)
            try bytes.withUnsafeBytes { try decodeOlder($0) }
        } else {
            self = try Head(decoding: bytes, configuration: storage.configuration).state
        }
        beginConversion(in: storage.makeRecordStorage())
    }

    /// Applies any committed entry. From the first one that needs it, the state is being converted.
    package mutating func applyConverting(_ entry: LogEntry, sealer: Sealer, _ storage: StateStorage) throws {
        do {
            try apply(entry.kind, entry.payload, at: entry.index, sealer: sealer)
        } catch LedgerError.needsConversion {
            beginConversion(in: storage.makeRecordStorage())
            try apply(entry.kind, entry.payload, at: entry.index, sealer: sealer)
        }
        try records.flushIfFull()
    }

    /// Whether a node can go on from a state with these bytes. They begin with the format, and a head has the cluster's version
    /// next. Bytes that no release has written count as readable: the decoder reports them.
    package static func isReadable(_ bytes: ArraySlice<UInt8>) -> Bool {
        olderVersion(of: bytes) == nil && bytes.dropFirst().first != ClusterVersion.v0_4.rawValue
    }

    /// Nil unless the bytes are a whole state, as the versions before 0.4 wrote it.
    private static func olderVersion(of bytes: ArraySlice<UInt8>) -> ClusterVersion? {
        [ClusterVersion.v0_1, .v0_2, .v0_3].first { $0.version(of: .state) == Int(bytes.first ?? 0) }
    }

    private mutating func decodeOlder(_ bytes: UnsafeRawBufferPointer) throws(MalformedBytes) {
        let version = control.clusterVersion
        var reader = ByteReader(bytes)
        // The format, the version, and five capacities.
        _ = try reader.take(version == .v0_1 ? 41 : 42)
        try decodePosition(from: &reader)
        try reader.skipIndex()
        try reader.skipProfiles(of: version)
        try decodeControl(parts: version == .v0_1 ? 0 : version == .v0_2 ? 12 : 20, from: &reader)
        if version == .v0_3 {
            _ = try reader.take(ByteReader.stampBytes)
            try reader.skipRetiredMap(keyBytes: 16, of: OutcomeReport.self)
            try decodeAnswers(kinds: 2, from: &reader)
        }
        try reader.expectEnd()
    }
}

extension ByteReader {
    /// The size of the stamp by which a map knew through which entry it had forgotten.
    fileprivate static let stampBytes = 24

    /// Ids, keys, the latest verdicts, the labels' numbers, and the states of alerts.
    fileprivate mutating func skipIndex() throws(MalformedBytes) {
        _ = try take(4 * Self.stampBytes)
        try skipRetiredMap(keyBytes: 16, of: UInt64.self)
        try skipRetiredMap(keyBytes: 16, of: KnownKey.self)
        try skipRetiredMap(keyBytes: 16, of: UInt8.self)
        try skipRetiredMap(keyBytes: 8, of: UInt8.self)
        try skipRetiredMap(keyBytes: 16, of: AlertStanding.self)
    }

    fileprivate mutating func skipProfiles(of version: ClusterVersion) throws(MalformedBytes) {
        try skipRetiredMap(keyBytes: 8, of: UserProfile.self)
        try skipRetiredMap(keyBytes: 8, of: MerchantProfile.self)
        if version >= .v0_2 { _ = try AmountDistribution(from: &self) }
        guard version >= .v0_3 else { return }
        // Devices, IP addresses, networks, all of them together, and the customers' frauds.
        for _ in 0..<3 { try skipRetiredMap(keyBytes: 8, of: OriginProfile.self) }
        _ = try OriginProfile(from: &self)
        try skipRetiredMap(keyBytes: 8, of: UInt32.self)
        _ = try Norms(from: &self)
        // The overflow of busy customers, and then the rules' counters with their identities.
        try skipCounter()
        for _ in 0..<(try read(UInt8.self)) {
            _ = try read(UInt64.self)
            _ = try readOptional(Filling.self)
            try skipCounter()
        }
    }

    /// Skips a counter's shape, its marks and its cells.
    private mutating func skipCounter() throws(MalformedBytes) {
        _ = try take(15 + 20)
        _ = try take(32 * readCount(elementsOfAtLeast: 32))
    }
}
