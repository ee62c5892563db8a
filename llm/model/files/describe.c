#include "llm/model/files/describe.h"

#include <stdio.h>

#include "llm/model/files/family.h"
#include "llm/model/files/layers.h"
#include "llm/model/files/llama3.h"
#include "llm/model/files/pack.h"
#include "llm/model/files/rope.h"

enum { HEAD_WIDTH_MAX = 1024 };

static void put_whole(struct gguf_writer *out, const char *family, const char *name, uint32_t value)
{
    char key[64];
    snprintf(key, sizeof key, "%s.%s", family, name);
    gguf_put_whole(out, key, value);
}

static void put_real(struct gguf_writer *out, const char *family, const char *name, float value)
{
    char key[64];
    snprintf(key, sizeof key, "%s.%s", family, name);
    gguf_put_real(out, key, value);
}

void describe_put_type(enum hip_weight_type matrices, struct gguf_writer *out)
{
    static const uint32_t forms[HIP_WEIGHT_TYPES] = {
        [HIP_WEIGHT_F16] = 1, [HIP_WEIGHT_BF16] = 32, [HIP_WEIGHT_Q8_0] = 7};
    gguf_put_whole(out, "general.file_type", forms[matrices]);
    gguf_put_whole(out, "general.quantization_version", 2);
}

// Llama 3's scaling, which no key names, and which pairs are rotated at all.
static bool has_factors(const struct model_config *c)
{
    return (c->rope_scaling.factor > 0 && c->form.rope == ROPE_LLAMA3) || families[c->family]->by_layer;
}

static uint32_t factor_count(const struct model_config *c)
{
    return config_layer(c, c->layers - 1).head_width / 2;
}

void describe_put_factors(const struct model_config *c, struct gguf_writer *out)
{
    if (has_factors(c)) gguf_put_tensor(out, "rope_freqs.weight", HIP_WEIGHT_F32, factor_count(c), 0);
}

void describe_put_place(const struct place *p, enum hip_weight_type type, struct gguf_writer *out)
{
    if (p->experts && p->vector)
        gguf_put_tensor(out, p->gguf, type, p->columns, p->experts);
    else if (p->experts)
        gguf_put_matrices(out, p->gguf, type, p->columns, p->rows / p->experts, p->experts);
    else
        gguf_put_tensor(out, p->gguf, type, p->columns, p->vector ? 0 : p->rows);
}

// Redundant keys that llama.cpp requires: a text's positions are the same on all axes.
static void put_state(const struct model_config *c, const char *family, struct gguf_writer *out)
{
    char key[64];
    snprintf(key, sizeof key, "%s.rope.dimension_sections", family);
    const uint32_t pairs = config_turned(c) / 2, sections[4] = {pairs - 2 * (pairs / 3), pairs / 3, pairs / 3, 0};
    put_whole(out, family, "ssm.inner_size", c->form.state_heads * c->form.state_width);
    gguf_put_array(out, key, GGUF_I32, 4);
    for (int i = 0; i < 4; i++) gguf_add_i32(out, (int32_t)sections[i]);
}

// Of routes that count apart.
static void put_routes(const struct model_config *c, const char *family, struct gguf_writer *out)
{
    enum { SIGMOID = 2 };
    char key[64];
    snprintf(key, sizeof key, "%s.expert_weights_norm", family);
    gguf_put_flag(out, key, true);
    put_real(out, family, "expert_weights_scale", c->form.route_scale);
    put_whole(out, family, "expert_gating_func", SIGMOID);
    put_whole(out, family, "expert_shared_count", c->form.shared / c->inner);
}

// For llama.cpp: each token sees all, and a text's vector is the mean of its tokens'.
static void put_reading(const char *family, struct gguf_writer *out)
{
    char key[64];
    snprintf(key, sizeof key, "%s.attention.causal", family);
    gguf_put_flag(out, key, false);
}

void describe_put(const struct model_config *c, struct gguf_writer *out)
{
    const struct family *f = families[c->family];
    gguf_put_word(out, "general.architecture", f->name);
    gguf_put_word(out, "general.type", "model");
    gguf_put_word(out, "general.name", c->name);
    for (const struct family_key *k = f->keys; k < f->keys + f->key_count; k++)
        if (k->gguf && !(f->by_layer && layers_have_key(k->gguf)) &&
            (!k->optional || *(const uint32_t *)(const void *)((const char *)c + k->field)))
            put_whole(out, f->name, k->gguf, *(const uint32_t *)(const void *)((const char *)c + k->field));
    if (!c->form.positions) {
        put_whole(out, f->name, "attention.value_length", config_layer(c, c->layers - 1).head_width);
        rope_put_keys(c, f->name, out);
    }
    if (f->by_layer) layers_put_keys(c, f->name, out);
    if (c->form.attend_every) put_state(c, f->name, out);
    if (c->form.reads) put_reading(f->name, out);
    if (c->form.routes_apart) put_routes(c, f->name, out);
    put_real(out, f->name, c->form.means ? "attention.layer_norm_epsilon" : "attention.layer_norm_rms_epsilon",
             c->norm_epsilon);
    put_whole(out, f->name, "vocab_size", c->vocab);
}

enum core_err describe_write_factors(const struct model_config *c, stream_writer_write *write, void *context)
{
    float factors[HEAD_WIDTH_MAX / 2];
    uint8_t bytes[sizeof factors];
    const uint32_t count = factor_count(c);
    if (!has_factors(c)) return CORE_ERR_OK;
    if (families[c->family]->by_layer)
        layers_factors(c, factors);
    else
        llama3_factors(c, &c->rope_scaling, factors);
    pack_numbers(HIP_WEIGHT_F32, factors, count, bytes);
    enum core_err err = write(context, bytes, 4 * (size_t)count);
    return err ? err : gguf_end_data(4 * (uint64_t)count, write, context);
}
