#include "llm/node/serve/serving.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/answer/state.h"
#include "node/borrowers.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/home/settings.h"
#include "llm/node/inference/generate.h"
#include "llm/node/inference/read_requests.h"
#include "llm/node/models/models.h"
#include "node/runtime.h"

bool serving_name_valid(const char *name)
{
    static const char *const words[] = {"ls", "show", "stop", "receipt", "verify", "keys", "revoke"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcmp(name, words[i]) == 0) return false;
    return true;
}

struct served *serving_find(const struct serving *all, const char *name)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i]->name, name) == 0) return all->items[i];
    return NULL;
}

// False: there is no such type.
static bool read_cache(const char *name, enum hip_kept *out)
{
    *out = HIP_KEPT_F32;
    while (name && *out < HIP_KEPT_Q8 && strcmp(hip_kept_name(*out), name) != 0) (*out)++;
    return !name || strcmp(hip_kept_name(*out), name) == 0;
}

// ---- starting ----

static bool same_access(const struct access *a, const struct access *b)
{
    if (a->key_count != b->key_count || a->origin_count != b->origin_count) return false;
    for (uint32_t i = 0; i < a->key_count; i++)
        if (!hash_equal(&a->keys[i], &b->keys[i])) return false;
    for (uint32_t i = 0; i < a->origin_count; i++)
        if (strcmp(a->origins[i], b->origins[i]) != 0) return false;
    return true;
}

static enum core_err refuse(struct node_failure *why, enum core_err err, const char *remedy, const char *what)
{
    node_failure_set(why, remedy, "%s", what);
    return err;
}

static void close_api(struct serving *all)
{
    if (!all->api) return;
    api_close(all->api);
    all->api = NULL;
    all->second = false;
    remote_api_closed(&all->remote);
}

// Opens the API with the requested settings.
static enum core_err open_api(struct serving *all, const struct serve_request *wish, struct node_failure *why)
{
    if (!all->at.host[0]) all->at = (struct address){.host = "127.0.0.1", .port = API_PORT};
    const struct address *at = wish->at ? wish->at : &all->at;
    const struct access *access = wish->access ? wish->access : &all->access;
    if (all->api && address_equal(at, &all->at) && same_access(access, &all->access)) return CORE_ERR_OK;
    if (all->count || all->upstreams.count)
        return refuse(why, CORE_ERR_IN_USE, "stop them with `mycel serve stop` first, or leave these flags out",
                      "other models are already served, and all share one address and one set of keys");
    if (!address_is_loopback(at) && access->key_count == 0 && !person_keys_any(&all->persons))
        return refuse(why, CORE_ERR_USAGE, "make one with `mycel serve --key-for PERSON`, or listen on 127.0.0.1",
                      "an API key is required to listen on an address other than loopback");
    const struct api_adapters adapters = {.find = adapters_find, .context = &all->adapters};
    close_api(all);  // it was only for models elsewhere
    struct access whole = *access;
    whole.persons = &all->persons;
    const enum core_err err = api_open(&all->api, at, &whole, &adapters, &all->search, &all->self->key, all->rt, why);
    if (err) return err;
    const struct api_line line = remote_line(&all->remote);
    api_connect(all->api, &line);
    all->at = *at;
    all->access = *access;
    return CORE_ERR_OK;
}

// Also listens on Ollama's port, if that is requested and no other program has it; `served_json` shows the result.
static void open_second(struct serving *all)
{
    all->second = all->ollama && api_as_ollama(all->api) == CORE_ERR_OK;
}

// Replaces a list of a served model by the one given (NULL: it stays); an empty one is NULL.
static void set_list(json_t **list, const json_t *given)
{
    if (!given) return;
    json_decref(*list);
    *list = json_array_size(given) ? json_deep_copy(given) : NULL;
}

static void set_borrowers(struct serving *all, json_t **list, const struct serve_request *wish)
{
    set_list(list, wish->lend_to);
    borrowers_expect(all->borrowers, wish->lend_to);
}

