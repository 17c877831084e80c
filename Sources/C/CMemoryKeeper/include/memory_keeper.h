#pragma once

#include <sys/types.h>

/// Starts a process that shares this one's memory and ends right after it, so that peers notice a crash at once.
///
/// Call it before any socket or lock is opened, because that process keeps the files that are open now.
/// Returns its process id, or -1 with `errno`.
pid_t memory_keeper_start(void);

/// Blocks until that process has ended. Also removes the ended keeper of the program that `exec` has replaced by this one.
void memory_keeper_wait(pid_t keeper);
