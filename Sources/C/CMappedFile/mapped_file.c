#define _GNU_SOURCE
#include "mapped_file.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

/// Where the copy that this thread is making goes on after a fault.
static _Thread_local sigjmp_buf *volatile after_fault;
static struct sigaction earlier;

static void handle(int number, siginfo_t *information, void *context) {
    bool is_from_kernel = information->si_code > 0;
    if (after_fault && is_from_kernel) siglongjmp(*after_fault, 1);
    if (earlier.sa_flags & SA_SIGINFO) {
        earlier.sa_sigaction(number, information, context);
    } else {
        sigaction(SIGBUS, &earlier, NULL);
        raise(SIGBUS);
    }
}

static void install(void) {
    // The signal stays unblocked, so the jump need not restore the mask. That would cost each copy a system call.
    struct sigaction action = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO | SA_NODEFER};
    sigaction(SIGBUS, &action, &earlier);
}

void mapped_prepare(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, install);
}

bool mapped_copy(void *target, const void *source, size_t count) {
    sigjmp_buf jump;
    if (sigsetjmp(jump, 0) != 0) {
        after_fault = NULL;
        return false;
    }
    after_fault = &jump;
    atomic_signal_fence(memory_order_seq_cst);
    memcpy(target, source, count);
    atomic_signal_fence(memory_order_seq_cst);
    after_fault = NULL;
    return true;
}

long thread_pages_read(void) {
    static _Thread_local long known_faults, known_sectors;
    struct rusage usage;
    if (getrusage(RUSAGE_THREAD, &usage) != 0) return 0;
    // A page that was requested in advance is no fault, and some kernels count no sectors.
    long faults = usage.ru_majflt - known_faults;
    long pages = (usage.ru_inblock - known_sectors + 7) / 8;
    known_faults = usage.ru_majflt;
    known_sectors = usage.ru_inblock;
    return faults > pages ? faults : pages;
}

bool file_write_back(int descriptor) {
    // Some sandboxes lack the call. The flush at the next save then does all the work.
    return sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) == 0 || errno == ENOSYS;
}

bool file_exchange(const char *one, const char *other) {
    return renameat2(AT_FDCWD, one, AT_FDCWD, other, RENAME_EXCHANGE) == 0;
}
