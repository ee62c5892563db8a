#include "llm/model/files/peft.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/error_text.h"
#include "llm/model/files/json.h"
#include "llm/model/files/safetensors.h"

// The factors of one matrix: [rank, columns], then [rows, rank].
struct factors {
    float *numbers;  // NULL: it has none
    uint32_t rank;
    float scale;
};

struct peft {
    uint32_t layers;
    struct factors of[][PROJECTIONS];
};

void peft_factor_name(const struct place *p, char factor, char out[PEFT_NAME])
{
    snprintf(out, PEFT_NAME, "base_model.model.%.*s.lora_%c.weight", (int)(strrchr(p->hf, '.') - p->hf), p->hf, factor);
}

static enum core_err check_settings(const json_t *settings, char *why)
{
    // Each of these changes what the factors mean.
    static const char *const others[] = {"use_dora",          "use_qalora",        "alpha_pattern",
                                         "layer_replication", "target_parameters", "alora_invocation_tokens"};
    if (!json_is(json_object_get(settings, "peft_type"), "LORA"))
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "its peft_type isn't LORA");
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        const json_t *value = json_object_get(settings, others[i]);
        if (json_is_true(value) || json_object_size(value) || json_array_size(value))
            return error_text_say(why, CORE_ERR_UNSUPPORTED, "%s isn't supported", others[i]);
    }
    const json_t *start = json_object_get(settings, "init_lora_weights");
    if (json_is_string(start) && !json_is(start, "gaussian") && !json_is(start, "eva"))
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "its init_lora_weights changed the base model, too");
    if (json_is_number(json_object_get(settings, "lora_alpha"))) return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_MALFORMED, "adapter_config.json has no lora_alpha");
}

static bool note_name(void *names, const char *tensor)
{
    return strcmp(tensor, "__metadata__") == 0 || json_object_set_new(names, tensor, json_null()) == 0;
}

static void unpack(const struct safetensor *t, float *out)
{
    for (size_t i = 0; i < t->rows; i++)
        hip_weight_unpack(t->type, t->data + i * hip_weight_row_size(t->type, t->columns), 0, t->columns,
                          out + i * t->columns);
}

// Takes the matrix's factors, if the file has them, and their names out of `unread`.
static enum core_err take_factors(struct factors *f, const struct place *p, const struct safetensors *file,
                                  const json_t *settings, json_t *unread, char *why)
{
    char first[PEFT_NAME], second[PEFT_NAME];
    struct safetensor a, b;
    peft_factor_name(p, 'A', first);
    peft_factor_name(p, 'B', second);
    if (!safetensors_has(file, first)) return CORE_ERR_OK;
    enum core_err err = safetensors_find(file, first, &a, why);
    if (!err) err = safetensors_find(file, second, &b, why);
    if (err) return err;
    if (a.rows == 0 || a.columns != p->columns || b.rows != p->rows || b.columns != a.rows)
        return error_text_say(why, CORE_ERR_MALFORMED,
                              "it is for another model: '%s' has %u x %u here, and %u x %u there", p->hf, p->rows,
                              p->columns, b.rows, a.columns);
    const bool stabilised = json_is_true(json_object_get(settings, "use_rslora"));
    f->rank = a.rows;
    f->scale = json_float(settings, "lora_alpha", 0) / (stabilised ? sqrtf((float)f->rank) : (float)f->rank);
    f->numbers = malloc(((size_t)p->columns + p->rows) * f->rank * sizeof *f->numbers);
    if (!f->numbers) return CORE_ERR_NO_MEMORY;
    unpack(&a, f->numbers);
    unpack(&b, f->numbers + (size_t)f->rank * p->columns);
    json_object_del(unread, first);
    json_object_del(unread, second);
    return CORE_ERR_OK;
}

// Only matrices whose rows and columns lie in Hugging Face's files as they do here.
static bool is_adaptable(const struct place *p)
{
    const struct place_spread *s = &p->spread;
    return p->projection != PROJECTIONS && p->layer != UINT32_MAX && !p->vector && !p->experts && s->parts == 1 &&
           !s->apart_each && !s->keys;
}

enum core_err peft_open(struct peft **out, struct slice settings, struct slice factors, const struct model_config *base,
                        char *why)
{
    struct safetensors *file = NULL;
    json_t *json = NULL, *unread = json_object();
    struct peft *peft = calloc(1, sizeof *peft + base->layers * sizeof peft->of[0]);
    enum core_err err = peft && unread ? json_read(&json, settings, "adapter_config.json", why) : CORE_ERR_NO_MEMORY;
    if (peft) peft->layers = base->layers;
    if (!err) err = check_settings(json, why);
    if (!err) err = safetensors_open(&file, factors, "adapter_model.safetensors", why);
    if (!err) safetensors_names(file, note_name, unread);
    if (!err && !json_object_size(unread)) err = error_text_say(why, CORE_ERR_MALFORMED, "it has no tensors");
    for (uint32_t i = 0; i < tensor_names_count(base) && !err; i++) {
        const struct place p = tensor_names_at(base, i);
        if (is_adaptable(&p)) err = take_factors(&peft->of[p.layer][p.projection], &p, file, json, unread, why);
    }
    const char *left = err ? NULL : json_object_iter_key(json_object_iter(unread));
    if (left)
        err = error_text_say(why, CORE_ERR_UNSUPPORTED, "its tensor '%s' fits no matrix of the base's layers",
                             error_text_name((struct slice){(const uint8_t *)left, strlen(left)}).text);
    safetensors_close(file);
    json_decref(json);
    json_decref(unread);
    if (err) peft_close(peft);
    *out = err ? NULL : peft;
    return err;
}

void peft_close(struct peft *peft)
{
    for (uint32_t i = 0; peft && i < peft->layers; i++)
        for (size_t k = 0; k < PROJECTIONS; k++) free(peft->of[i][k].numbers);
    free(peft);
}

bool peft_changes(const struct peft *peft, const struct place *p)
{
    return is_adaptable(p) && peft->of[p->layer][p->projection].numbers;
}

void peft_add_row(const struct peft *peft, const struct place *p, uint32_t row, float *out)
{
    if (!peft_changes(peft, p)) return;
    const struct factors *f = &peft->of[p->layer][p->projection];
    const float *second = f->numbers + (size_t)f->rank * (p->columns + (size_t)row);
    for (uint32_t k = 0; k < f->rank; k++) {
        const float factor = f->scale * second[k], *line = f->numbers + (size_t)k * p->columns;
        for (uint32_t i = 0; i < p->columns; i++) out[i] += factor * line[i];
    }
}
