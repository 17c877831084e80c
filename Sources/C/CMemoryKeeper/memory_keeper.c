// Linux frees the memory of a process that has died before it closes the sockets. That takes about 60 ms for each GB of
// mapped files, and the peers would wait as long before they elect a leader. Memory is freed by the last process that
// uses it, so a second process takes that work over.

#define _GNU_SOURCE
#include "memory_keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { READ_END, WRITE_END };

/// Nobody writes to this pipe. Its reader wakes when the kernel closes the files of the first process.
static int lifeline[2];
static _Alignas(16) char stack[64 * 1024];

// This process has no thread-local storage of its own, so it makes only plain system calls.
static int keep(void *unused) {
    char byte;
    syscall(SYS_prctl, PR_SET_NAME, "memory-keeper");
    syscall(SYS_close, lifeline[WRITE_END]);
    syscall(SYS_read, lifeline[READ_END], &byte, 1);
    syscall(SYS_exit, 0);
    __builtin_unreachable();
}

pid_t memory_keeper_start(void) {
    // This also has the dynamic linker find `syscall`, which it could not do in the keeper.
    if (syscall(SYS_pipe2, lifeline, O_CLOEXEC) != 0) return -1;
    // The keeper inherits the mask, so a signal to the whole group runs no handler there.
    sigset_t all, earlier;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &earlier);
    pid_t keeper = clone(keep, stack + sizeof stack, CLONE_VM, NULL);
    int cause = errno;
    pthread_sigmask(SIG_SETMASK, &earlier, NULL);
    close(lifeline[READ_END]);
    if (keeper < 0) close(lifeline[WRITE_END]);
    errno = cause;
    return keeper;
}

void memory_keeper_wait(pid_t keeper) {
    pid_t ended;
    // `__WCLONE` selects the children that end without SIGCHLD, and only keepers do.
    do {
        ended = waitpid(-1, NULL, __WCLONE);
    } while (ended != keeper && (ended > 0 || errno == EINTR));
}
