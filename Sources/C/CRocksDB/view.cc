// Reading. A view is a snapshot of RocksDB.
#include <algorithm>

#include "store.hh"

using namespace redoubt;
using namespace rocksdb;

struct rocks_view {
    DB *db;
    ReadOptions options;
};

rocks_view *rocks_view_new(rocks_store *store) {
    auto view = new rocks_view{store->db.get(), ReadOptions()};
    view->options.snapshot = view->db->GetSnapshot();
    view->options.ignore_range_deletions = true;
    return view;
}

void rocks_view_free(rocks_view *view) {
    view->db->ReleaseSnapshot(view->options.snapshot);
    delete view;
}

bool rocks_view_is_oldest(const rocks_view *view) {
    uint64_t oldest = 0;
    view->db->GetIntProperty(DB::Properties::kOldestSnapshotSequence, &oldest);
    return oldest == view->options.snapshot->GetSequenceNumber();
}

rocks_status rocks_read(const rocks_view *view, const rocks_key *keys, size_t count, rocks_visitor visit, void *context) {
    PinnableSlice value;
    for (size_t index = 0; index < count; index++) {
        value.Reset();
        EncodedKey key(keys[index]);
        Status status = view->db->Get(view->options, view->db->DefaultColumnFamily(), key.slice(), &value);
        if (status.IsNotFound()) continue;
        if (!status.ok()) return report(status);
        if (!visit(context, {keys[index], index, value.data(), value.size()})) break;
    }
    return {};
}

rocks_status rocks_scan(const rocks_view *view, rocks_key first, rocks_key last, rocks_visitor visit, void *context) {
    std::string after_last = EncodedKey(last).slice().ToString() + '\0';
    Slice bound(after_last);
    ReadOptions options = view->options;
    options.iterate_upper_bound = &bound;

    std::unique_ptr<Iterator> cursor(view->db->NewIterator(options));
    size_t index = 0;
    for (cursor->Seek(EncodedKey(first).slice()); cursor->Valid(); cursor->Next()) {
        Slice value = cursor->value();
        if (!visit(context, {EncodedKey::decode(cursor->key()), index++, value.data(), value.size()})) break;
    }
    return report(cursor->status());
}
