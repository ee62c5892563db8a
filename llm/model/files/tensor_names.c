#include "llm/model/files/tensor_names.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/family.h"

static bool has_tensor(const struct model_config *c, const struct family_tensor *row, uint32_t layer)
{
    switch (row->when) {
    case WHEN_ALWAYS: return true;
    case WHEN_BIASES: return c->biases;
    case WHEN_HEAD_NORMS: return c->head_norms;
    case WHEN_FACTORS: return c->form.rope == ROPE_FACTORS;
    case WHEN_ATTENDS: return config_layer(c, layer).attends;
    case WHEN_RECURS: return !config_layer(c, layer).attends;
    case WHEN_DENSE: return !config_layer(c, layer).experts;
    case WHEN_EXPERTS: return config_layer(c, layer).experts;
    case WHEN_INPUTS: return c->form.inputs > 0;
    case WHEN_KEYS: return config_layer(c, layer).keys_of == layer;
    case WHEN_VALUES:
        return config_layer(c, layer).keys_of == layer && !(c->form.keys_as_values && !config_layer(c, layer).window);
    case WHEN_LAST: return layer + 1 == c->layers;
    case WHEN_UNTIED: break;
    }
    return !c->tied;
}

static uint32_t length(const struct model_config *c, enum tensor_size size, uint32_t layer)
{
    const struct model_layer l = config_layer(c, layer < c->layers ? layer : 0);
    switch (size) {
    case COUNT_ONE: return 1;
    case COUNT_WIDTH: return c->width;
    case COUNT_QUERIES: return c->heads * l.head_width;
    case COUNT_KEYS: return l.kv_heads * l.head_width;
    case COUNT_HEAD: return l.head_width;
    case COUNT_HEADS: return c->heads;
    case COUNT_INNER: return l.inner;
    case COUNT_INPUTS: return c->form.inputs;
    case COUNT_ALL_INPUTS: return c->layers * c->form.inputs;
    case COUNT_LANES: return c->form.lanes;
    case COUNT_ALL_LANES: return c->form.lanes * c->width;
    case COUNT_LANES_RANK: return c->form.lanes_rank;
    case COUNT_DENSE_INNER: return c->form.dense_inner;
    case COUNT_CONTEXT: return c->context;
    case COUNT_EXPERTS: return c->form.experts;
    case COUNT_SHARED: return c->form.shared;
    case COUNT_HALF_TURNED: return config_turned(c) / 2;
    case COUNT_GATED_QUERIES: return 2 * c->heads * c->head_width;
    case COUNT_STATE_MIXED: return config_state_mixed(c);
    case COUNT_STATE_VALUES: return c->form.state_heads * c->form.state_width;
    case COUNT_STATE_HEADS: return c->form.state_heads;
    case COUNT_STATE_RATES: return 2 * c->form.state_heads;
    case COUNT_STATE_WIDTH: return c->form.state_width;
    case COUNT_STATE_PAST: return c->form.state_past;
    case COUNT_QUERIES_KEYS_VALUES: return config_qkv_width(c);
    case COUNT_GATE_UP: return 2 * c->inner;
    case COUNT_KINDS: return 2;
    case COUNT_VOCAB: break;
    }
    return c->vocab;
}

// The row with this number among those that the model, or its layer `layer`, has; NULL past the last, `*index` is then
// less by as many as there were.
static const struct family_tensor *pick(const struct model_config *c, struct family_tensors of, uint32_t layer,
                                        uint32_t *index)
{
    for (uint32_t i = 0; i < of.count; i++)
        if (has_tensor(c, &of.rows[i], layer) && (*index)-- == 0) return &of.rows[i];
    return NULL;
}

static uint32_t count_of(const struct model_config *c, struct family_tensors of, uint32_t layer)
{
    uint32_t index = UINT32_MAX;
    pick(c, of, layer, &index);
    return UINT32_MAX - index;
}

uint32_t tensor_names_count(const struct model_config *config)
{
    const struct family *f = families[config->family];
    uint32_t count = count_of(config, f->before, 0) + count_of(config, f->after, 0);
    for (uint32_t i = 0; i < config->layers; i++) count += count_of(config, f->of_layer, i);
    return count;
}

static void set_apart(const struct model_config *c, const struct family_tensor *row, struct place_spread *s)
{
    const struct model_form *f = &c->form;
    if (row->order == ORDER_SAME || f->state_beside || f->state_heads == f->state_keys) return;
    s->apart_from = row->order == ORDER_MIXED ? 2 * f->state_keys * f->state_width : 0;
    s->apart_width = row->order == ORDER_HEADS ? 1 : f->state_width;
    s->apart_keys = f->state_keys;
    s->apart_each = f->state_heads / f->state_keys;
    s->columns_apart = row->order == ORDER_COLUMNS;
}

