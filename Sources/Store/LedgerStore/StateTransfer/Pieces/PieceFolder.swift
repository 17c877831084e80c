import Basics
import Glibc

/// The rows of a snapshot that is a list of pieces: a file for each piece, named by its digest. All calls block.
package struct PieceFolder: PieceSource {
    /// So many pieces are on their way at once.
    static let lanes = 4

    private let path: String

    /// All snapshots that a node receives share a folder, so one goes on where another has ended.
    package init(receivedIn directory: String) { path = directory + "/pieces" }

    package init(ofSnapshot file: String) {
        let name = file.split(separator: "/").last ?? ""
        path = name.hasPrefix("incoming-") ? "\(file.dropLast(name.count))pieces" : "\(file).pieces"
    }

    /// Makes the folder hold these pieces, durably. What it has already is checked, and not fetched again.
    ///
    /// - Parameters:
    ///   - progress: gets the bytes that are there, at least once a second.
    ///   - fetch: is called on several threads.
    package func gather(
        _ pieces: [PieceSummary], progress: (Int) -> Void, fetch: @escaping @Sendable (PieceSummary) throws -> [UInt8]
    ) throws {
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw FileError.lastSystemError(path, "create") }
        try FileSystem.synchronizeDirectory(of: path)
        let work = Monitor(Gathering(rest: pieces.withRows[...], lanes: Self.lanes))
        let threads = (0..<Self.lanes).map { _ in
            DedicatedThread(name: "pieces") {
                while let summary = work.withLock({ $0.failure == nil ? $0.rest.popFirst() : nil }) {
                    do {
                        if (try? rows(of: summary)) == nil { try add(try fetch(summary), as: summary) }
                        work.withLock { $0.bytes += summary.byteCount }
                    } catch {
                        work.withLock { if $0.failure == nil { $0.failure = error } }
                    }
                }
                work.update { $0.lanes -= 1 }
            }
        }
        while work.wait(timeoutMilliseconds: 1_000, until: { state -> Bool? in state.lanes == 0 ? true : nil }) == nil {
            progress(work.withLock { $0.bytes })
        }
        for thread in threads { thread.join() }
        if let failure = work.withLock({ $0.failure }) { throw failure }
    }

    private struct Gathering: Sendable {
        var rest: ArraySlice<PieceSummary>
        var lanes: Int
        var bytes = 0
        var failure: (any Error)?
    }

    private func file(_ summary: PieceSummary) -> String { "\(path)/\(summary.digest)" }

    private func add(_ bytes: [UInt8], as summary: PieceSummary) throws {
        guard summary.describes(bytes) else {
            throw FileError.damaged(path: file(summary), reason: "other rows have come for \(summary.piece)")
        }
        try FileSystem.replace(file(summary), by: bytes)
    }

    func has(_ summary: PieceSummary) -> Bool { FileSystem.exists(file(summary)) }

    package var isPaced: Bool { false }

    package func request(_ summary: PieceSummary) -> () throws -> [UInt8] { { try rows(of: summary) } }

    package func keepOpen() {}

    private func rows(of summary: PieceSummary) throws -> [UInt8] {
        guard let bytes = try FileSystem.contents(of: file(summary)), summary.describes(bytes) else {
            throw FileError.damaged(path: file(summary), reason: "it does not hold \(summary.piece)")
        }
        return bytes
    }

    /// Removes the folder too if nothing stays.
    package func remove(except pieces: [PieceSummary] = []) {
        guard FileSystem.exists(path) else { return }
        let kept = Set(pieces.map(\.digest))
        for name in (try? FileSystem.names(in: path)) ?? [] where !kept.contains(name) { unlink("\(path)/\(name)") }
        rmdir(path)
    }
}
