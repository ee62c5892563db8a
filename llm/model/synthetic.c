#include "llm/model/synthetic.h"

#include <stdlib.h>

#include "core/check.h"
#include "llm/hip/weight_random.h"

struct model_config synthetic_llama_8b(uint32_t layers, uint32_t vocab)
{
    return (struct model_config){.name = "llama-8b",
                                 .family = FAMILY_LLAMA,
                                 .layers = layers,
                                 .width = 4096,
                                 .heads = 32,
                                 .kv_heads = 8,
                                 .head_width = 128,
                                 .inner = 14336,
                                 .vocab = vocab,
                                 .context = 1024,
                                 .batch = 1,
                                 .tied = true,
                                 .rope_base = 500000,
                                 .norm_epsilon = 1e-5f};
}

// The next matrix. A row lies between two, as in most files: adjacent ones would be multiplied as one.
static struct hip_weight next_matrix(struct synthetic_model *m, enum hip_weight_type type, uint32_t rows,
                                     uint32_t columns)
{
    const struct hip_weight w = {m->matrices ? m->matrices + m->size : NULL, type, rows, columns, 0};
    m->size += (rows + 1) * hip_weight_row_size(type, columns);
    return w;
}

// Without `matrices` it only finds their size.
static void lay_out(struct synthetic_model *m, const struct model_config *c, enum hip_weight_type type)
{
    const struct hip_weight norm = {m->ones, HIP_WEIGHT_F32, 1, c->width, 0};
    m->size = 0;
    m->weights.final_norm = norm;
    m->weights.embedding = m->weights.head = next_matrix(m, type, c->vocab, c->width);
    for (struct layer_weights *l = m->weights.layers; l < m->weights.layers + c->layers; l++) {
        struct hip_weight *const matrices[PROJECTIONS] = {&l->q, &l->k, &l->v, &l->out, &l->gate, &l->up, &l->down};
        l->attention_norm = l->feed_norm = norm;
        for (enum projection p = 0; p < PROJECTIONS; p++) {
            uint32_t rows, columns;
            config_projection(c, p, &rows, &columns);
            if (p >= PROJECTION_GATE && c->form.experts) rows *= c->form.experts;
            *matrices[p] = next_matrix(m, type, rows, columns);
        }
        if (c->form.experts) l->router = next_matrix(m, type, c->form.experts, c->width);
    }
}

enum core_err synthetic_open(struct synthetic_model *m, const struct model_config *config, enum hip_weight_type type)
{
    check(config->family == (config->form.experts ? FAMILY_MIXTRAL : FAMILY_LLAMA) && config->tied);
    *m = (struct synthetic_model){.ones = malloc(config->width * sizeof *m->ones)};
    m->weights.layers = calloc(config->layers, sizeof *m->weights.layers);
    if (m->ones && m->weights.layers) {
        lay_out(m, config, type);
        m->matrices = malloc(m->size);
    }
    if (!m->matrices) {
        synthetic_close(m);
        return CORE_ERR_NO_MEMORY;
    }
    lay_out(m, config, type);
    hip_weight_random(type, m->matrices, m->size, 0.1f, 1);
    for (uint32_t i = 0; i < config->width; i++) m->ones[i] = 1;
    return CORE_ERR_OK;
}

void synthetic_close(struct synthetic_model *m)
{
    free(m->weights.layers);
    free(m->matrices);
    free(m->ones);
    *m = (struct synthetic_model){0};
}

struct model_config synthetic_100m(void)
{
    return (struct model_config){.name = "100m",
                                 .layers = 12,
                                 .width = 768,
                                 .heads = 12,
                                 .inner = 2560,
                                 .vocab = CONFIG_VOCAB,
                                 .context = 1024,
                                 .batch = 16,
                                 .tied = true,
                                 .rope_base = 10000,
                                 .norm_epsilon = 1e-5f};
}
