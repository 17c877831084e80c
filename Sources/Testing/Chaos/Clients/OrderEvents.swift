import Basics
import HTTPSClient
import Kafka

/// A shop's own topics, which the nodes read with mappings: orders as Debezium writes them, and their outcomes as
/// CloudEvents, half of them in Avro.
///
/// A third of the outcomes come seconds before their payment, so that some wait while a fault ends the leader. Another
/// third come long after it, often when another node leads.
struct OrderEvents {
    /// When an outcome was sent, as the `effect` of its call.
    enum Timing: String, CaseIterable {
        case early, prompt, late

        /// Between a payment and its outcome.
        fileprivate var microseconds: ClosedRange<Int64> {
            switch self {
            case .early: 500_000...8_000_000
            case .prompt: 0...200_000
            case .late: 10_000_000...30_000_000
            }
        }
    }

    private let topics: StreamTopics
    private let recorder: HistoryRecorder
    /// The second record of each order, with the recorder's time at which it is due.
    private var pending: [(due: Int64, message: StreamMessage)] = []

    init(_ topics: StreamTopics, _ recorder: HistoryRecorder) {
        self.topics = topics
        self.recorder = recorder
    }

    /// The schema with the id 1.
    static let resultSchema = """
        {"type": "record", "name": "Event", "fields": [{"name": "data", "type": {"type": "record", "name": "Result",
         "fields": [{"name": "order", "type": "string"}, {"name": "result", "type": "string"}]}}]}
        """

    /// Keys of the nodes' section `kafka`.
    static func settings(_ topics: StreamTopics, schemaPath: String) -> String {
        """
          decisions_topic: \(topics.decisions)
          schemas: { files: { 1: "\(schemaPath)" } }
          topics:
            - name: \(topics.orders)
              root: payload.after
              filter: { payload.op: c }
              mapping:
                columns: { transaction_id: id, reference: order, user_id: buyer.id, amount: cents, fields.card: buyer.card }
                constants: { merchant: web shop, location: "Berlin, DE" }
                currency: EUR
                minor_units: true
            - name: \(topics.results)
              holds: outcomes
              root: data
              mapping:
                columns: { reference: order, outcome: result }
                values: { outcome: { fine: authorised, bounced: declined } }

        """
    }

    /// The first record of a new order, and the second ones that are due.
    mutating func next(of user: String, using random: inout SeededRandom) -> [StreamMessage] {
        let now = recorder.now
        let due = pending.filter { $0.due <= now }.map(\.message)
        pending.removeAll { $0.due <= now }
        let id = ClientTransactionID.make(using: &random)
        // The filter drops a snapshot's row. If it were stored, no client would have made it.
        if random.oneIn(20) { return due + [payment(id, of: user, isSnapshot: true, using: &random)] }
        let timing = Timing.allCases.randomElement(using: &random)!
        let payment = payment(id, of: user, isSnapshot: false, using: &random)
        let outcome = outcome(id, timing, using: &random)
        pending.append((now + .random(in: timing.microseconds, using: &random), timing == .early ? payment : outcome))
        return due + [timing == .early ? outcome : payment]
    }

    /// For the end of a run: the payments whose outcomes are out.
    var awaitedPayments: [StreamMessage] { pending.map(\.message).filter { $0.kind == .stream } }

    private func payment(_ id: String, of user: String, isSnapshot: Bool, using random: inout SeededRandom)
        -> StreamMessage
    {
        let cents = random.oneIn(20) ? 950_000 : Int.random(in: 100..<10_000, using: &random)
        let row =
            #"{"id":"\#(id)","order":"web-\#(id)","cents":\#(cents),"buyer":{"id":"\#(user)","card":"card-\#(user)"}}"#
        let event = #"{"payload":{"op":"\#(isSnapshot ? "r" : "c")","before":null,"after":\#(row)}}"#
        return StreamMessage(
            operation: recorder.nextOperation(), kind: isSnapshot ? nil : .stream,
            record: KafkaRecord(topic: topics.orders, key: Array(user.utf8), value: Array(event.utf8)), id: id,
            user: user)
    }

    private func outcome(_ id: String, _ timing: Timing, using random: inout SeededRandom) -> StreamMessage {
        let isDeclined = random.oneIn(5)
        let result = isDeclined ? "bounced" : "fine"
        let json = Array(#"{"specversion":"1.0","data":{"order":"web-\#(id)","result":"\#(result)"}}"#.utf8)
        // Avro writes twice the length before a short string.
        let avro: [UInt8] =
            [0, 0, 0, 0, 1] + ["web-\(id)", result].flatMap { [UInt8(2 * $0.utf8.count)] + Array($0.utf8) }
        return StreamMessage(
            operation: recorder.nextOperation(), kind: .outcome,
            record: KafkaRecord(topic: topics.results, key: Array(id.utf8), value: random.oneIn(2) ? json : avro),
            id: id,
            outcome: isDeclined ? "declined" : "authorised", timing: timing)
    }
}
