import ArgumentParser
import ClientCommands
import HTTPSClient
package import NIOCore
package import Tables

/// How `replay` and `simulate` post.
struct PostingOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp("Rows in a request. `replay` posts each row by itself if it is 1.", valueName: "rows"))
    var batch = 200

    @Option(name: .long, help: ArgumentHelp("Connections, spread over all nodes.", valueName: "number"))
    var connections = 8

    @Option(name: .long, help: ArgumentHelp("Rows a second at most.", valueName: "rows"))
    var rate: Double?

    @Option(name: .long, help: ArgumentHelp("How long to retry one request.", valueName: "seconds"))
    var deadline = 60

    func validate() throws {
        try check("--batch", batch, in: 1...10_000)
        try check("--connections", connections, in: 1...1_024)
        guard rate ?? 1 > 0 else { throw ValidationError("--rate must be more than 0.") }
        try check("--deadline", deadline, in: 1...86_400)
    }
}

/// Rows to post.
package protocol ReplayRows: AnyObject {
    /// Writes up to `count` rows as lines of JSON.
    func next(_ count: Int, into body: inout ByteBuffer) throws(TableError) -> ReplayBatch
    /// Rows written so far.
    var rows: Int { get }
    /// The part of all rows that is written, 0...1.
    var fraction: Double { get }
    /// What was read otherwise than it was written; nil: nothing.
    var note: String? { get }
}

extension ReplayRows {
    package var note: String? { nil }
}

/// The rows of one request.
package struct ReplayBatch {
    /// Zero at the end.
    package var rows = 0
    /// Rows without a line of their own, because an earlier one is the same payment.
    package var repeated = 0
    /// Where each line of the request comes from. Empty if the rows are not from files.
    package var places: [(path: String, line: Int)] = []

    func place(ofLine line: Int) -> String {
        guard places.indices.contains(line - 1) else { return "line \(line)" }
        return "\(places[line - 1].path): line \(places[line - 1].line)"
    }
}

/// Posts batches of rows over several connections until there are no more.
///
/// Everything happens on the client's event loop, so the connections share the rows and the counts without locks.
final class ReplayRun: @unchecked Sendable {
    private let cluster: ClusterClient
    private let options: PostingOptions
    private let source: any ReplayRows
    private let request: HTTPSRequest
    private var result = ReplayResult()
    private var latencies = LatencyHistogram()
    private var progress = ProgressLine()
    private var began = ContinuousClock.now
    private var isStopped = false

    init(_ cluster: ClusterClient, _ options: PostingOptions, _ source: any ReplayRows, path: String) {
        self.cluster = cluster
        self.options = options
        self.source = source
        request = HTTPSRequest(
            "POST", path, token: cluster.token,
            contentType: path == "/transactions" ? "application/json" : "application/x-ndjson")
    }

    /// Ends the run after the answers that are due, when a task on the client's event loop calls it.
    func end() { isStopped = true }

    func perform() async throws -> ReplayResult {
        try await cluster.client.run {
            let lanes = RequestLanes(self.cluster, count: self.options.connections)
            // A node that is away is found by the first row.
            _ = await lanes.open()
            self.began = ContinuousClock.now
            _ = await lanes.onEach { lane in await self.post(over: lane) }
            return self.finish()
        }
    }

    private func finish() -> ReplayResult {
        progress.finish()
        let seconds = (ContinuousClock.now - began).seconds
        result.seconds = seconds.rounded(places: 3)
        result.txPerS = (Double(result.acknowledged) / max(seconds, 0.001)).rounded(places: 1)
        result.p50Ms = latencies.milliseconds(quantile: 0.5)
        result.p99Ms = latencies.milliseconds(quantile: 0.99)
        result.maxMs = latencies.milliseconds(quantile: 1)
        result.note = result.note ?? source.note
        return result
    }

    private func post(over lane: RequestLane) async {
        var body = ByteBuffer()
        while !isStopped {
            body.clear()
            do {
                let batch = try source.next(options.batch, into: &body)
                guard batch.rows > 0 else { return }
                if let rate = options.rate {
                    try? await Task.sleep(until: began + .seconds(Double(source.rows) / rate))
                    guard !isStopped else { return }
                }
                result.sent += batch.rows
                let sentAt = ContinuousClock.now
                guard let response = try await deliver(body, of: batch, over: lane) else { return }
                result.acknowledged += batch.rows
                result.duplicates += batch.repeated + (response.integer(named: "duplicates") ?? 0)
                latencies.record(microseconds: (ContinuousClock.now - sentAt).microseconds)
            } catch {
                // A wrong token, a dead cluster or a malformed file would fail the next rows too.
                isStopped = true
                if error is HTTPSError { result.errors += 1 }
                result.failure = result.failure ?? "\(error)"
            }
            progress.show(fraction: source.fraction, progressText)
        }
    }

