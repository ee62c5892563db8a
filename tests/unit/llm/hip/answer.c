// Profiles answer-q8 and lesson-q8 against their rules (docs/specs/numerics.md), bit by bit: every type, odd
// shapes, several threads, each instruction set and the GPUs' kernels; and a row alone as among others.
#include "unit/llm/hip/naive.h"

enum { BLOCK = 32, BYTES_MAX = 210, MANY_ROWS = 33 };  // GPUs take tiles for so many

static const enum hip_weight_type types[] = {HIP_WEIGHT_Q4_0, HIP_WEIGHT_Q4_1,   HIP_WEIGHT_Q8_0,   HIP_WEIGHT_Q5_0,
                                             HIP_WEIGHT_Q4_K, HIP_WEIGHT_Q6_K,   HIP_WEIGHT_Q5_1,   HIP_WEIGHT_Q5_K,
                                             HIP_WEIGHT_Q3_K, HIP_WEIGHT_IQ4_NL, HIP_WEIGHT_IQ4_XS, HIP_WEIGHT_MXFP4};

static bool has_least(enum hip_weight_type type)
{
    return type == HIP_WEIGHT_Q4_1 || type == HIP_WEIGHT_Q5_1 || type == HIP_WEIGHT_Q4_K || type == HIP_WEIGHT_Q5_K;
}

// Where a block's scale lies.
static size_t scale_at(enum hip_weight_type type)
{
    static const uint8_t at[HIP_WEIGHT_TYPES] = {[HIP_WEIGHT_Q6_K] = 208,
                                                 [HIP_WEIGHT_Q3_K] = 108,
                                                 [HIP_WEIGHT_Q2_K] = 80,
                                                 [HIP_WEIGHT_TQ1_0] = 52,
                                                 [HIP_WEIGHT_TQ2_0] = 64};
    return at[type];
}

// A scale of a layer's size, whose other bits stay.
static void mend_scale(enum hip_weight_type type, uint8_t *block)
{
    uint8_t *scale = block + scale_at(type);
    if (type == HIP_WEIGHT_MXFP4) {
        *scale = (uint8_t)(116 + *scale % 8);
        return;
    }
    scale[1] = (uint8_t)((scale[1] & 0x83) | 0x20);
    if (has_least(type) || type == HIP_WEIGHT_Q2_K) scale[3] = (uint8_t)((scale[3] & 0x83) | 0x24);
}

// A block of 32 as the rule has it: (scale * integer + least) for each column.
struct block {
    int32_t number[BLOCK];  // with the scales of Q3_K's and Q6_K's halves inside
    float scale, least;
};

static int half_bits(const uint8_t *p)
{
    return p[0] | p[1] << 8;
}

static float half_at(const uint8_t *p)
{
    return hip_weight_from_f16((uint16_t)half_bits(p));
}

static int nibble(const uint8_t *p, int i)
{
    return i < 16 ? p[i] & 15 : p[i - 16] >> 4;
}

static const int iq4[16] = {-127, -104, -83, -65, -49, -35, -22, -10, 1, 13, 25, 38, 53, 69, 89, 113},
                 mxfp4[16] = {0, 1, 2, 3, 4, 6, 8, 12, 0, -1, -2, -3, -4, -6, -8, -12};

