// Reading. A view is a snapshot of RocksDB.
#include <rocksdb/perf_level.h>

#include <algorithm>

#include "store.hh"

using namespace redoubt;
using namespace rocksdb;

struct rocks_view {
    rocks_store *store;
    ReadOptions options;
};

rocks_view *rocks_view_new(rocks_store *store) {
    auto view = new rocks_view{store, ReadOptions()};
    view->options.snapshot = store->db->GetSnapshot();
    view->options.ignore_range_deletions = true;
    return view;
}

void rocks_view_free(rocks_view *view) {
    view->store->db->ReleaseSnapshot(view->options.snapshot);
    delete view;
}

rocks_status rocks_read(const rocks_view *view, const rocks_key *keys, size_t count, rocks_visitor visit, void *context) {
    // As many as RocksDB looks up together. Each value that is held pins a block.
    constexpr size_t group_size = 32;
    DB &db = *view->store->db;
    // Each thread otherwise counts its comparisons and cache hits.
    SetPerfLevel(PerfLevel::kDisable);
    EncodedKey encoded[group_size];
    Slice slices[group_size];
    PinnableSlice values[group_size];
    Status statuses[group_size];
    for (size_t start = 0; start < count; start += group_size) {
        size_t size = std::min(group_size, count - start);
        for (size_t index = 0; index < size; index++) {
            encoded[index] = EncodedKey(keys[start + index]);
            slices[index] = encoded[index].slice();
            values[index].Reset();
        }
        db.MultiGet(view->options, db.DefaultColumnFamily(), size, slices, values, statuses, /* sorted_input */ false);
        for (size_t index = 0; index < size; index++) {
            if (statuses[index].IsNotFound()) continue;
            if (!statuses[index].ok()) return report(statuses[index]);
            rocks_record record{keys[start + index], start + index, values[index].data(), values[index].size()};
            if (!visit(context, record)) return {};
        }
    }
    return {};
}

rocks_status rocks_scan(const rocks_view *view, rocks_key first, rocks_key last, rocks_visitor visit, void *context) {
    std::string after_last = EncodedKey(last).slice().ToString() + '\0';
    Slice bound(after_last);
    ReadOptions options = view->options;
    options.iterate_upper_bound = &bound;
    // Otherwise scrubbing would check the cache instead of the files, and push out what payments need.
    options.fill_cache = false;

    std::unique_ptr<Iterator> cursor(view->store->db->NewIterator(options));
    size_t index = 0;
    for (cursor->Seek(EncodedKey(first).slice()); cursor->Valid(); cursor->Next()) {
        Slice value = cursor->value();
        if (!visit(context, {EncodedKey::decode(cursor->key()), index++, value.data(), value.size()})) break;
    }
    return report(cursor->status());
}
