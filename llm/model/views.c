#include "llm/model/views.h"

#include <stddef.h>
#include <stdlib.h>

#include "core/check.h"
#include "llm/model/tensors.h"
#include "llm/model/weights_copy.h"

const struct hip_weight *model_views_matrix(const struct layer_weights *layer, enum projection which)
{
    const struct hip_weight *const matrices[PROJECTIONS] = {&layer->q,    &layer->k,  &layer->v,   &layer->out,
                                                            &layer->gate, &layer->up, &layer->down};
    check(which < PROJECTIONS);
    return matrices[which];
}

// --- A frozen model ---

// A layer's vectors, in the order in which they lie, and small matrices that are read like them.
#define OF_LAYER(field) offsetof(struct layer_weights, field)
static const size_t of_layer[] = {
    OF_LAYER(attention_norm),
    OF_LAYER(feed_norm),
    OF_LAYER(q_bias),
    OF_LAYER(k_bias),  // of q, k and v side by side:
    OF_LAYER(v_bias),
    OF_LAYER(q_norm),
    OF_LAYER(k_norm),  // they are added as one
    OF_LAYER(attention_norm_bias),
    OF_LAYER(feed_norm_bias),
    OF_LAYER(out_bias),
    OF_LAYER(gate_bias),
    OF_LAYER(up_bias),
    OF_LAYER(down_bias),
    OF_LAYER(attention_after),
    OF_LAYER(feed_after),
    OF_LAYER(router),
    OF_LAYER(router_bias),
    OF_LAYER(sinks),
    OF_LAYER(shared_route),
    OF_LAYER(route_bias),
    OF_LAYER(convolution),
    OF_LAYER(writes),
    OF_LAYER(forgets),
    OF_LAYER(forget_bias),
    OF_LAYER(decays),
    OF_LAYER(state_norm),
    OF_LAYER(input_norm),
    OF_LAYER(shared_after),
    OF_LAYER(expert_norm),
    OF_LAYER(expert_after),
    OF_LAYER(router_norm),
    OF_LAYER(expert_scales),
    OF_LAYER(scale),
    OF_LAYER(attention_lanes.norm),
    OF_LAYER(feed_lanes.norm),
    OF_LAYER(last_lanes.norm),
};
#define OF_MODEL(field) offsetof(struct model_weights, field)
static const size_t of_model[] = {
    OF_MODEL(final_norm), OF_MODEL(final_norm_bias), OF_MODEL(positions),    OF_MODEL(kinds),
    OF_MODEL(first_norm), OF_MODEL(first_norm_bias), OF_MODEL(inputs_norm),  OF_MODEL(ones),
    OF_MODEL(token_norm), OF_MODEL(row_norm),        OF_MODEL(followed_norm)};
enum { OF_LAYER_COUNT = sizeof of_layer / sizeof of_layer[0], OF_MODEL_COUNT = sizeof of_model / sizeof of_model[0] };

static struct hip_weight *vector_at(void *of, size_t offset)
{
    return (struct hip_weight *)(void *)((char *)of + offset);
}

static uint32_t widest_head(const struct model_config *c)
{
    return config_queries(c) / c->heads;
}

static uint64_t layer_vectors(const struct model_config *c)
{
    uint64_t sum = 2 * (uint64_t)c->width + config_qkv_width(c) + 2 * (uint64_t)widest_head(c);
    if (c->form.inputs) sum += c->width;
    if (c->form.normed_apart) sum += 4 * (uint64_t)c->width + c->form.experts;
    if (c->form.normed_values) sum++;
    sum += 3 * (uint64_t)c->form.lanes * c->width;
    if (c->form.means) sum += 2 * (uint64_t)c->width;
    const uint64_t feeds = c->form.experts ? c->form.experts : 1;
    if (c->form.all_biases) sum += c->width + feeds * (c->width + 2 * (uint64_t)c->inner + 1);
    if (c->form.sinks) sum += c->heads;
    if (c->form.norms != NORMS_BEFORE) sum += 2 * (uint64_t)c->width;
    if (c->form.wide_norms) sum += config_qkv_width(c);
    if (c->form.shared) sum += c->width;
    const uint64_t heads = c->form.state_heads;
    sum += (uint64_t)config_state_mixed(c) * c->form.state_past + 2 * heads * (c->width + 1) + c->form.state_width;
    return sum + (uint64_t)c->form.experts * (c->width + 1);
}

