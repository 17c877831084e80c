// How RocksDB is set up.
#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include <algorithm>

#include "store.hh"

using namespace rocksdb;

namespace {

constexpr size_t mebibyte = 1 << 20;

/// RocksDB's own log names keys, which would outlive an erasure there. Errors reach the caller as statuses.
struct SilentLogger : Logger {
    SilentLogger() : Logger(HEADER_LEVEL) {}
    void Logv(const char *, va_list) override {}
    void Logv(InfoLogLevel, const char *, va_list) override {}
};

BlockBasedTableOptions table_options(size_t cache_bytes) {
    LRUCacheOptions cache;
    cache.capacity = std::max(cache_bytes, 2 * mebibyte);
    cache.num_shard_bits = 2;
    cache.high_pri_pool_ratio = 0.9;

    BlockBasedTableOptions table;
    table.block_cache = NewLRUCache(cache);
    // Indexes and filters are read in small parts through the cache, so that memory does not grow with the store.
    table.cache_index_and_filter_blocks = true;
    table.index_type = BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.partition_filters = true;
    table.metadata_block_size = 32 << 10;
    // Random keys share almost no prefix, and a look-up decodes fewer of them this way.
    table.block_restart_interval = 4;
    // A record that is not in the page cache then costs one page from the disk, not two.
    table.block_align = true;
    table.filter_policy.reset(NewBloomFilterPolicy(10));
    table.checksum = kXXH3;
    // RocksDB 7 cannot read the default format of RocksDB 9.
    table.format_version = 5;
    return table;
}

}  // namespace

/// A look-up asks every sorted run, and about half of them are single batches. Their filters are small enough to stay
/// whole in the cache, which spares each key the search for its part.
Options redoubt::batch_options(Options options) {
    BlockBasedTableOptions table = *options.table_factory->GetOptions<BlockBasedTableOptions>();
    table.partition_filters = false;
    options.table_factory.reset(NewBlockBasedTableFactory(table));
    return options;
}

Options redoubt::store_options(size_t cache_bytes) {
    Options options;
    options.create_if_missing = true;
    options.table_factory.reset(NewBlockBasedTableFactory(table_options(cache_bytes)));
    // LZ4 saves a third of the disk, but costs a payment more processor time.
    options.compression = kNoCompression;

    // Every batch spans all keys, so levelled compaction would rewrite a whole level for each few batches.
    options.compaction_style = kCompactionStyleUniversal;
    options.level0_file_num_compaction_trigger = 8;
    options.compaction_options_universal.max_size_amplification_percent = 100;
    // A sorted run is split into files only if it has a level of its own.
    options.num_levels = 24;
    options.target_file_size_base = 128 * mebibyte;
    // The second thread merges new batches while the first rewrites the whole store.
    options.max_background_compactions = 2;
    options.max_background_flushes = 1;

    // A single flush at the end of a file would delay the flushes of the Raft log.
    options.bytes_per_sync = mebibyte;
    options.strict_bytes_per_sync = true;
    options.allow_fallocate = false;

    options.max_open_files = 512;
    options.table_cache_numshardbits = 2;
    options.max_file_opening_threads = 1;
    options.skip_stats_update_on_db_open = true;

    // The manifest has the first and the last key of every file that it ever listed. Each change starts a new one.
    options.max_manifest_file_size = 1;
    options.info_log = std::make_shared<SilentLogger>();

    options.stats_dump_period_sec = 0;
    options.stats_persist_period_sec = 0;
    options.periodic_compaction_seconds = 0;
    options.ttl = 0;
    return options;
}
