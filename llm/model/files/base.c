#include "llm/model/files/base.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/blank.h"
#include "llm/model/files/family.h"
#include "llm/model/files/layers.h"
#include "llm/model/files/llama3.h"
#include "llm/model/files/tensor_names.h"
#include "llm/model/files/sentence_transformers.h"
#include "llm/model/files/rope.h"
#include "llm/model/files/unread_keys.h"
#include "llm/model/files/error_text.h"

struct model_base {
    bool is_blank;
    struct gguf *gguf;
    struct model_config config;
    struct model_weights weights;
    bool has_draft_layer;            // it has layers behind the last one ..
    struct draft_layer draft_layer;  // .. and guesses by the first of them
    bool guesses;
    bool *used;  // by tensor: an unused tensor means another architecture
};

// --- Keys ---

struct keys {
    const struct gguf *gguf;
    const char *family;
    char name[96];
};

static const char *named(struct keys *k, const char *name)
{
    snprintf(k->name, sizeof k->name, "%s.%s", k->family, name);
    return k->name;
}

// With `lists` it may have a number for each layer (llm/model/files/layers.h), of which this is the first.
static enum core_err read_count(struct keys *k, const char *name, bool lists, uint32_t *out, char *why)
{
    uint64_t value;
    const char *key = named(k, name);
    const struct gguf_key *found = gguf_find_key(k->gguf, key);
    if (!found) return error_text_say(why, CORE_ERR_MALFORMED, "the file has no key '%s'", key);
    if (lists && found->array && found->count && gguf_number_at(found, 0) >= 1 &&
        gguf_number_at(found, 0) <= UINT32_MAX) {
        *out = (uint32_t)gguf_number_at(found, 0);
        return CORE_ERR_OK;
    }
    if (!gguf_whole(k->gguf, key, &value) || value == 0 || value > UINT32_MAX)
        return error_text_say(why, CORE_ERR_MALFORMED, "key '%s' isn't a valid count", key);
    *out = (uint32_t)value;
    return CORE_ERR_OK;
}

// Optional values may also be 0.
static bool is_missing(struct keys *k, const char *name)
{
    uint64_t value;
    return !gguf_find_key(k->gguf, named(k, name)) || (gguf_whole(k->gguf, named(k, name), &value) && value == 0);
}

static enum core_err read_counts(struct keys *k, const struct family *f, struct model_config *c, char *why)
{
    enum core_err err = CORE_ERR_OK;
    for (const struct family_key *key = f->keys; key < f->keys + f->key_count && !err; key++)
        if (key->gguf && !(key->optional && is_missing(k, key->gguf)))
            err = read_count(k, key->gguf, f->by_layer, (uint32_t *)(void *)((char *)c + key->field), why);
    return err;
}

static float read_real_or(struct keys *k, const char *name, float missing)
{
    double value;
    return gguf_number(k->gguf, named(k, name), &value) ? (float)value : missing;
}

static enum core_err read_family(const struct gguf *g, struct keys *k, enum model_family *family, char *why)
{
    struct slice type, found;
    uint64_t parts;
    if (gguf_text(g, "general.type", &type) && type.size == 7 && memcmp(type.data, "adapter", 7) == 0)
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "this file is a LoRA adapter; give its base model");
    if (gguf_whole(g, "split.count", &parts) && parts > 1)
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "this file is one of %llu parts of a model: join them first",
                              (unsigned long long)parts);
    if (!gguf_text(g, "general.architecture", &found))
        return error_text_say(why, CORE_ERR_MALFORMED, "the file has no architecture (general.architecture)");
    bool with_experts = false;
    for (uint32_t i = FAMILY_LLAMA; i < FAMILY_COUNT; i++) {
        const char *name = families[i]->name;
        uint64_t experts = 0;
        if (found.size != strlen(name) || memcmp(found.data, name, found.size) != 0) continue;
        *k = (struct keys){.gguf = g, .family = name};
        with_experts = gguf_whole(g, named(k, "expert_count"), &experts) && experts > 0;
        if (with_experts != (families[i]->has.form.experts > 0)) continue;
        if (families[i]->has.form.window_every && is_missing(k, "attention.sliding_window")) continue;
        *family = (enum model_family)i;  // a later one asks for more
    }
    if (*family != FAMILY_BYTES) return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_UNSUPPORTED, "unsupported model architecture '%s'%s; supported: %s",
                          error_text_name(found).text,
                          !k->family     ? ""
                          : with_experts ? " with experts"
                                         : " without experts",
                          family_list().text);
}

