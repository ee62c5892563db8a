#include "llm/model/tensors.h"

#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "llm/hip/math.h"
#include "llm/model/matrices.h"
#include "runs/train/update/streams.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "parameters are hashed as they lie in memory");

// A place in struct tensors_layer, by its offset there.
#define PLACE(member) ((uint32_t)offsetof(struct tensors_layer, member))

enum { SHAPES_MAX = 2 * PROJECTIONS };  // of a layer
enum { FROZEN_SEED = 1 };               // permanent
_Static_assert(SHAPES_MAX *CONFIG_LAYERS_MAX + 3 <= CONFIG_TENSORS_MAX, "the deepest model's tensors have room");

enum start { START_NORMAL, START_ONES, START_ZEROS };

struct shape {
    const char *name;
    uint32_t rows, columns;
    uint32_t place;
    enum start start;
    float deviation;  // of START_NORMAL
};

static uint64_t aligned(uint64_t count)
{
    return (count + TENSORS_ALIGN - 1) / TENSORS_ALIGN * TENSORS_ALIGN;
}

static uint64_t shape_count(struct shape s)
{
    return (uint64_t)s.rows * s.columns;
}

static struct shape matrix(const char *name, uint32_t place, uint32_t rows, uint32_t columns)
{
    return (struct shape){name, rows, columns, place, START_NORMAL, 0.02f};
}

static struct shape vector(const char *name, uint32_t place, uint32_t width, enum start start)
{
    return (struct shape){name, 1, width, place, start, 0};
}

static uint32_t adapter_shapes(const struct model_config *c, uint32_t layer, struct shape *out)
{
    static const char *const names[PROJECTIONS][2] = {{"q.a", "q.b"},      {"k.a", "k.b"},       {"v.a", "v.b"},
                                                      {"out.a", "out.b"},  {"gate.a", "gate.b"}, {"up.a", "up.b"},
                                                      {"down.a", "down.b"}};
    uint32_t count = 0, rows, columns;
    for (enum projection p = 0; p < PROJECTIONS; p++) {
        if (!(c->adapter.targets >> p & 1) || !matrices_has(c, layer, p, &rows, &columns)) continue;
        const uint32_t a = PLACE(adapter) + p * (uint32_t)sizeof(uint64_t[2]), b = a + (uint32_t)sizeof(uint64_t);
        if (!c->adapter.first_frozen)
            out[count++] =
                (struct shape){names[p][0], c->adapter.rank, columns, a, START_NORMAL, 1.0f / sqrtf((float)columns)};
        out[count++] = (struct shape){names[p][1], rows, c->adapter.rank, b, START_ZEROS, 0};
    }
    return count;
}

// The tensors of a layer, in their order; returns how many.
static uint32_t layer_shapes(const struct model_config *c, uint32_t layer, struct shape out[SHAPES_MAX])
{
    if (c->adapter.rank) return adapter_shapes(c, layer, out);
    const uint32_t width = c->width, head = config_head_width(c), qkv = config_qkv_width(c);
    uint32_t count = 0;
    out[count++] = vector("attention_norm", PLACE(attention_norm), width, START_ONES);
    out[count++] = matrix("attention_qkv", PLACE(qkv), qkv, width);
    if (c->biases) out[count++] = vector("attention_qkv_bias", PLACE(qkv_bias), qkv, START_ZEROS);
    if (c->head_norms) {
        out[count++] = vector("attention_q_norm", PLACE(q_norm), head, START_ONES);
        out[count++] = vector("attention_k_norm", PLACE(k_norm), head, START_ONES);
    }
    struct shape *attention_out = &out[count++];
    *attention_out = matrix("attention_out", PLACE(out), width, c->heads * head);
    out[count++] = vector("feed_norm", PLACE(feed_norm), width, START_ONES);
    out[count++] = matrix("feed_gate_up", PLACE(gate_up), 2 * c->inner, width);
    struct shape *down = &out[count++];
    *down = matrix("feed_down", PLACE(down), width, c->inner);
    // They write to the residual stream.
    down->deviation = attention_out->deviation = 0.02f / sqrtf(2.0f * (float)c->layers);
    return count;
}

// Elements of `count` shapes, each aligned.
static uint64_t shapes_elements(const struct shape *shapes, uint32_t count)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < count; i++) sum += aligned(shape_count(shapes[i]));
    return sum;
}

