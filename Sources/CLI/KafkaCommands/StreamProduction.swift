package import ClientCommands
package import Kafka
import Synchronization

/// Puts random payments on a topic, as fast as the brokers, the rate and the window allow.
package final class StreamProduction: Sendable {
    package struct Limits: Sendable {
        package var records: Int
        package var seconds: Double
        /// Nil: as fast as the brokers accept them.
        package var recordsPerSecond: Double?
        /// How many sent records the ledger may lack, and their count; nil: any number.
        package var window: (records: Int, backlog: StreamBacklog)?

        package init(
            records: Int = .max, seconds: Double = .infinity, recordsPerSecond: Double? = nil,
            window: (records: Int, backlog: StreamBacklog)? = nil
        ) {
            self.records = records
            self.seconds = seconds
            self.recordsPerSecond = recordsPerSecond
            self.window = window
        }
    }

    private struct State {
        var result: ProductionResult
        /// Lines for `write`.
        var acknowledgements: [String] = []
        var hasEnded = false
    }

    static let recordMarks = KafkaProducerConfiguration.WaterMarks(high: 20_000, low: 10_000)
    private static let byteMarks = KafkaProducerConfiguration.WaterMarks(high: 32 << 20, low: 16 << 20)
    private static let batchRecords = 500
    /// No record is longer.
    private static let recordBytes = 1_000
    /// How long the ledger's offsets may be unknown. Elections and restarts take less.
    private static let patience = Duration.seconds(120)
    private static let flushMilliseconds = 120_000

    private let connection: KafkaConnection
    private let shape: StreamSamples.Shape
    private let limits: Limits
    private let keepsAcknowledgements: Bool
    private let state: Mutex<State>

    /// - Parameter keepsAcknowledgements: `perform` writes a line for each.
    package init(
        _ connection: KafkaConnection, _ shape: StreamSamples.Shape, _ limits: Limits, keepsAcknowledgements: Bool
    ) {
        self.connection = connection
        self.shape = shape
        self.limits = limits
        self.keepsAcknowledgements = keepsAcknowledgements
        state = Mutex(State(result: ProductionResult(seed: shape.seed)))
    }

    /// Sends no more. `perform` still waits for what was sent.
    package func end() { state.withLock { $0.hasEnded = true } }

    /// Returns when every record is acknowledged or has failed.
    ///
    /// - Parameter write: gets the number, partition, offset and content of each acknowledged record as a line.
    package func perform(
        progress: inout ProgressLine, write: (String) throws -> Void
    ) async throws -> ProductionResult {
        let producer = try KafkaProducer(
            KafkaProducerConfiguration(
                connection: connection, lingerMilliseconds: 5, recordMarks: Self.recordMarks,
                byteMarks: Self.byteMarks),
            logger: KafkaOptions.logger)
        let began = ContinuousClock.now
        do {
            try await produce(with: producer, since: began, progress: &progress, write)
        } catch {
            state.withLock { $0.result.note("\(error)") }
        }
        await producer.close(flushMilliseconds: Self.flushMilliseconds)
        progress.finish()
        try writeAcknowledgements(write)
        return state.withLock { state in
            state.result.seconds = (ContinuousClock.now - began).seconds.rounded(places: 3)
            return state.result
        }
    }

    private func produce(
        with producer: KafkaProducer, since began: ContinuousClock.Instant, progress: inout ProgressLine,
        _ write: (String) throws -> Void
    ) async throws {
        var samples = StreamSamples(shape)
        var sent = 0
        var room = limits.window == nil ? Int.max : 0
        while sent < limits.records, !state.withLock({ $0.hasEnded }) {
            let elapsed = (ContinuousClock.now - began).seconds
            guard elapsed < limits.seconds else { break }
            try writeAcknowledgements(write)
            progress.show(
                fraction: fraction(sent, elapsed),
                "\(sent) records sent, \(Int(Double(sent) / max(elapsed, 0.001)))/s")
            var count = min(Self.batchRecords, limits.records - sent)
            if let rate = limits.recordsPerSecond {
                count = min(count, Int(elapsed * rate) - sent)
            }
            if room == 0, count > 0, let window = limits.window {
                room = try await self.room(in: window.records, window.backlog, producer)
            }
            count = min(count, room)
            guard count > 0, Self.hasRoom(producer, for: count) else {
                try await Task.sleep(for: .milliseconds(5))
                continue
            }
            send(count, of: &samples, with: producer)
            sent += count
            if room != .max { room -= count }
        }
    }

    /// The producer accepts what it has room for, because nothing else sends.
    private static func hasRoom(_ producer: KafkaProducer, for count: Int) -> Bool {
        let load = producer.load
        return !load.isShedding && load.records + count <= recordMarks.high
            && load.bytes + count * recordBytes <= byteMarks.high
    }

    private func send(_ count: Int, of samples: inout StreamSamples, with producer: KafkaProducer) {
        let first = samples.number
        var records: [KafkaRecord] = []
        var contents: [StreamSamples.Content] = []
        records.reserveCapacity(count)
        contents.reserveCapacity(count)
        for _ in 0..<count {
            let (record, content) = samples.next()
            records.append(record)
            contents.append(content)
        }
        producer.send(records) { [self, contents] outcome in note(outcome, first, contents) }
    }

    private func note(
        _ outcome: Result<[Result<KafkaDelivery, KafkaError>], KafkaError>, _ first: Int,
        _ contents: [StreamSamples.Content]
    ) {
        state.withLock { state in
            state.result.records += contents.count
            let results: [Result<KafkaDelivery, KafkaError>]
            switch outcome {
            case .success(let all): results = all
            case .failure(let error): results = contents.map { _ in .failure(error) }
            }
            for (index, result) in results.enumerated() {
                switch result {
                case .success(let delivery):
                    state.result.acknowledged += 1
                    if delivery.mayBeDoubled { state.result.mayBeDoubled += 1 }
                    let content: String
                    switch contents[index] {
                    case .payment(let id): content = id ?? "payment"
                    case .poison:
                        content = "poison"
                        state.result.poison += 1
                    }
                    guard keepsAcknowledgements else { continue }
                    let offset = delivery.offset.map(String.init) ?? "-"
                    state.acknowledgements.append(
                        "\(first + index) \(delivery.partition.number) \(offset) \(content)")
                case .failure(let error):
                    state.result.failed += 1
                    state.result.note("\(error)")
                }
            }
        }
    }

    /// How many more records may be sent; zero if it is better to wait.
    private func room(in window: Int, _ backlog: StreamBacklog, _ producer: KafkaProducer) async throws -> Int {
        let deadline = ContinuousClock.now + Self.patience
        while true {
            // In this order a record that is acknowledged meanwhile counts twice, and none is missed.
            let sending = producer.load.records
            do {
                let room = max(0, window - sending - (try await backlog.records()))
                // Each answer costs requests, so it must allow more than a few records.
                if room >= min(window, window / 20 + 1) { return room }
                try await Task.sleep(for: .milliseconds(50))
                return 0
            } catch {
                guard ContinuousClock.now < deadline, !state.withLock({ $0.hasEnded }) else { throw error }
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    private func writeAcknowledgements(_ write: (String) throws -> Void) throws {
        let acknowledgements = state.withLock { state in
            defer { state.acknowledgements.removeAll(keepingCapacity: true) }
            return state.acknowledgements
        }
        for line in acknowledgements { try write(line) }
    }

    private func fraction(_ sent: Int, _ elapsed: Double) -> Double? {
        if limits.seconds.isFinite { return elapsed / limits.seconds }
        return limits.records == .max ? nil : Double(sent) / Double(limits.records)
    }
}

package struct ProductionResult: CommandResult, Sendable {
    /// Given to the brokers.
    package fileprivate(set) var records = 0
    package fileprivate(set) var acknowledged = 0
    package fileprivate(set) var failed = 0
    /// Acknowledged records that are not payments.
    package fileprivate(set) var poison = 0
    /// Sent again after the client failed, and perhaps stored twice.
    package fileprivate(set) var mayBeDoubled = 0
    package fileprivate(set) var seconds = 0.0
    package let seed: UInt64
    package private(set) var firstError: String?

    fileprivate init(seed: UInt64) { self.seed = seed }

    fileprivate mutating func note(_ error: String) { firstError = firstError ?? error }

    package var isFailure: Bool { failed > 0 || firstError != nil }

    package var text: String {
        var lines = [
            "\(acknowledged) of \(records) records acknowledged in \(seconds) s, \(failed) failed; "
                + "\(poison) are no payments; seed \(seed)"
        ]
        if mayBeDoubled > 0 { lines.append("\(mayBeDoubled) may be in the topic twice") }
        if let firstError { lines.append("first error: \(firstError)") }
        return lines.joined(separator: "\n")
    }
}
