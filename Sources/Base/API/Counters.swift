/// The counters of the active rules and of the models in use.
public struct CounterList: Codable, Equatable, Sendable {
    public struct Counter: Codable, Equatable, Sendable {
        public var name: String
        /// It stands in for the feature of this name.
        public var builtIn = false
        /// The models in use that read it.
        public var models: [String] = []
        /// The active rules don't have it. They may have another one of the same name.
        public var onlyForModels = false
        public var windowSeconds: Int64 = 0
        public var cells = 0
        /// It still reads the payments that were stored before it.
        public var filling = false
        /// It has all events of a window that ends now.
        public var exact = true
        /// Events up to this time may be missing; nil if none is.
        public var missingThrough: String?

        public init(name: String) { self.name = name }
    }

    /// By name.
    public var counters: [Counter]

    public init(counters: [Counter]) { self.counters = counters }
}
