#include <lz4.h>
#include <snappy-c.h>
#include <zstd.h>
