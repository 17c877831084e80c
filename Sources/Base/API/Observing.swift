/// Whether every answer approves, and only says what would have been decided.
public struct ObservingAnswer: Codable, Equatable, Sendable {
    public var observing: Bool
    /// Nil: nobody has changed it since the cluster began.
    public var changedBy, changedAt: String?
    /// Changes with the setting.
    public var version: UInt64

    public init(observing: Bool, changedBy: String?, changedAt: String?, version: UInt64) {
        self.observing = observing
        self.changedBy = changedBy
        self.changedAt = changedAt
        self.version = version
    }
}
