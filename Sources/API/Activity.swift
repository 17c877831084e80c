/// How many payments the cluster has taken over time, by decision.
public struct ActivityAnswer: Codable, Equatable, Sendable {
    public var stepSeconds: Int64
    /// The beginning of the first step.
    public var from: String
    /// A number for each step, oldest first. The last step is not over yet.
    public var approve, review, block: [UInt32]
    /// Nil from a node of version 0.2.
    public var challenge: [UInt32]?

    public init(
        stepSeconds: Int64, from: String, approve: [UInt32], review: [UInt32], block: [UInt32],
        challenge: [UInt32]? = nil
    ) {
        self.challenge = challenge
        self.stepSeconds = stepSeconds
        self.from = from
        self.approve = approve
        self.review = review
        self.block = block
    }
}
