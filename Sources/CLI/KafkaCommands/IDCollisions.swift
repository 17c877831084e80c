import KafkaIngest
import Ledger
import PaymentTables

/// Finds where the previewed records of a topic may have the references of other payments.
struct IDCollisions {
    /// Longer ids are taken to be random.
    private static let uniqueLength = 16

    private let all: [TopicSource]
    private var customers: [String: String] = [:]
    private var found: Set<String> = []

    /// - Parameter all: the entries of all topics.
    init(among all: [TopicSource]) { self.all = all }

    mutating func add(_ payment: Transaction, of source: TopicSource) {
        guard let reference = payment[.reference] else { return }
        if let earlier = customers.updateValue(payment.userID, forKey: reference), earlier != payment.userID {
            found.insert(
                "payments of different customers have the same reference; if they come from two tables, give each an "
                    + "entry with a reference_prefix")
        }
        guard reference.count - source.referencePrefix.count < Self.uniqueLength else { return }
        // Entries of one topic with one mapping read the same table.
        for other in all
        where other.holds == .payments && other.referencePrefix == source.referencePrefix
            && (other.name != source.name || other.mapping != source.mapping)
        {
            found.insert(
                "these payments have short ids, which other payments in \(other.name) may have too; if the two count on "
                    + "their own, give one of them a reference_prefix, and the same one to its outcomes and labels")
        }
    }

    /// - Parameter sources: the entries of the previewed topic.
    func warnings(about sources: [TopicSource]) -> [String] { found.union(sources.compactMap(strayPrefix)).sorted() }

    private func strayPrefix(of source: TopicSource) -> String? {
        let payments = all.filter { $0.holds == .payments }
        let ofTopic = payments.filter { $0.name == source.name }
        let prefixes = (ofTopic.isEmpty ? payments : ofTopic).map(\.referencePrefix)
        guard source.holds != .payments, !prefixes.isEmpty, !prefixes.contains(source.referencePrefix) else {
            return nil
        }
        return
            "the entry for \(source.holds.rawValue) has another reference_prefix than the payments, so it may name others"
    }
}
