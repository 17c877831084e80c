#include "redoubt_regex.h"

#include <re2/re2.h>

struct redoubt_regex : re2::RE2 {
    using RE2::RE2;
};

redoubt_regex *redoubt_regex_new(const char *pattern, size_t length, bool ignores_case, size_t max_bytes) {
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_case_sensitive(!ignores_case);
    options.set_max_mem(static_cast<int64_t>(max_bytes));
    return new redoubt_regex({pattern, length}, options);
}

void redoubt_regex_free(redoubt_regex *regex) { delete regex; }

const char *redoubt_regex_error(const redoubt_regex *regex) { return regex->ok() ? nullptr : regex->error().c_str(); }

int redoubt_regex_size(const redoubt_regex *regex) { return regex->ProgramSize(); }

bool redoubt_regex_search(const redoubt_regex *regex, const void *text, size_t length) {
    return regex->Match({static_cast<const char *>(text), length}, 0, length, RE2::UNANCHORED, nullptr, 0);
}
