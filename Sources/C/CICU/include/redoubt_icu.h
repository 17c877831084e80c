#ifndef REDOUBT_ICU_H
#define REDOUBT_ICU_H

// ICU's own headers stay out of Swift: Foundation has another version of them, and its functions are macros.

#include <stdbool.h>

typedef struct {
    const char *name;
    int confidence;
} redoubt_encoding_guess;

/// Writes at most `room` guesses, the best first, and returns their number.
int redoubt_detect_encoding(const void *text, int count, redoubt_encoding_guess *guesses, int room);

/// The encoding that a byte-order mark names, or NULL.
const char *redoubt_marked_encoding(const void *text, int count, int *mark_bytes);

/// Converts text to UTF-8, piece by piece.
typedef struct redoubt_converter redoubt_converter;

/// NULL if ICU knows no such encoding.
redoubt_converter *redoubt_open_converter(const char *name);

/// Takes NULL too.
void redoubt_close_converter(redoubt_converter *converter);

/// `*length` is the room in `target`, and then what was written. False at the first bytes that are no character.
bool redoubt_convert(redoubt_converter *converter, const void *bytes, long count, bool is_last, void *target,
                     long *length);

#endif
