/// Whether a model is well: its scores and inputs now and before, and predicted beside reported frauds.
public struct ModelHealth: Codable, Equatable, Sendable {
    public enum Status: String, Codable, Sendable {
        case ok
        case tooFew = "too_few"
        case shifted, missing
        case moreReported = "more_reported"
        case fewerReported = "fewer_reported"
    }

    public struct Drift: Codable, Equatable, Sendable {
        public var status: Status
        /// Those of the latest complete period.
        public var payments: UInt64
        /// Empty before there are two periods.
        public var quantiles: [Quantile]

        public init(status: Status, payments: UInt64, quantiles: [Quantile]) {
            self.status = status
            self.payments = payments
            self.quantiles = quantiles
        }
    }

    public struct Quantile: Codable, Equatable, Sendable {
        public var quantile, before, now: Double

        public init(quantile: Double, before: Double, now: Double) {
            self.quantile = quantile
            self.before = before
            self.now = now
        }
    }

    public struct Input: Codable, Equatable, Sendable {
        public var name: String
        public var status: Status
        /// The shares of payments without it; nil while there are too few.
        public var missingBefore, missingNow: Double?

        public init(name: String, status: Status, missingBefore: Double?, missingNow: Double?) {
            self.name = name
            self.status = status
            self.missingBefore = missingBefore
            self.missingNow = missingNow
        }
    }

    /// Among the payments that went through. The numbers are the sums over the weeks.
    public struct Frauds: Codable, Equatable, Sendable {
        public var status: Status
        public var payments, reported: Int64
        public var predicted, due: Double
        /// Oldest first.
        public var weeks: [Week]

        public init(status: Status, weeks: [Week]) {
            self.status = status
            self.weeks = weeks
            payments = weeks.reduce(0) { $0 + $1.payments }
            reported = weeks.reduce(0) { $0 + $1.reported }
            predicted = weeks.reduce(0) { $0 + $1.predicted }
            due = weeks.reduce(0) { $0 + $1.due }
        }
    }

    public struct Week: Codable, Equatable, Sendable {
        /// Its Monday, such as "2026-01-05".
        public var start: String
        public var payments, reported: Int64
        /// The sum of the probabilities, and the part of it whose chargebacks should have come.
        public var predicted, due: Double

        public init(start: String, payments: Int64, predicted: Double, due: Double, reported: Int64) {
            self.start = start
            self.payments = payments
            self.predicted = predicted
            self.due = due
            self.reported = reported
        }
    }

    public var drift: Drift
    public var inputs: [Input]
    public var frauds: Frauds

    public init(drift: Drift, inputs: [Input], frauds: Frauds) {
        self.drift = drift
        self.inputs = inputs
        self.frauds = frauds
    }

    /// The worst status of an input.
    public var statusOfInputs: Status {
        [.missing, .tooFew].first { status in inputs.contains { $0.status == status } } ?? .ok
    }
}