// The model's own name as far as a configuration can hold it.
static void read_name(const struct gguf *g, struct model_config *c)
{
    struct slice name;
    if (!gguf_text(g, "general.name", &name)) name.size = 0;
    size_t size = 0;
    for (size_t i = 0; i < name.size && size < CONFIG_NAME_SIZE - 1; i++) {
        const char letter = (char)name.data[i];
        const bool plain = (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
                           (letter >= '0' && letter <= '9') || letter == '.' || letter == '-' || letter == '_';
        if (plain || letter == ' ') c->name[size++] = plain ? letter : '-';
    }
    if (!size) memcpy(c->name, "model", 6);
}

// Layers behind the others that guess a token further ahead.
static enum core_err leave_out_ahead(struct model_base *base, struct keys *k, struct model_config *c, char *why)
{
    uint64_t ahead = 0;
    if (!gguf_whole(k->gguf, named(k, "nextn_predict_layers"), &ahead) || !ahead) return CORE_ERR_OK;
    if (ahead >= c->layers) return error_text_say(why, CORE_ERR_MALFORMED, "key '%s' isn't a valid count", k->name);
    c->layers -= (uint32_t)ahead;
    base->has_draft_layer = true;
    return CORE_ERR_OK;
}

// Tensors that a layer with borrowed keys doesn't use.
static bool is_borrowed(const struct model_base *base, struct slice name)
{
    char text[96];
    if (name.size >= sizeof text || !base->config.form.borrow) return false;
    memcpy(text, name.data, name.size);
    text[name.size] = 0;
    return tensor_names_borrowed(&base->config, text);
}

static bool is_ahead(const struct model_base *base, struct slice name)
{
    return base->has_draft_layer && name.size > 4 && memcmp(name.data, "blk.", 4) == 0 &&
           tensor_names_needed(name, base->config.layers, UINT32_MAX);
}

// Experts whose routes count apart.
static enum core_err read_routes(struct keys *k, struct model_config *c, char *why)
{
    enum { SIGMOID = 2 };
    uint64_t way;
    bool together;
    if (!c->form.routes_apart) return CORE_ERR_OK;
    c->form.route_scale = read_real_or(k, "expert_weights_scale", 1);
    if ((gguf_whole(k->gguf, named(k, "expert_gating_func"), &way) && way != SIGMOID) ||
        (gguf_flag(k->gguf, named(k, "expert_weights_norm"), &together) && !together))
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "key '%s' has an unsupported value for this architecture",
                              k->name);
    return CORE_ERR_OK;
}

static enum core_err read_config(struct model_base *base, char *why)
{
    struct model_config *c = &base->config;
    struct keys k = {0};
    enum model_family family = FAMILY_BYTES;
    enum core_err err = read_family(base->gguf, &k, &family, why);
    if (err) return err;
    *c = families[family]->has;
    c->family = family;
    err = read_counts(&k, families[family], c, why);
    if (!err) err = leave_out_ahead(base, &k, c, why);
    if (!err && families[family]->by_layer) err = layers_read_keys(base->gguf, k.family, c, why);
    if (!err) family_complete(c);
    if (!err) err = read_routes(&k, c, why);
    if (!err) err = rope_read_keys(base->gguf, k.family, families[family]->pairs, c, why);
    if (err) return err;
    const struct gguf_tensor *embedding = gguf_find_tensor(base->gguf, "token_embd.weight");
    const struct gguf_key *tokens = gguf_find_key(base->gguf, "tokenizer.ggml.tokens");
    c->tied = !gguf_find_tensor(base->gguf, "output.weight");
    base->is_blank = !embedding && tokens && family == FAMILY_LLAMA && gguf_flag(base->gguf, BLANK_TIED_KEY, &c->tied);
    if (!embedding && !base->is_blank)
        return error_text_say(why, CORE_ERR_MALFORMED, "the file has no tensor 'token_embd.weight'");
    c->vocab = (uint32_t)(embedding ? embedding->size[1] : tokens->count);
    if (families[family]->some_norm_heads)
        c->head_norms = gguf_find_tensor(base->gguf, "blk.0.attn_q_norm.weight") != NULL;
    c->batch = 1;
    c->rope_base = read_real_or(&k, "rope.freq_base", read_real_or(&k, "rope.global.freq_base", 10000));
    c->norm_epsilon =
        read_real_or(&k, c->form.means ? "attention.layer_norm_epsilon" : "attention.layer_norm_rms_epsilon", 1e-5f);
    read_name(base->gguf, c);
    const struct gguf_tensor *factors = gguf_find_tensor(base->gguf, "rope_freqs.weight");
    if (factors) {
        base->used[factors - gguf_tensors(base->gguf, &(uint32_t){0})] = true;
        if (!families[family]->by_layer &&
            (factors->type != HIP_WEIGHT_F32 || factors->size[0] != c->head_width / 2 ||
             !llama3_recognise((const uint8_t *)factors->data.data, c, &c->rope_scaling)))
            return error_text_say(why, CORE_ERR_UNSUPPORTED,
                                  "unsupported rope scaling factors: only Llama 3's are supported");
    }
    if (config_check(c, why)) return CORE_ERR_UNSUPPORTED;
    struct sentence_transformers settings;
    err = sentence_transformers_of(base->gguf, c, &settings, why);
    return err ? err : unread_keys_check(base->gguf, c, why);
}

