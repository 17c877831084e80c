// libmaxminddb for Swift. An open database may be used by several threads at once.
#pragma once

#include <stddef.h>
#include <stdint.h>

typedef struct redoubt_mmdb redoubt_mmdb;

/// UTF-8 without a final zero, in the database's memory. `bytes` is null if there is no such text.
typedef struct {
    const char *bytes;
    size_t length;
} redoubt_mmdb_text;

typedef struct {
    redoubt_mmdb_text country;
    redoubt_mmdb_text provider;
    /// The number of the autonomous system; 0 if there is none.
    uint32_t network;
    /// The `REDOUBT_MMDB_VPN`, `_TOR` and `_HOSTING` that hold.
    unsigned flags;
} redoubt_mmdb_facts;

/// The kinds of facts, as bits.
#define REDOUBT_MMDB_COUNTRY 1u
#define REDOUBT_MMDB_PROVIDER 2u
#define REDOUBT_MMDB_NETWORK 4u
#define REDOUBT_MMDB_VPN 8u
#define REDOUBT_MMDB_TOR 16u
#define REDOUBT_MMDB_HOSTING 32u

/// Opens a copy of the file in memory, because the library maps it and would crash when the file is overwritten.
/// Returns null and sets `reason` if the file can't be read, has more than `max_bytes` or is no MMDB file.
redoubt_mmdb *redoubt_mmdb_open(const char *path, size_t max_bytes, const char **reason);
void redoubt_mmdb_close(redoubt_mmdb *database);

/// The kinds of facts that a sample of the file's records has.
unsigned redoubt_mmdb_kinds(const redoubt_mmdb *database);

/// Looks up an IPv4 or IPv6 address. Returns null, or the reason why the database is damaged.
const char *redoubt_mmdb_find(const redoubt_mmdb *database, const char *address, redoubt_mmdb_facts *facts);
