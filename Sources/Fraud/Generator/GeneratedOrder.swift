import Basics
public import Detection

/// What a generated business sends as own fields.
public struct GeneratedOrder: Sendable, Equatable {
    /// The most common first.
    private static let products = ["food", "clothes", "home", "travel", "games", "phones", "jewellery", "vouchers"]
    private static let methods = ["debit", "credit", "bank", "instalments", "prepaid"]

    private let product: String
    private let method: String
    /// It says nothing about fraud.
    private let items: Int

    /// - Parameter loyalty: the probability that a choice is that of `model`.
    init(_ random: inout SeededRandom, like model: GeneratedOrder, loyalty: Double) {
        product = random.chance(loyalty) ? model.product : Self.products[random.skewed(below: Self.products.count)]
        method = random.chance(loyalty) ? model.method : Self.methods[random.skewed(below: Self.methods.count)]
        items = 1 + random.poisson(1.5)
    }

    /// A choice that about one honest order in a hundred has.
    init(uncommon random: inout SeededRandom) {
        product = random.element(of: Self.products.suffix(5))
        method = random.element(of: Self.methods.suffix(3))
        items = 1
    }

    public var fields: OwnFields {
        OwnFields([.init("product", product), .init("method", method), .init("items", "\(items)", as: .number)])
    }
}
