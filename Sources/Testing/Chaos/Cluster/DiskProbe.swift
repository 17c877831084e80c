import Basics
import Glibc
import Synchronization

/// Flushes a few bytes again and again beside the nodes: a payment waits for the disk, however good the cluster is.
final class DiskProbe: Sendable {
    private struct State {
        var longestMilliseconds = 0.0
        var isOver = false
    }

    private let state = Mutex(State())
    private let thread = Mutex<DedicatedThread?>(nil)

    /// - Parameter directory: on the nodes' disk.
    init(directory: String) {
        let started = DedicatedThread(name: "disk-probe") { [self] in
            let path = directory + "/disk-probe"
            let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
            defer {
                close(file)
                unlink(path)
            }
            var block = [UInt8](repeating: 1, count: 4_096)
            var former = 0.0
            while !state.withLock({ $0.isOver }) {
                let start = ContinuousClock.now
                pwrite(file, &block, block.count, 0)
                fdatasync(file)
                let milliseconds = (ContinuousClock.now - start) / .milliseconds(1)
                state.withLock { $0.longestMilliseconds = max($0.longestMilliseconds, former + milliseconds) }
                former = milliseconds
                usleep(10_000)
            }
        }
        thread.withLock { $0 = started }
    }

    /// The longest two flushes in a row, milliseconds: a payment waits for the one under way, and for its own.
    func end() -> Double {
        state.withLock { $0.isOver = true }
        thread.withLock { $0 }?.join()
        return state.withLock { ($0.longestMilliseconds * 10).rounded() / 10 }
    }
}
