import Gateway
import LedgerStore
import StateTransfer

extension Scrubber {
    func registerMetrics(in registry: PrometheusRegistry) {
        registry.describe("redoubt_scrub_age_seconds", "Time since a piece of this node's tables was compared, or 0.")
        registry.describe(
            "redoubt_scrub_gap_age_seconds", "Age of the oldest range of a table that could not be compared, or 0.")
        registry.describe("redoubt_scrub_passes_total", "Comparisons of a table that have come to its last piece.")
        registry.describe(
            "redoubt_differing_piece", "1 for the first piece in which this node differs from the majority.")
        registry.describe("redoubt_database_damaged", "1 while this node's PostgreSQL has a bad page or a wrong count.")
        registry.onCollect { [self, unowned registry] in
            registry.gauge("redoubt_scrub_age_seconds").set(ageSeconds)
            registry.gauge("redoubt_database_damaged").set(Int64(damageReport.hasStoreFault ? 1 : 0))
            for table in LedgerTable.allCases {
                registry.gauge("redoubt_scrub_gap_age_seconds", [("table", table.rawValue)])
                    .set(gapAgeSeconds(of: table))
            }
        }
    }
}
