#include "llm/model/files/merged.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/error_text.h"
#include "llm/model/files/pack.h"
#include "llm/model/matrices.h"

enum { BLOCK = 1 << 18 };  // bytes that are written at once, about

// A model of bytes is one of LLaMA's whose heads share nothing.
static struct model_config described(const struct model_config *trained)
{
    struct model_config c = *trained;
    if (c.family == FAMILY_BYTES) {
        c.kv_heads = config_kv_heads(trained);
        c.head_width = config_head_width(trained);
        c.family = FAMILY_LLAMA;
    }
    return c;
}

enum core_err merged_open(struct merged *out, const struct model_base *base, const struct model_config *trained,
                          const float *params, char *why)
{
    check(base || (trained && params));
    *out = (struct merged){.params = params, .trained = params ? trained : NULL};
    if (!base) {
        out->config = described(trained);
        return CORE_ERR_OK;
    }
    if (!params && model_base_is_blank(base))
        return error_text_say(why, CORE_ERR_USAGE, "the model has no weights yet");
    out->config = *model_base_config(base);
    if (!params || trained->adapter.rank) out->weights = model_base_weights(base);
    enum core_err err = params ? model_base_fits(base, trained, why) : CORE_ERR_OK;
    if (err || !params || !trained->adapter.first_frozen) return err;
    out->first_factors = malloc(tensors_frozen(trained) * sizeof *out->first_factors);
    if (!out->first_factors) return CORE_ERR_NO_MEMORY;
    tensors_freeze(trained, out->first_factors);
    return CORE_ERR_OK;
}

void merged_close(struct merged *m)
{
    free(m->first_factors);
    m->first_factors = NULL;
}

// The factors of one of a place's matrices, of which most have one.
struct factors {
    const float *first, *second;
    uint32_t from, rows;  // of the place's rows
};

// Those of its matrix number `i`; `first` is NULL where an adapter adds nothing to it.
static struct factors factors_of(const struct merged *m, const struct place *p, uint32_t i)
{
    struct factors f = {.rows = p->rows};
    const enum projection which = p->projection + i;
    uint32_t columns;
    if (!m->trained || !m->trained->adapter.rank || p->projection == PROJECTIONS) return f;
    for (enum projection before = p->projection; p->joined && before <= which; before++) {
        f.from += before > p->projection ? f.rows : 0;
        (void)matrices_has(m->trained, p->layer, before, &f.rows, &columns);
    }
    if (!(m->trained->adapter.targets >> which & 1)) return f;
    const struct tensors_layer layer = tensors_of_layer(m->trained, p->layer);
    f.first = m->first_factors ? m->first_factors + tensors_frozen_at(m->trained, p->layer, which)
                               : m->params + layer.adapter[which].a;
    f.second = m->params + layer.adapter[which].b;
    return f;
}

static uint32_t matrices_of(const struct place *p)
{
    return p->joined ? p->joined : 1;
}

// How many of them have an adapter.
static uint32_t count_adapted(const struct merged *m, const struct place *p)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < matrices_of(p); i++) count += factors_of(m, p, i).first != NULL;
    return count;
}

uint32_t merged_rank(const struct merged *m, const struct place *place)
{
    return m->trained ? count_adapted(m, place) * m->trained->adapter.rank : 0;
}

void merged_first(const struct merged *m, const struct place *place, uint32_t row, float *out)
{
    const uint32_t rank = m->trained->adapter.rank;
    for (uint32_t i = 0; i < matrices_of(place); i++) {
        const struct factors f = factors_of(m, place, i);
        if (f.first && row < rank) {
            memcpy(out, f.first + (size_t)row * place->columns, place->columns * sizeof *out);
            return;
        }
        row -= f.first ? rank : 0;
    }
}

void merged_second(const struct merged *m, const struct place *place, uint32_t row, float *out)
{
    const uint32_t rank = m->trained->adapter.rank, count = count_adapted(m, place);
    for (uint32_t i = 0; i < matrices_of(place); i++) {
        const struct factors f = factors_of(m, place, i);
        if (!f.first) continue;
        const bool own = row >= f.from && row - f.from < f.rows;
        for (uint32_t k = 0; k < rank; k++)
            *out++ = own ? (float)count * f.second[(size_t)(row - f.from) * rank + k] : 0;
    }
}

bool merged_changed(const struct merged *m, const struct place *place)
{
    return !m->weights || merged_rank(m, place) > 0 || (m->peft && peft_changes(m->peft, place));
}