static void set_with(struct serving *all, struct served *s, const json_t *names)
{
    if (!names) return;
    set_list(&s->with, names);
    api_set_documents(all->api, s->name, s->with != NULL);
    all->search_ms = 0;
}

static void close_runner(const struct serving *all, struct served *s, bool for_good)
{
    s->use.writer = NULL;
    generate_leave(all->room, s->runner);
    if (s->spread) pipeline_stop(s->spread);
    runner_close(s->runner);
    if (for_good) prompt_cache_remove(&all->rt->home, &s->use.model);
    pipeline_close(s->spread, for_good);
    remote_encoders_close(s->encoders, for_good);
    memory_remove(&all->room->memory, &s->use);
    json_decref(s->with);
    json_decref(s->lend_to);
    free(s);
}

static enum core_err open_runner(struct serving *all, const char *name, const struct serve_request *wish,
                                 struct served **out)
{
    const struct devices *devices = all->devices;
    const struct model_entry *model = models_find(all->models, name);
    check(model && devices->device[DEVICE_CPU].number < devices->placement.lanes_count);
    struct served *s = *out = calloc(1, sizeof *s);
    if (!s) return CORE_ERR_NO_MEMORY;
    snprintf(s->name, sizeof s->name, "%s", name);
    s->bytes = model->size;
    s->read_part = config_read_part(&model->config, model->parameters);
    s->layers = model->config.layers;
    s->context = wish->context;
    s->keep_read = wish->keep_read;
    s->allows_wrong_work = wish->allows_wrong_work;
    if (wish->spread) s->wish = *wish->spread;
    (void)read_cache(wish->cache, &s->kept);
    const struct model_entry *scout = wish->ahead ? models_find(all->models, wish->ahead) : NULL;
    if (scout) snprintf(s->ahead, sizeof s->ahead, "%s", wish->ahead);
    s->use = (struct model_use){.model = model->root, .weights = s->bytes, .place = {.device = "cpu"}};
    enum core_err err = serving_spread(all, s, model);
    if (err) {
        free(s);
        return err;
    }
    memory_add(&all->room->memory, &s->use);
    const struct write_options writes = {.draft = scout ? scout->root : (struct core_hash){{0}},
                                         .memory_bytes = memory_for_texts(devices_lend(devices)),
                                         .kept = s->kept,
                                         .cache = {.home = &all->rt->home,
                                                   .key = &all->self->key,
                                                   .model = s->use.model,
                                                   .kept = s->kept,
                                                   .most = s->spread ? 0 : s->keep_read},
                                         .longest = wish->context,
                                         .pipeline = s->spread};
    const struct read_options reads = {.remote = s->encoders};
    const bool encodes = model->config.form.reads;
    const struct runner_options options = {.source = {.bases = all->bases, .file = s->use.model},
                                           .devices = all->devices,
                                           .use = &s->use,
                                           .lane = devices_cpu_lane(devices),
                                           .own = encodes ? (const void *)&reads : &writes,
                                           .told = api_told,
                                           .context = all->api};
    err = runner_open(&s->runner, encodes ? &read_requests : &write_requests, &options);
    // `chat` and `generate` join it if that gives the same bits, and all of their texts fit.
    const uint32_t longest = model->config.context < ANSWER_CONTEXT ? model->config.context : ANSWER_CONTEXT;
    const bool alike = s->spread || (!s->kept && (!s->context || s->context >= longest));
    if (!err && !encodes && alike) s->use.writer = s->runner;
    if (!err) err = api_add(all->api, model, s->runner, all->self->own.name);
    if (!err) return CORE_ERR_OK;
    close_runner(all, s, true);
    return err;
}

static void close_unused_api(struct serving *all)
{
    if (all->count || all->upstreams.count) return;
    if (!remote_models_any(&all->remote)) close_api(all);
    if (!all->restoring) all->ollama = false;
}