// A vector of ones with a head's width.
static bool has_ones(const struct model_config *c)
{
    return c->form.normed_values || c->form.lanes;
}

static uint64_t vectors_of(const struct model_config *c)
{
    const uint64_t positions = c->form.positions ? (uint64_t)c->context * c->width : 0;
    const uint64_t first = c->form.reads ? 4 * (uint64_t)c->width : 0;
    const uint64_t given = c->form.inputs + (has_ones(c) ? widest_head(c) : 0);
    const uint64_t follows = 3 * (uint64_t)c->width;  // whether it does or not
    return follows + c->layers * layer_vectors(c) + c->width + (c->form.means ? c->width : 0) + positions + first +
           given;
}

uint64_t model_views_memory(const struct model_config *config)
{
    return config->layers * sizeof(struct layer_weights) +
           (vectors_of(config) + tensors_frozen(config)) * sizeof(float);
}

// Puts the numbers of its first `most` rows at *at, from where they are read then.
static void unpack(struct hip_weight *v, uint32_t most, float **at)
{
    const struct hip_weight from = *v;
    if (!from.data) return;
    *v = (struct hip_weight){*at, HIP_WEIGHT_F32, from.rows < most ? from.rows : most, from.columns, 0};
    for (uint32_t row = 0; row < v->rows; row++, *at += from.columns)
        hip_weight_unpack(from.type, hip_weight_row(&from, row), 0, from.columns, *at);
}

static void put_ones(struct hip_weight *ones, const struct model_config *c, float **at)
{
    if (!has_ones(c)) return;
    *ones = (struct hip_weight){*at, HIP_WEIGHT_F32, 1, widest_head(c), 0};
    for (uint32_t i = 0; i < ones->columns; i++) *(*at)++ = 1;
}

enum core_err model_views_open(struct model_views *views, const struct model_config *config,
                               const struct model_weights *frozen)
{
    *views = (struct model_views){0};
    struct layer_weights *layers = calloc(config->layers, sizeof *layers);
    views->weights.layers = layers;
    if (!layers) return CORE_ERR_NO_MEMORY;
    if (!frozen) return CORE_ERR_OK;
    views->vectors = malloc((vectors_of(config) + tensors_frozen(config)) * sizeof(float));
    if (!views->vectors) {
        model_views_close(views);
        return CORE_ERR_NO_MEMORY;
    }
    float *at = views->vectors;
    views->weights = *frozen;
    views->weights.layers = layers;
    for (int v = 0; v < OF_MODEL_COUNT; v++) unpack(vector_at(&views->weights, of_model[v]), config->context, &at);
    for (uint32_t i = 0; i < config->layers; i++) {
        layers[i] = frozen->layers[i];
        for (int v = 0; v < OF_LAYER_COUNT; v++) unpack(vector_at(&layers[i], of_layer[v]), UINT32_MAX, &at);
        if (layers[i].scale.data) layers[i].scaled = *(const float *)layers[i].scale.data;
    }
    put_ones(&views->weights.ones, config, &at);
    if (!config->adapter.first_frozen) return CORE_ERR_OK;
    at = views->vectors + vectors_of(config);
    tensors_freeze(config, at);
    views->weights.first_factors = at;
    return CORE_ERR_OK;
}

// --- Its copy on a device ---

static void move(struct hip_weight *vector, const float *from, const float *to)
{
    if (vector->data) vector->data = to + ((const float *)vector->data - from);
}

