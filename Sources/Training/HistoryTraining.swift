public import Detection

/// The payments of a training window as they were observed when they arrived, and their labels at the time of training.
public struct TrainingSamples: Sendable {
    /// All features, one row per payment, in the order of the log.
    private(set) var table = FeatureTable(columns: Feature.allCases.map(\.name))
    private(set) var tokens: [Token] = []
    private(set) var users: [UInt64] = []
    package private(set) var times: [Int64] = []
    /// The rules' points, 0...1.
    private(set) var points: [Float] = []
    package private(set) var labels: [TrainingSequence.Label] = []
    /// When the label became known; for payments without one, `Int64.max`.
    private var labelTimes: [Int64] = []
    /// Each user's payments before the window.
    private var contexts: [UInt64: TokenSequence] = [:]
    private var rowByNumber: [Int: Int] = [:]
    private let rules: RuleProgram
    private let lists: ValueLists

    public init(rules: RuleProgram, lists: ValueLists) {
        self.rules = rules
        self.lists = lists
    }

    public var count: Int { tokens.count }
    /// Days from the first to the last payment, at least 1.
    var days: Double {
        max(1, Double((times.last ?? 0) - (times.first ?? 0)) / Double(CalendarDay.microseconds))
    }
    public var fraudCount: Int { labels.count { $0 == .fraud } }

    /// - Parameter number: the payment's, which `label` refers to.
    public mutating func append(_ visit: HistoryReplay.Visit, number: Int? = nil) {
        rowByNumber[number ?? visit.number] = count
        if contexts[visit.event.userKey] == nil { contexts[visit.event.userKey] = visit.history }
        visit.observation.features.withUnsafeValues { table.append(row: $0) }
        tokens.append(visit.observation.token)
        users.append(visit.event.customerKey(number: count))
        times.append(visit.event.occurredAtMicroseconds)
        let context = RuleContext(event: visit.event, features: visit.observation.features, lists: lists)
        points.append(Float(rules.evaluate(context, phase: .beforeModel).points))
        labels.append(.unknown)
        labelTimes.append(.max)
    }

    /// Labels a payment. Labels of payments outside the window are ignored.
    public mutating func label(_ number: Int, _ verdict: Verdict, atMicroseconds time: Int64 = 0) {
        guard let row = rowByNumber[number] else { return }
        labels[row] = verdict == .fraud ? .fraud : .genuine
        labelTimes[row] = time
    }

    func rows(labelledAfter time: Int64) -> [Int] {
        labelTimes.indices.filter { labelTimes[$0] > time && labelTimes[$0] < .max }
    }

    /// The payments from the row `first` on that the model finds most suspicious: `share` of each day's.
    func highest(by model: DetectionModel, from first: Int, share: Double) -> Set<Int> {
        let margins = margins(by: model, from: first)
        let days = Dictionary(grouping: first..<count) { CalendarDay(atMicroseconds: times[$0]) }
        return Set(
            days.values.flatMap { rows in
                rows.sorted { (margins[$1 - first], $0) < (margins[$0 - first], $1) }
                    .prefix(max(1, Int((Double(rows.count) * share).rounded())))
            })
    }

    /// The fusion's margin of each payment from the row `first` on.
    private func margins(by model: DetectionModel, from first: Int) -> [Float] {
        let logits = [Float](repeating: 0, count: first) + logits(by: model.transformer, from: first)
        return model.fusion.margins(fusionTable(first..<count, forest: model.forest, logits: logits))
    }

    /// What the fusion gets of these payments.
    /// - Parameter logits: of the transformer, for every payment.
    func fusionTable(_ rows: some Collection<Int>, forest: IsolationForest, logits: [Float]) -> FeatureTable {
        var fusionTable = FeatureTable(columns: FusionColumns.names)
        fusionTable.reserve(rows: rows.count)
        for row in rows {
            fusionTable.append(
                row: table.withRow(row) { features in
                    Array(features) + [points[row], forest.score(features), logits[row]]
                })
        }
        return fusionTable
    }

    private func logits(by transformer: Transformer, from first: Int) -> [Float] {
        var logits = [Float](repeating: 0, count: count - first)
        for (user, rows) in rowsByUser() {
            guard let start = rows.firstIndex(where: { $0 >= first }) else { continue }
            // What came before, as far as a node remembers it.
            let reach = Transformer.Configuration.window
            let context = start < reach ? contexts[user] ?? TokenSequence() : TokenSequence()
            let known = rows[max(0, start - reach)...]
            let judged = transformer.streamedLogits(
                (0..<context.length).map { context[$0] } + known.map { tokens[$0] })
            for (row, logit) in zip(known.reversed(), judged.reversed()) where row >= first {
                logits[row - first] = logit
            }
        }
        return logits
    }

    /// Unlabelled payments before `time` count as genuine, because most frauds would have been reported by now.
    public mutating func presumeGenuine(before time: Int64) {
        for row in labels.indices where labels[row] == .unknown && times[row] < time { labels[row] = .genuine }
    }

