// Exports a whole model, or only an adapter, as a GGUF file.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/describe.h"
#include "llm/model/files/family.h"
#include "llm/model/files/export_parts.h"
#include "llm/model/files/pack.h"
#include "llm/model/files/error_text.h"
#include "llm/model/files/sentence_transformers.h"

enum core_err export_tensor(const struct export_parts *e, const struct place *place, enum hip_weight_type type,
                            bool pairs)
{
    enum core_err err = merged_write(&e->model, place, type, pairs, e->sink->write, e->sink->context);
    if (err != CORE_ERR_NON_FINITE) return err;
    return error_text_say(e->why, err, "tensor '%s' has a value that is out of range for %s", place->gguf,
                          hip_weight_name(type));
}

static bool is_one_of(struct slice name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (name.size == strlen(names[i]) && memcmp(name.data, names[i], name.size) == 0) return true;
    return false;
}

static bool ends_so(struct slice name, const char *end)
{
    const size_t size = strlen(end);
    return name.size > size && memcmp(name.data + name.size - size, end, size) == 0;
}

// No number is another one than in the base's file.
static bool as_it_came(const struct export_order *o)
{
    return o->base && !o->trained && !o->peft && o->type == HIP_WEIGHT_TYPES;
}

// Keys of the base's file that aren't true of the new one, or that the order replaces.
static bool is_left_out(const struct export_order *o, struct slice name)
{
    static const char *const layout[] = {"general.alignment", "split.no", "split.count", "split.tensors.count"};
    static const char *const types[] = {"general.file_type", "general.quantization_version"};
    static const char *const template[] = {"tokenizer.chat_template"};
    static const char run[] = "mycel.";  // keys that describe the exported run
    const bool says_run = name.size >= sizeof run - 1 && memcmp(name.data, run, sizeof run - 1) == 0;
    static const char ahead[] = ".nextn_predict_layers", layers[] = ".block_count";  // described again
    return ends_so(name, ahead) || ends_so(name, layers) || is_one_of(name, layout, 4) ||
           (!as_it_came(o) && is_one_of(name, types, 2)) || (o->chat_template && is_one_of(name, template, 1)) ||
           (says_run && (o->chat_template || !as_it_came(o)));
}

static void put_run(const struct export_order *o, struct gguf_writer *w)
{
    if (!o->run) return;
    gguf_put_word(w, EXPORT_RUN_KEY, o->run);
    gguf_put_whole(w, EXPORT_ROUND_KEY, o->round);
    if (o->type != HIP_WEIGHT_TYPES) gguf_put_word(w, EXPORT_WEIGHTS_KEY, hip_weight_name(o->type));
}

// The base's bytes are copied if training didn't change the tensor and no other type was requested.
static bool stays(const struct export_parts *e, const struct place *p)
{
    return e->model.weights && e->order->type == HIP_WEIGHT_TYPES && !merged_changed(&e->model, p);
}

static enum hip_weight_type type_of(const struct export_parts *e, const struct place *p)
{
    const enum hip_weight_type asked = e->order->type == HIP_WEIGHT_TYPES ? HIP_WEIGHT_F16 : e->order->type;
    if (p->exact) return HIP_WEIGHT_F32;
    if (stays(e, p)) return place_weight(e->model.weights, p).type;
    return p->columns % hip_weight_block(asked) ? HIP_WEIGHT_F16 : asked;
}

static enum core_err write_data(const struct export_parts *e)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < tensor_names_count(&e->model.config) && !err; i++) {
        const struct place p = tensor_names_at(&e->model.config, i);
        const enum hip_weight_type type = type_of(e, &p);
        const size_t size = hip_weight_row_size(type, p.columns) * p.rows;
        if (!p.exact && stays(e, &p))
            err = e->sink->write(e->sink->context, place_weight(e->model.weights, &p).data, size);
        else
            err = export_tensor(e, &p, type, true);
        if (!err) err = gguf_end_data(size, e->sink->write, e->sink->context);
    }
    return err;
}

// Layers of a cross-encoder, unchanged: describes them in `w`, or writes their data if that is NULL.
static enum core_err copy_judge(const struct export_parts *e, struct gguf_writer *w)
{
    uint32_t count;
    const struct gguf_tensor *all = gguf_tensors(e->keys, &count);
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < count && !err && e->model.config.form.reads; i++) {
        const struct gguf_tensor *t = &all[i];
        const char *name = sentence_transformers_tensor_name(t->name);
        if (name && w)
            gguf_put_tensor(w, name, t->type, (uint32_t)t->size[0], t->size[1] > 1 ? (uint32_t)t->size[1] : 0);
        if (!name || w) continue;
        err = e->sink->write(e->sink->context, t->data.data, t->data.size);
        if (!err) err = gguf_end_data(t->data.size, e->sink->write, e->sink->context);
    }
    return err;
}

