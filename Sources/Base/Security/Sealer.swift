import COpenSSL
import Synchronization

/// Where the parts of a sealed record are:
///
///     0  version, 1
///     1  key id, 4 bytes
///     5  session, 16 random bytes
///    21  counter within the session, 8 bytes, big-endian
///    29  ciphertext, as long as the plain content
///   end  tag, the last 16 bytes
///
/// The session key is HKDF-SHA-256 of the master key with the session as salt; the nonce is four zeros and the counter.
/// Each context of each sealer draws its own session, and a new one after 2^32 records, so no nonce is used twice under a
/// key.
private enum Layout {
    static let version: UInt8 = 1
    static let keyIDOffset = 1
    static let sessionOffset = 5
    static let sessionByteCount = 16
    static let counterOffset = 21
    static let headerByteCount = 29
    static let overhead = headerByteCount + CipherContext.tagByteCount

    static func keyID(of sealed: UnsafeRawBufferPointer) -> KeyID {
        KeyID(rawValue: UInt32(bigEndian: sealed.loadUnaligned(fromByteOffset: keyIDOffset, as: UInt32.self)))
    }

    static func counter(of sealed: UnsafeRawBufferPointer) -> UInt64 {
        UInt64(bigEndian: sealed.loadUnaligned(fromByteOffset: counterOffset, as: UInt64.self))
    }
}

/// Seals and opens records with AES-256-GCM. Safe from any thread.
public final class Sealer: Sendable {
    /// The number of bytes that sealing adds.
    public static let overhead = Layout.overhead
    /// The longest content. More is a programming error.
    public static let maximumContentByteCount = 1 << 30

    /// That of the ring. It stays the same when keys change.
    public let blindIndex: BlindIndex
    private let keys: Mutex<(ring: KeyRing, active: KeyID)>
    private let sealing: Lanes<SealingSession>
    private let opening: Lanes<Sessions>
    private let resealing: Mutex<Sessions>

    public convenience init(key: SealingKey) { self.init(KeyRing(key)) }

    /// Opens with all keys of the ring, and seals with the first.
    public convenience init(_ ring: KeyRing) { self.init(ring, sealsPerSession: 1 << 32) }

    package init(_ ring: KeyRing, sealsPerSession: UInt64) {
        blindIndex = BlindIndex(ring)
        keys = Mutex((ring, ring.keys[0].keyID))
        sealing = Lanes { SealingSession(key: ring.keys[0], limit: sealsPerSession) }
        opening = Lanes { Sessions(ring, isEncrypting: false) }
        resealing = Mutex(Sessions(ring, isEncrypting: true))
    }

    /// The key that seals.
    public var keyID: KeyID { keys.withLock { $0.active } }
    public var ring: KeyRing { keys.withLock { $0.ring } }

    /// Takes the keys of a changed file. It must have the same index key, and the key that seals.
    public func adopt(_ ring: KeyRing) throws(SecurityError) {
        try keys.withLock { keys throws(SecurityError) in
            guard ring.indexKeyID == keys.ring.indexKeyID else {
                throw .wrongIndexKey(found: ring.indexKeyID, expected: keys.ring.indexKeyID)
            }
            guard ring.keyIDs.contains(keys.active) else { throw .missingKey(keys.active) }
            keys.ring = ring
            opening.updateAll { $0 = Sessions(ring, isEncrypting: false) }
            resealing.withLock { $0 = Sessions(ring, isEncrypting: true) }
        }
    }

    /// Seals with this key from now on.
    public func activate(_ id: KeyID) throws(SecurityError) {
        try keys.withLock { keys throws(SecurityError) in
            guard id != keys.active else { return }
            guard let key = keys.ring.keys.first(where: { $0.keyID == id }) else { throw .missingKey(id) }
            keys.active = id
            sealing.updateAll { $0 = SealingSession(key: key, limit: $0.limit) }
        }
    }

    /// The sealed record, `overhead` bytes longer than `plain`. It does not contain the associated data, which `open`
    /// needs again.
    public func seal(_ plain: UnsafeRawBufferPointer, associatedData: UnsafeRawBufferPointer) -> [UInt8] {
        precondition(plain.count <= Self.maximumContentByteCount, "content too long to seal")
        return sealing.withFirstFree { $0.seal(plain, associatedData) }
    }

    /// Replaces the content of `plain`, which is empty after an error.
    public func open(
        _ sealed: UnsafeRawBufferPointer, associatedData: UnsafeRawBufferPointer, into plain: inout [UInt8]
    ) throws(SecurityError) {
        plain.removeAll(keepingCapacity: true)
        let count = sealed.count - Self.overhead
        guard count >= 0 else { throw .notSealed(reason: "\(sealed.count) bytes, at least \(Self.overhead) needed") }
        guard count <= Self.maximumContentByteCount else {
            throw .notSealed(reason: "\(sealed.count) bytes is too long")
        }
        guard sealed[0] == Layout.version else { throw .notSealed(reason: "version \(sealed[0]) is unknown") }

        plain.append(contentsOf: repeatElement(0, count: count))
        let opened = plain.withUnsafeMutableBufferPointer { target in
            opening.withFirstFree { $0.open(sealed, associatedData, target) }
        }
        guard opened == true else {
            plain.removeAll(keepingCapacity: true)
            throw opened == nil ? .wrongKey(record: Layout.keyID(of: sealed), loaded: keyID) : .tampered
        }
    }

