import API
import Ledger

extension Responder {
    func links(_ request: Request) async throws -> Reply {
        let query = request.query
        let user = try query.text("user_id", atMost: Transaction.maximumUserIDLength)
        let device = try query.text("device_id", atMost: Transaction.maximumDeviceIDLength)
        let given: [(kind: LinkGraph.Kind, id: String?)] = [
            (.user, user), (.device, device), (.address, try query.address()),
        ]
        let starts = given.compactMap { kind, id in id.map { (kind, $0) } }
        guard starts.count == 1, let (kind, id) = starts.first else {
            throw Problem(.invalidRequest, "one of user_id, device_id and ip must be given, and only one")
        }
        let graph = try await ledger.links(of: kind, id, consistency: try query.consistency())
        // The first one is in the query.
        for node in graph.nodes.dropFirst() { request.notes?.name(node.kind, [node.id]) }
        return try .json(graph)
    }
}
