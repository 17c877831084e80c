// The transformer, layer by layer for several payments of a user.
//
// For each block the state has a ring of 16 keys and values. The keys are transposed, one row per number and one column
// per slot, so that a head scores all slots at once. The values are stored slot by slot.
#include <math.h>

#include "CScoring.h"
#include "vectors.h"

enum { WINDOW = 16, FIELDS = 16, KNOTS = 17, MOST_PAYMENTS = 31, MOST_WIDTH = 128, MOST_HIDDEN = 256 };

static const float zeros[2 * MOST_WIDTH];

INLINE float total(floats lanes) {
    float sum = 0;
    UNROLLED for (int lane = 0; lane < 8; lane++) sum += lanes[lane];
    return sum;
}

/// e^x for x up to 0, as `exponential` of the training.
INLINE floats exponential(floats x) {
    floats scaled = larger(x, -87.0f) * 1.442695041f;
    floats shifted = scaled + 12582912.0f;
    floats rest = scaled - (shifted - 12582912.0f);
    floats power = rest * 0.0013333558f + 0.0096181291f;
    power = power * rest + 0.0555041087f;
    power = power * rest + 0.2402265070f;
    power = power * rest + 0.6931471806f;
    power = power * rest + 1.0f;
    return power * (floats)(((ints)shifted - 0x4B400000 + 127) << 23);
}

/// The sum of the bytes' vectors, each interpolated between those of the two nearest knots.
INLINE void embed(const uint8_t *places, const float *table, long width, float *x) {
    for (long column = 0; column < width; column += 32) {
        floats sums[4] = {0};
        for (long field = 0; field < FIELDS; field++) {
            float upper = (places[field] & 15) * 0.0625f, lower = 1 - upper;
            const float *low = table + (field * KNOTS + (places[field] >> 4)) * width + column;
            UNROLLED for (int part = 0; part < 4; part++)
                sums[part] += lower * EIGHT(low + 8 * part) + upper * EIGHT(low + width + 8 * part);
        }
        UNROLLED for (int part = 0; part < 4; part++) EIGHT(x + column + 8 * part) = sums[part];
    }
}

/// y = x · gain ÷ √(mean x² + 1e-5) for each row.
INLINE void normalise(const float *x, long rows, const float *gain, long width, float *y) {
    for (; rows > 0; rows--, x += width, y += width) {
        floats squares = 0;
        for (long column = 0; column < width; column += 8) squares += EIGHT(x + column) * EIGHT(x + column);
        float inverse = 1 / __builtin_elementwise_sqrt(total(squares) / width + 1e-5f);
        for (long column = 0; column < width; column += 8)
            EIGHT(y + column) = EIGHT(x + column) * inverse * EIGHT(gain + column);
    }
}

/// `multiply` for one or two rows, whose sums stay in registers.
INLINE void multiply_rows(const float *x, bool two, long inputs, const float *weights, const float *bias, long outputs,
                          float *y) {
    for (long column = 0; column < outputs; column += 32) {
        floats first[4], second[4] = {0};
        UNROLLED for (int part = 0; part < 4; part++) {
            first[part] = EIGHT((bias ? bias : y) + column + 8 * part);
            if (two) second[part] = EIGHT((bias ? bias : y + outputs) + column + 8 * part);
        }
#pragma clang loop unroll_count(2)
        for (long input = 0; input < inputs; input++)
            UNROLLED for (int part = 0; part < 4; part++) {
                floats weight = EIGHT(weights + input * outputs + column + 8 * part);
                first[part] += x[input] * weight;
                if (two) second[part] += x[inputs + input] * weight;
            }
        UNROLLED for (int part = 0; part < 4; part++) {
            EIGHT(y + column + 8 * part) = first[part];
            if (two) EIGHT(y + outputs + column + 8 * part) = second[part];
        }
    }
}

/// y = bias + x·W for each row, or y += x·W without a bias. Narrow vectors have registers for one row only.
INLINE void multiply(const float *x, long rows, long inputs, const float *weights, const float *bias, long outputs,
                     float *y, bool wide) {
    for (; wide && rows >= 2; rows -= 2, x += 2 * inputs, y += 2 * outputs)
        multiply_rows(x, true, inputs, weights, bias, outputs, y);
    for (; rows > 0; rows--, x += inputs, y += outputs) multiply_rows(x, false, inputs, weights, bias, outputs, y);
}

