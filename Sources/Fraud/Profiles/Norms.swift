package import Basics
import Events

/// How common a few traits are among the cluster's recent payments. A first payment is nothing special in a shop, nor a
/// quick second one in a game. So a model that knows nothing of the business can tell what stands out in it.
package struct Norms: Sendable {
    /// In the order of the features from `Feature.newUserRank` on.
    enum Trait: Int {
        case newUser, newPayee, newMerchant, quickRepeat, newDevice, newCountry
    }

    private static let memory: Float = 2_048

    /// Nothing is rare at first.
    private var shares = InlineArray<6, Float>(repeating: 0.5)
    private var weights = InlineArray<6, Float>(repeating: 4)

    /// A payment that lacks the trait has the rank 1.
    func observe(_ trait: Trait, _ hasIt: Bool, into features: inout FeatureVector) {
        features[position: Int(Feature.newUserRank.rawValue) + trait.rawValue] = hasIt ? shares[trait.rawValue] : 1
    }

    mutating func fold(_ token: Token, isNewPayee: Bool) {
        add(.newUser, token[.merchant] == 0)
        add(.newPayee, isNewPayee)
        add(.quickRepeat, token.isQuick)
        if token[.merchant] != 0 { add(.newMerchant, token[.merchant] == 3) }
        // A thief who tries again and again must not make these common.
        guard !token.isQuick else { return }
        if token[.device] != 0 { add(.newDevice, token[.device] == 3) }
        if token[.country] != 0 { add(.newCountry, token[.country] == 3) }
    }

    private mutating func add(_ trait: Trait, _ hasIt: Bool) {
        let place = trait.rawValue
        weights[place] = min(weights[place] + 1, Self.memory)
        shares[place] = max(shares[place] + ((hasIt ? 1 : 0) - shares[place]) / weights[place], 1e-4)
    }
}

extension Token {
    /// Within about an hour of the customer's attempt before.
    var isQuick: Bool { 0...47 ~= self[.gap] }
    var hasKnownDevice: Bool { 1...2 ~= self[.device] }
}

extension Norms: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        for place in shares.indices {
            writer.write(shares[place])
            writer.write(weights[place])
        }
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        for place in shares.indices { (shares[place], weights[place]) = try (reader.readAmount(), reader.readAmount()) }
    }
}
