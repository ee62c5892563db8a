#include "llm/node/inference/pipeline.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "llm/jobs/serve/pass.h"
#include "llm/jobs/serve/route.h"
#include "node/compute/devices.h"
#include "llm/node/inference/memory.h"
#include "node/control/names.h"
#include "node/own_machines.h"
#include "llm/node/models/models.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/home/self.h"

// WORD_BYTES: sampling a token takes as long, for each word of the vocabulary, as reading so many bytes of weights.
enum { WORD_BYTES = 64, AHEAD = ROUTE_PASSES_MAX - PIPELINE_BATCHES };

// The pass of one of the model's batches.
struct batch_pass {
    uint32_t number;              // of the batch
    struct pass_adapter adapter;  // for its texts
    enum { PASS_NONE, PASS_WANTED, PASS_SENT, PASS_BACK } state;
    uint64_t division, serial;
    const struct answer_handoff *leave;  // the model's thread doesn't touch it until the pass is back
    size_t size;                         // size of the result
    enum core_err err;
};

struct pipeline {
    struct pipeline_options o;
    struct core_hash model;
    size_t row;      // bytes of a returned row
    uint64_t layer;  // bytes of a layer
    struct pipeline_request wish;
    struct route route;     // belongs to the loop
    uint64_t told_session;  // session of the route as announced to the model's thread
    enum route_state told_state;
    pthread_mutex_t mutex;  // protects all following fields
    pthread_cond_t news;    // for pipeline_wait
    void (*told)(void *runner);
    void *runner;
    bool stopped;
    uint64_t division;  // the route's session while passes are possible; 0: they aren't
    struct pipeline_part parts[PIPELINE_PARTS_MAX];
    uint32_t part_count;
    char why[CONFIG_WHY_SIZE];
    struct batch_pass passes[PIPELINE_BATCHES];
    uint64_t ahead[AHEAD];  // serials of running passes that no batch waits for; 0: none
};

// ---- candidates ----

bool pipeline_request_permits(const struct pipeline_request *wish, const struct self *self,
                              const struct own_machines *own, const struct gossip_member *m)
{
    if (!wish->only_count) return own_machines_has(own, &m->id) || member_is_trusted(self, m);
    for (uint32_t i = 0; i < wish->only_count; i++)
        if (id_equal(&wish->only[i], &m->id)) return true;
    return false;
}

static bool is_permitted(const struct pipeline *s, const struct gossip_member *m)
{
    return pipeline_request_permits(&s->wish, s->o.self, s->o.own, m);
}

static uint64_t far(const struct route_member *self, const struct route_member *m)
{
    return self->located && m->located ? coordinates_distance_us(&self->at, &m->at) : COORDINATES_MAX_US;
}

// Keeps the nearest members if there are more than a route can use.
static void add(struct route_member *out, uint32_t *count, const struct route_member *m)
{
    if (*count < SERVE_MEMBERS_MAX) {
        out[(*count)++] = *m;
        return;
    }
    uint32_t farthest = 1;
    for (uint32_t i = 2; i < *count; i++)
        if (far(out, &out[i]) > far(out, &out[farthest])) farthest = i;
    if (far(out, m) < far(out, &out[farthest])) out[farthest] = *m;
}

static uint32_t members(void *context, struct route_member *out)
{
    const struct pipeline *s = context;
    const struct gossip *g = peer_gossip(s->o.protocol->peer);
    uint32_t count = 1;
    out[0] = (struct route_member){.id = s->o.self->key.id,
                                   .memory = s->o.memory_bytes,
                                   .speed = (uint32_t)(s->o.devices->device[DEVICE_CPU].rates.gbytes_per_s * 1000)};
    out[0].located = gossip_coordinates(g, &out[0].at);
    const struct device *gpu = devices_answer_on(s->o.devices, 0);
    if (gpu) out[0].gpu_memory = device_memory(s->o.devices, gpu) + s->o.use->place.bytes;
    if (gpu) out[0].gpu_speed = (uint32_t)(gpu->rates.gbytes_per_s * 1000);
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (!m.self && m.state == GOSSIP_ALIVE && is_permitted(s, &m))  // one that lends nothing says so itself
            add(out, &count, &(struct route_member){.id = m.id, .at = m.coordinates, .located = m.located});
    }
    return count;
}

