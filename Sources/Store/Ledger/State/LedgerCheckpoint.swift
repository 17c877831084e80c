package import Basics
public import Raft
import Security

/// The ledger's state at one index, as a file. With it, a node need not replay the log from its beginning.
///
/// Numbers are little-endian:
///
///     0  magic, "RDBTLEDG"
///     8  version, 2, 4 bytes
///    12  cluster id: length, 2 bytes, then ASCII
///        index, 8 bytes; term of that entry, 8 bytes
///        length of the membership, 4 bytes; the membership, as `Membership.encode` gives it
///        length of the state, 8 bytes; the state
///   end  SHA-256 of all before, 32 bytes
public struct LedgerCheckpoint: Sendable, Equatable {
    /// The cluster's name, whose length is within `clusterIDByteCounts`.
    public let clusterID: String
    public let index: LogIndex
    /// The term of the entry at `index`.
    public let term: Term
    /// The newest membership at or below `index`.
    public let membership: Membership
    /// The result of `LedgerState.encodeHead`. For a file that was read, it is a slice of the file's bytes and no copy.
    public let state: ArraySlice<UInt8>

    public init(clusterID: String, index: LogIndex, term: Term, membership: Membership, state: [UInt8]) {
        self.init(clusterID: clusterID, index: index, term: term, membership: membership, state: state[...])
    }

    private init(
        clusterID: String, index: LogIndex, term: Term, membership: Membership, state: ArraySlice<UInt8>
    ) {
        precondition(Self.clusterIDByteCounts ~= clusterID.utf8.count, "a cluster id has 1 to 64 bytes")
        self.clusterID = clusterID
        self.index = index
        self.term = term
        self.membership = membership
        self.state = state
    }

    private static let magic = Array("RDBTLEDG".utf8)
    private static let version: UInt32 = 2
    private static let versionOffset = 8
    private static let clusterIDOffset = 12
    private static let clusterIDByteCounts = 1...64
    /// The digits of the greatest index.
    private static let indexDigits = 20
    /// The room that is reserved for everything before the state.
    private static let estimatedFrontBytes = 128

    /// Returns the file's name. The index has leading zeros, so that names sort as their indexes do.
    public static func fileName(index: LogIndex) -> String {
        let digits = String(index.rawValue)
        return "ledger-\(String(repeating: "0", count: indexDigits - digits.utf8.count))\(digits).checkpoint"
    }

    // MARK: Writing

    /// Writes the file into `directory`, so that after a crash at any moment it is either whole or not there. Blocks on
    /// the disk, and goes at `pace`. Returns its path.
    @discardableResult
    package func write(in directory: String, pace: Pace = .unlimited) throws(FileError) -> String {
        let path = "\(directory)/\(Self.fileName(index: index))"
        try write(to: path, pace: pace)
        if FileSystem.exists(Self.recordFolder(index: index, in: directory)) {
            try write(to: Self.sparePath(of: path), pace: pace)
        }
        return path
    }

    private func write(to path: String, pace: Pace) throws(FileError) {
        let writer = try FileWriter(path: path, pace: pace, staysCached: false)
        try forEachPiece { piece throws(FileError) in try writer.write(piece) }
        try writer.finish()
    }