// --- Tensors ---

// Where the tensor's parts go: one weight, or those of queries, keys and values, whose numbers follow each other.
static enum core_err put(struct model_base *base, const struct place *p, const struct gguf_tensor *t, char *why)
{
    const struct model_config *c = &base->config;
    const uint32_t keys = c->kv_heads * c->head_width, attention[] = {c->heads * c->head_width, keys, keys};
    const uint32_t feed[] = {c->inner, c->inner}, *parts = p->joined == 2 ? feed : attention;
    char *of = p->layer == UINT32_MAX ? (char *)&base->weights : (char *)&base->weights.layers[p->layer];
    struct hip_weight *to = (struct hip_weight *)(void *)(of + p->offset);
    const uint8_t *at = t->data.data;
    to[0] = (struct hip_weight){at, t->type, p->rows, p->columns, p->pairs};
    for (uint32_t i = 0; i < p->joined; i++) {
        const uint32_t rows = p->vector ? 1 : parts[i], columns = p->vector ? parts[i] : p->columns;
        if (columns % hip_weight_block(t->type))
            return error_text_say(why, CORE_ERR_UNSUPPORTED, "tensor '%s' is %s, which can't be split", p->gguf,
                                  hip_weight_name(t->type));
        to[i] = (struct hip_weight){at, t->type, rows, columns, p->pairs};
        at += rows * hip_weight_row_size(t->type, columns);
    }
    return CORE_ERR_OK;
}

static enum core_err take(struct model_base *base, const struct place *at, char *why)
{
    struct place one = *at, *p = &one;
    const struct gguf_tensor *t = gguf_find_tensor(base->gguf, p->gguf);
    if (t && p->kinds && t->size[1] == 1) p->rows = 1;
    const uint32_t experts = p->experts && !p->vector ? p->experts : 1, rows = p->rows / experts;
    if (!t) return error_text_say(why, CORE_ERR_MALFORMED, "the file has no tensor '%s'", p->gguf);
    if (t->size[0] != p->columns || t->size[1] != rows || t->size[2] != experts || t->size[3] != 1)
        return error_text_say(
            why, CORE_ERR_MALFORMED,
            "shape mismatch: tensor '%s' has %llu rows of %llu numbers; the file's metadata needs %u of %u", p->gguf,
            (unsigned long long)(t->size[1] * t->size[2]), (unsigned long long)t->size[0], p->rows, p->columns);
    base->used[t - gguf_tensors(base->gguf, &(uint32_t){0})] = true;
    return put(base, p, t, why);
}

static enum core_err take_tensors(struct model_base *base, char *why)
{
    const struct model_config *c = &base->config;
    base->weights.layers = calloc(c->layers, sizeof *base->weights.layers);
    if (!base->weights.layers) return error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory for %u layers", c->layers);
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; !err && i < tensor_names_count(c); i++) {
        const struct place place = tensor_names_at(c, i);
        err = take(base, &place, why);
    }
    if (c->tied) base->weights.head = base->weights.embedding;
    uint32_t count;
    const struct gguf_tensor *all = gguf_tensors(base->gguf, &count);
    for (uint32_t i = 0; !err && i < count; i++)
        if (!base->used[i] && !is_ahead(base, all[i].name) && !is_borrowed(base, all[i].name) &&
            !(c->form.reads && sentence_transformers_tensor_name(all[i].name)))
            err = error_text_say(why, CORE_ERR_UNSUPPORTED, "unexpected tensor '%s' for this architecture",
                                 error_text_name(all[i].name).text);
    return err;
}

