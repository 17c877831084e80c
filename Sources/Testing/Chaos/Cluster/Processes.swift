import Basics
import Foundation
import Glibc
import Synchronization

/// A process that the suite started. The kernel reuses process ids, so the start time belongs to its identity.
package struct ChildProcess: Sendable, Hashable, Codable {
    package let pid: Int32
    /// In the kernel's ticks since boot.
    package let startTicks: UInt64

    /// Nil if there is no such process.
    init?(pid: Int32) {
        guard let fields = Self.fields(of: pid) else { return nil }
        self.pid = pid
        startTicks = fields.startTicks
    }

    /// Starts a program in a session of its own. Its output is appended to a file.
    package static func spawn(
        _ arguments: [String], environment: [String: String] = [:], output: String
    ) throws -> ChildProcess {
        let file = open(output, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw ChaosError.system("opening \(output)", code: errno) }
        defer { close(file) }
        let pid = try SystemCommand.start(arguments, environment: environment, output: file)
        // It exists until it is reaped, even if it has ended already.
        return ChildProcess(pid: pid)!
    }

    /// False once it has ended.
    package var isAlive: Bool {
        var status: Int32 = 0
        // A child has ended when it is reaped. Its first thread may be gone earlier, while others still hold its ports.
        let reaped = waitpid(pid, &status, WNOHANG)
        if reaped >= 0 { return reaped == 0 }
        // The process of an earlier run, or a child's own child.
        guard let fields = Self.fields(of: pid) else { return false }
        return fields.state != "Z" && fields.state != "X" && fields.startTicks == startTicks
    }

    package func signal(_ number: Int32) {
        guard isAlive else { return }
        _ = Glibc.kill(pid, number)
    }

    /// Ends it by SIGKILL, and waits for its end.
    package func kill() async throws {
        signal(SIGKILL)
        guard await waitUntilGone(seconds: 10) else { throw ChaosError.late("process \(pid) does not die") }
    }

    /// False if it still runs when the time is up.
    package func waitUntilGone(seconds: Double) async -> Bool {
        await holds(within: seconds, every: 10) { !isAlive }
    }

    /// `T` while it is stopped by a signal, `Z` once it has ended; nil when it is gone.
    var state: Character? { Self.fields(of: pid)?.state }

    /// The process and its children.
    var family: [ChildProcess] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        return [self]
            + names.compactMap { Int32($0) }.filter { Self.fields(of: $0)?.parent == pid }
            .compactMap(ChildProcess.init)
    }

    private static func fields(of pid: Int32) -> (state: Character, parent: Int32, startTicks: UInt64)? {
        guard let text = try? String(contentsOfFile: "/proc/\(pid)/stat", encoding: .utf8),
            let end = text.lastIndex(of: ")")
        else { return nil }
        // Behind the name come fields 3 (state), 4 (parent) and 22 (start time) of proc(5).
        let fields = text[text.index(after: end)...].split(separator: " ")
        guard fields.count > 19, let state = fields[0].first, let parent = Int32(fields[1]),
            let start = UInt64(fields[19])
        else { return nil }
        return (state, parent, start)
    }
}

/// The processes of a test cluster. They are also written to a file, where the next run finds what a killed run has
/// left.
final class Processes: Sendable {
    private struct State: Sendable {
        var nodes: [Int: ChildProcess] = [:]
        var databases: [Int: ChildProcess] = [:]
        var helpers: [ChildProcess] = []
        /// Nodes that should be running.
        var wanted: Set<Int> = []
    }

    private let state = Mutex(State())
    private let stateFile: String

    init(stateFile: String) {
        self.stateFile = stateFile
    }

    func node(_ node: Int) -> ChildProcess? { state.withLock { $0.nodes[node] } }
    func database(_ node: Int) -> ChildProcess? { state.withLock { $0.databases[node] } }

    func setNode(_ node: Int, _ process: ChildProcess) throws {
        try change {
            $0.nodes[node] = process
            $0.wanted.insert(node)
        }
    }

    func setDatabase(_ node: Int, _ process: ChildProcess) throws {
        try change { $0.databases[node] = process }
    }

    func addHelper(_ process: ChildProcess) throws {
        try change { $0.helpers.append(process) }
    }

    /// From now on the node may end.
    func expectEnd(of node: Int) {
        state.withLock { _ = $0.wanted.remove(node) }
    }

    /// Nodes that have ended unexpectedly.
    var lost: [Int] {
        state.withLock { state in
            state.wanted.filter { state.nodes[$0]?.isAlive != true }.sorted()
        }
    }

    private func change(_ body: (inout sending State) -> Void) throws {
        let all = state.withLock { state in
            body(&state)
            return Array(state.nodes.values) + Array(state.databases.values) + state.helpers
        }
        try JSONEncoder().encode(all).write(to: URL(fileURLWithPath: stateFile), options: .atomic)
    }
}
