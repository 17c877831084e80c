import Basics
import Detection
import Ledger
import LedgerFixture
import Raft
import Security
import Testing

private let hour: Int64 = 3_600_000_000

/// What becomes of a payment's names and times on its way into the ledger.
@Suite struct ArrivalTests {
    let ledger = TestLedger()

    @Test func namesAndIDsGetTheirNormalForm() {
        var transaction = ledger.transaction(user: " u1", merchant: "Cafe\u{301}", location: "Kiel , de ")
        transaction.merchantID = "m 1 "
        transaction.deviceID = "\u{FEFF}d"
        #expect(!transaction.isInNormalForm)
        let normal = transaction.inNormalForm
        let texts = [normal.userID, normal.location, normal.merchantID, normal.deviceID]
        #expect(texts == ["u1", "Kiel , DE", "m 1", "d"])
        #expect(Array(normal.merchant.utf8) == Array("Café".utf8))
        #expect(ledger.transaction(merchant: "Zürich").isInNormalForm)
        #expect(ledger.transaction(location: "London, UK").inNormalForm.location == "London, UK")
    }

    @Test(arguments: [
        (23 * hour, true), (25 * hour, false), (36 * 365 * 24 * hour, false), (-20 * 365 * 24 * hour, true),
    ])
    func aTimeMayHaveALeadOfADay(lead: Int64, isTaken: Bool) {
        let faults = ledger.transaction(time: newYear + lead).faults(arrivingAt: newYear)
        #expect(faults.map(\.field) == (isTaken ? [] : ["occurred_at"]))
    }

    @Test func secondsTakenForMillisecondsAreNoticed() {
        #expect(ledger.transaction(time: newYear / 1_000).faults(arrivingAt: newYear).map(\.field) == ["occurred_at"])
        #expect(ledger.transaction(time: 0).faults(arrivingAt: newYear).isEmpty)
    }

    @Test(arguments: [
        ("HRK", 2021, true), ("HRK", 2024, true), ("HRK", 2025, false), ("DEM", 1999, true), ("DEM", 2025, false),
        ("BGN", 2025, true), ("EUR", 1999, true),
    ])
    func aCurrencyIsTakenForPaymentsOfItsTime(currency: String, year: Int, isTaken: Bool) {
        let middle = Int64(year - 1970) * 31_556_952_000_000 + 180 * 24 * hour
        let faults = ledger.transaction(currency: currency, time: middle).faults(arrivingAt: newYear)
        #expect(faults.map(\.field) == (isTaken ? [] : ["currency"]))
    }

    // MARK: Profiles

    private func state(_ version: ClusterVersion) -> LedgerState {
        var state = LedgerState(
            configuration: LedgerConfiguration(transactionIDs: 400, idempotencyKeys: 20, users: 40, merchants: 40),
            version: .initial)

        _ = state.propose(VersionChange(to: version), author: "ada", nowMicroseconds: newYear - 1)
        state.confirm(at: state.applied.next)
        return state
    }

    /// Takes payments of these ids, each by its own user at one merchant, and labels them as fraud.
    private func fraud(_ ids: [Int], at time: Int64, _ state: inout LedgerState, _ log: inout [Command]) throws {
        var database = TestDatabase()
        try database.commit(try ledger.propose([pay(ids, at: time)], &state, now: time).command, &state, &log)
        let labels = ids.map { ledger.label($0, time: time) }
        let labelled = try state.proposeLabels(
            labels, known: database.payments(labels.map(\.id)), nowMicroseconds: time, sealer: ledger.sealer)
        try database.commit(labelled.command, &state, &log)
    }

    private func pay(_ ids: [Int], at time: Int64) -> ProposedGroup {
        ledger.group(ids.map { ledger.record($0, ledger.transaction(user: "u\($0)", merchant: "m", time: time)) })
    }

    private func reasons(_ id: Int, at time: Int64, _ state: LedgerState) throws -> String {
        var state = state
        let update = try ledger.propose([pay([id], at: time)], &state, now: time)
        guard case .accepted(let records) = update.outcome.first, case .accepted(let decision) = records.first else {
            return ""
        }
        return String(decoding: decision.reasons, as: UTF8.self)
    }

    @Test(arguments: [20 * hour, 36 * 365 * 24 * hour])
    func aTimeToComeHidesNothingFromOthers(lead: Int64) throws {
        var state = state(.latest)
        var log: [Command] = []
        let ahead = try ledger.propose([pay([1], at: newYear + lead)], &state, now: newYear)
        log.append(try #require(ahead.command))
        state.confirm(at: state.applied.next)
        try fraud([2, 3, 4, 5], at: newYear + 1, &state, &log)
        #expect(try reasons(6, at: newYear + 2, state).contains("merchant_watchlist"))
        let merchant = try #require(state.profiles[merchant: ledger.blindIndex.index("nm", in: .merchant)])
        #expect(merchant.lastOccurredAtMicroseconds <= newYear + 24 * hour)

        var follower = self.state(.latest)
        for command in log { try follower.apply(command, at: follower.applied.next, sealer: ledger.sealer) }
        #expect(follower.encode() == state.encode())
    }

    // MARK: Repetitions

    @Test func aCountryIsContentUnlessTheLocationNamesIt() {
        func fingerprint(_ country: CountryTag?) -> UInt64 {
            var transaction = ledger.transaction(location: "Moncton, CA")
            transaction.country = country
            return ProposedRecord(
                sealing: transaction, id: TransactionID(rawValue: 1), isOccurrenceGiven: true, ledger.sealer,
                ledger.blindIndex
            ).fingerprint
        }
        #expect(fingerprint(nil) == fingerprint(CountryTag("CA")))
        #expect(fingerprint(nil) != fingerprint(CountryTag("US")))
        #expect(fingerprint(CountryTag("MX")) != fingerprint(CountryTag("US")))
    }

    /// Version 0.1 knew fewer ways to write a country, and the same payment must still be recognised.
    @Test(arguments: ["London, UK", "Kiel, Germany", "Prishtina, XK", "Berlin, DE", "Berlin"])
    func theFingerprintIsThatOfVersion0_1(location: String) throws {
        let transaction = ledger.transaction(location: location)
        let record = ProposedRecord(
            sealing: transaction, id: TransactionID(rawValue: 1), isOccurrenceGiven: true, ledger.sealer,
            ledger.blindIndex)
        var body = TransactionBody.encode(transaction, ledger.blindIndex)
        if location != "Berlin, DE" { body.replaceSubrange(8..<10, with: [0, 0]) }
        #expect(record.fingerprint == ledger.blindIndex.fingerprint(of: body))
    }
}
