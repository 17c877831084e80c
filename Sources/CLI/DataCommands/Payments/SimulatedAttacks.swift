import ClientCommands
import Generator
import HTTPSClient
import NIOCore

/// Posts generated payments and their labels in the order of time, a request after the other, and counts the decisions.
struct SimulatedAttacks {
    struct Count: Encodable {
        var payments = 0
        /// Not approved.
        var stopped = 0
        var blocked = 0
        /// Repetitions whose decision the cluster no longer has.
        var unknown = 0

        mutating func add(_ decision: String?) {
            payments += 1
            if decision == nil { unknown += 1 } else if decision != "approve" { stopped += 1 }
            if decision == "block" { blocked += 1 }
        }

        var text: String {
            "\(stopped) of \(payments) payments stopped, \(blocked) of them blocked"
                + (unknown > 0 ? "; \(unknown) had been posted before, and their decisions are not available" : "")
        }
    }

    struct Report: CommandResult {
        var attacks: [String: Count] = [:]
        var otherFrauds = Count()
        var genuine = Count()
        var labels = 0

        var text: String {
            let lines = ["labels: \(labels) posted", "genuine: \(genuine.text)", "other frauds: \(otherFrauds.text)"]
            let ofAttacks: [String] = attacks.map { "\($0.key): \($0.value.text)" }
            return (lines + ofAttacks.sorted()).joined(separator: "\n")
        }
    }

    private struct Answer: Decodable {
        struct Payment: Decodable { let decision: String? }
        let results: [Payment]
    }

    private let source: SimulatedPayments
    private let attacks: [Attack]
    private let ingest, analyst: ClusterClient
    private let posting: PostingOptions
    private let began = ContinuousClock.now
    private var body = ByteBuffer()
    /// The pattern of each payment in `body`.
    private var patterns: [FraudPattern?] = []
    private var report = Report()

    init(
        _ options: GeneratorOptions, days: Int, ingest: ClusterClient, analyst: ClusterClient, _ posting: PostingOptions
    ) {
        source = SimulatedPayments(options: options, days: days)
        attacks = options.attacks
        self.ingest = ingest
        self.analyst = analyst
        self.posting = posting
    }

    mutating func perform() async throws -> Report {
        var progress = ProgressLine()
        defer { progress.finish() }
        for attack in attacks { report.attacks[attack.rawValue] = Count() }
        while let payment = source.nextPayment() {
            let time = payment.occurredAtMicroseconds
            // An attack meets all labels that are known by then. For other payments they may be a batch late.
            let awaitsLabels = attack(of: payment.pattern) != nil && source.labels.contains { $0.microseconds <= time }
            if awaitsLabels || patterns.count == posting.batch {
                try await postPayments()
                try await postLabels(until: time)
                progress.show(fraction: source.fraction, "\(source.rows) payments")
            }
            source.write(payment, into: &body)
            patterns.append(payment.pattern)
        }
        try await postPayments()
        try await postLabels(until: .max)
        return report
    }

    private func attack(of pattern: FraudPattern?) -> Attack? { attacks.first { $0.pattern == pattern } }

    private mutating func postPayments() async throws {
        guard !patterns.isEmpty else { return }
        if let rate = posting.rate { try await Task.sleep(until: began + .seconds(Double(source.rows) / rate)) }
        var request = try Self.request("/transactions/batch", String(buffer: body))
        request.fields["prefer"] = "wait=30"
        let answer: Answer = try await ingest.send(request, patienceSeconds: posting.deadline)
        for (pattern, result) in zip(patterns, answer.results) {
            if let name = attack(of: pattern)?.rawValue {
                report.attacks[name]?.add(result.decision)
            } else if pattern == nil {
                report.genuine.add(result.decision)
            } else {
                report.otherFrauds.add(result.decision)
            }
        }
        body.clear()
        patterns = []
    }

    private mutating func postLabels(until time: Int64) async throws {
        let lines = source.takeLabels(until: time)
        for start in stride(from: 0, to: lines.count, by: posting.batch) {
            let request = try Self.request("/labels", lines[start...].prefix(posting.batch).joined())
            _ = try await analyst.response(to: request, patienceSeconds: posting.deadline)
        }
        report.labels += lines.count
    }

    private static func request(_ path: String, _ lines: String) throws -> AdministrationRequest {
        var request = try AdministrationRequest("POST", path, [String: String?]())
        request.body = lines
        request.contentType = "application/x-ndjson"
        return request
    }
}
