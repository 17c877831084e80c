import Basics
import Detection
import Foundation
import Generator
import TestSupport
import Testing
import Training

let shippedModel = Result {
    let file = repositoryRoot.appending(path: "cluster/models/default.model")
    return try DetectionModel(decoding: Array(Data(contentsOf: file)))
}

/// A new cluster as `cluster/up` leaves it: the model that ships, the standard rules and budget, and nobody known.
private struct NewCluster {
    private let detector: Detector
    private var budget = AlertBudget()
    var profiles = Profiles(capacity: 100_000)

    init() throws {
        detector = Detector(model: try shippedModel.get(), rules: .standard, lists: ValueLists(), cacheCapacity: 1_000)
    }

    /// For each payment so far.
    private(set) var rulings: [Ruling] = []

    /// - Parameter isBlocked: the business stops the payment by means of its own.
    mutating func decide(_ event: PaymentEvent, isBlocked: Bool = false) -> Decision {
        var ruling = Ruling.approve
        let token = profiles.stage(event) { [detector] in detector.stage(event, $0, history: $1) }
        detector.assessStaged(&budget, AlertTerms(.standard, at: event.occurredAtMicroseconds)) { ruling = $0.ruling }
        rulings.append(isBlocked ? .block : ruling)
        profiles.fold(event, token, rulings.last!)
        return ruling.decision
    }
}

@Suite("The model that ships")
struct ShippedModelTests {
    @Test("approves the first payments of a new customer at every hour of the week", arguments: 0..<7)
    func firstPayments(day: Int) throws {
        let hour: Int64 = 3_600_000_000
        for start in 0..<24 {
            for (amount, minutes) in [(100, 2), (1_250, 10), (6_000, 90), (20_000, 600)] as [(Int64, Int64)] {
                var cluster = try NewCluster()
                // A second payment soon after, and a third one days later.
                for (merchant, delay) in [(1, 0), (2, minutes * hour / 60), (1, 50 * hour)] as [(UInt64, Int64)] {
                    let payment = PaymentEvent(
                        userKey: 1, merchantKey: merchant, amountMinor: amount, currency: CurrencyTag("EUR")!,
                        minorUnitExponent: 2, country: CountryTag("DE")!,
                        occurredAtMicroseconds: Int64(20_500 + day) * 24 * hour + Int64(start) * hour + delay)
                    let decision = cluster.decide(payment)
                    #expect(decision == .approve, "\(amount) cents, \(delay / hour) hours after \(start):00")
                }
            }
        }
    }

    @Test func `stops attacks and spares their look-alikes, in businesses that it has not seen`() throws {
        var counts: [String: (stopped: Int, all: Int)] = [:]
        for seed in 900..<916 {
            var business = GeneratedBusiness(GeneratedBusiness.Kind.allCases[seed % 4], seed: UInt64(seed))
            (business.devices, business.hasAddresses, business.hasCountries) = (.ids, true, true)
            let payments = business.payments(days: 30)
            var history = RecordedHistory(
                payments.map {
                    LabelledPayment(
                        event: $0.event, isFraud: $0.isFraud, labelledAtMicroseconds: $0.labelledAtMicroseconds)
                })
            var cluster = try NewCluster()
            while let item = history.next() {
                if case .label(let label, let number) = item {
                    let ruling = cluster.rulings[number]
                    cluster.profiles.fold(
                        LabelEvent(
                            payment: label.payment, verdict: label.verdict, labelledAtMicroseconds: 0, ruling: ruling))
                }
                guard case .payment(let event, let number, _) = item else { continue }
                let decision = cluster.decide(event, isBlocked: payments[number].ruling == .block)
                // A tester of cards learns from a decline too.
                guard event.outcome != .declined || payments[number].pattern == .cardTesting else { continue }
                let kind = payments[number].pattern?.rawValue ?? payments[number].lookAlike?.rawValue ?? "ordinary"
                counts[kind, default: (0, 0)].all += 1
                if decision.isAlert { counts[kind]!.stopped += 1 }
            }
        }
        let percent = counts.mapValues { 100 * Double($0.stopped) / Double($0.all) }
        // docs/analyse/detection.md has these.
        for (kind, count) in counts.sorted(by: { $0.key < $1.key }) {
            print("stopped: \(kind) \(count.stopped) of \(count.all)")
        }
        #expect(percent["ordinary"]! <= 0.5)
        for lookAlike in LookAlike.allCases { #expect(percent[lookAlike.rawValue]! <= 3, "\(lookAlike)") }
        let least: [Attack: Double] = [
            .cardTesting: 50, .loudTakeover: 85, .stuffedAccounts: 55, .quickRepeats: 50, .quietTakeover: 40, .ring: 20,
            .newPayee: 20,
        ]
        for attack in Attack.allCases { #expect(percent[attack.rawValue]! >= least[attack]!, "\(attack)") }
    }

    @Test("raises alerts for at most 2 % of a new cluster's payments on any day, and finds more than large amounts do")
    func newCluster() throws {
        var generator = PaymentGenerator(options: GeneratorOptions(seed: 1, users: 300))
        var cluster = try NewCluster()
        var (found, foundByAmount) = (0, 0)
        for day in 0..<20 {
            let payments = generator.nextDay()
            let alerts = payments.filter { cluster.decide($0.event) != .approve }
            #expect(alerts.count * 50 <= payments.count, "\(alerts.count) of \(payments.count) on day \(day)")
            let largest = payments.sorted { $0.event.amountEuros > $1.event.amountEuros }.prefix(alerts.count)
            found += alerts.count(where: \.isFraud)
            foundByAmount += largest.count(where: \.isFraud)
        }
        #expect(found > foundByAmount, "\(found) frauds, \(foundByAmount) by amount")
    }
}
