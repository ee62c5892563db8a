#include "llm/model/files/layers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

static const float never = 1e30f;  // divisor for a pair that isn't rotated

static struct model_layer last_layer(const struct model_config *c)
{
    return config_layer(c, c->layers - 1);
}

// `sees_all`: of each layer. The first one that does says how many it takes to the next.
static enum core_err take_pattern(const bool *sees_all, struct model_config *c, char *why)
{
    uint32_t every = 1;
    while (every < c->layers && !sees_all[every - 1]) every++;
    c->form.window_every = every;
    for (uint32_t i = 0; i < c->layers; i++)
        if (sees_all[i] != !config_layer(c, i).window)
            return error_text_say(why, CORE_ERR_UNSUPPORTED,
                                  "layer %u %s; only a regular pattern of layers is supported", i,
                                  sees_all[i] ? "has full attention" : "has a sliding window");
    return CORE_ERR_OK;
}

// --- config.json ---

// Per-layer settings of newer files: equal for all layers with full attention.
static enum core_err read_unlike(const json_t *unlike, struct model_config *c, char *why)
{
    const char *number, *name;
    json_t *one, *value;
    size_t layers = 0;
    uint64_t width = c->head_width, keys = c->kv_heads;
    json_object_foreach((json_t *)(uintptr_t)unlike, number, one)
    {
        const unsigned long layer = strtoul(number, NULL, 10);
        uint64_t own_width = c->head_width, own_keys = c->kv_heads;
        bool known = layer < c->layers && !config_layer(c, (uint32_t)layer).window;
        json_object_foreach(one, name, value)
        {
            uint64_t *to = strcmp(name, "head_dim") == 0              ? &own_width
                           : strcmp(name, "num_key_value_heads") == 0 ? &own_keys
                                                                      : NULL;
            known &= to && json_whole(value, to) && *to && *to <= 1 << 10;
        }
        if (!known || (layers++ && (own_width != width || own_keys != keys)))
            return error_text_say(why, CORE_ERR_UNSUPPORTED,
                                  "config.json: per_layer_config has an unsupported kind of layer");
        width = own_width;
        keys = own_keys;
    }
    if (layers && layers != c->layers / c->form.window_every)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "config.json: per_layer_config covers only some full-attention layers");
    c->form.whole_width = (uint32_t)width;
    c->form.whole_keys = (uint32_t)keys;
    return CORE_ERR_OK;
}

enum core_err layers_read_json(const json_t *json, struct model_config *c, char *why)
{
    enum { USUAL_WIDTH = 512 };
    const json_t *types = json_object_get(json, "layer_types"), *unlike = json_object_get(json, "per_layer_config");
    bool sees_all[CONFIG_LAYERS_MAX];
    for (uint32_t i = 0; i < c->layers && json_is_array(types); i++)
        sees_all[i] = json_is(json_array_get(types, i), "full_attention");
    enum core_err err = json_is_array(types) ? take_pattern(sees_all, c, why) : CORE_ERR_OK;
    if (err) return err;
    if (json_is(json_object_get(json, "use_bidirectional_attention"), "all"))
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "config.json: use_bidirectional_attention is 'all', which isn't supported");
    c->form.keys_as_values = json_is_true(json_object_get(json, "attention_k_eq_v"));
    if (json_is_true(json_object_get(json, "use_double_wide_mlp")) && c->form.borrow)
        c->form.borrow_inner = 2 * c->inner;
    c->form.cap = json_float(json, "final_logit_softcapping", 0);
    if (json_is_object(unlike)) return read_unlike(unlike, c, why);
    if (!c->form.whole_width) c->form.whole_width = USUAL_WIDTH;
    if (!c->form.keys_as_values) c->form.whole_keys = 0;
    return CORE_ERR_OK;
}

