import NodeFixture

/// The node behind a `TestGateway`. Each has its own database, which takes a while to make, so many tests share one.
enum TestNode {
    /// For tests that post payments, and don't mind those of others.
    case shared
    /// Stays empty. The test fails if a request changes it.
    case untouched
    case own

    private static let sharedNode = Task { try await leading() }
    private static let untouchedNode = Task { try await leading() }

    func start() async throws -> SoloNode {
        switch self {
        case .shared: return try await Self.sharedNode.value
        case .untouched: return try await Self.untouchedNode.value
        case .own: return try await Self.leading()
        }
    }

    private static func leading() async throws -> SoloNode {
        let node = try SoloNode.leading()
        try await node.commit(through: node.lastIndex)
        return node
    }
}
