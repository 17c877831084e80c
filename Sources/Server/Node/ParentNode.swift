import Basics
import Glibc

/// Ties a process that a node starts to that node. Without the node nobody takes a result, and a restore test would go on
/// filling a database that no erasure reaches.
///
/// The kernel's signal for a parent's death would already come at the end of the thread that has started the process.
package enum ParentNode {
    private static let variable: String = "REDOUBT_PARENT"
    private static let lookMicroseconds: UInt32 = 100_000

    /// For the process to be started. It can't ask the system, because the node may be dead by then.
    static var environment: [String: String] { [variable: "\(getpid())"] }

    /// Ends this process together with its node, if a node has started it.
    package static func follow() {
        guard let text = getenv(variable), let node = pid_t(String(cString: text)) else { return }
        endIfOrphan(of: node)
        _ = DedicatedThread(name: "parent") {
            while true {
                usleep(lookMicroseconds)
                endIfOrphan(of: node)
            }
        }
    }

    private static func endIfOrphan(of node: pid_t) {
        if getppid() != node { _exit(1) }
    }
}
