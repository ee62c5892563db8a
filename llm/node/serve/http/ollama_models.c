#include "llm/node/serve/http/ollama_models.h"

#include <stdio.h>
#include <string.h>

#include "core/json_values.h"

static json_t *details_json(const struct api_model *m)
{
    char size[32];
    const struct model_facts f = api_model_facts(m);
    snprintf(size, sizeof size, m->parameters < 1000000000 ? "%.0fM" : "%.1fB",
             (double)m->parameters / (m->parameters < 1000000000 ? 1e6 : 1e9));
    return json_pack("{s:s, s:s, s:s, s:[s], s:s, s:s}", "parent_model", "", "format", "gguf", "family", f.family,
                     "families", f.family, "parameter_size", size, "quantization_level", m->weights);
}

static json_t *entry_json(const struct api_model *m, const char *name, uint64_t since_s)
{
    char tagged[API_NAME_SIZE + 8];
    snprintf(tagged, sizeof tagged, strchr(name, ':') ? "%s" : "%s:latest", name);
    return json_pack("{s:s, s:s, s:o, s:I, s:o, s:o}", "name", tagged, "model", tagged, "modified_at",
                     json_time(since_s), "size", (json_int_t)m->bytes, "digest", json_hash(&m->root), "details",
                     details_json(m));
}

json_t *ollama_tags(const struct exchange *x)
{
    struct api *a = x->api;
    json_t *list = json_array();
    for (int i = 0; i < API_LISTED_MAX; i++)
        if (api_model_listed(a, &a->models[i]) && exchange_allows(x, a->models[i].name, NULL))
            json_array_append_new(list, entry_json(&a->models[i], a->models[i].name, a->models[i].since_s));
    for (int i = 0; i < API_ALIASES_MAX && a->alias[i].name[0]; i++) {
        const struct run_alias *t = &a->alias[i];
        const struct api_model *m = api_model_find(a, t->name) ? NULL : api_model_find(a, t->model);
        if (m && exchange_allows(x, t->model, t->name)) json_array_append_new(list, entry_json(m, t->name, t->since_s));
    }
    return json_pack("{s:o}", "models", list);
}

json_t *ollama_running(const struct exchange *x)
{
    struct api *a = x->api;
    json_t *list = json_array();
    for (int i = 0; i < API_LISTED_MAX; i++) {
        const struct api_model *m = &a->models[i];
        struct model_device place = {0};
        const struct model_facts f = api_model_facts(m);
        if (!api_model_listed(a, m) || !f.ready || !exchange_allows(x, m->name, NULL)) continue;
        json_t *o = entry_json(m, m->name, m->since_s);
        if (m->runner) runner_place(m->runner, &place);
        json_object_set_new(o, "size_vram", json_integer(model_device_is_gpu(&place) ? (json_int_t)m->bytes : 0));
        json_object_set_new(o, "context_length", json_integer(f.context));
        json_object_set_new(o, "expires_at", json_string("2318-01-01T00:00:00Z"));  // until `serve stop`
        json_array_append_new(list, o);
    }
    return json_pack("{s:o}", "models", list);
}

json_t *ollama_abilities(const struct model_facts *f)
{
    json_t *able = json_pack("[s]", f->ranks ? "rerank" : f->embeds ? "embedding" : "completion");
    if (f->chats) json_array_append_new(able, json_string("tools"));
    if (f->thinks) json_array_append_new(able, json_string("thinking"));
    return able;
}

json_t *ollama_show(const struct api_model *m)
{
    const struct model_facts f = api_model_facts(m);
    char key[64];
    json_t *info =
        json_pack("{s:s, s:I}", "general.architecture", f.family, "general.parameter_count", (json_int_t)m->parameters);
    snprintf(key, sizeof key, "%s.context_length", f.family);
    json_object_set_new(info, key, json_integer(f.context));
    snprintf(key, sizeof key, "%s.embedding_length", f.family);
    json_object_set_new(info, key, json_integer(f.width));
    return json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o}", "license", "", "modelfile", "", "parameters", "",
                     "template", "", "details", details_json(m), "model_info", info, "capabilities",
                     ollama_abilities(&f), "modified_at", json_time(m->since_s));
}