static struct block block_at(enum hip_weight_type type, const uint8_t *row, size_t b)
{
    struct block o = {{0}, 0, 0};
    const uint8_t *p = row + b / (hip_weight_block(type) / BLOCK) * hip_weight_block_size(type);
    const int part = (int)(b % 8);
    o.scale = type == HIP_WEIGHT_MXFP4 ? ldexpf(1, p[0] - 128) : half_at(p + scale_at(type));
    for (int i = 0; i < BLOCK; i++) {
        if (type == HIP_WEIGHT_Q4_0) o.number[i] = nibble(p + 2, i) - 8;
        if (type == HIP_WEIGHT_Q4_1) o.number[i] = nibble(p + 4, i);
        if (type == HIP_WEIGHT_Q8_0) o.number[i] = (int8_t)p[2 + i];
        if (type == HIP_WEIGHT_Q5_0) o.number[i] = nibble(p + 6, i) + 16 * (p[2 + i / 8] >> i % 8 & 1) - 16;
        if (type == HIP_WEIGHT_Q4_K) o.number[i] = p[16 + 32 * (part / 2) + i] >> 4 * (part % 2) & 15;
        if (type == HIP_WEIGHT_Q5_1) o.number[i] = nibble(p + 8, i) + 16 * (p[4 + i / 8] >> i % 8 & 1);
        if (type == HIP_WEIGHT_IQ4_NL) o.number[i] = iq4[nibble(p + 2, i)];
        if (type == HIP_WEIGHT_IQ4_XS) o.number[i] = iq4[nibble(p + 8 + 16 * part, i)];
        if (type == HIP_WEIGHT_MXFP4) o.number[i] = mxfp4[nibble(p + 1, i)];
        if (type == HIP_WEIGHT_Q5_K)
            o.number[i] = (p[48 + 32 * (part / 2) + i] >> 4 * (part % 2) & 15) + 16 * (p[16 + i] >> part & 1);
        if (type == HIP_WEIGHT_Q3_K) {
            const uint8_t *s = p + 96;
            const int which = 2 * part + i / 16, scale = (s[which % 8] >> 4 * (which / 8) & 15) +
                                                         16 * (s[8 + which % 4] >> 2 * (which / 4) & 3) - 32;
            const int low = p[32 + 32 * (part / 4) + i] >> 2 * (part % 4) & 3;
            o.number[i] = (low + 4 * (p[i] >> part & 1) - 4) * scale;
        }
        if (type == HIP_WEIGHT_Q6_K) {
            const int low = p[64 * (part / 4) + 32 * (part % 2) + i] >> 4 * (part % 4 / 2) & 15;
            const int high = p[128 + 32 * (part / 4) + i] >> 2 * (part % 4) & 3;
            o.number[i] = (low + 16 * high - 32) * (int8_t)p[192 + 2 * part + i / 16];
        }
    }
    if (type == HIP_WEIGHT_IQ4_XS)
        o.scale *= (float)((p[4 + part / 2] >> 4 * (part % 2) & 15) + 16 * (half_bits(p + 2) >> 2 * part & 3) - 32);
    if (type == HIP_WEIGHT_Q4_1 || type == HIP_WEIGHT_Q5_1) o.least = half_at(p + 2);
    if (type == HIP_WEIGHT_Q4_K || type == HIP_WEIGHT_Q5_K) {
        const uint8_t *s = p + 4;
        const int scale = part < 4 ? s[part] & 63 : (s[part + 4] & 15) + 16 * (s[part - 4] >> 6);
        const int least = part < 4 ? s[part + 4] & 63 : (s[part + 4] >> 4) + 16 * (s[part] >> 6);
        o.scale *= (float)scale;
        o.least = -(half_at(p + 2) * (float)least);
    }
    return o;
}

// `whole`: the largest integer of an activation.
static float naive_answer(const struct hip_frozen *a, size_t i, uint32_t j, float whole)
{
    float acc = 0;
    const uint8_t *row = hip_weight_row(&a->weight, j);
    for (size_t b = 0; b < a->weight.columns / BLOCK; b++) {
        const float *x = a->x + i * a->ldx + b * BLOCK;
        const struct block w = block_at(a->weight.type, row, b);
        float most = 0;
        for (int k = 0; k < BLOCK; k++) most = fabsf(x[k]) > most ? fabsf(x[k]) : most;
        const bool nothing = most < 0x1p-100f;
        const float scale = nothing ? 0 : most / whole, up = nothing ? 0 : whole / most;
        int32_t sum = 0, all = 0;
        for (int k = 0; k < BLOCK; k++) {
            const int32_t q = (int32_t)rintf(x[k] * up);
            sum += q * w.number[k];
            all += q;
        }
        acc = fmaf(w.scale * scale, (float)sum, acc);
        if (has_least(a->weight.type)) acc = fmaf(w.least, scale * (float)all, acc);
    }
    return a->add ? a->add[i * a->ldy + j] + acc : acc;
}

