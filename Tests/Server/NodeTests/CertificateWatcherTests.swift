import Foundation
import Gateway
import Logging
import Node
import Synchronization
import Testing

@Suite final class `The watcher of certificates`: Sendable {
    private let folder = NSTemporaryDirectory() + "redoubt-watcher-\(UUID().uuidString)"
    private let registry = PrometheusRegistry()
    private let log = Notes()
    private let watcher: CertificateWatcher

    private final class Notes: Sendable {
        let all = Mutex<[String]>([])
        let reloads = Atomic(0)
    }

    private struct Recorder: LogHandler {
        let lines: Notes
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.warning

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { lines.all.withLock { $0.append("\(event.metadata?["error"] ?? "")") } }
    }

    /// Makes certificates that are named after their days.
    init() throws {
        watcher = CertificateWatcher(
            registry: registry, logger: Logger(label: "test") { [log] _ in Recorder(lines: log) })
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try run(
            """
            openssl req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=a -keyout key -out request
            for days in 10 50 -1; do openssl x509 -req -in request -key key -days $days -out days$days; done
            cp days10 own
            """)
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func run(_ script: String) throws {
        let process = Process()
        process.executableURL = URL(filePath: "/bin/sh")
        process.arguments = ["-ec", "cd \"$0\"\n" + script, folder]
        process.standardError = FileHandle.nullDevice
        try process.run()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0)
    }

    private func value(_ name: String, _ use: String) -> Double { registry.gauge(name, [("use", use)]).value }

    private func daysLeft(_ use: String) -> Int {
        let end = value("redoubt_certificate_expiry_timestamp_seconds", use)
        return Int(((end - Date().timeIntervalSince1970) / 86_400).rounded())
    }

    @Test(arguments: [
        ("head -c 200 days50 >own", "cut off"), ("{ cat days50; head -c 200 days10; } >own", "cut off"),
        (": >own", "no certificate"), ("rm own", "no such file"), ("cp days-1 own", "has expired"),
    ]) func `keeps what is in use, and says once why`(change: String, reason: String) async throws {
        await watcher.watch(CertificatePaths("gateway", certificate: folder + "/own")) { [log] in
            log.reloads.add(1, ordering: .relaxed)
        }
        try run(change)
        for _ in 0..<3 { await watcher.look() }
        #expect(log.all.withLock { $0 }.map { $0.contains(reason) } == [true])
        #expect(value("redoubt_certificate_reload_failing", "gateway") == 1 && daysLeft("gateway") == 10)
        try run("cp days50 own")
        for _ in 0..<3 { await watcher.look() }
        #expect(value("redoubt_certificate_reload_failing", "gateway") == 0 && daysLeft("gateway") == 50)
        let count = log.reloads.load(ordering: .relaxed)
        #expect(count == 2)
    }

    @Test func `tries again without another change`() async throws {
        await watcher.watch(CertificatePaths("kafka", certificate: folder + "/own")) { [log] in
            if log.reloads.add(1, ordering: .relaxed).newValue == 2 { throw CancellationError() }
        }
        try run("cp days50 own")
        await watcher.look()
        #expect(daysLeft("kafka") == 10)
        await watcher.look()
        #expect(daysLeft("kafka") == 50)
    }

    @Test func `counts a chain until its first end, and a bundle until its last`() async throws {
        try run("cat days50 days10 >own")
        await watcher.watch(CertificatePaths("kafka", certificate: folder + "/own", authority: folder + "/own"))
        #expect(daysLeft("kafka") == 10 && daysLeft("kafka_authority") == 50)
        #expect(value("redoubt_certificates_loaded", "kafka_authority") == 2)
    }
}
