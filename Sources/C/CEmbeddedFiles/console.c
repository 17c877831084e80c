#include "CEmbeddedFiles.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

const char *const *redoubt_console_paths(void) {
    static const char *const paths[] = {
#define FILE(path) #path limit(0) if_empty(#path, )
#include "console_files.h"
#undef FILE
        NULL};
    return paths;
}

const char *redoubt_console_contents(void) {
    static const char contents[] = {
#define FILE(path) #path suffix(, 0, ) if_empty(0, )
#include "console_files.h"
#undef FILE
        0};
    return contents;
}
