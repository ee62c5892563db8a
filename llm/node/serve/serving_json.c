// Reports about served models: docs/reference/json.md.
#include <stdio.h>
#include <string.h>

#include "core/json_values.h"
#include "llm/jobs/serve/route.h"
#include "llm/model/files/sentence_transformers.h"
#include "node/home/self.h"
#include "llm/node/serve/counters.h"
#include "llm/node/models/models.h"
#include "llm/node/serve/serving.h"

static void serving_url(const struct serving *all, char out[ADDRESS_TEXT_MAX + 8])
{
    struct address at = all->at;
    char text[ADDRESS_TEXT_MAX];
    out[0] = 0;
    if (!all->api) return;
    at.port = api_port(all->api);
    if (address_is_any(&at)) {
        snprintf(at.host, sizeof at.host, "127.0.0.1");
        at.v6 = false;
    }
    address_format(&at, text);
    snprintf(out, ADDRESS_TEXT_MAX + 8, "http://%s", text);
}

json_t *serving_address(const struct serving *all)
{
    char url[ADDRESS_TEXT_MAX + 8];
    serving_url(all, url);
    return json_string(url);
}

// The peers' parts of the layers; empty while they are being determined.
static json_t *parts_json(const struct serving *all, const struct served *s)
{
    struct pipeline_part parts[PIPELINE_PARTS_MAX] = {{.peer = all->self->key.id, .end = s->layers}};
    json_t *list = json_array();
    snprintf(parts[0].name, sizeof parts[0].name, "%s", all->self->own.name);
    const uint32_t count = s->spread ? pipeline_path(s->spread, parts, PIPELINE_PARTS_MAX) : 1;
    for (uint32_t i = 0; i < count; i++) {
        json_t *part = pipeline_part_json(&parts[i]);
        const uint64_t bytes = s->bytes * (parts[i].end - parts[i].from) / s->layers;
        json_object_set_new(part, "bytes", json_integer((json_int_t)bytes));
        json_array_append_new(list, part);
    }
    return list;
}

// Memory needed, available on this peer, and available on no member: that part is read from this peer's disk for each
// token.
static json_t *memory_of(uint64_t needed, uint64_t room, uint64_t missing, double read_bytes)
{
    return json_pack("{s:I, s:I, s:I, s:f}", "needed_bytes", (json_int_t)needed, "here_bytes",
                     (json_int_t)memory_for_weights(room), "missing_bytes", (json_int_t)missing, "token_s",
                     missing ? read_bytes / (ROUTE_DISK_SPEED * 1e6) : 0.0);
}

static json_t *memory_json(const struct serving *all, const struct served *s)
{
    const uint64_t missing = s->spread ? pipeline_missing(s->spread) : 0;
    return memory_of(s->bytes, memory_for_own(&all->room->memory, &s->use), missing,
                     (double)s->use.weights * s->read_part);
}

json_t *serving_lacks(const struct serving *all, const struct core_hash *root)
{
    if (!all->models->count) return NULL;
    const struct model_entry *m = all->models->items, *end = m + all->models->count;
    while (m < end && !hash_equal(&m->root, root)) m++;
    if (m == end) return NULL;
    const struct served *s = serving_find(all, m->config.name);
    const uint64_t room = memory_for_own(&all->room->memory, s ? &s->use : NULL), most = memory_for_weights(room);
    if (m->size <= most) return NULL;
    const double read = (double)m->size * config_read_part(&m->config, m->parameters);
    return memory_of(m->size, room, m->size - most, read);
}

json_t *served_json(const struct serving *all, const struct served *s)
{
    static const char *const states[] = {
        [RUNNER_LOADING] = "loading", [RUNNER_READY] = "ready", [RUNNER_FAILED] = "failed"};
    char url[ADDRESS_TEXT_MAX + 8], why[CONFIG_WHY_SIZE];
    const enum runner_state state = runner_state(s->runner, why);
    const struct runner_counts c = runner_counts(s->runner);
    struct model_device place;
    const bool ready = state == RUNNER_READY;
    runner_place(s->runner, &place);
    serving_url(all, url);
    json_t *o = json_pack("{s:s, s:o, s:s, s:o, s:s, s:b, s:s, s:o, s:o, s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I}",
                          "name", s->name, "object", json_hash(&s->use.model), "state", states[state], "why",
                          why[0] ? json_string(why) : json_null(), "url", url, "needs_key", all->access.key_count > 0,
                          "device", place.device, "no_gpu", place.why[0] ? json_string(place.why) : json_null(),
                          "parts", parts_json(all, s), "memory", memory_json(all, s), "writing", (json_int_t)c.writing,
                          "waiting", (json_int_t)c.waiting, "resting", (json_int_t)c.resting, "questions",
                          (json_int_t)c.questions, "prompt_tokens", (json_int_t)c.prompt_tokens, "kept_tokens",
                          (json_int_t)c.kept_tokens, "tokens", (json_int_t)c.tokens);
    char second[40];
    snprintf(second, sizeof second, "http://127.0.0.1:%d", API_OLLAMA_PORT);
    json_object_set_new(o, "ollama", !all->ollama ? json_null() : json_string(all->second ? second : ""));
    json_object_set_new(o, "cache", json_string(hip_kept_name(s->spread ? HIP_KEPT_F32 : s->kept)));
    const struct prompt_cache *shelf = ready ? write_cache(s->runner) : NULL;
    json_object_set_new(o, "keep_read", json_integer((json_int_t)s->keep_read));
    json_object_set_new(o, "kept_bytes", shelf ? json_integer((json_int_t)prompt_cache_bytes(shelf)) : json_null());
    json_object_set_new(o, "helpers", remote_encoders_json(s->encoders));
    json_object_set_new(o, "ahead", s->ahead[0] ? json_string(s->ahead) : json_null());
    json_object_set_new(o, "lend_to", s->lend_to ? json_incref(s->lend_to) : json_array());
    json_object_set_new(o, "with", s->with ? json_incref(s->with) : json_array());
    json_object_set_new(o, "context", ready ? json_integer(s->runner->context) : json_null());
    json_object_set_new(o, "writes", ready ? json_boolean(!loaded_encodes(&s->runner->model)) : json_null());
    json_object_set_new(o, "chats", ready ? json_boolean(s->runner->model.chats) : json_null());
    json_object_set_new(
        o, "judges",
        json_boolean(ready && loaded_encodes(&s->runner->model) && loaded_encodes(&s->runner->model)->judges));
    json_object_set_new(o, "model_context", ready ? json_integer(s->runner->model.config.context) : json_null());
    return o;
}

json_t *serving_json(const struct serving *all)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < all->count; i++) json_array_append_new(list, served_json(all, all->items[i]));
    return list;
}

void serving_metrics(const struct serving *all, struct metrics *m)
{
    struct counters models[API_MODELS_MAX];
    uint64_t responses[COUNTERS_CODES] = {0};
    for (uint32_t i = 0; i < all->count; i++)
        models[i] = (struct counters){all->items[i]->name, runner_counts(all->items[i]->runner)};
    if (all->api) api_responses(all->api, responses);
    counters_metrics(m, models, all->count, responses);
}