    /// Rows for training and their weights: all known frauds, and evenly spread genuine payments up to `maximum` rows
    /// in all.
    func chosenRows(maximum: Int) -> (rows: [Int], weights: [Float]) {
        let frauds = fraudCount
        let genuine = labels.count { $0 == .genuine }
        let step = max(1, (genuine + max(1, maximum - frauds) - 1) / max(1, maximum - frauds))
        var seen = 0
        let rows = labels.indices.filter { row in
            guard labels[row] == .genuine else { return labels[row] == .fraud }
            defer { seen += 1 }
            return seen.isMultiple(of: step)
        }
        return (rows, rows.map { labels[$0] == .fraud ? 1 : Float(step) })
    }

    /// Each user's rows in order.
    private func rowsByUser() -> [(user: UInt64, rows: [Int])] {
        var positions: [UInt64: Int] = [:]
        var grouped: [(user: UInt64, rows: [Int])] = []
        for (row, user) in users.enumerated() {
            if let position = positions[user] {
                grouped[position].rows.append(row)
            } else {
                positions[user] = grouped.count
                grouped.append((user, [row]))
            }
        }
        return grouped
    }

    /// Each user's payments for the transformer's trainer. Payments before the window, and those before `start`, are
    /// only context.
    func sequences(learntFrom start: Int64) -> [TrainingSequence] {
        rowsByUser().map { user, rows in
            var sequence = TrainingSequence(user: user)
            let context = contexts[user] ?? TokenSequence()
            for position in 0..<context.length { sequence.append(context[position], .unknown) }
            for row in rows { sequence.append(tokens[row], times[row] >= start ? labels[row] : .unknown) }
            return sequence
        }
    }

    /// Sorts values of the tokens of `sequences(learntFrom:)` by row.
    func byRow(_ values: [[Float]]) -> [Float] {
        var ordered = [Float](repeating: 0, count: count)
        for ((_, rows), values) in zip(rowsByUser(), values) {
            for (row, value) in zip(rows, values.suffix(rows.count)) { ordered[row] = value }
        }
        return ordered
    }
}

/// Trains a model on history from any source: replays it through the profiles, and uses a window of it as samples.
public struct HistoryTraining: Sendable {
    public struct Options: Sendable {
        /// The times of the payments to train on, in microseconds since 1970; nil: all but the first `warmUpDays`.
        public var window: Range<Int64>?
        /// The profiles know too little at first.
        public var warmUpDays = 14
        /// An unlabelled payment counts as genuine after this many days. Younger ones are not used for training.
        public var presumedAfterDays = 14
        /// How many users and merchants the profiles remember. Use the limits of the nodes that will run the model.
        public var users = 1_000_000
        public var merchants = 1_000_000
        public var name = "model"
        public var createdAtMicroseconds: Int64 = 0
        public var trainer = ModelTrainer.Options()

        public init() {}
    }

    public let options: Options

    public init(_ options: Options = Options()) { self.options = options }

    /// Reads the source to its end, and trains with the labels known by then.
    public func run(
        _ source: inout some HistorySource, rules: RuleProgram = .standard, lists: ValueLists = ValueLists(),
        progress: ModelTrainer.Progress = { _, _ in }
    ) throws(TrainingError) -> DetectionModel {
        var samples = TrainingSamples(rules: rules, lists: lists)
        try collect(&source, into: &samples) { progress(0.2 * $0, "replaying history") }
        return try train(samples) { progress(0.2 + 0.8 * $0, $1) }
    }

    /// Learns from several streams, each as its own cluster would see it. They share no users or merchants.
    public func run(
        streams: [RecordedHistory], progress: ModelTrainer.Progress = { _, _ in }
    ) throws(TrainingError) -> DetectionModel {
        var samples = TrainingSamples(rules: .standard, lists: ValueLists())
        for (position, stream) in streams.enumerated() {
            var source = stream
            try collect(&source, into: &samples, firstNumber: position << 32) {
                progress(0.2 * (Double(position) + $0) / Double(streams.count), "replaying stream \(position + 1)")
            }
        }
        return try train(samples) { progress(0.2 + 0.8 * $0, $1) }
    }

    private func train(
        _ samples: TrainingSamples, progress: ModelTrainer.Progress
    ) throws(TrainingError) -> DetectionModel {
        try ModelTrainer(options.trainer).train(
            samples, name: options.name, createdAtMicroseconds: options.createdAtMicroseconds, progress: progress)
    }

    private func collect(
        _ source: inout some HistorySource, into samples: inout TrainingSamples, firstNumber: Int = 0,
        progress: (Double) -> Void
    ) throws(TrainingError) {
        var replay = HistoryReplay(users: options.users, merchants: options.merchants)
        var first: Int64?
        var last: Int64 = 0
        try replay.run(
            &source, progress: { progress($0 ?? 0) },
            payment: { visit in
                let time = visit.event.occurredAtMicroseconds
                if first == nil { first = time }
                last = max(last, time)
                let start = (first ?? 0) + Int64(options.warmUpDays) * CalendarDay.microseconds
                if options.window.map({ $0.contains(time) }) ?? (time >= start) {
                    samples.append(visit, number: firstNumber + visit.number)
                }
            },
            label: { label, number in samples.label(firstNumber + number, label.verdict) })
        samples.presumeGenuine(before: last - Int64(options.presumedAfterDays) * CalendarDay.microseconds)
    }
}

extension PaymentEvent {
    /// The key of its customer. Each guest gets one of its own, made from the payment's number.
    func customerKey(number: Int) -> UInt64 { userKey == 0 ? UInt64(number + 1) &* 0x9E37_79B9_7F4A_7C15 : userKey }
}
