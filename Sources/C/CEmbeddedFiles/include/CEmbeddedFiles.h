// The files of the repository that are part of the program, as they were when it was built.
//
// They are embedded with C's `#embed`, which is instant, whereas the Swift compiler takes 20 seconds for an array
// literal with the bytes of openapi.yaml. Clang reports each embedded file as a dependency, so after an edit of one the
// build compiles the source that embeds it again.

#ifndef REDOUBT_C_EMBEDDED_FILES_H
#define REDOUBT_C_EMBEDDED_FILES_H

#include <stddef.h>

/// The content of the file VERSION, with its line end.
const char *redoubt_version(void);

/// The description of the API that every node serves: `openapi.yaml` (OpenAPI 3.1, UTF-8), with a zero byte at its end.
const char *redoubt_openapi(void);

/// The paths of the console's files, such as `../../../console/index.html`, with a null pointer at their end.
const char *const *redoubt_console_paths(void);

/// The contents of the console's files in the order of their paths, with a zero byte after each.
const char *redoubt_console_contents(void);

/// The paths of the text files of `cluster/`, such as `../../../cluster/up`, with a null pointer at their end.
const char *const *redoubt_script_paths(void);

/// The contents of those text files in the order of their paths, with a zero byte after each.
const char *redoubt_script_contents(void);

/// The bytes of `cluster/models/default.model`. Sets `count` to their number.
const unsigned char *redoubt_default_model(size_t *count);

#endif
