// `dx` holds the gradient of a block's output, and is replaced by that of its input.
#include "llm/model/backward.h"

#include "core/check.h"
#include "llm/model/experts.h"
#include "llm/model/inputs.h"
#include "llm/model/int8_linear.h"
#include "llm/model/shared_kv.h"
#include "llm/model/linear.h"
#include "llm/model/matrices.h"
#include "llm/model/row_tree.h"

float *backward_grad(const struct backward *back, const struct hip_weight *w)
{
    return back->grads + ((const float *)w->data - back->params);
}

// From `dnarrow`, the gradient after the norm; the residual branch's gradient `add` joins it.
static void norm_grad(const struct backward *b, const float *x, const struct hip_weight *weight, const float *rstd,
                      uint32_t rows, const float *add, float *dx, bool accumulate)
{
    hip_norm_grad(b->pass->stream, &(struct hip_norm_grad){.dy = b->dnarrow,
                                                           .x = x,
                                                           .weight = weight->data,
                                                           .rstd = rstd,
                                                           .add = add,
                                                           .dx = dx,
                                                           .dweight = b->params ? backward_grad(b, weight) : NULL,
                                                           .rows = rows,
                                                           .width = b->pass->config->width,
                                                           .accumulate = accumulate,
                                                           .means = b->pass->config->form.means});
}

// Gradient of a block's input, from `dnarrow`, the gradient of its first matrices' input.
static void part_grad(const struct backward *b, const float *x, const struct hip_weight *norm, const float *rstd,
                      float *dx)
{
    const uint32_t rows = forward_rows(b->pass), width = b->pass->config->width;
    if (norm->data)
        norm_grad(b, x, norm, rstd, rows, b->dx, dx, b->accumulate);
    else  // the stream itself
        hip_axpy(b->pass->stream, &(struct hip_axpy){b->dnarrow, dx, (size_t)rows * width, 1});
}

void backward_norm(const struct backward *b, const float *x, const struct hip_weight *weight, const float *dy,
                   float *dx)
{
    const struct forward *pass = b->pass;
    const uint32_t rows = forward_rows(pass), width = pass->config->width;
    float *rstd = pass->layers[0].given_rstd;  // all layers share it
    hip_norm(pass->stream, &(struct hip_norm){.x = x,
                                              .weight = weight->data,
                                              .y = dx,
                                              .rstd = rstd,
                                              .rows = rows,
                                              .width = width,
                                              .eps = pass->config->norm_epsilon});
    hip_norm_grad(pass->stream,
                  &(struct hip_norm_grad){
                      .dy = dy, .x = x, .weight = weight->data, .rstd = rstd, .dx = dx, .rows = rows, .width = width});
}

// --- A layer, from its end ---

// Gradient of matrix `p`'s output: that of the residual stream, or, if the output was normed by `after`, a new one in
// `dy`. For that, the output is computed again.
static const float *given_grad(const struct backward *b, uint32_t layer, enum projection p, const float *x,
                               const struct hip_weight *after, float *dy)
{
    const struct forward *pass = b->pass;
    const struct layer_activations *l = &pass->layers[layer];
    const uint32_t width = pass->config->width;
    if (pass->config->form.norms == NORMS_BEFORE) return b->dx;
    linear_forward(pass,
                   &(struct linear){.layer = layer, .from = p, .end = p + 1, .x = x, .y = l->given, .ldy = width});
    backward_norm(b, l->given, after, b->dx, dy);
    return dy;
}

void backward_activate(const struct backward *b, float *gate_up, uint32_t rows, uint32_t inner)
{
    const struct model_config *c = b->pass->config;
    float *up = c->form.plain ? NULL : gate_up + inner;
    hip_swiglu_grad(b->pass->stream, &(struct hip_swiglu_grad){.dy = b->dwide,
                                                               .gate = gate_up,
                                                               .up = up,
                                                               .dgate = gate_up,
                                                               .dup = up,
                                                               .ld = model_gate_up_ld(c),
                                                               .rows = rows,
                                                               .width = inner,
                                                               .gelu = c->form.activation == ACTIVATION_GELU,
                                                               .clamped = c->form.activation == ACTIVATION_CLAMPED});
}

