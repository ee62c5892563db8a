#include "llm/model/linear.h"

#include "core/check.h"
#include "llm/model/int8_linear.h"
#include "llm/model/matrices.h"
#include "llm/model/tensors.h"
#include "llm/model/views.h"

// --- One matrix ---

// Types that hip_gemm can read directly, on any device.
static bool is_plain(const struct hip_weight *w)
{
    return w->type == HIP_WEIGHT_F32 && !w->pairs;
}

void linear_product(struct hip_stream *stream, const struct hip_weight *w, uint32_t rows, const float *x,
                    const float *add, float *y, uint32_t ldy)
{
    if (!is_plain(w)) {
        hip_frozen(stream, &(struct hip_frozen){
                               .weight = *w, .x = x, .add = add, .y = y, .ldx = w->columns, .ldy = ldy, .rows = rows});
        return;
    }
    hip_gemm(stream, &(struct hip_gemm){.m = rows,
                                        .n = w->rows,
                                        .k = w->columns,
                                        .transpose_b = true,
                                        .a = x,
                                        .b = w->data,
                                        .add = add,
                                        .c = y,
                                        .lda = w->columns,
                                        .ldb = w->columns,
                                        .ldc = ldy});
}

void linear_product_back(struct hip_stream *stream, const struct hip_weight *w, uint32_t rows, const float *dy,
                         uint32_t lddy, const float *add, float *dx)
{
    if (!is_plain(w)) {
        hip_frozen(stream, &(struct hip_frozen){.weight = *w,
                                                .x = dy,
                                                .add = add,
                                                .y = dx,
                                                .ldx = lddy,
                                                .ldy = w->columns,
                                                .rows = rows,
                                                .back = true});
        return;
    }
    hip_gemm(stream, &(struct hip_gemm){.m = rows,
                                        .n = w->columns,
                                        .k = w->rows,
                                        .a = dy,
                                        .b = w->data,
                                        .add = add,
                                        .c = dx,
                                        .lda = lddy,
                                        .ldb = w->columns,
                                        .ldc = w->columns});
}

void linear_weight_grad(struct hip_stream *stream, uint32_t rows, const float *dy, uint32_t lddy, uint32_t out,
                        const float *x, uint32_t in, float *dw, bool accumulate)
{
    hip_gemm(stream, &(struct hip_gemm){.m = out,
                                        .n = in,
                                        .k = rows,
                                        .transpose_a = true,
                                        .a = dy,
                                        .b = x,
                                        .add = accumulate ? dw : NULL,
                                        .c = dw,
                                        .lda = lddy,
                                        .ldb = in,
                                        .ldc = in});
}

// --- Matrices that read the same rows ---

// Whether `next` goes on where `w` ends, and its heads' rows lie in the same order.
static bool lies_behind(const struct hip_weight *next, const struct hip_weight *w)
{
    const char *end = (const char *)w->data + w->rows * hip_weight_row_size(w->type, w->columns);
    const uint32_t head = w->pairs ? w->rows / w->pairs : 0, next_head = next->pairs ? next->rows / next->pairs : 0;
    return next->data == end && next->type == w->type && head == next_head;
}

// Matrix `p` of the layer, and with it those of its neighbours that lie right behind it, as one: a product fewer.
// Returns the first that isn't among them. `back`: only what is one contraction in gradients too.
static enum projection joined(const struct layer_weights *layer, enum projection p, enum projection end, bool back,
                              struct hip_weight *out)
{
    *out = *model_views_matrix(layer, p);
    for (p++; p < end && (is_plain(out) || !back); p++) {
        const struct hip_weight *next = model_views_matrix(layer, p);
        if (!lies_behind(next, out)) break;
        out->rows += next->rows;
        out->pairs += next->pairs;
    }
    return p;
}

// Result of the adapter's first factor for matrix `p`: [rows, rank].
static float *low_of(const struct forward *pass, uint32_t layer, enum projection p)
{
    return pass->layers[layer].low + (size_t)p * forward_rows(pass) * pass->config->adapter.rank;
}

static float adapter_scale(const struct adapter *a)
{
    return a->alpha / (float)a->rank;
}

// [rank, in] of matrix `p`.
static const float *first_factor(const struct forward *pass, const float *adapter, uint32_t layer, enum projection p)
{
    const struct model_config *c = pass->config;
    return c->adapter.first_frozen ? pass->weights->first_factors + tensors_frozen_at(c, layer, p)
                                   : adapter + tensors_of_layer(c, layer).adapter[p].a;
}

