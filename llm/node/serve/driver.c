// Driver for models that answer programs, and for layers computed for others.
#include "node/clock.h"
#include "node/driver.h"
#include "node/net/network.h"
#include "node/parts.h"
#include "node/runtime.h"
#include "llm/node/inference/peer_requests.h"
#include "llm/node/serve/map_paths.h"
#include "llm/node/serve/member_memory.h"
#include "llm/node/serve/search/passage_choice.h"
#include "llm/node/serve/search/served_search.h"
#include "llm/node/serve/serving.h"
#include "llm/node/serve/verbs.h"

enum { WAIT_MS = 1000 };

struct serve_driver_state {
    struct serving serving;
    struct peer_requests members;
    struct member_memory rooms;
};

// ---- verbs ----

// clang-format off
static struct serving *serving_of(void *own) { return &((struct serve_driver_state *)own)->serving; }
static void serve(void *own, struct session *s) { verb_serve(serving_of(own), s); }
static void serve_ls(void *own, struct session *s) { verb_serve_ls(serving_of(own), s); }
static void serve_show(void *own, struct session *s) { verb_serve_show(serving_of(own), s); }
static void serve_stop(void *own, struct session *s) { verb_serve_stop(serving_of(own), s); }
static void serve_room(void *own, struct session *s) { verb_serve_room(&((struct serve_driver_state *)own)->rooms, s); }
static void serve_key(void *own, struct session *s) { verb_serve_key(serving_of(own), s); }
static void serve_keys(void *own, struct session *s) { verb_serve_keys(serving_of(own), s); }
static void serve_revoke(void *own, struct session *s) { verb_serve_revoke(serving_of(own), s); }
static void serve_receipt(void *own, struct session *s) { verb_serve_receipt(serving_of(own), s); }
static void serve_verify(void *own, struct session *s) { verb_serve_verify(serving_of(own), s); }
static void generate(void *own, struct session *s) { verb_generate(serving_of(own), s); }
static void chat(void *own, struct session *s) { verb_chat(serving_of(own), s); }

static void start(void *own) { serving_restore(serving_of(own)); }
static void gone(void *own, const struct core_id *peer) { serving_member_lost(serving_of(own), peer); }
static void tick(void *own) { serving_tick(serving_of(own)); }
static void metrics(void *own, struct metrics *m) { serving_metrics(serving_of(own), m); }
static void checks(void *own, struct checks *c) { serving_check_borrowers(serving_of(own), c); }
// clang-format on

static void shut(void *own)
{
    peer_requests_close(&((struct serve_driver_state *)own)->members);
}

static const struct driver_verb verbs[] = {
    {"generate", generate},
    {"chat", chat},
    {"serve", serve},
    {"serve_ls", serve_ls},
    {"serve_show", serve_show},
    {"serve_stop", serve_stop},
    {"serve_key", serve_key},
    {"serve_keys", serve_keys},
    {"serve_revoke", serve_revoke},
    {"serve_room", serve_room},
    {"serve_receipt", serve_receipt},
    {"serve_verify", serve_verify},
    {0},
};

// ---- start and end ----

static bool allows_wrong_work(void *serving, const char *model)
{
    const struct served *served = serving_find(serving, model);
    return served && served->allows_wrong_work;
}

static void open(void *own, struct work_parts *p)
{
    struct serve_driver_state *a = own;
    a->serving = (struct serving){.rt = p->rt,
                                  .self = p->self,
                                  .borrowers = p->borrowers,
                                  .protocol = p->protocol,
                                  .network = p->network,
                                  .devices = p->devices,
                                  .room = p->inference,
                                  .documents = p->documents,
                                  .bases = p->bases,
                                  .models = p->models,
                                  .runs = p->runs,
                                  .adapters = {.allows_wrong_work = allows_wrong_work,
                                               .context = &a->serving,
                                               .runs = p->runs,
                                               .control = p->control,
                                               .api = &a->serving.api},
                                  .search = {.find = served_search_find, .context = &a->serving}};
    a->rooms.serving = &a->serving;
    remote_open(&a->serving.remote, p, &a->serving);
    peer_requests_open(&a->members, p);
}

