public import API
public import Coordinator
import NIOHTTP1
public import Security
public import Services

extension Route {
    static let keys: [Route] = [
        Route(.GET, "/keys", .operator) { r, _ in try .json(try await r.backend.keys.status()) },
        Route(.POST, "/keys/{id}/activate", .operator) { try await $0.activateKey($1) },
    ]
}

public protocol KeyBackend: Sendable {
    func status() async throws(BackendError) -> KeyStatus
    func activate(_ key: KeyID, author: Author) async throws(BackendError) -> SettingReceipt
}

extension KeyService: KeyBackend {}

extension Responder {
    func activateKey(_ request: Request) async throws -> Reply {
        guard let key = KeyID(String(request.parameter)) else {
            throw Problem(.notFound, "a key's id has 8 hexadecimal digits")
        }
        note("activate the sealing key \(key)", request)
        return try .json(try await backend.keys.activate(key, author: request.author))
    }
}
