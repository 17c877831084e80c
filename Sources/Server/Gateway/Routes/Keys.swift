import API
import Coordinator
import NIOHTTP1
import Security
import Services

extension Route {
    static let keys: [Route] = [
        Route(.GET, "/keys", .operator) { r, _ in try .json(try await r.services.keys.status()) },
        Route(.POST, "/keys/{id}/activate", .operator) { try await $0.activateKey($1) },
    ]
}

extension Responder {
    func activateKey(_ request: Request) async throws -> Reply {
        guard let key = KeyID(String(request.parameter)) else {
            throw Problem(.notFound, "a key's id has 8 hexadecimal digits")
        }
        note("activate the sealing key \(key)", request)
        return try .json(try await services.keys.activate(key, author: request.author))
    }
}