static enum core_err check_vocabulary(const struct model_base *base, char *why)
{
    const struct gguf_key *tokens = gguf_find_key(base->gguf, "tokenizer.ggml.tokens");
    if (!tokens || !tokens->array || tokens->type != GGUF_TEXT)
        return error_text_say(why, CORE_ERR_MALFORMED, "the file has no tokenizer (tokenizer.ggml.tokens)");
    if (tokens->count != base->config.vocab)
        return error_text_say(why, CORE_ERR_MALFORMED,
                              "vocabulary size mismatch: the tokenizer has %llu tokens, the embedding %u rows",
                              (unsigned long long)tokens->count, base->config.vocab);
    return CORE_ERR_OK;
}

enum core_err model_base_open_any(struct model_base **out, struct slice file, char *why)
{
    *out = NULL;
    struct model_base *base = calloc(1, sizeof *base);
    if (!base) return error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory while reading the model");
    enum core_err err = gguf_open(&base->gguf, file, why);
    uint32_t count = 0;
    if (!err) gguf_tensors(base->gguf, &count);
    base->used = calloc((size_t)count + 1, sizeof *base->used);
    if (!err && !base->used) err = error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory while reading the model");
    if (!err) err = read_config(base, why);
    if (!err && !base->is_blank) err = take_tensors(base, why);
    if (!err) err = check_vocabulary(base, why);
    if (!err && base->has_draft_layer && !base->is_blank)
        base->guesses = draft_layer_open(&base->draft_layer, base->gguf, &base->config, &base->weights);
    if (err)
        model_base_close(base);
    else
        *out = base;
    return err;
}

enum core_err model_base_open(struct model_base **out, struct slice file, char *why)
{
    const enum core_err err = model_base_open_any(out, file, why);
    if (err || !(*out)->is_blank) return err;
    model_base_close(*out);
    *out = NULL;
    return error_text_say(why, CORE_ERR_UNSUPPORTED, "this file has a tokenizer, but no weights");
}

bool model_base_is_blank(const struct model_base *base)
{
    return base->is_blank;
}

void model_base_close(struct model_base *base)
{
    if (!base) return;
    gguf_close(base->gguf);
    free(base->weights.layers);
    free(base->used);
    free(base);
}

enum core_err model_base_fits(const struct model_base *base, const struct model_config *trained, char *why)
{
    const struct model_config *c = &base->config;
    const struct {
        const char *what;
        uint32_t base, trained;
    } sizes[] = {
        {"layers", c->layers, trained->layers},
        {"embedding dimensions", c->width, trained->width},
        {"heads", c->heads, trained->heads},
        {"key/value heads", c->kv_heads, trained->kv_heads},
        {"dimensions a head", c->head_width, trained->head_width},
        {"feed-forward dimensions", c->inner, trained->inner},
        {"tokens", c->vocab, trained->vocab},
    };
    if (base->is_blank && trained->adapter.rank)
        return error_text_say(why, CORE_ERR_MALFORMED, "an adapter needs a model with weights");
    if (!config_same_form(c, trained) || c->family != trained->family || c->biases != trained->biases ||
        c->head_norms != trained->head_norms || c->tied != trained->tied)
        return error_text_say(why, CORE_ERR_MALFORMED, "the adapter is for a model of another architecture");
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
        if (sizes[i].base != sizes[i].trained)
            return error_text_say(why, CORE_ERR_MALFORMED,
                                  "the adapter is for another model: that has %u %s, this one %u", sizes[i].trained,
                                  sizes[i].what, sizes[i].base);
    return CORE_ERR_OK;
}

const struct model_config *model_base_config(const struct model_base *base)
{
    return &base->config;
}

const struct model_weights *model_base_weights(const struct model_base *base)
{
    return &base->weights;
}

const struct draft_layer *model_base_next(const struct model_base *base)
{
    return base->guesses ? &base->draft_layer : NULL;
}

const struct gguf *model_base_file(const struct model_base *base)
{
    return base->gguf;
}
