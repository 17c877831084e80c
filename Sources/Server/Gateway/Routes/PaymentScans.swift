import API
import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Services

extension Responder {
    func activityTotals(_ request: Request) async throws -> Reply {
        let (from, to) = try request.query.times()
        let filter = TransactionFilter(fromMicroseconds: from, toMicroseconds: to)
        let query: TransactionQuery = try request.query.page(filter) { try TransactionCursor($0) }
        return try .json(try await services.payments.totals(query))
    }

    func busiestOrigins(_ request: Request) async throws -> Reply {
        let minutes = try request.query.number("minutes", in: 1...1_440) ?? 60
        let from = nowMicroseconds - Int64(minutes) * 60_000_000
        var query = TransactionQuery(TransactionFilter(fromMicroseconds: from))
        query.limit = try request.query.limit(upTo: 100, default: 5)
        query.consistency = try request.query.consistency()
        let answer = try await services.payments.busiest(query)
        request.notes?.name(.device, answer.devices.map(\.id))
        request.notes?.name(.address, answer.addresses.map(\.id))
        return try .json(answer)
    }
}

extension Request {
    /// The conditions of `GET /transactions` that take a scan; nil if there are none.
    func sieve() throws(Problem) -> PaymentSieve? {
        try checkSearch(by: ["contains", "country", "field", "network"].first { query[$0] != nil })
        var sieve = PaymentSieve()
        sieve.part = try query.printable("contains", atMost: 256)
        sieve.rule = try query.printable("rule", atMost: 64)
        sieve.label = try query.value("label", "must be \"fraud\", \"legitimate\" or \"none\"") { text -> String? in
            ["fraud", "legitimate", PaymentSieve.noLabel].contains(text) ? text : nil
        }
        let courses = Course.allCases.map(\.name).joined(separator: ", ")
        sieve.course = try query.value("course", "must be one of \(courses)") { Course(name: $0) }
        let kinds = PaymentField.kind.words.joined(separator: ", ")
        sieve.kind = try query.value("kind", "must be one of \(kinds)") { EventKind(name: $0) }
        sieve.country = try query.value("country", "must be a country's name or code of ISO 3166, such as DE") {
            Country.meant(by: Array($0.utf8))
        }
        sieve.network = try query.value("network", "must be a /24 of IPv4, a /64 of IPv6, or one of its IP addresses") {
            BlockKind.networkName(of: $0)
        }
        sieve.currency = try query.value("currency", "must be a currency code of ISO 4217, such as EUR") {
            Currency($0)
        }
        let currency = sieve.currency ?? Currency("EUR")!
        let fault = "must be an amount in \(currency), such as 250"
        sieve.minimumAmount = try query.value("min_amount", fault) {
            try? Amount.parse(decimal: $0, currency: currency)
        }
        sieve.maximumAmount = try query.value("max_amount", fault) {
            try? Amount.parse(decimal: $0, currency: currency)
        }
        if let least = sieve.minimumAmount, let most = sieve.maximumAmount, least.minorUnits > most.minorUnits {
            throw .invalid("max_amount", "must not be less than \"min_amount\"")
        }
        if let field = query["field"] {
            let sides = field.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard OwnFields.isValid(name: String(sides[0])) else {
                throw .invalid("field", "must be the name of an own field, or name:value")
            }
            sieve.fieldName = String(sides[0])
            if sides.count == 2 { sieve.fieldValue = String(sides[1]).inNormalForm }
        }
        return sieve == PaymentSieve() ? nil : sieve
    }
}

extension QueryParameters {
    fileprivate func printable(_ name: String, atMost limit: Int) throws(Problem) -> String? {
        guard let given = try text(name, atMost: limit) else { return nil }
        guard !given.inNormalForm.isEmpty, given.utf8.allSatisfy({ $0 >= 0x20 }) else {
            throw .invalid(name, "must not be blank or contain control characters")
        }
        return given
    }
}
