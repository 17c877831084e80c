/// Takes the pieces of a full backup. All calls block.
package protocol PieceSink: Sendable {
    /// The pieces that the backup does not have yet.
    func lacking(among pieces: [PieceSummary]) throws -> [PieceSummary]
    func add(_ rows: [UInt8], as summary: PieceSummary) throws
}