// To `dnarrow`, where the feed part isn't experts.
static void feed_backward(const struct backward *b, uint32_t layer)
{
    const struct forward *pass = b->pass;
    const struct layer_activations *l = &pass->layers[layer];
    const struct model_form *form = &pass->config->form;
    const uint32_t inner = config_layer(pass->config, layer).inner, ld = model_gate_up_ld(pass->config);
    const enum projection first = form->plain ? PROJECTION_UP : PROJECTION_GATE;
    if (form->experts) forward_gate_up(pass, layer);
    if (b->keeps != KEEPS_ALL || form->experts) forward_gated(pass, layer);
    const float *dy =
        given_grad(b, layer, PROJECTION_DOWN, l->gated, &pass->weights->layers[layer].feed_after, b->dnarrow);
    linear_backward(b, &(struct linear_grad){.layer = layer,
                                             .from = PROJECTION_DOWN,
                                             .end = PROJECTION_DOWN + 1,
                                             .x = l->gated,
                                             .dy = dy,
                                             .lddy = pass->config->width,
                                             .dx = b->dwide});
    if (!pass->int8) backward_activate(b, l->gate_up, forward_rows(pass), inner);
    linear_backward(b, &(struct linear_grad){.layer = layer,
                                             .from = first,
                                             .end = PROJECTION_UP + 1,
                                             .x = l->feed_in,
                                             .dy = l->gate_up,
                                             .lddy = ld,
                                             .dx = b->dnarrow});
}

// In place, and before it the gradient of the heads' weight, where that learns.
static void heads_back(const struct backward *b, struct hip_head_norm_grad norms, const struct hip_weight *weight)
{
    norms.weight = weight->data;
    if (b->params) {
        norms.dweight = backward_grad(b, weight);
        norms.accumulate = b->accumulate;
        hip_head_norm_grad(b->pass->stream, &norms);
        norms.dweight = NULL;
    }
    hip_head_norm_grad(b->pass->stream, &norms);
}

// From queries and keys as attention took them to those that the products gave, in place.
static void turn_back(const struct backward *b, uint32_t layer, float *dqkv)
{
    const struct forward *pass = b->pass;
    const struct model_config *c = pass->config;
    const struct layer_weights *w = &pass->weights->layers[layer];
    forward_rotate(pass, layer, dqkv, true);
    const bool wide = c->form.wide_norms;  // one norm for all heads of a row
    if (!c->head_norms && !wide) return;
    const struct model_layer form = config_layer(c, layer);
    const uint32_t head = form.head_width, queries = c->heads * head, keys = form.kv_heads * head;
    struct hip_head_norm_grad norms = {.x = pass->layers[layer].qkv,
                                       .dy = dqkv,
                                       .ld = config_qkv_width(c),
                                       .rows = forward_rows(pass),
                                       .heads = wide ? 1 : c->heads,
                                       .head_dim = wide ? queries : head,
                                       .eps = c->norm_epsilon};
    heads_back(b, norms, &w->q_norm);
    if (form.keys_of != layer) return;
    norms.x += queries;
    norms.dy += queries;
    norms.heads = wide ? 1 : form.kv_heads;
    norms.head_dim = wide ? keys : head;
    heads_back(b, norms, &w->k_norm);
    if (!c->form.normed_values) return;
    norms.x += keys;
    norms.dy += keys;
    heads_back(b, norms, &pass->weights->ones);
    if (matrices_end(c, layer) == PROJECTION_V)  // the keys' product is the values', too
        shared_kv_add(pass, norms.dy, norms.ld, norms.dy - keys, norms.ld, keys);
}

// Of queries, keys and values side by side: the sum of all rows.
static void bias_grad(const struct backward *b, uint32_t layer, const float *dqkv)
{
    const struct hip_weight *bias = &b->pass->weights->layers[layer].q_bias;
    if (!b->params || !bias->data) return;
    linear_weight_grad(b->pass->stream, forward_rows(b->pass), b->ones, 1, 1, dqkv, config_qkv_width(b->pass->config),
                       backward_grad(b, bias), b->accumulate);
}

