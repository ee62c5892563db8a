#include "llm/model/inputs.h"

#include <math.h>

#include "llm/model/linear.h"

void inputs_embed(const struct forward *pass, const int32_t *tokens)
{
    const struct model_config *c = pass->config;
    const struct model_weights *w = pass->weights;
    const struct layer_activations *l = &pass->layers[0];
    const uint32_t rows = forward_rows(pass), each = c->form.inputs, all = c->layers * each;
    const size_t count = (size_t)rows * all;
    linear_product(pass->stream, &w->inputs_of, rows, l->x, NULL, l->inputs, all);
    hip_scale(pass->stream, &(struct hip_scale){l->inputs, count, 1.0f / sqrtf((float)c->width)});
    hip_head_norm(pass->stream, &(struct hip_head_norm){.x = l->inputs,
                                                        .ld = all,
                                                        .weight = w->inputs_norm.data,
                                                        .rows = rows,
                                                        .heads = c->layers,
                                                        .head_dim = each,
                                                        .eps = c->norm_epsilon});
    forward_look_up(pass, &w->inputs, tokens, l->table);
    hip_scale(pass->stream, &(struct hip_scale){l->table, count, sqrtf((float)each)});
    hip_axpy(pass->stream, &(struct hip_axpy){l->inputs, l->table, count, 1});
    hip_scale(pass->stream, &(struct hip_scale){l->table, count, sqrtf(0.5f)});
    for (uint32_t i = 0; i < c->layers; i++)
        hip_pick(pass->stream, &(struct hip_pick){.x = l->table + (size_t)i * each,
                                                  .ldx = all,
                                                  .y = l->inputs + (size_t)i * rows * each,
                                                  .ldy = each,
                                                  .rows = rows,
                                                  .heads = 1,
                                                  .width = each});
}

// To `given`, not normed yet.
static void ask(const struct forward *pass, uint32_t layer, const float *stream)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), each = pass->config->form.inputs, ld = model_gate_up_ld(pass->config);
    // The feed part's may be asked for once more.
    const struct layer_activations own = {.gate_up = l->input_gate_up, .gated = l->input_gated};
    struct forward beside = *pass;
    beside.layers = &own;
    linear_product(pass->stream, &w->input_gate, rows, stream, NULL, own.gate_up, ld);
    hip_pick(pass->stream, &(struct hip_pick){.x = l->inputs + (size_t)layer * rows * each,
                                              .ldx = each,
                                              .y = own.gate_up + each,
                                              .ldy = ld,
                                              .rows = rows,
                                              .heads = 1,
                                              .width = each});
    forward_activate(&beside, 0, rows, each);
    linear_product(pass->stream, &w->input_out, rows, own.gated, NULL, l->given, pass->config->width);
}

void inputs_join(const struct forward *pass, uint32_t layer, float *stream)
{
    ask(pass, layer, stream);
    forward_join(pass, layer, &pass->weights->layers[layer].input_norm, stream, stream);
}

void inputs_backward(const struct backward *b, uint32_t layer)
{
    const struct forward *pass = b->pass;
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), each = c->form.inputs, ld = model_gate_up_ld(c);
    ask(pass, layer, l->fed);
    backward_norm(b, l->given, &w->input_norm, b->dx, b->dnarrow);
    linear_product_back(pass->stream, &w->input_out, rows, b->dnarrow, c->width, NULL, b->dwide);
    backward_activate(b, l->input_gate_up, rows, each);
    linear_product_back(pass->stream, &w->input_gate, rows, l->input_gate_up, ld, b->dx, b->dx);
}

uint32_t inputs_parts(const struct forward *pass, uint32_t layer, float *x, struct inputs_part out[INPUTS_PARTS])
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[0];  // all share these
    const size_t rows = forward_rows(pass), each = rows * c->form.inputs;
    uint32_t count = 0;
    out[count++] = (struct inputs_part){x, rows * c->width};
    if (layer == c->layers) return count;  // they return to the peer that samples tokens
    if (c->form.lanes) out[count++] = (struct inputs_part){l->lanes, rows * c->form.lanes * c->width};
    for (int whole = 0; whole < 2 && c->form.borrow; whole++) {
        const uint32_t lender = config_lender(c, whole);
        const struct model_layer form = config_layer(c, lender);
        if (lender < layer)
            out[count++] = (struct inputs_part){l->lent[whole], 2 * rows * form.kv_heads * form.head_width};
    }
    if (each) out[count++] = (struct inputs_part){l->inputs + layer * each, (c->layers - layer) * each};
    return count;
}
