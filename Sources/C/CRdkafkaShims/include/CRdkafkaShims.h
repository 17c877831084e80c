// What Swift cannot import from librdkafka because it is variadic, made functions with fixed arguments.
#ifndef CRDKAFKA_SHIMS_H
#define CRDKAFKA_SHIMS_H

#include <stddef.h>
#include <stdint.h>
#include <librdkafka/rdkafka.h>

/// Queues one message; key and value are copied. A null `value` is a tombstone, and `timestamp` zero means now.
/// `headers` may be null; they belong to librdkafka only if the call succeeds.
static inline rd_kafka_resp_err_t redoubt_kafka_produce(
    rd_kafka_t *handle, const char *topic_name, int32_t partition, const void *key, size_t key_length,
    const void *value, size_t value_length, rd_kafka_headers_t *headers, int64_t timestamp, void *opaque) {
    // This asks the brokers about a new topic at once. With only the name, the first message waits for up to a second.
    rd_kafka_topic_t *topic = rd_kafka_topic_new(handle, topic_name, NULL);
    if (!topic) return rd_kafka_last_error();
    rd_kafka_resp_err_t error = rd_kafka_producev(
        handle, RD_KAFKA_V_RKT(topic), RD_KAFKA_V_PARTITION(partition), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
        RD_KAFKA_V_KEY(key, key_length), RD_KAFKA_V_VALUE((void *)value, value_length),
        RD_KAFKA_V_TIMESTAMP(timestamp), RD_KAFKA_V_OPAQUE(opaque), RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_END);
    rd_kafka_topic_destroy(topic);
    return error;
}

#endif
