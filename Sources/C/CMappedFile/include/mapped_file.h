// What DiskStore and the log need of Linux, and Swift can't do or does not import.
#pragma once

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

/// Installs the handler that `mapped_copy` needs, once. Any other SIGBUS goes to the handler that was there before.
void mapped_prepare(void);

/// For a handler that replaces that one. It does not return if the signal is the fault of a `mapped_copy` in its source.
void mapped_end_failed_copy(int number, const siginfo_t *information);

/// Copies from a mapped file. False if a page can't be read, which the kernel reports as SIGBUS.
bool mapped_copy(void *target, const void *source, size_t count);

/// Has the processor fetch the cache line with this byte. It reads no page from the disk, and never faults.
static inline void mapped_prefetch(const void *address) { __builtin_prefetch(address); }

/// About how many pages this thread has read from a disk since it last asked.
long thread_pages_read(void);

/// Waits for the pages of the file that are being written, and starts to write the others. False sets `errno`.
bool file_write_back(int descriptor);

/// Swaps two names in one step, if both exist and the file system can.
bool file_exchange(const char *one, const char *other);

/// Turns copy-on-write off for the files that are made in this directory from now on. Most file systems have none.
void file_overwrite_in_place(int directory);
