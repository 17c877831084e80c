import Basics
import Dispatch
import Postgres

/// Keeps the transaction of a snapshot open, so that its receivers can fetch pieces as they were then. It ends when
/// nothing refers to it, when the applier needs the tables, or after minutes without a request.
///
/// The connection changes hands once, from the exporter's queue to this one.
package final class PieceLoan: @unchecked Sendable {
    let id: UInt64
    let interrupter: PostgresInterrupter
    private let connection: PostgresConnection
    private let queue = DispatchQueue(label: "redoubt.pieces")

    init(
        _ snapshot: LedgerSnapshot, _ connection: PostgresConnection, _ interrupter: PostgresInterrupter
    ) throws {
        // The snapshot's file travels first, perhaps at no more than 1 MB a second.
        try connection.execute("SET idle_in_transaction_session_timeout = \(300_000 + snapshot.byteCount / 1_000)")
        id = snapshot.header.id
        self.interrupter = interrupter
        self.connection = connection
    }

    /// `take` is called on the loan's queue, and must spend the pace for the rows.
    package func read(_ summary: PieceSummary, _ take: @escaping @Sendable (Result<[UInt8], any Error>) -> Void) {
        queue.async { [self] in take(Result { try connection.checkedRows(of: summary, pace: .unlimited) }) }
    }
}

/// Takes the pieces of a full backup. All calls block.
package protocol PieceSink: Sendable {
    /// Those of these that it needs.
    func lacking(among pieces: [PieceSummary]) throws -> [PieceSummary]
    func add(_ rows: [UInt8], as summary: PieceSummary) throws
}

extension PieceLoan {
    /// Keeps a loan open while its receiver checks the pieces that it has already, which can take hours.
    package struct Renewal {
        private let smallest: PieceSummary?
        private var next = ContinuousClock.now

        package init(_ pieces: [PieceSummary]) { smallest = pieces.min { $0.byteCount < $1.byteCount } }

        /// A piece to ask for, once a minute.
        package mutating func due(now: ContinuousClock.Instant = .now) -> PieceSummary? {
            guard now >= next else { return nil }
            next = now + .seconds(60)
            return smallest
        }
    }
}
