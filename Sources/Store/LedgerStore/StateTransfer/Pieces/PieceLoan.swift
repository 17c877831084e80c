package import Basics
import Dispatch
import Postgres
import Security

/// Keeps the transaction of a snapshot open, so that its receivers can fetch pieces as they were then. It ends when
/// nothing refers to it, when the applier needs the tables, or after minutes without a request.
///
/// The connection changes hands once, from the exporter's queue to this one.
package final class PieceLoan: @unchecked Sendable {
    /// A part ends with the row that reaches this size.
    private static let partBytes = 64 << 10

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

    /// Gives the rows in parts as it reads them, on the loan's queue. If they are not those of the summary, an error
    /// comes in place of the last part, so that nobody has all bytes.
    package func read(
        _ summary: PieceSummary, pace: Pace, _ take: @escaping @Sendable (Result<[UInt8], any Error>) -> Void
    ) {
        queue.async { [self] in
            let hash = SHA256Stream()
            var (part, byteCount) = ([UInt8](), 0)
            do {
                try connection.copyRows(of: summary.piece, limit: summary.rows + 1, pace: pace) { row in
                    hash.update(row)
                    byteCount += row.count
                    if byteCount <= summary.byteCount { part.append(contentsOf: row) }
                    if part.count >= Self.partBytes, byteCount < summary.byteCount {
                        take(.success(exchange(&part, with: [])))
                    }
                }
                guard "\(hash.finish())" == summary.digest else { throw AlteredPiece(piece: summary.piece) }
                take(.success(part))
            } catch {
                take(.failure(error))
            }
        }
    }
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
