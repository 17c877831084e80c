import Basics

/// The profiles of devices, IP addresses and networks. From version 0.4 on they are in `Records`. Before it, each kind
/// has a memory of limited size.
struct Origins: Sendable {
    private typealias Map = GenerationalMap<UInt64, OriginProfile>

    /// From this surge on, an origin's payments have no part in what is usual for a merchant or for the cluster.
    private static let crowd: Float = 8

    /// By `Origin`. None from version 0.4 on.
    private var maps: [Map]
    /// All payments as if they had one origin. In a sale every origin has more strangers than usual.
    private var everybody = OriginProfile()
    /// The number of known frauds, by the customer's mark.
    private var defrauded: GenerationalMap<UInt64, UInt32>

    init(capacity: Int) {
        (maps, defrauded) = (Origin.allCases.map { _ in Map(capacity: capacity) }, GenerationalMap(capacity: capacity))
    }

    var count: Int { maps.reduce(0) { $0 + $1.count } }

    private var areStored: Bool { maps.isEmpty }

    /// The upgrade to version 0.4.
    mutating func move(to records: inout Records) {
        for (origin, map) in zip(Origin.allCases, exchange(&maps, with: [])) {
            map.forEachWrite { key, profile in records.update(RecordKey(origin.kind, key)) { $0.origin = Box(profile) }
            }
        }
        defrauded.forEachWrite { records[fraudsOf: UInt32(truncatingIfNeeded: $0)] = $1 }
        defrauded = GenerationalMap(capacity: 2)
    }

    @inline(__always)
    static func forEach(of event: borrowing PaymentEvent, _ body: (Origin, UInt64) -> Void) {
        if event.deviceKey != 0 { body(.device, event.deviceKey) }
        guard event.ipKey != 0 else { return }
        body(.ip, event.ipKey)
        body(.network, event.networkKey)
    }

    private func profile(_ origin: Origin, _ key: UInt64, _ records: borrowing Records) -> OriginProfile? {
        areStored ? records.read(RecordKey(origin.kind, key)) { $0.origin?.value } : maps[origin.rawValue][key]
    }

    private mutating func change(
        _ origin: Origin, _ key: UInt64, _ records: inout Records, _ body: (inout OriginProfile) -> Void
    ) {
        guard areStored else { return maps[origin.rawValue].update(key, default: OriginProfile(), body) }
        records.changeOrigin(RecordKey(origin.kind, key), body)
    }

    /// Known frauds on this device.
    func frauds(onDevice key: UInt64, at time: Int64, _ records: borrowing Records) -> Float {
        Float(profile(.device, key, records)?.frauds(at: time) ?? 0)
    }

