#include "CEmbeddedFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

const char *const *redoubt_script_paths(void) {
    static const char *const paths[] = {
#define FILE(path) #path limit(0) if_empty(#path, )
#include "script_files.h"
#undef FILE
        NULL};
    return paths;
}

const char *redoubt_script_contents(void) {
    static const char contents[] = {
#define FILE(path) #path suffix(, 0, ) if_empty(0, )
#include "script_files.h"
#undef FILE
        0};
    return contents;
}

const unsigned char *redoubt_default_model(size_t *count) {
    static const unsigned char model[] = {
#embed "../../../cluster/models/default.model"
    };
    *count = sizeof model;
    return model;
}
