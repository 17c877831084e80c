import API
import Foundation
import Glibc
import HTTPSClient
import NIOCore

/// Asks every node for its state four times a second, for the timeline and for the checkers of leaders, indexes and
/// sizes.
///
/// Confined to the event loop of the cluster's HTTPS client.
final class Observer: @unchecked Sendable {
    private let cluster: TestCluster
    private let recorder: HistoryRecorder
    private var isRunning = true

    init(_ cluster: TestCluster, _ recorder: HistoryRecorder) {
        self.cluster = cluster
        self.recorder = recorder
    }

    func run() async {
        await withTaskGroup(of: Void.self) { group in
            for node in cluster.nodes {
                group.addTask(executorPreference: cluster.client.loopExecutor) { await self.watch(node) }
            }
        }
    }

    func stop() { isRunning = false }

    private func watch(_ node: Int) async {
        let lane = cluster.lane(to: node)
        var round = 0
        while isRunning {
            var view = await look(at: node, lane)
            // Sizes take longer to find out.
            if round % 8 == 0 {
                view.residentBytes = cluster.residentBytes(node)
                view.diskBytes = cluster.diskBytes(node)
            }
            recorder.record(.view(view))
            round += 1
            try? await Task.sleep(for: .milliseconds(250))
        }
    }

    private func look(at node: Int, _ lane: RequestLane) async -> ViewRecord {
        let at = recorder.now
        let ready = HTTPSRequest("GET", "/health/ready", token: nil)
        guard case .success(let readiness) = await lane.exchange(ready, body: nil, timeout: .seconds(2)) else {
            return ViewRecord(node: node, at: at, ready: false)
        }
        let status = HTTPSRequest("GET", "/cluster", token: cluster.operatorToken)
        guard case .success(let response) = await lane.exchange(status, body: nil, timeout: .seconds(2)),
            let view = response.decoded(ClusterStatus.self)
        else { return ViewRecord(node: node, at: at, ready: readiness.isSuccess) }
        return ViewRecord(
            node: node, at: at, ready: readiness.isSuccess, leader: view.leader.map { Int($0) }, term: view.term,
            commit: view.commitIndex, applied: view.appliedIndex,
            boot: view.identity.map { "\($0.life).\($0.boot)" },
            isProtected: !((view.problems ?? []) + view.clusterProblems).contains(where: \.endsProtection))
    }
}

extension TestCluster {
    /// A connection to one node, for use on the client's event loop.
    func lane(to node: Int) -> RequestLane { RequestLane(client: client, endpoints: [endpoint(node)], position: 0) }

    /// The node's resident memory without mapped files, which the kernel can drop; nil if it does not run.
    func residentBytes(_ node: Int) -> Int? {
        guard let process = processes.node(node),
            let text = try? String(contentsOfFile: "/proc/\(process.pid)/statm", encoding: .utf8)
        else { return nil }
        let pages = text.split(separator: " ").compactMap { Int($0) }
        return pages.count > 2 ? (pages[1] - pages[2]) * Int(sysconf(Int32(_SC_PAGESIZE))) : nil
    }

    /// The space that the files of the node's data directory take; nil if there is none.
    func diskBytes(_ node: Int) -> Int? {
        guard let names = FileManager.default.enumerator(atPath: layout.data(node)) else { return nil }
        var bytes = 0
        for case let name as String in names {
            var status = stat()
            if lstat("\(layout.data(node))/\(name)", &status) == 0 { bytes += Int(status.st_blocks) * 512 }
        }
        return bytes
    }
}
