import API
import Coordinator
import HTTPTypes
import Ledger
import LedgerStore
import NIOHTTP1
import Services

extension Route {
    static let audit: [Route] = [
        Route(
            .GET, "/audit", .supervisor,
            query: page.union(["subject", "kind", "device_id", "ip", "sort", "format"])
        ) {
            try await $0.auditRecords($1)
        }
    ]
}

extension Responder {
    func auditRecords(_ request: Request) async throws -> Reply {
        let given = request.query
        var query = AuditQuery()
        let (from, to) = try given.times()
        (query.filter.fromMicroseconds, query.filter.toMicroseconds) = (from, to)
        query.filter.subject = try given.text("subject", atMost: 256)
        let kinds = AuditRecord.Kind.allCases.map { "\"\($0)\"" }.joined(separator: ", ")
        query.filter.kind = try given.value("kind", "must be one of \(kinds)") { AuditRecord.Kind(rawValue: $0) }
        query.filter.isNewestFirst =
            try given.value("sort", "must be \"newest\" or \"oldest\"") { ["newest": true, "oldest": false][$0] }
            ?? true
        query.userID = try given.text(.userID)
        query.deviceID = try given.text(.deviceID)
        query.ip = try given.address()
        query.limit = try given.limit()
        query.after = try given.value("cursor", QueryParameters.cursorFault) { EntryPosition(sentBack: $0) }
        query.consistency = try given.consistency()
        let wantsLines = try given.value("format", "must be \"json\" or \"ndjson\"") {
            ["json": false, "ndjson": true][$0]
        }
        let page = try await services.audit.auditRecords(query)
        guard wantsLines == true else { return try .json(page) }
        var reply = Reply(
            .ok, try page.records.flatMap { try JSONDocument.encode($0) + [UInt8(ascii: "\n")] },
            contentType: "application/x-ndjson")
        reply.fields[HTTPField.Name("Redoubt-Next-Cursor")!] = page.nextCursor
        return reply
    }
}