// Offset of a tensor in the vector of a run that trains all parameters: queries, keys and values are contiguous there,
// and so are gate and up projections.
static uint64_t whole(const struct model_config *c, const struct place *p)
{
    if (p->layer == UINT32_MAX)
        return p->offset == offsetof(struct model_weights, embedding)    ? 0
               : p->offset == offsetof(struct model_weights, final_norm) ? tensors_final_norm(c)
                                                                         : tensors_head(c);
    const struct tensors_layer l = tensors_of_layer(c, p->layer);
    const uint64_t head = config_head_width(c), queries = c->heads * head, keys = config_kv_heads(c) * head,
                   width = c->width;
    const struct {
        size_t offset;
        uint64_t at;
    } places[] = {
        {offsetof(struct layer_weights, attention_norm), l.attention_norm},
        {offsetof(struct layer_weights, q), l.qkv},
        {offsetof(struct layer_weights, k), l.qkv + queries * width},
        {offsetof(struct layer_weights, v), l.qkv + (queries + keys) * width},
        {offsetof(struct layer_weights, q_bias), l.qkv_bias},
        {offsetof(struct layer_weights, k_bias), l.qkv_bias + queries},
        {offsetof(struct layer_weights, v_bias), l.qkv_bias + queries + keys},
        {offsetof(struct layer_weights, q_norm), l.q_norm},
        {offsetof(struct layer_weights, k_norm), l.k_norm},
        {offsetof(struct layer_weights, out), l.out},
        {offsetof(struct layer_weights, feed_norm), l.feed_norm},
        {offsetof(struct layer_weights, gate), l.gate_up},
        {offsetof(struct layer_weights, up), l.gate_up + c->inner * width},
        {offsetof(struct layer_weights, down), l.down},
    };
    size_t i = 0;
    while (i < sizeof places / sizeof places[0] && places[i].offset != p->offset) i++;
    check(i < sizeof places / sizeof places[0]);  // only such models are taught (config_learns)
    return places[i].at;
}

enum core_err merged_begin(const struct model_base *base, const struct model_config *trained, float *params, char *why)
{
    const struct model_config *c = model_base_config(base);
    if (model_base_is_blank(base)) return error_text_say(why, CORE_ERR_MALFORMED, "the run's model has no weights");
    enum core_err err = model_base_fits(base, trained, why);
    if (err) return err;
    memset(params, 0, tensors_elements(trained) * sizeof *params);
    for (uint32_t i = 0; i < tensor_names_count(c); i++) {
        const struct place p = tensor_names_at(c, i);
        const struct hip_weight w = place_weight(model_base_weights(base), &p);
        float *to = params + whole(trained, &p);
        for (uint32_t row = 0; row < p.rows; row++, to += p.columns)
            hip_weight_unpack(w.type, hip_weight_row(&w, row), 0, p.columns, to);
    }
    return CORE_ERR_OK;
}

static void add_adapter(const struct merged *m, const struct factors *f, uint32_t row, uint32_t columns, float *out)
{
    const struct adapter *a = &m->trained->adapter;
    for (uint32_t k = 0; k < a->rank; k++) {
        const float factor = a->alpha / (float)a->rank * f->second[(size_t)row * a->rank + k];
        const float *line = f->first + (size_t)k * columns;
        for (uint32_t i = 0; i < columns; i++) out[i] += factor * line[i];
    }
}

void merged_row(const struct merged *m, const struct place *p, uint32_t row, float *out)
{
    if (!m->weights) {
        memcpy(out, m->params + whole(m->trained, p) + (size_t)row * p->columns, p->columns * sizeof *out);
        return;
    }
    const struct hip_weight w = place_weight(m->weights, p);
    hip_weight_unpack(w.type, hip_weight_row(&w, row), 0, p->columns, out);
    if (m->peft) peft_add_row(m->peft, p, row, out);
    for (uint32_t i = 0; i < matrices_of(p); i++) {
        const struct factors f = factors_of(m, p, i);
        if (f.first && row >= f.from && row - f.from < f.rows) add_adapter(m, &f, row - f.from, p->columns, out);
    }
}

enum core_err merged_write(const struct merged *m, const struct place *p, enum hip_weight_type type, bool pairs,
                           stream_writer_write *write, void *context)
{
    const size_t size = hip_weight_row_size(type, p->columns);
    const uint32_t room = size < BLOCK ? (uint32_t)(BLOCK / size) : 1;
    float *numbers = malloc(p->columns * sizeof *numbers);
    uint8_t *bytes = malloc(room * size);
    enum core_err err = numbers && bytes ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    uint32_t held = 0;
    for (uint32_t i = 0; i < p->rows && !err; i++) {
        merged_row(m, p, pairs ? place_row(p, i) : i, numbers);
        if (!pack_numbers(type, numbers, p->columns, bytes + held++ * size)) err = CORE_ERR_NON_FINITE;
        if (err || (held < room && i + 1 < p->rows)) continue;
        err = write(context, bytes, held * size);
        held = 0;
    }
    free(numbers);
    free(bytes);
    return err;
}