// Any bytes, with scales that are numbers of a layer's size.
static uint8_t *random_matrix(enum hip_weight_type type, uint32_t rows, uint32_t columns, uint64_t seed)
{
    const size_t size = rows * hip_weight_row_size(type, columns), block = hip_weight_block_size(type);
    uint8_t *p = malloc(size + 1);
    struct rng r = rng_from(seed, 9);
    assert_non_null(p);
    for (size_t i = 0; i < size; i++) p[i] = (uint8_t)rng_u32(&r);
    for (size_t at = 0; at < size; at += block) mend_scale(type, p + at);
    return p;
}

struct shape {
    uint32_t rows, out, in, pairs, add;  // add: 0 none, 1 another matrix, 2 y itself
};

static void one_shape(struct hip_stream *s, enum hip_weight_type type, const struct shape *shape, float whole)
{
    const size_t ldx = shape->in + 3, ldy = shape->out + 5, size = shape->rows * ldy;
    uint8_t *w = random_matrix(type, shape->out, shape->in, 1);
    float *x = naive_random(shape->rows * ldx, 4, 2), *add = naive_random(size, 1, 3), *y = naive_random(size, 1, 4);
    memset(x, 0, BLOCK * sizeof *x);  // a block of nothing
    struct hip_frozen a = {.weight = {w, type, shape->out, shape->in, shape->pairs}, .x = x, .y = y, .ldx = ldx};
    a.add = shape->add == 1 ? add : shape->add ? y : NULL;
    a.ldy = ldy;
    a.rows = shape->rows;
    float *expected = naive_copy(y, size);
    for (size_t i = 0; i < a.rows; i++)
        for (uint32_t j = 0; j < shape->out; j++) expected[i * ldy + j] = naive_answer(&a, i, j, whole);
    hip_frozen(s, &a);
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    char what[96];
    snprintf(what, sizeof what, "%s, %u rows, %ux%u", hip_weight_name(type), shape->rows, shape->out, shape->in);
    naive_same(what, expected, y, size);
    free(w), free(x), free(add), free(y), free(expected);
}

static void all_shapes(struct hip_stream *s)
{
    static const struct shape shapes[] = {{1, 8, 256, 0, 0},  {1, 37, 512, 0, 1},  {2, 16, 256, 0, 2},
                                          {9, 48, 512, 3, 1}, {17, 21, 256, 0, 0}, {1, 24, 256, 2, 2},
                                          {1, 9, 4352, 0, 0}, {5, 3, 8448, 0, 1},  {3, 24, 512, 2, 1},
                                          {4, 19, 256, 0, 0}, {14, 24, 256, 3, 0}, {130, 3, 256, 0, 1}};
    hip_stream_profile(s, HIP_PROFILE_ANSWER_Q8);
    for (size_t t = 0; t < sizeof types / sizeof *types; t++)
        for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) one_shape(s, types[t], shapes + i, 127);
}

static void products_equal_the_rule(void **state)
{
    on_every_device(all_shapes);
}

// ---- the way back ----

static float most_of(const float *x, size_t count)
{
    float most = 0;
    for (size_t i = 0; i < count; i++) most = fabsf(x[i]) > most ? fabsf(x[i]) : most;
    return most < 0x1p-100f ? 0 : most;
}

