import Basics
import Events
import RecordStore

/// Reads and updates the profiles of devices, IP addresses and networks, which are in `Records`.
///
/// An attack shows at its origin as many strangers in a short time, but so does an ordinary hour at a mobile carrier or
/// a till. So an origin's strangers are compared with what is usual for it, and with the rise at all other origins.
/// That ratio is its *surge*.
struct Origins: Sendable {
    /// From this surge on, an origin's payments have no part in what is usual for a merchant or for the cluster.
    private static let crowd: Float = 8
    /// If this share of an origin's attempts is declined, none of its strangers counts as usual.
    private static let hostileDeclineShare: Float = 0.75
    /// At least this many strangers an hour count as usual at all other origins, which keeps their rise finite.
    private static let minimumUsualStrangers: Float = 0.2
    /// A till may do most of a day's business in an hour. So a device may exceed its usual strangers by a factor that
    /// grows by one for each `hoursPerPeakFactor` of its age, up to `maximumPeakFactor`.
    private static let hoursPerPeakFactor: Float = 8
    private static let maximumPeakFactor: Float = 8

    /// All payments as if they had one origin. In a sale every origin has more strangers than usual.
    private var everybody = OriginProfile()

    @inline(__always)
    static func forEach(of event: borrowing PaymentEvent, _ body: (Origin, UInt64) -> Void) {
        guard !event.isMerchantInitiated else { return }
        if event.deviceKey != 0 { body(.device, event.deviceKey) }
        guard event.ipKey != 0 else { return }
        body(.ip, event.ipKey)
        body(.network, event.networkKey)
    }

    private func profile(_ origin: Origin, _ key: UInt64, _ records: borrowing Records) -> OriginProfile? {
        records.read(RecordKey(origin.kind, key)) { $0.origin?.value }
    }

    /// Known frauds on this device.
    func frauds(onDevice key: UInt64, at time: Int64, _ records: borrowing Records) -> Float {
        Float(profile(.device, key, records)?.frauds(at: time) ?? 0)
    }

    /// - Returns: whether the event repeats declined attempts.
    func observe(
        _ event: borrowing PaymentEvent, by payer: Payer, withoutRetries: Bool, _ records: Records,
        into features: inout FeatureVector
    ) -> Bool {
        var isRetry = false
        let time = event.timeUpToArrival
        let mark = payer.mark
        Self.forEach(of: event) { origin, key in
            func set(_ measure: Origin.Measure, _ value: Float) {
                features[position: origin.firstFeature + measure.rawValue] = value
            }
            var profile = profile(origin, key, records) ?? OriginProfile()
            if profile.declines.retries(before: event) > 0 { isRetry = true }
            if withoutRetries { profile = profile.withoutRetries(before: event, by: payer) }
            let pace = profile.pace(at: time) + .of(stranger: payer.isStranger(to: profile))
            var users: Float = 1
            var linked: Float = 0
            profile.forEachUser { other in
                guard other != mark else { return }
                users += 1
                if records[fraudsOf: other] > 0 { linked += 1 }
            }
            var frauds = Float(profile.frauds(at: time))
            if frauds + linked > 0, profile.isCleared(mark) {
                frauds = 0
                linked = 0
            }
            set(.payments, Float(profile.payments))
            set(.knownHours, profile.hours(at: time))
            set(.users, users)
            set(.pace, pace.all)
            set(.strangers, pace.strangers)
            set(.strangersOfDay, pace.strangersOfDay)
            set(.strangerShare, min(pace.strangers / pace.all, 1))
            // Strangers who are nearly all declined never become usual, however long they come.
            var surge = Self.surge(of: origin, profile, pace, beside: everybody, at: time)
            if origin == .device, profile.hasClearedCrowd(at: time) { surge = min(surge, 1) }
            set(.surge, profile.declineShare >= Self.hostileDeclineShare ? pace.strangers : surge)
            set(.frauds, frauds)
            set(.fraudShare, min(frauds / Float(max(profile.arrivals, 1)), 1))
            set(.linkedFrauds, linked)
            features[origin.declineShare] = profile.declineShare
        }
        return isRetry
    }

