#include "CAllocatorOptions.h"

// A node reads its caches at random places, and fills a new one every few seconds. Huge pages spare it most page faults,
// which is about a tenth of a follower's time. Each arena holds a few such pages, so their number is limited.
// The variable MALLOC_CONF overrides this.
__attribute__((used, retain, visibility("default"))) const char *malloc_conf = "thp:always,metadata_thp:auto,narenas:8";
