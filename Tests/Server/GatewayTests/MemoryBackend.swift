import API
import Basics
import Coordinator
import Deliveries
import Detection
import Gateway
import Glibc
import Ledger
import LedgerStore
import Logging
import Raft
import Services
import Synchronization

/// Replaces a node: remembers what it was asked for, gives the answers that a test has put there, and fails on
/// request.
final class MemoryBackend: GatewayBackend, LedgerBackend, PaymentBackend, CounterBackend, LabelBackend, ImportBackend,
    ReportBackend,
    ExportBackend,
    AuditBackend, AlertBackend, RuleBackend, BacktestBackend, ListBackend, ModelBackend, RegistryBackend,
    DeliveryBackend, KafkaBackend, BackupBackend
{
    enum Call: Equatable {
        case change(DetectionChange)
        case label([ProposedLabel])
        case importBatch([SubmittedTransaction], [ImportedLabel<ProposedLabel>])
        case export(ExportQuery)
        case review(TransactionID, ReviewRequest)
        case assignNextAlert(UInt128)
        case profile(String, ReadConsistency)
        case lists(containing: String?, ListKind?)
        case list(String, offset: Int, limit: Int)
        case startBacktest(BacktestRequest)
        case cancelBacktest(String)
        case putWebhook(String, url: String, secret: String?, nextSecret: String? = nil, isEnabled: Bool)
        case removeWebhook(String)
        case testWebhook(String)
        case replayWebhook(String, EntryPosition?)
        case perform(ClusterOperation)
        case history(limit: Int)
        case activity(Activity.Step)
        case pause(Bool)
        case reset(StreamPartition, clusterID: String?, nextOffset: Int64)
        case replayLetters(after: EntryPosition, topic: String?, isDryRun: Bool)
        case changeStream(StreamChange)
        case deadLetters(after: EntryPosition, limit: Int)
    }

    struct State {
        var calls: [Call] = []
        var authors: Set<String> = []
        /// Those that came with changes.
        var preconditions: [Precondition?] = []
        var failure: BackendError?

        var transactions: [TransactionID: TransactionView] = [:]
        var submissions: [Submission] = []
        var keys: [String: SubmissionReceipt] = [:]
        var lastQuery: TransactionQuery?
        var lastAlertQuery: AlertQuery?
        var lastConsistency: ReadConsistency?
        var activity = ActivityAnswer(stepSeconds: 0, from: "", approve: [], review: [], block: [])
        var page = Page<TransactionView, TransactionCursor>([], next: nil)
        /// Submissions wait here while it is set.
        var isHeld = false
        var held: [CheckedContinuation<Void, Never>] = []

        var health = NodeHealth(isLeader: true)
        var isStopping = false
        var digest: NodeDigest?
        var isMembershipFinal = true
        /// Whether changes change something.
        var changes = true
        var unknownTransactions: Set<TransactionID> = []
        var verdicts: [TransactionID: Verdict] = [:]
        var models: [ModelSummary] = []

        var alerts = Page<AlertView, AlertCursor>([], next: nil)
        var histories: [TransactionID: (AlertView, [AlertReview])] = [:]
        var reviewAnswer: ReviewAnswer?
        var nextAlert: AlertView?
        var alertStream: AlertStream
        var webhookTest: WebhookTestAnswer?
        var replay = ReplayAnswer()

        var pipeline = PipelineStatus(reader: nil, producer: nil, offsets: [], channels: [])
        var previousPosition: StreamChangeReceipt.Position?
        var deadLetters = Page<DeadLetterView, EntryPosition>([], next: nil)
    }

    let state: Mutex<State>
    let auditLog = MemoryAudit()
    let recorder: AuditRecorder
    private let ids = TransactionIDGenerator()

    init() {
        recorder = auditLog.makeRecorder()
        let closed = AlertStream(
            source: MemoryAlertSource(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        closed.close()
        state = Mutex(State(alertStream: closed))
    }

    var calls: [Call] { state.withLock { $0.calls } }
    var submissions: [Submission] { state.withLock { $0.submissions } }
    var ledger: any LedgerBackend { self }
    var leadership: (node: UInt64, leader: UInt64)? { nil }
    let access: any AccessBackend = MemoryAccess()
    let memoryPrivacy = MemoryPrivacy()
    var privacy: any PrivacyBackend { memoryPrivacy }
    var keys: any KeyBackend { memoryPrivacy }
    var payments: any PaymentBackend { self }
    var labels: any LabelBackend { self }
    var imports: any ImportBackend { self }
    var reports: any ReportBackend { self }
    var exports: any ExportBackend { self }
    var audit: any AuditBackend { self }
    var alerts: any AlertBackend { self }
    var rules: any RuleBackend { self }
    var backtests: any BacktestBackend { self }
    var suggestions: any SuggestionBackend { self }
    var counters: any CounterBackend { self }
    var lists: any ListBackend { self }
    var models: any ModelBackend { self }
    var registry: any RegistryBackend { self }
    var deliveries: any DeliveryBackend { self }
    var kafka: any KafkaBackend { self }
    var backups: any BackupBackend { self }

    // As a cluster before version 0.3, which keeps no answers.
    var clusterVersion: ClusterVersion { .latest }
    func recognise(_ author: Author) -> Author { Author(author.name) }
    func keep(_ memo: [UInt8], for author: Author) {}
    func control(_ consistency: ReadConsistency) -> ControlState { LedgerState().control }
    var intake: Intake { .standard }
    func prepare(_ payments: inout [SubmittedTransaction], for purpose: IntakePurpose) {}
    func warnings(about report: OutcomeReport) -> [InvalidField] { [] }
    let configuredShard = Mutex(ClusterShard.whole)
    var shard: ClusterShard { configuredShard.withLock { $0 } }

    func streamEnds() -> [StreamEnd] { [] }

    func change<Kind: Change>(
        _ change: Kind, if precondition: Precondition?, by author: Author, memo: [UInt8], deadlineMilliseconds: Int?
    ) throws(BackendError) -> Committed<Kind.Outcome> {
        throw .unavailable(reason: "there is no ledger", retryAfterSeconds: 1)
    }

    @discardableResult
    private func note(_ call: Call, _ author: Author? = nil) throws(BackendError) -> State {
        let state = state.withLock { state in
            state.calls.append(call)
            if let author { state.authors.insert(author.name) }
            return state
        }
        if let failure = state.failure { throw failure }
        return state
    }

    // MARK: Transactions

    func submit(_ submission: Submission) async throws(BackendError) -> SubmissionReceipt {
        await waitWhileHeld()
        if let failure = state.withLock({ $0.failure }) { throw failure }
        return state.withLock { state in
            state.submissions.append(submission)
            let key = submission.idempotencyKey.map { "\(submission.subject) \($0)" }
            if let key, let known = state.keys[key] {
                return SubmissionReceipt(
                    items: known.items.map {
                        .init(id: $0.id, isDuplicate: true, decision: submission.wantsDecisions ? $0.decision : nil)
                    }, commitIndex: 7)
            }
            let items = submission.transactions.map { take($0, submission.wantsDecisions, &state) }
            let receipt = SubmissionReceipt(items: items, commitIndex: 7)
            if let key { state.keys[key] = receipt }
            return receipt
        }
    }

    private func take(
        _ submitted: SubmittedTransaction, _ wantsDecision: Bool, _ state: inout State
    ) -> SubmissionReceipt.Item {
        let id = submitted.id ?? ids.next()
        let decision = ScoredDecision(
            decision: .review, score: 0.5, reasons: Array(#"[{"code":"test","text":"a test","points":0.5}]"#.utf8))
        guard state.transactions[id] == nil else {
            return .init(id: id, isDuplicate: true, decision: wantsDecision ? decision : nil)
        }
        state.transactions[id] = TransactionView(
            id: id, transaction: submitted.transaction, acceptedAtMicroseconds: 1_763_819_100_250_000, logIndex: 7,
            decision: decision)
        return .init(id: id, isDuplicate: false, decision: decision)
    }

    private func waitWhileHeld() async {
        await withCheckedContinuation { continuation in
            let goesOn = state.withLock { state in
                if state.isHeld { state.held.append(continuation) }
                return !state.isHeld
            }
            if goesOn { continuation.resume() }
        }
    }

    func release() {
        let held = state.withLock { state in
            state.isHeld = false
            defer { state.held = [] }
            return state.held
        }
        for continuation in held { continuation.resume() }
    }

    func transaction(
        _ id: TransactionID, consistency: ReadConsistency
    ) async throws(BackendError) -> TransactionView? {
        state.withLock { state in
            state.lastConsistency = consistency
            return state.transactions[id]
        }
    }

    func transactions(
        _ query: TransactionQuery
    ) async throws(BackendError) -> Page<TransactionView, TransactionCursor> {
        state.withLock { state in
            state.lastQuery = query
            return state.page
        }
    }

    func startVerification(isFull: Bool) async throws(BackendError) -> UInt64 { 42 }

    func isDigesting(at index: LogIndex) -> Bool { true }

    func digest(at index: LogIndex) async throws(BackendError) -> NodeDigest? {
        guard index == LogIndex(42) else { throw .notFound(what: "verification") }
        return state.withLock { $0.digest }
    }

    // MARK: Alerts

    func alerts(_ query: AlertQuery) async throws(BackendError) -> Page<AlertView, AlertCursor> {
        state.withLock { state in
            state.lastAlertQuery = query
            return state.alerts
        }
    }

    func alert(
        _ id: TransactionID, consistency: ReadConsistency
    ) async throws(BackendError) -> (alert: AlertView, reviews: [AlertReview])? {
        state.withLock { state in
            state.lastConsistency = consistency
            return state.histories[id]
        }
    }

    func review(
        _ id: TransactionID, _ request: ReviewRequest, author: Author
    ) async throws(BackendError) -> ReviewAnswer {
        try note(.review(id, request), author).reviewAnswer
            ?? ReviewAnswer(
                id: "\(id)", state: "open", assignee: nil, revision: 1, repeated: false, label: nil, logIndex: 12)
    }

    func review(
        _ reviews: [(id: TransactionID, request: ReviewRequest)], author: Author
    ) async throws(BackendError) -> [ReviewResult] {
        var results: [ReviewResult] = []
        for (id, request) in reviews {
            let isUnknown = try note(.review(id, request), author).unknownTransactions.contains(id)
            results.append(
                isUnknown
                    ? ReviewResult(transactionID: "\(id)", status: .unknownAlert)
                    : ReviewResult(transactionID: "\(id)", status: .reviewed, state: "open", revision: 1))
        }
        return results
    }

    func assignNextAlert(number: UInt128, decision: Decision?, author: Author) async throws(BackendError) -> AlertView?
    {
        try note(.assignNextAlert(number), author).nextAlert
    }

    func alertCounts(for author: Author, decision: Decision?, consistency: ReadConsistency) async throws(BackendError)
        -> AlertCounts
    {
        state.withLock { $0.lastConsistency = consistency }
        return AlertCounts(open: 12, assigned: 3, confirmed: 4, dismissed: 5, mine: author == "tester" ? 1 : 0)
    }

    func alertStatistics(days: Int, decision: Decision?, consistency: ReadConsistency) async throws(BackendError)
        -> AlertStatistics
    {
        state.withLock { $0.lastConsistency = consistency }
        return AlertStatistics(
            days: days, waiting: [.init(fromMinutes: 0, alerts: 12)],
            rules: [.init(rule: "amount_over_mean", alerts: 120, confirmed: 30, dismissed: 50)],
            analysts: [.init(author: "ada", confirmed: 12, dismissed: 30, notes: 4)])
    }

    var alertStream: AlertStream { state.withLock { $0.alertStream } }

    func webhooks(failures: Int, consistency: ReadConsistency) async throws(BackendError) -> [WebhookStatus] {
        state.withLock { $0.lastConsistency = consistency }
        return []
    }

    func putWebhook(
        _ name: String, url: String, secret: [UInt8]?, nextSecret: [UInt8]?, isEnabled: Bool,
        subscription: SubscriptionChange?, if precondition: Precondition?, author: Author
    ) async throws(BackendError) -> WebhookReceipt {
        state.withLock { $0.preconditions.append(precondition) }
        let text = secret.map { String(decoding: $0, as: UTF8.self) }
        let next = nextSecret.map { String(decoding: $0, as: UTF8.self) }
        let state = try note(.putWebhook(name, url: url, secret: text, nextSecret: next, isEnabled: isEnabled), author)
        return WebhookReceipt(name: name, changed: state.changes, logIndex: 21)
    }

    func removeWebhook(
        _ name: String, if precondition: Precondition?, author: Author
    ) async throws(BackendError) -> WebhookReceipt {
        state.withLock { $0.preconditions.append(precondition) }
        return WebhookReceipt(name: name, changed: try note(.removeWebhook(name), author).changes, logIndex: 22)
    }

    func testWebhook(_ name: String) async throws(BackendError) -> WebhookTestAnswer {
        guard let answer = try note(.testWebhook(name)).webhookTest else {
            throw .notFound(what: "webhook \"\(name)\"")
        }
        return answer
    }

    func replayWebhook(_ name: String, position: EntryPosition?) async throws(BackendError) -> ReplayAnswer {
        try note(.replayWebhook(name, position)).replay
    }

    // MARK: Labels and profiles

    func label(_ labels: [ProposedLabel], by author: Author) async throws(BackendError) -> Committed<[LabelOutcome]> {
        try note(.label(labels))
        let outcomes = state.withLock { state in
            labels.map { label -> LabelOutcome in
                if state.unknownTransactions.contains(label.id) { return .unknownTransaction }
                let before = exchange(&state.verdicts[label.id], with: label.verdict)
                return before == nil ? .accepted : before == label.verdict ? .unchanged : .changed
            }
        }
        return Committed(outcomes, index: 88)
    }

    func importBatch(
        _ payments: [SubmittedTransaction], labels: [ImportedLabel<ProposedLabel>], name: String?, author: Author
    ) async throws(BackendError) -> ImportReceipt {
        try note(.importBatch(payments, labels))
        return ImportReceipt()
    }

    func imports(before cursor: UInt64?, limit: Int) -> ImportCollection { ImportCollection() }

    func summary(ofImport name: String) -> ImportSummary {
        ImportSummary(
            name: name, importedAt: "2026-01-01T00:00:00Z", payments: 1, labels: 0, from: nil, to: nil, logIndex: 7)
    }

    func report(_ query: ReportQuery) throws(BackendError) -> MonthlyReport { throw .notFound(what: "report") }

    func stored(among ids: [TransactionID]) -> Set<TransactionID> { [] }
    func matches(of rows: [ImportCandidate]) -> ImportMatches { ImportMatches() }

    func export(_ query: ExportQuery) async throws(BackendError) -> Page<TransactionView, TransactionCursor> {
        Page(Array(try note(.export(query)).transactions.values), next: nil)
    }

    func userProfile(_ userID: String, consistency: ReadConsistency) async throws(BackendError) -> UserProfileAnswer? {
        try note(.profile(userID, consistency))
        return userID == "nobody" ? nil : UserProfileAnswer(userID: userID, logIndex: 17)
    }

    func merchantProfile(
        _ merchant: String, consistency: ReadConsistency
    ) async throws(BackendError) -> MerchantProfileAnswer? {
        try note(.profile(merchant, consistency))
        return merchant == "nobody" ? nil : MerchantProfileAnswer(merchant: merchant, logIndex: 18)
    }

    func links(
        of kind: LinkGraph.Kind, _ id: String, consistency: ReadConsistency
    ) async throws(BackendError) -> LinkGraph {
        state.withLock { $0.lastConsistency = consistency }
        var start = LinkGraph.Node(kind: kind, id: id, distance: 0)
        start.payments = 9
        start.knownFrauds = 1
        return LinkGraph(
            nodes: [start, .init(kind: .address, id: "::1", distance: 1, sharedByMany: true)],
            links: [.init(from: 0, to: 1, payments: 7)], complete: false)
    }

    func counters(consistency: ReadConsistency) -> CounterList { CounterList(counters: []) }

    func dryRun(_ submitted: SubmittedTransaction) -> ScoredDecision {
        ScoredDecision(decision: .approve, score: 0, reasons: [])
    }

    func ids(ofReferences references: [String], consistency: ReadConsistency) -> [TransactionID?] {
        references.map { _ in nil }
    }

    func recentID(ofReference reference: String) -> TransactionID? { nil }

    func report(_ reports: [OutcomeReport], by author: Author) -> Committed<[ReportResult]> {
        Committed(reports.map { _ in .accepted }, index: 1)
    }

    func scan(_ query: TransactionQuery, _: PaymentSieve) -> (Page<TransactionView, TransactionCursor>, ScanProgress) {
        (state.withLock { $0.page }, ScanProgress(transactions: 0, reached: nil))
    }

    func totals(_ query: TransactionQuery) -> ActivityTotals {
        ActivityTotals(totals: [], scanned: ScanProgress(transactions: 0, reached: nil), nextCursor: nil)
    }

    func busiest(_ query: TransactionQuery) -> BusiestOrigins {
        BusiestOrigins(devices: [], addresses: [], scanned: ScanProgress(transactions: 0, reached: nil))
    }

    func activity(per step: Activity.Step, consistency: ReadConsistency) async throws(BackendError) -> ActivityAnswer {
        state.withLock { state in
            state.calls.append(.activity(step))
            state.lastConsistency = consistency
            return state.activity
        }
    }

    // MARK: Rules, lists and models

    func change(
        _ change: DetectionChange, if precondition: Precondition?, author: Author
    ) async throws(BackendError) -> ChangeReceipt {
        self.state.withLock { $0.preconditions.append(precondition) }
        let state = try note(.change(change), author)
        let model: String? =
            switch change {
            case .pushModel: "00112233445566aa"
            case .activateModel(let id), .shadowModel(let id?), .removeModel(let id): "\(id)"
            default: nil
            }
        return ChangeReceipt(version: 5, changed: state.changes, logIndex: 90, model: model)
    }

    func alertBudget(consistency: ReadConsistency) async throws(BackendError) -> AlertBudgetAnswer {
        state.withLock { $0.lastConsistency = consistency }
        return AlertBudgetAnswer(
            alertsPerThousand: 5, alertsPerDay: nil, changedBy: "ann", changedAt: "2025-11-22T13:45:00Z",
            lastDay: .init(payments: 1_000, chosen: 5, ruled: 1, blocked: 2, clear: 3, heldBack: 4), version: 8)
    }

    func rules(version: UInt64?, consistency: ReadConsistency) async throws(BackendError) -> RuleVersion {
        state.withLock { $0.lastConsistency = consistency }
        guard version ?? 4 == 4 else { throw .notFound(what: "rules version \(version!)") }
        return RuleVersion(
            version: 4, active: true, author: "ann", comment: "limits", createdAt: "2025-11-22T13:45:00.250000Z",
            logIndex: 70, restores: nil, rules: RuleProgram.standardText,
            hits: [
                .init(rule: "velocity", shadow: false, hits: 12), .init(rule: "night", shadow: true, hits: 3),
            ])
    }

    func rates(consistency: ReadConsistency) -> RateTable { RateTable(version: 0, rates: ["EUR": 1], overrides: [:]) }
    func findings(in program: RuleProgram) -> (warnings: [RuleWarning], removed: [String]) { ([], []) }
    func ownHits() -> [RuleVersion.Hits] { [.init(rule: "velocity", shadow: false, hits: 5)] }

    func ruleHistory(consistency: ReadConsistency) async throws(BackendError) -> RuleHistory {
        RuleHistory(versions: [try await rules(version: 4, consistency: consistency)])
    }

    static func backtest(_ state: BacktestStatus.State = .running) -> BacktestStatus {
        var status = BacktestStatus(id: "bt-1", startedAt: "2025-11-22T13:45:00Z")
        status.state = state
        return status
    }

    func startBacktest(_ request: BacktestRequest) async throws(BackendError) -> BacktestStatus {
        try note(.startBacktest(request))
        return Self.backtest()
    }

    func allBacktests() async -> BacktestList { BacktestList(backtests: [Self.backtest()]) }

    func backtest(_ id: String) async throws(BackendError) -> BacktestStatus {
        guard id == "bt-1" else { throw .notFound(what: "backtest \(id)") }
        return Self.backtest(.failed)
    }

    func backtestPayments(
        _ id: String, group: String, label: BacktestListing.Label?
    ) async throws(BackendError) -> BacktestListing {
        _ = try await backtest(id)
        return BacktestListing()
    }

    func cancelBacktest(_ id: String) async throws(BackendError) -> BacktestStatus {
        try note(.cancelBacktest(id))
        return Self.backtest(.cancelled)
    }

    static let list = ListSummary(
        name: "blocked_devices", kind: "device", description: "stolen", entries: 2, version: 3,
        changedAt: "2025-11-22T13:45:00Z", changedBy: "ann", logIndex: 60)

    func lists(
        containing value: String?, kind: ListKind?, consistency: ReadConsistency
    ) async throws(BackendError) -> [ListSummary] {
        state.withLock { $0.lastConsistency = consistency }
        guard value != nil || kind != nil else { return [Self.list] }
        try note(.lists(containing: value, kind))
        var list = Self.list
        list.entry = Self.entry
        return [list]
    }

    func blocks(_ query: BlockQuery, offset: Int, limit: Int, consistency: ReadConsistency) -> BlockPage {
        state.withLock { $0.lastConsistency = consistency }
        return BlockPage(blocks: [BlockView(id: "device-1f", kind: "device", Self.entry)], total: 1, nextOffset: nil)
    }

    static let entry = ListPage.Entry(
        value: "d-17", addedAt: "2025-11-22T13:45:00Z", addedBy: "ann", reason: "stolen", until: "2027-01-01T00:00:00Z")

    func list(
        _ name: String, offset: Int, limit: Int, consistency: ReadConsistency
    ) async throws(BackendError) -> ListPage {
        state.withLock { $0.lastConsistency = consistency }
        try note(.list(name, offset: offset, limit: limit))
        guard name == Self.list.name else { throw .notFound(what: "list \"\(name)\"") }
        return ListPage(
            list: Self.list, entries: [Self.entry], nextOffset: 1)
    }

    func models(consistency: ReadConsistency) async throws(BackendError) -> ModelCollection {
        state.withLock { $0.lastConsistency = consistency }
        return ModelCollection(
            models: state.withLock { $0.models },
            history: [
                .init(
                    model: "00112233445566aa", role: "active", previous: nil, rollback: false, author: "ann",
                    time: "2025-11-22T13:45:00Z", logIndex: 64)
            ])
    }

    func modelArtifact(_ id: ModelID, consistency: ReadConsistency) async throws(BackendError) -> [UInt8] {
        state.withLock { $0.lastConsistency = consistency }
        guard state.withLock({ $0.models.contains { $0.id == "\(id)" } }) else { throw .notFound(what: "model \(id)") }
        return [0, 255, 10, 13]
    }

    // MARK: The pipeline

    func pipeline() async throws(BackendError) -> PipelineStatus { state.withLock { $0.pipeline } }

    func pausePipeline(_ isPaused: Bool) throws(BackendError) { try note(.pause(isPaused)) }

    func replayDeadLetters(after position: EntryPosition, topic: String?, isDryRun: Bool, author: Author)
        async throws(BackendError) -> LetterReplayAnswer
    {
        _ = try note(.replayLetters(after: position, topic: topic, isDryRun: isDryRun), author)
        var answer = LetterReplayAnswer()
        answer.add([.init(firstPosition: "8.0"), .init(firstPosition: "8.1")])
        return answer
    }

    func resetStream(
        _ partition: StreamPartition, clusterID: String?, nextOffset: Int64, author: Author
    ) async throws(BackendError) -> StreamChangeReceipt {
        let state = try note(.reset(partition, clusterID: clusterID, nextOffset: nextOffset), author)
        return StreamChangeReceipt(
            topic: partition.topic, partition: partition.number, previous: state.previousPosition, changed: true,
            logIndex: 31)
    }

    func changeStream(_ change: StreamChange, onlyIfUnknown: Bool, author: Author) async throws(BackendError)
        -> StreamChangeReceipt
    {
        let state = try note(.changeStream(change), author)
        return StreamChangeReceipt(
            topic: change.partition.topic, partition: change.partition.number, previous: state.previousPosition,
            changed: true, logIndex: 32)
    }

    func deadLetters(
        after position: EntryPosition, limit: Int
    ) async throws(BackendError) -> Page<DeadLetterView, EntryPosition> {
        try note(.deadLetters(after: position, limit: limit)).deadLetters
    }

    // MARK: The cluster

    var health: NodeHealth { state.withLock { $0.health } }
    var nowMicroseconds: Int64 { Int64(time(nil)) * 1_000_000 }
    var isStopping: Bool { state.withLock { $0.isStopping } }

    var status: ClusterStatus {
        ClusterStatus(
            clusterID: "test", node: 1,
            identity: .init(number: 1, life: 0x1A2B, boot: 3, state: .member, reason: "the data directory was empty"),
            maintenance: true, leader: 2, term: 3, firstIndex: 1, lastIndex: 9, commitIndex: 8, foldedIndex: 8,
            appliedIndex: 7, flushedIndex: 6, logBytes: 4096, postgres: .init(state: .connected),
            membership: .init(voters: [1, 2], outgoing: [1, 2, 3], learners: [4], index: 5, committed: false),
            members: [
                .init(
                    id: 1, life: 0x1A2B, role: .voter, address: "127.0.0.1:7101", url: "https://127.0.0.1:8441",
                    reachable: true, matchIndex: 9, lag: 0),
                .init(id: 2, role: .leader, address: "127.0.0.1:7102", reachable: true),
                .init(
                    id: 4, role: .learner, address: "127.0.0.1:7104", reachable: true, matchIndex: 0, lag: 8,
                    state: .snapshot, snapshot: .init(sentBytes: 100, totalBytes: 4000)),
            ])
    }

    func backupStatus() async throws(BackendError) -> BackupStatus {
        let job = BackupStatus.Job(index: nil, microseconds: nil, failure: nil)
        return BackupStatus(target: "/mnt/backups", node: nil, log: job, full: job, test: job)
    }

    func requestBackup() async throws(BackendError) -> BackupReceipt { BackupReceipt(index: 7) }
    func resume(author: Author) async throws(BackendError) -> ResumeReceipt { ResumeReceipt(changed: true) }

    func perform(_ operation: ClusterOperation) async throws(BackendError) -> ClusterReceipt {
        let state = try note(.perform(operation))
        return switch operation {
        case .add, .remove, .replace:
            .membership(
                MembershipReceipt(index: 12, voters: [1, 2, 3], learners: [4], isFinal: state.isMembershipFinal))
        case .transfer(let number): .transfer(TransferReceipt(from: 1, to: number ?? 2, term: 8, pauseMs: 3.25))
        case .finishUpgrade: .upgrade(UpgradeReceipt(from: "0.1", to: "0.2", index: 7))
        case .snapshot:
            .snapshot(
                SnapshotReceipt(index: 90, appliedIndex: 95, bytes: 4096, path: "/data/snapshots/90", seconds: 0.5))
        case .maintenance(let isOn): .maintenance(MaintenanceReceipt(maintenance: isOn, leader: nil))
        case .repair: .repair(RepairStatus())
        }
    }

    func history(limit: Int) async throws(BackendError) -> ClusterHistory {
        try note(.history(limit: limit))
        return ClusterHistory(events: [
            HistoryEvent(
                microseconds: 1_763_819_100_250_000, kind: .leader, term: 8, index: nil, detail: "node 2 leads"),
            HistoryEvent(
                microseconds: 1_763_819_100_000_000, kind: .membership, term: 7, index: 12, detail: "node 4 was added"),
        ])
    }
}

extension MemoryBackend: SuggestionBackend {
    func suggestionStatus() -> SuggestionStatus { SuggestionStatus() }
    func startSuggestions(from: Int64?, to: Int64?) async throws(BackendError) -> SuggestionStatus { .init() }
    func cancelSuggestions() {}
}
