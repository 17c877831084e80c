// Low trees make all their comparisons for many rows at once. That is faster than one path for each row.
#include "CScoring.h"
#include "vectors.h"

bool redoubt_has_wide_vectors(void) {
#if defined(__x86_64__)
    return __builtin_cpu_supports("avx2");
#else
    return false;
#endif
}

typedef struct {
    float threshold;
    /// Eight times the column.
    int32_t offset;
} node;

typedef struct {
    floats front, back;
} rows;

INLINE rows branch(node node, const float *columns, rows left, rows right) {
    const float *column = columns + 2 * (long)node.offset;
    return (rows){choose(EIGHT(column) > node.threshold, right.front, left.front),
                  choose(EIGHT(column + 8) > node.threshold, right.back, left.back)};
}

// The outputs of the subtree at node i, by its height.
#define OUTPUT_0(i) (rows){(floats)values[i], (floats)values[i]}
#define OUTPUT_1(i) branch(nodes[i], columns, OUTPUT_0(2 * (i)), OUTPUT_0(2 * (i) + 1))
#define OUTPUT_2(i) branch(nodes[i], columns, OUTPUT_1(2 * (i)), OUTPUT_1(2 * (i) + 1))
#define OUTPUT_3(i) branch(nodes[i], columns, OUTPUT_2(2 * (i)), OUTPUT_2(2 * (i) + 1))
#define OUTPUT_4(i) branch(nodes[i], columns, OUTPUT_3(2 * (i)), OUTPUT_3(2 * (i) + 1))

INLINE void sum(const node *nodes, const float *values, long count, const float *columns, float *sums) {
    floats front = 0, back = 0;
    for (; count > 0; count--, nodes += 16, values += 32) {
        rows output = OUTPUT_4(1);
        front += output.front;
        back += output.back;
    }
    EIGHT(sums) = front;
    EIGHT(sums + 8) = back;
}

WIDE static void sum_wide(const node *nodes, const float *values, long count, const float *columns, float *sums) {
    sum(nodes, values, count, columns, sums);
}

void redoubt_sum_low_trees(const void *nodes, const float *values, long count, const float *columns, float *sums,
                           bool wide) {
    wide ? sum_wide(nodes, values, count, columns, sums) : sum(nodes, values, count, columns, sums);
}

/// Adds the outputs of up to eight trees. Each step of a walk waits for the one before, so they take turns.
INLINE float walk(const node *nodes, const float *values, int count, const float *row, float sum) {
    unsigned long places[8] = {1, 1, 1, 1, 1, 1, 1, 1};
    UNROLLED for (int step = 0; step < REDOUBT_LOW_TREE_HEIGHT; step++)
        UNROLLED for (int tree = 0; tree < count; tree++) {
            node node = nodes[16 * tree + places[tree]];
            places[tree] = 2 * places[tree] + (row[(uint32_t)node.offset / 8] > node.threshold);
            // Keeps the compiler from putting the steps of one tree together again.
            __asm__ volatile("" : "+r"(places[tree]));
        }
    UNROLLED for (int tree = 0; tree < count; tree++) sum += values[32 * tree + places[tree]];
    return sum;
}

float redoubt_walk_low_trees(const void *all, const float *values, long count, const float *row) {
    const node *nodes = all;
    float sum = 0;
    for (; count >= 8; count -= 8, nodes += 8 * 16, values += 8 * 32) sum = walk(nodes, values, 8, row, sum);
    for (; count > 0; count--, nodes += 16, values += 32) sum = walk(nodes, values, 1, row, sum);
    return sum;
}
