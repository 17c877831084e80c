import API
import Coordinator
import Detection
import HTTPTypes
import Ledger
import NIOCore
import NIOHTTP1
import Services

extension Route {
    static let rules: [Route] = [
        Route(.GET, "/rules", .viewer, query: ["version", "consistency"]) { try await $0.rules($1) },
        Route(.PUT, "/rules", .supervisor, query: trial.union(["comment"]), body: .rules) { try await $0.putRules($1) },
        vocabulary,
        Route(.GET, "/rules/history", .viewer, query: ["consistency"]) {
            try .json(try await $0.services.rules.ruleHistory(consistency: try $1.query.consistency()))
        },
        Route(.POST, "/rules/rollback", .supervisor, query: trial, body: .json(4096)) {
            try await $0.rollBackRules($1)
        },
        Route(.POST, "/rules/validate", .viewer, body: .rules, keeps: .nothing) { try await $0.validateRules($1) },
        Route(.GET, "/rules/backtest", .viewer) { r, _ in try .json(await r.services.backtests.allBacktests()) },
        Route(.POST, "/rules/backtest", .supervisor, query: ["version", "from", "to"], body: .rules, keeps: .reply) {
            try await $0.postBacktest($1)
        },
        Route(.GET, "/rules/backtest/{id}", .viewer) {
            try .json(try await $0.services.backtests.backtest(String($1.parameter)))
        },
        Route(.DELETE, "/rules/backtest/{id}", .supervisor, keeps: .reply) {
            try $1.checkPreconditionWithoutTag()
            return try .json(try await $0.services.backtests.cancelBacktest(String($1.parameter)))
        },
        Route(.GET, "/rules/backtest/{id}/payments", .viewer, query: ["group", "label"]) {
            try await $0.backtestPayments($1)
        },
    ]
}

extension Responder {
    func rules(_ request: Request) async throws -> Reply {
        let number = try request.query.value("version", "must be a version's number") { QueryParameters.digits($0) }
        let version = try await services.rules.rules(version: number, consistency: try request.query.consistency())
        if let accepted = request.list(.accept), accepted.contains("yaml"), !accepted.contains("json") {
            let copy = RuleCopy(of: version.rules ?? "", version: version.active ? version.version : nil)
            let text = Reply(.ok, Array(copy.written.utf8), contentType: "application/yaml")
            return request.reply(text, of: version.version)
        }
        // The hits change without the version.
        return try .json(version).tagged(version.version)
    }

    func putRules(_ request: Request) async throws -> Reply {
        var body = RuleRequest(comment: request.query["comment"])
        try body.read(request) { body, fields in body.comment = fields.optionalString("comment") ?? body.comment }
        let comment = body.comment ?? ""
        guard comment.hasAtMost(characters: 512) else {
            throw Problem.invalid("comment", "must have at most 512 characters")
        }
        let copy = RuleCopy(written: try body.requiredText())
        // Errors name the lines of the text as it was sent.
        if copy.version != nil { _ = try RuleService.program(try body.requiredText()) }
        var precondition = try request.precondition(takesWeakTags: true)
        var expecting: UInt64?
        switch (precondition?.match, precondition?.noneMatch) {
        // There are always rules.
        case (.any?, nil): precondition = nil
        // A single version is part of the change, so that a refusal names the active one.
        case (.these(let versions)?, nil) where versions.count == 1: (expecting, precondition) = (versions[0], nil)
        default: break
        }
        if expecting == nil, precondition == nil, request.author.first == nil {
            expecting = try await services.rules.versionToReplace(with: copy, by: request.subject)
        }
        return try await changeRules(
            .putRules(copy.text, comment: comment, expecting: expecting), if: precondition, request)
    }

