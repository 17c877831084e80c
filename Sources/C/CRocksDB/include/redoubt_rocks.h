// What RocksStore needs of RocksDB. The library's own C API has no kinds of errors and cannot resume after a full disk.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct rocks_store rocks_store;
typedef struct rocks_view rocks_view;
typedef struct rocks_batch rocks_batch;

typedef struct {
    uint16_t prefix;
    uint64_t high;
    uint64_t low;
} rocks_key;

typedef struct {
    /// Null after a success. The caller frees it.
    char *reason;
    bool is_damage;
} rocks_status;

typedef struct {
    rocks_key key;
    /// The key's position among those that were asked for, or in the scan.
    size_t index;
    const void *value;
    size_t length;
} rocks_record;

/// Returns whether to go on.
typedef bool (*rocks_visitor)(void *context, rocks_record record);

/// Compactions that can wait call it between pieces of their work, on their own threads. It may sleep.
typedef void (*rocks_pause)(void *context);

rocks_status rocks_open(const char *folder, size_t cache_bytes, rocks_pause pause, void *context, rocks_store **store);
/// All views and batches must have been freed.
void rocks_close(rocks_store *store);
/// The folder must not exist.
rocks_status rocks_checkpoint(rocks_store *store, const char *folder);
/// Leaves in the store's files only what a view or the present content needs. Batches may be written meanwhile.
rocks_status rocks_compact(rocks_store *store);

rocks_batch *rocks_batch_new(rocks_store *store);
/// Keys must ascend. A length of 0 removes the key.
rocks_status rocks_batch_put(rocks_batch *batch, rocks_key key, const void *value, size_t length);
/// Waits while compaction is behind.
rocks_status rocks_batch_commit(rocks_batch *batch);
void rocks_batch_free(rocks_batch *batch);

rocks_view *rocks_view_new(rocks_store *store);
void rocks_view_free(rocks_view *view);
rocks_status rocks_read(const rocks_view *view, const rocks_key *keys, size_t count, rocks_visitor visit, void *context);
rocks_status rocks_scan(const rocks_view *view, rocks_key first, rocks_key last, rocks_visitor visit, void *context);

#ifdef __cplusplus
}
#endif