static void ask(void *context, const struct core_id *to, enum serve_want want, uint64_t session,
                const struct serve_part *part)
{
    const struct pipeline *s = context;
    struct message m = {.type = MESSAGE_LAYERS_ASK};
    const uint64_t from = part ? part->first : 0, end = part ? part->first + part->count : 0;
    m.layers_ask = (struct message_layers_ask){want, session, s->model, from, end};
    if (want == SERVE_WANT_LAYERS && s->o.context > ANSWER_CONTEXT) {
        m = (struct message){.type = MESSAGE_LAYERS_LONG};
        m.layers_long = (struct message_layers_long){session, s->model, from, end, s->o.context};
    }
    send_queue_send(s->o.network, to, &m);
}

// ---- state for the model's thread ----

static void write_parts(struct pipeline *s)
{
    const struct route *r = &s->route;
    s->part_count = 1;
    s->parts[0] = (struct pipeline_part){.peer = s->o.self->key.id, .end = route_own_layers(r)};
    snprintf(s->parts[0].name, sizeof s->parts[0].name, "%s", s->o.self->own.name);
    for (uint32_t i = 0; i < r->path.count && s->part_count < SERVE_PARTS_MAX; i++) {
        const struct serve_part *p = &r->path.parts[i];
        char name[64];
        if (p->peer == 0) continue;
        struct pipeline_part *out = &s->parts[s->part_count++];
        *out = (struct pipeline_part){.peer = r->members[p->peer].id, .from = p->first, .end = p->first + p->count};
        snprintf(out->name, sizeof out->name, "%s", member_name(s->o.protocol->peer, &out->peer, name));
    }
}

// Names members whose owner, or other work, leaves no resources for it.
static void name_unwilling(const struct pipeline *s, char *why)
{
    const struct route *r = &s->route;
    size_t size = strlen(why);
    for (uint32_t i = 1; i < r->member_count && size < CONFIG_WHY_SIZE - 100; i++) {
        char name[64];
        if (!r->members[i].reported || r->members[i].memory) continue;
        size += (size_t)snprintf(why + size, CONFIG_WHY_SIZE - size, "; %s lends nothing to it",
                                 member_name(s->o.protocol->peer, &r->members[i].id, name));
    }
}

static void advise_only(char *why)
{
    const size_t size = strlen(why);
    snprintf(why + size, CONFIG_WHY_SIZE - size, "; --only names members that may read the questions");
}

// Call it under the mutex, and then tell_model.
static void give_back(struct batch_pass *l, enum core_err err)
{
    l->state = PASS_BACK;
    l->err = err;
}

// Not under the mutex: the model's thread locks its own first.
static void tell_model(struct pipeline *s)
{
    pthread_mutex_lock(&s->mutex);
    void (*told)(void *) = s->told;
    void *runner = s->runner;
    pthread_mutex_unlock(&s->mutex);
    if (told) told(runner);
}

// Call it after each event of the route; most events change nothing for the model's thread.
static void publish(struct pipeline *s)
{
    const struct route *r = &s->route;
    if (r->session == s->told_session && r->state == s->told_state) return;
    s->told_session = r->session;
    s->told_state = r->state;
    pthread_mutex_lock(&s->mutex);
    s->division = r->state == ROUTE_READY ? r->session : 0;
    s->part_count = 0;
    if (r->state == ROUTE_LOADING || r->state == ROUTE_READY) write_parts(s);
    s->o.use->weights = s->layer * (s->part_count ? s->parts[0].end : 1);
    if (r->state == ROUTE_FAILED && !s->why[0]) {
        uint32_t there = 0;
        for (uint32_t i = 0; i < r->member_count; i++) there += r->members[i].reported && r->members[i].memory;
        snprintf(s->why, sizeof s->why, "it needs %u peers, and only %u can take part", s->wish.members, there);
        if (!s->wish.only_count) advise_only(s->why);
        name_unwilling(s, s->why);
    }
    for (struct batch_pass *l = s->passes; l < s->passes + PIPELINE_BATCHES; l++)
        if ((l->state == PASS_SENT || l->state == PASS_WANTED) && l->division != s->division)
            give_back(l, CORE_ERR_WOULD_BLOCK);
    memset(s->ahead, 0, sizeof s->ahead);
    pthread_cond_signal(&s->news);
    pthread_mutex_unlock(&s->mutex);
    tell_model(s);
}

