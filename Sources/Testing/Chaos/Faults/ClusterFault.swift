import Basics
import Synchronization

/// Something that goes wrong in a cluster, brought about from outside, and undone.
package struct ClusterFault: Sendable {
    /// Asked just before the fault ends: what shows that it took effect; nil if nothing does. A run in which a fault
    /// had no effect is no test of it, and does not pass.
    typealias Evidence = @Sendable () async throws -> String?

    /// What a fault ends or holds up. While it lasts, another fault of the same part of that node has no effect.
    enum Part: Sendable { case process, postgres }

    /// The name in reports.
    package let name: String
    package let needs: Set<Capability>
    package let shims: Set<Shim>
    let occupied: Part?
    let begin: @Sendable (FaultSite) async throws -> Evidence

    init(
        _ name: String, needs: Set<Capability> = [], shims: Set<Shim> = [], occupies occupied: Part? = nil,
        begin: @escaping @Sendable (FaultSite) async throws -> Evidence
    ) {
        self.name = name
        self.needs = needs
        self.shims = shims
        self.occupied = occupied
        self.begin = begin
    }
}

/// One occurrence of a fault: where it happens, which nodes may fail because of it, and what undoes it.
package final class FaultSite: Sendable {
    private struct State {
        var excused: Set<Int> = []
        var repairs: [@Sendable () async throws -> Void] = []
    }

    let cluster: TestCluster
    /// Marks what belongs to this fault, such as its packet filter rules. No other fault of the run has the same.
    let tag: String
    /// Nil in a run without them.
    let checkouts: CheckoutWorkload?
    private let seed: UInt64
    private let state = Mutex(State())

    init(cluster: TestCluster, tag: String, seed: UInt64, checkouts: CheckoutWorkload? = nil) {
        self.checkouts = checkouts
        self.cluster = cluster
        self.tag = tag
        self.seed = seed
    }

    /// A generator for this fault alone: each call returns one that begins at the same place.
    var random: SeededRandom { SeededRandom(seed: seed) }

    /// Nodes that may fail their clients from the fault's beginning until they are ready again.
    var excused: [Int] { state.withLock { $0.excused.sorted() } }

    func excuse(_ nodes: [Int]) { state.withLock { $0.excused.formUnion(nodes) } }

    /// Registers a step that undoes the fault. To be called before the harm is done, so that a fault that fails halfway
    /// is undone too. The step that was registered last runs first.
    func atEnd(_ repair: @escaping @Sendable () async throws -> Void) { state.withLock { $0.repairs.append(repair) } }

    /// Runs all repairs, also after one has failed. Throws the first error.
    func end() async throws {
        let repairs = state.withLock { state in
            defer { state.repairs = [] }
            return state.repairs
        }
        var failure: (any Error)?
        for repair in repairs.reversed() {
            do { try await repair() } catch { failure = failure ?? error }
        }
        if let failure { throw failure }
    }

    /// The node that a target means now.
    func node(_ target: FaultTarget) async throws -> Int {
        switch target {
        case .node(let node): return node
        case .leader: return try await cluster.awaitLeader()
        case .inTurn(let turn):
            if turn == 0 {
                let leader = try await cluster.awaitLeader()
                cluster.turns.withLock { $0 = [leader] + cluster.others(than: leader) }
            }
            return cluster.turns.withLock { $0[turn] }
        case .follower:
            let leader = try await cluster.awaitLeader()
            let running = cluster.nodes.filter { $0 != leader && cluster.isNodeRunning($0) }
            var random = random
            guard let node = running.randomElement(using: &random) else { throw ChaosError.missing("no follower runs") }
            return node
        }
    }

    /// The same, and the node is excused.
    func victim(_ target: FaultTarget) async throws -> Int {
        let node = try await node(target)
        excuse([node])
        return node
    }

    /// The nodes of a target that may be all of them. They are excused.
    func victims(_ target: FaultTarget?) async throws -> [Int] {
        if let target { return [try await victim(target)] }
        excuse(cluster.nodes)
        return cluster.nodes
    }
}

/// Which node a fault is for; decided when it begins.
package enum FaultTarget: Sendable, Equatable {
    case leader
    case follower
    case node(Int)
    /// Turn 0 is the leader. The following turns are the nodes that were its followers then.
    case inTurn(Int)

    var word: String {
        switch self {
        case .leader: "leader"
        case .follower: "follower"
        case .node(let node): "node-\(node)"
        case .inTurn(let turn): turn == 0 ? "leader" : "next"
        }
    }
}
