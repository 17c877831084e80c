import API
import ArgumentParser
import Basics
import HTTPSClient
import NIOCore

struct ClusterReportCommand: AdministrationCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Write an archive for a support request, without secrets and personal data.",
        discussion: """
            It has each node's status, history, metrics, settings and latest log messages. It needs no leader, and \
            names what a node did not answer.

            Exit code: 0 when the archive is written, 1 when no node answers or the file can't be created.
            """)

    private static let parts: [(file: String, path: String)] = [
        ("status.json", "/cluster"), ("node.json", "/cluster/report"), ("history.json", "/cluster/history?limit=1000"),
        ("metrics.txt", "/metrics"), ("backup.json", "/cluster/backup"), ("pipeline.json", "/pipeline"),
        ("keys.json", "/keys"), ("retention.json", "/retention"),
    ]

    @Option(name: .long, help: ArgumentHelp("A new file. Default: redoubt-report-TIME.tar.gz.", valueName: "file"))
    var output: String?

    @OptionGroup var administration: AdministrationOptions

    struct Written: CommandResult {
        let file: String
        let nodes: [UInt64]
        let missing: [String]

        var text: String {
            let names = nodes.map { "node \($0)" }.joined(separator: ", ")
            return (["Wrote \(file) with \(names)."] + missing.map { "Not in it: \($0)" }).joined(separator: "\n")
        }
    }

    private enum Part: Sendable {
        case file(name: String, content: [UInt8])
        case missing(String)
    }

    func answer(from cluster: ClusterClient) async throws -> Written {
        var nodes: [UInt64: HTTPSEndpoint] = [:]
        var (missing, reasons) = ([String](), [String]())
        for (place, observation) in await cluster.observe().enumerated() {
            switch observation.report {
            case .success(let status): nodes[status.node] = observation.endpoint
            case .failure(let error):
                reasons.append(error.description)
                missing.append("the node at URL \(place + 1) does not answer \(Redaction.withheld(error.description))")
            }
        }
        guard !nodes.isEmpty else { throw AdministrationFailure.unreachable(reasons) }
        let answers = try await nodes.sorted { $0.key < $1.key }.concurrentMap { node async throws -> [Part] in
            let one = ClusterClient(client: cluster.client, endpoints: [node.value], token: cluster.token)
            return try await Self.parts.concurrentMap { part async throws -> Part in
                try await Self.fetch(part.path, as: "node-\(node.key)/\(part.file)", from: one)
            }
        }
        var files: [String: [UInt8]] = [:]
        for part in answers.joined() {
            switch part {
            case .file(let name, let content): files[name] = content
            case .missing(let reason): missing.append(reason)
            }
        }
        files["missing.txt"] = Array(missing.map { $0 + "\n" }.joined().utf8)
        let time = String(RFC3339.text(wallClockMicroseconds()).prefix(19)).filter { $0 != ":" }
        let file = output ?? "redoubt-report-\(time)Z.tar.gz"
        try writeArchive(files, in: "redoubt-report", to: file)
        return Written(file: file, nodes: nodes.keys.sorted(), missing: missing)
    }

    private static func fetch(_ path: String, as name: String, from node: ClusterClient) async throws -> Part {
        do {
            let body = Array(try await node.response(to: .get(path), patienceSeconds: 0).body.readableBytesView)
            if path == "/metrics" { return .file(name: name, content: ReportContent.metrics(body)) }
            return .file(name: name, content: try ReportContent.document(body, isRedacted: path == "/cluster/report"))
        } catch let failure as AdministrationFailure {
            guard case .refused(_, let status, _, _) = failure else {
                return .missing("\(name): no answer \(Redaction.withheld(failure.reason))")
            }
            if status == 403 { throw failure }
            if status == 404 { return .missing("\(name): the node's configuration or version has none") }
            return .missing("\(name): status \(status) \(Redaction.withheld(failure.reason))")
        }
    }
}
