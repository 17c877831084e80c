import Logging
import Synchronization

/// Tells the producers, consumers and look-ups of one connection to replace their clients, because the library reads
/// certificates and keys only when a client is made.
public final class KafkaRenewal: Sendable, Equatable {
    private let count = Atomic(0)

    public init() {}

    public static func == (left: KafkaRenewal, right: KafkaRenewal) -> Bool { left === right }

    fileprivate var value: Int { count.load(ordering: .relaxed) }
    fileprivate func raise() { count.add(1, ordering: .relaxed) }
}

extension KafkaConnection {
    /// A client is outdated once this differs from what it was before the client was made.
    var renewals: Int { renewal?.value ?? 0 }

    /// Has all clients that share `renewal` read their certificates and keys again: producers and look-ups replace their
    /// clients, and consumers end. Blocks for up to two seconds.
    ///
    /// - Throws: `invalidConfiguration` if no client can be made with the files. The clients then stay as they are.
    public func renewClients() throws(KafkaError) {
        try KafkaHandle(asking: self, logger: Logger(label: "kafka") { _ in SwiftLogNoOpLogHandler() }).destroy()
        renewal?.raise()
    }
}
