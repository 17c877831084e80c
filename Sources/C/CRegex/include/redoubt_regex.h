// RE2's regular expressions for Swift. A compiled one may be used by several threads at once.
#pragma once

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct redoubt_regex redoubt_regex;

/// Never null. The program and its caches take at most `max_bytes`.
redoubt_regex *redoubt_regex_new(const char *pattern, size_t length, bool ignores_case, size_t max_bytes);
void redoubt_regex_free(redoubt_regex *regex);

/// Null if the pattern has compiled.
const char *redoubt_regex_error(const redoubt_regex *regex);
/// The number of its instructions.
int redoubt_regex_size(const redoubt_regex *regex);
/// Whether it matches anywhere in the UTF-8 text.
bool redoubt_regex_search(const redoubt_regex *regex, const void *text, size_t length);

#ifdef __cplusplus
}
#endif
