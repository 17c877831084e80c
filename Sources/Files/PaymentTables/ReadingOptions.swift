public import Detection

/// What a command wants of its tables.
public struct ReadingOptions: Sendable {
    public enum Labels: Sendable {
        case ignored, optional, required
    }

    public var mapping = ColumnMapping()
    public var recognisesProviders = true
    /// Rows with a problem are written to a file and left out.
    public var skipsInvalid = false
    /// Rows are used before the rest is known, so the first problem ends the reading.
    public var isStreamed = false
    /// A doubt about money or a payment's fate is an error, and not only a warning: see `PaymentTable+Doubts`.
    public var stopsAtDoubt = false
    public var labels = Labels.ignored
    /// Columns without a role become own fields, and not only those that are declared.
    public var keepsOtherColumns = false
    /// The own fields of the rules.
    public var declared: [DeclaredField] = []
    public var placeholders = Placeholders.standard
    /// The rows go to a cluster, which removes their placeholders. Their ids must not depend on its list.
    public var keepsPlaceholders = false
    /// A row waits for its decision, so no value that a customer has chosen may spoil it. Optional values that can't be read
    /// are dropped, and own fields are passed on unchecked: see `UncheckedValues`.
    var isLive = false
    /// Rows get their `spelling`.
    public var keepsSpelling = false
    /// Rows after this time get none, unless the time in their spelling is not after it.
    public var lastSpelledMicroseconds = Int64.max
    /// Gets the lines that say how a table is read.
    public var notice: @Sendable (String) -> Void = { _ in }

    public init() {}
}
