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

/// Other businesses than the usual ones show whether rules have been fitted to those.
private let seedOffset = ProcessInfo.processInfo.environment["REDOUBT_BUSINESS_OFFSET"].flatMap { UInt64($0) } ?? 0

/// A new cluster as `cluster/up` leaves it: the model that ships, the standard rules and budget, and nobody known.
private struct NewCluster {
    private let detector: Detector
    private var budget = AlertBudget()
    var profiles = Profiles()

    init() throws {
        detector = Detector(model: try shippedModel.get(), rules: .standard, lists: ValueLists(), cacheCapacity: 1_000)
    }

    /// For each payment so far.
    private(set) var rulings: [Ruling] = []

    /// - Parameter isBlocked: the business stops the payment by means of its own.
    mutating func decide(_ event: PaymentEvent, isBlocked: Bool = false) -> Decision {
        var ruling = Ruling.approve
        let token = profiles.stage(profiles.counters.plan(event)) { [detector] in detector.stage(event, $0, history: $1)
        }
        detector.assessStaged(&budget, AlertTerms(.standard, at: event.occurredAtMicroseconds)) { ruling = $0.ruling }
        rulings.append(isBlocked ? .block : ruling)
        profiles.fold(event, token, rulings.last!)
        return ruling.decision
    }

    /// Shows each event with its decision, and with the number of labels that its attack had by then.
    static func run(_ events: [GeneratedPayment], show: (GeneratedPayment, Decision, _ labels: Int) -> Void) throws {
        var history = RecordedHistory(
            events.map {
                LabelledPayment(event: $0.event, isFraud: $0.isFraud, labelledAtMicroseconds: $0.labelledAtMicroseconds)
            })
        var cluster = try NewCluster()
        var labels: [Int: Int] = [:]
        while let item = history.next() {
            if case .label(let label, let number) = item {
                let ruling = cluster.rulings[number]
                cluster.profiles.fold(
                    LabelEvent(
                        payment: label.payment, verdict: label.verdict, labelledAtMicroseconds: 0, ruling: ruling))
                labels[events[number].scene, default: 0] += 1
            } else {
                let next = events[cluster.rulings.count]
                show(next, cluster.decide(next.event, isBlocked: next.ruling == .block), labels[next.scene] ?? 0)
            }
        }
    }
}

/// The decisions by group of events.
private struct Results {
    private var groups: [String: [Decision: Double]] = [:]

    mutating func add(_ decision: Decision, to group: String, weight: Double = 1) {
        groups[group, default: [:]][decision, default: 0] += weight
    }

    /// In percent.
    func stopped(_ group: String) -> Double { 100 - percent(.approve, of: group) }

    private func percent(_ decision: Decision, of group: String) -> Double {
        100 * groups[group]![decision, default: 0] / groups[group]!.values.reduce(0, +)
    }

    /// docs/analyse/detection.md has these.
    func show() {
        for (group, counts) in groups.sorted(by: { $0.key < $1.key }) {
            let shares = [Decision.block, .review].map { String(format: "%.2f", percent($0, of: group)) }
            print("\(group): \(shares[0]) % blocked and \(shares[1]) % reviewed of \(Int(counts.values.reduce(0, +)))")
        }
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

    @Test(.enabled(if: runsEvaluations, "not with --quick"))
    func `stops attacks and spares their look-alikes, in businesses that it has not seen`() throws {
        var results = Results()
        for seed in 900..<916 {
            var business = GeneratedBusiness(GeneratedBusiness.Kind.allCases[seed % 4], seed: UInt64(seed) + seedOffset)
            (business.devices, business.hasAddresses, business.hasCountries) = (.ids, true, true)
            try NewCluster.run(business.payments(days: 30)) { payment, decision, labels in
                // A tester of cards learns from a decline too.
                guard payment.event.outcome != .declined || payment.pattern == .cardTesting else { return }
                results.add(decision, to: payment.pattern?.rawValue ?? payment.lookAlike?.rawValue ?? "ordinary")
                if payment.pattern == .ring, labels >= 2 { results.add(decision, to: "known ring") }
            }
        }
        results.show()
        #expect(results.stopped("ordinary") <= 0.5)
        for lookAlike in LookAlike.allCases.prefix(while: { $0 != .salary }) {
            #expect(results.stopped(lookAlike.rawValue) <= 3, "\(lookAlike)")
        }
        let least: [Attack: Double] = [
            .cardTesting: 70, .loudTakeover: 85, .stuffedAccounts: 55, .quickRepeats: 50, .quietTakeover: 40, .ring: 20,
            .newPayee: 20,
        ]
        for attack in Attack.allCases { #expect(results.stopped(attack.rawValue) >= least[attack]!, "\(attack)") }
        #expect(results.stopped("known ring") >= 70)
    }

    @Test(.enabled(if: runsEvaluations, "not with --quick"))
    func `protects the payouts and logins of wallets that it has not seen`() throws {
        var results = Results()
        for seed: UInt64 in 950..<955 {
            let events = GeneratedWallet(seed: seed + seedOffset).events(days: 30)
            // A mule also buys things and has a salary, but is no honest customer.
            let mules = Set(events.filter { $0.pattern == .mulePayout }.map(\.user))
            try NewCluster.run(events) { event, decision, labels in
                switch event.pattern {
                case nil where !mules.contains(event.user):
                    results.add(decision, to: "\(event.lookAlike?.rawValue ?? "ordinary") \(event.kind)")
                case .mulePayout: results.add(decision, to: labels > 0 ? "known mule" : "unknown mule")
                case .takeoverPayout: results.add(decision, to: "takeover", weight: event.event.amountEuros)
                case .loginStuffing: results.add(decision, to: "stuffing")
                default: break
                }
            }
        }
        results.show()
        #expect(results.stopped("known mule") >= 90)
        #expect(results.stopped("takeover") >= 80)
        #expect(results.stopped("stuffing") >= 85)
        #expect(results.stopped("withdrawal payout") <= 3)
        #expect(results.stopped("salary payment") <= 3)
        #expect(results.stopped("salary payout") <= 2.5)
        #expect(results.stopped("ordinary payment") <= 0.5)
        for honest in ["collection payment", "collection payout", "office login"] {
            #expect(results.stopped(honest) <= 2, "\(honest)")
        }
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
