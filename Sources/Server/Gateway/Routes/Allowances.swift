import API
import Basics
import Coordinator
import Ledger
import NIOHTTP1
import Services

extension Route {
    static let allowances: [Route] = [
        Route(.GET, "/allowances", .analyst, query: ["user_id", "offset", "limit", "consistency"]) {
            try await $0.allowances($1)
        },
        Route(.GET, "/transactions/{id}/allowance", .analyst) {
            try .json(try await $0.services.allowances.preview(forCustomerOf: try await $0.namedPayment($1)))
        },
        Route(.POST, "/transactions/{id}/allowance", .analyst, body: .json(8192)) { try await $0.postAllowance($1) },
        Route(.DELETE, "/transactions/{id}/allowance", .analyst) { try await $0.endAllowance($1) },
    ]
}

extension Responder {
    fileprivate func allowances(_ request: Request) async throws -> Reply {
        try .json(
            try await services.allowances.allowances(
                ofUser: try request.query.text(.userID),
                offset: try request.query.number("offset", in: 0...1_000_000_000) ?? 0,
                limit: try request.query.limit(), consistency: try request.query.consistency()))
    }

    fileprivate func postAllowance(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body, isOptional: true)
        let given = fields.optionalInteger("days", in: 1...UInt64(AllowanceService.mostDays))
        let days = given.map(Int.init) ?? AllowanceService.usualDays
        let reason = fields.optionalString("reason", maxLength: ListedValue.maximumLength)
        try fields.finish()
        let payment = try await namedPayment(request)
        note("allow the customer of \(payment.id) for \(days == 1 ? "1 day" : "\(days) days")", request)
        let receipt = try await write(request, isRepeatable: true) { () async throws(BackendError) in
            try await services.allowances.allow(customerOf: payment, days: days, reason: reason, by: request.author)
        }
        return try receipt.approval.map(Reply.pending) ?? .json(receipt)
    }

    fileprivate func endAllowance(_ request: Request) async throws -> Reply {
        let id = try await transactionID(request)
        let payment = try await services.payments.transaction(id, consistency: .linearizable)
        if let payment { request.notes?.name(.user, [payment.customer]) }
        note("end the allowance of the customer of \(id)", request)
        return try .json(
            try await write(request, isRepeatable: true) { () async throws(BackendError) in
                guard let payment else { return try await services.allowances.end(restingOn: id, by: request.author) }
                return try await services.allowances.end(forCustomerOf: payment, by: request.author)
            })
    }

    fileprivate func namedPayment(_ request: Request) async throws -> TransactionView {
        let id = try await transactionID(request)
        guard let payment = try await services.payments.transaction(id, consistency: .linearizable) else {
            throw Problem(.notFound, "there is no transaction \(id)")
        }
        request.notes?.name(.user, [payment.customer])
        return payment
    }
}

extension AllowanceReceipt {
    /// For the audit record of a dismissal.
    var auditDetail: String { approval.map { "allowance_request=\($0)" } ?? "allowed_customers=\(customers)" }
}
