// What the files of this shim share.
#pragma once

#include <endian.h>
#include <rocksdb/db.h>

#include <atomic>
#include <cstring>
#include <memory>
#include <mutex>

#include "redoubt_rocks.h"

namespace redoubt {

/// A key in big-endian bytes, which sort like its fields.
class EncodedKey {
  public:
    EncodedKey() = default;

    explicit EncodedKey(rocks_key key) : fields{htobe16(key.prefix), htobe64(key.high), htobe64(key.low)} {}

    rocksdb::Slice slice() const { return {reinterpret_cast<const char *>(&fields), sizeof fields}; }

    static rocks_key decode(rocksdb::Slice bytes) {
        Fields fields;
        memcpy(&fields, bytes.data(), sizeof fields);
        return {be16toh(fields.prefix), be64toh(fields.high), be64toh(fields.low)};
    }

  private:
    struct __attribute__((packed)) Fields {
        uint16_t prefix;
        uint64_t high;
        uint64_t low;
    } fields;
};

class CompactionListener;

rocksdb::Options store_options(size_t cache_bytes);
rocksdb::Options batch_options(rocksdb::Options of_store);
rocks_status report(const rocksdb::Status &status);

}  // namespace redoubt

struct rocks_store {
    rocksdb::Options options;
    std::shared_ptr<redoubt::CompactionListener> listener;
    std::unique_ptr<rocksdb::DB> db;
    std::atomic<uint64_t> batch_count{0};
    /// Held while a file is ingested, a checkpoint is made, or obsolete files are deleted.
    std::mutex files;
};
