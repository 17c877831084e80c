#include "CAPIDescription.h"

// A C compiler embeds the file at once; the Swift compiler takes 20 seconds for an array literal of its bytes.
#pragma clang diagnostic ignored "-Wc23-extensions"

const char *redoubt_openapi(void) {
    static const char text[] = {
#embed "../../Base/API/openapi.yaml" suffix(, 0)
    };
    return text;
}