    /// - Parameter isVouchedFor: the customer is known to use the payment's device.
    /// - Returns: whether the event repeats declined attempts.
    func observe(
        _ event: borrowing PaymentEvent, isVouchedFor: Bool, withoutRetries: Bool, _ records: Records,
        into features: inout FeatureVector
    ) -> Bool {
        var isRetry = false
        let (time, mark) = (event.timeUpToArrival, OriginProfile.mark(ofUser: event.userKey))
        Self.forEach(of: event) { origin, key in
            func set(_ measure: Origin.Measure, _ value: Float) {
                features[position: origin.firstFeature + measure.rawValue] = value
            }
            var profile = profile(origin, key, records) ?? OriginProfile()
            if profile.declines.retries(before: event) > 0 { isRetry = true }
            if withoutRetries { profile = profile.withoutRetries(before: event) }
            let pace = profile.pace(at: time) + .of(stranger: !isVouchedFor && !profile.has(mark))
            var (users, linked): (Float, Float) = (1, 0)
            profile.forEachUser { other in
                guard other != mark else { return }
                users += 1
                let frauds = areStored ? records[fraudsOf: other] : defrauded[UInt64(other)] ?? 0
                if frauds > 0 { linked += 1 }
            }
            let frauds = Float(profile.frauds(at: time))
            set(.payments, Float(profile.payments))
            set(.knownHours, profile.hours(at: time))
            set(.users, users)
            set(.pace, pace.all)
            set(.strangers, pace.strangers)
            set(.strangersOfDay, pace.strangersOfDay)
            set(.strangerShare, min(pace.strangers / pace.all, 1))
            // Strangers who are nearly all declined never become usual, however long they come.
            let surge = Self.surge(of: origin, profile, pace, beside: everybody, at: time)
            set(.surge, profile.declineShare >= 0.75 ? pace.strangers : surge)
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
        let (usual, all) = (profile.usualStrangers(pace, at: time), everybody.pace(at: time))
        let elsewhere = (all.strangers - pace.strangers) / max(everybody.usualStrangers(all, at: time) - usual, 0.2)
        // A till may do most of a day's business in an hour.
        let peak = origin == .device ? min(profile.hours(at: time) / 8, 8) : 1
        return pace.strangers / (1 + usual * max(elsewhere, peak, 1))
    }

    /// Counts an attempt. True if it is part of a crowd.
    /// - Parameter isProbe: it is tiny. A crowd of those never becomes usual, however long it goes on.
    mutating func fold(
        _ event: borrowing PaymentEvent, in version: ClusterVersion, isVouchedFor: Bool, isProbe: () -> Bool,
        _ records: inout Records
    ) -> Bool {
        let (time, mark) = (event.timeUpToArrival, OriginProfile.mark(ofUser: event.userKey))
        var (isCrowd, isStranger) = (false, false)
        Self.forEach(of: event) { [everybody] origin, key in
            change(origin, key, &records) { profile in
                let isStrangerHere = !isVouchedFor && !profile.has(mark)
                if isStrangerHere, !isCrowd {
                    let pace = profile.pace(at: time) + .of(stranger: true)
                    (isStranger, isCrowd) = (
                        true, Self.surge(of: origin, profile, pace, beside: everybody, at: time) >= Self.crowd
                    )
                }
                profile.addAttempt(at: time, isStranger: isStrangerHere, becomesUsual: !(isCrowd && isProbe()))
                profile.add(user: mark)
                if version >= .v0_4 { profile.declines.addAttempt(event) }
            }
        }
        if isStranger { everybody.addAttempt(at: time, isStranger: true, becomesUsual: true) }
        return isCrowd
    }

    /// A decline was reported after its payment.
    mutating func foldDecline(_ payment: PaymentEvent, _ records: inout Records) {
        Self.forEach(of: payment) { origin, key in
            guard profile(origin, key, records) != nil else { return }
            change(origin, key, &records) { $0.declines.addDecline(payment) }
        }
    }

    /// The payment has become a known fraud, or has ceased to be one.
    mutating func fold(_ payment: PaymentEvent, isFraud: Bool, in version: ClusterVersion, _ records: inout Records) {
        let mark = OriginProfile.mark(ofUser: payment.userKey)
        Self.forEach(of: payment) { origin, key in
            change(origin, key, &records) {
                // An erasure finds the profile by the mark.
                if $0.payments == 0 { $0.add(user: mark) }
                if isFraud { $0.addFraud(at: payment.occurredAtMicroseconds) } else { $0.removeFraud(in: version) }
            }
        }
        guard payment.userKey != 0 else { return }
        func count(_ frauds: inout UInt32) { frauds = UInt32(clamping: Int(frauds) + (isFraud ? 1 : -1)) }
        if areStored { return count(&records[fraudsOf: mark]) }
        defrauded.update(UInt64(mark), default: 0, count)
    }

    /// Before version 0.4. It also removes the profiles that have no other customer.
    mutating func removeUsers(_ keys: [UInt64]) {
        let marks = Set(keys.map(OriginProfile.mark))
        for place in maps.indices { maps[place].keep { $0.remove(users: marks) } }
        defrauded.remove(marks.map(UInt64.init))
    }

    func encode(into writer: inout ByteWriter, progress: (Int) -> Void) {
        for map in maps { map.encode(into: &writer, progress: progress) }
        everybody.encode(into: &writer)
        defrauded.encode(into: &writer, progress: progress)
    }

    init(capacity: Int, areStored: Bool, from reader: inout ByteReader) throws(MalformedBytes) {
        maps = []
        for _ in Origin.allCases where !areStored { maps.append(try Map(capacity: capacity, from: &reader)) }
        (everybody, defrauded) = try (reader.next(), GenerationalMap(capacity: capacity, from: &reader))
    }
}

extension Records {
    mutating func changeOrigin(_ key: RecordKey, _ change: (inout OriginProfile) -> Void) {
        update(key) { record in
            var profile = record.origin.take() ?? Box(OriginProfile())
            change(&profile.value)
            record.origin = profile
        }
    }
}
