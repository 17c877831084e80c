// Reads the facts of one record, wherever the file's maker has put them.
#pragma once

#include <maxminddb.h>

#include "redoubt_mmdb.h"

/// Fills in the `wanted` kinds of facts, and adds those that the record has to `found`. A flag that is false is found too.
/// Returns a status of libmaxminddb.
int redoubt_mmdb_read(MMDB_entry_s *entry, unsigned wanted, redoubt_mmdb_facts *facts, unsigned *found);