// Is that model suitable as a draft model? The model's runner compares their tokens.
static enum core_err check_ahead(const struct serving *all, const char *name, const char *ahead,
                                 struct node_failure *why)
{
    const struct served *served = serving_find(all, name);
    const struct model_entry *scout = ahead ? models_find(all->models, ahead) : NULL;
    if (!ahead) return CORE_ERR_OK;
    if (served && strcmp(served->ahead, ahead) != 0)
        return refuse(why, CORE_ERR_IN_USE, "`mycel serve stop` it first",
                      "it is already served, without that draft model");
    if (!scout) {
        node_failure_set(why, "`mycel model ls` lists them", "draft model '%.64s' not found", ahead);
        return CORE_ERR_NOT_FOUND;
    }
    if (scout->config.vocab == models_find(all->models, name)->config.vocab) return CORE_ERR_OK;
    node_failure_set(why, "give a smaller model of the same family", "'%.64s' has a different vocabulary than '%.64s'",
                     ahead, name);
    return CORE_ERR_USAGE;
}

// Can this type of keys and values be used, and does a text of the requested length fit? If not, suggests a type that
// does.
static enum core_err check_cache(const struct serving *all, const char *name, const struct serve_request *wish,
                                 struct node_failure *why)
{
    const struct served *served = serving_find(all, name);
    const struct model_entry *model = models_find(all->models, name);
    const uint64_t room = devices_lend(all->devices);
    enum hip_kept kept;
    if (!read_cache(wish->cache, &kept))
        return refuse(why, CORE_ERR_USAGE, "give --cache f32, f16 or q8", "this KV cache format isn't supported");
    if (wish->cache && served && served->kept != kept)
        return refuse(why, CORE_ERR_IN_USE, "`mycel serve stop` it first",
                      "it is already served, with another --cache");
    if (kept && wish->spread && wish->spread->members > 1)
        return refuse(why, CORE_ERR_USAGE, "leave out --cache or --spread",
                      "a model on several peers needs a KV cache in f32");
    // A spread model can use the memory of several peers.
    const bool apart = (wish->spread && wish->spread->members > 1) ||
                       model->size > memory_for_weights(memory_for_own(&all->room->memory, NULL));
    if (served || all->restoring || !wish->context || apart) return CORE_ERR_OK;
    for (enum hip_kept fits = kept; fits <= HIP_KEPT_Q8; fits++) {
        const uint64_t bytes = answer_state_size(&model->config, model->config.layers, wish->context, fits);
        if (model->size + bytes > room) continue;
        if (fits == kept) return CORE_ERR_OK;
        char remedy[64];
        snprintf(remedy, sizeof remedy, "--cache %s fits, or a smaller --context", hip_kept_name(fits));
        node_failure_set(why, remedy, "a context of %u tokens takes %.1f GB in %s, and this peer has less memory",
                         wish->context,
                         (double)answer_state_size(&model->config, model->config.layers, wish->context, kept) / 1e9,
                         hip_kept_name(kept));
        return CORE_ERR_LIMIT;
    }
    return CORE_ERR_OK;
}

// Can the model's keys and values be cached on disk?
static enum core_err check_keep(const struct serving *all, const char *name, const struct serve_request *wish,
                                struct node_failure *why)
{
    const struct served *served = serving_find(all, name);
    const struct model_config *config = &models_find(all->models, name)->config;
    if (!wish->keep_read || all->restoring) return CORE_ERR_OK;
    if (served && served->keep_read != wish->keep_read)
        return refuse(why, CORE_ERR_IN_USE, "`mycel serve stop` it first",
                      "it is already served, with another --keep-read");
    if (config->form.reads || config->form.attend_every)
        return refuse(why, CORE_ERR_USAGE, "leave out --keep-read",
                      config->form.reads ? "an embedding model has no prompt cache"
                                         : "models with recurrent layers can't have a prompt cache on disk");
    if (wish->spread && wish->spread->members > 1)
        return refuse(why, CORE_ERR_USAGE, "leave out --keep-read or --spread",
                      "a model on several peers can't have a prompt cache on disk");
    return CORE_ERR_OK;
}