// Of the tensors that belong to no layer: those before the first, and all.
static uint32_t leading(const struct model_config *c)
{
    return c->adapter.rank ? 0 : 1;
}

static uint32_t outer_tensors(const struct model_config *c)
{
    return c->adapter.rank ? 0 : c->tied ? 2 : 3;
}

// So many layers, with what these have.
struct walk {
    uint32_t layers, tensors;
    uint64_t elements;
};

// From the first to the one that has tensor `index` of all layers', or to `most` layers.
static struct walk walk_to(const struct model_config *c, uint32_t index, uint32_t most)
{
    struct shape shapes[SHAPES_MAX];
    struct walk w = {0};
    while (w.layers < most) {
        const uint32_t each = layer_shapes(c, w.layers, shapes);
        uint32_t steps = index - w.tensors < each ? 0 : 1;
        if (steps && matrices_alike(c)) steps = index / each < most ? index / each : most;
        w.layers += steps;
        w.tensors += steps * each;
        w.elements += steps * shapes_elements(shapes, each);
        if (!steps) break;
    }
    return w;
}

uint32_t tensors_count(const struct model_config *config)
{
    if (config->flat) return 1;
    return walk_to(config, UINT32_MAX, config->layers).tensors + outer_tensors(config);
}

// `layer` receives the tensor's, or UINT32_MAX.
static struct shape shape_at(const struct model_config *c, uint32_t index, uint64_t *offset, uint32_t *layer)
{
    struct shape shapes[SHAPES_MAX];
    const uint32_t first = leading(c);
    const struct shape embedding = matrix("embedding", 0, c->vocab, c->width);
    *offset = 0;
    *layer = UINT32_MAX;
    if (index < first) return embedding;
    const struct walk before = walk_to(c, index - first, c->layers);
    const uint32_t which = index - first - before.tensors;
    *offset = (first ? aligned(shape_count(embedding)) : 0) + before.elements;
    if (before.layers < c->layers) {
        layer_shapes(c, before.layers, shapes);
        *layer = before.layers;
        *offset += shapes_elements(shapes, which);
        return shapes[which];
    }
    check(which < outer_tensors(c) - first);
    if (which == 0) return vector("final_norm", 0, c->width, START_ONES);
    *offset += aligned(c->width);
    return matrix("head", 0, c->vocab, c->width);
}

struct tensor tensors_at(const struct model_config *config, uint32_t index)
{
    if (config->flat) return (struct tensor){.name = "state", .count = config->flat};
    struct tensor t = {0};
    uint32_t layer;
    struct shape s = shape_at(config, index, &t.offset, &layer);
    if (layer != UINT32_MAX)
        snprintf(t.name, sizeof t.name, "layers.%u.%s", layer, s.name);
    else
        snprintf(t.name, sizeof t.name, "%s", s.name);
    t.rows = s.rows;
    t.columns = s.columns;
    t.count = shape_count(s);
    t.decays = s.rows > 1;
    t.ones = s.start == START_ONES;
    return t;
}

struct tensors_layer tensors_of_layer(const struct model_config *config, uint32_t layer)
{
    struct tensors_layer out;
    struct shape shapes[SHAPES_MAX];
    const uint32_t each = layer_shapes(config, layer, shapes);
    uint64_t offset = walk_to(config, UINT32_MAX, layer).elements;
    check(layer < config->layers);
    memset(&out, 0xff, sizeof out);  // TENSORS_NONE
    if (leading(config)) offset += aligned((uint64_t)config->vocab * config->width);
    for (uint32_t i = 0; i < each; i++) {
        memcpy((char *)&out + shapes[i].place, &offset, sizeof offset);
        offset += aligned(shape_count(shapes[i]));
    }
    return out;
}

uint64_t tensors_final_norm(const struct model_config *config)
{
    check(!config->adapter.rank);
    return tensors_at(config, tensors_count(config) - (config->tied ? 1 : 2)).offset;
}

uint64_t tensors_head(const struct model_config *config)
{
    check(!config->adapter.rank);
    return config->tied ? 0 : tensors_at(config, tensors_count(config) - 1).offset;
}

uint64_t tensors_elements(const struct model_config *config)
{
    const struct tensor last = tensors_at(config, tensors_count(config) - 1);
    return last.offset + aligned(last.count);
}

