// libavro for Swift. The library has global state, so the caller lets only one thread in at a time.
#pragma once

#include <avro.h>
#include <stdbool.h>

typedef enum {
    REDOUBT_AVRO_READ,
    /// `avro_strerror` has the reason.
    REDOUBT_AVRO_MALFORMED,
    REDOUBT_AVRO_BYTES_LEFT,
    REDOUBT_AVRO_TOO_LARGE,
    REDOUBT_AVRO_TOO_DEEP,
} redoubt_avro_result;

/// The memory of one value.
#define REDOUBT_AVRO_MEMORY_BYTES (16 << 20)

/// Reads one value of the last field of a record's class. It is valid until the next call, and must not be freed.
redoubt_avro_result redoubt_avro_read(avro_value_iface_t *type, const void *bytes, size_t count, avro_value_t *value);

void redoubt_avro_release_class(avro_value_iface_t *type);

// The library has these as macros. Each is for values of its own types only.

bool redoubt_avro_boolean(avro_value_t value);
/// Of an int, a long or an enum. An enum's number is not checked.
int64_t redoubt_avro_integer(avro_value_t value);
float redoubt_avro_float(avro_value_t value);
double redoubt_avro_double(avro_value_t value);
/// Of a string, bytes or a fixed.
const uint8_t *redoubt_avro_bytes(avro_value_t value, size_t *count);
/// Of a record, an array or a map. `name` may be null.
size_t redoubt_avro_count(avro_value_t value);
avro_value_t redoubt_avro_child(avro_value_t value, size_t index, const char **name);
avro_value_t redoubt_avro_branch(avro_value_t value, int *index);
