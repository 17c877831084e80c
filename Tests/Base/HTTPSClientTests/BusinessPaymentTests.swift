import Basics
import Foundation
import HTTPSClient
import NIOCore
import Testing

@Suite struct BusinessPaymentTests {
    /// The values are those of `payment(0)` in Benchmarks/shop.py.
    @Test func hasTheCustomersThatBenchmarksFillClustersWith() throws {
        var random = SeededRandom(seed: 1)
        let payment = BusinessPayment(customer: 0, using: &random)
        let object = try #require(HTTPSResponse(body: payment.json()).object)
        #expect(object["user_id"] as? String == "customer-0")
        #expect(object["device_id"] as? String == "9e3779b97f4a7c15")
        #expect(object["ip"] as? String == "2001:db8:3779:b97f::7")
        #expect((object["merchant"] as? String)?.dropLast() == "store 9e")
        #expect(object["reference"] as? String == payment.reference)
        let fields = try #require(object["fields"] as? [String: Any])
        #expect(fields.count == 10)
        #expect(fields["bin"] as? String == "541161")
        #expect(fields["card"] as? String == "card-9e3779b97f4a7c15")
        let bare = try #require(HTTPSResponse(body: payment.json(isBare: true)).object)
        #expect(bare.keys.sorted() == ["amount", "currency", "location", "merchant", "user_id"])
    }
}
