import API
import Basics
import Coordinator
import Dispatch
import Foundation
import Gateway
import Identity
import Logging
import Raft

/// The events of the cluster that this node saw, stored on disk for operators. A background queue writes them in order.
/// A line that can't be written is lost.
final class History: Sendable {
    private let file: HistoryFile<HistoryEvent>?
    private let queue = DispatchQueue(label: "redoubt.history", qos: .utility)
    private let logger: Logger

    init(_ directory: DataDirectory, logger: Logger) {
        self.logger = logger
        do {
            file = try HistoryFile(path: directory.history)
        } catch {
            logger.error("the history can't be kept", metadata: ["error": "\(error)"])
            file = nil
        }
    }

    func record(_ kind: HistoryEvent.Kind, term: Term, index: LogIndex?, _ detail: String) {
        let event = HistoryEvent(
            microseconds: wallClockMicroseconds(), kind: kind, term: term.rawValue,
            index: index?.rawValue, detail: detail)
        queue.async { [file, logger] in
            do {
                try file?.append(event)
            } catch {
                logger.error("the history can't be kept", metadata: ["error": "\(error)"])
            }
        }
    }

    /// Waits until all recorded events are written. A restart would lose the others.
    func flush() { queue.sync {} }

    /// Newest first.
    func newest(_ limit: Int) throws(BackendError) -> ClusterHistory {
        do {
            return ClusterHistory(events: try file?.newest(limit).reversed() ?? [])
        } catch {
            throw .internal("the history can't be read: \(error)")
        }
    }
}
