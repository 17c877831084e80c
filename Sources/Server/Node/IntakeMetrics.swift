import Coordinator
import Gateway
import Synchronization

/// Publishes the counts of an `IntakeWatch`.
final class IntakeMetrics: Sendable {
    private static let placeholders = "redoubt_placeholders_total"
    private static let mistyped = "redoubt_mistyped_fields_total"

    private let published = Mutex<IntakeWatch.Counts?>(nil)

    func register(in registry: PrometheusRegistry, watch: IntakeWatch) {
        registry.describe(Self.placeholders, "Payments that came to this node with a placeholder in this field.")
        registry.describe(Self.mistyped, "Payments in which this field was unusable, or did not fit its declared type.")
        // Both metrics exist from the start.
        _ = registry.counter(Self.placeholders, [("field", "user_id")])
        _ = registry.counter(Self.mistyped, [("field", "other")])
        registry.onCollect { [self, unowned registry] in
            func raise(_ name: String, from old: [String: Int]?, to new: [String: Int]) {
                for (field, count) in new {
                    registry.counter(name, [("field", field)]).increment(by: Int64(count - (old?[field] ?? 0)))
                }
            }
            published.withLock { published in
                let counts = watch.counts
                raise(Self.placeholders, from: published?.placeholders, to: counts.placeholders)
                raise(Self.mistyped, from: published?.mistyped, to: counts.mistyped)
                published = counts
            }
        }
    }
}