    /// Passes the file's content to `consume` in pieces of at most 1 MiB. The digest at its end is computed on the way,
    /// so the pace of `consume` holds for all of the work.
    package func forEachPiece<Failure>(_ consume: (UnsafeRawBufferPointer) throws(Failure) -> Void) throws(Failure) {
        let digest = SHA256Stream()
        for part in [front[...], state] {
            try part.withUnsafeBufferPointer { bytes throws(Failure) in
                for start in stride(from: 0, to: bytes.count, by: FileSystem.pieceBytes) {
                    let end = min(start + FileSystem.pieceBytes, bytes.count)
                    let piece = UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: bytes[start..<end]))
                    digest.update(piece)
                    try consume(piece)
                }
            }
        }
        try digest.finish().bytes.withUnsafeBufferPointer { bytes throws(Failure) in
            try consume(UnsafeRawBufferPointer(bytes))
        }
    }

    /// Deletes all checkpoints but the newest `count`, and what interrupted writes have left. It must not run while a
    /// checkpoint is being written.
    public static func removeOld(in directory: String, keeping count: Int) throws {
        let names = try FileSystem.names(in: directory)
        let leftovers = names.filter {
            $0.hasSuffix(FileWriter.temporarySuffix) && isFileName($0.dropLast(FileWriter.temporarySuffix.count))
        }
        let files = names.filter { isFileName($0) }.sorted()
        for name in files.dropLast(count) + leftovers { try FileSystem.remove("\(directory)/\(name)") }
        if let newest = files.last { try removeUnusedFolders(in: directory, through: newest) }
    }

    // MARK: Reading

    /// Returns the newest intact checkpoint in `directory`, if there is one, and what is wrong with the newer ones. The
    /// caller decides whether the log reaches back far enough to continue from it.
    package static func newest(
        in directory: String, clusterID: String, pace: Pace = .unlimited
    ) throws(FileError) -> (checkpoint: LedgerCheckpoint?, damaged: [FileError]) {
        var damaged: [FileError] = []
        for path in try paths(in: directory) {
            do throws(FileError) {
                let checkpoint = try loadWithSpare(path: path, clusterID: clusterID, pace: pace) { damaged.append($0) }
                return (checkpoint, damaged)
            } catch {
                guard case .damaged = error else { throw error }
                damaged.append(error)
            }
        }
        return (nil, damaged)
    }

    /// The files of the checkpoints in `directory`, newest first. Of some only the spare may be left.
    package static func paths(in directory: String) throws(FileError) -> [String] {
        let nameLength = fileName(index: .zero).count
        let names = Set(try FileSystem.names(in: directory).map { String($0.prefix(nameLength)) })
        let paths = names.filter { isFileName($0) }.sorted(by: >).map { "\(directory)/\($0)" }
        return paths.filter { FileSystem.exists($0) || FileSystem.exists(sparePath(of: $0)) }
    }

    /// Reads a checkpoint's file, or its spare if the file is damaged. `onDamage` then gets the file's error.
    package static func loadWithSpare(
        path: String, clusterID: String, pace: Pace = .unlimited, onDamage: (FileError) -> Void
    ) throws(FileError) -> LedgerCheckpoint {
        do {
            return try load(path: path, clusterID: clusterID, pace: pace)
        } catch {
            guard case .damaged = error,
                let spare = try? load(path: sparePath(of: path), clusterID: clusterID, pace: pace)
            else { throw error }
            onDamage(error)
            return spare
        }
    }

    /// Reads one file.
    package static func load(
        path: String, clusterID: String, pace: Pace = .unlimited
    ) throws(FileError) -> LedgerCheckpoint {
        guard let bytes = try FileSystem.contents(of: path, pace: pace) else {
            throw .damaged(path: path, reason: "it is gone")
        }
        let checkpoint = try decode(bytes, path: path)
        guard checkpoint.clusterID == clusterID else {
            throw .otherCluster(path: path, found: checkpoint.clusterID, expected: clusterID)
        }
        return checkpoint
    }

    /// Reads a file's content; `path` is for errors.
    package static func decode(_ bytes: [UInt8], path: String) throws(FileError) -> LedgerCheckpoint {
        if let version = unknownVersion(bytes) {
            throw .unknownVersion(path: path, found: version, known: Self.version)
        }
        do throws(MalformedBytes) {
            return try bytes.withUnsafeBufferPointer { buffer throws(MalformedBytes) in
                try decode(UnsafeRawBufferPointer(buffer), of: bytes)
            }
        } catch {
            throw .damaged(path: path, reason: error.description)
        }
    }

    /// Returns the file's version if it is unknown and the file is intact. That can be checked because every version
    /// ends with the digest.
    private static func unknownVersion(_ bytes: [UInt8]) -> UInt32? {
        guard bytes.count >= clusterIDOffset + SHA256Digest.byteCount, bytes.starts(with: magic) else { return nil }
        let version = bytes[versionOffset..<clusterIDOffset].reversed().reduce(0) { $0 << 8 | UInt32($1) }
        guard version != Self.version else { return nil }
        return bytes.withUnsafeBytes { bytes in
            let covered = UnsafeRawBufferPointer(rebasing: bytes[..<(bytes.count - SHA256Digest.byteCount)])
            return bytes[covered.count...].elementsEqual(SHA256Digest(of: covered).bytes) ? version : nil
        }
    }

    /// Everything in the file before the state.
    private var front: [UInt8] {
        var writer = ByteWriter(reservingCapacity: Self.estimatedFrontBytes)
        writer.append(Self.magic)
        writer.put(Self.version, clusterID, index.rawValue, term.rawValue, membership.encode(), UInt64(state.count))
        return writer.bytes
    }

    /// - Parameter file: the array that `bytes` points into.
    private static func decode(
        _ bytes: UnsafeRawBufferPointer, of file: [UInt8]
    ) throws(MalformedBytes) -> LedgerCheckpoint {
        var reader = ByteReader(bytes)
        guard try reader.take(magic.count).elementsEqual(magic) else {
            throw MalformedBytes(offset: 0, reason: "no checkpoint begins like this")
        }
        let version = try reader.read(UInt32.self)
        guard version == Self.version else {
            throw MalformedBytes(offset: versionOffset, reason: "version \(version) is unknown")
        }
        let clusterID = try reader.readString()
        guard clusterIDByteCounts ~= clusterID.utf8.count else {
            throw MalformedBytes(offset: clusterIDOffset, reason: "a cluster id of \(clusterID.utf8.count) bytes")
        }
        let index = LogIndex(try reader.read())
        let term = Term(try reader.read())
        guard let membership = Membership(decoding: [UInt8](try reader.readBlock())) else {
            throw MalformedBytes(offset: reader.offset, reason: "the bytes before are no membership")
        }
        let start = reader.offset
        guard let count = Int(exactly: try reader.read(UInt64.self)) else {
            throw MalformedBytes(offset: start, reason: "an impossible length")
        }
        let first = reader.offset
        _ = try reader.take(count)
        let state = file[first..<reader.offset]
        let covered = UnsafeRawBufferPointer(rebasing: bytes[..<reader.offset])
        let digest = try reader.take(SHA256Digest.byteCount)
        try reader.expectEnd()
        guard digest.elementsEqual(SHA256Digest(of: covered).bytes) else {
            throw MalformedBytes(offset: covered.count, reason: "the checksum does not fit")
        }
        return LedgerCheckpoint(
            clusterID: clusterID, index: index, term: term, membership: membership, state: state)
    }

    private static func isFileName(_ name: some StringProtocol) -> Bool {
        name.utf8.count == fileName(index: .zero).utf8.count && name.hasPrefix("ledger-")
            && name.hasSuffix(".checkpoint")
    }
}
