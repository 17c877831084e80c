import Basics
import Events
import RecordStore

/// The logins of devices, IP addresses and networks.
///
/// An office has many logins, and most succeed. A thief with a list of passwords fails at most accounts. So an origin
/// has two more profiles beside that of its payments: one for the logins that were tried, and one for those that
/// failed. A blocked login is in neither, so blocking does not dilute the evidence.
extension Records {
    private enum LoginKind: UInt64 {
        case tried = 1
        case failed = 2
    }

    func observeLogins(at event: PaymentEvent, into features: inout FeatureVector) {
        Origins.forEach(of: event) { origin, key in
            func pace(_ kind: LoginKind) -> OriginProfile.Pace {
                let profile = read(RecordKey(origin.kind, key, kind.rawValue)) { $0.origin?.value }
                return profile?.pace(at: event.timeUpToArrival) ?? OriginProfile.Pace()
            }
            let failed = pace(.failed)
            features[origin.failedAccounts] = failed.strangersOfDay.rounded()
            features[origin.failedLoginShare] = failed.all > 0 ? failed.all / max(pace(.tried).all, failed.all) : 0
        }
    }

    /// - Parameter before: nil for a new login.
    mutating func countLogin(_ event: PaymentEvent, from before: Course?, to after: Course) {
        func isTried(_ course: Course?) -> Bool { course == .wentThrough || course == .declined }
        if isTried(after), !isTried(before) { add(event, to: .tried) }
        if after == .declined, before != .declined { add(event, to: .failed) }
    }

    private mutating func add(_ event: PaymentEvent, to kind: LoginKind) {
        Origins.forEach(of: event) { origin, key in
            changeOrigin(RecordKey(origin.kind, key, kind.rawValue)) { $0.addUse(by: event) }
        }
    }
}
