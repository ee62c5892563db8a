// Exports a whole model as a Hugging Face folder, and an adapter in PEFT's format.
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/export_parts.h"
#include "llm/model/files/family.h"
#include "llm/model/files/hf_config.h"
#include "llm/model/files/hf_tokenizer.h"
#include "llm/model/files/json.h"
#include "llm/model/files/pack.h"
#include "llm/model/files/error_text.h"

// Takes `json` and writes it as the folder's file `name`.
static enum core_err write_json(const struct export_parts *e, const char *name, json_t *json)
{
    enum core_err err = json ? e->sink->begin(e->sink->context, name) : CORE_ERR_NO_MEMORY;
    if (!err) err = json_write(json, JSON_INDENT(2), e->sink->write, e->sink->context);
    json_decref(json);
    return err;
}

// Adds a tensor to the list that begins a safetensors file.
static void list(json_t *header, const char *name, const char *type, uint32_t size, uint32_t rows, uint32_t columns,
                 uint64_t *end)
{
    const uint64_t begin = *end;
    *end += (uint64_t)size * rows * columns;
    json_t *shape = json_pack("[I, I]", (json_int_t)rows, (json_int_t)columns);
    json_object_set_new(header, name,
                        json_pack("{s:s, s:o, s:[I, I]}", "dtype", type, "shape", shape, "data_offsets",
                                  (json_int_t)begin, (json_int_t)*end));
}

// u64 size, then the list with spaces behind it, so that the data begins at a multiple of 8.
static enum core_err write_header(const struct export_parts *e, const char *name, json_t *header)
{
    char *text = header ? json_dumps(header, JSON_COMPACT) : NULL;
    json_decref(header);
    if (!text) return CORE_ERR_NO_MEMORY;
    const size_t size = strlen(text), padded = (size + 7) / 8 * 8;
    uint8_t raw[8];
    struct writer w = writer_over(raw, sizeof raw);
    write_u64(&w, padded);
    enum core_err err = e->sink->begin(e->sink->context, name);
    if (!err) err = e->sink->write(e->sink->context, raw, sizeof raw);
    if (!err) err = e->sink->write(e->sink->context, text, size);
    if (!err && padded > size) err = e->sink->write(e->sink->context, "        ", padded - size);
    free(text);
    return err;
}

static json_t *new_header(const struct export_parts *e)
{
    char round[16];
    json_t *about = json_pack("{s:s}", "format", "pt");
    if (e->order->run) {
        snprintf(round, sizeof round, "%u", e->order->round);
        json_object_set_new(about, EXPORT_RUN_KEY, json_string(e->order->run));
        json_object_set_new(about, EXPORT_ROUND_KEY, json_string(round));
    }
    return json_pack("{s:o}", "__metadata__", about);
}

// Values of expert `expert`, or all, in one of Hugging Face's tensors: this place's and, if that is only a part, the
// next one's.
static enum core_err write_spread(const struct export_parts *e, const struct place *p, const struct place *next,
                                  uint32_t expert, enum hip_weight_type type)
{
    const uint32_t rows = p->spread.rows, columns = p->spread.columns;
    float *numbers = malloc(((size_t)rows * columns + p->columns) * sizeof *numbers);
    uint8_t *bytes = malloc(columns * sizeof *numbers);
    enum core_err err = numbers && bytes ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    float *row = numbers + (size_t)rows * columns;
    for (uint32_t part = 0; part < p->spread.parts && !err; part++) {
        const struct place *of = part ? next : p;
        const uint32_t height = of->experts ? of->rows / of->experts : of->rows;
        for (uint32_t i = 0; i < height; i++) {
            merged_row(&e->model, of, expert * height + i, row);
            place_to_hf(of, row, of->columns);
            for (uint32_t k = 0; k < of->columns; k++) numbers[place_spread_at(of, i, k)] = row[k];
        }
    }
    for (uint32_t i = 0; i < rows && !err; i++) {
        if (!pack_numbers(type, numbers + (size_t)i * columns, columns, bytes))
            err = error_text_say(e->why, CORE_ERR_NON_FINITE, "tensor '%s' has a value that is out of range for %s",
                                 p->hf, hip_weight_name(type));
        if (!err) err = e->sink->write(e->sink->context, bytes, hip_weight_row_size(type, columns));
    }
    free(numbers);
    free(bytes);
    return err;
}