// Output (i, j), from column j of the matrix.
static float naive_back(const struct hip_frozen *a, size_t i, uint32_t j, const float *column)
{
    float total = a->add ? a->add[i * a->ldy + j] : 0;
    for (uint32_t n = 0; n < a->weight.rows; n += NAIVE_CHUNK) {
        float acc = 0;
        for (uint32_t g = n; g < n + NAIVE_CHUNK && g < a->weight.rows; g += BLOCK) {
            const uint32_t count = a->weight.rows - g < BLOCK ? a->weight.rows - g : BLOCK;
            const float *x = a->x + i * a->ldx + g, *w = column + g;
            const float x_most = most_of(x, count), w_most = most_of(w, count);
            const float x_up = x_most > 0 ? 127.0f / x_most : 0, w_up = w_most > 0 ? 63.0f / w_most : 0;
            int32_t sum = 0;
            for (uint32_t k = 0; k < count; k++) sum += (int32_t)rintf(x[k] * x_up) * (int32_t)rintf(w[k] * w_up);
            acc = fmaf(w_most / 63.0f * (x_most / 127.0f), (float)sum, acc);
        }
        total = n || a->add ? total + acc : acc;
    }
    return total;
}

static void one_back(struct hip_stream *s, enum hip_weight_type type, const struct shape *shape)
{
    const size_t ldx = shape->out + 3, ldy = shape->in + 5, size = shape->rows * ldy;
    uint8_t *w = random_matrix(type, shape->out, shape->in, 1);
    float *x = naive_random(shape->rows * ldx, 4, 2), *add = naive_random(size, 1, 3), *y = naive_random(size, 1, 4);
    float *row = malloc(shape->in * sizeof *row), *turned = malloc((size_t)shape->in * shape->out * sizeof *turned);
    struct hip_frozen a = {.weight = {w, type, shape->out, shape->in, shape->pairs}, .x = x, .y = y, .ldx = ldx};
    a.add = shape->add == 1 ? add : shape->add ? y : NULL;
    a.ldy = ldy;
    a.rows = shape->rows;
    a.back = true;
    for (uint32_t n = 0; n < shape->out; n++) {
        hip_weight_unpack(type, hip_weight_row(&a.weight, n), 0, shape->in, row);
        for (uint32_t j = 0; j < shape->in; j++) turned[(size_t)j * shape->out + n] = row[j];
    }
    float *expected = naive_copy(y, size);
    for (size_t i = 0; i < a.rows; i++)
        for (uint32_t j = 0; j < shape->in; j++)
            expected[i * ldy + j] = naive_back(&a, i, j, turned + (size_t)j * shape->out);
    hip_frozen(s, &a);
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    char what[96];
    snprintf(what, sizeof what, "back, %s, %u rows, %ux%u", hip_weight_name(type), shape->rows, shape->out, shape->in);
    naive_same(what, expected, y, size);
    free(w), free(x), free(add), free(y), free(expected), free(row), free(turned);
}

static void shapes_back(struct hip_stream *s)
{
    static const struct shape shapes[] = {{7, 700, 256, 0, 1}, {2, 36, 512, 3, 2}, {1, 130, 256, 0, 0}};
    static const struct shape wide = {3, 33, 8448, 0, 2}, many = {4099, 9, 32, 0, 0};
    hip_stream_profile(s, HIP_PROFILE_LESSON_Q8);
    for (size_t t = 0; t < sizeof types / sizeof *types; t++)
        for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) one_back(s, types[t], shapes + i);
    one_back(s, HIP_WEIGHT_Q8_0, &wide);
    one_back(s, HIP_WEIGHT_Q8_0, &many);
}

static void lessons_forward(struct hip_stream *s)
{
    static const struct shape shapes[] = {
        {9, 48, 512, 3, 1}, {3, 13, 256, 0, 0}, {1, 9, 256, 0, 2}, {129, 2, 256, 0, 0}};
    hip_stream_profile(s, HIP_PROFILE_LESSON_Q8);
    for (size_t t = 0; t < sizeof types / sizeof *types; t++)
        for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) one_shape(s, types[t], shapes + i, 63);
}

