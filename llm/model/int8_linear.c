#include "llm/model/int8_linear.h"

#include "core/check.h"
#include "llm/model/views.h"

// A layer's matrices in the flat vector: the first one of each, and then the end.
static const enum projection firsts[] = {PROJECTION_Q, PROJECTION_OUT, PROJECTION_GATE, PROJECTION_DOWN, PROJECTIONS};

// A trained matrix [out, in], and its rounded forms.
struct matrix {
    struct hip_weight floats;
    struct hip_int8 rows, columns;
};

// ---- memory ----

// The shape of the matrix that begins with projection `p`.
static struct hip_weight shape_of(const struct model_config *c, enum projection p)
{
    struct hip_weight w = {0};
    config_projection(c, p, &w.rows, &w.columns);
    if (p == PROJECTION_Q) w.rows = config_qkv_width(c);
    if (p == PROJECTION_GATE) w.rows *= 2;
    return w;
}

// Bytes of a layer's matrices before projection `end`.
static uint64_t size_before(const struct model_config *c, enum projection end)
{
    uint64_t size = 0;
    for (const enum projection *p = firsts; *p < end; p++)
        size += 2 * hip_int8_size(shape_of(c, *p).rows, shape_of(c, *p).columns);
    return size;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

struct int8_operands int8_operands_take(struct workspace *w, const struct model_config *c, uint32_t rows,
                                        uint32_t head_rows)
{
    const uint64_t matrices = c->layers * size_before(c, PROJECTIONS) + 2 * hip_int8_size(c->vocab, c->width);
    uint64_t outputs = hip_int8_size(head_rows, c->vocab);
    uint64_t inputs = 0;
    for (const enum projection *p = firsts; *p < PROJECTIONS; p++) {
        outputs = larger(outputs, hip_int8_size(rows, shape_of(c, *p).rows));
        inputs = larger(inputs, hip_int8_size(rows, shape_of(c, *p).columns));
    }
    struct int8_operands operands = {.matrices = workspace_take(w, matrices / sizeof(float))};
    operands.rows = workspace_take(w, larger(inputs, outputs) / sizeof(float));
    operands.gradients = workspace_take(w, outputs / sizeof(float));
    operands.inputs = workspace_take(w, inputs / sizeof(float));
    return operands;
}

static struct matrix matrix_at(const struct forward *pass, struct hip_weight w, uint64_t offset)
{
    char *at = pass->int8->matrices + offset;
    return (struct matrix){
        w, {at, w.rows, w.columns, true}, {at + hip_int8_size(w.rows, w.columns), w.columns, w.rows, true}};
}

static struct matrix matrix_of(const struct forward *pass, uint32_t layer, enum projection p)
{
    struct hip_weight w = shape_of(pass->config, p);
    w.data = model_views_matrix(&pass->weights->layers[layer], p)->data;
    return matrix_at(pass, w, layer * size_before(pass->config, PROJECTIONS) + size_before(pass->config, p));
}

static struct matrix head_of(const struct forward *pass)
{
    return matrix_at(pass, pass->weights->head, pass->config->layers * size_before(pass->config, PROJECTIONS));
}

// ---- sources ----

static struct hip_source floats_of(const float *x, size_t ld, uint32_t rows, uint32_t columns)
{
    return (struct hip_source){.x = x, .ld = ld, .rows = rows, .columns = columns};
}

static struct hip_source norm_of(const float *x, const float *rstd, const struct hip_weight *weight, uint32_t rows)
{
    struct hip_source s = floats_of(x, weight->columns, rows, weight->columns);
    s.type = HIP_SOURCE_NORM;
    s.weight = weight->data;
    s.rstd = rstd;
    return s;
}

// The rows that matrix `p` reads.
static struct hip_source input_of(const struct forward *pass, uint32_t layer, enum projection p)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass);
    if (p == PROJECTION_Q) return norm_of(l->x, l->attention_rstd, &w->attention_norm, rows);
    if (p == PROJECTION_OUT) return floats_of(l->attended, config_queries(c), rows, config_queries(c));
    if (p == PROJECTION_GATE) return norm_of(l->middle, l->feed_rstd, &w->feed_norm, rows);
    check(p == PROJECTION_DOWN);
    struct hip_source s = floats_of(l->gate_up, model_gate_up_ld(c), rows, c->inner);
    s.type = HIP_SOURCE_SWIGLU;
    return s;
}

