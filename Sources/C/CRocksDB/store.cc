// Opening, writing and compacting.
//
// A batch is sorted already, so it is written as a table file, which RocksDB then ingests. That needs neither a
// memtable nor a write-ahead log. It also bypasses RocksDB's write stalls, so a batch waits for compaction here.
#include "store.hh"

#include <rocksdb/convenience.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/utilities/checkpoint.h>
#include <sys/resource.h>
#include <unistd.h>

#include <set>
#include <thread>

using namespace redoubt;
using namespace rocksdb;
using namespace std::chrono_literals;

/// Before version 8.9, `Resume` is not safe: in 7.8 the next ingestion aborts the process. There a failed write of the
/// manifest must not stop the store. That is sound, because the next change writes a whole new manifest.
#define CAN_RESUME (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 809)

/// A wrong byte in a table's footer, which has no checksum, can look like an unknown format.
static bool is_damage(const Status &status) {
    bool is_bad_sector = status.IsIOError() && status.ToString().find("While pread") != std::string::npos &&
                         status.ToString().find(strerror(EIO)) != std::string::npos;
    return status.IsCorruption() || status.IsPathNotFound() || status.IsNotSupported() || is_bad_sector;
}

/// Lowers the priority of compactions, and keeps their errors for the next batch.
class redoubt::CompactionListener : public EventListener {
  public:
    /// RocksDB's own low priority is 19, at which compaction starves on a busy machine and batches wait for it.
    void OnCompactionBegin(DB *, const CompactionJobInfo &) override { setpriority(PRIO_PROCESS, gettid(), 10); }

    void OnBackgroundError(BackgroundErrorReason reason, Status *error) override {
        std::lock_guard lock(mutex);
        if (!is_damage(failure)) failure = *error;
        if (!error->IsIOError() || error->IsPathNotFound()) return;
        // An error such as too many open files would stop the store for good.
        if (CAN_RESUME && reason != BackgroundErrorReason::kCompaction) {
            *error = Status(*error, Status::kHardError);
        } else {
            // RocksDB tries again every second. With this soft error, it first checks that there is room.
            *error = error->IsNoSpace() ? Status(*error, Status::kSoftError) : Status::OK();
        }
    }

    /// RocksDB would look for room every few seconds and refuse batches in between. The next batch resumes instead.
    void OnErrorRecoveryBegin(BackgroundErrorReason, Status, bool *is_automatic) override { *is_automatic = false; }

    /// The last error since the last call. Damage stays.
    Status remove_failure() {
        std::lock_guard lock(mutex);
        Status removed = failure;
        if (!is_damage(failure)) failure = Status::OK();
        return removed;
    }

  private:
    std::mutex mutex;
    Status failure;
};

struct rocks_batch {
    rocks_store *store;
    std::string path;
    SstFileWriter writer;
    bool is_open = false;

    explicit rocks_batch(rocks_store *store)
        : store(store),
          path(store->db->GetName() + "/batch-" + std::to_string(store->batch_count++)),
          writer(EnvOptions(store->options), batch_options(store->options), nullptr,
                 /* invalidate_page_cache */ false) {}

    ~rocks_batch() { unlink(path.c_str()); }

    /// Every batch first removes a key that is too short to exist, so that it overlaps the ones before. Otherwise
    /// RocksDB 9 puts small batches side by side and never merges them.
    Status open() {
        Status status = writer.Open(path);
        is_open = status.ok();
        return is_open ? writer.Delete(Slice("\0", 1)) : status;
    }

    Status put(Slice key, Slice value) {
        if (!is_open) {
            if (Status status = open(); !status.ok()) return status;
        }
        return value.empty() ? writer.Delete(key) : writer.Put(key, value);
    }