    /// The same content under another key. The result depends on the arguments alone, so all nodes get the same bytes.
    ///
    /// The new session is a hash of the old key's id and session, and the counter stays. The old pair was unique, so no
    /// nonce is used for two contents.
    public func resealed(_ sealed: [UInt8], associatedData: [UInt8], with id: KeyID) throws -> [UInt8] {
        guard KeyID(ofSealed: sealed) != id else { return sealed }
        let plain = try open(sealed, associatedData: associatedData)
        let session = Self.session(after: sealed, for: "redoubt reseal v1")
        return try seal(
            plain, associatedData, key: id, session: session, counter: sealed.withUnsafeBytes(Layout.counter))
    }

    /// Seals new content under the key of a sealed `source`. The result depends on the arguments alone, so all nodes get
    /// the same bytes.
    ///
    /// The session is a hash of the source's. The counter is a keyed hash of the content, so two contents do not share a
    /// nonce.
    public func seal(_ plain: [UInt8], associatedData: [UInt8], derivedFrom source: [UInt8]) throws -> [UInt8] {
        guard let id = KeyID(ofSealed: source) else { throw SecurityError.notSealed(reason: "it is too short") }
        let content = withUnsafeBytes(of: UInt64(associatedData.count).bigEndian, Array.init) + associatedData + plain
        let counter = content.withUnsafeBytes { blindIndex.index($0, in: .content) }
        let session = Self.session(after: source, for: "redoubt derive v1")
        return try seal(plain, associatedData, key: id, session: session, counter: counter)
    }

    private static func session(after sealed: [UInt8], for purpose: String) -> [UInt8] {
        let origin = Array(purpose.utf8) + sealed[Layout.keyIDOffset..<Layout.counterOffset]
        return Array(SHA256Digest(of: origin).bytes.prefix(Layout.sessionByteCount))
    }

    private func seal(
        _ plain: [UInt8], _ associatedData: [UInt8], key id: KeyID, session: [UInt8], counter: UInt64
    ) throws -> [UInt8] {
        var result = [Layout.version]
        result += withUnsafeBytes(of: id.rawValue.bigEndian, Array.init)
        result += session
        result += withUnsafeBytes(of: counter.bigEndian, Array.init)
        result += repeatElement(0, count: plain.count + CipherContext.tagByteCount)
        let isSealed = resealing.withLock { $0.encrypt(plain, associatedData, into: &result) }
        guard isSealed else { throw SecurityError.missingKey(id) }
        return result
    }
}

extension KeyID {
    /// The key that a record names; nil if it is too short for a sealed record.
    public init?(ofSealed record: [UInt8]) {
        guard record.count >= Layout.overhead else { return nil }
        self = record.withUnsafeBytes(Layout.keyID)
    }
}

/// For callers that are not on the path of every payment.
extension Sealer {
    public func seal(_ plain: [UInt8], associatedData: [UInt8]) -> [UInt8] {
        plain.withUnsafeBytes { plain in associatedData.withUnsafeBytes { seal(plain, associatedData: $0) } }
    }

    public func open(_ sealed: [UInt8], associatedData: [UInt8]) throws -> [UInt8] {
        var plain: [UInt8] = []
        try sealed.withUnsafeBytes { sealed in
            try associatedData.withUnsafeBytes { try open(sealed, associatedData: $0, into: &plain) }
        }
        return plain
    }
}

/// Several equal states. A caller takes the first free one, so that threads rarely wait for each other.
private final class Lanes<State: Sendable>: Sendable {
    private final class Lane: Sendable {
        let state: Mutex<State>
        init(_ state: State) { self.state = Mutex(state) }
    }

    private let lanes: [Lane]

    init(_ makeState: () -> State) { lanes = (0..<4).map { _ in Lane(makeState()) } }

    func withFirstFree<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        for lane in lanes {
            if let result = lane.state.withLockIfAvailable({ body(&$0) }) { return result }
        }
        return lanes[0].state.withLock { body(&$0) }
    }

    func updateAll(_ body: (inout State) -> Void) {
        for lane in lanes { lane.state.withLock { body(&$0) } }
    }
}

/// A context for sealing and its session.
private struct SealingSession {
    private let key: SealingKey
    let limit: UInt64
    private let context = CipherContext()
    private var session: [UInt8] = []
    /// The number of seals in the session. The first use starts a new session.
    private var counter = UInt64.max

