/// Bounds that several parts of the detector must agree on. Decoders check the ranges, so that no later sum overflows.
@usableFromInline
package enum Limits {
    /// Exact as a Double, and more payments than any cluster will have.
    package static let count: ClosedRange<Int64> = 0...(1 << 53)
    /// Days of `PaymentEvent.occurredAtRange`, since 1970.
    package static let day: ClosedRange<Int32> = 0...2_932_896
    /// The largest number in rules and fields. It is larger than any amount in minor units.
    package static let largestNumber = 1e18
    @inlinable package static var dayMicroseconds: Int64 { 86_400_000_000 }
    @inlinable package static var hourMicroseconds: Int64 { 3_600_000_000 }

    /// From so many declines within an hour on, none counts as a retry: somebody is trying cards.
    package static let retriedDeclines: Float = 12
    /// The profile of an origin remembers so many customers.
    package static let usersOfOrigin = 12
    /// A payment of at least this many times the customer's usual amount is high.
    package static let highRatio = 2.5
}
