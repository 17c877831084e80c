import Basics

/// The content of a cluster's key file: the key of the searchable hashes, and the sealing keys.
///
/// The file holds one sealing key as 64 hexadecimal digits, or lines like these, with `#` before comments:
///
///     index DIGITS
///     seal DIGITS
///     seal DIGITS
///
/// The index key never changes, because profiles, lists and indexes depend on it. It is derived from the cluster's first
/// sealing key, and does not reveal that key.
public struct KeyRing: Sendable, CustomStringConvertible {
    public static let maximumKeys = 16

    let indexKey: SealingKey
    /// Oldest first. The first one seals until the cluster activates another.
    public private(set) var keys: [SealingKey]

    public init(_ key: SealingKey) {
        self.init(indexKey: SealingKey(bytes: KeyDerivation.extract(from: key.bytes, salt: [])), keys: [key])
    }

    private init(indexKey: SealingKey, keys: [SealingKey]) {
        self.indexKey = indexKey
        self.keys = keys
    }

    /// Reads a file that only its owner may access.
    public static func load(path: String) throws(SecurityError) -> KeyRing {
        try KeyRing(try SealingKey.text(ofFile: path), path: path)
    }

    /// - Parameter path: for errors.
    package init(_ text: String, path: String) throws(SecurityError) {
        var found: [String: [SealingKey]] = [:]
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
            .map { $0.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace) }
        guard lines.contains(where: { $0.first == "index" || $0.first == "seal" }) else {
            self.init(try SealingKey(text, path: path))
            return
        }
        for (number, words) in lines.enumerated() where !words.isEmpty {
            guard words.count == 2, words[0] == "index" || words[0] == "seal",
                let key = try? SealingKey(String(words[1]), path: path)
            else {
                throw .keyFile(path: path, reason: "must have index or seal and 64 digits in line \(number + 1)")
            }
            found[String(words[0]), default: []].append(key)
        }
        guard let index = found["index"], index.count == 1, let keys = found["seal"], keys.count <= Self.maximumKeys
        else {
            throw .keyFile(path: path, reason: "must have one line index, and 1 to \(Self.maximumKeys) lines seal")
        }
        guard Set(keys.map(\.keyID)).count == keys.count else {
            throw .keyFile(path: path, reason: "has two sealing keys with the same id")
        }
        self.init(indexKey: index[0], keys: keys)
    }

    public var indexKeyID: KeyID { indexKey.keyID }
    /// Encrypts the erasures in a backup, which must open with every later file of the cluster.
    public var erasureKey: SealingKey {
        SealingKey(bytes: KeyDerivation.expand(indexKey.bytes, info: "redoubt erasures v1"))
    }
    public var keyIDs: [KeyID] { keys.map(\.keyID) }

    /// Appends a random key. Nil if the ring is full.
    public mutating func addKey() -> KeyID? {
        guard keys.count < Self.maximumKeys else { return nil }
        let key = SealingKey(bytes: (0..<SealingKey.byteCount).map { _ in .random(in: .min ... .max) })
        guard !keyIDs.contains(key.keyID) else { return addKey() }
        keys.append(key)
        return key.keyID
    }

    /// Another key must remain.
    public mutating func remove(_ id: KeyID) {
        keys.removeAll { $0.keyID == id }
        precondition(!keys.isEmpty, "a ring has a sealing key")
    }

    /// The file's content, with all secrets.
    public var fileText: String {
        ([("index", indexKey)] + keys.map { ("seal", $0) })
            .map { "\($0.0) \(hexadecimal($0.1.bytes))  # \($0.1.keyID)\n" }.joined()
    }

    /// Only ids, so that a printed ring remains secret.
    public var description: String { keyIDs.map(\.description).joined(separator: ", ") }
}
