import Basics
import Ledger
import Logging
import Metrics
import Security
import Synchronization

/// Looks addresses up in the files of `ip_databases`, and reads a file again when it has changed.
final class IPDatabaseWatch: Sendable {
    static let maximumFiles = 4

    private let databases: Mutex<[IPDatabase]>
    /// The files before they were first read.
    private let firstWatches: [FileWatch]
    private let logger: Logger
    private let found = Counter(label: "redoubt_ip_lookups_total", dimensions: [("result", "found")])
    private let unknown = Counter(label: "redoubt_ip_lookups_total", dimensions: [("result", "unknown")])
    private let damaged = Counter(label: "redoubt_ip_lookups_total", dimensions: [("result", "damaged")])
    private let stale = Gauge(label: "redoubt_ip_databases_stale")
    private let hasReportedDamage = Atomic(false)

    /// Throws if a file can't be used.
    init(_ paths: [String], logger: Logger) throws(IPDatabase.Fault) {
        firstWatches = paths.map { FileWatch([$0]) }
        databases = Mutex(try paths.map(IPDatabase.init))
        self.logger = logger
        stale.record(0)
        for database in databases.withLock({ $0 }) { report(database) }
    }

    var isEmpty: Bool { firstWatches.isEmpty }

    /// A damaged file does not hold up a payment.
    func facts(about address: String) -> IPFacts {
        var facts = IPFacts()
        var isDamaged = false
        for database in databases.withLock({ $0 }) {
            do {
                facts.complete(with: try database.facts(about: address))
            } catch {
                isDamaged = true
                if !hasReportedDamage.exchange(true, ordering: .relaxed) { logger.error("\(error)") }
            }
        }
        (isDamaged ? damaged : facts == IPFacts() ? unknown : found).increment()
        return facts
    }

    func run() async {
        var watches = firstWatches
        var failing: Set<Int> = []
        while !isEmpty, await sleepUntilNext(FileWatch.interval) {
            for index in watches.indices where watches[index].hasChanged() {
                if reload(index) { failing.remove(index) } else { failing.insert(index) }
            }
            stale.record(failing.count)
        }
    }

    private func report(_ database: IPDatabase) {
        let names = database.fieldNames
        guard !names.isEmpty else {
            return logger.warning(
                "an IP database gives nothing: it has no country, provider, network number or flag in a known layout",
                metadata: ["file": "\(database.path)"])
        }
        logger.info(
            "read an IP database", metadata: ["file": "\(database.path)", "gives": "\(names.joined(separator: ","))"])
    }

    private func reload(_ index: Int) -> Bool {
        let path = databases.withLock { $0[index].path }
        do {
            let database = try IPDatabase(path: path)
            databases.withLock { $0[index] = database }
            hasReportedDamage.store(false, ordering: .relaxed)
            report(database)
            return true
        } catch {
            logger.warning("the last good IP database stays", metadata: ["error": "\(error)"])
            return false
        }
    }
}
