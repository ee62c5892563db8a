// What layers with a recurrence do, against the rules, bit by bit; and that it is the same in pieces.
#include "unit/llm/hip/naive.h"

static void heads(struct hip_stream *s)
{
    enum { ROWS = 5, HEADS = 3 };
    static const uint32_t widths[] = {1, 8, 15, 40};
    for (size_t t = 0; t < 4; t++) {
        const uint32_t width = widths[t], each = HEADS * width;
        const size_t ld = 2 * each + 3;
        float *x = naive_random(ROWS * ld, 3, 1), *y = naive_random(ROWS * (size_t)each, 2, 2),
              *e = naive_copy(y, ROWS * each);
        for (int silu = 0; silu < 2; silu++) {
            for (size_t i = 0; i < ROWS * (size_t)each; i++) {
                const float g = x[i / each * ld + i % each / width * 2 * width + width + i % width];
                const float sigmoid = 1.0f / (1.0f + hip_math_exp(-g));
                e[i] = e[i] * (silu ? g * sigmoid : sigmoid);
            }
            hip_gate(s, &(struct hip_gate){.gates = x + width,
                                           .ldg = ld,
                                           .stride = 2 * width,
                                           .y = y,
                                           .rows = ROWS,
                                           .heads = HEADS,
                                           .width = width,
                                           .silu = silu});
            naive_same("gate", e, y, ROWS * (size_t)each);
        }
        for (size_t i = 0; i < ROWS * (size_t)each; i++)
            e[i] = x[i / each * ld + i % each / width * 2 * width + i % width];
        hip_pick(s, &(struct hip_pick){.x = x,
                                       .ldx = ld,
                                       .stride = 2 * width,
                                       .y = y,
                                       .ldy = each,
                                       .rows = ROWS,
                                       .heads = HEADS,
                                       .width = width});
        naive_same("pick", e, y, ROWS * (size_t)each);
        free(x), free(y), free(e);
    }
}

static const uint32_t pieces[] = {1, 2, 9, 1, 4};
enum { ROWS = 17 };  // all pieces

static void convolution(struct hip_stream *s)
{
    static const uint32_t columns[] = {1, 16, 37};
    for (size_t t = 0; t < 6; t++) {
        const uint32_t c = columns[t / 2], width = t % 2 ? 4 : 2;
        float *x = naive_random(ROWS * c, 2, 1), *w = naive_random(c * width, 1, 2), *y = naive_random(ROWS * c, 1, 3);
        float *before = calloc(c * width, sizeof *before);
        for (uint32_t p = 0, at = 0; p < 5; at += pieces[p++])
            hip_convolve(s, &(struct hip_convolve){x + at * c, w, before, y + at * c, pieces[p], c, width});
        for (uint32_t i = 0; i < ROWS * c; i++) {
            float sum = 0;
            for (uint32_t k = 0; k < width; k++)
                sum = fmaf(w[i % c * width + k], i / c + k + 1 < width ? 0 : x[i + (k + 1) * c - width * c], sum);
            const float e = sum * (1.0f / (1.0f + hip_math_exp(-sum)));
            naive_same("convolve", &e, y + i, 1);
        }
        free(x), free(w), free(y), free(before);
    }
}

static void delta_of(struct hip_stream *s, uint32_t dim)
{
    enum { HEADS = 4, KEYS = 2 };
    const uint32_t ld = (2 * KEYS + HEADS) * dim, each = HEADS * dim;
    float *x = naive_random((size_t)ROWS * ld, 1, 1), *rates = naive_random(2 * ROWS * HEADS, 3, 2),
          *fixed = naive_random(2 * HEADS, 2, 3), *y = naive_random((size_t)ROWS * each, 1, 4);
    float *state = calloc((size_t)each * dim, sizeof *state), *own = calloc((size_t)each * dim, sizeof *own);
    rates[ROWS * HEADS + 1] = 30;
    for (int h = 0; h < HEADS; h++) fixed[HEADS + h] = -fabsf(fixed[HEADS + h]);
    for (uint32_t p = 0, at = 0; p < 5; at += pieces[p++])
        hip_delta(s, &(struct hip_delta){.q = x + (size_t)at * ld,
                                         .k = x + (size_t)at * ld + KEYS * dim,
                                         .v = x + (size_t)at * ld + 2 * KEYS * dim,
                                         .ld = ld,
                                         .writes = rates + at * HEADS,
                                         .forgets = rates + (ROWS + at) * HEADS,
                                         .bias = fixed,
                                         .decay = fixed + HEADS,
                                         .state = state,
                                         .y = y + (size_t)at * each,
                                         .rows = pieces[p],
                                         .heads = HEADS,
                                         .key_heads = KEYS,
                                         .dim = dim});
    for (uint32_t i = 0; i < ROWS; i++) {
        for (uint32_t c = 0; c < each; c++) {
            const uint32_t h = c / dim;
            const float *q = x + (size_t)i * ld + h % KEYS * dim, *k = q + KEYS * dim;
            const float open = rates[(ROWS + i) * HEADS + h] + fixed[h];
            const float soft = open > 20 ? open : hip_math_log(1.0f + hip_math_exp(open));
            const float kept = hip_math_exp(fixed[HEADS + h] * soft);
            const float rate = 1.0f / (1.0f + hip_math_exp(-rates[i * HEADS + h]));
            float *column = own + (size_t)h * dim * dim + c % dim, known = 0, e = 0;
            for (uint32_t d = 0; d < dim; d++) known = fmaf(column[d * dim] * kept, k[d], known);
            const float change = (x[(size_t)i * ld + 2 * KEYS * dim + c] - known) * rate;
            for (uint32_t d = 0; d < dim; d++) {
                column[d * dim] = fmaf(k[d], change, column[d * dim] * kept);
                e = fmaf(column[d * dim], q[d], e);
            }
            naive_same("delta", &e, y + (size_t)i * each + c, 1);
        }
    }
    naive_same("delta's state", own, state, (size_t)each * dim);
    free(x), free(rates), free(fixed), free(y), free(state), free(own);
}

static void delta(struct hip_stream *s)
{
    delta_of(s, 8);
    delta_of(s, 20);
    delta_of(s, 128);
}

static void heads_equal_the_rule(void **state)
{
    (void)state, on_every_device(heads);
}
static void convolutions_equal_the_rule(void **state)
{
    (void)state, on_every_device(convolution);
}
static void the_delta_rule_is_one_in_pieces(void **state)
{
    (void)state, on_every_device(delta);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(heads_equal_the_rule),
                                       cmocka_unit_test(convolutions_equal_the_rule),
                                       cmocka_unit_test(the_delta_rule_is_one_in_pieces)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
