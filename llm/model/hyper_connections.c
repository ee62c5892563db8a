#include "llm/model/hyper_connections.h"

#include "llm/model/shared_kv.h"
#include "llm/model/linear.h"

void hyper_connections_begin(const struct forward *pass, const float *x)
{
    const uint32_t width = pass->config->width, lanes = pass->config->form.lanes;
    for (uint32_t i = 0; i < lanes; i++)
        shared_kv_copy(pass, x, width, pass->layers[0].lanes + (size_t)i * width, (size_t)lanes * width, width);
}

static void scale(const struct forward *pass, float *x, size_t each, float factor)
{
    hip_scale(pass->stream, &(struct hip_scale){x, forward_rows(pass) * each, factor});
}

static void gate(const struct forward *pass, const float *gates, float *y, uint32_t width)
{
    hip_gate(pass->stream, &(struct hip_gate){.gates = gates,
                                              .ldg = width,
                                              .stride = width,
                                              .y = y,
                                              .rows = forward_rows(pass),
                                              .heads = 1,
                                              .width = width});
}

// 2 / (1 + exp(-x)) = 1 + tanh(x / 2).
static void share_out(const struct forward *pass, const struct layer_activations *l, const struct hip_weight *give)
{
    const uint32_t rows = forward_rows(pass), lanes = pass->config->form.lanes;
    linear_product(pass->stream, give, rows, l->lanes_normed, NULL, l->lanes_given, lanes);
    scale(pass, l->lanes_given, lanes, 0.5f / (float)lanes);
    hip_cap(pass->stream, &(struct hip_cap){l->lanes_given, (size_t)rows * lanes, 1});
    hip_bias(pass->stream, &(struct hip_bias){l->lanes_given, lanes, pass->weights->ones.data, rows, lanes});
}

void hyper_connections_mix(const struct forward *pass, uint32_t layer, const struct hyper_connections_weights *w,
                           float *y)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const uint32_t rows = forward_rows(pass), width = c->width, lanes = c->form.lanes, rank = c->form.lanes_rank;
    const size_t all = (size_t)lanes * width, count = (size_t)rows * width;
    float *low = l->lanes_low, *gates = l->lanes_gates, *normed = l->lanes_normed;
    hip_copy(pass->stream, normed, l->lanes, rows * all * sizeof *normed);
    for (uint32_t i = 0; i < lanes; i++)
        hip_head_norm(pass->stream, &(struct hip_head_norm){.x = normed + (size_t)i * width,
                                                            .ld = all,
                                                            .weight = (const float *)w->norm.data + (size_t)i * width,
                                                            .rows = rows,
                                                            .heads = 1,
                                                            .head_dim = width,
                                                            .eps = c->norm_epsilon});
    linear_product(pass->stream, &w->down, rows, normed, NULL, low, rank);
    scale(pass, low, rank, 1.0f / (float)lanes);
    hip_copy(pass->stream, low + (size_t)rows * rank, low, (size_t)rows * rank * sizeof *low);
    gate(pass, low + (size_t)rows * rank, low, rank);
    linear_product(pass->stream, &w->up, rows, low, NULL, gates, (uint32_t)all);
    if (w->give.data) share_out(pass, l, &w->give);
    gate(pass, gates, normed, (uint32_t)all);
    shared_kv_copy(pass, normed, all, y, width, width);
    for (uint32_t i = 1; i < lanes; i++) {
        shared_kv_copy(pass, normed + (size_t)i * width, all, gates, width, width);
        hip_axpy(pass->stream, &(struct hip_axpy){gates, y, count, 1});
    }
    scale(pass, y, width, 1.0f / (float)lanes);
}

void hyper_connections_join(const struct forward *pass, uint32_t layer, const float *given)
{
    const struct layer_activations *l = &pass->layers[layer];
    const uint32_t width = pass->config->width, lanes = pass->config->form.lanes;
    hip_gemm(pass->stream, &(struct hip_gemm){.m = lanes,
                                              .n = width,
                                              .k = 1,
                                              .a = l->lanes_given,
                                              .b = given,
                                              .add = l->lanes,
                                              .c = l->lanes,
                                              .lda = 1,
                                              .ldb = width,
                                              .ldc = width,
                                              .batch = forward_rows(pass),
                                              .stride_a = lanes,
                                              .stride_b = width,
                                              .stride_c = (size_t)lanes * width});
}
