import Detection
import HTTPSClient

extension ClusterClient {
    /// Whether a label may go to the payment that has this reference. True if the token may not look.
    ///
    /// - Parameter isShared: the attempts of an order may share it. A dispute is never about a declined one.
    package func hasPayment(forLabelOf reference: String, isShared: Bool) async throws -> Bool {
        struct Page: Decodable {
            struct Payment: Decodable { let outcome: String? }

            let transactions: [Payment]
        }
        do {
            let page: Page = try await send(.get("/transactions?reference=" + HTTPSRequest.escaped(reference)))
            return page.transactions.contains { !isShared || $0.outcome != PaymentOutcome.declined.name }
        } catch AdministrationFailure.refused(_, let status, _, _) where [400, 403, 422].contains(status) {
            // The other two say that no payment can have such a reference.
            return status == 403
        }
    }
}
