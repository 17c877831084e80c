import Basics
import Glibc

/// Where the keys of the cluster's own tokens are.
package struct TokenKeyFiles: Sendable {
    /// A file of at least 32 bytes without access for group and others. A line end at its end is ignored.
    private let hs256SecretPath: String?
    /// A PEM file with a P-256 public key.
    private let es256PublicKeyPath: String?
    /// Has `KID.secret` and `KID.pem`.
    private let folder: String?

    /// - Parameter folder: nil for the secret's path with ".d", if that exists. So every configuration allows a change
    ///   of the key without a restart.
    package init(hs256SecretPath: String?, es256PublicKeyPath: String?, folder: String? = nil) {
        self.hs256SecretPath = hs256SecretPath
        self.es256PublicKeyPath = es256PublicKeyPath
        self.folder = folder
    }

    /// The files that `read` would read now, and their folder.
    package var paths: [String] {
        [hs256SecretPath, es256PublicKeyPath, folderPath].compactMap(\.self) + ((try? namedFiles()) ?? []).map(\.path)
    }

    private var folderPath: String? { folder ?? hs256SecretPath.map { $0 + ".d" } }

    /// The first line of a file without access for group and others.
    package static func clientSecret(at path: String) throws(TokenError) -> String {
        let bytes = try KeyFile.read(path, isSecret: true) { TokenError.key(path: path, reason: $0) }
        return String(decoding: bytes.prefix { $0 != 10 && $0 != 13 }, as: UTF8.self)
    }

    /// A file with a fault keeps the key that it has in `earlier`, and does not hold up changes of the others. A key
    /// whose file is gone is withdrawn.
    package func read(after earlier: TokenKeys? = nil) -> (keys: TokenKeys, faults: [TokenError]) {
        let earlier = earlier?.entries.filter { FileSystem.exists($0.path) || KeyCommand($0.path) != nil } ?? []
        var entries: [TokenKeys.Entry] = []
        var faults: [TokenError] = []
        func add(_ path: String, id: String?, _ read: () throws(TokenError) -> [TokenKey]) {
            do throws(TokenError) {
                entries += try read().map { TokenKeys.Entry(id: id, path: path, key: $0) }
            } catch {
                faults.append(error)
                entries += earlier.filter { $0.path == path }
            }
        }
        if let path = hs256SecretPath { add(path, id: nil) { () throws(TokenError) in [try .readSecret(path)] } }
        if let path = es256PublicKeyPath {
            add(path, id: nil) { () throws(TokenError) in [try .readKeyPair(path, .es256, isPrivate: false)] }
        }
        do throws(TokenError) {
            for (path, id, isSecret) in try namedFiles() {
                add(path, id: id) { () throws(TokenError) in
                    isSecret ? [try TokenKey.readSecret(path)] : try TokenKey.readPublicKey(path)
                }
            }
        } catch {
            faults.append(error)
            entries += earlier.filter { $0.id != nil }
        }
        return (TokenKeys(entries), faults)
    }

    private func namedFiles() throws(TokenError) -> [(path: String, id: String, isSecret: Bool)] {
        guard let path = folderPath else { return [] }
        if folder == nil {
            var status = stat()
            guard stat(path, &status) == 0 else { return [] }
            // The configuration does not name it, so another user must not be able to put it there.
            guard [0, geteuid()].contains(status.st_uid), status.st_mode & 0o022 == 0 else {
                throw .key(path: path, reason: "must belong to the node's user or root, and nobody else may write it")
            }
        }
        let names: [String]
        do throws(FileError) {
            names = try FileSystem.names(in: path)
        } catch {
            throw .key(path: path, reason: "cannot be listed: \(error)")
        }
        let files = names.sorted().compactMap { name -> (path: String, id: String, isSecret: Bool)? in
            guard !name.hasPrefix("."), let ending = [".secret", ".pem"].first(where: { name.hasSuffix($0) }) else {
                return nil
            }
            return ("\(path)/\(name)", String(name.dropLast(ending.count)), ending == ".secret")
        }
        guard files.count <= TokenKeys.maxCount else {
            throw .key(path: path, reason: "has more than \(TokenKeys.maxCount) keys")
        }
        return files
    }
}