    /// Sends a request, always with the same ids, to one node after the other until one accepts it. Throws the last error
    /// when no repetition would help, or the time is up. Nil if the run ends while it waits for its rate.
    private func deliver(
        _ body: ByteBuffer, of batch: ReplayBatch, over lane: RequestLane
    ) async throws(HTTPSError) -> HTTPSResponse? {
        var deadline = ContinuousClock.now + .seconds(options.deadline)
        var (tries, untrusted) = (0, 0)
        while true {
            // 10 ms doubling to 500 ms, each between half and whole.
            let ceiling = min(500, 10 << min(tries, 6))
            var pause = Duration.milliseconds(Int.random(in: ceiling / 2...ceiling))
            let failure: HTTPSError
            switch await lane.exchange(request, body: body, timeout: .seconds(15)) {
            case .success(let response) where response.isSuccess: return response
            case .success(let response):
                let refusal = batch.places.isEmpty ? "" : String(buffer: response.body)
                if let (rest, kept) = ReplaySource.withoutKnown(body, refusal) {
                    var batch = batch
                    batch.places = zip(batch.places, kept).filter(\.1).map(\.0)
                    result.duplicates += kept.count - batch.places.count
                    return batch.places.isEmpty ? response : try await deliver(rest, of: batch, over: lane)
                }
                // A request with a single payment gets an answer without a line.
                let place = options.batch == 1 && !batch.places.isEmpty ? batch.place(ofLine: 1) + ": " : ""
                failure = .refused(
                    lane.endpoint, status: response.status, place + response.problem(place: batch.place(ofLine:)))
                if response.status >= 500 {
                    result.failedAttempts.status5xx += 1
                } else {
                    result.failedAttempts.status4xx += 1
                }
                // To be held to a rate is no fault, and its time does not count.
                if let pause = response.rateLimitPause {
                    guard await rest(for: pause) else { return nil }
                    deadline += pause
                    result.retries += 1
                    continue
                }
                // These mean that the node is busy, stops, or knows no leader.
                guard [408, 425, 429, 502, 503, 504].contains(response.status) else { throw failure }
                // What one node asks for counts only once every node has been tried.
                if tries >= cluster.endpoints.count, let seconds = response.retryAfterSeconds {
                    pause = max(pause, .seconds(min(seconds, 5)))
                }
            case .failure(let error):
                failure = error
                result.failedAttempts.connection += 1
                // Another try would not make a certificate trusted.
                if case .handshake(_, _, isLasting: true) = error { untrusted += 1 }
                guard untrusted < cluster.endpoints.count else { throw error }
            }
            tries += 1
            lane.moveOn()
            guard ContinuousClock.now + pause < deadline, (try? await Task.sleep(for: pause)) != nil else {
                throw failure
            }
            result.retries += 1
        }
    }

    /// False if the run has ended meanwhile.
    private func rest(for pause: Duration) async -> Bool {
        let end = ContinuousClock.now + pause
        while !isStopped, ContinuousClock.now < end {
            guard (try? await Task.sleep(until: min(end, .now + .seconds(1)))) != nil else { return false }
        }
        return !isStopped
    }

    private var progressText: String {
        let rate = Int(Double(result.acknowledged) / max((ContinuousClock.now - began).seconds, 0.001))
        let retries = result.retries > 0 ? ", \(result.retries) retries" : ""
        return "\(result.acknowledged) rows, \(rate)/s, p99 \(latencies.milliseconds(quantile: 0.99)) ms\(retries)"
    }
}

package struct ReplayResult: CommandResult, Sendable {
    struct FailedAttempts: Encodable {
        var connection = 0
        var status4xx = 0
        var status5xx = 0

        private enum CodingKeys: String, CodingKey {
            case connection
            case status4xx = "status_4xx"
            case status5xx = "status_5xx"
        }
    }

    /// Rows in requests that were sent at least once.
    var sent = 0
    var acknowledged = 0
    /// Rows that the cluster had already, as far as the nodes reported it.
    var duplicates = 0
    /// Requests that failed in spite of all retries.
    var errors = 0
    /// Tries after the first one of each request.
    var retries = 0
    var failedAttempts = FailedAttempts()
    var seconds = 0.0
    var txPerS = 0.0
    var p50Ms = 0.0
    var p99Ms = 0.0
    var maxMs = 0.0
    /// What was read otherwise than it was written.
    var note: String?
    /// The first error that ended the run.
    var failure: String?

    package init() {}

    package var isFailure: Bool { errors > 0 || failure != nil }

    package var text: String {
        var lines = [
            "\(acknowledged) of \(sent) rows acknowledged in \(seconds.rounded(places: 1)) s, "
                + "\(Int(txPerS)) a second; \(duplicates) had been taken before",
            "request latency: p50 \(p50Ms) ms, p99 \(p99Ms) ms, max \(maxMs) ms",
            "\(errors) errors, \(retries) retries (connection \(failedAttempts.connection), "
                + "5xx \(failedAttempts.status5xx), 4xx \(failedAttempts.status4xx))",
        ]
        if let note { lines.append("note: \(note)") }
        if let failure { lines.append("failed: \(failure)") }
        return lines.joined(separator: "\n")
    }
}

extension HTTPSResponse {
    /// A whole number of a flat JSON object, found without reading the rest; nil if the name is not there.
    package func integer(named name: String) -> Int? {
        let view = body.readableBytesView
        guard let found = view.firstRange(of: Array("\"\(name)\":".utf8)) else { return nil }
        let digits = view[found.upperBound...].drop { $0 == UInt8(ascii: " ") }
            .prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        return Int(String(decoding: digits, as: UTF8.self))
    }
}
