#include "llm/model/files/draft_layer.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/describe.h"
#include "llm/model/files/family.h"

#define OF_MODEL(field) offsetof(struct model_weights, field)
static const struct {
    const char *gguf;
    size_t offset;
} own[DRAFT_LAYER_OWN] = {
    {"eh_proj", OF_MODEL(join)},
    {"enorm", OF_MODEL(token_norm)},
    {"hnorm", OF_MODEL(row_norm)},
    {"shared_head_norm", OF_MODEL(final_norm)},
};

// A layer behind the last one, which attends, and has experts where those have.
static struct model_config config_of(const struct model_config *larger)
{
    struct model_config c = *larger;
    c.layers = 1;
    c.form.attend_every = c.form.dense = c.form.dense_inner = 0;
    c.form.state_heads = c.form.state_keys = c.form.state_width = c.form.state_past = 0;
    c.form.state_beside = false;
    return c;
}

static bool is_of_layer(const struct model_config *c, uint32_t index)
{
    return tensor_names_at(c, index).layer == 0;
}

uint32_t draft_layer_count(const struct model_config *config)
{
    const struct model_config c = config_of(config);
    uint32_t count = DRAFT_LAYER_OWN;
    if (!families[config->family]->hf_draft) return 0;
    for (uint32_t i = 0; i < tensor_names_count(&c); i++) count += is_of_layer(&c, i);
    return count;
}

// Tensors of the draft layer outside its transformer block.
static struct place own_at(const struct model_config *config, uint32_t index)
{
    const struct family *f = families[config->family];
    const bool matrix = index == 0;
    struct place p = {.rows = matrix ? config->width : 1,
                      .columns = matrix ? 2 * config->width : config->width,
                      .vector = !matrix,
                      .exact = !matrix,
                      .more = f->hf_norms_from_0 && !matrix ? 1 : 0,
                      .layer = UINT32_MAX,
                      .projection = PROJECTIONS,
                      .offset = own[index].offset};
    p.spread = (struct place_spread){.rows = p.rows, .columns = p.columns, .parts = 1, .step = 1};
    snprintf(p.gguf, sizeof p.gguf, "blk.%u.nextn.%s.weight", config->layers, own[index].gguf);
    if (f->hf_draft[0])
        snprintf(p.hf, sizeof p.hf, "%s", f->hf_draft_own[index]);
    else
        snprintf(p.hf, sizeof p.hf, "%s%u.%s", f->hf_layers, config->layers, f->hf_draft_own[index]);
    return p;
}

// From "model.layers.0.NAME".
static void rename_hf(const struct model_config *config, char *name, size_t size)
{
    const struct family *f = families[config->family];
    char rest[80];
    if (!name[0]) return;
    snprintf(rest, sizeof rest, "%s", name + strlen(f->hf_layers) + 2);
    if (f->hf_draft[0])
        snprintf(name, size, "%s%s", f->hf_draft, rest);
    else
        snprintf(name, size, "%s%u.%s", f->hf_layers, config->layers, rest);
}

struct place draft_layer_at(const struct model_config *config, uint32_t index)
{
    const struct model_config c = config_of(config);
    uint32_t at = 0;
    char rest[64];
    if (index < DRAFT_LAYER_OWN) return own_at(config, index);
    for (index -= DRAFT_LAYER_OWN; !is_of_layer(&c, at) || index--; at++) continue;
    struct place p = tensor_names_at(&c, at);
    snprintf(rest, sizeof rest, "%s", p.gguf + strlen("blk.0."));
    snprintf(p.gguf, sizeof p.gguf, "blk.%u.%s", config->layers, rest);
    rename_hf(config, p.hf, sizeof p.hf);
    rename_hf(config, p.other_hf, sizeof p.other_hf);
    return p;
}

void draft_layer_describe(const struct model_config *config, struct gguf_writer *out)
{
    struct model_config all = *config;
    char key[64];
    all.layers++;
    describe_put(&all, out);
    snprintf(key, sizeof key, "%s.nextn_predict_layers", families[config->family]->name);
    gguf_put_whole(out, key, 1);
}

// False: it isn't there, or of another size.
static bool take(const struct gguf *file, const struct place *p, struct hip_weight *to)
{
    const struct gguf_tensor *t = gguf_find_tensor(file, p->gguf);
    const uint32_t experts = p->experts && !p->vector ? p->experts : 1;
    check(!p->joined);
    if (!t || t->size[0] != p->columns || t->size[1] != p->rows / experts || t->size[2] != experts || t->size[3] != 1)
        return false;
    *to = (struct hip_weight){t->data.data, t->type, p->rows, p->columns, p->pairs};
    return true;
}

static void take_table(const struct gguf *file, const struct model_config *config, const char *name,
                       struct hip_weight *to)
{
    struct place p = {.rows = config->vocab, .columns = config->width};
    snprintf(p.gguf, sizeof p.gguf, "blk.%u.nextn.%s.weight", config->layers, name);
    (void)take(file, &p, to);
}

bool draft_layer_open(struct draft_layer *next, const struct gguf *file, const struct model_config *config,
                      const struct model_weights *weights)
{
    const uint32_t count = draft_layer_count(config);
    *next = (struct draft_layer){.config = config_of(config)};
    next->weights = (struct model_weights){.embedding = weights->embedding,
                                           .head = weights->head,
                                           .rope_factors = weights->rope_factors,
                                           .rope_far = weights->rope_far,
                                           .followed_norm = weights->final_norm};
    for (uint32_t i = 0; i < count; i++) {
        const struct place p = draft_layer_at(config, i);
        char *of = p.layer == UINT32_MAX ? (char *)&next->weights : (char *)&next->layer;
        if (!take(file, &p, (struct hip_weight *)(void *)(of + p.offset))) return false;
    }
    take_table(file, config, "embed_tokens", &next->weights.embedding);
    take_table(file, config, "shared_head_head", &next->weights.head);
    next->weights.layers = &next->layer;
    return count > 0;
}
