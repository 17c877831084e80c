import Detection
import Ledger
import LedgerStore
import Node
import Security
import Training

/// The payments and labels in a node's PostgreSQL, in the order of the log.
struct StoredHistory: HistorySource {
    /// The rules and lists that are active at the end.
    let rules: RuleProgram
    let lists: ValueLists
    let users: Int
    let merchants: Int
    private let history: LedgerHistory
    let registry: DetectionRegistry
    private var place = LedgerHistory.Place()
    private var opener: HistoryOpener
    private var items: ArraySlice<LedgerHistoryItem> = []
    private var numbers: [TransactionID: Int] = [:]
    private var eventsRead = 0

    /// - Parameter configurationPath: the node's configuration names its PostgreSQL and the key that decrypts the payments.
    init(configurationPath: String) throws {
        let configuration = try NodeConfiguration.load(path: configurationPath)
        let sealer = Sealer(try KeyRing.load(path: configuration.sealingKeyPath))
        history = try LedgerHistory(connectionString: configuration.postgres)
        registry = try history.registry()
        rules = registry.program
        opener = HistoryOpener(sealer: sealer, readsTexts: rules.readsTexts)
        lists = registry.valueLists
        users = configuration.limits.usersRemembered
        merchants = configuration.limits.merchantsRemembered
    }

    /// Of all kinds. A payment's number is its place among them.
    var events: Int { history.transactions }

    func fraudLabels(upTo limit: Int) throws -> Int { try history.fraudLabels(upTo: limit) }

    /// The models in use at the end, and the newest one if a learner has made it and it is not in use.
    func models() throws -> (active: DetectionModel?, shadow: DetectionModel?, rejected: DetectionModel?) {
        func model(_ id: ModelID?) throws -> DetectionModel? {
            try id.flatMap { registry.model($0) }.map { try DetectionModel(decoding: $0.artifact) }
        }
        let (active, shadow, newest) = (registry.activeModel, registry.shadowModel, registry.models.last?.id)
        let unused = try model(newest == active || newest == shadow ? nil : newest)
        return (try model(active), try model(shadow), unused.flatMap { Learner.made($0) ? $0 : nil })
    }

    var fraction: Double? { history.transactions > 0 ? Double(eventsRead) / Double(history.transactions) : 1 }

    mutating func next() throws(TrainingError) -> Training.HistoryItem? {
        do {
            while true {
                while let item = items.popFirst() {
                    if let known = try training(item) { return known }
                }
                guard let next = try history.next(&place) else { return nil }
                items = next[...]
            }
        } catch {
            throw TrainingError("the history in PostgreSQL: \(error)")
        }
    }

    /// Nil for an item that training does not use.
    private mutating func training(_ item: LedgerHistoryItem) throws -> Training.HistoryItem? {
        switch item {
        case .transaction(let transaction):
            let event = try opener.event(of: transaction)
            let number = eventsRead
            eventsRead += 1
            guard event.kind == .payment else { return .other(event, transaction.ruling) }
            numbers[transaction.id] = number
            return .payment(event, number: number, ruling: transaction.ruling)
        case .label(let label):
            return .label(try opener.event(of: label), number: numbers[label.id] ?? -1)
        case .outcome(let new, _):
            return .outcome(try opener.event(of: new), number: numbers[new.report.id])
        case .change, .fill: return nil
        }
    }
}