// If a tensor of the folder contains several places, it is listed under the first.
static bool is_listed(const struct place *p)
{
    return p->spread.first > 0 || p->spread.in_config;
}

static json_t *shape_of(const struct place *p)
{
    json_t *shape = json_array();
    if (p->spread.stacked) json_array_append_new(shape, json_integer(p->experts));
    if (!p->vector) json_array_append_new(shape, json_integer(p->spread.rows));
    if (p->spread.thin) json_array_append_new(shape, json_integer(1));
    json_array_append_new(shape, json_integer(p->spread.columns));
    return shape;
}

static void list_place(json_t *header, const struct place *p, const char *type, uint32_t size, uint64_t *end)
{
    const uint32_t tensors = p->experts && !p->spread.stacked ? p->experts : 1;
    const uint64_t each = (uint64_t)size * p->spread.rows * p->spread.columns * (p->spread.stacked ? p->experts : 1);
    for (uint32_t k = 0; k < tensors && !is_listed(p); k++, *end += each)
        json_object_set_new(header, place_hf(p, k).text,
                            json_pack("{s:s, s:o, s:[I, I]}", "dtype", type, "shape", shape_of(p), "data_offsets",
                                      (json_int_t)*end, (json_int_t)(*end + each)));
}

static enum core_err write_place(const struct export_parts *e, uint32_t index, enum hip_weight_type type)
{
    const struct model_config *c = &e->model.config;
    const struct place p = tensor_names_at(c, index),
                       next = tensor_names_at(c, p.spread.parts > 1 && !is_listed(&p) ? index + 1 : index);
    const bool plain = !p.spread.turned && p.spread.parts == 1 && !p.spread.apart_each && !(p.more > 0) && !p.decays;
    enum core_err err = CORE_ERR_OK;
    if (is_listed(&p)) return err;
    if (plain) return export_tensor(e, &p, type, false);
    for (uint32_t k = 0; (k == 0 || k < p.experts) && !err; k++) err = write_spread(e, &p, &next, k, type);
    return err;
}

// Values of rotary positions that are stored in config.json.
static void put_told(const struct export_parts *e, const struct place *p, json_t *config)
{
    static const char *const objects[] = {"rope_parameters", "rope_scaling"};
    float *row = malloc(p->columns * sizeof *row);
    json_t *list = json_array();
    if (row) merged_row(&e->model, p, 0, row);
    for (uint32_t i = 0; row && i < p->columns; i++) json_array_append_new(list, json_short(row[i]));
    for (int i = 0; i < 2; i++) json_object_set(json_object_get(config, objects[i]), p->hf, list);
    json_decref(list);
    free(row);
}

static enum core_err write_weights(const struct export_parts *e, enum hip_weight_type type)
{
    const struct model_config *c = &e->model.config;
    json_t *header = new_header(e);
    uint64_t end = 0;
    for (uint32_t i = 0; i < tensor_names_count(c); i++) {
        const struct place p = tensor_names_at(c, i);
        list_place(header, &p, hip_weight_name(type), hip_weight_block_size(type), &end);
    }
    enum core_err err = write_header(e, "model.safetensors", header);
    for (uint32_t i = 0; i < tensor_names_count(c) && !err; i++) err = write_place(e, i, type);
    return err;
}

enum core_err export_safetensors(const struct export_parts *e)
{
    const enum hip_weight_type type = e->order->type == HIP_WEIGHT_TYPES ? HIP_WEIGHT_F16 : e->order->type;
    json_t *config = hf_config_write(&e->model.config, type), *tokenizer = NULL, *settings = NULL;
    enum core_err err = hf_tokenizer_write(e->keys, &e->model.config, config, &tokenizer, &settings, e->why);
    for (uint32_t i = 0; i < tensor_names_count(&e->model.config) && !err; i++) {
        const struct place p = tensor_names_at(&e->model.config, i);
        if (p.spread.in_config) put_told(e, &p, config);
    }
    if (!err) err = write_json(e, "config.json", json_incref(config));
    if (!err) err = write_json(e, "tokenizer.json", json_incref(tokenizer));
    if (!err) err = write_json(e, "tokenizer_config.json", json_incref(settings));
    json_decref(config);
    json_decref(tokenizer);
    json_decref(settings);
    return err ? err : write_weights(e, type);
}

