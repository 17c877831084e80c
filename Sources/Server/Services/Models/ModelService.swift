public import API
import Basics
public import Coordinator
import Detection
public import Ledger
import LedgerStore
import Raft

/// The stored models, and how they do.
public struct ModelService: LedgerService {
    let coordinator: Coordinator

    public func models(
        consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> ModelCollection {
        let (registry, changes, reports, training) = try await coordinator.read(consistency) { state, _ in
            let reports = state.registry.models.map { state.control.report(of: $0.id) ?? ModelReport() }
            return (state.registry, state.changes, reports, state.training)
        }
        var models: [ModelSummary] = []
        for (model, report) in zip(registry.models, reports) {
            let header: ModelHeader
            do {
                header = try DetectionModel(decoding: model.artifact).header
            } catch {
                throw .internal("a stored model can't be read: \(error)")
            }
            models.append(
                ModelSummary(
                    id: model.id.description, name: header.name,
                    state: model.id == registry.activeModel
                        ? .active : model.id == registry.shadowModel ? .shadow : .stored,
                    bytes: model.artifact.count, createdAt: RFC3339.text(header.createdAtMicroseconds),
                    trainedFrom: RFC3339.text(header.trainedFromMicroseconds),
                    trainedTo: RFC3339.text(header.trainedToMicroseconds), rows: header.rows, frauds: header.frauds,
                    seeds: header.seeds, metrics: header.metrics.filter { $0.value.isFinite },
                    pushedBy: model.mark.author, pushedAt: RFC3339.text(model.mark.timeMicroseconds),
                    logIndex: changes.index(of: model.mark.revision)?.rawValue, report: ModelSummary.Report(report)))
        }
        var collection = ModelCollection(
            models: models, previous: (registry.modelToRollBackTo ?? nil)?.description,
            history: registry.activations.reversed().map { activation in
                ModelCollection.Activation(
                    model: activation.model?.description, role: activation.role.name,
                    previous: activation.previous?.description, rollback: activation.isRollBack,
                    author: activation.mark.author, time: RFC3339.text(activation.mark.timeMicroseconds),
                    logIndex: changes.index(of: activation.mark.revision)?.rawValue)
            })
        collection.training = training.map {
            .init(node: $0.node, time: RFC3339.text($0.timeMicroseconds), failed: $0.hasFailed, detail: $0.detail)
        }
        if !coordinator.options.trainsModels {
            collection.nextTraining = "off at this node (learning.enabled is false)"
        } else if training == nil, consistency != .local {
            // Local reads, such as those for metrics, must not wait for PostgreSQL.
            collection.nextTraining = await firstTraining()
        }
        return collection
    }

    private func firstTraining() async -> String {
        let needed = LearningStep.firstFrauds
        guard let frauds = try? await store.fraudLabels(after: .zero, upTo: needed).count else {
            return "the first training needs \(needed) known frauds; this node can't count them now"
        }
        if frauds < needed { return "\(frauds) known frauds; the first training needs \(needed)" }
        let state = clusterVersion >= .v0_3 ? "the first step is due" : "steps show here once the upgrade is finished"
        return "at least \(needed) known frauds; \(state)"
    }

    public func modelArtifact(
        _ id: ModelID, consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> [UInt8] {
        guard let model = try await coordinator.registry.current(consistency).registry.model(id) else {
            throw .notFound(what: "model \(id)")
        }
        return model.artifact
    }

    /// Equal artifacts have equal ids.
    static func modelID(of artifact: [UInt8]) throws(BackendError) -> ModelID {
        guard 1...DetectionRegistry.modelBytes ~= artifact.count else {
            throw .invalid([
                InvalidField(
                    field: "model", reason: "must be 1 to \(DetectionRegistry.modelBytes) bytes, has \(artifact.count)")
            ])
        }
        let header: ModelHeader
        do {
            header = try DetectionModel(decoding: artifact).header
        } catch {
            throw .invalid([InvalidField(field: "model", reason: "\(error)")])
        }
        let times = [header.createdAtMicroseconds, header.trainedFromMicroseconds, header.trainedToMicroseconds]
        guard times.allSatisfy((0...RFC3339.maxMicroseconds).contains) else {
            throw .invalid([InvalidField(field: "model", reason: "has a time before 1970 or after 9999 in its header")])
        }
        guard let id = ModelID(header.id) else { throw .internal("a model has the id \(header.id)") }
        return id
    }
}

extension ModelSummary.Report {
    /// Nil for a model that has not scored.
    init?(_ report: ModelReport) {
        guard report.scored > 0 else { return nil }
        self.init(
            scored: report.scored, truePositives: report.truePositives, falsePositives: report.falsePositives,
            falseNegatives: report.falseNegatives, trueNegatives: report.trueNegatives, precision: report.precision,
            recall: report.recall, psi: report.stabilityIndex)
    }
}
