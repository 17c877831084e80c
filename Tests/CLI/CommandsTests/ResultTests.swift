import API
import BenchCommands
import DataCommands
import Foundation
import Testing

@Suite struct `Results for programs` {
    private static func names(_ result: some Encodable) throws -> [String] {
        let object = try JSONSerialization.jsonObject(with: Data(JSONDocument.encode(result)))
        return try #require(object as? [String: Any]).flatMap { name, value in
            (value as? [String: Any])?.keys.map { "\(name).\($0)" } ?? [name]
        }.sorted()
    }

    @Test func `have the released fields`() throws {
        let added = ["half_load_p99_ms", "half_load_spread", "scoring"]
        #expect(
            try Self.names(ReplayResult()) == [
                "acknowledged", "duplicates", "errors", "failed_attempts.connection", "failed_attempts.status_4xx",
                "failed_attempts.status_5xx", "max_ms", "p50_ms", "p99_ms", "retries", "seconds", "sent", "tx_per_s",
            ])
        #expect(
            try Self.names(IngestBenchResult()).filter { !added.contains($0) } == [
                "batch_ack_tx_per_s", "batch_p50_ms", "batch_p99_ms", "batch_ratio", "batch_spread", "batch_tx_per_s",
                "copy_spread", "copy_tx_per_s", "errors", "passes", "single_p50_ms", "single_p99_ms", "single_spread",
                "single_tx_per_s", "transactions",
            ])
        #expect(
            try Self.names(StreamBenchResult()) == [
                "direct_ack_tx_per_s", "direct_spread", "direct_tx_per_s", "errors", "passes", "ratio_spread",
                "stream_ack_tx_per_s", "stream_ratio", "stream_spread", "stream_tx_per_s", "transactions", "window",
            ])
        #expect(
            try Self.names(FailoverBenchResult()) == [
                "errors", "max_ms", "p50_ms", "p95_ms", "p99_ms", "posts", "rounds",
            ])
    }
}
