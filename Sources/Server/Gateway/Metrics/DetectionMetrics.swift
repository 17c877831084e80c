import API
import Coordinator
import Detection
import Ledger
import Services
import Synchronization

/// The metrics of labels, rules, lists and models.
final class DetectionMetrics: Sendable {
    private let registry: PrometheusRegistry
    private let isUpdating = Atomic<Bool>(false)
    /// The pairs of model and state that were written before. When a model changes its state, the old pair must become
    /// zero.
    private let written = Mutex<Set<[String]>>([])

    init(_ registry: PrometheusRegistry) {
        self.registry = registry
        for (name, help) in [
            ("redoubt_labels_total", "Labels that this node was sent, by verdict and outcome."),
            ("redoubt_rules_version", "The version of the rules that is active; 0: those that the program ships."),
            ("redoubt_rule_hits", "How often a rule has fired since this node judges, by rule and mode."),
            ("redoubt_counter_cells", "The cells of all counters of the active rules."),
            ("redoubt_counters_inexact", "Counters that may lack events of a window that ends now."),
            ("redoubt_models", "Models that the cluster keeps."),
            ("redoubt_model_state", "1 for what a model is (active, shadow, stored), else 0."),
            ("redoubt_model_scored", "Payments that a model has scored, live or in the shadow."),
            (
                "redoubt_model_labelled",
                "Labelled payments by what a model had said of them; positive: review or block."
            ),
            (
                "redoubt_model_precision",
                "The share of frauds among the flagged payments that have a label or went through."
            ),
            ("redoubt_model_recall", "Of the labelled frauds that a model scored, the share that it held back."),
            ("redoubt_alerts_last_day", "Payments of the last 24 hours that were not approved, by who chose them."),
            ("redoubt_held_back_last_day", "Doubtful payments of the last 24 hours, approved for lack of budget."),
            ("redoubt_observing", "1 while the cluster only observes, and every answer approves."),
            ("redoubt_lists", "Lists that rules look up."),
            ("redoubt_list_entries", "Entries of all lists together."),
        ] { registry.describe(name, help) }
        for (name, help) in ModelHealthMetrics.descriptions { registry.describe(name, help) }
        countInvalidLabels(0)
    }

    // MARK: Updated by requests

    func count(_ statuses: [LabelStatus], of labels: [ProposedLabel]) {
        for (label, status) in zip(labels, statuses) {
            let verdict = label.verdict?.name ?? "none"
            registry.counter("redoubt_labels_total", [("verdict", verdict), ("outcome", status.rawValue)])
                .increment(by: Int64(1))
        }
    }

    func countInvalidLabels(_ count: Int) {
        registry.counter("redoubt_labels_total", [("verdict", "none"), ("outcome", "invalid")])
            .increment(by: Int64(count))
    }

    // MARK: Updated for each scrape

    /// Reads what this node has applied, without asking others. While another request updates the numbers, they keep
    /// their previous values.
    func update(from services: LedgerServices, counters: CounterList) async {
        guard isUpdating.compareExchange(expected: false, desired: true, ordering: .acquiring).exchanged else { return }
        defer { isUpdating.store(false, ordering: .releasing) }
        if let rules = try? await services.rules.rules(version: nil, consistency: .local) {
            set("redoubt_rules_version", rules.version)
            for hits in (try? await services.rules.ownHits()) ?? [] {
                set("redoubt_rule_hits", hits.hits, [("rule", hits.rule), ("mode", hits.shadow ? "shadow" : "live")])
            }
        }
        set("redoubt_counter_cells", UInt64(counters.counters.reduce(0) { $0 + $1.cells }))
        set("redoubt_counters_inexact", UInt64(counters.counters.count { !$0.exact }))
        if let lists = try? await services.lists.lists(containing: nil, kind: nil, consistency: .local) {
            set("redoubt_lists", UInt64(lists.count))
            set("redoubt_list_entries", UInt64(lists.reduce(0) { $0 + $1.entries }))
        }
        if let control = try? await services.coordinator.control(.local) {
            set("redoubt_observing", control.registry.observing.isOn ? 1 : 0)
        }
        if let budget = try? await services.alerts.alertBudget(consistency: .local) {
            if let day = budget.lastDay {
                for (name, alerts) in [
                    ("budget", day.chosen), ("clear", day.clear), ("rule", day.ruled), ("block", day.blocked),
                ] {
                    set("redoubt_alerts_last_day", UInt64(alerts), [("by", name)])
                }
            }
            set("redoubt_held_back_last_day", UInt64(budget.lastDay?.heldBack ?? 0))
        }
        if let collection = try? await services.models.models(consistency: .local) {
            ModelHealthMetrics(collection).write(to: registry)
            let models = collection.models
            set("redoubt_models", UInt64(models.count))
            setStates(models)
            for model in models { setReport(of: model) }
        }
    }

    private func set(_ name: String, _ value: UInt64, _ labels: [(String, String)] = []) {
        registry.gauge(name, labels).set(Int64(clamping: value))
    }

    private func setStates(_ models: [ModelSummary]) {
        let current = Set(models.map { [$0.id, $0.state.rawValue] })
        let known = written.withLock { written in
            written.formUnion(current)
            return written
        }
        for pair in known {
            set("redoubt_model_state", current.contains(pair) ? 1 : 0, [("model", pair[0]), ("state", pair[1])])
        }
    }

    private func setReport(of model: ModelSummary) {
        let report = model.report
        set("redoubt_model_scored", report?.scored ?? 0, [("model", model.id)])
        for (outcome, count) in [
            ("true_positive", report?.truePositives), ("false_positive", report?.falsePositives),
            ("false_negative", report?.falseNegatives), ("true_negative", report?.trueNegatives),
        ] { set("redoubt_model_labelled", count ?? 0, [("model", model.id), ("outcome", outcome)]) }
        for (name, value) in [
            ("redoubt_model_precision", report?.precision), ("redoubt_model_recall", report?.recall),
        ] {
            if let value { registry.gauge(name, [("model", model.id)]).set(value) }
        }
    }
}