static void stop(void *own)
{
    passage_choices_stop(serving_of(own));
    search_models_stop(&serving_of(own)->search_models);
    serving_close(serving_of(own));
    peer_requests_stop(&((struct serve_driver_state *)own)->members);
}

// ---- events ----

static enum core_err message(void *own, const struct core_id *from, const struct message *m)
{
    struct serve_driver_state *a = own;
    if (peer_requests_are(m)) return peer_requests_take(&a->members, from, m);
    if (m->type >= MESSAGE_MODELS_TELL) return remote_message(&a->serving.remote, from, m);
    if (m->type == MESSAGE_LAYERS_ROWS) {
        serving_rows(&a->serving, from, m);
    } else {
        serving_member_answer(&a->serving, from, m);
        member_memory_answer(&a->rooms, from, m);
    }
    return CORE_ERR_OK;
}

static uint64_t next_ms(const void *own)
{
    const struct serve_driver_state *a = own;
    return a->serving.rt->now_ms + (uint64_t)serving_wait_ms(&a->serving, WAIT_MS);
}

static void second(void *own)
{
    serving_second(serving_of(own));
    served_search_second(serving_of(own));
    search_models_second(serving_of(own));
    passage_choices_second(serving_of(own));
    peer_requests_second(&((struct serve_driver_state *)own)->members);
}

static bool give_up(void *own, enum disk_spare what)
{
    struct serve_driver_state *a = own;
    if (what == DISK_PROMPTS) return prompt_cache_clear(&a->serving.rt->home);
    return what == DISK_PEER_MODELS && peer_requests_give_up(&a->members);
}

// ---- reports ----

static void status(void *own, json_t *status)
{
    const struct serve_driver_state *a = own;
    json_object_set_new(status, "served", serving_json(&a->serving));
    const struct person_day today = person_day_of(node_wall_s());
    json_object_set_new(status, "persons",
                        person_keys_json(&((struct serve_driver_state *)(uintptr_t)own)->serving.persons, &today));
    json_object_set_new(status, "servers", upstreams_json(&a->serving.upstreams));
    json_object_set_new(status, "elsewhere", remote_models_json(&a->serving.remote));
    json_object_set_new(status, "computes", stages_json(&a->members.stages));
}

static bool find_flows(void *own, struct session *s, struct map_runs *found)
{
    return map_paths_find(serving_of(own), s, found);
}

static enum core_err flows(void *own, const struct map_runs *found, struct atlas_snapshot *s)
{
    return map_paths(serving_of(own), found, s);
}

static const enum message_type messages[] = {MESSAGE_LAYERS_ASK,
                                             MESSAGE_LAYERS_LONG,
                                             MESSAGE_LAYERS_TELL,
                                             MESSAGE_LAYERS_GPU,
                                             MESSAGE_LAYERS_ROWS,
                                             MESSAGE_TEXTS_READ,
                                             MESSAGE_TEXTS_MADE,
                                             MESSAGE_MODELS_TELL,
                                             MESSAGE_MODEL_ASK,
                                             MESSAGE_MODEL_PART,
                                             MESSAGE_MODEL_TELL,
                                             MESSAGE_MODEL_READ,
                                             0};

const struct driver serve_driver = {
    .verbs = verbs,
    .messages = messages,
    .size = sizeof(struct serve_driver_state),
    .open = open,
    .start = start,
    .stop = stop,
    .close = shut,
    .message = message,
    .gone = gone,
    .tick = tick,
    .next_ms = next_ms,
    .second = second,
    .give_up = give_up,
    .status = status,
    .metrics = metrics,
    .checks = checks,
    .find_flows = find_flows,
    .flows = flows,
};
