import API
import Basics
import Foundation
public import Kafka
import Logging
import Synchronization

/// Assignment, opening, seeking and stopping of partitions.
extension StreamWorker {
    private static let firstPauseMilliseconds = 50
    private static let pauseLimitMilliseconds = 1_000

    // MARK: Opening

    /// The partitions are held while the worker looks up where to start, so the group does not have to wait.
    func assigned(_ partitions: [KafkaPartition]) {
        let generations = state.withLock { state in
            var generations: [KafkaPartition: UInt64] = [:]
            // Those of other shards stay held.
            for partition in partitions where Int(partition.number) % configuration.shards == configuration.shard {
                generations[partition] = state.makeLane(partition)
            }
            return generations
        }
        Task { await open(generations) }
    }

    func wentAway(_ partitions: [KafkaPartition]) {
        change { state in
            for partition in partitions { state.lanes[partition] = nil }
        }
    }

    /// Looks up where to start each partition. Retries until it succeeds or the partition is revoked.
    func open(_ generations: [KafkaPartition: UInt64]) async {
        var left = generations
        var pause = Self.firstPauseMilliseconds
        var unknownSince: [KafkaPartition: ContinuousClock.Instant] = [:]
        while true {
            left = state.withLock { state in
                state.isStopped ? [:] : left.filter { state.lanes[$0.key]?.generation == $0.value }
            }
            if left.isEmpty { return }
            do {
                do { try await storeStart() } catch { note("\(error)") }
                let offsets = try await sink.nextOffsets()
                let clusterID = try await clusterID()
                let found = try await lookUp.watermarks(
                    of: left.keys.map(\.number), in: configuration.topic, timeoutMilliseconds: Self.lookUpMilliseconds)
                for (partition, generation) in left.sorted(by: { $0.key < $1.key }) {
                    var stored = offsets[partition]
                    state.withLock { $0.noteAnswer(to: partition, stored) }
                    switch found[partition.number]! {
                    case .success(let watermarks):
                        if stored == nil, configuration.start == .latest {
                            guard hasStart else { continue }
                            stored = try await storeStart(
                                of: partition, LedgerOffset(clusterID: clusterID, next: watermarks.low))
                        }
                        begin(partition, generation, stored: stored, clusterID, watermarks)
                    case .failure(let error):
                        let kind = StreamAlarm.Kind(error.kind)
                        unknownSince[partition] = kind == .topicMissing ? unknownSince[partition] ?? .now : nil
                        guard kind == .notAuthorized || isMissing(since: unknownSince[partition]) else {
                            note("\(error)")
                            continue
                        }
                        raise(kind, error.message, partition, generation, at: stored)
                    }
                    left[partition] = nil
                }
                if left.isEmpty { return note(nil) }
            } catch let error as KafkaError where error.kind == .notAuthorized {
                for (partition, generation) in left {
                    raise(.notAuthorized, error.message, partition, generation, at: nil)
                }
                return
            } catch {
                note("\(error)")
            }
            try? await Task.sleep(for: .milliseconds(pause))
            pause = min(pause * 2, Self.pauseLimitMilliseconds)
        }
    }

    private func begin(
        _ partition: KafkaPartition, _ generation: UInt64, stored: LedgerOffset?, _ clusterID: String,
        _ watermarks: KafkaWatermarks
    ) {
        let unanswered = state.withLock { $0.alarms[partition].flatMap { $0.isAnswered(by: stored) ? nil : $0.alarm } }
        if let unanswered { return raise(unanswered, partition, generation, at: stored) }
        let opening = PartitionOpening(
            of: partition, stored: stored, clusterID: clusterID, watermarks: watermarks)
        switch opening {
        case .alarm(let kind, let message):
            raise(kind, message, partition, generation, at: stored)
        case .begin(let offset, let isKnown):
            change { state in
                guard let lane = state.lanes[partition], lane.generation == generation else { return }
                state.alarms[partition] = nil
                state.lanes[partition]!.isKnown = isKnown
                state.lanes[partition]!.phase = .reading(
                    PartitionWindow(startingAt: offset, flightLimit: configuration.batchesUnderWay))
                state.pendingActions.append(
                    .init(partition: partition, generation: generation, action: .seek(offset)))
            }
        }
    }

    // MARK: Moving

