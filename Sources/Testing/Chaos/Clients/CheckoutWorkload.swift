import Basics
import HTTPSClient

/// A business's checkouts: a payment that waits for its decision, and half a second later its outcome, by reference
/// and at the next node. Nothing is repeated.
///
/// There are more customers than the nodes' caches hold, and all have paid before the first fault. Each client makes
/// one checkout a second, so the rate holds as long as a checkout's two answers take half a second together.
///
/// Confined to the event loop of the cluster's HTTPS client.
final class CheckoutWorkload: @unchecked Sendable {
    /// The history names only these customers, because each named one's profile is read from every node at the end.
    static let checkedUsers = Set((0..<40).map(BusinessPayment.user))

    private static let customers = 2_000
    private static let batchSize = 250
    /// Four times what three overloaded nodes admit at once.
    private static let burstClients = 384

    private let cluster: TestCluster
    private let recorder: HistoryRecorder
    private var random: SeededRandom
    /// Lower numbers belong to the other workloads.
    private var lastClient = 100
    private var isRunning = true

    /// The payments of the latest burst that were taken, and those that got 429.
    private(set) var burstCounts = (taken: 0, refused: 0)
    private var isBursting = false
    private var burst: Task<Void, Never>?

    init(_ cluster: TestCluster, _ recorder: HistoryRecorder, seed: UInt64) {
        self.cluster = cluster
        self.recorder = recorder
        // Not the sequence of another workload, which would give the same ids.
        random = SeededRandom(seed: seed ^ 0xC4EC_0000_0000_0000)
    }

    func prepare() async throws {
        let client = makeClient()
        for first in stride(from: 0, to: Self.customers, by: Self.batchSize) {
            let payments = (first..<first + Self.batchSize).map { Payment(ofCustomer: $0, using: &random) }
            let groups = Dictionary(grouping: payments) { Self.checkedUsers.contains($0.user) }
            for group in [groups[true], groups[false]].compactMap(\.self) {
                let operation = decided(.batch(group, number: recorder.nextOperation()))
                let result = await client.perform(operation, persistent: true)
                guard result.outcome == .ok else {
                    throw ChaosError.late("the customers' first payments were not taken: \(result.problem ?? "")")
                }
            }
        }
    }

    /// Runs until `stop`, and then completes the checkouts that are under way.
    func run(perSecond: Int) async {
        let began = ContinuousClock.now
        await inParallel(perSecond) { [self] index in
            let client = makeClient()
            var due = began + .seconds(1) * index / perSecond
            while true {
                await cluster.client.sleep(until: due)
                guard isRunning, !Task.isCancelled, !recorder.isFull else { return }
                await checkOut(client, index)
                while due < .now { due += .seconds(1) }
            }
        }
    }

    func stop() { isRunning = false }

    /// Many more clients pay as fast as the nodes answer, until `endBurst`.
    func beginBurst() {
        isBursting = true
        burstCounts = (taken: 0, refused: 0)
        burst = Task(executorPreference: cluster.client.loopExecutor) {
            await self.inParallel(Self.burstClients) { [self] index in
                let client = makeClient()
                while isBursting, !recorder.isFull {
                    let result = await pay(makePayment(), client, index)
                    if result.status == 429 { burstCounts.refused += 1 }
                    if result.outcome == .ok {
                        burstCounts.taken += 1
                    } else {
                        await cluster.client.sleep(until: .now + .milliseconds(250))
                    }
                }
            }
        }
    }

    func endBurst() async {
        isBursting = false
        await burst?.value
    }

    private func checkOut(_ client: ChaosClient, _ index: Int) async {
        let payment = makePayment()
        let result = await pay(payment, client, index)
        guard result.outcome == .ok else { return }
        await cluster.client.sleep(until: .now + BusinessPayment.outcomeDelay)
        let outcome = random.oneIn(10) ? "declined" : "authorised"
        await client.attempt(.outcome(outcome, of: payment, number: recorder.nextOperation()), at: node(index + 1))
    }

    private func pay(_ payment: Payment, _ client: ChaosClient, _ index: Int) async -> CallOutcome {
        await client.attempt(decided(.pay(payment, number: recorder.nextOperation())), at: node(index))
    }

    private func decided(_ operation: ClientOperation) -> ClientOperation {
        var operation = operation.waiting()
        if !Self.checkedUsers.isSuperset(of: operation.users ?? []) { operation.users = nil }
        return operation
    }

    private func inParallel(_ count: Int, _ work: @escaping @Sendable (Int) async -> Void) async {
        await withTaskGroup(of: Void.self) { group in
            for index in 0..<count {
                group.addTask(executorPreference: cluster.client.loopExecutor) { await work(index) }
            }
        }
    }

    private func node(_ index: Int) -> Int { cluster.nodes[index % cluster.nodes.count] }

    private func makePayment() -> Payment {
        Payment(ofCustomer: .random(in: 0..<Self.customers, using: &random), using: &random)
    }

    private func makeClient() -> ChaosClient {
        lastClient += 1
        return ChaosClient(lastClient, cluster, recorder, random.fork())
    }
}
