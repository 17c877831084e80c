#define _GNU_SOURCE
#include "mapped_file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

/// A copy that a thread is making.
struct copy {
    const char *source;
    size_t count;
    sigjmp_buf after_fault;
};

static _Thread_local struct copy *volatile current;
static struct sigaction earlier;

void mapped_end_failed_copy(int number, const siginfo_t *information) {
    struct copy *copy = current;
    bool is_from_kernel = information->si_code > 0;
    if (number != SIGBUS || !copy || !is_from_kernel) return;
    // The kernel may report any address in the page that it could not read.
    uintptr_t page_mask = (uintptr_t)getpagesize() - 1;
    uintptr_t address = (uintptr_t)information->si_addr;
    uintptr_t first = (uintptr_t)copy->source & ~page_mask;
    uintptr_t last = ((uintptr_t)copy->source + copy->count - 1) | page_mask;
    if (first <= address && address <= last) siglongjmp(copy->after_fault, 1);
}

static void handle(int number, siginfo_t *information, void *context) {
    mapped_end_failed_copy(number, information);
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
    struct copy copy;
    copy.source = source;
    copy.count = count;
    if (sigsetjmp(copy.after_fault, 0) != 0) {
        current = NULL;
        return false;
    }
    current = &copy;
    atomic_signal_fence(memory_order_seq_cst);
    memcpy(target, source, count);
    atomic_signal_fence(memory_order_seq_cst);
    current = NULL;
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

void file_overwrite_in_place(int directory) {
    int flags = 0;
    if (ioctl(directory, FS_IOC_GETFLAGS, &flags) != 0 || (flags & FS_NOCOW_FL)) return;
    flags |= FS_NOCOW_FL;
    ioctl(directory, FS_IOC_SETFLAGS, &flags);
}
