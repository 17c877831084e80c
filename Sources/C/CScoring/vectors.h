#pragma once

#pragma clang fp contract(off)
// Functions that take vectors are always inlined, so their calling convention does not matter.
#pragma clang diagnostic ignored "-Wpsabi"

/// The code is compiled into each of its callers, with the caller's instructions.
#define INLINE static inline __attribute__((always_inline))
#define UNROLLED _Pragma("clang loop unroll(full)")

#if defined(__x86_64__)
#define WIDE __attribute__((target("avx2")))
#else
#define WIDE
#endif

typedef float floats __attribute__((ext_vector_type(8), aligned(4), may_alias));
typedef int ints __attribute__((ext_vector_type(8)));

/// Eight floats at an address.
#define EIGHT(address) (*(floats *)(address))

/// In each lane `yes` where the mask is set, else `no`.
INLINE floats choose(ints mask, floats yes, floats no) { return (floats)((mask & (ints)yes) | (~mask & (ints)no)); }

INLINE floats larger(floats one, floats other) { return choose(one > other, one, other); }
