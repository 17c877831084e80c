import Foundation

/// What the library reports about one partition that a consumer reads.
public struct KafkaPartitionStatistics: Equatable, Sendable {
    /// The offset after the last record that was handed over. Offsets are nil until the library knows them.
    public var position: Int64?
    public var highWatermark: Int64?
    /// The offset after the newest record that no open transaction holds back.
    public var lastStableOffset: Int64?

    /// Records that an open transaction hides from readers of committed records.
    public var heldBack: Int64 {
        guard let highWatermark, let lastStableOffset else { return 0 }
        return max(0, highWatermark - lastStableOffset)
    }
}

extension [KafkaPartition: KafkaPartitionStatistics] {
    /// Reads the library's JSON. Which fields it has depends on the library's version; missing ones count as zero or
    /// nil.
    ///
    /// Throws `DecodingError` if the text is not such a document.
    package init(json: UnsafeRawBufferPointer) throws {
        let document = try JSONDecoder().decode(StatisticsDocument.self, from: Data(json))
        self.init()
        for (topic, content) in document.topics ?? [:] {
            for partition in (content.partitions ?? [:]).values {
                // -1 is the library's queue of records that have no partition yet.
                guard let number = partition.partition, number >= 0 else { continue }
                // The library writes unknown offsets as negative numbers.
                func offset(_ value: Int64?) -> Int64? { value.flatMap { $0 >= 0 ? $0 : nil } }
                self[KafkaPartition(topic: topic, number: number)] = KafkaPartitionStatistics(
                    position: offset(partition.app_offset), highWatermark: offset(partition.hi_offset),
                    lastStableOffset: offset(partition.ls_offset))
            }
        }
    }
}

/// The fields have the library's names.
private struct StatisticsDocument: Decodable {
    struct Topic: Decodable {
        var partitions: [String: Partition]?
    }

    struct Partition: Decodable {
        var partition: Int32?
        var app_offset, hi_offset, ls_offset: Int64?
    }

    var topics: [String: Topic]?
}
