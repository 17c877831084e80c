#pragma once

#include <stdbool.h>
#include <stdint.h>

/// From now on a trap or a fatal signal writes one line of the node's log before it ends the process.
void redoubt_report_crashes(uint64_t node, bool as_json);
