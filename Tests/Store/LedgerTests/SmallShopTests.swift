import Basics
import Detection
import Foundation
import Ledger
import LedgerFixture
import TestSupport
import Testing

@Suite struct `A small shop` {
    /// The points of its only rule make every payment doubtful.
    private func shop(_ limit: AlertLimit, points: Double = 0.6) throws -> Business {
        let business = try Business("rules: [{id: doubt, when: 'true', points: \(points)}]")
        try business.change(RegistryChange.setAlertLimit(limit))
        return business
    }

    private func shopWithShippedModel() throws -> Business {
        let business = try Business()
        let artifact = Array(try Data(contentsOf: repositoryRoot.appending(path: "cluster/models/default.model")))
        let model = try #require(ModelID(DetectionModel(decoding: artifact).header.id))
        try business.change(RegistryChange.putModel(id: model, artifact: artifact))
        try business.change(RegistryChange.activateModel(model))
        return business
    }

    private func reviews(_ count: Int, _ words: String, _ business: Business) throws -> Int {
        try (0..<count).count { try business.tell("user_id=u\($0) \(words)").decision == .review }
    }

    @Test func `has five reviews a day, and one of every likely large loss, unless it has chosen a budget`() throws {
        let business = try shop(.standard)
        #expect(try reviews(30, "amount=20", business) == 5)
        #expect(try reviews(30, "amount=2000", business) == 30)
        #expect(try reviews(30, "+1h amount=20", business) == 5)
        #expect(business.agrees)
        #expect(try reviews(30, "amount=2000", shop(.perThousand(4))) < 5)
        #expect(try reviews(30, "amount=20", shop(.standard, points: 0.3)) < 5)
    }

    @Test(arguments: [(AlertLimit.standard, Decision.review), (.perThousand(4), .approve)])
    func `has a very large first order reviewed, which the model hardly doubts`(limit: AlertLimit, decision: Decision)
        throws
    {
        let business = try shopWithShippedModel()
        try business.change(RegistryChange.setAlertLimit(limit))
        for number in 0..<50 { try business.tell("+1d user_id=u\(number % 30) amount=\(20 + number) authorised") }
        #expect(try business.tell("+1d user_id=new amount=9500").decision == decision)
    }

    @Test func `counts its last day back from now`() throws {
        let business = try shop(.standard)
        try business.tell("3x user_id=u#")
        let volume = business.leader.budgets.active.volume
        #expect([23, 25].map { volume.ending(at: business.now + $0 * 3_600_000_000).payments } == [3, 0])
    }

    @Test(arguments: [("authorised", Decision.review), ("declined", .block)])
    func `is not told to block for the number of cards while none was declined`(outcome: String, decision: Decision)
        throws
    {
        let business = try shopWithShippedModel()
        let order = "+40s device_id=d ip=192.0.2.1 .email=ada@example.org"
        let story =
            "\(order) amount=50 .card=a \(outcome); \(order) amount=25 .card=b authorised; \(order) amount=37 .card=c"
        #expect(try business.tell(story).decision == decision)
    }
}
