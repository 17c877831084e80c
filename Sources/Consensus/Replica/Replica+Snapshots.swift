import Basics
import Dispatch
import EventLoop
import Glibc
import Logging
import PeerTransport
public import Raft
import Synchronization

/// Snapshots between this node's files, the wire and the state machine.
extension Replica {
    // MARK: Sending

    /// The core asks again while one is being made, and by a new leader's core too: one at a time is made.
    func offerSnapshot(to node: NodeID) {
        guard !isMakingSnapshot else { return }
        isMakingSnapshot = true
        logger.info("a member needs a snapshot", metadata: ["peer": "\(node)"])
        snapshotDelegate?.snapshotWanted { [self] offered in
            loop.execute {
                self.assumeIsolated { replica in
                    replica.isMakingSnapshot = false
                    guard let offered else { return replica.step(.snapshotUnavailable) }
                    replica.snapshots.offer(offered)
                    replica.step(.snapshotReady(offered.outline))
                }
            }
        }
    }

    /// A chunk that can't be read or does not fit into the queue is lost; it is asked for again.
    func transmitChunk(_ message: Message, of outline: SnapshotOutline, offset: Int, byteCount: Int) {
        snapshots.read(outline.id, offset: offset, byteCount: byteCount) { [self] bytes in
            guard let bytes else { return }
            loop.execute {
                self.assumeIsolated { $0.transmit(message, payloads: [bytes], over: .snapshot) }
            }
        }
    }

    // MARK: Receiving

    func store(_ outline: SnapshotOutline, offset: Int, byteCount: Int, payloads: [[UInt8]]) {
        let bytes = byteCount > 0 ? payloads[0] : []
        precondition(bytes.count == byteCount, "a chunk comes with its bytes")
        snapshots.store(outline, offset: offset, bytes: bytes, for: snapshotDelegate) { [self] through in
            loop.execute {
                self.assumeIsolated { replica in
                    replica.incomingSnapshotBytes = through
                    replica.step(.chunkStored(id: outline.id, through: through))
                }
            }
        }
    }

    func install(_ outline: SnapshotOutline) {
        logger.info("a snapshot has come", metadata: ["index": "\(outline.index)", "bytes": "\(outline.byteCount)"])
        snapshotDelegate?.install(outline, path: snapshots.incomingPath(outline.id)) { [self] isInstalled in
            loop.execute {
                self.assumeIsolated { replica in
                    if isInstalled { replica.cluster?.snapshotInstalled(outline) }
                    replica.step(isInstalled ? .snapshotInstalled(id: outline.id) : .snapshotFailed(id: outline.id))
                }
            }
        }
    }
}

/// A whole snapshot on disk. Offered to the replica, the file is the replica's, which removes it once it is not needed
/// any more.
public struct SnapshotFile: Sendable {
    public let outline: SnapshotOutline
    public let path: String
    /// Lives for as long as the snapshot is of use, and keeps the log after it from being compacted.
    public let hold: any Sendable

    public init(outline: SnapshotOutline, path: String, hold: any Sendable) {
        self.outline = outline
        self.path = path
        self.hold = hold
    }

    /// Removes the received files other than those at these paths.
    package static func removeIncoming(in directory: String, except paths: [String?]) {
        for name in (try? FileSystem.names(in: directory)) ?? [] where name.hasPrefix("incoming-") {
            if paths.contains(where: { $0?.hasSuffix("/\(name)") == true }) { continue }
            try? FileSystem.remove("\(directory)/\(name)")
        }
    }
}

/// The files of snapshots on their way: those this node sends, and the one it receives. All disk work is done on a
/// queue of its own; what is told of it may come on any thread.
final class SnapshotFiles: Sendable {
    private let directory: String
    private let pace: Pace
    private let logger: Logger
    private let queue = DispatchQueue(label: "redoubt.snapshot", qos: .utility)
    private let outgoing = Mutex<[UInt64: SnapshotFile]>([:])

    init(directory: String, pace: Pace, logger: Logger) {
        self.directory = directory
        self.pace = pace
        self.logger = logger
    }

    /// Where the received one is put together.
    func incomingPath(_ id: UInt64) -> String { "\(directory)/incoming-\(String(id, radix: 16)).part" }

    // MARK: Sending

    func offer(_ snapshot: SnapshotFile) { outgoing.withLock { $0[snapshot.outline.id] = snapshot } }

    /// Removes those that are not in use any more.
    func keep(_ ids: Set<UInt64>) {
        let dropped = outgoing.withLock { outgoing in
            let dropped = outgoing.filter { !ids.contains($0.key) }
            for id in dropped.keys { outgoing[id] = nil }
            return dropped
        }
        guard !dropped.isEmpty else { return }
        queue.async { for snapshot in dropped.values { try? FileSystem.remove(snapshot.path) } }
    }

    /// Reads a piece; nil if it can't be read.
    func read(
        _ id: UInt64, offset: Int, byteCount: Int, completion: @escaping @Sendable ([UInt8]?) -> Void
    ) {
        guard let path = outgoing.withLock({ $0[id]?.path }) else { return completion(nil) }
        queue.async { [pace, logger] in
            do throws(FileError) {
                let bytes = try FileSystem.contents(of: path, from: offset, count: byteCount, pace: pace)
                completion(bytes?.count == byteCount ? bytes : nil)
            } catch {
                logger.error("a snapshot can't be read", metadata: ["error": "\(error)"])
                completion(nil)
            }
        }
    }

    // MARK: Receiving

    /// Puts a piece where it belongs, if the file reaches that far, and reports how far it reaches, durably.
    func store(
        _ outline: SnapshotOutline, offset: Int, bytes: [UInt8], for delegate: (any SnapshotDelegate)?,
        completion: @escaping @Sendable (Int) -> Void
    ) {
        let path = incomingPath(outline.id)
        queue.async { [self] in
            if bytes.isEmpty || offset == 0 {
                SnapshotFile.removeIncoming(in: directory, except: [path, delegate?.unfinishedSnapshot])
            }
            let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
            defer { if file >= 0 { close(file) } }
            let length = file < 0 ? 0 : Int(lseek(file, 0, SEEK_END))
            do throws(FileError) {
                guard file >= 0 else { throw .lastSystemError(path, "create") }
                guard offset <= length, offset + bytes.count > length else {
                    return completion(min(length, outline.byteCount))
                }
                lseek(file, off_t(offset), SEEK_SET)
                try bytes.withUnsafeBufferPointer { bytes throws(FileError) in
                    try FileSystem.write(UnsafeRawBufferPointer(bytes), to: file, path)
                }
                guard fdatasync(file) == 0 else { throw .lastSystemError(path, "fdatasync") }
                completion(offset + bytes.count)
            } catch {
                logger.error("a snapshot can't be written", metadata: ["error": "\(error)"])
                if file >= 0 { ftruncate(file, off_t(length)) }
                completion(length)
            }
        }
    }
}