static void set_by_key(const struct model_config *c, const struct family_tensor *row, struct place_spread *s)
{
    const uint32_t width = c->form.state_width, keys = c->form.state_keys;
    if (row->order != ORDER_BY_KEY && row->order != ORDER_GATES_BY_KEY) return;
    const uint32_t values = c->form.state_heads / keys * width, gates = 2 * width + values;
    s->parts = 2;
    s->keys = keys;
    s->rows = keys * (gates + values);
    s->runs[0].rows = width;
    s->runs[1].at = s->runs[1].rows = width;
    s->runs[2].at = 2 * width;
    s->runs[2].rows = values;
    if (row->order == ORDER_BY_KEY) return;
    s->first = s->runs[0].at = gates;
    s->runs[0].rows = values;
}

static struct place_spread spread_of(const struct model_config *c, const struct family_tensor *row, uint32_t rows,
                                     uint32_t columns)
{
    const enum tensor_part part = row->hf_stacked ? PART_ALL : row->part;
    const bool vector = row->rows == COUNT_ONE, turns = part == PART_EVEN || part == PART_ODD;
    struct place_spread s = {.parts = part == PART_ALL ? 1 : 2,
                             .first = part == PART_ODD      ? 1
                                      : part == PART_SECOND ? vector ? columns : rows
                                                            : 0,
                             .step = turns ? 2 : 1,
                             .turned = row->turned,
                             .thin = row->thin,
                             .in_config = row->in_config,
                             .stacked = row->experts && !strchr(row->hf, '*')};
    if (vector)
        columns *= s.parts;
    else
        rows *= s.parts;
    s.rows = row->turned ? columns : rows;
    s.columns = row->turned ? rows : columns;
    set_apart(c, row, &s);
    set_by_key(c, row, &s);
    return s;
}

// Where a head's number lies among those of heads side by side.
static uint32_t beside(const struct place_spread *s, uint32_t number)
{
    if (!s->apart_each || number < s->apart_from) return number;
    const uint32_t inside = (number - s->apart_from) % s->apart_width, head = (number - s->apart_from) / s->apart_width;
    const uint32_t there = head % s->apart_keys * s->apart_each + head / s->apart_keys;
    return s->apart_from + there * s->apart_width + inside;
}

static uint32_t by_key(const struct place_spread *s, uint32_t row)
{
    uint32_t run = 0;
    while (run < 2 && row >= s->keys * s->runs[run].rows) row -= s->keys * s->runs[run++].rows;
    return row / s->runs[run].rows * (s->rows / s->keys) + s->runs[run].at + row % s->runs[run].rows;
}

size_t place_spread_at(const struct place *place, uint32_t row, uint32_t column)
{
    const struct place_spread *s = &place->spread;
    if (s->keys) return (size_t)by_key(s, row) * s->columns + column;
    if (place->vector) return s->first + (size_t)beside(s, column) * s->step;
    if (s->columns_apart)
        column = beside(s, column);
    else
        row = beside(s, row);
    const size_t at = s->first + (size_t)row * s->step;
    return s->turned ? (size_t)column * s->columns + at : at * s->columns + column;
}

void place_from_hf(const struct place *place, float *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (place->more > 0) numbers[i] += place->more;
        if (place->decays) numbers[i] = -expf(numbers[i]);
    }
}

void place_to_hf(const struct place *place, float *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (place->more > 0) numbers[i] -= place->more;
        if (place->decays) numbers[i] = logf(-numbers[i]);
    }
}

