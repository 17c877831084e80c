import CRdkafka
import Logging

/// Questions about topics, and their creation. All calls block.
extension KafkaHandle {
    /// A client that only asks questions.
    convenience init(asking connection: KafkaConnection, logger: Logger) throws(KafkaError) {
        try connection.validate()
        var properties = KafkaProperties()
        try connection.render(into: &properties, owning: KafkaProperties())
        try self.init(.producer, properties, KafkaCallbacks(logger: logger))
    }

    /// The same, with ends that include open transactions. Only consumers have that setting.
    convenience init(askingUncommitted connection: KafkaConnection, logger: Logger) throws(KafkaError) {
        var owned = KafkaProperties()
        owned.set("isolation.level", "read_uncommitted")
        var properties = KafkaProperties()
        try connection.render(into: &properties, owning: owned)
        try self.init(.consumer, properties, KafkaCallbacks(logger: logger))
    }

    /// The topic, or nil if it does not exist, and the number of running brokers.
    func metadata(_ name: String, timeoutMilliseconds: Int) throws(KafkaError) -> (topic: KafkaTopic?, brokers: Int) {
        guard let topic = rd_kafka_topic_new(pointer, name, nil) else {
            throw KafkaError(code: rd_kafka_last_error(), detail: name)
        }
        defer { rd_kafka_topic_destroy(topic) }
        var metadata: UnsafePointer<rd_kafka_metadata>?
        let code = rd_kafka_metadata(pointer, 0, topic, &metadata, Int32(timeoutMilliseconds))
        guard code == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata else { throw KafkaError(code: code, detail: name) }
        defer { rd_kafka_metadata_destroy(metadata) }
        let brokers = Int(metadata.pointee.broker_cnt)
        for index in 0..<Int(metadata.pointee.topic_cnt) {
            let found = metadata.pointee.topics[index]
            guard let foundName = found.topic, String(cString: foundName) == name else { continue }
            switch found.err {
            case RD_KAFKA_RESP_ERR_NO_ERROR: return (KafkaTopic(name: name, found), brokers)
            case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART, RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC: break
            default: throw KafkaError(code: found.err, detail: name)
            }
        }
        return (nil, brokers)
    }

    func watermarks(of partition: KafkaPartition, timeoutMilliseconds: Int) throws(KafkaError) -> KafkaWatermarks {
        let number = partition.number
        return try watermarks(of: [number], in: partition.topic, timeoutMilliseconds: timeoutMilliseconds)[number]!
            .get()
    }

    /// The library's own call for this has no time limit before version 2.3, and asks the leader that it remembers.
    func watermarks(
        of numbers: [Int32], in name: String, timeoutMilliseconds: Int
    ) throws(KafkaError) -> [Int32: Result<KafkaWatermarks, KafkaError>] {
        // This also shows the library the present leaders.
        let topic = try metadata(name, timeoutMilliseconds: timeoutMilliseconds).topic
        let unknown = topic == nil ? RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC : RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION
        var results: [Int32: Result<KafkaWatermarks, KafkaError>] = [:]
        for number in numbers { results[number] = .failure(KafkaError(code: unknown, detail: "\(name)/\(number)")) }
        let wanted = topic?.partitions.filter { results[$0.number] != nil } ?? []
        for (leader, led) in Dictionary(grouping: wanted, by: \.leader) {
            let partitions = led.map { KafkaPartition(topic: name, number: $0.number) }
            let found = Result { () throws(KafkaError) in
                guard leader != nil else {
                    throw KafkaError(code: RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE, detail: "\(partitions)")
                }
                let low = try offsets(RD_KAFKA_OFFSET_BEGINNING, of: partitions, timeoutMilliseconds)
                return zip(low, try offsets(RD_KAFKA_OFFSET_END, of: partitions, timeoutMilliseconds))
                    .map(KafkaWatermarks.init)
            }
            for (index, partition) in led.enumerated() { results[partition.number] = found.map { $0[index] } }
        }
        return results
    }

