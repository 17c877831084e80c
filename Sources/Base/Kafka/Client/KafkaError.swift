package import CRdkafka

/// An error between this client and the brokers.
public struct KafkaError: Error, Equatable, Sendable, CustomStringConvertible {
    public enum Kind: Equatable, Sendable {
        /// `field` names the invalid setting.
        case invalidConfiguration
        /// The producer's buffer is above its high mark. Retry a little later.
        case overloaded
        /// A record is too large.
        case tooLarge
        /// No broker can be reached.
        case unreachable
        /// No answer or acknowledgement in time.
        case timedOut
        case unknownTopic
        case unknownPartition
        /// The broker refused the credentials, or the TLS handshake failed.
        case notAuthenticated
        /// The user lacks the permission.
        case notAuthorized
        /// Retention has deleted the offset.
        case offsetExpired
        /// The offset is after the partition's end: the topic was created again, or its end was lost.
        case offsetBeyondEnd
        /// The partition does not hold the offset, and the reason is unknown.
        case offsetOutOfRange
        /// The partition has another record where the last one was read.
        case topicReplaced
        /// The brokers do not allow this session timeout.
        case sessionTimeoutRefused
        /// The partition is not assigned to this consumer.
        case notAssigned
        /// Another member joined with this member's name. This one must stop.
        case fenced
        /// The client is broken and must be replaced.
        case fatal
        /// This side closed before the record was acknowledged.
        case closed
        /// Any other error of a broker or the library.
        case other
    }

    /// Whether the topic may hold a record that failed.
    public enum Persistence: Equatable, Sendable {
        /// It does not, so the record can be sent again.
        case notPersisted
        /// Unknown: if the record is sent again, the topic may hold it twice.
        case possiblyPersisted
    }

    public var kind: Kind
    /// The library's name for the error, such as `_MSG_TIMED_OUT`; nil if this module found the error.
    public var code: String?
    /// The invalid setting's name in the configuration.
    public var field: String?
    public var message: String
    /// Details from the library or the broker, such as an address.
    public var detail: String?
    /// Only for records that were accepted and then failed.
    public var persistence: Persistence?

    public init(
        _ kind: Kind, _ message: String, code: String? = nil, field: String? = nil, detail: String? = nil,
        persistence: Persistence? = nil
    ) {
        self.kind = kind
        self.message = message
        self.code = code
        self.field = field
        self.detail = detail
        self.persistence = persistence
    }

    /// Whether a retry may succeed without any other change.
    public var isTemporary: Bool {
        switch kind {
        case .overloaded, .unreachable, .timedOut: true
        case .other: code.map(Self.temporaryCodes.contains) ?? false
        case .invalidConfiguration, .tooLarge, .unknownTopic, .unknownPartition, .notAuthenticated, .notAuthorized,
            .offsetExpired, .offsetBeyondEnd, .offsetOutOfRange, .topicReplaced, .sessionTimeoutRefused, .notAssigned,
            .fenced, .fatal, .closed:
            false
        }
    }

    public var description: String {
        var text = "Kafka"
        if let code { text += " \(code)" }
        text += ": "
        if let field { text += "\(field): " }
        text += message
        if let detail { text += " (\(detail))" }
        if persistence == .possiblyPersisted { text += "; the record may have been stored" }
        return text
    }

    package static func invalid(_ field: String, _ message: String) -> KafkaError {
        KafkaError(.invalidConfiguration, message, field: field)
    }
}

extension KafkaError {
    /// `detail` is the library's additional text.
    package init(code: rd_kafka_resp_err_t, detail: String? = nil, persistence: Persistence? = nil) {
        let (kind, message) = Self.plainWords(code)
        self.init(
            kind, message, code: String(cString: rd_kafka_err2name(code)), detail: detail, persistence: persistence)
        if kind == .notAuthenticated, detail?.contains("SCRAM") == true, rd_kafka_version() < 0x0206_0100 {
            self.message += """
                . If both are right: Kafka 4 refuses every SCRAM login of librdkafka \
                \(String(cString: rd_kafka_version_str())). Use client certificates, PLAIN over TLS, or librdkafka 2.6.1 or later
                """
        }
    }

    /// Frees the library's error.
    init(consuming error: OpaquePointer) {
        let code = rd_kafka_error_code(error)
        let detail = String(cString: rd_kafka_error_string(error))
        let isFatal = rd_kafka_error_is_fatal(error) != 0
        rd_kafka_error_destroy(error)
        self.init(code: code, detail: detail)
        if isFatal, kind != .fenced { kind = .fatal }
    }