// y [rows, out at l->ldy] of matrix `p`.
static void adapter_forward(const struct forward *pass, const struct linear *l, enum projection p, float *y)
{
    const uint32_t rank = pass->config->adapter.rank;
    const struct tensors_layer t = tensors_of_layer(pass->config, l->layer);
    struct hip_weight a = {.rows = rank}, b = {.columns = rank};
    check(matrices_has(pass->config, l->layer, p, &b.rows, &a.columns));
    size_t row = 0;
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++) {
        const uint32_t rows = s->sequences * s->rows;
        float *low = low_of(pass, l->layer, p) + row * rank, *out = y + row * l->ldy;
        if (s->adapter) {
            a.data = first_factor(pass, s->adapter, l->layer, p);
            b.data = s->adapter + t.adapter[p].b;
            linear_product(pass->stream, &a, rows, l->x + row * a.columns, NULL, low, rank);
            hip_scale(pass->stream, &(struct hip_scale){.x = low,
                                                        .count = (size_t)rows * rank,
                                                        .factor = adapter_scale(&pass->config->adapter)});
            linear_product(pass->stream, &b, rows, low, out, out, l->ldy);
        }
        row += rows;
    }
}

void linear_forward(const struct forward *pass, const struct linear *l)
{
    const struct layer_weights *layer = &pass->weights->layers[l->layer];
    const uint32_t rows = forward_rows(pass), targets = pass->config->adapter.targets;
    size_t at = 0;
    struct hip_weight w;
    if (pass->int8) {
        int8_linear_forward(pass, l);
        return;
    }
    if (pass->observe) pass->observe(pass->observe_context, l->layer, l->from, l->x, rows);
    for (enum projection p = l->from; p < l->end; at += w.rows) {
        p = joined(layer, p, l->end, false, &w);
        linear_product(pass->stream, &w, rows, l->x, l->add ? l->add + at : NULL, l->y + at, l->ldy);
    }
    at = 0;
    for (enum projection p = l->from; p < l->end; p++) {
        if (targets >> p & 1) adapter_forward(pass, l, p, l->y + at);
        at += model_views_matrix(layer, p)->rows;
    }
}

// --- Gradients ---

// `dy` [rows, out at l->lddy] of matrix `p`; its part of the input's gradient joins l->dx.
static void adapter_backward(const struct backward *b, const struct linear_grad *l, enum projection p, const float *dy)
{
    const struct forward *pass = b->pass;
    const struct model_config *c = pass->config;
    const uint32_t rows = forward_rows(pass), rank = c->adapter.rank;
    const struct tensors_layer t = tensors_of_layer(c, l->layer);
    const float *adapter = pass->spans[0].adapter;
    struct hip_weight first = {first_factor(pass, adapter, l->layer, p), HIP_WEIGHT_F32, rank, 0, 0};
    struct hip_weight second = {adapter + t.adapter[p].b, HIP_WEIGHT_F32, 0, rank, 0};
    check(matrices_has(c, l->layer, p, &second.rows, &first.columns));
    linear_weight_grad(pass->stream, rows, dy, l->lddy, second.rows, low_of(pass, l->layer, p), rank,
                       b->grads + t.adapter[p].b, b->accumulate);
    if (c->adapter.first_frozen && !l->dx) return;
    linear_product_back(pass->stream, &second, rows, dy, l->lddy, NULL, b->dlow);
    hip_scale(pass->stream,
              &(struct hip_scale){.x = b->dlow, .count = (size_t)rows * rank, .factor = adapter_scale(&c->adapter)});
    if (!c->adapter.first_frozen)
        linear_weight_grad(pass->stream, rows, b->dlow, rank, rank, l->x, first.columns, b->grads + t.adapter[p].a,
                           b->accumulate);
    if (l->dx) linear_product_back(pass->stream, &first, rows, b->dlow, rank, l->dx, l->dx);
}

void linear_backward(const struct backward *back, const struct linear_grad *l)
{
    const struct forward *pass = back->pass;
    const struct layer_weights *layer = &pass->weights->layers[l->layer];
    const uint32_t rows = forward_rows(pass), targets = pass->config->adapter.targets;
    size_t at = 0;
    struct hip_weight w;
    if (pass->int8) {
        int8_linear_backward(back, l);
        return;
    }
    for (enum projection p = l->from; p < l->end; at += w.rows) {
        const float *add = p > l->from ? l->dx : NULL;
        p = joined(layer, p, l->end, true, &w);
        if (back->params)
            linear_weight_grad(pass->stream, rows, l->dy + at, l->lddy, w.rows, l->x, w.columns,
                               backward_grad(back, &w), back->accumulate);
        if (l->dx) linear_product_back(pass->stream, &w, rows, l->dy + at, l->lddy, add, l->dx);
    }
    at = 0;
    for (enum projection p = l->from; p < l->end; p++) {
        if (targets >> p & 1) adapter_backward(back, l, p, l->dy + at);
        at += model_views_matrix(layer, p)->rows;
    }
}
