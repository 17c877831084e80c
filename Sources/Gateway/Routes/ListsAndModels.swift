import API
import Coordinator
import Detection
import HTTPTypes
import Ledger
import NIOCore

extension Responder {
    /// Performs an operator's change of rules, lists or models, if the request's preconditions hold.
    func change(_ change: DetectionChange, _ request: Request) async throws -> Reply {
        try await perform(change, if: try request.precondition(), request) { try .json($0) }
    }

    /// Performs a change of what has a version of its own.
    private func changeVersion(_ change: DetectionChange, _ request: Request) async throws -> Reply {
        try await perform(change, if: try request.precondition(), request) { try .json($0).tagged($0.version) }
    }

    /// - Parameter reply: the answer, unless the change has to wait for a second person.
    func perform(
        _ change: DetectionChange, if precondition: Precondition?, _ request: Request,
        reply: (ChangeReceipt) throws -> Reply
    ) async throws -> Reply {
        note(change, request)
        let isRepeatable = change.isRepeatable || precondition?.match != nil
        let receipt = try await write(request, isRepeatable: isRepeatable) { () async throws(BackendError) in
            try await ledger.change(change, if: precondition, author: request.subject)
        }
        if let id = receipt.approval { return try .pending(id) }
        return try reply(receipt)
    }

    // MARK: Lists

    func lists(_ request: Request) async throws -> Reply {
        try request.checkSearch()
        let kind = try request.query.value("kind", ListKind.fault) { ListKind(name: $0) }
        let value = try request.query.text("contains", atMost: ListedValue.maximumLength)
        let consistency = try request.query.consistency()
        return try .json(
            ListCollection(lists: try await ledger.lists(containing: value, kind: kind, consistency: consistency)))
    }

    func list(_ request: Request) async throws -> Reply {
        let offset = try request.query.number("offset", in: 0...1_000_000_000) ?? 0
        let page = try await ledger.list(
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
            fields.optionalNames("entries", count: 0...10_000, maxLength: ListedValue.maximumLength) ?? []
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
            let page = try await ledger.list(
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
        let entries = fields.names("entries", count: 1...10_000, maxLength: ListedValue.maximumLength)
        readOthers(&fields)
        try fields.finish()
        return entries!
    }

    // MARK: Alert budget

    func putAlertBudget(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let perThousand = fields.optionalDecimal("alerts_per_thousand", in: AlertLimit.perThousandRange)
        let perDay = fields.optionalDecimal("alerts_per_day", in: AlertLimit.perDayRange)
        let usesThresholds = fields.optionalBoolean("thresholds") ?? false
        let given = [perThousand != nil, perDay != nil, usesThresholds].count(where: \.self)
        if fields.allFaults.isEmpty, given != 1 {
            fields.note("alerts_per_thousand", "or alerts_per_day must be given, or thresholds: true; one of them")
        }
        try fields.finish()
        let limit = perThousand.map { AlertLimit.perThousand($0) } ?? perDay.map { .perDay($0) }
        return try await changeVersion(.setAlertLimit(limit), request)
    }

    // MARK: Models

    func model(_ request: Request) async throws -> Reply {
        let id = try request.modelID()
        let models = try await ledger.models(consistency: try request.query.consistency()).models
        guard let model = models.first(where: { $0.id == "\(id)" }) else {
            throw Problem(.notFound, "there is no model \(id)")
        }
        return try .json(model).tagged(id.rawValue)
    }

    func pushModel(_ request: Request) async throws -> Reply {
        guard request.body.readableBytes > 0 else {
            throw Problem(.malformedDocument, "the body must be a model's artifact")
        }
        let change = DetectionChange.pushModel(Array(request.body.readableBytesView))
        return try await perform(change, if: try request.precondition(), request) { receipt in
            var reply = try Reply.json(receipt, receipt.changed ? .created : .ok)
            reply.fields[.location] = "/models/\(receipt.model ?? "")"
            return reply
        }
    }

    /// Without ids, compares the active model with the shadow model.
    func compareModels(_ request: Request) async throws -> Reply {
        let all = try await ledger.models(consistency: try request.query.consistency()).models
        func find(_ name: String, _ state: ModelSummary.State, _ words: String) throws(Problem) -> ModelSummary {
            if let id = request.query[name] {
                guard let model = all.first(where: { $0.id == id }) else {
                    throw Problem(.notFound, "there is no model \"\(id)\"")
                }
                return model
            }
            guard let model = all.first(where: { $0.state == state }) else {
                throw .invalid(name, "must name a model: none is \(words)")
            }
            return model
        }
        return try .json(
            ModelComparison(try find("a", .active, "active"), try find("b", .shadow, "in the shadow")))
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

extension DetectionChange {
    /// It changes nothing more when it is made once more.
    fileprivate var isRepeatable: Bool {
        switch self {
        case .rollBackRules(to: nil), .rollBackModel: false
        default: true
        }
    }
}

extension Request {
    func modelID() throws(Problem) -> ModelID {
        guard let id = ModelID(parameter) else { throw Problem(.notFound, "a model's id has 16 hexadecimal digits") }
        return id
    }
}