    private static func plainWords(_ code: rd_kafka_resp_err_t) -> (Kind, String) {
        switch code {
        case RD_KAFKA_RESP_ERR__TRANSPORT: (.unreachable, "the connection to a broker failed or broke")
        case RD_KAFKA_RESP_ERR__RESOLVE: (.unreachable, "a broker's name cannot be resolved")
        case RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN: (.unreachable, "no broker can be reached")
        case RD_KAFKA_RESP_ERR_BROKER_NOT_AVAILABLE: (.unreachable, "the broker is not available")
        case RD_KAFKA_RESP_ERR__MSG_TIMED_OUT: (.timedOut, "the record was not acknowledged in time")
        case RD_KAFKA_RESP_ERR__TIMED_OUT, RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE, RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT:
            (.timedOut, "the broker did not answer in time")
        case RD_KAFKA_RESP_ERR__QUEUE_FULL: (.overloaded, "the library's queue is full")
        case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE,
            RD_KAFKA_RESP_ERR_INVALID_MSG_SIZE:
            (.tooLarge, "the record is larger than the topic or the client allows")
        case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC: (.unknownTopic, "the topic does not exist")
        case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART: (.unknownTopic, "the topic or the partition does not exist")
        case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION: (.unknownTopic, "the topic's name is not valid")
        case RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION: (.unknownPartition, "the topic has no such partition")
        case RD_KAFKA_RESP_ERR__AUTHENTICATION, RD_KAFKA_RESP_ERR_SASL_AUTHENTICATION_FAILED:
            (.notAuthenticated, "the broker does not accept the user name or password")
        case RD_KAFKA_RESP_ERR_UNSUPPORTED_SASL_MECHANISM, RD_KAFKA_RESP_ERR_ILLEGAL_SASL_STATE:
            (.notAuthenticated, "the broker does not support this login mechanism")
        case RD_KAFKA_RESP_ERR__SSL: (.notAuthenticated, "the TLS handshake with the broker failed")
        case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED: (.notAuthorized, "this client may not use the topic")
        case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED: (.notAuthorized, "this client may not use the group")
        case RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED:
            (.notAuthorized, "this client may not do this in the cluster")
        case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET, RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE:
            (.offsetOutOfRange, "the partition does not hold the offset")
        case RD_KAFKA_RESP_ERR__FENCED, RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID:
            (.fenced, "another member has joined under this member's name")
        case RD_KAFKA_RESP_ERR_PRODUCER_FENCED, RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH:
            (.fenced, "another producer has replaced this one")
        case RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT:
            (.sessionTimeoutRefused, "the session timeout is outside the range that the brokers allow")
        case RD_KAFKA_RESP_ERR__FATAL: (.fatal, "the client is broken")
        case RD_KAFKA_RESP_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER:
            (.fatal, "the broker received records out of order")
        case RD_KAFKA_RESP_ERR_UNKNOWN_PRODUCER_ID: (.fatal, "the broker has forgotten this producer")
        case RD_KAFKA_RESP_ERR__PURGE_QUEUE, RD_KAFKA_RESP_ERR__PURGE_INFLIGHT:
            (.closed, "the client stopped before the record was acknowledged")
        case RD_KAFKA_RESP_ERR__DESTROY: (.closed, "the client is being closed")
        case RD_KAFKA_RESP_ERR__MAX_POLL_EXCEEDED:
            (.other, "the consumer was busy too long and has left its group")
        case RD_KAFKA_RESP_ERR__ASSIGNMENT_LOST: (.notAssigned, "the partitions were taken away")
        case RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE: (.other, "the partition has no leader at the moment")
        case RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION: (.other, "the partition's leader has changed")
        case RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS, RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND,
            RD_KAFKA_RESP_ERR__ISR_INSUFF:
            (.other, "too few replicas of the partition are in sync")
        case RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE, RD_KAFKA_RESP_ERR_NOT_COORDINATOR,
            RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS, RD_KAFKA_RESP_ERR__WAIT_COORD:
            (.other, "the group's coordinator is not ready")
        case RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR: (.other, "the broker's disk failed")
        case RD_KAFKA_RESP_ERR_THROTTLING_QUOTA_EXCEEDED: (.other, "the broker's quota for this client is used up")
        default: (.other, String(cString: rd_kafka_err2str(code)))
        }
    }

    static let temporaryCodes: Set<String> = [
        "LEADER_NOT_AVAILABLE", "NOT_LEADER_FOR_PARTITION", "NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
        "_ISR_INSUFF", "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS", "_WAIT_COORD",
        "KAFKA_STORAGE_ERROR", "THROTTLING_QUOTA_EXCEEDED", "NETWORK_EXCEPTION", "_MAX_POLL_EXCEEDED",
        "REBALANCE_IN_PROGRESS",
    ]
}
