// An optimised Swift program ends at a failed precondition or an overflow with an illegal instruction, and without a word.
// The compiler leaves the reason in the debug information, as the name of a function that is inlined at that instruction.
// The handler here looks it up. It takes no lock and calls no malloc, because the thread may have stopped inside either.

#define _GNU_SOURCE
#include "crash_report.h"
#include "mapped_file.h"

#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

// The other threads go on meanwhile, so the look-up must not keep a broken node alive.
enum { LOOK_UP_SECONDS = 3, PLACES = 4 };

static const struct {
    int number;
    const char *words;
} fatal_signals[] = {
    {SIGILL, "a failed check (SIGILL)"},       {SIGTRAP, "a failed check (SIGTRAP)"},
    {SIGSEGV, "a bad address (SIGSEGV)"},      {SIGBUS, "a bad address (SIGBUS)"},
    {SIGFPE, "an arithmetic error (SIGFPE)"}, {SIGABRT, "an abort (SIGABRT)"},
};
enum { SIGNALS = sizeof fatal_signals / sizeof fatal_signals[0] };

// The linker defines it.
extern const char __executable_start[];

static uint64_t own_node;
static bool is_json;
static atomic_flag has_crashed = ATOMIC_FLAG_INIT;
static _Thread_local volatile bool is_reporting;
static atomic_flag has_written = ATOMIC_FLAG_INIT;

static struct {
    int signal_index;
    uintptr_t address;
    char thread[17], reason[256], place[1024];
    int places;
} crash;

// Leaves out what would need an escape in the log.
static void append(char *text, size_t size, const char *more) {
    size_t length = strlen(text);
    for (; *more && length + 1 < size; more++) {
        if (*more >= ' ' && *more <= '~' && *more != '"' && *more != '\\') text[length++] = *more;
    }
    text[length] = 0;
}

// The header of libbacktrace is in a folder that only GCC searches.
struct backtrace_state;
typedef void (*on_error)(void *, const char *, int);
typedef int (*on_line)(void *, uintptr_t, const char *, int, const char *);
typedef void (*on_symbol)(void *, uintptr_t, const char *, uintptr_t, uintptr_t);
struct backtrace_state *backtrace_create_state(const char *, int, on_error, void *);
int backtrace_full(struct backtrace_state *, int, on_line, on_error, void *);
int backtrace_syminfo(struct backtrace_state *, uintptr_t, on_symbol, on_error, void *);

static void ignore_error(void *data, const char *message, int code) {}

static void add_place(const char *place) {
    if (crash.places++ > 0) append(crash.place, sizeof crash.place, " < ");
    append(crash.place, sizeof crash.place, place);
}

static int add_line(void *data, uintptr_t address, const char *file, int line, const char *function) {
    static const char failure[] = "Swift runtime failure: ";
    if (function && strncmp(function, failure, strlen(failure)) == 0) {
        if (!crash.reason[0]) append(crash.reason, sizeof crash.reason, function + strlen(failure));
        return 0;
    }
    const char *own = file ? strstr(file, "Sources/") : NULL;
    if (!own || line == 0 || strstr(own, "crash_report.c")) return 0;
    char place[256];
    snprintf(place, sizeof place, "%s:%d", own + strlen("Sources/"), line);
    add_place(place);
    return crash.places >= PLACES;
}

static void add_symbol(void *data, uintptr_t address, const char *name, uintptr_t start, uintptr_t size) {
    if (name) add_place(name);
}

static void look_up(void) {
    struct backtrace_state *state = backtrace_create_state("/proc/self/exe", 0, ignore_error, NULL);
    if (!state) return;
    backtrace_full(state, 0, add_line, ignore_error, NULL);
    if (crash.places == 0) backtrace_syminfo(state, crash.address, add_symbol, ignore_error, NULL);
}

// gmtime_r takes a lock.
static void format_time(char *text, size_t size) {
    long seconds = time(NULL), day = seconds / 86400;
    int year = 1970, month = 0;
    for (;;) {
        static const int lengths[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
        bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
        int length = lengths[month] + (month == 1 && is_leap);
        if (day < length) break;
        day -= length;
        month = (month + 1) % 12;
        year += month == 0;
    }
    snprintf(text, size, "%d-%02d-%02ldT%02ld:%02ld:%02ld", year, month + 1, day + 1, seconds / 3600 % 24,
             seconds / 60 % 60, seconds % 60);
}

static void unblock(int number) {
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
}

// Writes what is known, and lets the signal do what it would have done.
static void finish(int unused) {
    if (atomic_flag_test_and_set(&has_written)) return;
    char now[32], line[2048];
    format_time(now, sizeof now);
    int length = snprintf(
        line, sizeof line,
        is_json ? "{\"time\":\"%sZ\",\"level\":\"critical\",\"label\":\"redoubt\",\"message\":\"this node has crashed\","
                  "\"address\":\"%#" PRIxPTR "\",\"node\":\"%" PRIu64 "\",\"place\":\"%s\",\"reason\":\"%s\","
                  "\"thread\":\"%s\"}\n"
                : "%s+0000 critical redoubt: address=%#" PRIxPTR " node=%" PRIu64 " place=\"%s\" reason=\"%s\" "
                  "thread=\"%s\" [Node] this node has crashed\n",
        now, crash.address - (uintptr_t)__executable_start, own_node, crash.places ? crash.place : "unknown",
        crash.reason[0] ? crash.reason : fatal_signals[crash.signal_index].words, crash.thread);
    (void)!write(STDERR_FILENO, line, length);
    int number = fatal_signals[crash.signal_index].number;
    signal(number, SIG_DFL);
    unblock(number);
    raise(number);
    // The first process of a container ignores its own signals.
    _exit(128 + number);
}

static void handle(int number, siginfo_t *information, void *context) {
    mapped_end_failed_copy(number, information);
    // The look-up itself fails on a stack that is broken.
    if (is_reporting) finish(0);
    while (atomic_flag_test_and_set(&has_crashed)) pause();
    is_reporting = true;
    while (fatal_signals[crash.signal_index].number != number) crash.signal_index++;
#if defined(__x86_64__)
    crash.address = ((ucontext_t *)context)->uc_mcontext.gregs[REG_RIP];
#elif defined(__aarch64__)
    crash.address = ((ucontext_t *)context)->uc_mcontext.pc;
#endif
    char thread[17] = "";
    prctl(PR_GET_NAME, thread);
    append(crash.thread, sizeof crash.thread, thread);
    signal(SIGALRM, finish);
    unblock(SIGALRM);
    alarm(LOOK_UP_SECONDS);
    look_up();
    finish(0);
}

void redoubt_report_crashes(uint64_t node, bool as_json) {
    own_node = node;
    is_json = as_json;
    struct sigaction action = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO | SA_NODEFER};
    for (int index = 0; index < SIGNALS; index++) sigaction(fatal_signals[index].number, &action, NULL);
}
