package import Basics
import Events

/// How common a few traits are among the cluster's recent payments. A first payment is nothing special in a shop, nor a
/// quick second one in a game. With these shares, a model that knows nothing of the business can see what is unusual in
/// it.
package struct Norms: Sendable {
    /// The cases are in the order of the features from `Feature.newUserRank` on.
    enum Trait: Int {
        case newUser, newPayee, newMerchant, quickRepeat, newDevice, newCountry
    }

    /// The shares are moving averages over about this many payments.
    private static let memory: Float = 2_048
    /// No trait counts as rarer than one payment in 10,000.
    private static let minimumShare: Float = 1e-4
    /// Each share begins as if half of four payments had the trait, so that nothing is rare at first.
    private static let initialShare: Float = 0.5
    private static let initialWeight: Float = 4

    private var shares = InlineArray<6, Float>(repeating: initialShare)
    private var weights = InlineArray<6, Float>(repeating: initialWeight)

    /// Sets the trait's rank, which is its share of the payments. A payment that lacks the trait has the rank 1.
    func observe(_ trait: Trait, _ hasIt: Bool, into features: inout FeatureVector) {
        features[position: Int(Feature.newUserRank.rawValue) + trait.rawValue] = hasIt ? shares[trait.rawValue] : 1
    }

    mutating func add(_ token: Token, isNewPayee: Bool) {
        add(.newUser, token[.merchant] == Familiarity.unknown)
        add(.newPayee, isNewPayee)
        add(.quickRepeat, token.isQuick)
        if token[.merchant] != Familiarity.unknown { add(.newMerchant, token[.merchant] == Familiarity.new) }
        // A thief who tries again and again must not make these common.
        guard !token.isQuick else { return }
        if token[.device] != Familiarity.unknown { add(.newDevice, token[.device] == Familiarity.new) }
        if token[.country] != Familiarity.unknown { add(.newCountry, token[.country] == Familiarity.new) }
    }

    private mutating func add(_ trait: Trait, _ hasIt: Bool) {
        let index = trait.rawValue
        weights[index] = min(weights[index] + 1, Self.memory)
        shares[index] = max(shares[index] + ((hasIt ? 1 : 0) - shares[index]) / weights[index], Self.minimumShare)
    }
}

extension Token {
    /// About an hour, on the scale of `TokenField.gap`.
    private static let longestQuickGap: Int8 = 47

    /// Whether the payment comes within about an hour of the customer's previous attempt.
    var isQuick: Bool { 0...Self.longestQuickGap ~= self[.gap] }
    var hasKnownDevice: Bool { Familiarity.sameAsLast...Familiarity.seenBefore ~= self[.device] }
}

extension Norms: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        for index in shares.indices {
            writer.write(shares[index])
            writer.write(weights[index])
        }
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        for index in shares.indices {
            shares[index] = try reader.readAmount()
            weights[index] = try reader.readAmount()
        }
    }
}