static struct place place_of(const struct model_config *c, const struct family_tensor *row, uint32_t layer)
{
    const struct family *f = families[c->family];
    struct place p = {.layer = layer,
                      .rows = length(c, row->rows, layer),
                      .columns = length(c, row->columns, layer),
                      .experts = row->experts ? c->form.experts : 0,
                      .vector = row->rows == COUNT_ONE,
                      .exact = row->rows == COUNT_ONE || row->numbers != NUMBERS_USUAL,
                      .more = f->hf_norms_from_0 && row->rows == COUNT_ONE && row->numbers == NUMBERS_USUAL ? 1 : 0,
                      .decays = row->numbers == NUMBERS_DECAYS,
                      .positions = row->rows == COUNT_CONTEXT,
                      .kinds = row->rows == COUNT_KINDS,
                      .projection = row->projection,
                      .offset = row->offset};
    if (layer == UINT32_MAX) {
        snprintf(p.gguf, sizeof p.gguf, "%s", row->gguf);
        snprintf(p.hf, sizeof p.hf, "%s", row->hf);
    } else {
        snprintf(p.gguf, sizeof p.gguf, "blk.%u.%s", layer, row->gguf);
        if (row->when == WHEN_LAST)
            snprintf(p.hf, sizeof p.hf, "%s", row->hf);
        else
            snprintf(p.hf, sizeof p.hf, "%s%u.%s", f->hf_layers, layer, row->hf);
    }
    if (row->rows == COUNT_QUERIES_KEYS_VALUES || row->columns == COUNT_QUERIES_KEYS_VALUES) p.joined = 3;
    if (row->rows == COUNT_GATE_UP && !row->experts) p.joined = 2;
    p.spread = spread_of(c, row, p.rows, p.columns);
    if (row->hf_stacked) {
        struct family_tensor together = *row;
        together.hf = row->hf_stacked;
        together.hf_stacked = NULL;
        const struct place other = place_of(c, &together, layer);
        memcpy(p.other_hf, other.hf, sizeof p.other_hf);
        p.other = other.spread;
    }
    if (p.experts) p.rows *= p.experts;
    if (f->pairs && row->projection == PROJECTION_Q) p.pairs = c->heads;
    if (f->pairs && row->projection == PROJECTION_K) p.pairs = c->kv_heads;
    return p;
}

bool tensor_names_borrowed(const struct model_config *config, const char *name)
{
    const struct family_tensors of = families[config->family]->of_layer;
    for (uint32_t layer = config->layers - config->form.borrow; layer < config->layers; layer++)
        for (const struct family_tensor *row = of.rows; row < of.rows + of.count; row++) {
            if (row->when != WHEN_KEYS && row->when != WHEN_VALUES) continue;
            const struct place place = place_of(config, row, layer);
            if (strcmp(place.gguf, name) == 0 || strcmp(place.hf, name) == 0) return true;
        }
    return false;
}

struct place tensor_names_at(const struct model_config *config, uint32_t index)
{
    const struct family *f = families[config->family];
    const struct family_tensor *row = pick(config, f->before, 0, &index);
    uint32_t layer = UINT32_MAX;
    for (uint32_t i = 0; i < config->layers && !row; i++) {
        row = pick(config, f->of_layer, i, &index);
        if (row) layer = i;
    }
    if (!row) row = pick(config, f->after, 0, &index);
    check(row);
    return place_of(config, row, layer);
}

struct place_name place_hf(const struct place *place, uint32_t expert)
{
    struct place_name name;
    const char *star = strchr(place->hf, '*');
    if (star)
        snprintf(name.text, sizeof name.text, "%.*s%u%s", (int)(star - place->hf), place->hf, expert, star + 1);
    else
        snprintf(name.text, sizeof name.text, "%s", place->hf);
    return name;
}

uint32_t place_row(const struct place *place, uint32_t row)
{
    if (!place->pairs) return row;
    const uint32_t head = place->rows / place->pairs, inside = row % head;
    return row - inside + inside / 2 + head / 2 * (inside % 2);
}

bool tensor_names_needed(struct slice name, uint32_t from, uint32_t end)
{
    static const char of_layers[] = "blk.";
    static const char *const ends[] = {"token_embd.weight", "output.weight", "per_layer_token_embd.weight",
                                       "per_layer_model_proj.weight"};  // whatever the family
    const size_t begin = sizeof of_layers - 1;
    uint64_t layer = 0;
    if (name.size > begin && memcmp(name.data, of_layers, begin) == 0) {
        for (size_t i = begin; i < name.size && name.data[i] >= '0' && name.data[i] <= '9' && layer < end; i++)
            layer = 10 * layer + name.data[i] - '0';
        return layer >= from && layer < end;
    }
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        if (name.size == strlen(ends[i]) && memcmp(name.data, ends[i], name.size) == 0) return false;
    return true;
}

struct hip_weight place_weight(const struct model_weights *weights, const struct place *place)
{
    const char *base =
        place->layer == UINT32_MAX ? (const char *)weights : (const char *)&weights->layers[place->layer];
    struct hip_weight w = *(const struct hip_weight *)(const void *)(base + place->offset);
    w.rows = place->rows;  // where three are joined, the first has fewer
    w.columns = place->columns;
    return w;
}
