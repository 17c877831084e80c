import API
import Coordinator
import Detection
import Ledger
import NIOHTTP1
import Services

extension Route {
    static let rates: [Route] = [
        Route(.GET, "/rates", .viewer, query: ["consistency"]) {
            let table = try await $0.services.rules.rates(consistency: try $1.query.consistency())
            return try .json(table).tagged(table.version)
        },
        Route(.PUT, "/rates", .supervisor, query: trial, body: .json(65_536)) { try await $0.putRates($1) },
    ]
}

extension Responder {
    fileprivate func putRates(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let overrides = fields.object("overrides") { $0.rates() }
        try fields.finish()
        return try await changeVersion(.putRates(OwnRates(overrides ?? [:])), request)
    }
}

extension DocumentFields {
    fileprivate mutating func rates() -> [CurrencyTag: Double] {
        var rates: [CurrencyTag: Double] = [:]
        for currency in CurrencyTag.all {
            let code = currency.description
            guard isPresent(code), let text = numberText(code) else { continue }
            guard let units = Double(text), ExchangeRates.range ~= units else {
                note(code, "must be the units for one euro, from 0.000001 to 1000000000000")
                continue
            }
            if currency != .baseOfRates {
                rates[currency] = units
            } else if units != 1 {
                note(code, "must be 1, because all rates are units for one euro")
            }
        }
        return rates
    }
}