static bool is_looked_for(const struct pipeline *s)
{
    return !s->stopped && !s->division && !s->why[0];
}

static enum core_err division_of(const struct pipeline *s, struct answer_division *out)
{
    *out = (struct answer_division){s->division, s->parts[0].end};
    return is_looked_for(s) ? CORE_ERR_WOULD_BLOCK
           : s->stopped     ? CORE_ERR_INTERRUPTED
           : s->division    ? CORE_ERR_OK
                            : CORE_ERR_FAILED;
}

enum core_err pipeline_divide(struct pipeline *s, struct answer_division *out)
{
    pthread_mutex_lock(&s->mutex);
    const enum core_err err = division_of(s, out);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

enum core_err pipeline_wait(struct pipeline *s, void (*told)(void *runner), void *runner, char *why)
{
    struct answer_division division;
    pthread_mutex_lock(&s->mutex);
    s->told = told;
    s->runner = runner;
    while (is_looked_for(s)) pthread_cond_wait(&s->news, &s->mutex);
    const enum core_err err = division_of(s, &division);
    if (err) memcpy(why, s->why, CONFIG_WHY_SIZE);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

void pipeline_submit(struct pipeline *s, uint32_t batch, const struct batch_handoff *leave)
{
    struct batch_pass *l = &s->passes[batch];
    const struct adapter *form = leave->form;
    size_t rows = 0;
    for (uint32_t i = 0; i < leave->rows->count; i++) rows += leave->rows->texts[i].rows;
    pthread_mutex_lock(&s->mutex);
    l->state = PASS_WANTED;
    l->adapter = (struct pass_adapter){*leave->params, form->rank, form->alpha, form->targets, form->first_frozen};
    l->division = leave->division;
    l->leave = leave->rows;
    l->size = rows * s->row;
    const bool stopped = s->stopped;
    pthread_mutex_unlock(&s->mutex);
    if (!stopped) s->o.wake(s->o.wake_context);
}

bool pipeline_take(struct pipeline *s, uint32_t batch, enum core_err *err)
{
    struct batch_pass *l = &s->passes[batch];
    pthread_mutex_lock(&s->mutex);
    const bool back = s->stopped || l->state == PASS_BACK;
    *err = s->stopped ? CORE_ERR_INTERRUPTED : l->err;
    if (back) l->state = PASS_NONE;
    pthread_mutex_unlock(&s->mutex);
    return back;
}

// ---- passes ----

// Call it under the mutex.
static void send_rows(struct pipeline *s, struct batch_pass *l)
{
    struct pass_path path = {.count = s->part_count, .adapter = l->adapter};
    struct pass_texts texts = {.count = l->leave->count};
    for (uint32_t i = 0; i < path.count; i++)
        path.parts[i] = (struct pass_part){s->parts[i].peer, (uint16_t)s->parts[i].from, (uint16_t)s->parts[i].end};
    for (uint32_t i = 0; i < texts.count; i++) {
        const struct answer_rows *a = &l->leave->texts[i];
        texts.texts[i] = (struct pass_text){(uint8_t)(l->number * ANSWERS_MAX + a->number), a->first, a->rows};
    }
    l->serial = route_pass(&s->route, s->o.rt->now_ms);
    const struct message_layers_rows of = {.session = s->route.session, .serial = l->serial, .model = s->model};
    pipeline_pass_on(s->o.network, &of, &path, &texts, 1, l->leave->x, l->leave->size);
}

// The entry of a pass submitted ahead; serial 0: a free entry. NULL: there is none.
static uint64_t *find_ahead(struct pipeline *s, uint64_t serial)
{
    for (uint32_t i = 0; i < AHEAD; i++)
        if (s->ahead[i] == serial) return &s->ahead[i];
    return NULL;
}

// Call it under the mutex. If the maximum number of passes is already ahead, the next one waits until one is back.
static void send_pass(struct pipeline *s, struct batch_pass *l)
{
    uint64_t *ahead = l->leave->ahead ? find_ahead(s, 0) : NULL;
    if (l->division != s->division) {
        give_back(l, CORE_ERR_WOULD_BLOCK);
        return;
    }
    if (l->leave->ahead && !ahead) return;
    l->state = PASS_SENT;
    send_rows(s, l);
    if (ahead) *ahead = l->serial;
    if (ahead) give_back(l, CORE_ERR_OK);
}

void pipeline_send(struct pipeline *s)
{
    bool back = false;
    pthread_mutex_lock(&s->mutex);
    for (struct batch_pass *l = s->passes; l < s->passes + PIPELINE_BATCHES; l++) {
        if (l->state != PASS_WANTED) continue;
        send_pass(s, l);
        back |= l->state == PASS_BACK;
    }
    pthread_mutex_unlock(&s->mutex);
    if (back) tell_model(s);
}

bool pipeline_rows(struct pipeline *s, const struct core_id *from, const struct message *m)
{
    const struct message_layers_rows *r = &m->layers_rows;
    if (!hash_equal(&r->model, &s->model)) return false;
    bool back = false;
    pthread_mutex_lock(&s->mutex);
    for (struct batch_pass *l = s->passes; l < s->passes + PIPELINE_BATCHES; l++) {
        if (l->state != PASS_SENT || l->serial != r->serial || l->size != m->bulk.size ||
            !route_pass_returned(&s->route, from, r->session, r->serial, s->o.rt->now_ms))
            continue;
        memcpy(l->leave->x, m->bulk.data, m->bulk.size);
        give_back(l, CORE_ERR_OK);
        back = true;
    }
    uint64_t *ahead = r->serial ? find_ahead(s, r->serial) : NULL;
    if (ahead && route_pass_returned(&s->route, from, r->session, r->serial, s->o.rt->now_ms)) *ahead = 0;
    pthread_mutex_unlock(&s->mutex);
    if (back) tell_model(s);
    publish(s);
    if (ahead) pipeline_send(s);  // sends a pass that waited for a free entry
    return true;
}

// ---- on the loop ----

enum core_err pipeline_open(struct pipeline **out, const struct pipeline_options *options)
{
    const struct model_entry *model = options->model;
    struct pipeline *s = *out = calloc(1, sizeof *s);
    if (!s) return CORE_ERR_NO_MEMORY;
    s->o = *options;
    s->o.model = NULL;  // the entry may be reused for another model
    s->model = model->root;
    s->row = model->config.width * sizeof(float);
    s->layer = model->size / model->config.layers;
    s->why[0] = 0;
    s->wish = *options->wish;
    for (uint32_t i = 0; i < PIPELINE_BATCHES; i++) s->passes[i].number = i;
    pthread_mutex_init(&s->mutex, NULL);
    pthread_cond_init(&s->news, NULL);
    // Assumes that all weights of the file have about the same size.
    const struct model_config *c = &model->config;
    const uint64_t given = (uint64_t)c->form.inputs * c->layers;  // input of each token for the layers
    const uint64_t drawn = (uint64_t)c->vocab * c->width, tables = drawn * (c->tied ? 1 : 2) + given * c->vocab;
    const uint64_t ends = (uint64_t)((double)tables * (double)model->size / (double)(model->parameters + 1));
    struct route_options route = {.layers = c->layers,
                                  .ends_bytes = ends,
                                  .drawn_bytes = (uint64_t)((double)ends * (double)drawn / (double)tables) +
                                                 (uint64_t)c->vocab * WORD_BYTES,
                                  .layer_bytes = (model->size > ends ? model->size - ends : 0) / c->layers + 1,
                                  .spread = s->wish.members,
                                  .patient = options->patient,
                                  .long_texts = s->o.context > ANSWER_CONTEXT,
                                  .members = members,
                                  .ask = ask,
                                  .context = s};
    const struct answer_options text = {.config = c, .part = {0, 1, false}, .context = s->o.context};
    route.pass_bytes = answer_reader_memory(&text);
    route.text_bytes = answer_memory(&text);
    random_bytes(&route.session, sizeof route.session);
    route.session |= 1ull << 32;  // never becomes 0, however often it is incremented
    route_open(&s->route, &route, s->o.rt->now_ms);
    publish(s);
    return CORE_ERR_OK;
}

void pipeline_stop(struct pipeline *s)
{
    pthread_mutex_lock(&s->mutex);
    s->stopped = true;
    pthread_cond_signal(&s->news);
    pthread_mutex_unlock(&s->mutex);
}

void pipeline_close(struct pipeline *s, bool for_good)
{
    if (!s) return;
    route_close(&s->route, for_good ? SERVE_WANT_END : SERVE_WANT_NOTHING);
    pthread_cond_destroy(&s->news);
    pthread_mutex_destroy(&s->mutex);
    free(s);
}

static uint32_t speed_of(uint64_t told)
{
    return told < UINT32_MAX ? (uint32_t)told : UINT32_MAX;
}

void pipeline_member_answer(struct pipeline *s, const struct core_id *from, const struct message *m)
{
    const struct message_layers_gpu *g = &m->layers_gpu;
    if (m->type == MESSAGE_LAYERS_GPU) {
        if (hash_equal(&g->model, &s->model)) route_take_gpu_report(&s->route, from, g->memory, speed_of(g->speed));
        return;
    }
    const struct message_layers_tell *t = &m->layers_tell;
    if (!hash_equal(&t->model, &s->model) || t->state >= SERVE_STATES) return;
    const struct route_report report = {.state = (enum serve_state)t->state,
                                        .session = t->session,
                                        .serial = t->serial,
                                        .memory = t->memory,
                                        .speed = speed_of(t->speed),
                                        .has = t->has == 1,
                                        .busy = t->busy > 0};
    route_take_report(&s->route, from, &report, s->o.rt->now_ms);
    publish(s);
}

void pipeline_member_lost(struct pipeline *s, const struct core_id *peer)
{
    route_gone(&s->route, peer, s->o.rt->now_ms);
    publish(s);
}

void pipeline_tick(struct pipeline *s)
{
    route_tick(&s->route, s->o.rt->now_ms);
    publish(s);
}

// `mine rm` ends a machine's permission while it computes layers, or stands by for that.
static void drop_unpermitted(struct pipeline *s)
{
    const struct gossip *g = peer_gossip(s->o.protocol->peer);
    for (uint32_t i = 1; i < s->route.member_count; i++) {
        struct gossip_member m;
        if (!gossip_member_find(g, &s->route.members[i].id, &m) || is_permitted(s, &m)) continue;
        route_withdraw(&s->route, i, s->o.rt->now_ms);
        publish(s);
        return;
    }
}

void pipeline_second(struct pipeline *s)
{
    drop_unpermitted(s);
    route_look_again(&s->route, s->o.rt->now_ms);
    publish(s);
}

bool pipeline_busy(const struct pipeline *s)
{
    return route_busy(&s->route);
}

// ---- for any thread ----

uint32_t pipeline_path(struct pipeline *s, struct pipeline_part *out, uint32_t most)
{
    pthread_mutex_lock(&s->mutex);
    const uint32_t count = s->part_count < most ? s->part_count : most;
    memcpy(out, s->parts, count * sizeof *out);
    pthread_mutex_unlock(&s->mutex);
    return count;
}

void pipeline_room(struct pipeline *s, uint64_t memory)
{
    s->o.memory_bytes = memory;
    route_set_memory(&s->route, memory);
}

uint64_t pipeline_missing(const struct pipeline *s)
{
    return route_missing(&s->route);
}