    func rollBackRules(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body, isOptional: true)
        let version = fields.optionalInteger("version", in: 0...UInt64.max)
        try fields.finish()
        return try await changeRules(
            .rollBackRules(to: version), if: try request.precondition(takesWeakTags: true), request)
    }

    private func changeRules(
        _ change: DetectionChange, if precondition: Precondition?, _ request: Request
    ) async throws -> Reply {
        try await perform(change, if: precondition, request) { try .json($0).tagged($0.version) }
    }

    func validateRules(_ request: Request) async throws -> Reply {
        var body = RuleRequest()
        try body.read(request) { body, fields in
            if fields.isPresent("edit") { body.edit = fields.object("edit") { $0.ruleEdit() } }
        }
        let text = try body.requiredText()
        let edited = try body.edit.map { try RuleService.text(text, with: $0) }
        let program = try RuleService.program(edited ?? text, placeholders: ledger.intake.placeholders)
        var answer = RuleValidation(
            rules: program.rules.count, live: program.rules.count { $0.mode == .live },
            shadow: program.rules.count { $0.mode == .shadow }, fingerprint: program.fingerprint)
        answer.declared = try RuleWord.declared(in: program.text).map { Vocabulary.Word($0) }
        let findings = try await services.rules.findings(in: program)
        answer.warnings = findings.warnings
        answer.removedRules = findings.removed
        answer.text = edited
        return try .json(answer)
    }

    func postBacktest(_ request: Request) async throws -> Reply {
        var body = RuleRequest()
        try body.takeVersion(request.query["version"])
        (body.fromMicroseconds, body.toMicroseconds) = try request.query.times()
        try body.read(request, needsText: false) { body, fields in
            body.version = fields.optionalInteger("version", in: 0...UInt64.max) ?? body.version
            body.asTheyWere = fields.optionalBoolean("as_they_were") ?? body.asTheyWere
            body.fromMicroseconds = fields.optionalTime("from") ?? body.fromMicroseconds
            body.toMicroseconds = fields.optionalTime("to") ?? body.toMicroseconds
        }
        if let from = body.fromMicroseconds, let to = body.toMicroseconds, from >= to {
            throw Problem.invalid("to", "must be later than \"from\"")
        }
        guard body.text == nil || (body.version == nil && !body.asTheyWere) else {
            throw Problem.invalid("version", "and rules of its own exclude each other")
        }
        let rules: BacktestRequest.Rules
        if let text = body.text {
            rules = .text(text)
        } else if body.asTheyWere {
            rules = .asTheyWere
        } else if let version = body.version {
            rules = .version(version)
        } else {
            rules = .version(try await services.rules.rules(version: nil, consistency: .linearizable).version)
        }
        let status = try await services.backtests.startBacktest(
            BacktestRequest(
                rules: rules, fromMicroseconds: body.fromMicroseconds, toMicroseconds: body.toMicroseconds))
        var reply = try Reply.json(status, .accepted)
        reply.fields[.location] = "/rules/backtest/\(status.id)"
        return reply
    }
}

extension DocumentFields {
    fileprivate mutating func ruleEdit() -> RuleEdit? {
        var edit = string("id").map(RuleEdit.init)
        for key in RuleEdit.keys {
            let value = optionalString(key)
            edit?.values[key] = value
        }
        for section in RuleEdit.Declaration.sections {
            // Each declaration parses the text once more.
            for text in optionalNames(section, count: 0...16, maxLength: 128) ?? [] {
                let parts = text.split(separator: ":").map(String.init)
                guard parts.count == 2 else {
                    note(section, "must hold texts such as \"card:id\"")
                    break
                }
                edit?.declarations.append(RuleEdit.Declaration(section: section, name: parts[0], type: parts[1]))
            }
        }
        return edit
    }
}

/// The body of a request about rules: YAML, or a JSON object with the YAML in the field "rules".
private struct RuleRequest {
    var text: String?
    var comment: String?
    var edit: RuleEdit?
    var version: UInt64?
    var asTheyWere = false
    var fromMicroseconds: Int64?
    var toMicroseconds: Int64?

    /// - Parameter readMore: reads the other fields of a JSON object.
    mutating func read(
        _ request: Request, needsText: Bool = true, _ readMore: (inout RuleRequest, inout DocumentFields) -> Void
    ) throws(Problem) {
        if request[.contentType]?.lowercased().hasPrefix("application/json") ?? false {
            var fields = try DocumentFields(request.body)
            text = needsText ? fields.string("rules") : fields.optionalString("rules")
            readMore(&self, &fields)
            try fields.finish()
        } else if request.body.readableBytes > 0 {
            text = String(validating: request.body.readableBytesView, as: UTF8.self)
            guard text != nil else { throw Problem(.malformedDocument, "the rules are not UTF-8") }
        }
    }

    func requiredText() throws(Problem) -> String {
        guard let text, !text.isEmpty else {
            throw Problem(.malformedDocument, "the body must hold rules in YAML")
        }
        return text
    }

    mutating func takeVersion(_ text: String?) throws(Problem) {
        guard let text else { return }
        if text == "as-they-were" { return asTheyWere = true }
        version = QueryParameters.digits(text)
        guard version != nil else { throw .invalid("version", "must be a version's number or \"as-they-were\"") }
    }
}
