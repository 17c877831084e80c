#include "CEmbeddedFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

const char *redoubt_openapi(void) {
    static const char text[] = {
#embed "../../Base/API/openapi.yaml" suffix(, 0)
    };
    return text;
}
