/// How far an upgraded cluster has brought back what earlier versions had forgotten.
public struct RecallStatus: Codable, Equatable, Sendable {
    public enum Stage: String, Codable, Sendable {
        case index, profiles
    }

    public var stage: Stage
    /// An estimate for both stages together.
    public var percent: Int
    /// The profiles that were rebuilt so far.
    public var customers: UInt64

    public init(stage: Stage, percent: Int, customers: UInt64) {
        self.stage = stage
        self.percent = percent
        self.customers = customers
    }
}
