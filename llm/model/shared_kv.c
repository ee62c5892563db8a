#include "llm/model/shared_kv.h"

void shared_kv_copy(const struct forward *pass, const float *x, size_t ldx, float *y, size_t ldy, uint32_t width)
{
    hip_pick(pass->stream,
             &(struct hip_pick){
                 .x = x, .ldx = ldx, .y = y, .ldy = ldy, .rows = forward_rows(pass), .heads = 1, .width = width});
}

void shared_kv_add(const struct forward *pass, const float *x, size_t ldx, float *y, size_t ldy, uint32_t width)
{
    float *const *spare = pass->layers[0].spare;  // all layers share these
    shared_kv_copy(pass, x, ldx, spare[0], width, width);
    shared_kv_copy(pass, y, ldy, spare[1], width, width);
    hip_axpy(pass->stream, &(struct hip_axpy){spare[0], spare[1], (size_t)forward_rows(pass) * width, 1});
    shared_kv_copy(pass, spare[1], width, y, ldy, width);
}

void shared_kv_forward(const struct forward *pass, uint32_t layer)
{
    const struct model_config *c = pass->config;
    const struct model_layer form = config_layer(c, layer);
    const struct layer_activations *l = &pass->layers[layer];
    const uint32_t ld = config_qkv_width(c), width = 2 * form.kv_heads * form.head_width;
    float *own = l->turned + (size_t)c->heads * form.head_width;
    if (!c->form.borrow) return;
    if (form.keys_of != layer)
        shared_kv_copy(pass, l->lent[!form.window], width, own, ld, width);
    else if (layer == config_lender(c, !form.window))
        shared_kv_copy(pass, own, ld, l->lent[!form.window], width, width);
}

void shared_kv_backward_begin(const struct backward *back)
{
    const struct forward *pass = back->pass;
    for (int whole = 0; whole < 2 && pass->config->form.borrow; whole++) {
        const struct model_layer lender = config_layer(pass->config, config_lender(pass->config, whole));
        hip_zero(pass->stream, pass->layers[0].lent_grad[whole],
                 2 * (size_t)forward_rows(pass) * lender.kv_heads * lender.head_width * sizeof(float));
    }
}

void shared_kv_backward(const struct backward *back, uint32_t layer, float *dqkv)
{
    const struct forward *pass = back->pass;
    const struct model_config *c = pass->config;
    const struct model_layer form = config_layer(c, layer);
    const uint32_t ld = config_qkv_width(c), width = 2 * form.kv_heads * form.head_width;
    float *own = dqkv + (size_t)c->heads * form.head_width, *lent = pass->layers[layer].lent_grad[!form.window];
    if (!c->form.borrow) return;
    if (form.keys_of != layer)
        shared_kv_add(pass, own, ld, lent, width, width);
    else if (layer == config_lender(c, !form.window))
        shared_kv_add(pass, lent, width, own, ld, width);
}
