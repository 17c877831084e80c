package import Basics
import Detection

/// The figures that show a model's health. They need only probabilities and missing inputs, so they serve any kind of
/// model.
package struct ModelWatch: Sendable, Equatable {
    package static let dayMicroseconds: Int64 = Limits.dayMicroseconds

    let model: ModelID
    /// The scores since the model last became active or went into shadow.
    package fileprivate(set) var scores = ScoreHistory()
    package fileprivate(set) var frauds = FraudForecast()
    package fileprivate(set) var inShadow = ShadowDecisions()
    package private(set) var flagged = FlaggedPayments()

    init(model: ModelID, startMicroseconds: Int64) {
        self.model = model
        frauds = FraudForecast(startMicroseconds: startMicroseconds)
    }

    fileprivate mutating func countFlagged(_ payment: borrowing PaymentEvent, known: Int64, frauds change: Int64 = 0) {
        guard payment.occurredAtMicroseconds >= frauds.startMicroseconds else { return }
        flagged.known &+= known
        flagged.frauds &+= change
    }
}

/// A model's probability for a payment. An outcome that changes the payment's course carries it.
package struct ModelPrediction: Sendable, Equatable {
    let model: ModelID
    let probability: Float
    let isFlagged: Bool

    /// - Parameter judged: how the same payment was judged.
    package init(model: ModelID, probability: Float, _ judged: JudgedPayment) {
        self.model = model
        self.probability = probability
        isFlagged = model == judged.model ? judged.isFlagged : judged.isFlaggedByShadow
    }
}

/// A watch for each stored model. The watches are part of the replicated state.
package struct ModelWatches: Sendable, Equatable {
    var all: [ModelWatch] = []

    package subscript(model: ModelID) -> ModelWatch? { index(of: model).map { all[$0] } }

    private func index(of model: ModelID?) -> Int? { all.firstIndex { $0.model == model } }

    /// Follows a change of the registry, and leaves exactly one watch for each stored model.
    mutating func reconcile(with registry: DetectionRegistry, _ reports: ModelReports, at time: Int64) {
        guard registry.version.watchesModels else { return }
        all = registry.models.map { model in
            guard var watch = self[model.id] else {
                // Payments that the model scored before it had this watch, such as before it was deleted and stored
                // again, have no prediction here. Their labels must not count either.
                let hasScored =
                    reports[model.id]?.scored ?? 0 > 0
                    || model.mark.revision == registry.revision
                        && registry.activations.contains { $0.model == model.id }
                return ModelWatch(model: model.id, startMicroseconds: hasScored ? time + 1 : 0)
            }
            if model.id != registry.activeModel, model.id != registry.shadowModel { watch.scores = ScoreHistory() }
            return watch
        }
    }

    /// Forgets everything. Payments that occurred before this time don't count.
    mutating func restart(at time: Int64) { all = all.map { ModelWatch(model: $0.model, startMicroseconds: time) } }

    mutating func count(_ records: [LedgerRecord], _ events: [PaymentEvent], by models: JudgingModels, at time: Int64) {
        let active = index(of: models.active)
        let shadow = index(of: models.shadow)
        for index in records.indices {
            let ruling = records[index].ruling
            let wentThrough = Course(ruling, events[index].outcome) == .wentThrough
            if let active, let probability = records[index].scores.model?.probability {
                all[active].add(probability, events[index], ruling, records[index].scores.missingInputs, time)
                if wentThrough, ruling.isFlagged { all[active].countFlagged(events[index], known: 1) }
            }
            if let shadow, let score = records[index].scores.shadow {
                all[shadow].add(score.probability, events[index], ruling, score.missingInputs, time)
                all[shadow].inShadow.add(ruling.decisionForAlerts, by: models.active, shadow: score.decision)
                if wentThrough, score.decision.isAlert { all[shadow].countFlagged(events[index], known: 1) }
            }
        }
    }

    mutating func count(_ label: LabelEvent, of judged: JudgedPayment) {
        guard label.payment.kind.isScored else { return }
        let wentThrough = Course(label.ruling, label.payment.outcome) == .wentThrough
        // This is 1 if the label makes the condition true, -1 if it makes it false, and otherwise 0.
        func change(_ holds: (Verdict?) -> Bool) -> Int64 {
            (holds(label.verdict) ? 1 : 0) - (holds(label.previous) ? 1 : 0)
        }
        let frauds = change { $0 == .fraud }
        let known = change { wentThrough || $0 != nil }
        for (model, isFlagged) in [(judged.model, judged.isFlagged), (judged.shadowModel, judged.isFlaggedByShadow)] {
            guard let index = index(of: model) else { continue }
            if wentThrough, frauds != 0 {
                all[index].frauds.addFraud(occurredAt: label.payment.occurredAtMicroseconds, count: frauds)
            }
            if isFlagged { all[index].countFlagged(label.payment, known: known, frauds: frauds) }
        }
    }

    mutating func count(_ outcome: OutcomeEvent, _ predictions: [ModelPrediction]) {
        let wentThrough = outcome.after.course == .wentThrough
        guard wentThrough != (outcome.before.course == .wentThrough) else { return }
        let count: Int64 = wentThrough ? 1 : -1
        let time = outcome.after.event.occurredAtMicroseconds
        for prediction in predictions {
            guard let index = index(of: prediction.model) else { continue }
            all[index].frauds.addPayment(prediction.probability, occurredAt: time, count: count)
            if outcome.after.verdict == .fraud { all[index].frauds.addFraud(occurredAt: time, count: count) }
            if prediction.isFlagged, outcome.after.verdict == nil {
                all[index].countFlagged(outcome.after.event, known: count)
            }
        }
    }
}

extension ModelWatch {
    fileprivate mutating func add(
        _ probability: Float, _ event: borrowing PaymentEvent, _ ruling: Ruling, _ missing: MissingInputs, _ time: Int64
    ) {
        scores.add(probability, of: event, lacking: missing, at: time)
        guard Course(ruling, event.outcome) == .wentThrough else { return }
        frauds.addPayment(probability, occurredAt: event.occurredAtMicroseconds)
    }
}

extension ModelWatch: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(model, scores, frauds, inShadow, flagged) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        model = try reader.next()
        scores = try reader.next()
        frauds = try reader.next()
        inShadow = try reader.next()
        flagged = try reader.next()
    }
}

extension ModelPrediction: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        model.encode(into: &writer)
        writer.write(probability)
        isFlagged.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        model = try reader.next()
        probability = try reader.readScore()
        isFlagged = try reader.next()
    }
}
