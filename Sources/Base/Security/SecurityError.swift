/// Why a key or a sealed record cannot be used.
public enum SecurityError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The reason follows the file's name: "is not a regular file".
    case keyFile(path: String, reason: String)
    /// The record was sealed with another key.
    case wrongKey(record: KeyID, loaded: KeyID)
    /// The key file lacks a key that the cluster needs.
    case missingKey(KeyID)
    /// The key file has another index key than the cluster.
    case wrongIndexKey(found: KeyID, expected: KeyID)
    /// The content, the associated data or the tag was changed.
    case tampered
    /// The bytes are not a sealed record.
    case notSealed(reason: String)

    public var description: String {
        switch self {
        case .keyFile(let path, let reason): "key file \(path) \(reason)"
        case .wrongKey(let record, let loaded): "sealed with key \(record), but the loaded key is \(loaded)"
        case .missingKey(let id): "the key file lacks the sealing key \(id), which the cluster needs"
        case .wrongIndexKey(let found, let expected):
            "the key file has the index key \(found), and the cluster has \(expected): check the setting sealing_key, "
                + "or copy the file of another node"
        case .tampered: "the sealed content or its associated data were changed"
        case .notSealed(let reason): "not a sealed record: \(reason)"
        }
    }
}
