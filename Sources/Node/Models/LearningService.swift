import API
import Basics
import Coordinator
import FoundationEssentials
import Gateway
import Glibc
import Ledger
import Logging
import Metrics
import Raft
import Replica
import ServiceLifecycle
import Services
import Synchronization

/// Lets the cluster train models on its own payments. One node does it, and not the leader.
///
/// Each step is a process of its own (`redoubt learn`), which reads this node's PostgreSQL. What it finds out becomes a
/// change of the log like an operator's, and only if the models in use are still those that it compared.
final class LearningService: Service, NodePart {
    private static let author: Author = "redoubt"
    private static let firstStepSeconds = 60

    let core: NodeCore
    private let settings: NodeConfiguration.Learning
    private let configurationPath: String
    private let modelPath: String
    /// Of the step under way.
    private let process = Mutex<pid_t?>(nil)
    private let timer = Timer(label: "redoubt_learning_step_seconds")

    init(_ core: NodeCore, configurationPath: String) {
        self.core = core
        settings = core.configuration.learning
        self.configurationPath = configurationPath
        modelPath = core.directory.path + "/learned.model"
    }

    func run() async {
        guard settings.isEnabled else {
            try? await gracefulShutdown()
            return
        }
        await cancelWhenGracefulShutdown {
            await withTaskCancellationHandler {
                var next = ContinuousClock.now + .seconds(Self.firstStepSeconds)
                var last: (frauds: UInt64, at: ContinuousClock.Instant)?
                while await sleepUntilNext(.seconds(5)) {
                    guard ContinuousClock.now >= next, self.isResponsible else { continue }
                    next = .now + .seconds(60 * self.settings.minutesBetweenSteps)
                    // Without new frauds only the days that pass can change the outcome.
                    let known = await self.knownFrauds
                    if let last, last.frauds == known, .now - last.at < .seconds(86_400) { continue }
                    last = await self.step() ? known.map { ($0, .now) } : nil
                }
            } onCancel: {
                self.stopProcess()
            }
        }
    }

    private func stopProcess() {
        if let process = process.withLock({ $0 }) { kill(process, SIGKILL) }
    }

    private var isResponsible: Bool { responsibleNode == node }

    /// The voter with the lowest number that does not lead; nil without a leader.
    private var responsibleNode: NodeID? {
        let overview = replica.overview
        guard let leader = overview.status.leader, coordinator.clusterVersion >= .v0_2 else { return nil }
        let voters = overview.current.membership.voters
        return voters.filter { $0 != leader }.min() ?? voters.first
    }

    /// Frauds that became known of payments which the active model has judged.
    private var knownFrauds: UInt64? {
        get async {
            guard let models = try? await coordinator.models.models(),
                let active = models.models.first(where: { $0.state == .active })
            else { return nil }
            return (active.report?.truePositives ?? 0) + (active.report?.falseNegatives ?? 0)
        }
    }

    /// False if it has not come to its end.
    private func step() async -> Bool {
        let began = ContinuousClock.now
        do {
            try coordinator.checkTables()
            let step = try await runProcess()
            let detail = try await carryOut(step) ?? step.detail
            Counter(label: "redoubt_learning_steps_total", dimensions: [("action", step.action.rawValue)]).increment()
            timer.recordNanoseconds((ContinuousClock.now - began).nanoseconds)
            logger.info("learning", metadata: ["action": "\(step.action)", "detail": "\(detail)"])
            await note(detail, hasFailed: false)
            return true
        } catch {
            guard isResponsible, !Task.isCancelled else {
                logger.info("learning has stopped, or moved to another node")
                return false
            }
            Counter(label: "redoubt_learning_steps_total", dimensions: [("action", "failed")]).increment()
            logger.warning("a step of learning failed", metadata: ["error": "\(error)"])
            history.record(.learning, term: replica.overview.status.term, index: nil, "a training failed: \(error)")
            await note("\(error)", hasFailed: true)
            return false
        }
    }

