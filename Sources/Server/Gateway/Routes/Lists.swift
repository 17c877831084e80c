import API
import Basics
import Coordinator
import Detection
import Ledger
import NIOHTTP1
import Services

extension Route {
    /// A whole list is one request and one log entry, so no payment meets a part of it.
    private static let listBytes = 8 << 20

    static let lists: [Route] = [
        Route(.GET, "/lists", .viewer, query: ["contains", "kind", "consistency"]) { try await $0.lists($1) },
        Route(.GET, "/lists/{name}", .analyst, query: ["offset", "limit", "consistency"]) { try await $0.list($1) },
        Route(.PUT, "/lists/{name}", .supervisor, query: trial, body: .json(listBytes)) { try await $0.putList($1) },
        Route(.DELETE, "/lists/{name}", .supervisor, query: trial) { try await $0.deleteList($1) },
        Route(.POST, "/lists/{name}/entries", .supervisor, query: trial, body: .json(listBytes)) {
            try await $0.addEntries($1)
        },
        Route(.DELETE, "/lists/{name}/entries", .supervisor, query: trial, body: .json(listBytes)) {
            try await $0.removeEntries($1)
        },
        Route(.POST, "/lists/{name}/entries/remove", .supervisor, query: trial, body: .json(listBytes)) {
            try await $0.removeEntries($1)
        },
        Route(.PUT, "/lists/{name}/entries/{value}", .supervisor, query: trial) { try await $0.addEntries($1) },
        Route(.DELETE, "/lists/{name}/entries/{value}", .supervisor, query: trial) { try await $0.removeEntries($1) },
    ]
}

extension Responder {
    func lists(_ request: Request) async throws -> Reply {
        try request.checkSearch()
        let kind = try request.query.value("kind", ListKind.fault) { ListKind(name: $0) }
        let value = try request.query.text("contains", atMost: ListedValue.maximumLength)
        let consistency = try request.query.consistency()
        return try .json(
            ListCollection(
                lists: try await services.lists.lists(containing: value, kind: kind, consistency: consistency)))
    }

    func list(_ request: Request) async throws -> Reply {
        let offset = try request.query.number("offset", in: 0...1_000_000_000) ?? 0
        let page = try await services.lists.list(
            try request.name(), offset: offset, limit: try request.query.limit(),
            consistency: try request.query.consistency())
        request.notes?.name(entries: page.entries.map(\.value), of: page.list.kind)
        return request.reply(try .json(page), of: page.list.version)
    }

    func putList(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let kind: ListKind? = fields.string("kind").flatMap { name in
            ListKind(name: name) ?? fields.fault("kind", ListKind.fault)
        }
        let description = fields.optionalString("description") ?? ""
        if !description.hasAtMost(characters: 512) { fields.note("description", "must have at most 512 characters") }
        let entries =
            fields.optionalNames(
                "entries", count: 0...DetectionRegistry.valuesKept, maxLength: ListedValue.maximumLength) ?? []
        let (reason, until) = fields.entryDetails()
        try fields.finish()
        try await noteRemovals(from: try request.name(), keeping: entries, request)
        return try await changeVersion(
            .putList(
                try request.name(), kind: kind!, description: description, entries: entries, reason: reason,
                until: until), request)
    }

    /// The audit record of a request that replaces or deletes a list names the customers that it takes off.
    private func noteRemovals(from name: String, keeping kept: [String], _ request: Request) async throws {
        guard let notes = request.notes else { return }
        do {
            let page = try await services.lists.list(
                name, offset: 0, limit: DetectionRegistry.valuesKept, consistency: .linearizable)
            notes.name(entries: Array(Set(page.entries.map(\.value)).subtracting(kept)), of: page.list.kind)
        } catch {
            // The request may make the list.
            guard case .notFound = error else { throw error }
        }
    }

    func deleteList(_ request: Request) async throws -> Reply {
        let name = try request.name()
        try await noteRemovals(from: name, keeping: [], request)
        return try await perform(.deleteList(name), if: try request.precondition(), request) { receipt in
            guard receipt.changed else { throw Problem(.notFound, "there is no list \"\(name)\"") }
            return try .json(receipt)
        }
    }

    func addEntries(_ request: Request) async throws -> Reply {
        var details: (reason: String?, until: Int64?) = (nil, nil)
        let entries = try entries(request) { details = $0.entryDetails() }
        return try await changeVersion(
            .addToList(try request.name(), entries: entries, reason: details.reason, until: details.until), request)
    }

    func removeEntries(_ request: Request) async throws -> Reply {
        try await changeVersion(.removeFromList(try request.name(), entries: try entries(request)), request)
    }

    /// The entry in the path, or the entries in the body, of which `readOthers` reads the other fields.
    private func entries(
        _ request: Request, _ readOthers: (inout DocumentFields) -> Void = { _ in }
    ) throws(Problem) -> [String] {
        guard request.route?.body != nil else {
            let entry = try request.name(1)
            guard !entry.isEmpty, entry.hasAtMost(characters: ListedValue.maximumLength) else {
                throw Problem(.notFound, "an entry has 1 to \(ListedValue.maximumLength) characters")
            }
            return [entry]
        }
        var fields = try DocumentFields(request.body)
        let entries = fields.names(
            "entries", count: 1...DetectionRegistry.valuesKept, maxLength: ListedValue.maximumLength)
        readOthers(&fields)
        try fields.finish()
        return entries!
    }
}

extension ListKind {
    fileprivate static let fault = "must be one of \(allCases.map(\.name).joined(separator: ", "))"
}

extension DocumentFields {
    /// Why entries are in a list, and until when.
    fileprivate mutating func entryDetails() -> (reason: String?, until: Int64?) {
        let reason = optionalString("reason", maxLength: ListedValue.maximumLength)
        guard let text = optionalString("until") else { return (reason, nil) }
        if text == "never" { return (reason, ListEntryDetails.never) }
        return (reason, RFC3339.microseconds(from: text) ?? fault("until", "\(RFC3339.fault), or \"never\""))
    }
}
