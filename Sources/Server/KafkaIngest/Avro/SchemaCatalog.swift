package import Kafka
import PaymentTables
import Synchronization

/// The schemas of Avro records: those of the configuration's files, and those that a registry has given.
///
/// An id's schema never changes, so the registry is asked once for each. A registry that does not answer says nothing about
/// a record, so the record waits.
public final class SchemaCatalog: Sendable, Equatable {
    public enum Entry: Sendable {
        case avro(AvroSchema)
        /// The value is JSON behind the header.
        case json
        /// The records with this id become dead letters. The next batch asks again.
        case unreadable(RecordFault)

        public static func unread(format: String, id: SchemaName) -> Entry {
            .unreadable(
                RecordFault(
                    .binaryFormat, "schema \(id) has the type \(format), which is not read: \(RecordFraming.copyAdvice)"
                ))
        }
    }

    /// Throws if the registry gives no answer about the id.
    public typealias Registry = @Sendable (SchemaName) async throws -> Entry

    package struct Unavailable: Error, CustomStringConvertible {
        package let description: String
    }

    enum Availability {
        case ready(RecordConverter)
        case loading
        case unavailable(String)
    }

    private struct State {
        var entries: [SchemaName: Entry] = [:]
        var failures: [SchemaName: (reason: String, at: ContinuousClock.Instant)] = [:]
        var loading: Set<SchemaName> = []
    }

    private static let keptSchemas = 1_000
    private static let requestsAtOnce = 8
    private static let retryPause = Duration.seconds(1)

    private let registry: Registry?
    private let byID: [Int: AvroSchema]
    private let byTopic: [String: AvroSchema]
    private let topicsWithReadKeys: Set<String>
    private let topicsWithReadTypes: Set<String>
    private let state = Mutex(State())

    /// - Parameter byTopic: for topics whose values have no header.
    public init(
        registry: Registry? = nil, byID: [Int: AvroSchema] = [:], byTopic: [String: AvroSchema] = [:],
        sources: [TopicSource] = []
    ) {
        self.registry = registry
        self.byID = byID
        self.byTopic = byTopic
        topicsWithReadKeys = Set(sources.filter(\.readsKey).map(\.name))
        topicsWithReadTypes = Set(sources.filter(\.readsType).map(\.name))
    }

    public static func == (left: SchemaCatalog, right: SchemaCatalog) -> Bool {
        (left.registry == nil) == (right.registry == nil) && Set(left.byID.keys) == Set(right.byID.keys)
            && Set(left.byTopic.keys) == Set(right.byTopic.keys)
    }

    /// Never waits. It begins to ask for what is missing.
    func converter(for records: [KafkaReceivedRecord], of topic: String) -> Availability {
        var converter = RecordConverter(
            topic: topic, topicSchema: byTopic[topic], readsKeys: topicsWithReadKeys.contains(topic),
            readsTypes: topicsWithReadTypes.contains(topic))
        guard registry != nil || !byID.isEmpty else { return .ready(converter) }
        var ids: Set<SchemaName> = []
        for record in records { ids.formUnion(converter.schemaNames(of: record)) }
        for name in ids {
            if case .number(let number) = name.id { converter.schemas[name] = byID[number].map(Entry.avro) }
        }
        // No registry counts from 0. That is the beginning of a longer number, such as Apicurio's id.
        ids = ids.filter { converter.schemas[$0] == nil && $0.id != .number(0) }
        guard let registry, !ids.isEmpty else { return .ready(converter) }
        return state.withLock { state in
            let missing = ids.filter { state.entries[$0] == nil }.sorted { $0.description < $1.description }
            guard missing.isEmpty else {
                for id in missing { beginLoading(id, from: registry, &state) }
                return missing.lazy.compactMap { [state] in state.failures[$0] }.first.map { .unavailable($0.reason) }
                    ?? .loading
            }
            for id in ids {
                converter.schemas[id] = state.entries[id]
                if case .unreadable = state.entries[id] { state.entries[id] = nil }
            }
            if state.entries.count > Self.keptSchemas {
                // Another batch still waits for the denied ids that are left.
                state.entries = state.entries.filter { if case .unreadable = $0.value { true } else { false } }
            }
            return .ready(converter)
        }
    }

    /// Waits for the registry.
    package func loadConverter(for records: [KafkaReceivedRecord], of topic: String) async throws(Unavailable)
        -> RecordConverter
    {
        state.withLock { state in state.failures = state.failures.filter { .now - $0.value.at < Self.retryPause } }
        repeat {
            switch converter(for: records, of: topic) {
            case .ready(let converter): return converter
            case .unavailable(let reason): throw Unavailable(description: reason)
            case .loading: break
            }
        } while (try? await Task.sleep(for: .milliseconds(5))) != nil
        throw Unavailable(description: "the wait for the schema registry was cancelled")
    }

    private func beginLoading(_ id: SchemaName, from registry: @escaping Registry, _ state: inout State) {
        let isDue = state.failures[id].map { .now - $0.at >= Self.retryPause } ?? true
        guard isDue, state.loading.count < Self.requestsAtOnce, state.loading.insert(id).inserted else { return }
        Task {
            let answer: Result<Entry, any Error>
            do { answer = .success(try await registry(id)) } catch { answer = .failure(error) }
            self.state.withLock { state in
                state.loading.remove(id)
                switch answer {
                case .success(let entry): (state.entries[id], state.failures[id]) = (entry, nil)
                case .failure(let error):
                    state.failures[id] = ("the registry does not give schema \(id): \(error)", .now)
                }
            }
        }
    }
}

extension TopicSource {
    fileprivate var readsKey: Bool { (Array(filter.keys) + (mapping?.keys ?? [])).contains(where: RecordPlace.isInKey) }
    fileprivate var readsType: Bool { filter.keys.contains { $0.hasSuffix(AvroJSON.typeKey) } }
}
