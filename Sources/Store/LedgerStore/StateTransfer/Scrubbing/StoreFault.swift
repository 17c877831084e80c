/// Damage that a node finds in its own database, without a comparison with others.
package enum StoreFault: Codable, Equatable, Sendable, CustomStringConvertible {
    /// With the server's message.
    case badPage(String)
    /// The table has another number of payments than the entries have put there.
    case miscount

    package var isBadPage: Bool { self != .miscount }

    package var description: String {
        switch self {
        case .badPage(let message): "has a bad page (\(message))"
        case .miscount: "has another number of payments than the node has stored"
        }
    }
}

extension LedgerStoreProgress {
    package var hasBadPage: Bool { fault?.isBadPage == true }

    /// The first bad page stays: its cure includes that of every other fault.
    mutating func record(_ new: StoreFault) { if !hasBadPage { fault = new } }
}

extension LedgerStore {
    /// For a fault that the node found before its restart.
    package func record(_ fault: StoreFault) { status.withLock { $0.record(fault) } }
}
