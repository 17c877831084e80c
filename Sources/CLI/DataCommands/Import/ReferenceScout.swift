import API
import Basics

/// Asks the cluster, while the files are still being read, whether it has any of some references. Mostly it has none, and
/// then their rows need no comparison.
final class ReferenceScout {
    /// Posts to `/import/matches`.
    typealias Ask = @Sendable ([UInt8]) async throws -> ImportMatches

    private static let linesPerRequest = 2_000

    private let requests: AsyncStream<[UInt8]>.Continuation
    private let answer: Task<Bool, any Error>
    private var body: [UInt8] = []
    private var lines = 0
    /// The reading does not wait for answers, so all questions may be in memory at once.
    private var bytesLeft = 16 << 20

    init(ask: @escaping Ask) {
        let (bodies, requests) = AsyncStream.makeStream(of: [UInt8].self)
        self.requests = requests
        answer = Task<Bool, any Error> {
            for await request in bodies {
                let matches = try await ask(request)
                guard matches.known.isEmpty, matches.takenReferences.isEmpty else { return false }
            }
            return true
        }
    }

    deinit { requests.finish() }

    /// False if it takes no more.
    func add(_ payment: StagedPayment) -> Bool {
        guard bytesLeft > 0 else { return false }
        var json = JSONWriter(capacity: 128)
        json.object { json in
            json.field("reference", payment.reference)
            json.field("occurred_at", RFC3339.text(payment.microseconds))
        }
        body += json.bytes
        body.append(UInt8(ascii: "\n"))
        lines += 1
        if lines == Self.linesPerRequest { send() }
        return true
    }

    /// Whether the cluster has none of those that were added. Nothing can be added afterwards.
    func areAllFree() async throws -> Bool {
        if lines > 0 { send() }
        requests.finish()
        return try await answer.value
    }

    private func send() {
        requests.yield(body)
        bytesLeft -= body.count
        (body, lines) = ([], 0)
    }
}