    /// The strangers of the hour, as a multiple of one more than are to be expected.
    private static func surge(
        of origin: Origin, _ profile: OriginProfile, _ pace: OriginProfile.Pace, beside everybody: OriginProfile,
        at time: Int64
    ) -> Float {
        guard pace.strangers > 1 else { return pace.strangers }
        let usual = profile.usualStrangers(pace, at: time)
        let all = everybody.pace(at: time)
        let usualElsewhere = max(everybody.usualStrangers(all, at: time) - usual, minimumUsualStrangers)
        let elsewhere = (all.strangers - pace.strangers) / usualElsewhere
        let peak = origin == .device ? min(profile.hours(at: time) / hoursPerPeakFactor, maximumPeakFactor) : 1
        return pace.strangers / (1 + usual * max(elsewhere, peak, 1))
    }

    /// Whether the payment repeats the latest order of its device, or without one of its IP address.
    func repeatsOrder(_ event: borrowing PaymentEvent, _ records: borrowing Records) -> Bool {
        let key = event.deviceKey != 0 ? RecordKey(.device, event.deviceKey) : RecordKey(.ip, event.ipKey)
        return key.high != 0 && records.read(key) { $0.origin?.value.declines.isOfOrder(event) == true }
    }

    /// Counts an attempt, and returns whether it is part of a crowd.
    ///
    /// - Parameter isProbe: says whether the amount is tiny. A crowd of such attempts never becomes usual, however long
    ///   it goes on.
    mutating func addAttempt(
        _ event: borrowing PaymentEvent, by payer: Payer, isProbe: () -> Bool,
        _ records: inout Records
    ) -> Bool {
        let time = event.timeUpToArrival
        let mark = payer.mark
        var isCrowd = false
        var isStranger = false
        Self.forEach(of: event) { [everybody] origin, key in
            records.changeOrigin(RecordKey(origin.kind, key)) { profile in
                let isStrangerHere = payer.isStranger(to: profile)
                if isStrangerHere, !isCrowd {
                    let pace = profile.pace(at: time) + .of(stranger: true)
                    isStranger = true
                    isCrowd = Self.surge(of: origin, profile, pace, beside: everybody, at: time) >= Self.crowd
                }
                profile.addAttempt(at: time, isStranger: isStrangerHere, becomesUsual: !(isCrowd && isProbe()))
                profile.add(user: mark)
                profile.declines.addAttempt(event)
            }
        }
        if isStranger { everybody.addAttempt(at: time, isStranger: true, becomesUsual: true) }
        return isCrowd
    }

    /// Counts a decline that was reported after its payment.
    func addDecline(_ payment: PaymentEvent, _ records: inout Records) {
        Self.forEach(of: payment) { origin, key in
            guard profile(origin, key, records) != nil else { return }
            records.changeOrigin(RecordKey(origin.kind, key)) { $0.declines.addDecline(payment) }
        }
    }

    /// Counts a payment that has become a known fraud, or takes out one that has ceased to be one.
    func updateFrauds(_ payment: PaymentEvent, by payer: Payer, isFraud: Bool, _ records: inout Records) {
        let mark = payer.mark
        Self.forEach(of: payment) { origin, key in
            records.changeOrigin(RecordKey(origin.kind, key)) {
                // An erasure finds the profile by the mark.
                if $0.payments == 0 { $0.add(user: mark) }
                if isFraud { $0.addFraud(at: payment.occurredAtMicroseconds) } else { $0.removeFraud() }
            }
        }
        guard payment.userKey != 0 else { return }
        records[fraudsOf: mark] = UInt32(clamping: Int(records[fraudsOf: mark]) + (isFraud ? 1 : -1))
    }

    /// Counts a verdict that clears the customer of the frauds at the payment's origins, or takes it back with a
    /// `change` of -1.
    func updateClearings(_ payment: PaymentEvent, by payer: Payer, change: Int, _ records: inout Records) {
        Self.forEach(of: payment) { origin, key in
            guard profile(origin, key, records) != nil else { return }
            records.changeOrigin(RecordKey(origin.kind, key)) {
                $0.tally(clearingOf: payer.mark, in: payment, by: change)
            }
        }
    }
}

extension Origins: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        everybody.encode(into: &writer)
        writer.writeRetiredMaps(1)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        everybody = try reader.next()
        try reader.readRetiredMaps(1)
    }
}

extension Records {
    mutating func changeOrigin(_ key: RecordKey, _ change: (inout OriginProfile) -> Void) {
        update(key) { record, arena in
            let profile = record.origin ?? Arena.Box(OriginProfile(), in: &arena)
            record.origin = profile
            change(&profile.value)
        }
    }
}

extension Origin {
    var kind: RecordKey.Kind {
        switch self {
        case .device: .device
        case .ip: .ip
        case .network: .network
        }
    }
}
