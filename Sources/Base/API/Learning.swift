/// What `redoubt learn` found out, for the node that runs it.
public struct LearningStep: Codable, Equatable, Sendable {
    public enum Action: String, Codable, Sendable {
        /// Nothing to do.
        case wait
        /// Put the model in the file into the shadow.
        case shadow
        /// Let the model in the shadow decide.
        case activate
        /// Let the model in the file decide: it has won its comparison already.
        case replace
        /// End the shadow.
        case drop
    }

    /// Known frauds that the first training needs.
    public static let firstFrauds = 30

    public var action: Action
    /// Why.
    public var detail: String
    /// The models that this is about, as they were when it began.
    public var active, shadow: String?

    public init(action: Action, detail: String, active: String?, shadow: String?) {
        self.action = action
        self.detail = detail
        self.active = active
        self.shadow = shadow
    }
}