void layers_write_json(const struct model_config *c, json_t *json)
{
    const struct model_form *f = &c->form;
    const struct model_layer last = last_layer(c);
    json_t *types = json_array();
    for (uint32_t i = 0; i < c->layers; i++)
        json_array_append_new(types, json_string(config_layer(c, i).window ? "sliding_attention" : "full_attention"));
    json_object_set_new(json, "layer_types", types);
    json_object_set_new(json, "hidden_activation", json_string("gelu_pytorch_tanh"));
    json_object_set_new(json, "global_head_dim", json_integer(last.head_width));
    json_object_set_new(json, "num_global_key_value_heads", f->whole_keys ? json_integer(f->whole_keys) : json_null());
    json_object_set_new(json, "attention_k_eq_v", json_boolean(f->keys_as_values));
    json_object_set_new(json, "num_kv_shared_layers", json_integer(f->borrow));
    json_object_set_new(json, "use_double_wide_mlp", json_boolean(f->borrow_inner > 0));
    json_object_set_new(json, "hidden_size_per_layer_input", json_integer(f->inputs));
    json_object_set_new(json, "vocab_size_per_layer_input", json_integer(c->vocab));
    json_object_set_new(json, "final_logit_softcapping", f->cap > 0 ? json_short(f->cap) : json_null());
    json_object_set_new(json, "enable_moe_block", json_boolean(f->experts > 0));
}

// --- GGUF ---

struct key {
    char name[96];
};

static struct key named(const char *family, const char *name)
{
    struct key key;
    snprintf(key.name, sizeof key.name, "%s.%s", family, name);
    return key;
}

// A number for each layer; NULL: the key has one for all, or isn't there.
static enum core_err find_list(const struct gguf *file, const char *family, const char *name,
                               const struct model_config *c, const struct gguf_key **out, char *why)
{
    const struct key key = named(family, name);
    *out = gguf_find_key(file, key.name);
    if (*out && !(*out)->array) *out = NULL;
    if (!*out || ((*out)->count == c->layers && (*out)->type != GGUF_TEXT)) return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_MALFORMED, "key '%s' has %llu numbers for %u layers", key.name,
                          (unsigned long long)(*out)->count, c->layers);
}

static enum core_err read_pattern(const struct gguf *file, const char *family, struct model_config *c, char *why)
{
    const struct gguf_key *pattern;
    bool sees_all[CONFIG_LAYERS_MAX];
    const enum core_err err = find_list(file, family, "attention.sliding_window_pattern", c, &pattern, why);
    if (err || !pattern) return err;
    for (uint32_t i = 0; i < c->layers; i++) sees_all[i] = gguf_number_at(pattern, i) == 0;
    return take_pattern(sees_all, c, why);
}

// The first layer's number has been read as that of all.
static enum core_err read_list(const struct gguf *file, const char *family, const char *name, struct model_config *c,
                               uint32_t *last, char *why)
{
    const struct gguf_key *list;
    const enum core_err err = find_list(file, family, name, c, &list, why);
    if (err || !list) return err;
    const double number = gguf_number_at(list, c->layers - 1);
    if (!(number >= 1 && number <= 1 << 20))
        return error_text_say(why, CORE_ERR_MALFORMED, "key '%s.%s' isn't a valid count", family, name);
    *last = (uint32_t)number;
    for (uint32_t i = 0; i < c->layers; i++) {
        const struct model_layer layer = config_layer(c, i);
        const uint32_t has = last == &c->form.whole_keys ? layer.kv_heads : layer.inner;
        if (gguf_number_at(list, i) != has)
            return error_text_say(why, CORE_ERR_UNSUPPORTED,
                                  "key '%s.%s': layer %u has an unsupported type for this architecture", family, name,
                                  i);
    }
    return CORE_ERR_OK;
}

// Which pairs are rotated where a whole text is seen.
static enum core_err read_turned(const struct gguf *file, struct model_config *c, char *why)
{
    const struct gguf_tensor *t = gguf_find_tensor(file, "rope_freqs.weight");
    const uint32_t pairs = last_layer(c).head_width / 2;
    uint32_t turned = 0;
    if (!t) return CORE_ERR_OK;
    bool known = t->type == HIP_WEIGHT_F32 && t->size[0] == pairs && t->size[1] == 1;
    for (uint32_t i = 0; i < pairs && known; i++) {
        float factor;
        hip_weight_unpack(t->type, t->data.data + i * sizeof factor, 0, 1, &factor);
        if (factor == 1 && turned == i) turned++;
        known = turned > i || factor >= never / 2;
    }
    if (!known || !turned)
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "unsupported rope scaling factors for this architecture");
    c->form.whole_turned = turned < pairs ? 2 * turned : 0;
    return CORE_ERR_OK;
}

