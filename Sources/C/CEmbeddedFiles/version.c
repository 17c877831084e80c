#include "CEmbeddedFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

const char *redoubt_version(void) {
    static const char text[] = {
#embed "../../../VERSION" suffix(, 0)
    };
    return text;
}
