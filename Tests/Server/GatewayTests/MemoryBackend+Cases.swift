import API
import Coordinator
import Gateway
import Ledger
import LedgerStore
import Services

/// Enough for the tests of roles. The system tests ask real nodes for cases.
extension MemoryBackend: CaseBackend {
    var cases: any CaseBackend { self }

    func cases(_ query: PageQuery<CaseFilter, CaseCursor>) async throws(BackendError) -> CasePage {
        throw .conflict(code: .upgradeNotFinished, detail: "cases begin when the upgrade is finished")
    }

    func caseDetail(_ id: TransactionID, limit: Int, consistency: ReadConsistency) async throws(BackendError)
        -> CaseDetail
    {
        throw .notFound(what: "case")
    }

    func assignNextCase(_ filter: CaseFilter, author: Author) async throws(BackendError) -> CaseDetail? { nil }

    func reviewCase(_ review: CaseReview, author: Author) async throws(BackendError) -> CaseReviewAnswer {
        throw .notFound(what: "case")
    }
}