uint64_t tensors_parameters(const struct model_config *config)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < tensors_count(config); i++) sum += tensors_at(config, i).count;
    return sum;
}

uint32_t tensors_find(const struct model_config *config, uint64_t element)
{
    check(element < tensors_elements(config));
    uint32_t low = 0, high = tensors_count(config) - 1;
    while (low < high) {
        uint32_t middle = low + (high - low + 1) / 2;
        if (tensors_at(config, middle).offset <= element)
            low = middle;
        else
            high = middle - 1;
    }
    return low;
}

// A standard normal for each counter, by Box and Muller (1958) from one Philox block: two of 24 bits in (0, 1].
static float normal_at(uint64_t seed, uint32_t tensor, uint64_t index)
{
    struct philox_block block = stream_block(seed, STREAM_INIT, index, tensor);
    float u = ((float)(block.word[0] >> 8) + 1.0f) * 0x1p-24f;
    float angle = ((float)(block.word[1] >> 8) + 0.5f) * 0x1p-24f * 6.283185307f;
    return sqrtf(-2.0f * hip_math_log(u)) * hip_math_cos(angle);
}

void tensors_init(const struct model_config *config, uint64_t seed, float *params)
{
    memset(params, 0, tensors_elements(config) * sizeof *params);
    for (uint32_t i = 0; i < tensors_count(config); i++) {
        uint64_t offset;
        uint32_t layer;
        const struct shape s = shape_at(config, i, &offset, &layer);
        if (s.start == START_ZEROS) continue;
        for (uint64_t k = 0; k < shape_count(s); k++)
            params[offset + k] = s.start == START_ONES ? 1.0f : normal_at(seed, i, k) * s.deviation;
    }
}

static uint64_t frozen_before(const struct model_config *c, uint32_t layer, enum projection end)
{
    uint64_t sum = 0;
    uint32_t rows, columns;
    for (enum projection p = 0; p < end; p++)
        if (c->adapter.targets >> p & 1 && matrices_has(c, layer, p, &rows, &columns))
            sum += aligned((uint64_t)c->adapter.rank * columns);
    return sum;
}

uint64_t tensors_frozen(const struct model_config *config)
{
    return config->adapter.first_frozen ? tensors_frozen_at(config, config->layers, 0) : 0;
}

uint64_t tensors_frozen_at(const struct model_config *config, uint32_t layer, enum projection which)
{
    uint64_t sum = which ? frozen_before(config, layer, which) : 0;
    if (matrices_alike(config)) return sum + layer * frozen_before(config, 0, PROJECTIONS);
    for (uint32_t i = 0; i < layer; i++) sum += frozen_before(config, i, PROJECTIONS);
    return sum;
}

void tensors_freeze(const struct model_config *config, float *factors)
{
    const uint32_t drawn = config->adapter.first_frozen ? config->layers * PROJECTIONS : 0;
    for (uint32_t i = 0; i < drawn; i++) {
        const enum projection p = (enum projection)(i % PROJECTIONS);
        uint32_t rows, columns;
        if (!(config->adapter.targets >> p & 1) || !matrices_has(config, i / PROJECTIONS, p, &rows, &columns)) continue;
        float *out = factors + tensors_frozen_at(config, i / PROJECTIONS, p);
        for (uint64_t k = 0; k < (uint64_t)config->adapter.rank * columns; k++)
            out[k] = normal_at(FROZEN_SEED, i, k) / sqrtf((float)columns);
    }
}

static struct core_hash root_of(const struct model_config *config, const uint8_t *base, size_t element_size,
                                struct core_hash *roots)
{
    struct core_hash own[CONFIG_TENSORS_MAX];
    struct core_hash *out = roots ? roots : own;
    uint32_t count = tensors_count(config);
    for (uint32_t i = 0; i < count; i++) {
        const struct tensor t = tensors_at(config, i);
        out[i] = tensors_hash_part(base + t.offset * element_size, t.count * element_size);
    }
    return hash_merkle_root(out, count);
}

struct core_hash tensors_hash(const struct model_config *config, const float *params, struct core_hash *roots)
{
    return root_of(config, (const uint8_t *)params, sizeof *params, roots);
}

struct core_hash tensors_hash_update(const struct model_config *config, const int8_t *update, struct core_hash *roots)
{
    return root_of(config, (const uint8_t *)update, sizeof *update, roots);
}
