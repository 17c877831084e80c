public import Basics

/// A name and a value that travel with a record. Names may repeat.
public struct KafkaHeader: Equatable, Sendable {
    public var name: String
    public var value: [UInt8]?

    public init(name: String, value: [UInt8]?) {
        self.name = name
        self.value = value
    }
}

/// A record to send.
public struct KafkaRecord: Equatable, Sendable {
    public var topic: String
    /// Nil: the key decides, or chance if there is no key.
    public var partition: Int32?
    public var key: [UInt8]?
    /// Nil is a tombstone: in a compacted topic it deletes the key.
    public var value: [UInt8]?
    public var headers: [KafkaHeader]
    /// Since 1970; nil: the time at which the producer accepts the record.
    public var timestampMilliseconds: Int64?

    public init(
        topic: String, partition: Int32? = nil, key: [UInt8]? = nil, value: [UInt8]?, headers: [KafkaHeader] = [],
        timestampMilliseconds: Int64? = nil
    ) {
        self.topic = topic
        self.partition = partition
        self.key = key
        self.value = value
        self.headers = headers
        self.timestampMilliseconds = timestampMilliseconds
    }

    /// Bytes of key, value and headers. The water marks count them.
    public var byteCount: Int { recordBytes(key, value, headers) }
}

/// The place of an acknowledged record.
public struct KafkaDelivery: Equatable, Sendable {
    public var partition: KafkaPartition
    /// Nil if the first acknowledgement was lost and the broker has forgotten the offset.
    public var offset: Int64?
    /// The topic may hold the record twice: after a fatal error a new producer sent it again, and the first attempt may
    /// have arrived.
    public var mayBeDoubled: Bool

    public init(partition: KafkaPartition, offset: Int64?, mayBeDoubled: Bool = false) {
        self.partition = partition
        self.offset = offset
        self.mayBeDoubled = mayBeDoubled
    }
}

/// A record that was read from a partition.
public struct KafkaReceivedRecord: Equatable, Sendable {
    public var offset: Int64
    /// Since 1970. The topic's configuration decides whether the producer or the broker sets it; nil if neither did.
    public var timestampMilliseconds: Int64?
    public var key: [UInt8]?
    /// Nil is a tombstone.
    public var value: [UInt8]?
    public var headers: [KafkaHeader]

    public init(
        offset: Int64, timestampMilliseconds: Int64? = nil, key: [UInt8]? = nil, value: [UInt8]? = nil,
        headers: [KafkaHeader] = []
    ) {
        self.offset = offset
        self.timestampMilliseconds = timestampMilliseconds
        self.key = key
        self.value = value
        self.headers = headers
    }

    public var mark: RecordMark { RecordMark(offset: offset, timestamp: timestampMilliseconds ?? -1) }

    /// Bytes of key, value and headers. The consumer's limits count them.
    public var byteCount: Int { recordBytes(key, value, headers) }
}

extension RecordMark {
    /// For a record that is read again. Throws `topicReplaced` if it shows that this was not the last one.
    public func compare(with record: KafkaReceivedRecord, of partition: KafkaPartition) throws(KafkaError) {
        guard record.offset >= offset, record.mark != self else { return }
        let message = "\(partition) has another record at offset \(record.offset) than the one that was read"
        throw KafkaError(.topicReplaced, message + ": it was created again or lost its end")
    }
}

private func recordBytes(_ key: [UInt8]?, _ value: [UInt8]?, _ headers: [KafkaHeader]) -> Int {
    headers.reduce((key?.count ?? 0) + (value?.count ?? 0)) { sum, header in
        sum + header.name.utf8.count + (header.value?.count ?? 0)
    }
}

/// One partition of a topic.
public struct KafkaPartition: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var topic: String
    /// Counted from 0.
    public var number: Int32

    public init(topic: String, number: Int32) {
        self.topic = topic
        self.number = number
    }

    public static func < (left: KafkaPartition, right: KafkaPartition) -> Bool {
        (left.topic, left.number) < (right.topic, right.number)
    }

    public var description: String { "\(topic)/\(number)" }
}

/// A topic as the brokers describe it.
public struct KafkaTopic: Equatable, Sendable {
    public struct Partition: Equatable, Sendable {
        public var number: Int32
        /// The leading broker; nil if there is none.
        public var leader: Int32?
        public var replicas: Int
    }

    public var name: String
    /// Sorted by number.
    public var partitions: [Partition]

    /// Nil if the topic survives the loss of a broker's disk.
    public var warning: String? {
        guard partitions.contains(where: { $0.replicas < 2 }) else { return nil }
        return "the topic \(name) has only one replica: records that were acknowledged are lost with one broker's disk"
    }
}

/// The range of offsets that a partition holds.
public struct KafkaWatermarks: Equatable, Sendable {
    /// The oldest record's offset.
    public var low: Int64
    /// The offset of the next record to arrive.
    public var high: Int64

    public init(low: Int64, high: Int64) {
        self.low = low
        self.high = high
    }

    /// Why a reader cannot continue at `offset`; nil if it can. `high` itself is valid: the reader waits there.
    public func error(readingAt offset: Int64, of partition: KafkaPartition) -> KafkaError? {
        if offset < low {
            return KafkaError(.offsetExpired, "offset \(offset) of \(partition) has expired; the oldest is \(low)")
        }
        if offset > high {
            return KafkaError(
                .offsetBeyondEnd,
                "\(partition) ends at \(high), before offset \(offset): it was created again or lost its end")
        }
        return nil
    }
}
