#include "redoubt_icu.h"

#include <stdlib.h>
#include <unicode/ucnv.h>
#include <unicode/ucsdet.h>

enum { PIVOT_UNITS = 1024 };

struct redoubt_converter {
    UConverter *from, *to;
    UChar pivot[PIVOT_UNITS], *pivot_source, *pivot_target;
};

int redoubt_detect_encoding(const void *text, int count, redoubt_encoding_guess *guesses, int room) {
    UErrorCode status = U_ZERO_ERROR;
    UCharsetDetector *detector = ucsdet_open(&status);
    ucsdet_setText(detector, text, count, &status);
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

const char *redoubt_marked_encoding(const void *text, int count, int *mark_bytes) {
    UErrorCode status = U_ZERO_ERROR;
    return ucnv_detectUnicodeSignature(text, count, mark_bytes, &status);
}

redoubt_converter *redoubt_open_converter(const char *name) {
    UErrorCode status = U_ZERO_ERROR;
    // ICU would take any other name for that of a file.
    redoubt_converter *converter = ucnv_countAliases(name, &status) > 0 ? malloc(sizeof *converter) : NULL;
    if (!converter) return NULL;
    converter->from = ucnv_open(name, &status);
    converter->to = ucnv_open("UTF-8", &status);
    converter->pivot_source = converter->pivot_target = converter->pivot;
    ucnv_setToUCallBack(converter->from, UCNV_TO_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
    if (U_SUCCESS(status)) return converter;
    redoubt_close_converter(converter);
    return NULL;
}

void redoubt_close_converter(redoubt_converter *converter) {
    if (!converter) return;
    ucnv_close(converter->from);
    ucnv_close(converter->to);
    free(converter);
}

static bool convert(redoubt_converter *converter, const char *source, long count, bool is_last, char **target,
                    const char *limit) {
    UErrorCode status = U_ZERO_ERROR;
    ucnv_convertEx(converter->to, converter->from, target, limit, &source, source + count, converter->pivot,
                   &converter->pivot_source, &converter->pivot_target, converter->pivot + PIVOT_UNITS, false, is_last,
                   &status);
    return U_SUCCESS(status);
}

bool redoubt_convert(redoubt_converter *converter, const void *bytes, long count, bool is_last, void *target,
                     long *length) {
    char *end = target;
    const char *limit = end + *length;
    bool is_valid = convert(converter, count > 0 ? bytes : "", count, is_last, &end, limit);
    // The text before the fault is still in the pivot.
    if (!is_valid) convert(converter, "", 0, false, &end, limit);
    *length = end - (char *)target;
    return is_valid;
}