    Status ingest() {
        if (Status status = writer.Finish(); !status.ok()) return status;
        IngestExternalFileOptions options;
        options.move_files = true;
        options.write_global_seqno = false;
        std::lock_guard lock(store->files);
        // Without a snapshot, a file that overlaps no other gets the sequence number 0. A later view could then have
        // that number too, and RocksDB 7.8 drops all such records when it compacts them.
        ManagedSnapshot snapshot(store->db.get());
        return store->db->IngestExternalFile({path}, options);
    }
};

namespace {

/// A look-up asks the filter of each sorted run.
constexpr size_t max_sorted_runs = 20;
/// From so many on, compactions no longer pause.
constexpr size_t urgent_sorted_runs = 11;

size_t count_sorted_runs(DB &db) {
    ColumnFamilyMetaData files;
    db.GetColumnFamilyMetaData(&files);
    size_t count = 0;
    for (const auto &level : files.levels) count += level.level == 0 ? level.files.size() : !level.files.empty();
    return count;
}

uint64_t count_failed_compactions(DB &db) {
    uint64_t count = 0;
    db.GetIntProperty(DB::Properties::kBackgroundErrors, &count);
    return count;
}

void enable_deletions(DB &db) {
#if ROCKSDB_MAJOR >= 9
    db.EnableFileDeletions();
#else
    // A failed write of the manifest has disabled them too.
    db.EnableFileDeletions(/* force */ true);
#endif
}

/// An ingestion leaves its old manifests behind. RocksDB looks for such files when deletions are enabled.
void delete_unused_files(DB &db) {
    db.DisableFileDeletions();
    enable_deletions(db);
}

/// Ends the stop that follows a full disk. Damage that a compaction has found stays an error.
Status resume(rocks_store &store) {
    std::lock_guard lock(store.files);
    Status failure = store.listener->remove_failure();
    if (is_damage(failure)) return failure;
    delete_unused_files(*store.db);
    return CAN_RESUME ? store.db->Resume() : Status::OK();
}

Status wait_for_compaction(rocks_store &store) {
    Status status = resume(store);
    store.pace.is_behind = count_sorted_runs(*store.db) >= urgent_sorted_runs;
    uint64_t failures_before = count_failed_compactions(*store.db);
    while (status.ok() && count_sorted_runs(*store.db) >= max_sorted_runs) {
        std::this_thread::sleep_for(10ms);
        bool has_failed = count_failed_compactions(*store.db) > failures_before;
        status = store.listener->remove_failure();
        // The listener does not hear of a compaction that has no room to start.
        if (status.ok() && has_failed) status = Status::NoSpace();
    }
    return status;
}

/// RocksDB goes on reading an open table that was removed, and would save one that was cut short.
Status check_table_sizes(DB &db) {
    std::vector<LiveFileMetaData> tables;
    db.GetLiveFilesMetaData(&tables);
    for (const auto &table : tables) {
        uint64_t size = 0;
        if (Status status = db.GetEnv()->GetFileSize(table.db_path + table.name, &size); !status.ok()) return status;
        if (size != table.size) return Status::Corruption("a table has the wrong size", table.name);
    }
    return Status::OK();
}

/// A manifest starts with the files from before its change. So it takes one more change until it no longer has the
/// boundary keys of a compaction's inputs. An empty batch is that change.
Status replace_manifest(rocks_store &store) {
    rocks_batch batch(&store);
    Status status = batch.open();
    return status.ok() ? batch.ingest() : status;
}

/// Deletes the files that nothing uses, and lists the tables and manifests that are left besides the present ones.
Status delete_obsolete_files(rocks_store &store, std::set<std::string> &left) {
    std::lock_guard lock(store.files);
    DB &db = *store.db;
    delete_unused_files(db);
    std::vector<std::string> names;
    if (Status status = db.GetEnv()->GetChildren(db.GetName(), &names); !status.ok()) return status;
    for (const auto &name : names) {
        if (Slice(name).ends_with(".sst") || Slice(name).starts_with("MANIFEST")) left.insert("/" + name);
    }
    std::vector<std::string> live;
    uint64_t manifest_bytes = 0;
    Status status = db.GetLiveFiles(live, &manifest_bytes, /* flush_memtable */ false);
    for (const auto &name : live) left.erase(name);
    return status;
}

/// A scan keeps the files with which it began.
Status wait_until_obsolete_files_are_gone(rocks_store &store) {
    auto deadline = std::chrono::steady_clock::now() + 10min;
    std::set<std::string> awaited;
    Status status = delete_obsolete_files(store, awaited);
    while (status.ok() && !awaited.empty()) {
        if (std::chrono::steady_clock::now() > deadline) {
            return Status::TimedOut("an old file is still there after 10 minutes", *awaited.begin());
        }
        std::this_thread::sleep_for(50ms);
        std::set<std::string> left;
        status = delete_obsolete_files(store, left);
        while (!awaited.empty() && left.count(*awaited.begin()) == 0) awaited.erase(awaited.begin());
    }
    return status;
}

}  // namespace

