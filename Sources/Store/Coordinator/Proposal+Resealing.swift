import Ledger

extension Proposal {
    /// Returns the proposal with its encrypted values under the active key.
    func resealed(by resealer: Resealer) -> Proposal {
        switch self {
        case .groups(let groups): return .groups(groups.map(resealer.group))
        case .import(var batch):
            batch.records = resealer.group(ProposedGroup(records: batch.records, mayBeKnown: true)).records
            return .import(batch)
        case .reviews(var reviews):
            for (index, review) in reviews.enumerated() {
                reviews[index].note = review.note.map { resealer.reviewNote($0, of: review.number) }
            }
            return .reviews(reviews)
        case .change(let author, let change, let precondition):
            return .change(author: author, change.resealed(by: resealer), if: precondition)
        case .labels, .outcomes, .audit, .verification, .answer, .numbered: return self
        }
    }
}
