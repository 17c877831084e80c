import API
import Basics
import Coordinator
import Detection
import Ledger
import NIOHTTP1

extension Route {
    static let placeholders: [Route] = [
        Route(.GET, "/placeholders", .analyst, query: ["consistency"]) {
            let state = try await $0.ledger.control(try $1.query.consistency())
            return try .json(PlaceholderList(state.placeholders.values, active: state.clusterVersion >= .v0_4))
        },
        Route(.POST, "/placeholders", .supervisor, body: .json(65_536)) { try await $0.changePlaceholders($1) },
    ]
}

extension Responder {
    fileprivate func changePlaceholders(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let change = fields.placeholderChange()
        try fields.finish()
        note(
            "\(change.resets ? "reset" : "changed") the placeholders of \(change.field): "
                + "\(change.added.count) added, \(change.removed.count) removed", request)
        let made = try await ledger.change(change, if: nil, by: request.author, memo: [], deadlineMilliseconds: nil)
        switch made.outcome {
        case .tooMany:
            throw Problem.invalid(
                "add",
                "must leave at most \(Placeholders.maximumValues) values in a field, and \(Placeholders.maximumFields) fields"
            )
        case .fourEyes:
            throw Problem(
                .forbidden, "placeholders can't be changed while four eyes are on: turn them off for the change")
        case .changed, .unchanged:
            // The next payment at this node then meets the new list.
            _ = try? await ledger.control(.linearizable)
            return try .json(PlaceholderReceipt(changed: made.outcome == .changed, logIndex: made.index))
        }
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
