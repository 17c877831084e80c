import API
import Basics
import Coordinator
import Ledger
import NIOHTTP1
import Services

extension Route {
    static let observing: [Route] = [
        Route(.GET, "/observing", .viewer, query: ["consistency"]) { try await $0.observing($1) },
        Route(.PUT, "/observing", .supervisor, body: .json(4096)) { try await $0.putObserving($1) },
    ]
}

extension Responder {
    func observing(_ request: Request) async throws -> Reply {
        let setting = try await ledger.control(try request.query.consistency()).registry.observing
        let answer = ObservingAnswer(
            observing: setting.isOn, changedBy: setting.mark?.author,
            changedAt: setting.mark.map { RFC3339.text($0.timeMicroseconds) }, version: setting.version)
        return try .json(answer).tagged(setting.version)
    }

    func putObserving(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let isOn = fields.optionalBoolean("observing")
        if !fields.isPresent("observing") { fields.note("observing", "is required") }
        try fields.finish()
        return try await changeVersion(.setObserving(isOn == true), request)
    }
}
