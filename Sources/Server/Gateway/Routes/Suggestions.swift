import API
import Basics
import Coordinator
import Detection
import HTTPTypes
import Ledger
import NIOCore
import NIOHTTP1
import Services

extension Route {
    static let suggestions: [Route] = [
        // A rule may name a value of an own field, which viewers don't see.
        Route(.GET, "/rules/suggestions", .analyst) { r, _ in try .json(r.services.suggestions.suggestionStatus()) },
        Route(.POST, "/rules/suggestions", .supervisor, query: ["from", "to"], keeps: .reply) {
            let (from, to) = try $1.query.times()
            return try .json(try await $0.services.suggestions.startSuggestions(from: from, to: to), .accepted)
        },
        Route(.DELETE, "/rules/suggestions", .supervisor, keeps: .reply) {
            try $1.checkPreconditionWithoutTag()
            $0.services.suggestions.cancelSuggestions()
            // Without the result, because a reply may be kept in the log.
            var status = $0.services.suggestions.suggestionStatus()
            status.proposals = []
            return try .json(status)
        },
        Route(.POST, "/rules/suggestions/shadow", .supervisor, body: .json(8192)) { try await $0.shadowSuggestion($1) },
    ]
}

extension Responder {
    /// The request has the whole condition, so any node can take it.
    func shadowSuggestion(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let rule = SuggestedRule(when: fields.string("when") ?? "")
        try fields.finish()
        guard !rule.when.contains(where: \.isNewline) else { throw Problem.invalid("when", "must be one line") }
        let active = try await services.rules.rules(version: nil, consistency: .linearizable)
        var text = active.rules ?? ""
        do throws(RuleError) {
            // A repetition gets its first answer, whatever the rules are now.
            if request.author.first == nil { text = try rule.added(to: text) }
        } catch {
            throw BackendError.invalidRules([InputFault(detail: error.reason)])
        }
        let change = DetectionChange.putRules(text, comment: "put \(rule.id) in shadow", expecting: active.version)
        return try await perform(change, if: try request.precondition(takesWeakTags: true), request) {
            try .json($0).tagged($0.version)
        }
    }
}
