import API
import Coordinator
import HTTPTypes
import NIOHTTP1
import Raft

extension Route {
    static let cluster: [Route] = [
        Route(.GET, "/cluster", .viewer) { r, _ in try .json(r.backend.status) },
        Route(.POST, "/cluster/verify", .operator, query: ["full"], keeps: .reply) { try await $0.postVerify($1) },
        Route(.GET, "/cluster/digest/{index}", .operator) { try await $0.digest($1) },
        Route(.GET, "/cluster/report", .operator) { r, _ in try await r.nodeReport() },
        Route(.GET, "/cluster/history", .operator, query: ["limit"]) {
            try .json(try await $0.backend.history(limit: try $1.query.limit()))
        },
        Route(.POST, "/cluster/members", .operator, body: .json(4096), keeps: .reply) { try await $0.postMember($1) },
        Route(.DELETE, "/cluster/members/{id}", .operator, keeps: .reply) { try await $0.deleteMember($1) },
        Route(.POST, "/cluster/replace", .operator, body: .json(4096), keeps: .reply) {
            try await $0.replaceMember($1)
        },
        Route(.POST, "/cluster/leader", .operator, body: .json(4096), keeps: .reply) {
            try await $0.transferLeadership($1)
        },
        Route(.POST, "/cluster/upgrade/finish", .operator, keeps: .reply) {
            try await $0.perform(.finishUpgrade(author: $1.subject), $1)
        },
        Route(.POST, "/cluster/repair", .operator, body: .json(4096), keeps: .reply) { try await $0.postRepair($1) },
        Route(.PUT, "/cluster/maintenance", .operator, body: .json(4096), keeps: .reply) {
            try await $0.putMaintenance($1)
        },
    ]
}

extension Responder {
    func postVerify(_ request: Request) async throws -> Reply {
        let isFull: Bool? = try request.query.value("full", "must be true or false") { Bool($0) }
        return try .json(["index": try await ledger.startVerification(isFull: isFull ?? false)], .accepted)
    }

    func digest(_ request: Request) async throws -> Reply {
        guard let index = QueryParameters.digits(request.parameter) else {
            throw Problem(.notFound, "a log index is a whole number")
        }
        if let digest = try await ledger.digest(at: LogIndex(index)) { return try .json(digest) }
        let isWorking = ledger.isDigesting(at: LogIndex(index))
        return Reply(.accepted, Array("{\"status\":\"processing\",\"index\":\(index),\"working\":\(isWorking)}".utf8))
    }

    func perform(_ operation: ClusterOperation, _ request: Request) async throws -> Reply {
        note(operation, request)
        return switch try await backend.perform(operation) {
        // The change may still be under way.
        case .membership(let receipt): try .json(receipt, receipt.isFinal ? .ok : .accepted)
        case .transfer(let receipt): try .json(receipt)
        case .upgrade(let receipt): try .json(receipt)
        case .maintenance(let receipt): try .json(receipt)
        case .repair(let status): try .json(status, .accepted)
        }
    }

    func postMember(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let member = fields.member()
        try fields.finish()
        return try await perform(.add(member!), request)
    }

    func deleteMember(_ request: Request) async throws -> Reply {
        guard let number = QueryParameters.digits(request.parameter), memberNumbers.contains(number) else {
            throw Problem(.notFound, "a member's number is a whole number from 1 to 65535")
        }
        try request.checkPreconditionWithoutTag()
        return try await perform(.remove(number: number), request)
    }

    func replaceMember(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let number = fields.integer("number", in: memberNumbers)
        let replacement = fields.object("by") { $0.member() }
        try fields.finish()
        return try await perform(.replace(number: number!, by: replacement!), request)
    }

    func transferLeadership(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body, isOptional: true)
        let target = fields.optionalInteger("target", in: memberNumbers)
        try fields.finish()
        return try await perform(.transfer(to: target), request)
    }

    /// On another thread, because it would delay the other connections of this event loop.
    func nodeReport() async throws -> Reply {
        let report = configuration.report
        guard let document = try await batch({ await report() }) else { throw Problem(.notFound, "there is no report") }
        return Reply(.ok, document)
    }

    func postRepair(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body, isOptional: true)
        let source = fields.optionalInteger("from", in: memberNumbers)
        try fields.finish()
        return try await perform(.repair(from: source), request)
    }

    func putMaintenance(_ request: Request) async throws -> Reply {
        var fields = try DocumentFields(request.body)
        let enabled = fields.boolean("enabled")
        try fields.finish()
        try request.checkPreconditionWithoutTag()
        return try await perform(.maintenance(enabled!), request)
    }
}

private let memberNumbers: ClosedRange<UInt64> = 1...65_535

extension DocumentFields {
    /// Nil if a fault was added.
    fileprivate mutating func member() -> MemberAddition? {
        let number = integer("number", in: memberNumbers)
        let peerAddress = string("peer_address")
        let url = string("url")
        let promote = optionalBoolean("promote")
        if let peerAddress, peerAddress.utf8.count > 300 || !Self.isAuthority(peerAddress[...], needsPort: true) {
            note(
                "peer_address",
                "must be host:port with at most 300 bytes and a port from 1 to 65535; IPv6 addresses need brackets")
        }
        if let url, url.utf8.count > 512 || !url.hasPrefix("https://") || !Self.isAuthority(url.dropFirst(8)) {
            note("url", "must be https://host:port with at most 512 bytes and without a path")
        }
        guard let number, let peerAddress, let url else { return nil }
        return MemberAddition(number: number, peerAddress: peerAddress, url: url, promote: promote ?? true)
    }

    private static func isAuthority(_ text: Substring, needsPort: Bool = false) -> Bool {
        let host: Substring
        var rest: Substring
        if text.hasPrefix("["), let close = text.firstIndex(of: "]") {
            host = text[..<close].dropFirst()
            rest = text[close...].dropFirst()
            guard host.contains(":"), host.utf8.allSatisfy({ isHexadecimal($0) || $0 == 0x3A || $0 == 0x2E }) else {
                return false
            }
        } else {
            host = text.prefix { $0 != ":" }
            rest = text[host.endIndex...]
            guard 1...253 ~= host.utf8.count, host.utf8.allSatisfy({ isOfName($0) }) else { return false }
        }
        if rest.isEmpty { return !needsPort }
        guard rest.removeFirst() == ":", let port = QueryParameters.digits(rest) else { return false }
        return (1...65_535).contains(port)
    }

    private static func isHexadecimal(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 || (byte | 0x20) &- 0x61 < 6 }

    /// Letters, digits, hyphens, points, and the underscores in service names of containers.
    private static func isOfName(_ byte: UInt8) -> Bool {
        byte &- 0x30 < 10 || (byte | 0x20) &- 0x61 < 26 || byte == 0x2D || byte == 0x2E || byte == 0x5F
    }
}
