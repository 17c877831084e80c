import Basics
import Coordinator
import HTTPTypes
import NIOCore
import NIOHTTP1
import Security

extension Route {
    /// What the ledger keeps of a request with an Idempotency-Key, so that its repetition gets the same answer.
    enum Kept {
        /// The route changes nothing.
        case nothing
        /// The handler gives `Request.author` to the ledger, which keeps the outcome in the entry that has the effect.
        case outcome
        /// The effect is outside the log, so the reply is kept after it. It must be small, and name no customer.
        case reply
    }
}

extension Responder {
    /// Runs the route's handler, unless the request repeats one whose reply was kept.
    func handle(_ request: Request, _ route: Route) async throws -> Reply {
        guard route.keeps != .nothing, let key = try request.idempotencyKey() else {
            return try await route.handler(self, request)
        }
        let scope = ([route.method.rawValue, route.path, key] + request.parameters.map(String.init)).joined(
            separator: " ")
        let asked = Author(request.subject, key: Author.Key(scope: scope, content: request.contentDigest))
        var request = request
        // An outcome needs no preparation, so it is enough that the leader recognises it.
        if route.loadKind == .outcome {
            request.keyedAuthor = asked
            do {
                return try await route.handler(self, request)
            } catch let problem as Problem {
                // The leader may not have seen it, and a reused key is reported before any other fault.
                _ = try await ledger.recognise(asked)
                throw problem
            }
        }
        request.keyedAuthor = try await ledger.recognise(asked)
        do {
            return try await handle(keyed: request, route)
        } catch BackendError.conflict(let code, let detail) where request.author.first == nil {
            // The first request may still have been under way, and be what speaks against this one.
            request.keyedAuthor = try await ledger.recognise(asked)
            guard request.author.first != nil else { throw BackendError.conflict(code: code, detail: detail) }
            return try await handle(keyed: request, route)
        }
    }

    private func handle(keyed request: Request, _ route: Route) async throws -> Reply {
        guard route.keeps == .reply, request.author.key != nil else { return try await route.handler(self, request) }
        if let first = request.author.first {
            request.notes?.describe("a repetition, which changes nothing")
            return try first.memo(as: KeptReply.self).reply
        }
        let reply = try await route.handler(self, request)
        // The operation is done, whether or not this succeeds: a node that has removed itself keeps nothing. The only
        // large reply is that of a backtest which had ended before it was cancelled.
        if reply.body.readableBytes <= KeptReply.maximumBytes {
            try? await ledger.keep(KeptReply(reply: reply).encoded, for: request.author)
        }
        return reply
    }
}

extension Request {
    fileprivate var contentDigest: SHA256Digest {
        var writer = ByteWriter(reservingCapacity: 256 + body.readableBytes)
        writer.put([rawQuery.description, list(.ifMatch) ?? "", list(.ifNoneMatch) ?? ""].map { Array($0.utf8) })
        body.withUnsafeReadableBytes { writer.append($0) }
        return SHA256Digest(of: writer.bytes)
    }
}

private struct KeptReply {
    static let maximumBytes = 64 << 10

    var reply: Reply
}

extension KeptReply: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(UInt32(reply.status.code), Array(reply.body.readableBytesView), reply.fields[.location])
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        reply = try Reply(reader.read(UInt32.self) == 202 ? .accepted : .ok, reader.next())
        reply.fields[.location] = try reader.readOptional(String.self)
    }
}
