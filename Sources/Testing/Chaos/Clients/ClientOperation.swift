import API
import Basics
import HTTPSClient

/// A request that a client wants done, at any node, with any number of tries.
struct ClientOperation: Sendable {
    let number: Int
    let kind: CallRecord.Kind
    let method: String
    let path: String
    var body: String?
    var contentType = "application/json"
    /// Header fields beside the token and the type.
    var fields: [String: String] = [:]
    var transactions: [String] = []
    var users: [String]?
    var amounts: [String]?
    var object: String?
    /// What a change writes.
    var value: String?
    var expected: String?
    /// What `labels` writes.
    var payments: [AnsweredPayment]?
    var since: Int64?
    /// Microseconds that the node may take, as far as `fields` ask for that.
    var patience: Int64?

    var key: String? { fields["idempotency-key"] }

    /// In a cluster with Kafka, a payment goes through the topic if it asks neither for a key nor for the decision.
    var goesThroughBrokers: Bool { (kind == .pay || kind == .batch) && key == nil && fields["prefer"] == nil }

    static func pay(_ payment: Payment, number: Int, key: String? = nil, isInvalid: Bool = false) -> ClientOperation {
        ClientOperation(
            number: number, kind: isInvalid ? .payInvalid : payment.id == nil ? .payKeyed : .pay, method: "POST",
            path: "/transactions", body: payment.json, fields: key.map { ["idempotency-key": $0] } ?? [:],
            transactions: [payment.id].compactMap(\.self), users: [payment.user], amounts: [payment.amount])
    }

    /// Waits for the decision.
    /// - Parameter briefly: the node is to give up after a second, and say so.
    func waiting(briefly: Bool = false) -> ClientOperation {
        var operation = self
        operation.fields["prefer"] = briefly ? "wait=1" : "wait"
        operation.patience = briefly ? 800_000 : nil
        return operation
    }

    static func batch(_ payments: [Payment], number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .batch, method: "POST", path: "/transactions/batch",
            body: lines(payments.map(\.json)),
            contentType: "application/x-ndjson", transactions: payments.compactMap(\.id), users: payments.map(\.user),
            amounts: payments.map(\.amount))
    }

    /// The payment must have an id and a reference.
    static func outcome(_ outcome: String, of payment: Payment, number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .outcome, method: "POST", path: "/transactions/\(payment.reference!)/outcome",
            body: #"{"outcome":"\#(outcome)"}"#, transactions: [payment.id!], value: outcome)
    }

    /// - Parameter label: `verdict:source`.
    static func label(_ transaction: String, _ label: String, number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .label, method: "POST", path: "/transactions/\(transaction)/label",
            body: document(label), transactions: [transaction], value: label)
    }

    static func labels(_ labels: [(transaction: String, label: String)], number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .labels, method: "POST", path: "/labels",
            body: lines(labels.map { document($0.label, of: $0.transaction) }), contentType: "application/x-ndjson",
            transactions: labels.map(\.transaction),
            payments: labels.map { AnsweredPayment(id: $0.transaction, label: $0.label) })
    }

    static func read(_ transaction: String, local: Bool, number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: local ? .readLocal : .read, method: "GET",
            path: "/transactions/\(transaction)?consistency=\(local ? "local" : "linearizable")",
            transactions: [transaction])
    }

    /// A user's payments since a time of the run.
    /// - Parameter from: the same or an earlier time by the wall clock.
    static func page(of user: String, from microseconds: Int64, since: Int64, number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .page, method: "GET",
            path: "/transactions?user_id=\(user)&limit=5&from=\(RFC3339.text(microseconds))", users: [user],
            since: since)
    }

    // MARK: Objects that are no payments

    /// The suite means each of its changes, which must be made also while no PostgreSQL can try them.
    static let confirmation = [ChangeTrial.confirmationHeader.lowercased(): "true"]

    static func replaceList(_ name: String, by entry: String, number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .list, method: "PUT", path: "/lists/\(name)",
            body: #"{"kind":"user","entries":["\#(entry)"]}"#, fields: confirmation, object: "list \(name)",
            value: entry)
    }

    static func replaceRules(_ text: String, expecting version: Int, number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .rules, method: "PUT", path: "/rules", body: text, contentType: "application/yaml",
            fields: confirmation.merging(["if-match": "\"\(version)\""]) { $1 }, object: "rules",
            value: "\(version + 1)", expected: "\(version)")
    }

    static func review(_ alert: String, expecting revision: Int, number: Int) -> ClientOperation {
        ClientOperation(
            number: number, kind: .review, method: "POST", path: "/alerts/\(alert)/review",
            body: #"{"action":"note","note":"review \#(number)","expected_revision":\#(revision)}"#,
            object: "alert \(alert)", value: "\(revision + 1)", expected: "\(revision)")
    }

    static func read(object: String, number: Int) -> ClientOperation {
        let words = object.split(separator: " ")
        let path = words.count == 1 ? "/\(words[0])" : "/\(words[0])s/\(words[1])"
        return ClientOperation(number: number, kind: .read, method: "GET", path: path, object: object)
    }

    private static func lines(_ documents: [String]) -> String { documents.joined(separator: "\n") + "\n" }

    private static func document(_ label: String, of transaction: String? = nil) -> String {
        let parts = label.split(separator: ":")
        let id = transaction.map { #""transaction_id":"\#($0)","# } ?? ""
        return #"{\#(id)"label":"\#(parts[0])","source":"\#(parts[1])"}"#
    }
}

