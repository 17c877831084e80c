#ifndef REDOUBT_C_SCRIPTS_H
#define REDOUBT_C_SCRIPTS_H

#include <stddef.h>

/// The paths of the text files, such as `../../../cluster/up`, with a null pointer at their end.
const char *const *redoubt_script_paths(void);

/// The contents of these files in the same order, as they were when the program was built, with a zero byte after each.
const char *redoubt_script_contents(void);

/// The bytes of `cluster/models/default.model`. Sets `count` to their number.
const unsigned char *redoubt_default_model(size_t *count);

#endif