enum core_err serving_start(struct serving *all, const char *name, const struct serve_request *wish,
                            struct node_failure *why)
{
    if (!all->restoring && !serving_name_valid(name))
        return refuse(why, CORE_ERR_USAGE, "`mycel model add FILE --name NAME` gives it another name",
                      "this model's name is a subcommand of `mycel serve`, so it can't be served");
    if (!models_find(all->models, name)) {
        node_failure_set(
            why, "`mycel model ls` and `mycel runs` list them; a new model's run needs `model export` and `model add`",
            "model or run '%.64s' not found", name);
        return CORE_ERR_NOT_FOUND;
    }
    if (all->count == API_MODELS_MAX) {
        runtime_refused(all->rt, API_MODELS_MAX, "served models", "`mycel serve stop` one");
        return refuse(why, CORE_ERR_LIMIT, "`mycel serve stop` one", "limit reached: 16 models are already served");
    }
    const struct model_config *config = &models_find(all->models, name)->config;
    if (wish->spread && wish->spread->members > config->layers && !config->form.reads)
        return refuse(why, CORE_ERR_USAGE, "give a smaller --spread", "--spread exceeds the model's number of layers");
    if (wish->context > config->context) {
        node_failure_set(why, "give a smaller --context", "the model's context length is %u tokens at most",
                         config->context);
        return CORE_ERR_USAGE;
    }
    if (wish->context && serving_find(all, name) && serving_find(all, name)->context != wish->context)
        return refuse(why, CORE_ERR_IN_USE, "`mycel serve stop` it first",
                      "it is already served, with another --context");
    if (wish->spread && serving_find(all, name))
        return refuse(why, CORE_ERR_IN_USE, "`mycel serve stop` it first",
                      "it is already served, and its placement can't change");
    if (json_array_size(wish->with) && config->form.reads)
        return refuse(why, CORE_ERR_USAGE, "leave out --with",
                      "an embedding model can't generate text, so it can't answer from documents");
    enum core_err err = check_ahead(all, name, wish->ahead, why);
    if (!err) err = check_cache(all, name, wish, why);
    if (!err) err = check_keep(all, name, wish, why);
    if (!err) err = open_api(all, wish, why);
    if (err) return err;
    all->ollama |= wish->ollama;
    open_second(all);
    if (serving_find(all, name)) {
        serving_find(all, name)->allows_wrong_work |= wish->allows_wrong_work;
        set_with(all, serving_find(all, name), wish->with);
        set_borrowers(all, &serving_find(all, name)->lend_to, wish);
        serving_save(all);
        return CORE_ERR_OK;
    }
    struct served *s;
    err = open_runner(all, name, wish, &s);
    if (err) {
        close_unused_api(all);
        return node_fail(why, err, "the model can't be served", "free some memory");
    }
    all->items[all->count++] = s;
    set_with(all, s, wish->with);
    set_borrowers(all, &s->lend_to, wish);
    if (!all->restoring) all->trouble[0] = 0;
    serving_save(all);
    event_emit(&all->rt->events, "serve.started", EV_TEXT("model", s->name), EV_U64("port", api_port(all->api)));
    return CORE_ERR_OK;
}

// ---- other programs' servers ----

enum core_err serving_lend(struct serving *all, const char *url, const char *key_file, const struct serve_request *wish,
                           struct node_failure *why)
{
    enum core_err err = open_api(all, wish, why);
    if (err) return err;
    all->upstreams.peer = all->self->own.name;
    err = upstreams_add(&all->upstreams, all->api, url, key_file, why);
    if (err) close_unused_api(all);
    if (err) return err;
    set_borrowers(all, &upstreams_find(&all->upstreams, url)->lend_to, wish);
    all->ollama |= wish->ollama;
    open_second(all);
    serving_save(all);
    return CORE_ERR_OK;
}

void serving_return(struct serving *all, struct upstream_server *server)
{
    upstreams_remove(&all->upstreams, server);
    close_unused_api(all);
    serving_save(all);
}

// ---- models elsewhere ----