/// What an answer means for a call. If there is doubt, the outcome is unknown.
struct CallOutcome: Sendable {
    var outcome: CallRecord.Outcome
    var status: Int?
    var transactions: [String]?
    var value: String?
    var effect: String?
    var payments: [AnsweredPayment]?
    /// Where a list goes on; nil: it is complete.
    var cursor: String?
    var problem: String?

    /// Trying again does not correct a client's own error.
    var isFinal: Bool { outcome == .refused && status.map { (400..<500).contains($0) && $0 != 429 } ?? false }
}

extension CallOutcome {
    init(_ response: HTTPSResponse, to operation: ClientOperation) {
        self.init(outcome: .refused, status: response.status)
        let isRead = operation.kind == .read || operation.kind == .readLocal
        switch response.status {
        case 200..<300: readSuccess(response.object, operation)
        case 404 where isRead: (outcome, value) = (.ok, "absent")
        case 400..<500: break
        default:
            // A 503 has certainly had no effect, unless it says that the outcome is unknown.
            let type = response.problemType
            if response.status != 503 || type == nil || type == "urn:redoubt:problem:outcome-unknown" {
                outcome = .unknown
            }
        }
        if outcome != .ok { problem = problem ?? response.problem }
    }

    private mutating func readSuccess(_ object: [String: Any]?, _ operation: ClientOperation) {
        guard let object else {
            (outcome, problem) = (.unknown, "the answer is no JSON object")
            return
        }
        outcome = .ok
        switch operation.kind {
        case .pay, .payKeyed, .payInvalid: readPayments([object])
        case .batch:
            transactions = object["transaction_ids"] as? [String]
            if transactions == nil { readPayments(object["results"]) }
        case .outcome: readPayments([object])
        case .label: effect = object["status"] as? String
        case .labels:
            let results = object["results"] as? [[String: Any]] ?? []
            transactions = results.compactMap { $0["transaction_id"] as? String }
            payments = zip(operation.payments ?? [], results).map { payment, result in
                var payment = payment
                payment.effect = result["status"] as? String
                return payment
            }
        case .page:
            readPayments(object["transactions"])
            transactions = nil
            cursor = object["next_cursor"] as? String
        case .read, .readLocal:
            if operation.object == nil {
                readPayments([object])
                value = payments?.first?.label
            } else if let entries = object["entries"] as? [[String: Any]] {
                value = entries.compactMap { $0["value"] as? String }.joined(separator: " ")
            } else {
                value = ((object["revision"] ?? object["version"]) as? Int).map(String.init)
            }
        case .rules, .review:
            value = ((object["revision"] ?? object["version"]) as? Int).map(String.init)
            if object["changed"] as? Bool == false { effect = "unchanged" }
        // Records reach the topic without requests.
        case .list, .stream, .poison: break
        }
    }

    /// An answer to a read has a user, and a label if there is one. Others have no more than ids and decisions.
    private mutating func readPayments(_ documents: Any?) {
        let payments = (documents as? [[String: Any]] ?? []).map { document in
            let label = document["label"] as? [String: Any]
            let user = document["user_id"] as? String
            let score = document["score"] as? Double
            return AnsweredPayment(
                id: document["transaction_id"] as? String ?? "", user: user, amount: document["amount"] as? String,
                decision: ((document["observed_decision"] ?? document["decision"]) as? String).flatMap { name in
                    score.map { "\(name) \(Float($0))" }
                },
                label: user == nil ? nil : label.map { "\($0["label"] ?? ""):\($0["source"] ?? "")" } ?? "none")
        }
        transactions = payments.map(\.id)
        if payments.contains(where: { $0.decision != nil }) { self.payments = payments }
    }
}