static void move_vectors(struct model_weights *weights, uint32_t layers, const float *from, const float *to)
{
    for (int v = 0; v < OF_MODEL_COUNT; v++) move(vector_at(weights, of_model[v]), from, to);
    for (struct layer_weights *l = weights->layers; l < weights->layers + layers; l++)
        for (int v = 0; v < OF_LAYER_COUNT; v++) move(vector_at(l, of_layer[v]), from, to);
    if (weights->first_factors) weights->first_factors = to + (weights->first_factors - from);
}

static uint64_t vectors_size(const struct model_config *c)
{
    return ((vectors_of(c) + tensors_frozen(c)) * sizeof(float) + 63) / 64 * 64;
}

uint64_t model_views_copy_size(const struct model_config *config, const struct model_weights *frozen)
{
    return vectors_size(config) + weights_copy_size(frozen, config_whole(config));
}

enum core_err model_views_bring(struct model_views *views, const struct model_config *config, struct hip_device *device,
                                struct hip_stream *stream, bool matrices)
{
    if (!views->vectors || hip_stream_on_host(stream)) return CORE_ERR_OK;
    const uint64_t size = vectors_size(config),
                   rest = matrices ? weights_copy_size(&views->weights, config_whole(config)) : 0;
    enum core_err err = hip_alloc(device, size + rest, &views->copy);
    if (err) return err;
    views->device = device;
    hip_upload(stream, views->copy, views->vectors, (vectors_of(config) + tensors_frozen(config)) * sizeof(float));
    if (matrices) weights_copy_to(&views->weights, config_whole(config), (char *)views->copy + size, stream);
    move_vectors(&views->weights, config->layers, views->vectors, views->copy);
    return hip_stream_wait(stream);
}

void model_views_close(struct model_views *views)
{
    if (views->copy) hip_free(views->device, views->copy);
    free(views->weights.layers);
    free(views->vectors);
    *views = (struct model_views){0};
}

// --- A flat vector ---

static struct hip_weight at(const float *params, uint64_t offset, uint32_t rows, uint32_t columns)
{
    if (offset == TENSORS_NONE) return (struct hip_weight){0};
    return (struct hip_weight){params + offset, HIP_WEIGHT_F32, rows, columns, 0};
}

static void point_layer(struct layer_weights *l, const struct model_config *c, const float *params, uint32_t layer)
{
    const struct tensors_layer t = tensors_of_layer(c, layer);
    const uint32_t width = c->width, head = config_head_width(c), queries = c->heads * head;
    const uint32_t keys = config_kv_heads(c) * head;
    const uint64_t bias = t.qkv_bias, none = TENSORS_NONE;
    *l = (struct layer_weights){
        .attention_norm = at(params, t.attention_norm, 1, width),
        .q = at(params, t.qkv, queries, width),
        .k = at(params, t.qkv + (uint64_t)queries * width, keys, width),
        .v = at(params, t.qkv + (uint64_t)(queries + keys) * width, keys, width),
        .q_bias = at(params, bias, 1, queries),
        .k_bias = at(params, bias == none ? none : bias + queries, 1, keys),
        .v_bias = at(params, bias == none ? none : bias + queries + keys, 1, keys),
        .q_norm = at(params, t.q_norm, 1, head),
        .k_norm = at(params, t.k_norm, 1, head),
        .out = at(params, t.out, width, queries),
        .feed_norm = at(params, t.feed_norm, 1, width),
        .gate = at(params, t.gate_up, c->inner, width),
        .up = at(params, t.gate_up + (uint64_t)c->inner * width, c->inner, width),
        .down = at(params, t.down, width, c->inner),
    };
}

void model_views_point(struct model_views *views, const struct model_config *config, const float *params)
{
    check(!views->vectors && !config->adapter.rank);
    views->weights.embedding = at(params, 0, config->vocab, config->width);
    views->weights.final_norm = at(params, tensors_final_norm(config), 1, config->width);
    views->weights.head = at(params, tensors_head(config), config->vocab, config->width);
    for (uint32_t i = 0; i < config->layers; i++) point_layer(&views->weights.layers[i], config, params, i);
}
