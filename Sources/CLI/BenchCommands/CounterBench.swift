import Basics
import ClientCommands
import Coordinator
import Detection
import Ledger
import NIOCore
import Security

/// Measures one counter with few and with many keys.
struct CounterBench {
    /// Events of a pass.
    private static let events = 20_000

    /// The larger number; the other is a tenth.
    let keys: Int
    private let blindIndex = BlindIndex(key: SealingKey(bytes: [UInt8](repeating: 1, count: SealingKey.byteCount)))

    /// As a node has them once it has opened the user's payment with `SampleFields`.
    func texts(ofUser user: Int) throws -> PaymentTexts? {
        var line = ByteBuffer(string: "{\"kind\":\"login\"}\n")
        SampleFields.add(ofUser: user, to: &line)
        return try event(TransactionParser().parse(Array(line.readableBytesView), nowMicroseconds: 0).transaction).texts
    }

    private func event(_ transaction: Transaction) throws -> PaymentEvent {
        try TransactionBody.encode(transaction, blindIndex).withUnsafeBytes {
            try TransactionBody.decodeEvent($0, texts: blindIndex)
        }
    }

    private func event(card: Int) throws -> PaymentEvent {
        var transaction = Transaction(amount: .noMoney, occurredAtMicroseconds: 1_700_000_000_000_000)
        (transaction.userID, transaction.fields) = ("ada", OwnFields([OwnFields.Field("card", "fp_\(card)")]))
        return try event(transaction)
    }

    /// All counters stay until the end, because the process does not grow while it uses freed memory.
    func run() throws -> [CounterBenchResult] {
        var all: [(profiles: Profiles, keys: Int, seconds: Double)] = []
        var bytes: [Int] = []
        for measure in ["", "distinct: user,"] {
            let text = "fields: {card: id}\ncounters: {c: {by: fields.card, \(measure) within: 1d}}\nrules: []"
            for count in [keys, keys / 10] {
                var profiles = Profiles()
                let before = ProfileMemoryBench.residentBytes()
                profiles.counters.adopt(try RuleProgram(yaml: text))
                for card in 0..<count { profiles.count(try event(card: card), .approve) }
                bytes.append(max(0, ProfileMemoryBench.residentBytes() - before))
                all.append((profiles, count, .infinity))
            }
        }
        // In turns. The best pass counts.
        var random = SeededRandom(seed: 1)
        let length = min(Self.events, keys)
        for place in repeatElement(all.indices, count: 5).joined() {
            let events = try (0..<length).map { _ in try event(card: random.next(below: all[place].keys)) }
            let start = BenchClock.processor()
            for event in events { _ = all[place].profiles.count(undecided: event) }
            all[place].seconds = min(all[place].seconds, BenchClock.processor() - start)
        }
        let times = all.map { ($0.seconds * 1e6 / Double(length)).rounded(places: 3) }
        return [("count", 0), ("distinct", 2)].map {
            CounterBenchResult(measure: $0, keys: keys, bytes: bytes[$1], us: times[$1], usWithATenth: times[$1 + 1])
        }
    }
}

struct CounterBenchResult: Encodable {
    let measure: String
    let keys, bytes: Int
    /// Processor time for an event, with all keys and with a tenth of them.
    let us, usWithATenth: Double

    var text: String {
        "  a counter         \(measure) of \(keys) keys: \(bytes / 1_000_000) MB, \(us) µs an event; "
            + "\(usWithATenth) µs with a tenth of the keys"
    }
}
