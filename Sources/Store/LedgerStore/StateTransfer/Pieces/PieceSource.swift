/// Where an installation gets the rows of its pieces: a folder, or the leader. All calls block.
package protocol PieceSource: Sendable {
    /// The rows come no faster than they may be written.
    var isPaced: Bool { get }

    /// Asks for a piece. The result waits for its rows, and checks them.
    func request(_ summary: PieceSummary) -> () throws -> [UInt8]
    /// To be called between pieces, also while none is requested. Throws if no more will come.
    func keepOpen() throws
}

extension PieceSource {
    /// Gives the rows in this order, while the next pieces are on their way.
    func read(_ pieces: [PieceSummary], _ take: (PieceSummary, [UInt8]) throws -> Void) throws {
        var requested: [() throws -> [UInt8]] = pieces.prefix(PieceFolder.lanes).map { request($0) }
        var rest = pieces.dropFirst(requested.count)
        for summary in pieces {
            let rows = try requested.removeFirst()()
            if let next = rest.popFirst() { requested.append(request(next)) }
            try take(summary, rows)
        }
    }
}
