import KafkaIngest

extension NodeConfiguration {
    /// The reader's keys of the section `kafka`.
    static func readerTimeouts(_ section: inout ConfigurationSection) throws -> ReaderTimeouts {
        var timeouts = ReaderTimeouts()
        try section.read("order_wait_milliseconds", into: &timeouts.orderMilliseconds, in: 100...3_600_000)
        var seconds = timeouts.paymentMilliseconds / 1_000
        try section.read("payment_wait_seconds", into: &seconds, in: 1...86_400)
        timeouts.paymentMilliseconds = 1_000 * seconds
        return timeouts
    }
}
