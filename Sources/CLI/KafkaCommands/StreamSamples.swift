import DataCommands
import HTTPSClient
package import Kafka
import NIOCore

/// Random payments as records of a topic, as other producers write them: plain JSON, the user as key. Equal seeds give
/// equal records.
package struct StreamSamples {
    package struct Shape: Sendable {
        package var topic: String
        package var seed: UInt64
        package var users: Int
        /// Each payment has an id made from seed and number, so that another run with the same seed sends repetitions.
        package var hasIDs: Bool
        /// Every nth record is not a payment; zero: all are.
        package var poisonEvery: Int

        package init(
            topic: String, seed: UInt64, users: Int = 150_000, hasIDs: Bool = false, poisonEvery: Int = 0
        ) {
            self.topic = topic
            self.seed = seed
            self.users = users
            self.hasIDs = hasIDs
            self.poisonEvery = poisonEvery
        }
    }

    package enum Content: Sendable, Equatable {
        /// The id is nil if the record has none.
        case payment(id: String?)
        case poison
    }

    /// Ids rise with the numbers, one a millisecond, from the beginning of 2026.
    private static let firstMilliseconds: Int64 = 1_767_225_600_000

    private let shape: Shape
    private var samples: SampleTransactions
    private var buffer = ByteBuffer()
    /// Of the next record, from 1.
    package private(set) var number = 1

    package init(_ shape: Shape) {
        self.shape = shape
        samples = SampleTransactions(seed: shape.seed, users: shape.users)
    }

    package mutating func next() -> (record: KafkaRecord, content: Content) {
        defer { number += 1 }
        buffer.clear()
        let id =
            shape.hasIDs
            ? ClientTransactionID.text(
                milliseconds: Self.firstMilliseconds + Int64(number),
                content: Array("produce,\(shape.seed),\(number)".utf8)) : nil
        let user = samples.write(id: id, into: &buffer)
        let key = Array("user-\(user)".utf8)
        if shape.poisonEvery > 0, number.isMultiple(of: shape.poisonEvery) {
            return (poison(key), .poison)
        }
        // Without the line's end.
        let value = Array(buffer.readableBytesView.dropLast())
        return (KafkaRecord(topic: shape.topic, key: key, value: value), .payment(id: id))
    }

    /// Takes turns between four kinds, which the cluster refuses for different reasons.
    private func poison(_ key: [UInt8]) -> KafkaRecord {
        var record = KafkaRecord(topic: shape.topic, key: key, value: nil)
        switch number / shape.poisonEvery % 4 {
        case 0: record.value = Array("record \(number) is no payment".utf8)
        case 1: record.value = Array(#"{"user_id":"","amount":-1,"currency":"XYZ","merchant":"shop \#(number)"}"#.utf8)
        case 2: break
        default:
            record.value = Array("record \(number)".utf8)
            record.headers = [KafkaHeader(name: "redoubt-envelope", value: Array("0".utf8))]
        }
        return record
    }
}