enum core_err export_gguf(const struct export_parts *e)
{
    const struct model_config *c = &e->model.config;
    struct gguf_writer w = {0};
    uint32_t count;
    const struct gguf_key *keys = gguf_keys(e->keys, &count);
    for (uint32_t i = 0; i < count; i++)
        if (!is_left_out(e->order, keys[i].name)) gguf_put_key(&w, &keys[i]);
    char layers[96];
    snprintf(layers, sizeof layers, "%s.block_count", families[c->family]->name);
    gguf_put_whole(&w, layers, c->layers);
    if (e->order->chat_template) gguf_put_word(&w, "tokenizer.chat_template", e->order->chat_template);
    put_run(e->order, &w);
    if (!as_it_came(e->order))
        describe_put_type(e->order->type == HIP_WEIGHT_TYPES ? HIP_WEIGHT_F16 : e->order->type, &w);
    describe_put_factors(c, &w);
    for (uint32_t i = 0; i < tensor_names_count(c); i++) {
        const struct place p = tensor_names_at(c, i);
        describe_put_place(&p, type_of(e, &p), &w);
    }
    enum core_err err = copy_judge(e, &w);
    if (!err) err = e->sink->begin(e->sink->context, "model.gguf");
    if (!err) err = gguf_write_head(&w, e->sink->write, e->sink->context);
    if (!err) err = describe_write_factors(c, e->sink->write, e->sink->context);
    if (!err) err = write_data(e);
    if (!err) err = copy_judge(e, NULL);
    gguf_writer_free(&w);
    return err;
}

// --- An adapter alone ---

enum core_err export_factor(const struct export_parts *e, const struct place *p, bool second, bool pairs)
{
    const uint32_t rank = merged_rank(&e->model, p), rows = second ? p->rows : rank, size = second ? rank : p->columns;
    float *row = malloc(size * sizeof *row);
    uint8_t *bytes = malloc(4 * (size_t)size);
    enum core_err err = row && bytes ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < rows && !err; i++) {
        if (second)
            merged_second(&e->model, p, pairs ? place_row(p, i) : i, row);
        else
            merged_first(&e->model, p, i, row);
        if (!pack_numbers(HIP_WEIGHT_F32, row, size, bytes))
            err = error_text_say(e->why, CORE_ERR_NON_FINITE, "the adapter of '%s' contains NaN or infinity", p->gguf);
        if (!err) err = e->sink->write(e->sink->context, bytes, 4 * (size_t)size);
    }
    free(row);
    free(bytes);
    return err;
}

static enum core_err write_factors(const struct export_parts *e, const struct place *p)
{
    const uint64_t rank = merged_rank(&e->model, p);
    enum core_err err = export_factor(e, p, false, true);
    if (!err) err = gguf_end_data(4 * rank * p->columns, e->sink->write, e->sink->context);
    if (!err) err = export_factor(e, p, true, true);
    return err ? err : gguf_end_data(4 * rank * p->rows, e->sink->write, e->sink->context);
}

enum core_err export_gguf_adapter(const struct export_parts *e)
{
    const struct model_config *c = &e->model.config;
    struct gguf_writer w = {0};
    gguf_put_word(&w, "general.architecture", families[c->family]->name);
    gguf_put_word(&w, "general.type", "adapter");
    gguf_put_word(&w, "adapter.type", "lora");
    gguf_put_real(&w, "adapter.lora.alpha", e->model.trained->adapter.alpha);
    put_run(e->order, &w);
    for (uint32_t i = 0; i < tensor_names_count(c); i++) {
        const struct place p = tensor_names_at(c, i);
        const uint32_t rank = merged_rank(&e->model, &p);
        char name[80];
        if (!rank) continue;
        snprintf(name, sizeof name, "%s.lora_a", p.gguf);
        gguf_put_tensor(&w, name, HIP_WEIGHT_F32, p.columns, rank);
        snprintf(name, sizeof name, "%s.lora_b", p.gguf);
        gguf_put_tensor(&w, name, HIP_WEIGHT_F32, rank, p.rows);
    }
    enum core_err err = e->sink->begin(e->sink->context, "adapter.gguf");
    if (!err) err = gguf_write_head(&w, e->sink->write, e->sink->context);
    for (uint32_t i = 0; i < tensor_names_count(c) && !err; i++) {
        const struct place p = tensor_names_at(c, i);
        if (merged_rank(&e->model, &p)) err = write_factors(e, &p);
    }
    gguf_writer_free(&w);
    return err;
}
