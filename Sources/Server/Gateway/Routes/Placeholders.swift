import API
import Basics
import Coordinator
import Detection
import Ledger
import NIOHTTP1
import Services

extension Route {
    static let placeholders: [Route] = [
        Route(.GET, "/placeholders", .analyst, query: ["consistency"]) {
            let state = try await $0.ledger.control(try $1.query.consistency())
            let values = state.registry.placeholders.values
            return try .json(PlaceholderList(values))
        },
        Route(.POST, "/placeholders", .supervisor, body: .json(65_536)) { try await $0.changePlaceholders($1) },
    ]
}

extension Responder {
    fileprivate func changePlaceholders(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let change = fields.placeholderChange()
        try fields.finish()
        let reply = try await perform(.changePlaceholders(change), if: nil, request) {
            try .json(PlaceholderReceipt(changed: $0.changed, logIndex: $0.logIndex))
        }
        // The next payment at this node then meets the new list.
        _ = try? await ledger.control(.linearizable)
        return reply
    }
}

extension DocumentFields {
    fileprivate mutating func placeholderChange() -> PlaceholderChange {
        let field = string("field")
        if let field, !Placeholders.isValid(field: field) {
            let names = Placeholders.Field.allCases.map(\.rawValue).joined(separator: ", ")
            note("field", "must be one of \(names), or fields.NAME")
        }
        let resets = optionalBoolean("reset") ?? false
        return PlaceholderChange(
            field: field ?? "", resets: resets, adding: placeholders("add"), removing: placeholders("remove"))
    }

    private mutating func placeholders(_ name: String) -> [String] {
        let given = optionalNames(name, count: 0...Placeholders.maximumValues, maxLength: Placeholders.maximumLength)
        let values = (given ?? []).map(\.inNormalForm)
        if values.contains(where: { $0.isEmpty || $0.utf8.contains { $0 < 0x20 || $0 == 0x7F } }) {
            note(name, "must not hold blank values or control characters")
        }
        return values
    }
}