rocks_status redoubt::report(const Status &status) {
    if (status.ok()) return {};
    if (status.IsNoSpace() || status.IsCompactionTooLarge()) return {strdup(strerror(ENOSPC)), false};
    return {strdup(status.ToString().c_str()), is_damage(status)};
}

rocks_status rocks_open(const char *folder, size_t cache_bytes, rocks_pause pause, void *context, rocks_store **opened) {
    auto store = std::make_unique<rocks_store>();
    store->listener = std::make_shared<CompactionListener>();
    store->options = store_options(cache_bytes);
    store->options.listeners.push_back(store->listener);
    store->pace.pause = pause;
    store->pace.context = context;
    store->options.compaction_filter = &store->pace;
    DB *db = nullptr;
    Status status = DB::Open(store->options, folder, &db);
    store->db.reset(db);
    if (status.ok()) *opened = store.release();
    return report(status);
}

void rocks_close(rocks_store *store) {
    CancelAllBackgroundWork(store->db.get(), /* wait */ false);
    delete store;
}

rocks_status rocks_checkpoint(rocks_store *store, const char *folder) {
    if (Status status = resume(*store); !status.ok()) return report(status);
    Checkpoint *created = nullptr;
    if (Status status = Checkpoint::Create(store->db.get(), &created); !status.ok()) return report(status);
    std::unique_ptr<Checkpoint> checkpoint(created);
    std::lock_guard lock(store->files);
    store->db->DisableFileDeletions();
    Status status = check_table_sizes(*store->db);
    if (status.ok()) status = checkpoint->CreateCheckpoint(folder, /* log_size_for_flush */ UINT64_MAX);
    enable_deletions(*store->db);
    return report(status);
}

rocks_status rocks_compact(rocks_store *store) {
    CompactRangeOptions options;
    options.exclusive_manual_compaction = false;
    options.allow_write_stall = true;
    options.bottommost_level_compaction = BottommostLevelCompaction::kForce;
    Status status = resume(*store);
    store->pace.manual_compactions++;
    if (status.ok()) status = store->db->CompactRange(options, nullptr, nullptr);
    store->pace.manual_compactions--;
    if (status.ok()) status = replace_manifest(*store);
    if (status.ok()) status = wait_until_obsolete_files_are_gone(*store);
    return report(status);
}

rocks_batch *rocks_batch_new(rocks_store *store) { return new rocks_batch(store); }

rocks_status rocks_batch_put(rocks_batch *batch, rocks_key key, const void *value, size_t length) {
    return report(batch->put(EncodedKey(key).slice(), Slice(static_cast<const char *>(value), length)));
}

rocks_status rocks_batch_commit(rocks_batch *batch) {
    if (!batch->is_open) return {};
    Status status = wait_for_compaction(*batch->store);
    return report(status.ok() ? batch->ingest() : status);
}

void rocks_batch_free(rocks_batch *batch) { delete batch; }
