import API
import Coordinator
import Detection
import Ledger
import NIOHTTP1
import Services

extension Route {
    static let outcomes: [Route] = [
        Route(.POST, "/transactions/{id}/outcome", .ingest, body: .json(4096)) { try await $0.postOutcome($1) },
        Route(.POST, "/outcomes", .ingest, body: .lines) { responder, request in
            try .json(try await responder.batch { try await responder.outcomes(request) })
        },
    ]
}

extension Responder {
    fileprivate func postOutcome(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let given = fields.outcome()
        try fields.finish()
        let id = try await transactionID(request)
        let made = try await backend.payments.report(
            [OutcomeReport(id: id, outcome: given!.outcome, code: given!.code)], by: request.author)
        switch made.outcome[0] {
        case .unknownTransaction: throw Problem(.notFound, "there is no transaction \(id)")
        case .conflict:
            throw Problem(
                .outcomeDiffers, "\(id) has another outcome or code; post a new attempt as a transaction of its own")
        case let result:
            return try .json(OutcomeAnswer(transactionID: "\(id)", status: OutcomeStatus(result), logIndex: made.index))
        }
    }

    /// Takes valid outcomes even if other lines have faults.
    fileprivate func outcomes(_ request: Request) async throws -> OutcomeResults {
        let lines = try await lines(of: request.body, "outcome") { $0.outcome() }
        var results = lines.map {
            OutcomeResults.Line(line: $0.number, transactionID: $0.id?.description, errors: $0.faults)
        }
        let valid = lines.enumerated().compactMap { place, line in
            line.content.map { (place: place, report: OutcomeReport(id: line.id ?? .unknown, outcome: $0, code: $1)) }
        }
        var index: UInt64?
        for start in stride(from: 0, to: valid.count, by: PaymentService.outcomesPerRequest) {
            let part = valid[start...].prefix(PaymentService.outcomesPerRequest)
            let made = try await backend.payments.report(part.map(\.report), by: request.author.part(start))
            for (place, result) in zip(part.map(\.place), made.outcome) {
                results[place].status = OutcomeStatus(result)
            }
            index = made.index
        }
        return OutcomeResults(results, logIndex: index)
    }
}

extension DocumentFields {
    /// Nil if a fault was added.
    fileprivate mutating func outcome() -> (outcome: PaymentOutcome, code: String?)? {
        let outcome: PaymentOutcome? = string("outcome").flatMap { name in
            PaymentOutcome(name: name) ?? fault("outcome", "must be \"authorised\" or \"declined\"")
        }
        let code = optionalID("outcome_code", as: .outcomeCode)
        return outcome.map { ($0, code) }
    }
}

extension OutcomeStatus {
    fileprivate init(_ result: ReportResult) {
        self =
            switch result {
            case .accepted: .accepted
            case .unchanged: .unchanged
            case .conflict: .conflict
            case .unknownTransaction: .unknownTransaction
            }
    }
}