    /// For `model list` at every node. The log has it already, and the next step notes its own.
    private func note(_ detail: String, hasFailed: Bool) async {
        guard coordinator.clusterVersion >= .v0_3 else { return }
        let note = TrainingNote(
            node: node.number, hasFailed: hasFailed, detail: detail, timeMicroseconds: coordinator.clock.now)
        _ = try? await coordinator.change(note, by: Self.author)
    }

    private func runProcess() async throws -> LearningStep {
        // Leadership may move to this node, which then leaves the work to another one.
        let watch = Task {
            while await sleepUntilNext(.seconds(5)) {
                if let responsibleNode, responsibleNode != node { return stopProcess() }
            }
        }
        defer { watch.cancel() }
        let arguments = [
            "/proc/self/exe", "learn", "--node", configurationPath, "--output", modelPath, "--payments",
            "\(settings.payments)", "--time", "\(coordinator.clock.now)",
        ]
        let (status, output) = try await SystemCommand.result(arguments, environment: ["OPENBLAS_NUM_THREADS": "1"]) {
            process in self.process.withLock { $0 = process }
        }
        process.withLock { $0 = nil }
        guard status == 0, let line = output.split(separator: "\n").last else {
            throw SystemCommand.Failure(command: "redoubt learn", status: status, output: output)
        }
        return try JSONDocument.decode(LearningStep.self, from: line.utf8)
    }

    /// Returns why it has not done what the step says, or nil.
    private func carryOut(_ step: LearningStep) async throws -> String? {
        guard step.action != .wait else { return nil }
        let models = try await coordinator.models.models()
        guard models.active == step.active, models.shadow == step.shadow else {
            return "the models have changed while one was trained; nothing is done"
        }
        switch step.action {
        case .wait: break
        case .shadow:
            try await makeRoom(models)
            let artifact = [UInt8](try Data(contentsOf: URL(fileURLWithPath: modelPath)))
            unlink(modelPath)
            let receipt = try await coordinator.registry.change(.pushModel(artifact), author: Self.author)
            guard let id = receipt.model.flatMap({ ModelID($0) }) else { return nil }
            try await record(
                step, coordinator.registry.change(.shadowModel(id), author: Self.author), "model \(id) in the shadow")
        case .activate:
            guard let id = step.shadow.flatMap({ ModelID($0) }) else { return nil }
            if models.active == nil, let last = models.history.first(where: { $0.role == "active" }) {
                return "\(last.author) lets the rules decide alone, so the model \(id) stays in the shadow"
            }
            let receipt = try await coordinator.registry.change(.activateModel(id), author: Self.author)
            record(step, receipt, "model \(id) " + (receipt.approval.map { "waits in request \($0)" } ?? "decides"))
        case .drop:
            guard let id = step.shadow.flatMap({ ModelID($0) }) else { return nil }
            try await record(
                step, coordinator.registry.change(.shadowModel(nil), author: Self.author), "model \(id) dropped")
            _ = try await coordinator.registry.change(.removeModel(id), author: Self.author)
        }
        return nil
    }

    /// The cluster keeps eight models. The oldest one that learning has brought goes first, but never the one before the
    /// active one.
    private func makeRoom(_ models: ModelCollection) async throws {
        guard models.models.count >= DetectionRegistry.modelsKept else { return }
        let previous = models.history.first { $0.role == "active" }?.previous
        let unused = models.models.first {
            $0.state == .stored && $0.pushedBy == Self.author.name && $0.id != previous
        }
        guard let id = unused.flatMap({ ModelID($0.id) }) else { return }
        _ = try await coordinator.registry.change(.removeModel(id), author: Self.author)
    }

    private func record(_ step: LearningStep, _ receipt: ChangeReceipt, _ what: String) {
        history.record(
            .learning, term: replica.overview.status.term, index: LogIndex(receipt.logIndex), "\(what): \(step.detail)")
    }
}