// --- An adapter alone ---

// Suffix by which PEFT finds a module: as much of the tensor's name as no other matrix of its layer shares.
static void target_name(const struct export_parts *e, const struct place *p, char *out, size_t size)
{
    const char *end = strrchr(p->hf, '.'), *from = end;
    uint32_t others = 1;
    while (others && from > p->hf) {
        for (from--; from > p->hf && from[-1] != '.';) from--;
        const size_t length = strlen(from);
        others = 0;
        for (uint32_t i = 0; i < tensor_names_count(&e->model.config); i++) {
            const struct place q = tensor_names_at(&e->model.config, i);
            const size_t all = strlen(q.hf);
            others += q.layer == p->layer && strcmp(q.hf, p->hf) != 0 && all > length &&
                      q.hf[all - length - 1] == '.' && strcmp(q.hf + all - length, from) == 0;
        }
    }
    snprintf(out, size, "%.*s", (int)(end - from), from);
}

static json_t *peft_config(const struct export_parts *e)
{
    const struct adapter *a = &e->model.trained->adapter;
    json_t *targets = json_array(), *ranks = json_object();
    bool turned = false;
    for (uint32_t i = 0; i < tensor_names_count(&e->model.config); i++) {
        const struct place p = tensor_names_at(&e->model.config, i);
        const uint32_t rank = merged_rank(&e->model, &p);
        char name[sizeof p.hf];
        if (!rank || p.layer > 0) continue;
        target_name(e, &p, name, sizeof name);
        json_array_append_new(targets, json_string(name));
        if (rank != a->rank) json_object_set_new(ranks, name, json_integer(rank));
        turned = turned || p.spread.turned;
    }
    json_t *alpha = a->alpha == floorf(a->alpha) ? json_integer((json_int_t)a->alpha) : json_short(a->alpha);
    const char *base = e->order->base_name ? e->order->base_name : "";
    return json_pack("{s:s, s:s, s:s?, s:i, s:o, s:o, s:o, s:f, s:s, s:b, s:b, s:b}", "peft_type", "LORA", "task_type",
                     "CAUSAL_LM", "base_model_name_or_path", *base ? base : NULL, "r", (int)a->rank, "lora_alpha",
                     alpha, "target_modules", targets, "rank_pattern", ranks, "lora_dropout", 0.0, "bias", "none",
                     "fan_in_fan_out", turned, "use_rslora", 0, "inference_mode", 1);
}

enum core_err export_peft(const struct export_parts *e)
{
    const struct model_config *c = &e->model.config;
    json_t *header = new_header(e);
    uint64_t end = 0;
    for (uint32_t i = 0; i < tensor_names_count(c); i++) {
        const struct place p = tensor_names_at(c, i);
        const uint32_t rank = merged_rank(&e->model, &p);
        char name[PEFT_NAME];
        if (!rank) continue;
        peft_factor_name(&p, 'A', name);
        list(header, name, "F32", 4, rank, p.columns, &end);
        peft_factor_name(&p, 'B', name);
        list(header, name, "F32", 4, p.rows, rank, &end);
    }
    enum core_err err = write_json(e, "adapter_config.json", peft_config(e));
    if (err)
        json_decref(header);
    else
        err = write_header(e, "adapter_model.safetensors", header);
    for (uint32_t i = 0; i < tensor_names_count(c) && !err; i++) {
        const struct place p = tensor_names_at(c, i);
        if (!merged_rank(&e->model, &p)) continue;
        err = export_factor(e, &p, false, false);
        if (!err) err = export_factor(e, &p, true, false);
    }
    return err;
}
