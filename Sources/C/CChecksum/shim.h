#include <isa-l/crc.h>
#include <stddef.h>

/// CRC-32C (RFC 3720, appendix B.4) of less than 2 GiB, continuing from `seed` (0 to begin).
static inline uint32_t redoubt_crc32c(uint32_t seed, const void *bytes, size_t length) {
    return ~crc32_iscsi((unsigned char *)bytes, (int)length, ~seed);
}
