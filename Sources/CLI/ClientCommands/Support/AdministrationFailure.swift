import API
package import HTTPSClient

/// Why the cluster did not do what it was asked for, and what the operator can do about it.
package enum AdministrationFailure: Error, Sendable, Equatable, CustomStringConvertible {
    /// A node refused. `code` is the last part of the problem's type, such as "change-under-way".
    case refused(node: String, status: Int, code: String, text: String)
    /// No node got the request.
    case unreachable([String])
    /// No node got the request, and none will: a certificate is not trusted, or the address is no node's.
    case untrusted([String])
    /// A node may have got the request, and there was no answer.
    case unknown(String)
    /// The change is under way and was not finished in time.
    case unfinished(String)

    package init(_ response: HTTPSResponse, _ endpoint: HTTPSEndpoint) {
        struct Faults: Decodable {
            let errors: [InputFault]
        }
        let code = response.problemType?.split(separator: ":").last.map(String.init) ?? "unknown"
        let faults = code == "invalid-rules" ? (try? response.decoded(as: Faults.self).errors) ?? [] : []
        self = .refused(
            node: endpoint.description, status: response.status, code: code,
            text: faults.isEmpty
                ? response.problem : faults.map { "\n  \($0)" }.reduce("The rules cannot be used:", +))
    }

    /// 1: nothing was changed. 2: something was changed, or may have been.
    package var exitStatus: Int32 {
        switch self {
        case .refused(_, _, let code, _): code == "outcome-unknown" ? 2 : 1
        case .unreachable, .untrusted: 1
        case .unknown, .unfinished: 2
        }
    }

    /// The same request may succeed in a moment.
    var isTemporary: Bool {
        guard case .refused(_, let status, let code, _) = self else { return false }
        return status == 429
            || ["unavailable", "change-under-way", "transfer-under-way", "node-not-waiting"].contains(code)
    }

    /// - Parameter interruption: what ended an earlier try of the same request. That try may be the reason for this refusal.
    func after(_ interruption: String?) -> AdministrationFailure {
        guard let interruption, case .refused(_, _, let code, let text) = self,
            ["already-member", "member-unknown"].contains(code)
        else { return self }
        return .unknown("\(interruption); and then: \(text)")
    }

    var reason: String {
        if case .refused(_, _, _, let text) = self { text } else { description }
    }

    package var description: String {
        switch self {
        case .refused(_, _, "invalid-rules", let text): text
        case .refused(let node, let status, "unavailable", let text) where text.contains("Kafka"):
            "\(node) refused: \(text) (\(status) unavailable)\nRun this again when the brokers are back."
        case .refused(let node, let status, let code, let text):
            "\(node) refused: \(text) (\(status) \(code))" + (Self.advice(code).map { "\n" + $0 } ?? "")
        case .unreachable(let reasons):
            (["No node could be reached:"] + reasons.map { "  " + $0 }
                + [
                    "Are the addresses right (--url, REDOUBT_URLS), and do the nodes run?",
                    "A node that converts older data opens its port afterwards. Its log shows the progress.",
                ])
                .joined(separator: "\n")
        case .untrusted(let reasons):
            (reasons + ["Are the authority (--cacert, REDOUBT_CACERT) and the address (--url, REDOUBT_URLS) right?"])
                .joined(separator: "\n")
        case .unknown(let reason):
            "It is not known whether this was done: \(reason)\n"
                + "See `redoubt cluster status` and `redoubt cluster history` before you run this again."
        case .unfinished(let reason):
            "\(reason)\nIt continues without this command; `redoubt cluster status` shows how far it is."
        }
    }

    /// The next step, as a command. Nil where the problem's own text is enough.
    package static func advice(_ code: String) -> String? {
        switch code {
        case "change-under-way", "transfer-under-way":
            "Wait until `redoubt cluster status` shows it finished, then run this again."
        case "not-caught-up": "Watch the node's lag in `redoubt cluster status`, and run this again when it is small."
        case "node-not-waiting":
            "Start the node with `cluster: { join: true }` in its configuration and an empty data directory, then run "
                + "this again."
        case "member-unknown": "`redoubt cluster status` shows the members and their numbers."
        case "member-alive":
            "Stop the node first, or use `redoubt cluster add` for the new one and then `redoubt cluster remove`."
        case "already-member":
            "Take a free number, or use `redoubt cluster replace` to put a new node in the member's place."
        case "last-voter": "Add a voter first: `redoubt cluster add`. To end the cluster, stop its nodes."
        case "quorum-at-risk":
            "Start the unreachable members first. If a majority is lost for good, see `redoubt recover --help`."
        case "too-many-members": "Remove a member first: `redoubt cluster remove`."
        case "transfer-failed":
            "Check in `redoubt cluster status` that the member votes and has no lag, or leave --to out."
        case "in-maintenance": "`redoubt cluster maintenance N off` ends it, or name another member."
        case "model-in-use":
            "Activate another model first (`redoubt model activate`), or end its shadow (`redoubt model shadow "
                + "--off`)."
        case "too-many-models": "`redoubt model list` shows them; `redoubt model remove` makes room."
        case "too-many-lists":
            "`redoubt lists` shows them; `redoubt lists delete` and `redoubt lists remove` make room."
        case "list-kind-differs": "`redoubt lists` and `redoubt rules get` show the kinds."
        case "approval-closed": "`redoubt approvals show` says what became of it."
        case "approval-stale": "`redoubt approvals reject` or `redoubt approvals withdraw` closes it."
        case "second-person-needed": "If nobody can be reached, see `redoubt approvals emergency --help`."
        case "not-your-request": "`redoubt approvals reject` closes the request of somebody else."
        case "too-many-approvals": "`redoubt approvals` shows them; `redoubt approvals reject` makes room."
        case "key-missing": "Give every node the key file; `redoubt keys status` shows who has the key."
        case "legal-hold": "`redoubt users holds` has the reason; `redoubt users release` ends the hold."
        case "too-many-holds": "`redoubt users holds` shows them; `redoubt users release` makes room."
        case "too-many-revocations": "`redoubt token revocations` shows them; `redoubt token lift` makes room."
        case "too-many-webhooks": "GET /webhooks shows them; DELETE /webhooks/{name} makes room."
        case "too-many-streams": "GET /pipeline shows them; POST /pipeline/reset with \"forget\" makes room."
        case "alert-changed": "Look at GET /alerts/{id}, and send the review again if it is still right."
        case "model-changed": "See `redoubt model list`, and run this again if it is still right."
        case "no-earlier-model": "`redoubt model list` shows the models; `redoubt model activate` activates one."
        case "suggestions-under-way": "Wait for it with `redoubt rules suggest --show`, or end it with --cancel."
        case "undo-under-way": "Wait until `redoubt imports list` shows no undo, then repeat this."
        case "backtest-under-way": "Wait for it, or end it: `redoubt rules backtest --cancel ID`."
        case "confirmation-needed": "To confirm the change, run this again with --yes."
        case "precondition-failed": "Look at it again, and run this again if it is still right."
        case "upgrade-under-way": "Restart these nodes with the new program, then run this again."
        case "upgrade-not-finished":
            "Once every node runs the new program, run `redoubt cluster upgrade finish`, then this again."
        case "unavailable":
            "A majority of the members must run and reach each other: see `redoubt cluster status`. If it is lost for "
                + "good, see `redoubt recover --help`."
        case "outcome-unknown": "See `redoubt cluster status` before you run this again."
        case "unauthorized": "`redoubt token mint --role operator` makes a valid token."
        case "forbidden": "This needs a token with the role operator: `redoubt token mint --role operator`."
        default: nil
        }
    }
}
