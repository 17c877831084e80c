import API
import Coordinator
import HTTPTypes
import Ledger
import NIOCore
import NIOHTTP1
import Services

extension Route {
    static let models: [Route] = [
        Route(.GET, "/models", .viewer, query: ["consistency"]) {
            try .json(try await $0.services.models.models(consistency: try $1.query.consistency()))
        },
        Route(.POST, "/models", .supervisor, body: .model) { try await $0.pushModel($1) },
        Route(.GET, "/models/compare", .viewer, query: ["a", "b", "consistency"]) { try await $0.compareModels($1) },
        Route(.POST, "/models/rollback", .supervisor, query: trial) { try await $0.change(.rollBackModel, $1) },
        Route(.DELETE, "/models/shadow", .supervisor) { try await $0.change(.shadowModel(nil), $1) },
        Route(.GET, "/models/{id}", .viewer, query: ["consistency"]) { try await $0.model($1) },
        Route(.DELETE, "/models/{id}", .supervisor) { try await $0.change(.removeModel(try $1.modelID()), $1) },
        Route(.GET, "/models/{id}/artifact", .viewer, query: ["consistency"]) {
            let id = try $1.modelID()
            let artifact = try await $0.services.models.modelArtifact(id, consistency: try $1.query.consistency())
            return $1.reply(Reply(.ok, artifact, contentType: "application/octet-stream"), of: id.rawValue)
        },
        Route(.POST, "/models/{id}/activate", .supervisor, query: trial) {
            try await $0.change(.activateModel(try $1.modelID()), $1)
        },
        Route(.POST, "/models/{id}/shadow", .supervisor) { try await $0.change(.shadowModel(try $1.modelID()), $1) },
    ]
}

extension Responder {
    func model(_ request: Request) async throws -> Reply {
        let id = try request.modelID()
        let models = try await services.models.models(consistency: try request.query.consistency()).models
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
        let all = try await services.models.models(consistency: try request.query.consistency()).models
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

extension Request {
    func modelID() throws(Problem) -> ModelID {
        guard let id = ModelID(parameter) else { throw Problem(.notFound, "a model's id has 16 hexadecimal digits") }
        return id
    }
}
