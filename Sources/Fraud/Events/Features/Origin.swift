/// Where a payment comes from.
public enum Origin: Int, CaseIterable, Sendable {
    case device, ip, network

    /// What is known of each origin, in the order of its features.
    @usableFromInline
    package enum Measure: Int, CaseIterable {
        case payments, knownHours, users, pace, strangers, strangersOfDay, strangerShare, surge
        case frauds, fraudShare, linkedFrauds
    }

    @inlinable
    package subscript(measure: Measure) -> Feature { Feature(rawValue: UInt8(firstFeature + measure.rawValue))! }

    @inlinable package var firstFeature: Int {
        Int(Feature.devicePayments.rawValue) + rawValue * (Measure.linkedFrauds.rawValue + 1)
    }
    package var declineShare: Feature { Feature(rawValue: Feature.deviceDeclineShare.rawValue + UInt8(rawValue))! }
    package var failedAccounts: Feature {
        Feature(rawValue: Feature.deviceFailedAccounts.rawValue + 2 * UInt8(rawValue))!
    }
    package var failedLoginShare: Feature { Feature(rawValue: failedAccounts.rawValue + 1)! }
    package var noun: String { self == .ip ? "IP address" : "\(self)" }
}
