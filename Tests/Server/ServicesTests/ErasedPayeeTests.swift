import Coordinator
import Ledger
import NodeFixture
import Security
import Services
import Testing

/// Lists and their history have a payee by its key as a merchant, also when its block has ended.
@Test(.timeLimit(.minutes(5))) func `an erasure covers a payee, but no merchant with a customer's id`() async throws {
    let shop = try await ImportingShop()
    try await shop.pay([
        shop.payment(0, amount: 9, #""channel":"transfer","merchant_id":"seller","#),
        shop.payment(1, amount: 9, #""merchant_id":"user-1","#),
    ])
    for (id, isPayee) in [("seller", true), ("user-1", false)] {
        _ = try await shop.coordinator.privacy.erase(DataSubject(id: id), author: "ada") { [] }
        let erasure = try #require(try await shop.coordinator.control().privacy.erasures.last)
        #expect(erasure.userKeys.contains(shop.node.blindIndex.merchant(id: id)) == isPayee)
        let profile = try await shop.coordinator.labels.merchantProfile(id, consistency: .linearizable)
        #expect((profile == nil) == isPayee)
    }
}