static void lessons_equal_the_rule(void **state)
{
    on_every_device(shapes_back);
    on_every_device(lessons_forward);
}

static void extremes_of(struct hip_stream *s, enum hip_profile profile, float whole)
{
    enum { ROWS = MANY_ROWS, OUT = 8, IN = 256 };
    static const int fills[] = {0xff, 0x80, 0x7f};  // the largest and smallest integers ..
    hip_stream_profile(s, profile);
    for (size_t t = 0; t < sizeof types / sizeof *types; t++) {
        for (int fill = 0; fill < 6; fill++) {  // .. against the largest activations
            const size_t size = OUT * hip_weight_row_size(types[t], IN), block = hip_weight_block_size(types[t]);
            uint8_t *w = malloc(size);
            float *x = naive_random(ROWS * IN, 1, 1), *y = naive_random(ROWS * OUT, 1, 2), expected[ROWS * OUT];
            memset(w, fills[fill % 3], size);
            for (size_t at = 0; at < size; at += block) mend_scale(types[t], w + at);
            for (size_t i = 0; i < ROWS * IN; i++) x[i] = fill / 3 && i % 2 ? -3.0f : 3.0f;
            struct hip_frozen a = {.weight = {w, types[t], OUT, IN, 0}, .x = x, .y = y, .ldx = IN, .ldy = OUT};
            expected[0] = naive_answer(&a, 0, 0, whole);  // all rows are alike
            for (size_t i = 1; i < ROWS * OUT; i++) expected[i] = expected[0];
            for (a.rows = 5; a.rows <= ROWS; a.rows += ROWS - 5) {
                memset(y, 0, ROWS * OUT * sizeof *y);
                hip_frozen(s, &a);
                assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
                naive_same(hip_weight_name(types[t]), expected, y, a.rows * OUT);
            }
            free(w), free(x), free(y);
        }
    }
}

// The same on the way back.
static void extremes_back(struct hip_stream *s)
{
    enum { ROWS = 5, OUT = 64, IN = 32 };
    uint8_t w[OUT * 34];
    float x[ROWS * OUT], y[ROWS * IN], expected[ROWS * IN], row[IN], column[OUT];
    hip_stream_profile(s, HIP_PROFILE_LESSON_Q8);
    memset(w, 0x7f, sizeof w);
    for (size_t at = 0; at < sizeof w; at += 34) mend_scale(HIP_WEIGHT_Q8_0, w + at);
    struct hip_frozen a = {.weight = {w, HIP_WEIGHT_Q8_0, OUT, IN, 0}, .x = x, .y = y, .ldx = OUT, .ldy = IN};
    a.rows = ROWS;
    a.back = true;
    for (size_t i = 0; i < ROWS * OUT; i++) x[i] = i / OUT % 2 ? -3.0f : 3.0f;
    hip_weight_unpack(HIP_WEIGHT_Q8_0, w, 0, IN, row);  // they are all alike
    for (uint32_t i = 0; i < OUT; i++) column[i] = row[0];
    for (size_t i = 0; i < ROWS * IN; i++) expected[i] = naive_back(&a, i / IN, i % IN, column);
    hip_frozen(s, &a);
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    naive_same("the largest back", expected, y, ROWS * IN);
}

static void extremes(struct hip_stream *s)
{
    extremes_of(s, HIP_PROFILE_ANSWER_Q8, 127);
    extremes_of(s, HIP_PROFILE_LESSON_Q8, 63);
    extremes_back(s);
}

