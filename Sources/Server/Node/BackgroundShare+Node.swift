import Basics
import Gateway
import Metrics
import NIOCore

extension BackgroundShare {
    private static let restMetric = "redoubt_background_rest_seconds_total"
    private static let stateMetric = "redoubt_background_is_giving_way"

    /// A container's limit counts as the number of processors.
    convenience init(percentOfProcessors percent: Int) {
        self.init(
            cores: Double(max(1, System.coreCount) * percent) / 100,
            onRest: { FloatingPointCounter(label: Self.restMetric).increment(by: $0 / .seconds(1)) })
    }

    func registerMetrics(in registry: PrometheusRegistry) {
        registry.describe(Self.restMetric, "Time that background jobs have rested for decisions, summed over the jobs.")
        registry.describe(Self.stateMetric, "1 while decisions flow and background work keeps to its share, else 0.")
        // The counter exists from the start.
        _ = registry.counter(Self.restMetric)
        let state = registry.gauge(Self.stateMetric)
        registry.onCollect { [self] in state.set(Int64(isGivingWay ? 1 : 0)) }
    }
}
