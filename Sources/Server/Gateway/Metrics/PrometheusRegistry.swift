public import CoreMetrics
import Synchronization

/// Stores metrics and writes them in the Prometheus text format 0.0.4.
///
/// Also the backend of swift-metrics: counters become counters, meters and recorders become gauges, aggregating
/// recorders and timers become histograms. The type of a name is fixed, and the number of its label sets is limited.
/// Values beyond the limit are counted under the label value "other".
public final class PrometheusRegistry: MetricsFactory, Sendable {
    public static let defaultMaxSeriesPerName = 256
    public static let maxNames = 1024

    enum Series: Sendable {
        case counter(PrometheusCounter)
        case gauge(PrometheusGauge)
        case histogram(PrometheusHistogram)
    }

    struct Family: Sendable {
        var help: String?
        /// Keyed by the written labels: `route="/metrics",status="200"`.
        var series: [String: Series] = [:]
    }

    private let maxSeriesPerName: Int
    private let families = Mutex<[String: Family]>([:])
    private let collectors = Mutex<[@Sendable () -> Void]>([])

    public init(maxSeriesPerName: Int = PrometheusRegistry.defaultMaxSeriesPerName) {
        precondition(maxSeriesPerName > 0, "a name has at least one series")
        self.maxSeriesPerName = maxSeriesPerName
    }

    /// Sets a metric's HELP line.
    public func describe(_ name: String, _ help: String) {
        let name = PrometheusText.metricName(name)
        families.withLock { families in
            guard families[name] != nil || families.count < Self.maxNames else { return }
            families[name, default: Family()].help = help
        }
    }

    /// Runs `update` before each exposition, for gauges whose values are read on demand.
    public func onCollect(_ update: @escaping @Sendable () -> Void) {
        collectors.withLock { $0.append(update) }
    }

    public func counter(_ name: String, _ labels: [(String, String)] = []) -> PrometheusCounter {
        let made = series(name, labels) { .counter(PrometheusCounter()) }
        if case .counter(let counter) = made { return counter }
        return PrometheusCounter()
    }

    public func gauge(_ name: String, _ labels: [(String, String)] = []) -> PrometheusGauge {
        let made = series(name, labels) { .gauge(PrometheusGauge()) }
        if case .gauge(let gauge) = made { return gauge }
        return PrometheusGauge()
    }

    /// Replaces all series of a gauge, for labels that come and go. The caller bounds their number.
    func replaceGauges(_ name: String, with values: [(labels: [(String, String)], value: Double)]) {
        var series: [String: Series] = [:]
        for (labels, value) in values {
            let gauge = PrometheusGauge()
            gauge.set(value)
            series[PrometheusText.labels(labels)] = .gauge(gauge)
        }
        families.withLock { $0[name, default: Family()].series = series }
    }

    public func histogram(
        _ name: String, _ labels: [(String, String)] = [], bounds: [Double] = PrometheusHistogram.durationBounds
    ) -> PrometheusHistogram {
        let made = series(name, labels) { .histogram(PrometheusHistogram(bounds: bounds)) }
        if case .histogram(let histogram) = made { return histogram }
        return PrometheusHistogram(bounds: bounds)
    }

    /// All metrics as text, in a fixed order: by name, then by labels.
    public func exposition() -> [UInt8] {
        for update in collectors.withLock({ $0 }) { update() }
        let families = families.withLock { $0 }
        var text: [UInt8] = []
        text.reserveCapacity(16_384)
        for (name, family) in families.sorted(by: { $0.key < $1.key }) where !family.series.isEmpty {
            PrometheusText.append(name, family, to: &text)
        }
        return text
    }

    /// The series with these labels, created if necessary. If the name has another type already, the caller gets a
    /// series that is not exposed, which is harmless.
    private func series(_ name: String, _ labels: [(String, String)], _ make: () -> Series) -> Series {
        let name = PrometheusText.metricName(name)
        let key = PrometheusText.labels(labels)
        return families.withLock { families in
            if let known = families[name]?.series[key] { return known }
            guard families[name] != nil || families.count < Self.maxNames else { return make() }
            var family = families[name] ?? Family()
            let made = make()
            if let other = family.series.values.first, other.kind != made.kind { return made }
            var place = key
            if family.series.count >= maxSeriesPerName {
                place = PrometheusText.labels(labels.map { ($0.0, "other") })
                if let overflow = family.series[place] { return overflow }
                // The series for values beyond the limit need room too: one for each set of label names.
                guard family.series.count < maxSeriesPerName * 2 else { return made }
            }
            family.series[place] = made
            families[name] = family
            return made
        }
    }

    // MARK: MetricsFactory

    public func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        counter(label, dimensions)
    }

    public func makeFloatingPointCounter(
        label: String, dimensions: [(String, String)]
    ) -> any FloatingPointCounterHandler {
        counter(label, dimensions)
    }

    public func makeMeter(label: String, dimensions: [(String, String)]) -> any MeterHandler {
        gauge(label, dimensions)
    }

    public func makeRecorder(label: String, dimensions: [(String, String)], aggregate: Bool) -> any RecorderHandler {
        aggregate ? histogram(label, dimensions, bounds: PrometheusHistogram.sizeBounds) : gauge(label, dimensions)
    }

    public func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        histogram(label, dimensions)
    }

    // Metrics live as long as the process, because Prometheus would see a series that vanishes as a reset.
    public func destroyCounter(_ handler: any CounterHandler) {}
    public func destroyFloatingPointCounter(_ handler: any FloatingPointCounterHandler) {}
    public func destroyMeter(_ handler: any MeterHandler) {}
    public func destroyRecorder(_ handler: any RecorderHandler) {}
    public func destroyTimer(_ handler: any TimerHandler) {}
}

extension PrometheusRegistry.Series {
    enum Kind: String { case counter, gauge, histogram }

    var kind: Kind {
        switch self {
        case .counter: .counter
        case .gauge: .gauge
        case .histogram: .histogram
        }
    }
}
