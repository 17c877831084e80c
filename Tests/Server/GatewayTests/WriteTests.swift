import API
import Coordinator
import Foundation
import Gateway
import Ledger
import NodeFixture
import Raft
import Synchronization
import TestSupport
import Testing

@Suite("Writes are answered as the API promises", .serialized)
struct WriteTests {
    @Test("A transaction is answered by 202 and its id")
    func accepted() async throws {
        try await TestGateway.run { gateway in
            let response = try await gateway.post(
                TestGateway.document(["amount": "42.5", "merchant": #""Caf\u00e9""#, "channel": "null"]),
                headers: ["Idempotency-Key: order-7"])
            #expect(response.status == 202)
            #expect(response.headers["content-type"] == "application/json")
            let json = try response.json()
            #expect(json["status"] as? String == "processing")
            let id = try #require(json["transaction_id"] as? String)
            #expect(TransactionID(id) != nil)
            let submission = try #require(gateway.backend.state.withLock { $0.submissions.first })
            #expect(submission.subject == "tester")
            #expect(submission.idempotencyKey == "order-7")
            #expect(submission.deadlineMilliseconds == 5000)
            #expect(!submission.wantsDecisions)
            #expect(submission.transactions.count == 1)
            #expect(submission.transactions[0].transaction.amount.minorUnits == 4250)
            #expect(submission.transactions[0].transaction.merchant == "Café")
        }
    }

    @Test("With Prefer: wait the answer carries decision, score and reasons")
    func waited() async throws {
        try await TestGateway.run(on: .own) { gateway in
            try await gateway.alertOnLargePayments()
            let large = TestGateway.document(["amount": "200"])
            let response = try await gateway.post(
                large, headers: ["Prefer: respond-async, wait=9", "Idempotency-Key: k"])
            #expect(response.status == 200)
            #expect(response.headers["preference-applied"] == "wait")
            let json = try response.json()
            #expect(json["decision"] as? String == "review")
            #expect(json["score"] as? Double == 0.5)
            #expect((json["reasons"] as? [[String: Any]])?.first?["code"] as? String == "large")
            #expect(json["engine"] as? String == "rules")
            #expect(json["duplicate"] as? Bool == false)
            #expect(gateway.backend.state.withLock { $0.submissions[0].deadlineMilliseconds } == 9000)

            // The repetition is a duplicate, with the first verdict.
            let again = try await gateway.post(
                large, headers: ["Prefer: wait", "Idempotency-Key: k"])
            #expect(again.status == 200)
            #expect(try again.json()["duplicate"] as? Bool == true)
            #expect(try again.json()["decision"] as? String == "review")
            #expect(try again.json()["transaction_id"] as? String == json["transaction_id"] as? String)
        }
    }

    @Test("A client's own transaction_id is kept, and a repetition counts as a duplicate in a batch")
    func clientIDs() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let own = TestGateway.document(["transaction_id": #""txn_01M81SQC8H8X8K5QQMCF2Z6QTR""#])
            let batch = own + "\n" + TestGateway.document() + "\n"
            let first = try await gateway.postBatch(batch)
            #expect(first.status == 202)
            #expect(try first.json()["accepted"] as? Int == 2)
            let ids = try #require(try first.json()["transaction_ids"] as? [String])
            #expect(ids.count == 2)
            #expect(ids.first == "txn_01M81SQC8H8X8K5QQMCF2Z6QTR")
            let second = try await gateway.postBatch(batch, headers: ["Prefer: wait"])
            #expect(second.status == 200)
            #expect(try second.json()["accepted"] as? Int == 1)
            #expect(try second.json()["duplicates"] as? Int == 1)
            let results = try #require(try second.json()["results"] as? [[String: Any]])
            #expect(results.map { $0["duplicate"] as? Bool } == [true, false])
            #expect(results.map { $0["decision"] as? String } == ["approve", "approve"])
        }
    }

    @Test(
        "A payment that the node sends again after an election is no duplicate",
        arguments: [[], ["Idempotency-Key: k"]],
        [[:], ["reference": #""o-1""#], ["transaction_id": "\"\(TransactionID(rawValue: 7))\""]])
    func election(headers: [String], names: [String: String]) async throws {
        try await TestGateway.run(on: .own) { gateway in
            let node = gateway.node
            let before = node.lastIndex
            node.withholdCommits()
            async let response = gateway.post(TestGateway.document(names), headers: ["Prefer: wait=30"] + headers)
            try await eventually("its entry") { node.lastIndex > before }
            node.follow(term: 2)
            node.lead(term: 3)
            let answer = try await response.json()
            #expect(answer["duplicate"] as? Bool == false && answer["decision"] as? String == "approve")
            #expect(try await gateway.get("/transactions").objects("transactions").count == 1)
        }
    }

    @Test("A payment that the client repeats stays a duplicate when the node sends it again too")
    func repetitionDuringElection() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let node = gateway.node
            let document = TestGateway.document(["transaction_id": "\"\(TransactionID(rawValue: 7))\""])
            #expect(try await gateway.post(document).status == 202)
            let before = node.lastIndex
            node.withholdCommits()
            // The key gives it an entry.
            async let response = gateway.post(document, headers: ["Prefer: wait=30", "Idempotency-Key: k"])
            try await eventually("its entry") { node.lastIndex > before }
            node.follow(term: 2)
            node.lead(term: 3)
            #expect(try await response.json()["duplicate"] as? Bool == true)
        }
    }

    @Test("A large batch comes through, with and without Expect: 100-continue")
    func largeBatch() async throws {
        try await TestGateway.run(on: .own) { gateway in
            let batch = Array(String(repeating: TestGateway.document() + "\n", count: 10_000).utf8)
            for header in ["Expect: 100-continue", "Expect:"] {
                let response = try await gateway.request(
                    "POST", "/transactions/batch",
                    headers: ["Content-Type: application/x-ndjson", "Prefer: wait=30", header], body: batch)
                #expect(response.status == 200)
                #expect(try response.json()["accepted"] as? Int == 10_000)
            }
        }
    }

    @Test(
        "Errors of the node become problem documents",
        arguments: [
            (BackendError.unavailable(reason: "no quorum", retryAfterSeconds: 2), 503, "unavailable", "2"),
            (.overloaded(reason: "the queue is full", retryAfterSeconds: 1), 429, "overloaded", "1"),
            // Repeated, the payment could be taken twice.
            (.deadlineExceeded, 504, "outcome-unknown", nil),
            (.idempotencyKeyReused, 409, "idempotency-key-reused", nil),
            (.transactionIDReused([TransactionID(rawValue: 1)]), 409, "transaction-id-reused", nil),
            (.invalid([InvalidField(field: "amount", reason: "must not be odd")]), 422, "invalid-fields", nil),
            (.conflict(code: .changeUnderWay, detail: ""), 409, "change-under-way", nil),
            (.internal("secret detail"), 500, "internal-error", nil),
        ] as [(BackendError, Int, String, String?)])
    func backendErrors(error: BackendError, status: Int, slug: String, retryAfter: String?) async throws {
        try await TestGateway.run { gateway in
            gateway.backend.state.withLock { $0.failure = error }
            let response = try await gateway.post(TestGateway.document())
            #expect(response.status == status)
            #expect(response.headers["retry-after"] == retryAfter)
            let problem = try response.problem(slug)
            #expect(!response.text.contains("secret"))
            #expect((problem["request_id"] != nil) == (status == 500))
            if slug.hasSuffix("reused") || status == 422 { #expect(try response.faults(slug).count == 1) }
        }
    }

    @Test("Past the bound of requests in work the answer is a 429, while health still answers")
    func requestBound() async throws {
        try await TestGateway.run {
            $0.maxRequestsInFlight = 1
        } _: { gateway in
            gateway.backend.state.withLock { $0.isHeld = true }
            async let first = gateway.post(TestGateway.document())
            try await gateway.waitUntilHeld()
            let second = try await gateway.post(TestGateway.document())
            #expect(second.status == 429)
            #expect(second.headers["retry-after"] == "1")
            _ = try second.problem("overloaded")
            let health = try await gateway.request("GET", "/health/live")
            #expect(health.status == 200)
            gateway.backend.release()
            let released = try await first
            #expect(released.status == 202)
        }
    }

    @Test("Past the bound of batches in work the answer is a 429")
    func batchBound() async throws {
        try await TestGateway.run {
            $0.maxBatchesInFlight = 1
        } _: { gateway in
            gateway.backend.state.withLock { $0.isHeld = true }
            async let first = gateway.postBatch(TestGateway.document())
            try await gateway.waitUntilHeld()
            let second = try await gateway.postBatch(TestGateway.document())
            #expect(second.status == 429)
            gateway.backend.release()
            let released = try await first
            #expect(released.status == 202)
        }
    }
}

extension TestGateway {
    /// Returns once a submission waits in the backend; fails after ten seconds.
    func waitUntilHeld() async throws {
        try await eventually("a submission") { backend.state.withLock { !$0.held.isEmpty } }
    }
}
