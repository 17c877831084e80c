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
    private let registry: DetectionRegistry
    private var place = LedgerHistory.Place()
    private var opener: HistoryOpener
    private var items: ArraySlice<LedgerHistoryItem> = []
    private var numbers: [TransactionID: Int] = [:]

    /// - Parameter configurationPath: the node's configuration names its PostgreSQL and the key that decrypts the payments.
    init(configurationPath: String) throws {
        let configuration = try NodeConfiguration.load(path: configurationPath)
        opener = HistoryOpener(sealer: Sealer(try KeyRing.load(path: configuration.sealingKeyPath)))
        history = try LedgerHistory(connectionString: configuration.postgres)
        registry = try history.registry()
        rules = try registry.activeRulesText.map { text throws(RuleError) in try RuleProgram(yaml: text) } ?? .standard
        lists = registry.valueLists
        users = configuration.limits.usersRemembered
        merchants = configuration.limits.merchantsRemembered
    }

    var payments: Int { history.transactions }

    func fraudLabels(upTo limit: Int) throws -> Int { try history.fraudLabels(upTo: limit) }

    /// The models in use at the end.
    func models() throws -> (active: DetectionModel?, shadow: DetectionModel?) {
        func model(_ id: ModelID?) throws -> DetectionModel? {
            try id.flatMap { registry.model($0) }.map { try DetectionModel(decoding: $0.artifact) }
        }
        return (try model(registry.activeModel), try model(registry.shadowModel))
    }

    var fraction: Double? { history.transactions > 0 ? Double(numbers.count) / Double(history.transactions) : 1 }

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
            guard event.kind == .payment else { return nil }
            let number = numbers.count
            numbers[transaction.id] = number
            return .payment(event, number: number)
        case .label(let label):
            guard let number = numbers[label.id] else { return nil }
            return .label(try opener.event(of: label), number: number)
        case .change, .outcome, .fill: return nil
        }
    }
}
