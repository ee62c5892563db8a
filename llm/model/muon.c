#include "llm/model/muon.h"

#include <math.h>
#include <sys/param.h>

#include "llm/hip/kernels.h"
#include "llm/model/workspace.h"

enum { ITERATIONS = 5, LAYER_MATRICES = 4, MATRICES_MAX = LAYER_MATRICES * CONFIG_LAYERS_MAX };

// Newton-Schulz maps a singular value s to 3.4445 s - 4.775 s^3 + 2.0315 s^5. On the matrix times SIZE, which is the
// fourth root of the last factor, that factor becomes 1, and so each product only adds to a scaled matrix.
#define LINEAR 3.4445f
#define CUBIC  (-3.35f)
#define SIZE   1.194f
// Times the root of the longer side, this gives an update whose root mean square is near 0.2, as AdamW's is.
#define GAIN 0.1675f
#define TINY 0x1p-100f  // a smaller sum of squares counts as no gradient

struct buffers {
    float *squares;  // one for each matrix
    float *gram;     // [side, side], where `side` is the matrix's shorter one
    void *lines;     // the matrix's lines along its longer side, as the left operand ..
    void *partners;  // .. and the right one; later the same two for `gram`
    void *crossing;  // its lines along the shorter side
};

bool muon_trains(const struct model_config *config, const struct tensor *tensor)
{
    return tensor->decays && tensor->offset > 0 && tensor->offset < tensors_final_norm(config);
}

static void list_matrices(const struct model_config *config, uint32_t layer, struct tensor out[LAYER_MATRICES])
{
    const struct tensors_layer at = tensors_of_layer(config, layer);
    const uint64_t offsets[LAYER_MATRICES] = {at.qkv, at.out, at.gate_up, at.down};
    for (uint32_t i = 0; i < LAYER_MATRICES; i++) out[i] = tensors_at(config, tensors_find(config, offsets[i]));
}

static struct buffers take_buffers(struct workspace *w, const struct model_config *config)
{
    struct tensor matrices[LAYER_MATRICES];
    uint64_t side = 0;
    uint64_t rounded = 0;
    list_matrices(config, 0, matrices);
    for (uint32_t i = 0; i < LAYER_MATRICES; i++) {
        side = MAX(side, MIN(matrices[i].rows, matrices[i].columns));
        rounded = MAX(rounded, hip_int8_size(matrices[i].rows, matrices[i].columns) / sizeof(float));
    }
    struct buffers b = {.squares = workspace_take(w, MATRICES_MAX)};
    b.gram = workspace_take(w, side * side);
    b.lines = workspace_take(w, rounded);
    b.partners = workspace_take(w, rounded);
    b.crossing = workspace_take(w, rounded);
    return b;
}

uint64_t muon_memory(const struct model_config *config)
{
    struct workspace w = {0};
    (void)take_buffers(&w, config);
    return w.used;
}

static void round_matrix(struct hip_stream *stream, struct hip_source x, struct hip_int8 rows, struct hip_int8 columns)
{
    hip_int8_round(stream, &(struct hip_int8_round){x, rows, columns});
}

static void scale(struct hip_stream *stream, float *x, size_t count, float factor)
{
    hip_scale(stream, &(struct hip_scale){x, count, factor});
}

// For a wide matrix: A = X X^T, B = CUBIC A + A A, X = LINEAR X + B X. For a tall one: A = X^T X, and X B.
static void iterate(struct hip_stream *stream, const struct buffers *b, float *x, uint32_t rows, uint32_t columns)
{
    const bool is_wide = rows <= columns;
    const uint32_t side = MIN(rows, columns);
    const uint32_t length = MAX(rows, columns);
    const struct hip_source matrix = {.x = x, .ld = columns, .rows = rows, .columns = columns};
    const struct hip_source gram = {.x = b->gram, .ld = side, .rows = side, .columns = side};
    const struct hip_int8 none = {0};
    const struct hip_int8 lines = {b->lines, side, length, false};
    const struct hip_int8 partners = {b->partners, side, length, true};
    const struct hip_int8 crossing = {b->crossing, length, side, is_wide};
    round_matrix(stream, matrix, is_wide ? lines : crossing, is_wide ? crossing : lines);
    round_matrix(stream, matrix, is_wide ? partners : none, is_wide ? none : partners);
    hip_int8_gemm(stream, &(struct hip_int8_gemm){lines, partners, NULL, b->gram, side});

    const struct hip_int8 left = {b->lines, side, side, false};
    const struct hip_int8 right = {b->partners, side, side, true};
    round_matrix(stream, gram, left, right);
    scale(stream, b->gram, (size_t)side * side, CUBIC);
    hip_int8_gemm(stream, &(struct hip_int8_gemm){left, right, b->gram, b->gram, side});

    round_matrix(stream, gram, is_wide ? left : none, is_wide ? none : right);
    scale(stream, x, (size_t)rows * columns, LINEAR);
    hip_int8_gemm(stream,
                  &(struct hip_int8_gemm){is_wide ? left : crossing, is_wide ? crossing : right, x, x, columns});
}

// Leaves Nesterov's momentum in place of the gradient, but for a factor.
static void add_momentum(const struct muon_step *s, const struct tensor *t, float *squares)
{
    float *g = s->grads + t->offset;
    float *m = s->momentum + t->offset;
    scale(s->stream, m, t->count, s->beta);
    hip_axpy(s->stream, &(struct hip_axpy){g, m, t->count, s->grad_scale});
    hip_axpy(s->stream, &(struct hip_axpy){m, g, t->count, s->beta / s->grad_scale});
    hip_sum_squares(s->stream, &(struct hip_sum_squares){.x = g, .out = squares, .count = t->count});
}

static void update_matrix(const struct muon_step *s, const struct buffers *b, const struct tensor *t, float squares)
{
    float *x = s->grads + t->offset;
    float *params = s->params + t->offset;
    scale(s->stream, params, t->count, s->keep);
    if (squares < TINY) return;
    scale(s->stream, x, t->count, SIZE / sqrtf(squares));
    for (int i = 0; i < ITERATIONS; i++) iterate(s->stream, b, x, t->rows, t->columns);
    const float gain = GAIN * sqrtf((float)MAX(t->rows, t->columns));
    hip_axpy(s->stream, &(struct hip_axpy){x, params, t->count, -(s->rate * gain)});
}

enum core_err muon_take_step(const struct muon_step *step)
{
    const struct buffers b = take_buffers(&(struct workspace){.base = step->memory}, step->config);
    struct tensor matrices[MATRICES_MAX];
    float squares[MATRICES_MAX];
    const uint32_t count = step->config->layers * LAYER_MATRICES;
    for (uint32_t layer = 0; layer < step->config->layers; layer++)
        list_matrices(step->config, layer, matrices + (size_t)layer * LAYER_MATRICES);
    for (uint32_t i = 0; i < count; i++) add_momentum(step, &matrices[i], b.squares + i);
    hip_download(step->stream, squares, b.squares, count * sizeof *squares);
    const enum core_err err = hip_stream_wait(step->stream);
    if (err) return err;
    for (uint32_t i = 0; i < count; i++) {
        if (!isfinite(squares[i])) return CORE_ERR_NON_FINITE;
        update_matrix(step, &b, &matrices[i], squares[i]);
    }
    return CORE_ERR_OK;
}
