import Foundation

/// Ways in which a leader is lost.
package enum FailoverKind: String, CaseIterable, Sendable, Codable {
    case crash, blackhole
    case sendOnly = "send-only"
    case receiveOnly = "receive-only"
    case stop
    case diskStall = "disk-stall"
    case transfer

    var fault: ClusterFault {
        switch self {
        case .crash: .kill(.leader)
        case .blackhole: .partition(.blackhole)
        case .sendOnly: .partition(.sendOnly)
        case .receiveOnly: .partition(.receiveOnly)
        case .stop: .pause(.leader)
        case .diskStall: .diskStall(.leader)
        case .transfer: .transfer()
        }
    }

    package var needsNetwork: Bool { fault.needs.contains(.network) }

    /// The limit of the 99th percentile of the pauses.
    package var limitMilliseconds: Double {
        switch self {
        case .crash: 500
        case .blackhole, .sendOnly, .receiveOnly, .stop: 1_500
        case .diskStall: 3_000
        case .transfer: 150
        }
    }
}

/// The results of all rounds of one kind.
package struct FailoverSample: Sendable, Codable {
    package var kind: FailoverKind
    /// For each round the time without an acknowledgement, milliseconds.
    package var pauses: [Double]
    package var posts = 0
    /// Posts to running nodes that failed.
    package var failed: Int
    package var firstFailure: String?
    /// Rounds whose fault had no effect. They are not among the pauses.
    package var toothless: Int

    package init(kind: FailoverKind, pauses: [Double] = [], failed: Int = 0, toothless: Int = 0) {
        self.kind = kind
        self.pauses = pauses
        self.failed = failed
        self.toothless = toothless
    }

    /// The smallest pause that this share of the rounds does not exceed; 0 without rounds.
    package func quantile(_ share: Double) -> Double {
        let sorted = pauses.sorted()
        guard !sorted.isEmpty else { return 0 }
        return sorted[min(sorted.count - 1, max(0, Int((Double(sorted.count) * share).rounded(.up)) - 1))]
    }

    package var isPass: Bool {
        !pauses.isEmpty && failed == 0 && toothless == 0 && quantile(0.99) <= kind.limitMilliseconds
    }

    package var line: String {
        func text(_ value: Double) -> String { "\((value * 10).rounded() / 10)" }
        return "\(isPass ? "PASS" : "FAIL") \(kind.rawValue): \(pauses.count) rounds, p50 \(text(quantile(0.5))) ms, "
            + "p95 \(text(quantile(0.95))), p99 \(text(quantile(0.99))), max \(text(quantile(1))), "
            + "limit of p99 \(text(kind.limitMilliseconds)); \(failed) of \(posts) posts failed"
            + (toothless > 0 ? "; \(toothless) rounds had no effect" : "")
            + (firstFailure.map { "; \($0)" } ?? "")
    }

    /// The longest time without an acknowledgement after a fault began, milliseconds. A leader whose disk stalls, or
    /// that hands over, still serves for a while, so the pause may begin later than the fault.
    /// - Parameter acknowledgements: microseconds, in any order.
    package static func pause(since fault: Int64, _ acknowledgements: [Int64]) -> Double {
        var last = fault
        var longest: Int64 = 0
        for time in acknowledgements.sorted() where time >= fault {
            longest = max(longest, time - last)
            last = time
        }
        return Double(longest) / 1_000
    }
}

/// The pauses of all rounds as JSON and as a picture, which has a dot for each round on a logarithmic scale.
package enum FailoverReport {
    package static func write(_ samples: [FailoverSample], to directory: String) throws {
        try ClusterHome.makeDirectory(directory, permissions: 0o755)
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        try encoder.encode(samples).write(to: URL(fileURLWithPath: directory + "/failover.json"))
        try picture(samples).write(to: directory + "/failover.html")
    }

    private static func picture(_ samples: [FailoverSample]) -> SVGPage {
        var page = SVGPage(title: "Pauses when the leader is lost", width: 1_000, height: 40 + samples.count * 50)
        for sample in samples { page.paragraph(sample.line) }
        // From 1 ms to 10 s.
        func x(_ milliseconds: Double) -> Double { 120 + log10(max(1, milliseconds)) / 4 * 860 }
        let bottom = Double(20 + samples.count * 50)
        for power in 0...4 {
            let milliseconds = pow(10, Double(power))
            page.line(x(milliseconds), 10, x(milliseconds), bottom, stroke: "#ddd")
            page.label(
                x(milliseconds), bottom + 14,
                milliseconds < 1_000 ? "\(Int(milliseconds)) ms" : "\(Int(milliseconds / 1_000)) s", anchor: "middle")
        }
        for (row, sample) in samples.enumerated() {
            let y = Double(30 + row * 50)
            page.label(110, y + 10, sample.kind.rawValue, anchor: "end")
            page.line(
                x(sample.kind.limitMilliseconds), y - 12, x(sample.kind.limitMilliseconds), y + 26, stroke: "#c00")
            for (position, pause) in sample.pauses.enumerated() {
                page.circle(x(pause), y + Double(position % 8) * 3 - 6, radius: 2, fill: "#2a6f97")
            }
            page.line(x(sample.quantile(0.5)), y - 10, x(sample.quantile(0.5)), y + 22, stroke: "#333")
        }
        return page
    }
}
