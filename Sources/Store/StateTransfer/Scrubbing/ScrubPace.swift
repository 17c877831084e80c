import LedgerStore

/// How the scheduled comparison spreads its work, so that payments hardly notice it.
package struct ScrubPace {
    private let bytesPerSecond: Int

    package init(bytesPerSecond: Int) { self.bytesPerSecond = bytesPerSecond }

    /// All members read a piece at the same moment, and payments wait beside it. So pieces are small and many.
    package var pieceBytes: Int { min(max(bytesPerSecond / 8, 64 << 10), Piece.usualBytes) }

    /// The pause after a piece. A piece that takes long shows that the machines are busy: the pause then grows to nine
    /// times its duration, but the rate never falls below an eighth.
    package func pause(after bytes: Int, took: Duration) -> Duration {
        let least = Duration.seconds(Double(bytes) / Double(bytesPerSecond))
        return min(max(took * 9, least), least * 8)
    }
}
