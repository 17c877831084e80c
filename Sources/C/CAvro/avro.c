#include "redoubt_avro.h"

#include <setjmp.h>
#include <stdalign.h>
#include <string.h>

// The library believes the lengths and counts in a value, follows any nesting, and leaks after errors. So it reads into an
// arena, whose allocator jumps out at a limit. It allocates for each level of a recursive type, so that bounds its stack too.
enum { STACK_BYTES = 128 << 10, ALIGNMENT = 16 };

static alignas(ALIGNMENT) char arena[REDOUBT_AVRO_MEMORY_BYTES];
static size_t used;
static uintptr_t first_frame;
static jmp_buf way_out;
static redoubt_avro_result result;

static _Noreturn void give_up(redoubt_avro_result reason) {
    result = reason;
    longjmp(way_out, 1);
}

static void *allocate(void *context, void *old, size_t old_size, size_t size) {
    (void)context;
    // Null would be a failure for an array of elements without bytes.
    if (size == 0) return arena;
    if (size > sizeof arena - used) give_up(REDOUBT_AVRO_TOO_LARGE);
    if (first_frame - (uintptr_t)__builtin_frame_address(0) > STACK_BYTES) give_up(REDOUBT_AVRO_TOO_DEEP);
    void *memory = arena + used;
    used += (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if (old) memcpy(memory, old, old_size < size ? old_size : size);
    return memory;
}

static redoubt_avro_result read_value(avro_value_iface_t *type, const void *bytes, size_t count, avro_value_t *value) {
    avro_reader_t reader = avro_reader_memory(bytes, (int64_t)count);
    avro_value_t record;
    if (avro_generic_value_new(type, &record)) return REDOUBT_AVRO_MALFORMED;
    // The value holds its class, but is never freed.
    avro_value_iface_decref(type);
    *value = redoubt_avro_child(record, redoubt_avro_count(record) - 1, NULL);
    if (avro_value_read(reader, value)) return REDOUBT_AVRO_MALFORMED;
    char next;
    return avro_read(reader, &next, 1) ? REDOUBT_AVRO_READ : REDOUBT_AVRO_BYTES_LEFT;
}

redoubt_avro_result redoubt_avro_read(avro_value_iface_t *type, const void *bytes, size_t count, avro_value_t *value) {
    const struct avro_allocator_state usual = AVRO_CURRENT_ALLOCATOR;
    used = 0;
    first_frame = (uintptr_t)__builtin_frame_address(0);
    avro_set_allocator(allocate, NULL);
    if (!setjmp(way_out)) result = read_value(type, bytes, count, value);
    avro_set_allocator(usual.alloc, usual.user_data);
    return result;
}

void redoubt_avro_release_class(avro_value_iface_t *type) { avro_value_iface_decref(type); }

bool redoubt_avro_boolean(avro_value_t value) {
    int flag = 0;
    avro_value_get_boolean(&value, &flag);
    return flag;
}

int64_t redoubt_avro_integer(avro_value_t value) {
    int64_t wide = 0;
    int32_t narrow = 0;
    if (avro_value_get_type(&value) == AVRO_INT64) {
        avro_value_get_long(&value, &wide);
        return wide;
    }
    avro_value_get_int(&value, &narrow);
    return narrow;
}

float redoubt_avro_float(avro_value_t value) {
    float number = 0;
    avro_value_get_float(&value, &number);
    return number;
}

double redoubt_avro_double(avro_value_t value) {
    double number = 0;
    avro_value_get_double(&value, &number);
    return number;
}

const uint8_t *redoubt_avro_bytes(avro_value_t value, size_t *count) {
    const void *bytes = NULL;
    const char *text = NULL;
    switch (avro_value_get_type(&value)) {
    case AVRO_BYTES: avro_value_get_bytes(&value, &bytes, count); return bytes;
    case AVRO_FIXED: avro_value_get_fixed(&value, &bytes, count); return bytes;
    default:
        avro_value_get_string(&value, &text, count);
        // The count includes a final zero.
        if (*count > 0) *count -= 1;
        return (const uint8_t *)text;
    }
}

size_t redoubt_avro_count(avro_value_t value) {
    size_t count = 0;
    avro_value_get_size(&value, &count);
    return count;
}

avro_value_t redoubt_avro_child(avro_value_t value, size_t index, const char **name) {
    avro_value_t child = {0};
    avro_value_get_by_index(&value, index, &child, name);
    return child;
}

avro_value_t redoubt_avro_branch(avro_value_t value, int *index) {
    avro_value_t branch = {0};
    avro_value_get_discriminant(&value, index);
    avro_value_get_current_branch(&value, &branch);
    return branch;
}
