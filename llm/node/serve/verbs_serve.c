// The verbs serve, serve ls, show and stop: models that answer programs and people (llm/node/serve/serving.h).
#include <stdlib.h>
#include <string.h>

#include "node/control/control_server.h"
#include "node/control/names.h"
#include "llm/node/models/run_names.h"
#include "llm/node/serve/verbs.h"
#include "llm/node/models/models.h"
#include "node/node.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "llm/node/models/model_choice.h"
#include "llm/node/models/wrong_work.h"
#include "llm/node/serve/serving.h"
#include "llm/node/serve/run_aliases.h"
#include "llm/node/serve/search/served_documents.h"
#include "node/home/settings.h"

struct waiter {
    struct serving *all;
    char name[CONFIG_NAME_SIZE];
    char alias[64];  // the run named instead of the model; "": none
    uint64_t announced_ms;
    bool told, detach;  // `told`: the placement of its layers was reported
};

// Reads the API's address, keys and origins from the request. False: the session has failed.
static bool read_wish(struct session *s, const struct serving *all, struct serve_request *wish, struct address *at,
                      struct access *access)
{
    const char *listen = session_text(s, "listen"), *text;
    const json_t *keys = json_object_get(s->request, "keys"), *origins = json_object_get(s->request, "origins"), *item;
    size_t i;
    if (listen && address_parse(listen, at)) {
        session_fail(s, CORE_ERR_USAGE, "give HOST:PORT, such as 127.0.0.1:11435", "invalid address '%.64s'", listen);
        return false;
    }
    if (listen) wish->at = at;
    if (!keys && !origins) return true;
    *access = all->access;
    if (keys) access->key_count = 0;
    if (origins) access->origin_count = 0;
    json_array_foreach(keys, i, item)
    {
        text = json_string_value(item);
        if (text && access_add_key(access, text)) continue;
        const char *file = session_text(s, "key_file");
        const json_t *line = json_array_get(json_object_get(s->request, "key_lines"), i);
        session_fail(
            s, CORE_ERR_USAGE, "expected one key a line, of 16 or more visible characters, and at most 64 keys",
            "invalid key in %.200s, line %zu", file ? file : "'keys'", line ? (size_t)json_integer_value(line) : i + 1);
        return false;
    }
    json_array_foreach(origins, i, item)
    {
        text = json_string_value(item);
        if (text && access_add_origin(access, text)) continue;
        session_fail(s, CORE_ERR_USAGE, "give SCHEME://HOST[:PORT], at most 8 times", "invalid origin '%.100s'",
                     text ? text : "");
        return false;
    }
    wish->access = access;
    return true;
}

// Reads the requested peers. False: the session has failed.
static bool read_spread(struct session *s, const struct serving *all, struct serve_request *wish,
                        struct pipeline_request *spread)
{
    const double members = session_number(s, "spread", 0);
    const json_t *only = json_object_get(s->request, "only"), *item;
    size_t i;
    if (!(members >= 0 && members <= PIPELINE_PARTS_MAX) || json_array_size(only) > PIPELINE_ONLY_MAX) {
        session_fail(s, CORE_ERR_USAGE, "give --spread N and --only PEER with at most 32 peers",
                     "a model can't be split among that many peers");
        return false;
    }
    spread->members = (uint32_t)members;
    json_array_foreach(only, i, item)
    {
        struct core_id *id = &spread->only[spread->only_count++];
        if (!member_resolve(all->protocol->peer, s, json_string_value(item), id)) return false;
    }
    if (spread->members || spread->only_count) wish->spread = spread;
    return true;
}

// Reports the run's name, by which programs and people can ask for the model.
static json_t *told(const struct waiter *w, const struct served *served)
{
    json_t *o = served_json(w->all, served);
    if (w->alias[0]) json_object_set_new(o, "taught", json_string(w->alias));
    return o;
}

static void tick(struct session *s, uint64_t now_ms)
{
    struct waiter *w = s->state;
    const struct served *served = serving_find(w->all, w->name);
    char why[CONFIG_WHY_SIZE] = "";
    (void)now_ms;
    const enum runner_state state = served ? runner_state(served->runner, why) : RUNNER_FAILED;
    struct pipeline_part part;
    const bool placed = served && (!served->spread || pipeline_path(served->spread, &part, 1));
    if (placed && !w->told && !w->detach) session_send(s, told(w, served));
    w->told |= placed;
    if (state == RUNNER_READY || (placed && w->detach)) {
        // A script's next command may be another member's question.
        if (remote_models_announce(&w->all->remote, &w->announced_ms)) session_end(s, 0, told(w, served));
    } else if (state == RUNNER_FAILED) {
        session_fail(s, CORE_ERR_FAILED, "`mycel serve stop NAME` removes it", "'%s' can't answer: %s", w->name,
                     served ? why : "it is no longer served");
    }
}

static void closed(struct session *s)
{
    free(s->state);
}

// Reads the words of --lend-to. False: the session has failed.
static bool read_lend_to(struct session *s, struct serve_request *wish)
{
    const json_t *list = json_object_get(s->request, "lend_to"), *word;
    size_t i;
    bool good = !list || (json_is_array(list) && json_array_size(list) <= NODE_LEND_TO_MAX);
    json_array_foreach(list, i, word) good = good && json_string_length(word) > 0;
    wish->lend_to = list;
    if (!good)
        session_fail(s, CORE_ERR_USAGE, "give --lend-to MEMBER, at most 32 times", "invalid list of members or roles");
    return good;
}