    init(key: SealingKey, limit: UInt64) {
        self.key = key
        self.limit = limit
    }

    mutating func seal(_ plain: UnsafeRawBufferPointer, _ associatedData: UnsafeRawBufferPointer) -> [UInt8] {
        if counter >= limit { begin() }
        let total = plain.count + Layout.overhead
        let sealed = [UInt8](unsafeUninitializedCapacity: total) { buffer, count in
            let bytes = UnsafeMutableRawBufferPointer(buffer)
            bytes[0] = Layout.version
            bytes.storeBytes(of: key.keyID.rawValue.bigEndian, toByteOffset: Layout.keyIDOffset, as: UInt32.self)
            UnsafeMutableRawBufferPointer(rebasing: bytes[Layout.sessionOffset..<Layout.counterOffset])
                .copyBytes(from: session)
            bytes.storeBytes(of: counter.bigEndian, toByteOffset: Layout.counterOffset, as: UInt64.self)
            let start = buffer.baseAddress!
            context.encrypt(
                plain, associatedData: associatedData, counter: counter, into: start + Layout.headerByteCount,
                tag: start + (total - CipherContext.tagByteCount))
            count = total
        }
        counter += 1
        return sealed
    }

    private mutating func begin() {
        session = [UInt8](unsafeUninitializedCapacity: Layout.sessionByteCount) { buffer, count in
            let done = RAND_bytes(buffer.baseAddress, Int32(Layout.sessionByteCount))
            precondition(done == 1, "the system has no randomness to give")
            count = Layout.sessionByteCount
        }
        counter = 0
        context.setKey(key.sessionKey(session), encrypting: true)
    }
}

/// The contexts of the sessions that were used last, for records that have a header and room for a tag.
private struct Sessions {
    private struct Session {
        let id: UInt128
        let keyID: KeyID
        let context: CipherContext
        var lastUse: UInt64
    }

    /// A context takes about 1 KB. Each node creates a few sessions at every start.
    private static let capacity = 64

    private let keys: [SealingKey]
    private let isEncrypting: Bool
    private var sessions: [Session] = []
    private var uses: UInt64 = 0

    init(_ ring: KeyRing, isEncrypting: Bool) {
        keys = ring.keys
        self.isEncrypting = isEncrypting
    }

    /// `target` must have the size of the content. Returns false if the record was changed, and nil without its key.
    mutating func open(
        _ sealed: UnsafeRawBufferPointer, _ associatedData: UnsafeRawBufferPointer,
        _ target: UnsafeMutableBufferPointer<UInt8>
    ) -> Bool? {
        let tagStart = sealed.count - CipherContext.tagByteCount
        return context(of: sealed)?.decrypt(
            UnsafeRawBufferPointer(rebasing: sealed[Layout.headerByteCount..<tagStart]), associatedData: associatedData,
            counter: Layout.counter(of: sealed), tag: sealed.bindMemory(to: UInt8.self).baseAddress! + tagStart,
            into: target)
    }

    /// Fills in what follows the header. Returns false without the header's key.
    mutating func encrypt(_ plain: [UInt8], _ associatedData: [UInt8], into sealed: inout [UInt8]) -> Bool {
        sealed.withUnsafeMutableBufferPointer { buffer in
            let (header, content) = (UnsafeRawBufferPointer(buffer), buffer.baseAddress! + Layout.headerByteCount)
            guard let context = context(of: header) else { return false }
            plain.withUnsafeBytes { plain in
                associatedData.withUnsafeBytes {
                    context.encrypt(
                        plain, associatedData: $0, counter: Layout.counter(of: header), into: content,
                        tag: content + plain.count)
                }
            }
            return true
        }
    }

    private mutating func context(of sealed: UnsafeRawBufferPointer) -> CipherContext? {
        let id = sealed.loadUnaligned(fromByteOffset: Layout.sessionOffset, as: UInt128.self)
        let keyID = Layout.keyID(of: sealed)
        uses += 1
        if let position = sessions.firstIndex(where: { $0.id == id && $0.keyID == keyID }) {
            sessions[position].lastUse = uses
            return sessions[position].context
        }
        guard let key = keys.first(where: { $0.keyID == keyID }) else { return nil }
        if sessions.count == Self.capacity {
            sessions.remove(at: sessions.indices.min { sessions[$0].lastUse < sessions[$1].lastUse }!)
        }
        let context = CipherContext()
        let session = Array(sealed[Layout.sessionOffset..<Layout.counterOffset])
        context.setKey(key.sessionKey(session), encrypting: isEncrypting)
        sessions.append(Session(id: id, keyID: keyID, context: context, lastUse: uses))
        return context
    }
}

extension SealingKey {
    fileprivate func sessionKey(_ session: [UInt8]) -> [UInt8] {
        KeyDerivation.derive(from: bytes, salt: session, info: "redoubt body v1")
    }
}