    private func offsets(
        _ end: Int32, of partitions: [KafkaPartition], _ timeoutMilliseconds: Int
    ) throws(KafkaError) -> [Int64] {
        let list = PartitionList(partitions.map { ($0, Int64(end)) })
        let code = rd_kafka_offsets_for_times(pointer, list.pointer, Int32(timeoutMilliseconds))
        guard code == RD_KAFKA_RESP_ERR_NO_ERROR else { throw KafkaError(code: code, detail: "\(partitions)") }
        let offsets = partitions.indices.map { list.pointer.pointee.elems[$0].offset }
        if let error = list.error { throw error }
        guard offsets.allSatisfy({ $0 >= 0 }) else {
            throw KafkaError(code: RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE, detail: "\(partitions)")
        }
        return offsets
    }
}

extension KafkaTopic {
    fileprivate init(name: String, _ metadata: rd_kafka_metadata_topic) {
        let partitions = (0..<Int(metadata.partition_cnt)).map { index in
            let partition = metadata.partitions[index]
            return Partition(
                number: partition.id, leader: partition.leader >= 0 ? partition.leader : nil,
                replicas: Int(partition.replica_cnt))
        }
        self.init(name: name, partitions: partitions.sorted { $0.number < $1.number })
    }
}

extension KafkaHandle {
    func makeTopic(
        _ name: String, partitions: Int, replicas: Int, timeoutMilliseconds: Int
    ) throws(KafkaError) -> Bool {
        var message = [CChar](repeating: 0, count: 512)
        guard
            let topic = rd_kafka_NewTopic_new(
                name, Int32(clamping: partitions), Int32(clamping: replicas), &message, message.count)
        else { throw .invalid("topic", message.text) }
        defer { rd_kafka_NewTopic_destroy(topic) }
        if replicas >= 3 { rd_kafka_NewTopic_set_config(topic, "min.insync.replicas", "2") }
        let options = rd_kafka_AdminOptions_new(pointer, RD_KAFKA_ADMIN_OP_CREATETOPICS)
        defer { rd_kafka_AdminOptions_destroy(options) }
        let timeout = Int32(clamping: timeoutMilliseconds)
        let code = rd_kafka_AdminOptions_set_request_timeout(options, timeout, &message, message.count)
        guard code == RD_KAFKA_RESP_ERR_NO_ERROR else { throw KafkaError(code: code, detail: message.text) }
        guard let queue = rd_kafka_queue_new(pointer) else { throw KafkaError(.other, "no queue for the answer") }
        defer { rd_kafka_queue_destroy(queue) }
        var topics: [OpaquePointer?] = [topic]
        rd_kafka_CreateTopics(pointer, &topics, 1, options, queue)
        // The library answers when the timeout has passed.
        guard let event = rd_kafka_queue_poll(queue, timeout + 5_000) else {
            throw KafkaError(code: RD_KAFKA_RESP_ERR__TIMED_OUT, detail: name)
        }
        defer { rd_kafka_event_destroy(event) }
        return try Self.isNew(event, name)
    }

    private static func isNew(_ event: OpaquePointer, _ name: String) throws(KafkaError) -> Bool {
        let code = rd_kafka_event_error(event)
        guard code == RD_KAFKA_RESP_ERR_NO_ERROR else {
            throw KafkaError(code: code, detail: rd_kafka_event_error_string(event).map { String(cString: $0) })
        }
        var count = 0
        guard let result = rd_kafka_event_CreateTopics_result(event),
            let topics = rd_kafka_CreateTopics_result_topics(result, &count), count == 1, let topic = topics[0]
        else { throw KafkaError(.other, "the answer does not contain the topic", detail: name) }
        switch rd_kafka_topic_result_error(topic) {
        case RD_KAFKA_RESP_ERR_NO_ERROR: return true
        case RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS: return false
        case let code:
            throw KafkaError(code: code, detail: rd_kafka_topic_result_error_string(topic).map { String(cString: $0) })
        }
    }
}
