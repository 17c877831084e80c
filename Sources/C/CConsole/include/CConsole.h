#ifndef REDOUBT_C_CONSOLE_H
#define REDOUBT_C_CONSOLE_H

/// The paths of the console's files, such as `../../../console/index.html`, with a null pointer at their end.
const char *const *redoubt_console_paths(void);

/// The contents of these files in the same order, as they were when the program was built, with a zero byte after each.
const char *redoubt_console_contents(void);

#endif
