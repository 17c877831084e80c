import ClientCommands
import DataCommands
import HTTPSClient
import NIOCore

/// Posts generated transactions: each connection has one request under way.
struct IngestLoad: Sendable {
    struct Phase: Sendable {
        var acknowledged = 0
        var errors = 0
        var firstError: String?
        var duration = Duration.zero
        var latencies = LatencyHistogram()

        /// Acknowledged transactions a second.
        func rate(in duration: Duration) -> Double { Double(acknowledged) / max(duration.seconds, 0.001) }

        mutating func fail(_ error: String) {
            errors += 1
            firstError = firstError ?? error
        }

        mutating func merge(_ other: Phase) {
            acknowledged += other.acknowledged
            errors += other.errors
            firstError = firstError ?? other.firstError
            duration = max(duration, other.duration)
            latencies.merge(other.latencies)
        }
    }

    let cluster: ClusterClient
    var hasFields = false

    /// Ends when the last request is answered.
    ///
    /// - Parameters:
    ///   - batchSize: transactions in a request. Nil: each transaction is posted alone.
    ///   - isDirect: the transactions go to the log without Kafka, also if the nodes use Kafka.
    ///   - rate: requests a second; latencies count from when a request was due. Nil: as fast as the cluster answers.
    func post(
        batchSize: Int?, connections: Int, seconds: Double, isDirect: Bool = false, rate: Double? = nil
    ) async throws -> Phase {
        let results = try await LoadLane.onEach(of: connections, to: cluster.endpoints, trustedBy: cluster.client) {
            lane, began in
            var phase = await post(
                over: lane, batchSize: batchSize, isDirect: isDirect,
                period: rate.map { .seconds(Double(connections) / $0) }, until: began + .seconds(seconds))
            phase.duration = .now - began
            return phase
        }
        return results.reduce(into: Phase()) { $0.merge($1) }
    }

    private func post(
        over lane: LoadLane, batchSize: Int?, isDirect: Bool, period: Duration?, until end: ContinuousClock.Instant
    ) async -> Phase {
        func request(_ fields: [String: String] = [:]) -> HTTPSRequest {
            HTTPSRequest(
                "POST", batchSize == nil ? "/transactions" : "/transactions/batch", token: cluster.token,
                contentType: batchSize == nil ? "application/json" : "application/x-ndjson", fields: fields)
        }
        let plain = request()
        var phase = Phase()
        var samples = SampleTransactions()
        var body = ByteBuffer()
        var due = ContinuousClock.now + (period ?? .zero) * Double.random(in: 0..<1)
        while true {
            let sentAt = period == nil ? .now : due
            guard max(sentAt, .now) < end else { return phase }
            if let period {
                await lane.sleep(until: due)
                due += period
            }
            body.clear()
            for _ in 0..<(batchSize ?? 1) {
                let user = samples.write(into: &body)
                if hasFields { SampleFields.add(ofUser: user, to: &body) }
            }
            // Only the log knows keys, so a request with a key never goes through a topic.
            let key = isDirect ? "bench-\(String(UInt64.random(in: 0...(.max)), radix: 36))" : nil
            switch await lane.exchange(
                key.map { request(["idempotency-key": $0]) } ?? plain, body: body)
            {
            case .success(let response) where response.isSuccess:
                phase.acknowledged += batchSize ?? 1
                phase.latencies.record(microseconds: (ContinuousClock.now - sentAt).microseconds)
                continue
            case .success(let response) where response.problemType == "urn:redoubt:problem:overloaded" && period == nil:
                // A load without a rate looks for the limit, so reaching it is no error.
                break
            case .success(let response):
                phase.fail("\(HTTPSError.refused(lane.endpoint, status: response.status, response.problem))")
            case .failure(let error): phase.fail("\(error)")
            }
            try? await Task.sleep(for: .milliseconds(50))
        }
    }
}