// ---- products ----

static void round_matrix(const struct forward *pass, struct matrix m, bool backward)
{
    const struct hip_weight *w = &m.floats;
    if (!backward) m.columns.data = NULL;
    hip_int8_round(pass->stream,
                   &(struct hip_int8_round){floats_of(w->data, w->columns, w->rows, w->columns), m.rows, m.columns});
}

void int8_round_matrices(const struct forward *pass, bool backward)
{
    for (uint32_t layer = 0; layer < pass->config->layers; layer++)
        for (const enum projection *p = firsts; *p < PROJECTIONS; p++)
            round_matrix(pass, matrix_of(pass, layer, *p), backward);
    round_matrix(pass, head_of(pass), backward);
}

// y = add + x W^T.
static void multiply(const struct forward *pass, struct matrix m, struct hip_source x, const float *add, float *y,
                     size_t ldy)
{
    const struct hip_int8 rows = {pass->int8->rows, x.rows, x.columns, false};
    hip_int8_round(pass->stream, &(struct hip_int8_round){.source = x, .rows = rows});
    hip_int8_gemm(pass->stream, &(struct hip_int8_gemm){rows, m.rows, add, y, ldy});
}

// dW = dy^T x and dx = dy W; dx may be NULL.
static void multiply_back(const struct backward *back, struct matrix m, struct hip_source x, struct hip_source dy,
                          float *dx, bool accumulate)
{
    struct hip_stream *stream = back->pass->stream;
    const struct int8_operands *o = back->pass->int8;
    const struct hip_int8 rows = {dx ? o->rows : NULL, dy.rows, dy.columns, false};
    const struct hip_int8 gradients = {o->gradients, dy.columns, dy.rows, false};
    const struct hip_int8 inputs = {o->inputs, x.columns, x.rows, true};
    float *dw = backward_grad(back, &m.floats);
    hip_int8_round(stream, &(struct hip_int8_round){dy, rows, gradients});
    hip_int8_round(stream, &(struct hip_int8_round){.source = x, .columns = inputs});
    hip_int8_gemm(stream, &(struct hip_int8_gemm){gradients, inputs, accumulate ? dw : NULL, dw, x.columns});
    if (dx) hip_int8_gemm(stream, &(struct hip_int8_gemm){rows, m.columns, NULL, dx, x.columns});
}

void int8_linear_forward(const struct forward *pass, const struct linear *l)
{
    multiply(pass, matrix_of(pass, l->layer, l->from), input_of(pass, l->layer, l->from), l->add, l->y, l->ldy);
}

void int8_linear_backward(const struct backward *back, const struct linear_grad *l)
{
    const struct matrix m = matrix_of(back->pass, l->layer, l->from);
    struct hip_source dy = floats_of(l->dy, l->lddy, forward_rows(back->pass), m.floats.rows);
    if (l->from == PROJECTION_GATE) {
        dy.type = HIP_SOURCE_SWIGLU_GRAD;
        dy.dy = back->dwide;
    }
    multiply_back(back, m, input_of(back->pass, l->layer, l->from), dy, l->dx, back->accumulate);
}

void int8_head_forward(const struct forward *pass, const struct head_activations *head, uint32_t rows)
{
    multiply(pass, head_of(pass), norm_of(head->x, head->rstd, &pass->weights->final_norm, rows), NULL, head->logits,
             pass->config->vocab);
}

void int8_head_backward(const struct backward *back, const struct head_activations *head, uint32_t rows,
                        bool accumulate)
{
    const struct forward *pass = back->pass;
    const uint32_t vocab = pass->config->vocab;
    multiply_back(back, head_of(pass), norm_of(head->x, head->rstd, &pass->weights->final_norm, rows),
                  floats_of(head->logits, vocab, rows, vocab), back->dnarrow, accumulate);
}