// May the run's best round be served? False: the session has failed. Each request checks that again (adapters.c).
static bool is_clean(const struct serving *all, struct session *s, const char *run)
{
    struct core_hash id;
    struct local_run *data;
    struct run_status status;
    struct model_choice best;
    if (!run_named(all->runs, s, run, &id) || !run_read(all->runs, s, &id, &data, &status)) return false;
    const bool is_here = model_choice_round(all->runs, data, &status, true, &best);
    return wrong_work_check(all->runs, s, data, is_here ? best.round : UINT64_MAX, "--allow-wrong-work");
}

void verb_serve(struct serving *all, struct session *s)
{
    const char *name = session_text(s, "name");
    struct serve_request wish = {0};
    struct address at;
    struct access access;
    struct pipeline_request spread = {0};
    struct node_failure why;
    struct run_alias taught = {0};
    if (name && !models_find(all->models, name) && run_aliases_find(all, name, &taught)) name = taught.model;
    if (taught.run[0] && !is_clean(all, s, taught.run)) return;
    wish.allows_wrong_work = wrong_work_allowed(s);
    if (!read_wish(s, all, &wish, &at, &access) || !read_spread(s, all, &wish, &spread)) return;
    const double context = session_number(s, "context", 0);
    if (!(context >= 0 && context <= UINT32_MAX)) {
        session_fail(s, CORE_ERR_USAGE, "give --context N, a number of tokens", "invalid context length");
        return;
    }
    wish.context = (uint32_t)context;
    const double keep = session_number(s, "keep_read", 0);
    if (!(keep >= 0 && keep < 1e18)) {
        session_fail(s, CORE_ERR_USAGE, "give --keep-read SIZE, such as 10GB", "invalid size");
        return;
    }
    wish.keep_read = (uint64_t)keep;
    wish.ollama = session_flag(s, "ollama");
    wish.ahead = session_text(s, "ahead");
    wish.cache = session_text(s, "cache");
    if (!read_lend_to(s, &wish)) return;
    if (session_text(s, "from")) {
        verb_serve_from(all, s, &wish);
        return;
    }
    struct run_status status;
    const bool is_unknown = name && !models_find(all->models, name);
    const struct local_run *scripted = is_unknown ? run_of_programs(all->runs, name, &status) : NULL;
    if (scripted && !run_has_model(s, scripted)) return;
    if (!served_documents_read(all, s, &wish.with)) return;
    if (wish.with) all->search_models.wanted = session_flag(s, "fetch_models");
    const enum core_err err = serving_start(all, name ? name : "", &wish, &why);
    if (err) {
        session_fail(s, err, why.remedy, "%s", why.what);
        return;
    }
    const struct served *served = serving_find(all, name);
    struct waiter *w = calloc(1, sizeof *w);
    const bool detach = session_flag(s, "detach");
    if (w) w->all = all;
    if (w) memcpy(w->alias, taught.name, sizeof w->alias);
    run_aliases_tell(all);
    if (!w) {
        session_end(s, 0, served_json(all, served));
        return;
    }
    w->detach = detach;
    memcpy(w->name, served->name, sizeof w->name);
    s->state = w;
    s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
    tick(s, 0);
}

void verb_serve_ls(struct serving *all, struct session *s)
{
    json_t *unnamed = json_array();
    for (uint32_t i = 0; i < all->models->count; i++)
        if (!serving_name_valid(all->models->items[i].config.name))
            json_array_append_new(unnamed, json_string(all->models->items[i].config.name));
    session_end(s, 0,
                json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "served", serving_json(all), "servers",
                          upstreams_json(&all->upstreams), "elsewhere", remote_models_json(&all->remote), "address",
                          serving_address(all), "trouble", all->trouble[0] ? json_string(all->trouble) : json_null(),
                          "cannot_be_served", unnamed));
}

static struct served *named(struct serving *all, struct session *s)
{
    const char *name = session_text(s, "name");
    struct served *served = name ? serving_find(all, name) : NULL;
    struct run_alias taught;
    if (!served && name && run_aliases_find(all, name, &taught)) served = serving_find(all, taught.model);
    if (!served)
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel serve ls` lists the served models", "'%.64s' isn't served",
                     name ? name : "");
    return served;
}

void verb_serve_show(struct serving *all, struct session *s)
{
    const struct served *served = named(all, s);
    if (served) session_end(s, 0, served_json(all, served));
}

void verb_serve_stop(struct serving *all, struct session *s)
{
    const char *url = session_text(s, "name");
    struct upstream_server *server = url ? upstreams_find(&all->upstreams, url) : NULL;
    if (server) {
        json_t *told = json_pack("{s:s}", "name", server->url);
        serving_return(all, server);
        session_end(s, 0, told);
        return;
    }
    if (all->trouble[0] && !serving_find(all, session_text(s, "name") ? session_text(s, "name") : "")) {
        serving_forget(all);
        session_end(s, 0, json_pack("{s:O}", "name", json_object_get(s->request, "name")));
        return;
    }
    const struct served *served = named(all, s);
    if (!served) return;
    char name[CONFIG_NAME_SIZE];
    memcpy(name, served->name, sizeof name);
    serving_stop(all, name);
    session_end(s, 0, json_pack("{s:s}", "name", name));
}
