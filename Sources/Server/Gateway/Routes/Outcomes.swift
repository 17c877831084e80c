import API
import Basics
import Coordinator
import Detection
import HTTPTypes
import Ledger
import NIOHTTP1
import Services

/// An outcome may have as many fields as a payment.
private let maximumOutcomeBytes = TransactionParser.defaultMaxDocumentBytes

extension Route {
    static let outcomes: [Route] = [
        Route(.POST, "/transactions/{id}/outcome", .ingest, body: .json(maximumOutcomeBytes)) {
            try await $0.postOutcome($1)
        },
        Route(.POST, "/outcomes", .ingest, body: .lines) { responder, request in
            try .json(try await responder.batch { try await responder.outcomes(request) })
        },
    ]
}

extension Responder {
    fileprivate func postOutcome(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let given = fields.outcome(at: ledger)
        try fields.finish()
        var report = given!.report
        let made = try await commit(&report, for: request)
        let id = report.id
        let result = made.outcome[0]
        guard result != .unknownTransaction else { throw Problem(.notFound, "there is no transaction \(id)") }
        guard let fault = result.fault else {
            var answer = OutcomeAnswer(transactionID: "\(id)", status: OutcomeStatus(result), logIndex: made.index)
            answer.warnings = warnings(about: given!)
            return try reply(answer)
        }
        let kind: Problem.Kind = if case .referenceTaken = result { .referenceReused } else { .outcomeDiffers }
        throw Problem(
            kind, "nothing was added to \(id): \(fault)", faults: [InputFault(field: fault.field, detail: fault.reason)]
        )
    }

    /// Gives the report the id of the payment in the path. This node usually knows that without asking the leader.
    private func commit(_ report: inout OutcomeReport, for request: Request) async throws -> Committed<[ReportResult]> {
        if let id = services.payments.recentID(ofReference: try request.name()) {
            report.id = id
            let made = try await services.payments.report([report], by: request.author)
            if made.outcome[0] != .unknownTransaction { return made }
        }
        report.id = try await transactionID(request)
        return try await services.payments.report([report], by: request.author)
    }

    /// Outcomes are as many as payments, so the usual answer does not go through `Codable`.
    private func reply(_ answer: OutcomeAnswer) throws -> Reply {
        guard answer.warnings == nil else { return try .json(answer) }
        var json = JSONWriter()
        json.object { json in
            json.field("log_index", answer.logIndex)
            json.field("status", answer.status.rawValue)
            json.field("transaction_id", answer.transactionID)
        }
        return Reply(.ok, json.bytes)
    }

    private func warnings(about given: GivenOutcome) -> [InputFault]? {
        let found = given.unusable.map(\.warning) + ledger.warnings(about: given.report)
        return found.isEmpty ? nil : found.map { InputFault(field: $0.field, detail: $0.reason) }
    }

    /// Takes valid outcomes even if other lines have faults.
    fileprivate func outcomes(_ request: Request) async throws -> OutcomeResults {
        let unknown = TransactionID.unknown
        // An outcome is final, and that of a lost attempt must not land on another attempt of its order.
        let lines = try await lines(of: request.body, "outcome", maxBytes: maximumOutcomeBytes, triesSecondName: false)
        {
            $0.outcome(at: ledger)
        }
        var results = lines.map {
            OutcomeResults.Line(line: $0.number, transactionID: $0.id?.description, errors: $0.faults)
        }
        let valid = lines.enumerated().compactMap { place, line -> (place: Int, report: OutcomeReport)? in
            guard var report = line.content?.report else { return nil }
            report.id = line.id ?? unknown
            return (place, report)
        }
        let mayAmend = valid.contains(where: \.report.mayAmend)
        let partSize = mayAmend ? Coordinator.detailedReportsPerEntry : PaymentService.outcomesPerRequest
        var index: UInt64?
        for start in stride(from: 0, to: valid.count, by: partSize) {
            let part = valid[start...].prefix(partSize)
            let made = try await services.payments.report(part.map(\.report), by: request.author.part(start))
            for ((place, _), result) in zip(part, made.outcome) {
                results[place].warnings = lines[place].content.flatMap(warnings)
                results[place].status = OutcomeStatus(result)
                results[place].errors = result.fault.map { [InputFault(field: $0.field, detail: $0.reason)] }
            }
            index = made.index
        }
        return OutcomeResults(results, logIndex: index)
    }
}

/// An outcome as a client has sent it. Its report names no payment yet.
private struct GivenOutcome {
    let report: OutcomeReport
    let unusable: [UnusableValue]
}

extension DocumentFields {
    /// Nil if a fault was added.
    fileprivate mutating func outcome(at ledger: Coordinator) -> GivenOutcome? {
        let outcome: PaymentOutcome? = string("outcome").flatMap { name in
            PaymentOutcome(name: name) ?? fault("outcome", "must be \"authorised\" or \"declined\"")
        }
        let code = isEmpty("outcome_code") ? nil : optionalID("outcome_code", as: .outcomeCode)
        let reference = providerReference()
        var unusable: [UnusableValue] = []
        let fields = ownFields(preferring: { ledger.intake.reads(field: $0) }, &unusable)
        guard let fields, let outcome else { return nil }
        let report = OutcomeReport(
            id: .unknown, outcome: outcome, code: code, providerReference: reference, fields: fields)
        return GivenOutcome(report: report, unusable: unusable)
    }
}

extension ReportResult {
    /// Nil unless it is a conflict.
    fileprivate var fault: InvalidField? {
        let advice = "post a new attempt as a transaction of its own"
        let limits = "\(OwnFields.maximumCount) fields or \(OwnFields.maximumBytes) bytes"
        return switch self {
        case .accepted, .unchanged, .unknownTransaction: nil
        case .conflict: InvalidField(field: "outcome", reason: "differs from the stored outcome or its code; \(advice)")
        case .differs(let field): InvalidField(field: field, reason: "differs from the stored value; \(advice)")
        case .referenceTaken(let id): InvalidField(field: "provider_reference", reason: "belongs to \(id)")
        case .tooManyFields: InvalidField(field: "fields", reason: "exceed \(limits) together with the stored ones")
        }
    }
}

extension OutcomeStatus {
    fileprivate init(_ result: ReportResult) {
        self =
            switch result {
            case .accepted: .accepted
            case .unchanged: .unchanged
            case .conflict, .differs, .referenceTaken, .tooManyFields: .conflict
            case .unknownTransaction: .unknownTransaction
            }
    }
}