// Rows that several products read are rounded once on a GPU; written anew, they are rounded anew.
static void same_rows(struct hip_stream *s)
{
    enum { ROWS = 3, OUT = 16, IN = 256 };
    hip_stream_profile(s, HIP_PROFILE_ANSWER_Q8);
    uint8_t *w = random_matrix(HIP_WEIGHT_Q4_0, OUT, IN, 1), *v = random_matrix(HIP_WEIGHT_Q8_0, OUT, IN, 2);
    float *x = naive_random(ROWS * IN, 1, 3), *y[3], expected[3][ROWS * OUT];
    for (int i = 0; i < 3; i++) y[i] = naive_random(ROWS * OUT, 1, 4);
    for (int i = 0; i < 3; i++) {
        struct hip_frozen a = {.weight = {i == 1 ? v : w, i == 1 ? HIP_WEIGHT_Q8_0 : HIP_WEIGHT_Q4_0, OUT, IN, 0},
                               .x = x,
                               .y = y[i],
                               .ldx = IN,
                               .ldy = OUT,
                               .rows = ROWS};
        if (i == 2) hip_scale(s, &(struct hip_scale){.x = x, .count = IN, .factor = -3});
        for (size_t k = 0; k < ROWS * OUT; k++) expected[i][k] = naive_answer(&a, k / OUT, k % OUT, 127);
        hip_frozen(s, &a);
    }
    assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
    for (int i = 0; i < 3; i++) naive_same("rows read again", expected[i], y[i], ROWS * OUT), free(y[i]);
    free(w), free(v), free(x);
}

static void rows_may_be_read_again(void **state)
{
    on_every_device(same_rows);
}

static void the_largest_integers_fit(void **state)
{
    on_every_device(extremes);
}

// What is not finite stays so, for whoever checks the logits.
static void not_finite(struct hip_stream *s)
{
    enum { IN = 256 };
    hip_stream_profile(s, HIP_PROFILE_ANSWER_Q8);
    for (size_t t = 0; t < sizeof types / sizeof *types; t++) {
        uint8_t *w = random_matrix(types[t], 8, IN, 5);
        float *x = naive_random(MANY_ROWS * IN, 1, 6), *y = naive_random(MANY_ROWS * 8, 1, 7);
        for (size_t i = 0; i < MANY_ROWS; i++) x[i * IN + 70 + i] = i % 2 ? INFINITY : NAN;
        for (uint32_t rows = 1; rows <= MANY_ROWS; rows += rows == 1 ? 1 : MANY_ROWS - 2) {
            hip_frozen(s, &(struct hip_frozen){
                              .weight = {w, types[t], 8, IN, 0}, .x = x, .y = y, .ldx = IN, .ldy = 8, .rows = rows});
            assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
            for (size_t i = 0; i < 8 * rows; i++) assert_false(isfinite(y[i]));
        }
        free(w), free(x), free(y);
    }
}

static void what_is_not_finite_stays_so(void **state)
{
    on_every_device(not_finite);
}

#if defined(__aarch64__)
#include "llm/hip/cpu/answer.h"

// What a CPU has for 8 bits decides which kernel it takes: the others that it could take have the same bits.
static void every_kernel_of_aarch64_equals_the_rule(void **state)
{
    enum { ROWS = 5, OUT = 13, IN = 256 };
    cpu_kernel *const kernels[] = {answer_neon, answer_dotprod, answer_i8mm};
    struct cpu_worker worker = {.threads = 1, .scratch = calloc(CPU_SCRATCH, sizeof(float))};
    worker.shared = calloc(CPU_SCRATCH, sizeof(float));
    float *x = naive_random(ROWS * IN, 1, 6), y[ROWS * OUT];
    for (size_t k = 0; !k || kernels[k - 1] != answer_widest(); k++) {
        for (size_t t = 0; t < sizeof types / sizeof *types; t++) {
            uint8_t *w = random_matrix(types[t], OUT, IN, t);
            struct hip_frozen a = {.weight = {w, types[t], OUT, IN, 0}, .x = x, .y = y, .ldx = IN, .ldy = OUT};
            for (a.rows = 1; a.rows <= ROWS; a.rows++) {
                const struct answer_launch launch = {&a, a.rows % 2 ? ANSWER_MOST : LESSON_MOST};
                kernels[k](&launch, &worker);
                for (size_t i = 0; i < a.rows * OUT; i++)
                    assert_true(y[i] == naive_answer(&a, i / OUT, (uint32_t)(i % OUT), (float)launch.most));
            }
            free(w);
        }
    }
    free(x), free(worker.scratch), free(worker.shared);
}
#endif

