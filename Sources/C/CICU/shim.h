#include <stdbool.h>
#include <unicode/ucnv.h>
#include <unicode/ucsdet.h>

// ICU's functions are macros that add its version to their names, and Swift does not see those.

typedef struct {
    const char *name;
    int confidence;
} redoubt_encoding_guess;

/// Writes at most `room` guesses, the best first, and returns their number.
static inline int redoubt_detect_encoding(const void *text, int count, redoubt_encoding_guess *guesses, int room) {
    UErrorCode status = U_ZERO_ERROR;
    UCharsetDetector *detector = ucsdet_open(&status);
    ucsdet_setText(detector, (const char *)text, count, &status);
    int32_t found = 0;
    const UCharsetMatch **matches = ucsdet_detectAll(detector, &found, &status);
    if (found > room) found = room;
    for (int index = 0; index < found; index++) {
        guesses[index].name = ucsdet_getName(matches[index], &status);
        guesses[index].confidence = ucsdet_getConfidence(matches[index], &status);
    }
    ucsdet_close(detector);
    return found;
}

/// The encoding that a byte-order mark names, or NULL.
static inline const char *redoubt_marked_encoding(const void *text, int count, int *mark_bytes) {
    UErrorCode status = U_ZERO_ERROR;
    return ucnv_detectUnicodeSignature((const char *)text, count, mark_bytes, &status);
}

/// Converts text to UTF-8, piece by piece.
typedef struct {
    UConverter *from, *to;
    UChar pivot[1024], *pivot_source, *pivot_target;
} redoubt_converter;

/// False if ICU knows no such encoding. The converter must be closed in either case.
static inline bool redoubt_open_converter(redoubt_converter *converter, const char *name) {
    UErrorCode status = U_ZERO_ERROR;
    // ICU would take any other name for that of a file.
    converter->from = ucnv_countAliases(name, &status) > 0 ? ucnv_open(name, &status) : NULL;
    converter->to = ucnv_open("UTF-8", &status);
    converter->pivot_source = converter->pivot_target = converter->pivot;
    if (!converter->from || U_FAILURE(status)) return false;
    ucnv_setToUCallBack(converter->from, UCNV_TO_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
    return U_SUCCESS(status);
}

static inline void redoubt_close_converter(redoubt_converter *converter) {
    ucnv_close(converter->from);
    ucnv_close(converter->to);
}

/// `*length` is the room in `target`, and then what was written. False at the first bytes that are no character.
static inline bool redoubt_convert(redoubt_converter *converter, const void *bytes, long count, bool is_last,
                                   void *target, long *length) {
    UErrorCode status = U_ZERO_ERROR;
    const char *source = count > 0 ? (const char *)bytes : "";
    char *end = (char *)target;
    ucnv_convertEx(converter->to, converter->from, &end, end + *length, &source, source + count, converter->pivot,
                   &converter->pivot_source, &converter->pivot_target, converter->pivot + 1024, false, is_last, &status);
    if (U_FAILURE(status)) {
        // The text before the fault is still in the pivot.
        UErrorCode rest = U_ZERO_ERROR;
        ucnv_convertEx(converter->to, converter->from, &end, (char *)target + *length, &source, source, converter->pivot,
                       &converter->pivot_source, &converter->pivot_target, converter->pivot + 1024, false, false, &rest);
    }
    *length = end - (char *)target;
    return U_SUCCESS(status);
}
