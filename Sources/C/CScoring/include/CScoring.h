// The inner loops of scoring. They are C because Swift can't choose vector instructions at run time.
//
// Each lane of a vector does the same IEEE 754 operations in the same order at every width, and none is fused. So all
// processors give the same results, bit for bit.
#pragma once

#include <stdbool.h>
#include <stdint.h>

/// Whether the processor has vectors of eight floats (AVX2). Only then may `wide` be true below.
bool redoubt_has_wide_vectors(void);

/// Asks for memory that will be read soon.
static inline void redoubt_prefetch(const void *start, long bytes) {
    for (long offset = 0; offset < bytes; offset += 64) __builtin_prefetch((const char *)start + offset);
}

/// Positions in the parameters, as in `TransformerLayout.Block`.
typedef struct {
    long attentionGain, query, queryBias, keyValue, output, hiddenGain, expand, expandBias, contract, contractBias;
} redoubt_block;

/// A transformer's shape, and positions in its parameters. With one block, `first` is not used.
typedef struct {
    long width, feedForward, blocks;
    long embedding, finalGain, head, headBias;
    redoubt_block first, last;
} redoubt_transformer;

/// Consecutive payments of one user.
typedef struct {
    /// 16 bytes for each, as from `TokenPlacement`.
    const uint8_t *places;
    /// From 1 to 31.
    long count;
    /// The number of the first, and how many earlier payments the state holds: from 0 to 15.
    long position, filled;
} redoubt_payments;

/// Adds the payments to the user's state, and returns the logit of the last.
float redoubt_transformer_advance(const redoubt_transformer *shape, const float *parameters, const float *ring_biases,
                                  redoubt_payments payments, float *state, bool wide);

enum { REDOUBT_LOW_TREE_HEIGHT = 4, REDOUBT_LOW_TREE_ROWS = 16 };

/// The sums of `count` trees of height 4 for 16 rows. `nodes` and `values` are those of `FlatTrees`, and `columns` has the
/// 16 values of one column after the other.
void redoubt_sum_low_trees(const void *nodes, const float *values, long count, const float *columns, float *sums,
                           bool wide);

/// The same sum for one row.
float redoubt_walk_low_trees(const void *nodes, const float *values, long count, const float *row);
