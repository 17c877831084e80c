#include <archive.h>
#include <archive_entry.h>

// glibc declares it only with _GNU_SOURCE, which Swift does not define.
int memfd_create(const char *name, unsigned int flags);