    func seek(_ partition: KafkaPartition, _ generation: UInt64, to offset: Int64) async {
        func isWanted() -> Bool {
            state.withLock { state in
                let lane = state.lanes[partition]
                return lane?.generation == generation && lane?.window?.phase == .seeking(offset)
            }
        }
        while isWanted(), let consumer = state.withLock({ $0.consumer }) {
            guard let offsets = try? await sink.nextOffsets() else {
                try? await Task.sleep(for: .milliseconds(Self.firstPauseMilliseconds))
                continue
            }
            let lastRecord = offsets[partition].flatMap { $0.next == offset ? $0.lastRecord : nil }
            guard isWanted() else { return }
            do throws(KafkaError) {
                try await consumer.seek(partition, to: offset, after: lastRecord)
                // It may be paused because it had stopped.
                consumer.resume(partition)
                change { state in
                    state.counters.seeks += 1
                    state.changeWindow(of: partition, generation) { window in
                        window.sought(offset)
                        return []
                    }
                }
                return
            } catch {
                switch error.kind {
                case .overloaded: try? await Task.sleep(for: .milliseconds(Self.firstPauseMilliseconds))
                // The partition is being revoked, or the consumer has reported that it stopped.
                default: return
                }
            }
        }
    }

    // MARK: Stopping

    func stopped(_ partition: KafkaPartition, _ error: KafkaError) {
        guard let generation = state.withLock({ $0.lanes[partition]?.generation }) else { return }
        let kind = StreamAlarm.Kind(error.kind)
        guard kind == .topicMissing else { return raise(kind, error.message, partition, generation, at: nil) }
        // One broker's word is no alarm. Opening asks again.
        var next = generation
        change { next = $0.makeLane(partition) }
        Task { [next] in
            while !state.withLock({ $0.isStopped }) {
                let offsets = try? await sink.nextOffsets()
                if let offsets { doubt(offsets.filter { $0.key == partition }) }
                try? await Task.sleep(for: .milliseconds(Self.pauseLimitMilliseconds))
                if offsets != nil { return await open([partition: next]) }
            }
        }
    }

    func raise(
        _ kind: StreamAlarm.Kind, _ message: String, _ partition: KafkaPartition, _ generation: UInt64,
        at stored: LedgerOffset?
    ) {
        raise(StreamAlarm(kind, message, sinceMicroseconds: wallClockMicroseconds()), partition, generation, at: stored)
    }

    private func raise(
        _ alarm: StreamAlarm, _ partition: KafkaPartition, _ generation: UInt64, at stored: LedgerOffset?
    ) {
        var isNew: Bool?
        change { isNew = $0.stop(partition, generation, alarm, at: stored) }
        guard let isNew else { return }
        state.withLock { $0.consumer }?.pause(partition)
        logger.log(
            level: isNew ? .error : .info, "a partition stopped",
            metadata: ["partition": "\(partition)", "alarm": "\(alarm)"])
    }

    private func note(_ trouble: String?) { state.withLock { $0.trouble = trouble } }

    // MARK: Looking again

    /// An operator has dealt with the alarm: the partition opens again soon, at the ledger's offset.
    public func dismissAlarm(of partition: KafkaPartition) {
        state.withLock { $0.alarms[partition] = nil }
    }

    /// Opens stopped partitions again once the cause is gone, or an operator has answered an alarm that requires it.
    func recheck() async {
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(configuration.recheckMilliseconds))
            let stopped = state.withLock {
                $0.missingTopic == nil ? $0.lanes.filter(\.value.isStopped).mapValues(\.generation) : [:]
            }
            guard !stopped.isEmpty, let offsets = try? await sink.nextOffsets() else { continue }
            let again = state.withLock { state in
                var again: [KafkaPartition: UInt64] = [:]
                for (partition, generation) in stopped where state.lanes[partition]?.generation == generation {
                    guard state.alarms[partition]?.isAnswered(by: offsets[partition]) ?? true else { continue }
                    again[partition] = state.makeLane(partition)
                }
                return again
            }
            if !again.isEmpty { Task { await open(again) } }
        }
    }
}

/// Passes the consumer's events to the worker, without keeping it alive.
final class ConsumerEvents: KafkaConsumerDelegate {
    private weak let worker: StreamWorker?

    init(_ worker: StreamWorker) { self.worker = worker }

    func startingPoints(of partitions: [KafkaPartition]) -> [KafkaPartition: KafkaStartingPoint] {
        worker?.assigned(partitions)
        return [:]
    }

    func partitionsWentAway(_ partitions: [KafkaPartition], _ how: KafkaRevocation) { worker?.wentAway(partitions) }

    func partitionStopped(_ partition: KafkaPartition, _ error: KafkaError) { worker?.stopped(partition, error) }

    /// `nextBatch` throws the same error to the reading task.
    func consumerFailed(_ error: KafkaError) {}
}
