#ifndef REDOUBT_C_VERSION_H
#define REDOUBT_C_VERSION_H

/// The content of the file VERSION, with its line end.
const char *redoubt_version(void);

#endif
