import API
import Coordinator
import Detection
import Ledger
import NIOCore
import Services

extension Responder {
    func postImportMatches(_ request: Request) async throws -> Reply {
        try await batch { [self] () async throws -> Reply in
            let rows = try request.body.withUnsafeReadableBytes { body throws(Problem) in try candidates(in: body) }
            let matches = try await services.imports.matches(of: rows)
            request.notes?.describe(
                "lines=\(rows.count) known=\(matches.known.count) taken_references=\(matches.takenReferences.count)")
            return try .json(matches)
        }
    }

    private func candidates(in body: UnsafeRawBufferPointer) throws(Problem) -> [ImportCandidate] {
        var rows: [ImportCandidate] = []
        try readImportLines(body) { number, line throws(TransactionParserError) in
            var fields = DocumentFields(try StrictDocument.read(line, maxBytes: parser.maxDocumentBytes))
            let row = fields.candidate(line: number)
            let faults = fields.allFaults
            guard faults.isEmpty, let row else { throw TransactionParserError.fields(faults) }
            rows.append(row)
        }
        return rows
    }
}

extension DocumentFields {
    fileprivate mutating func candidate(line: Int) -> ImportCandidate? {
        let needsIDs = isPresent("transaction_ids") || !isPresent("reference")
        let texts: [String] = needsIDs ? names("transaction_ids", count: 1...8, maxLength: 128) ?? [] : []
        let ids = texts.compactMap { TransactionID($0) }
        if ids.count < texts.count { note("transaction_ids", "must each be \"txn_\" and a ULID of 26 characters") }
        if !isPresent("occurred_at") { note("occurred_at", "is required") }
        var row = ImportCandidate(line: line, ids: ids, occurredAtMicroseconds: optionalTime("occurred_at") ?? 0)
        row.reference = optionalID("reference", as: .reference)
        row.userID = optionalID("user_id", as: .userID)
        row.amount = optionalAmount() ?? Amount.noMoney
        guard let name = optionalString("kind") else { return row }
        guard let kind = EventKind(name: name) else {
            return fault("kind", "must be one of \(PaymentField.kind.words.joined(separator: ", "))")
        }
        row.kind = kind
        return row
    }

    private mutating func optionalAmount() -> Amount? {
        guard isPresent("amount") || isPresent("currency") else { return nil }
        let (digits, code) = (numberText("amount"), string("currency"))
        guard let digits, let code else { return nil }
        guard let currency = Currency(code) ?? Currency(code.uppercased()) else {
            return fault("currency", "must be a currency code of ISO 4217, such as \"EUR\"")
        }
        do throws(InvalidField) {
            return try Amount.parse(decimal: digits, currency: currency)
        } catch {
            return fault("amount", error.reason)
        }
    }
}