static void scores_backward(const struct backward *b, uint32_t layer)
{
    const struct forward *pass = b->pass;
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct model_layer form = config_layer(c, layer);
    const uint32_t head = form.head_width, kv_heads = form.kv_heads;
    const size_t ld = config_qkv_width(c), keys = (size_t)c->heads * head, values = keys + (size_t)kv_heads * head;
    const struct hip_attention_grad args = {.dy = b->dnarrow,
                                            .q = l->turned,
                                            .k = l->turned + keys,
                                            .v = l->turned + values,
                                            .probs = l->probs,
                                            .y = l->attended,
                                            .dq = b->dwide,
                                            .dk = b->dwide + keys,
                                            .dv = b->dwide + values,
                                            .ldq = ld,
                                            .ldk = ld,
                                            .batch = pass->spans->sequences,
                                            .context = pass->spans->rows,
                                            .heads = c->heads,
                                            .kv_heads = kv_heads,
                                            .head_dim = head,
                                            .scale = forward_attention_scale(c),
                                            .sinks = pass->weights->layers[layer].sinks.data,
                                            .window = form.window,
                                            .lse = forward_lse(pass, layer)};
    if (pass->tree)
        row_tree_attend_back(pass->tree, pass->stream, &args);
    else
        hip_attention_grad(pass->stream, &args);
}

// `dx` NULL: the gradient of the layer's input isn't needed.
static void attention_backward(const struct backward *b, uint32_t layer, float *dx)
{
    const struct forward *pass = b->pass;
    const struct layer_activations *l = &pass->layers[layer];
    const float *dy =
        given_grad(b, layer, PROJECTION_OUT, l->attended, &pass->weights->layers[layer].attention_after, b->dwide);
    linear_backward(b, &(struct linear_grad){.layer = layer,
                                             .from = PROJECTION_OUT,
                                             .end = PROJECTION_OUT + 1,
                                             .x = l->attended,
                                             .dy = dy,
                                             .lddy = pass->config->width,
                                             .dx = b->dnarrow});
    if (b->keeps != KEEPS_ALL && l->turned != l->qkv) forward_turned(pass, layer);
    scores_backward(b, layer);
    shared_kv_backward(b, layer, b->dwide);
    turn_back(b, layer, b->dwide);
    bias_grad(b, layer, b->dwide);
    if (b->keeps != KEEPS_ALL && !pass->int8) forward_attention_in(pass, layer);
    linear_backward(b, &(struct linear_grad){.layer = layer,
                                             .from = PROJECTION_Q,
                                             .end = matrices_end(pass->config, layer),
                                             .x = l->attention_in,
                                             .dy = b->dwide,
                                             .lddy = config_qkv_width(pass->config),
                                             .dx = dx ? b->dnarrow : NULL});
    if (dx) part_grad(b, l->x, &pass->weights->layers[layer].attention_norm, l->attention_rstd, dx);
}

// --- A pass ---

void backward_head(const struct backward *back, const struct head_activations *head, uint32_t rows, bool accumulate,
                   float *dx)
{
    const struct forward *pass = back->pass;
    const struct hip_weight *w = &pass->weights->head;
    if (pass->int8) {
        int8_head_backward(back, head, rows, accumulate);
    } else {
        if (back->params)
            linear_weight_grad(pass->stream, rows, head->logits, w->rows, w->rows, head->normed, w->columns,
                               backward_grad(back, w), accumulate);
        linear_product_back(pass->stream, w, rows, head->logits, w->rows, NULL, back->dnarrow);
    }
    norm_grad(back, head->x, &pass->weights->final_norm, head->rstd, rows, NULL, dx, accumulate);
}

enum core_err backward_layers(const struct backward *back, float *dembedding)
{
    const struct forward *pass = back->pass;
    enum core_err err = CORE_ERR_OK;
    check(pass->span_count == 1 && !pass->spans->cache);
    shared_kv_backward_begin(back);
    for (uint32_t layer = pass->config->layers; layer-- > 0 && !err;) {
        const struct layer_activations *l = &pass->layers[layer];
        const float scale = pass->weights->layers[layer].scaled;
        if (scale != 0)
            hip_scale(pass->stream,
                      &(struct hip_scale){back->dx, (size_t)forward_rows(pass) * pass->config->width, scale});
        if (pass->config->form.inputs) inputs_backward(back, layer);
        if (back->keeps == KEEPS_INPUT) forward_layer_again(pass, layer);
        if (back->keeps != KEEPS_ALL && !pass->int8) forward_feed_in(pass, layer);
        if (pass->config->form.normed_apart) {
            err = experts_backward_apart(back, layer);
        } else {
            if (config_layer(pass->config, layer).experts)
                err = experts_backward(back, layer);
            else
                feed_backward(back, layer);
            part_grad(back, l->middle, &pass->weights->layers[layer].feed_norm, l->feed_rstd, back->dx);
        }
        attention_backward(back, layer, layer > 0 ? back->dx : dembedding);
    }
    return err;
}
