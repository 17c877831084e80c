import API
import HTTPSClient

/// Whether the business is protected, and what to do about each problem.
struct ClusterVerdict {
    enum Kind: String, Encodable {
        case protected, unprotected, unknown
    }

    struct Finding: Encodable {
        /// Nil for a problem of the whole cluster.
        let node: UInt64?
        let kind, detail: String
        let nextStep: String
        let endsProtection: Bool
    }

    /// These concern the whole cluster, but come from a node's own configuration or requests.
    private static let kindsKnownToOneNode = [ClusterStatus.Problem.Kind.noBackup, .notStoring].map(\.rawValue)

    let kind: Kind
    /// Findings that end the protection come first.
    let findings: [Finding]

    init(_ observations: [NodeObservation]) {
        let reports = observations.compactMap(\.status)
        var found = (reports.latest?.clusterProblems ?? []).map { Finding($0, at: nil) }
        for report in reports {
            let lacks = report.clusterProblems.filter { problem in
                Self.kindsKnownToOneNode.contains(problem.kind) && !found.contains { $0.kind == problem.kind }
            }
            found += lacks.map { Finding($0, at: nil) } + (report.problems ?? []).map { Finding($0, at: report.node) }
        }
        found += observations.compactMap { Finding(lackOfService: $0, latest: reports.latest) }
        findings = found.filter(\.endsProtection) + found.filter { !$0.endsProtection }
        if findings.contains(where: \.endsProtection) {
            kind = .unprotected
        } else {
            kind = reports.isEmpty ? .unknown : .protected
        }
    }

    var text: String {
        let count = findings.count == 1 ? "1 problem" : "\(findings.count) problems"
        let headline =
            switch kind {
            case .protected: findings.isEmpty ? "Protected, with no problems." : "Protected, with \(count):"
            case .unprotected: "NOT PROTECTED, with \(count):"
            case .unknown: "UNKNOWN: no node gives its status."
            }
        return ([headline] + findings.map(\.text)).joined(separator: "\n")
    }
}

extension ClusterVerdict.Finding {
    fileprivate init(_ problem: ClusterStatus.Problem, at node: UInt64?) {
        self.init(
            node: node, kind: problem.kind, detail: problem.detail, nextStep: problem.nextStep,
            endsProtection: problem.endsProtection)
    }

    /// For a node that does not answer or is not ready, unless an operator has chosen that or another problem explains it.
    fileprivate init?(lackOfService observation: NodeObservation, latest: ClusterStatus?) {
        guard let status = observation.status else {
            let member = latest?.members.first { $0.url.flatMap { HTTPSEndpoint($0) } == observation.endpoint }
            guard member?.reachable != false else { return nil }
            var step = "Start that node, or check the address and the certificate authority. The error is below."
            if case .failure(.refused(_, let status, _)) = observation.report, [401, 403].contains(status) {
                step = "It refuses your token. Use a valid one with the role viewer or higher."
            }
            self.init(
                node: member?.id, kind: "no_answer", detail: "\(observation.endpoint) gives no status", nextStep: step,
                endsProtection: false)
            return
        }
        let isExplained =
            status.maintenance || latest?.leader == nil || status.membership.learners.contains(status.node)
            || status.problems?.contains(where: \.takesOutOfService) == true
        guard !observation.isReady, !isExplained else { return nil }
        self.init(
            node: status.node, kind: "not_ready", detail: observation.reasonNotReady ?? "it is not ready",
            nextStep: "Make sure that its PostgreSQL runs, and let it catch up. Its log has more.",
            endsProtection: false)
    }

    fileprivate var text: String {
        let words = node.map { "Node \($0): \(detail)" } ?? (kind == "no_answer" ? detail : detail.capitalisedFirst)
        return "- \(words)\(words.last == "." || words.last == "?" ? "" : ".")"
            + "\n  Next: \(nextStep)"
    }
}

extension String {
    var capitalisedFirst: String { prefix(1).uppercased() + dropFirst() }
}
