import Basics
import Coordinator
import Ledger
import Logging

/// Rewrites the state's files once a week, from when retention first deletes.
///
/// A record that retention has removed stays in the files until a merge takes its whole partition. On a cluster with few
/// payments that could take years.
struct RetentionCompaction: NodePart {
    private static let periodMicroseconds: Int64 = 7 * 86_400_000_000

    let core: NodeCore

    /// The file has the time at which the last compaction began.
    private var path: String { directory.path + "/compacted" }

    func run() async {
        var last = readLast()
        await repeating("the state's files can't be rewritten yet") {
            guard coordinator.known(\.privacy.expiredBeforeMicroseconds) != nil else { return }
            let (now, standing) = coordinator.clock.reading
            guard standing == .agreed, last.map({ abs(now - $0) >= Self.periodMicroseconds }) ?? true else { return }
            // The first week begins with the first deletion.
            if last != nil {
                try await coordinator.purgeCheckpoints(givesWay: true)
                logger.info("the state's files are rewritten without what retention has deleted")
            }
            try FileSystem.replace(path, by: Array("\(now)".utf8))
            last = now
        }
    }

    /// An unreadable file counts as long ago.
    private func readLast() -> Int64? {
        guard FileSystem.exists(path) else { return nil }
        return (try? FileSystem.contents(of: path)).flatMap { Int64(String(decoding: $0, as: UTF8.self)) } ?? 0
    }
}