/// Replaces four heads' queries by what they find in the ring. Each step is done for all four, so that none waits.
INLINE void attend(float *query, const float *keys, const float *values, const float *biases, int slot, int filled,
                   long width) {
    const ints lanes = {0, 1, 2, 3, 4, 5, 6, 7};
    const ints unseen[2] = {((slot - lanes) & 15) > filled, ((slot - 8 - lanes) & 15) > filled};
    floats scores[4][2] = {0};
    for (int number = 0; number < 8; number++)
        UNROLLED for (int head = 0; head < 4; head++) UNROLLED for (int half = 0; half < 2; half++)
            scores[head][half] += query[8 * head + number] * EIGHT(keys + (8 * head + number) * WINDOW + 8 * half);
    UNROLLED for (int head = 0; head < 4; head++) {
        UNROLLED for (int half = 0; half < 2; half++) {
            floats bias = EIGHT(biases + head * 2 * WINDOW + WINDOW - 1 - slot + 8 * half);
            // 1 / √8, for heads of 8 numbers.
            scores[head][half] = choose(unseen[half], -INFINITY, scores[head][half] * 0.353553391f + bias);
        }
        floats most = larger(scores[head][0], scores[head][1]);
        most = larger(most, most.s45670123);
        most = larger(most, most.s23016745);
        most = larger(most, most.s10325476);
        UNROLLED for (int half = 0; half < 2; half++) scores[head][half] -= most;
    }
    // The exponential of an unseen slot would be so small that processors take long for it.
    UNROLLED for (int head = 0; head < 4; head++) UNROLLED for (int half = 0; half < 2; half++)
        scores[head][half] = choose(unseen[half], 0, exponential(choose(unseen[half], 0, scores[head][half])));
    float shares[4][WINDOW];
    UNROLLED for (int head = 0; head < 4; head++) {
        __auto_type sums = scores[head][0].lo + scores[head][0].hi + scores[head][1].lo + scores[head][1].hi;
        float sum = (sums[0] + sums[1]) + (sums[2] + sums[3]);
        UNROLLED for (int half = 0; half < 2; half++) EIGHT(shares[head] + 8 * half) = scores[head][half] / sum;
    }
    floats found[4] = {0};
#pragma clang loop unroll_count(2)
    for (int place = 0; place < WINDOW; place++)
        UNROLLED for (int head = 0; head < 4; head++)
            found[head] += shares[head][place] * EIGHT(values + place * width + 8 * head);
    UNROLLED for (int head = 0; head < 4; head++) EIGHT(query + 8 * head) = found[head];
}

INLINE float advance(const redoubt_transformer *shape, long width, const float *weights, const float *biases,
                     redoubt_payments payments, float *keys, bool wide) {
    _Alignas(64) float embedded[MOST_PAYMENTS * MOST_WIDTH], normal[MOST_PAYMENTS * MOST_WIDTH],
        key_values[MOST_PAYMENTS * 2 * MOST_WIDTH], queries[WINDOW * MOST_WIDTH], hidden[WINDOW * MOST_HIDDEN];
    const long feed_forward = shape->feedForward;
    float *x = embedded;
    for (long row = 0; row < payments.count; row++)
        embed(payments.places + row * FIELDS, weights + shape->embedding, width, x + row * width);

    for (long left = shape->blocks; left > 0; left--, keys += 2 * WINDOW * width, biases += width / 8 * 2 * WINDOW) {
        const redoubt_block *block = left == 1 ? &shape->last : &shape->first;
        float *values = keys + WINDOW * width;
        // All payments leave keys and values. Only those go on whose output the last one's logit depends on.
        long rows = left == 1 ? 1 : payments.count < WINDOW ? payments.count : WINDOW, skipped = payments.count - rows;
        normalise(x, payments.count, weights + block->attentionGain, width, normal);
        multiply(normal, payments.count, width, weights + block->keyValue, zeros, 2 * width, key_values, wide);
        multiply(normal + skipped * width, rows, width, weights + block->query, weights + block->queryBias, width,
                 queries, wide);
        for (long row = 0; row < payments.count; row++) {
            int slot = (payments.position + row) & (WINDOW - 1);
            const float *key = key_values + row * 2 * width;
            for (long number = 0; number < width; number++) keys[number * WINDOW + slot] = key[number];
            for (long column = 0; column < width; column += 8)
                EIGHT(values + slot * width + column) = EIGHT(key + width + column);
            for (long column = 0; row >= skipped && column < width; column += 32)
                attend(queries + (row - skipped) * width + column, keys + column * WINDOW, values + column,
                       biases + column / 8 * 2 * WINDOW, slot, (int)(payments.filled + row), width);
        }
        x += skipped * width;
        payments.count = rows;
        payments.position += skipped;
        payments.filled += skipped;

        multiply(queries, rows, width, weights + block->output, 0, width, x, wide);
        normalise(x, rows, weights + block->hiddenGain, width, normal);
        multiply(normal, rows, width, weights + block->expand, weights + block->expandBias, feed_forward, hidden, wide);
        for (long place = 0; place < rows * feed_forward; place += 8)
            EIGHT(hidden + place) = larger(EIGHT(hidden + place), 0);
        for (long row = 0; row < rows; row++)
            for (long column = 0; column < width; column += 8)
                EIGHT(x + row * width + column) += EIGHT(weights + block->contractBias + column);
        multiply(hidden, rows, feed_forward, weights + block->contract, 0, width, x, wide);
    }

    normalise(x, 1, weights + shape->finalGain, width, normal);
    floats sum = 0;
    for (long column = 0; column < width; column += 8)
        sum += EIGHT(normal + column) * EIGHT(weights + shape->head + column);
    return total(sum) + weights[shape->headBias];
}

WIDE static float advance_wide(const redoubt_transformer *shape, const float *weights, const float *biases,
                               redoubt_payments payments, float *state) {
    // The usual width gets code of its own, without loops over columns.
    return shape->width == 32 ? advance(shape, 32, weights, biases, payments, state, true)
                              : advance(shape, shape->width, weights, biases, payments, state, true);
}

float redoubt_transformer_advance(const redoubt_transformer *shape, const float *parameters, const float *ring_biases,
                                  redoubt_payments payments, float *state, bool wide) {
    return wide ? advance_wide(shape, parameters, ring_biases, payments, state)
                : advance(shape, shape->width, parameters, ring_biases, payments, state, false);
}