enum core_err layers_read_keys(const struct gguf *file, const char *family, struct model_config *c, char *why)
{
    char values[32];
    double base = c->form.window_rope, cap = 0;
    if (c->layers > CONFIG_LAYERS_MAX)
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "the model has %u layers; at most %d are supported", c->layers,
                              CONFIG_LAYERS_MAX);
    enum core_err err = read_pattern(file, family, c, why);
    if (!err) err = read_list(file, family, "attention.head_count_kv", c, &c->form.whole_keys, why);
    if (!err && c->form.borrow && !c->form.experts)
        err = read_list(file, family, "feed_forward_length", c, &c->form.borrow_inner, why);
    if (!err) err = read_turned(file, c, why);
    if (err) return err;
    (void)gguf_number(file, named(family, "rope.freq_base_swa").name, &base);
    (void)gguf_number(file, named(family, "final_logit_softcapping").name, &cap);
    if (base != c->form.window_rope)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "sliding-window layers have the rope base %g; only %u is supported", base,
                              c->form.window_rope);
    c->form.cap = (float)cap;
    snprintf(values, sizeof values, "blk.%u.attn_v.weight", c->form.window_every - 1);
    c->form.keys_as_values = !gguf_find_tensor(file, values);
    if (c->form.borrow_inner == c->inner) c->form.borrow_inner = 0;
    return CORE_ERR_OK;
}

static void put_list(const struct model_config *c, const char *family, const char *name, bool inner,
                     struct gguf_writer *out)
{
    gguf_put_array(out, named(family, name).name, GGUF_I32, c->layers);
    for (uint32_t i = 0; i < c->layers; i++) {
        const struct model_layer layer = config_layer(c, i);
        gguf_add_i32(out, (int32_t)(inner ? layer.inner : layer.kv_heads));
    }
}

static const char *const own_keys[] = {"attention.head_count_kv", "feed_forward_length", "attention.key_length"};

bool layers_have_key(const char *name)
{
    for (size_t i = 0; i < sizeof own_keys / sizeof own_keys[0]; i++)
        if (strcmp(name, own_keys[i]) == 0) return true;
    return false;
}

void layers_put_keys(const struct model_config *c, const char *family, struct gguf_writer *out)
{
    const uint32_t whole = last_layer(c).head_width;
    gguf_put_array(out, named(family, "attention.sliding_window_pattern").name, GGUF_FLAG, c->layers);
    for (uint32_t i = 0; i < c->layers; i++) gguf_add_u8(out, config_layer(c, i).window > 0);
    if (c->form.whole_keys)
        put_list(c, family, "attention.head_count_kv", false, out);
    else
        gguf_put_whole(out, named(family, "attention.head_count_kv").name, c->kv_heads);
    if (c->form.borrow_inner)
        put_list(c, family, "feed_forward_length", true, out);
    else
        gguf_put_whole(out, named(family, "feed_forward_length").name, c->form.experts ? c->form.shared : c->inner);
    gguf_put_whole(out, named(family, "attention.key_length").name, whole);
    gguf_put_whole(out, named(family, "attention.value_length_swa").name, c->head_width);
    gguf_put_whole(out, named(family, "rope.dimension_count_swa").name, c->head_width);
    gguf_put_real(out, named(family, "rope.freq_base_swa").name, (float)c->form.window_rope);
    if (!c->form.inputs) gguf_put_whole(out, named(family, "embedding_length_per_layer_input").name, 0);
    if (c->form.cap > 0) gguf_put_real(out, named(family, "final_logit_softcapping").name, c->form.cap);
}

void layers_factors(const struct model_config *c, float *numbers)
{
    const uint32_t pairs = last_layer(c).head_width / 2,
                   turned = c->form.whole_turned ? c->form.whole_turned / 2 : pairs;
    for (uint32_t i = 0; i < pairs; i++) numbers[i] = i < turned ? 1 : never;
}
