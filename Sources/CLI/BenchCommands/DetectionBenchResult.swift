import ClientCommands

struct DetectionBenchResult: CommandResult {
    let payments, users, batchSize: Int
    /// Payments a second of one core's time, in batches: features, all engines, decision, profiles.
    let batchTxPerS: Double
    /// Payments a second of real time; less on a machine that has other work.
    let batchTxPerWallS: Double
    /// One at a time, of users whose state the transformer's cache has.
    let single: LatencyResult
    /// One at a time, of other users.
    let singleNotCached: LatencyResult
    /// Payments for review or blocked. They cost more, because the models give reasons for them.
    let alertShare: Double
    /// The time that the standard rules take for a payment.
    let rulesUs: Double
    let memory: ProfileMemoryResult
    let modelBytes: Int
    let forest: ForestBenchResult
    /// With `--counters`: as `batchTxPerS`, with 12 own fields and 8 counters.
    var batchTxPerSWithCounters: Double?
    var counters: [CounterBenchResult]?

    var text: String {
        let lines = [
            "All engines and profiles, one core, \(payments) payments of \(users) users:",
            "  batches of \(batchSize)   \(Int(batchTxPerS)) payments/s of processor time"
                + " (\(Int(batchTxPerWallS)) of real time)",
            "  one at a time     \(single.text)",
            "  user not cached   \(singleNotCached.text)",
            "  alerts            \((alertShare * 100).rounded(places: 2)) % of payments",
            "  rules alone       \(rulesUs) µs a payment",
            "  a user            \(Int(memory.userBytes)) bytes, at most \(memory.userBytesBound); "
                + "\(memory.transformerCacheBytesPerUser) more while the transformer's cache has it",
            "  a merchant        \(Int(memory.merchantBytes)) bytes, at most \(memory.merchantBytesBound)",
            "  a device or IP    \(Int(memory.originBytes)) bytes",
            "  model             \(modelBytes) bytes",
        ]
        let counted =
            batchTxPerSWithCounters.map { ["  with 8 counters   \(Int($0)) payments/s of processor time"] } ?? []
        return (lines + counted + (counters ?? []).map(\.text) + forest.lines).joined(separator: "\n")
    }
}

/// Real time, and the thread's time on the processor.
struct LatencyResult: Encodable {
    let p50Us, p99Us, processorP50Us, processorP99Us: Double

    var text: String {
        "p50 \(p50Us) µs, p99 \(p99Us) µs (of processor time p50 \(processorP50Us) µs, p99 \(processorP99Us) µs)"
    }
}