void serving_for_remote(struct serving *all)
{
    // A peer of the same machine that serves models of its own takes its port first.
    enum { PORTS = 16, AGAIN_MS = 30000, FIRST_MS = 5000 };
    struct address at = all->at.host[0] ? all->at : (struct address){.host = "127.0.0.1", .port = API_PORT};
    const bool any = remote_models_any(&all->remote);
    struct node_failure why;
    if (all->count || all->upstreams.count || any == (all->api != NULL) ||
        (any && all->api_tried_ms && all->rt->now_ms < all->api_tried_ms + AGAIN_MS) ||
        (any && all->rt->now_ms < all->start_ms + FIRST_MS))
        return;
    if (!any) {
        close_api(all);
        return;
    }
    enum core_err err = CORE_ERR_IN_USE;
    for (int i = 0; i < PORTS && err == CORE_ERR_IN_USE; i++, at.port++)  // another peer may have the usual one
        err = open_api(all, &(struct serve_request){.at = &at}, &why);
    all->api_tried_ms = err ? all->rt->now_ms : 0;
    if (err) event_emit(&all->rt->events, "serve.no_api", EV_TEXT("why", why.what));
}

// ---- shutdown ----

static void close_last(struct serving *all, bool for_good)
{
    struct served *s = all->items[--all->count];
    api_remove(all->api, s->name);
    close_runner(all, s, for_good);
}

void serving_stop(struct serving *all, const char *name)
{
    uint32_t i = 0;
    while (i < all->count && strcmp(all->items[i]->name, name) != 0) i++;
    check(i < all->count);
    struct served *s = all->items[i];
    all->items[i] = all->items[all->count - 1];
    all->items[all->count - 1] = s;
    event_emit(&all->rt->events, "serve.stopped", EV_TEXT("model", s->name));
    close_last(all, true);
    close_unused_api(all);
    serving_save(all);
}

static bool is_pressed(const struct serving *all, const struct served *s)
{
    struct model_device place;
    if (s->spread || s->bytes <= memory_for_own(&all->room->memory, &s->use) ||
        runner_state(s->runner, NULL) != RUNNER_READY)
        return false;
    const struct runner_counts c = runner_counts(s->runner);
    runner_place(s->runner, &place);
    return !c.writing && !c.waiting && !c.resting && !place.moving && !model_device_is_gpu(&place);
}

void serving_make_room(struct serving *all)
{
    uint32_t i = 0;
    while (i < all->count && !is_pressed(all, all->items[i])) i++;
    if (i == all->count) return;
    struct served *s = all->items[i], *fresh;
    const struct pipeline_request spread = s->wish;
    char name[CONFIG_NAME_SIZE], ahead[CONFIG_NAME_SIZE];
    memcpy(name, s->name, sizeof name);
    memcpy(ahead, s->ahead, sizeof ahead);
    json_t *with = json_incref(s->with), *lend_to = json_incref(s->lend_to);
    const struct serve_request wish = {.spread = &spread,
                                       .context = s->context,
                                       .cache = hip_kept_name(s->kept),
                                       .ahead = ahead[0] ? ahead : NULL,
                                       .keep_read = s->keep_read,
                                       .allows_wrong_work = s->allows_wrong_work};
    event_emit(&all->rt->events, "serve.moves", EV_TEXT("model", name), EV_TEXT("why", "its memory is needed"));
    all->items[i] = all->items[all->count - 1];
    all->items[all->count - 1] = s;
    close_last(all, false);
    const enum core_err err = open_runner(all, name, &wish, &fresh);
    if (!err) {
        all->items[all->count++] = fresh;
        set_with(all, fresh, with);
        set_list(&fresh->lend_to, lend_to);
    }
    json_decref(with);
    json_decref(lend_to);
    if (err) {  // the next start tries again
        snprintf(all->trouble, sizeof all->trouble, "%s: %s", name, core_error_text(err));
        close_unused_api(all);
    }
}

void serving_forget(struct serving *all)
{
    all->trouble[0] = 0;
    serving_save(all);
}

void serving_close(struct serving *all)
{
    while (all->count) close_last(all, false);
    upstreams_close(&all->upstreams);
    close_api(all);
    remote_questions_close(&all->remote);
    person_keys_tell(&all->persons, &all->rt->events);
    person_keys_close(&all->persons, &all->rt->home);
    adapters_close(&all->adapters);
}
