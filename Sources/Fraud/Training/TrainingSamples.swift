import Basics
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
    private var courses: [Course] = []
    /// Each user's payments before the window.
    private var contexts: [UInt64: TokenSequence] = [:]
    private var rowByNumber: [Int: Int] = [:]
    let rules: RuleProgram
    /// The own fields and counters, each with its value in every row.
    private(set) var own: [(source: OwnSource, values: [OwnInput.Columns])]
    private let lists: ValueLists

    public init(rules: RuleProgram, lists: ValueLists) {
        self.rules = rules
        own = OwnSource.all(in: rules).map { ($0, []) }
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
        visit.observation.modelFeatures.withUnsafeValues { table.append(row: $0) }
        tokens.append(visit.observation.token)
        users.append(visit.event.customerKey(number: count))
        times.append(visit.event.occurredAtMicroseconds)
        for place in own.indices {
            own[place].values.append(own[place].source.read(visit.event, visit.observation.counts))
        }
        let context = rules.context(for: visit.event, visit.observation, lists: lists).context
        points.append(Float(rules.evaluate(context, phase: .beforeModel).points))
        labels.append(.unknown)
        labelTimes.append(.max)
        courses.append(visit.course)
    }

    /// An outcome has come.
    public mutating func setCourse(_ course: Course, of number: Int) {
        if let row = rowByNumber[number] { courses[row] = course }
    }

    /// Only a payment that went through can get a chargeback, so only there the lack of a label says something.
    private func mayBeGenuine(_ row: Int) -> Bool { labels[row] == .unknown && courses[row] == .wentThrough }

    /// Labels a payment, or takes its label back. Labels of payments outside the window are ignored.
    public mutating func label(_ number: Int, _ verdict: Verdict?, atMicroseconds time: Int64 = 0) {
        guard let row = rowByNumber[number] else { return }
        labels[row] = verdict == nil ? .unknown : verdict == .fraud ? .fraud : .genuine
        labelTimes[row] = verdict == nil ? .max : time
    }

    func rows(labelledAfter time: Int64) -> [Int] {
        labelTimes.indices.filter { labelTimes[$0] > time && labelTimes[$0] < .max }
    }

    /// Whether a model of this time can have learned from the payment.
    func wasSettled(_ row: Int, at time: Int64) -> Bool { min(labelTimes[row], times[row] + Self.patience) <= time }

    /// What the model says of these rows, which must be in order.
    func probabilities(of rows: [Int], by model: DetectionModel) -> [Float] {
        guard let first = rows.first else { return [] }
        let logits = [Float](repeating: 0, count: first) + logits(by: model.transformer, from: first)
        let table = fusionTable(rows, forest: model.forest, logits: logits, inputs: model.ownInputs)
        return model.fusion.margins(table).map(model.calibration.probability)
    }

    /// What the fusion gets of these payments.
    /// - Parameter logits: of the transformer, for every payment.
    func fusionTable(_ rows: [Int], forest: IsolationForest, logits: [Float], inputs: [OwnInput]) -> FeatureTable {
        var fusionTable = FeatureTable(
            columns: FusionColumns.names + inputs.flatMap { [$0.name, "amount by \($0.name)"] })
        fusionTable.reserve(rows: rows.count)
        let found = inputs.map { input in own.first { $0.source.input.identity == input.identity }?.values }
        for row in rows {
            var values = table.withRow(row) { Array($0) + [points[row], forest.score($0), logits[row]] }
            for (input, found) in zip(inputs, found) {
                let columns = input.columns(found?[row] ?? .init(repeating: OwnInput.unknown))
                values += [columns.x, columns.y]
            }
            fusionTable.append(row: values)
        }
        return fusionTable
    }

    func logits(by transformer: Transformer, from first: Int = 0) -> [Float] {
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
        for row in labels.indices where mayBeGenuine(row) && times[row] < time { labels[row] = .genuine }
    }

    private static let patience = 14 * CalendarDay.microseconds

    /// The same after two weeks. Of younger payments a part counts, which grows with the share of frauds that are known at
    /// their age. Otherwise the latest days would have only frauds, and a young cluster nothing else.
    mutating func presumeGenuine(at now: Int64) {
        presumeGenuine(before: now - Self.patience)
        let delays = labels.indices.filter { labels[$0] == .fraud }.map { labelTimes[$0] - times[$0] }
        guard !delays.isEmpty else { return }
        var random = SeededRandom(seed: 1)
        for row in labels.indices where mayBeGenuine(row) {
            let delay = max(delays[random.next(below: delays.count)], delays[random.next(below: delays.count)])
            if delay <= now - times[row] { labels[row] = .genuine }
        }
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

extension PaymentEvent {
    /// The key of its customer. Each guest gets one of its own, made from the payment's number.
    func customerKey(number: Int) -> UInt64 { userKey == 0 ? UInt64(number + 1) &* 0x9E37_79B9_7F4A_7C15 : userKey }
}
