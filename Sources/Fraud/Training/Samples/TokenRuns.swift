import Detection

/// What the transformer reads of the sampled payments. Consecutive payments of a customer form a run, and share the
/// tokens before it.
struct TokenRuns: Sendable {
    struct Run {
        let user: UInt64
        /// The last ones are those of `rows`.
        var tokens: [Token]
        var rows: [Int]

        var contextLength: Int { tokens.count - rows.count }
    }

    private(set) var runs: [Run] = []
    /// Each customer's latest run, and the digest of the history with which a payment continues it.
    private var ends: [UInt64: (run: Int, digest: UInt64)] = [:]

    mutating func append(row: Int, user: UInt64, _ token: Token, history: TokenSequence) {
        var run = runs.count
        if let end = ends[user], end.digest == history.digest {
            run = end.run
            runs[run].tokens.append(token)
            runs[run].rows.append(row)
        } else {
            let tokens = (0...history.length).map { $0 < history.length ? history[$0] : token }
            runs.append(Run(user: user, tokens: tokens, rows: [row]))
        }
        ends[user] = (run, TokenSequence.digest(history.digest, appending: token))
    }

    /// - Parameter newRows: for each row its new number, or nil if it is dropped.
    mutating func renumber(_ newRows: [Int?]) {
        var kept: [Run] = []
        for run in runs {
            for part in run.rows.indices.split(whereSeparator: { newRows[run.rows[$0]] == nil }) {
                let start = max(0, run.contextLength + part.lowerBound - TokenSequence.maximumLength)
                let tokens = run.tokens[start..<run.contextLength + part.upperBound]
                kept.append(Run(user: run.user, tokens: Array(tokens), rows: part.map { newRows[run.rows[$0]]! }))
            }
        }
        runs = kept
        ends = [:]
    }

    /// A value for each row. Only those of the wanted rows are logits.
    func logits(by transformer: Transformer, isWanted: [Bool]) -> [Float] {
        var logits = [Float](repeating: 0, count: isWanted.count)
        for run in runs {
            guard let first = run.rows.firstIndex(where: { isWanted[$0] }),
                let last = run.rows.lastIndex(where: { isWanted[$0] })
            else { continue }
            let start = max(0, run.contextLength + first - TokenSequence.maximumLength)
            let found = transformer.streamedLogits(run.tokens[start...run.contextLength + last])
            for (row, logit) in zip(run.rows[first...last].reversed(), found.reversed()) { logits[row] = logit }
        }
        return logits
    }
}