// Matrices of floats, and everything in repro-fp32: the bits of the product with the unpacked matrix.
static void unpacked(struct hip_stream *s)
{
    enum { ROWS = 7, OUT = 40, IN = 768 };
    float *x = naive_random(ROWS * IN, 1, 2), *y = naive_random(ROWS * OUT, 1, 3),
          *expected = naive_copy(y, ROWS * OUT);
    float *back = naive_random(ROWS * IN, 1, 4), *expected_back = naive_copy(back, ROWS * IN);
    float *full = malloc(sizeof(float) * OUT * IN);
    for (enum hip_weight_type type = 0; type < HIP_WEIGHT_TYPES; type++) {
        const bool floats = !hip_weight_block(type) || hip_weight_block(type) == 1;
        uint8_t *w = floats ? malloc(OUT * IN * sizeof(float)) : random_matrix(type, OUT, IN, 8);
        for (size_t i = 0; floats && i < OUT * IN * hip_weight_block_size(type); i++)
            w[i] = (uint8_t)(i % hip_weight_block_size(type) == hip_weight_block_size(type) - 1 ? 0x3c : i * 37);
        const struct hip_weight m = {w, type, OUT, IN, 0};
        for (uint32_t j = 0; j < OUT; j++) hip_weight_unpack(type, hip_weight_row(&m, j), 0, IN, full + j * IN);
        hip_stream_profile(s, floats ? HIP_PROFILE_ANSWER_Q8 : HIP_PROFILE_REPRO_FP32);
        hip_gemm(s, &(struct hip_gemm){.m = ROWS,
                                       .n = OUT,
                                       .k = IN,
                                       .transpose_b = true,
                                       .a = x,
                                       .b = full,
                                       .c = expected,
                                       .lda = IN,
                                       .ldb = IN,
                                       .ldc = OUT});
        hip_frozen(s, &(struct hip_frozen){.weight = m, .x = x, .y = y, .ldx = IN, .ldy = OUT, .rows = ROWS});
        assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
        naive_same(hip_weight_name(type), expected, y, ROWS * OUT);
        hip_gemm(s, &(struct hip_gemm){.m = ROWS,
                                       .n = IN,
                                       .k = OUT,
                                       .a = y,
                                       .b = full,
                                       .add = expected_back,
                                       .c = expected_back,
                                       .lda = OUT,
                                       .ldb = IN,
                                       .ldc = IN});
        hip_frozen(s,
                   &(struct hip_frozen){
                       .weight = m, .x = y, .add = back, .y = back, .ldx = OUT, .ldy = IN, .rows = ROWS, .back = true});
        assert_int_equal(hip_stream_wait(s), CORE_ERR_OK);
        naive_same(hip_weight_name(type), expected_back, back, ROWS * IN);
        free(w);
    }
    free(x), free(y), free(expected), free(back), free(expected_back), free(full);
}

static void other_products_are_those_of_the_unpacked_matrix(void **state)
{
    on_every_device(unpacked);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(products_equal_the_rule),
        cmocka_unit_test(lessons_equal_the_rule),
        cmocka_unit_test(rows_may_be_read_again),
        cmocka_unit_test(the_largest_integers_fit),
        cmocka_unit_test(what_is_not_finite_stays_so),
        cmocka_unit_test(other_products_are_those_of_the_unpacked_matrix),
#if defined(__aarch64__)
        cmocka_unit_test(every_kernel_of_aarch64_equals_the_rule),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
