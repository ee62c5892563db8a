// The driver of a simulated public run (public_work.h): a toy trainer, and stores of objects that have only a nominal
// size. A unit's result is a hash of its model, round and number, and a model is a hash of the last one and its step.
#include <stdlib.h>
#include <string.h>

#include "bench/sim/peers/crowd_world.h"
#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/public/public_route.h"

enum {
    MODEL_BYTES = 8 * CROWD_PARAMETERS,  // with its outer state; an update and a step have a byte a parameter
    // Bytes a millisecond: a home sends 20 Mbit/s and receives 100, and a steward has 1,000.
    HOME_UP = 2500,
    HOME_DOWN = 12500,
    SLOW_DOWN = 1500,
    STEWARD_LINE = 125000,
    MIRROR_LAG_MS = 20000,
    KEPT_MOST = 200000000,     // bytes of a corpus
    SILENT_SOURCE_MS = 10000,  // until a fetch gives up on a linked source that sends nothing
    STEWARD_TRAIN_MS = 200000,
    SUM_MS = 10000,
    GUEST_STEPS_MOST = PUBLIC_KEPT_ROUNDS - 1,
    TASKS_MOST = 4 * PUBLIC_UNITS_MAX,  // of one peer
};

struct crowd_task {
    struct crowd_task *next;
    uint32_t number;
    uint64_t mirror_until_ms;
    bool is_done;  // `result` is complete when the task is due
    struct public_work work;
    struct public_work_result result;
    // ---- a transfer in progress ----
    struct crowd_peer *source;
    struct core_hash arrives;
    enum crowd_object_kind arrives_kind;
};

// ---- the toy trainer ----

static struct public_result result_of(struct core_hash update)
{
    return (struct public_result){.update = update, .loss = 2 + update.bytes[0] / 256.0};
}

struct public_result crowd_true_result(const struct public_manifest *opener, uint32_t unit)
{
    return result_of(crowd_hash("update", &opener->model.params, opener->round, unit));
}

struct public_result crowd_wrong_result(uint64_t round, uint32_t unit)
{
    return result_of(crowd_hash("wrong", NULL, round, unit));
}

struct core_hash crowd_step(const struct core_hash *updates, uint32_t count)
{
    return hash_bytes(updates, count * sizeof *updates);
}

struct core_hash crowd_stepped(const struct core_hash *part, const struct core_hash *step)
{
    return hash_node(part, step);
}

// ---- stores ----

static bool holds_object(const struct crowd *c, const struct crowd_peer *p, const struct core_hash *root)
{
    if (p->role == CROWD_STEWARD) {
        const struct crowd_object *o = crowd_object_find(c, root);
        return o && o->holders >> p->index & 1;
    }
    for (uint32_t i = 0; i < CROWD_GUEST_KEEPS; i++)
        if (hash_equal(&p->models[i], root) || hash_equal(&p->updates[i], root)) return true;
    return false;
}

static void store_object(struct crowd *c, struct crowd_peer *p, const struct core_hash *root,
                         enum crowd_object_kind kind, uint64_t round)
{
    if (p->role == CROWD_STEWARD) {
        crowd_object_add(c, root, kind, round)->holders |= (uint8_t)(1u << p->index);
        return;
    }
    struct core_hash *kept = kind == CROWD_MODEL ? p->models : p->updates;
    memmove(kept + 1, kept, (CROWD_GUEST_KEEPS - 1) * sizeof *kept);
    kept[0] = *root;
}

struct crowd_object *crowd_put(struct crowd *c, const struct crowd_peer *p, struct slice bytes, uint64_t round)
{
    // All stewards store the same state, and a comparison is far cheaper than a hash.
    const struct slice last = c->last_put ? c->last_put->bytes : (struct slice){0};
    const bool is_same = last.data && last.size == bytes.size && memcmp(last.data, bytes.data, bytes.size) == 0;
    const struct core_hash root = is_same ? c->last_put->root : hash_bytes(bytes.data, bytes.size);
    struct crowd_object *o = c->last_put = crowd_object_add(c, &root, CROWD_BYTES, round);
    o->holders |= (uint8_t)(1u << p->index);
    if (o->bytes.data) return o;
    uint8_t *copy = malloc(bytes.size + 1);
    check(copy);
    memcpy(copy, bytes.data, bytes.size);
    o->bytes = (struct slice){copy, bytes.size};
    return o;
}

static void drop_old(struct crowd *c, struct crowd_peer *p, uint64_t round)
{
    for (struct crowd_task **at = &p->tasks, *t; (t = *at);) {
        const enum public_work_kind kind = t->work.kind;
        if (t->work.round >= round || t->work.is_replay || kind == PUBLIC_WORK_MODEL || kind == PUBLIC_WORK_INPUTS) {
            at = &t->next;
        } else {
            *at = t->next;
            free(t);
        }
    }
    p->dropped_round = round;
    while (p->shard_from < p->shard_end &&
           data_shards_last_round(spec_shards(&c->spec.training), p->shard_from) < round)
        p->shard_from++;
    for (uint32_t i = 0; p->role == CROWD_STEWARD && i < c->object_count; i++) {
        struct crowd_object *o = c->objects[i];
        if (o->is_kept || o->round + (o->kind == CROWD_MODEL ? PUBLIC_KEPT_ROUNDS - 1 : 1) >= round) continue;
        o->holders &= (uint8_t) ~(1u << p->index);
        if (o->holders) continue;
        free((void *)(uintptr_t)o->bytes.data);
        o->bytes = (struct slice){0};
    }
}

// ---- transfers ----

static bool delivers(const struct crowd *c, const struct crowd_peer *source, const struct crowd_peer *to,
                     const struct crowd_task *t, const struct core_hash *root)
{
    if (source->role == CROWD_CHEAT)
        return t->work.kind == PUBLIC_WORK_UPDATE && crowd_cheat_delivers(source, &t->work);
    if (!holds_object(c, source, root)) return false;
    if (!source->is_liar || to->is_liar) return true;
    const bool is_refused = to->role == CROWD_STEWARD && crowd_object_find(c, root)->refused >> to->index & 1;
    return !is_refused && crowd_liars_deliver(c);
}

static uint64_t receiving_ms(const struct crowd *c, const struct crowd_peer *to, uint64_t bytes)
{
    if (to->role == CROWD_STEWARD) return 0;
    return bytes / (c->options.scenario->has_slow_lines && to->index % 4 ? SLOW_DOWN : HOME_DOWN);
}

// Objects leave a peer one after the other. Stewards serve each other before their guests.
static uint64_t transfer_ms(struct crowd *c, struct crowd_peer *from, struct crowd_peer *to, uint64_t bytes)
{
    uint64_t *line_ms = to->role == CROWD_STEWARD ? &from->stewards_line_ms : &from->line_ms;
    if (*line_ms < c->now_ms) *line_ms = c->now_ms;
    *line_ms += bytes / (from->role == CROWD_STEWARD ? STEWARD_LINE : HOME_UP);
    from->round_bytes += bytes;
    from->sent_bytes += bytes;
    to->round_bytes += bytes;
    const uint64_t sent_ms = *line_ms - c->now_ms, received_ms = receiving_ms(c, to, bytes);
    return 100 + (sent_ms > received_ms ? sent_ms : received_ms);
}

static uint64_t end_task(struct crowd_task *t, enum core_err err, uint64_t in_ms)
{
    t->is_done = true;
    t->result.err = err;
    return in_ms;
}

// Begins to fetch a list, a state or an update from the first of the request's sources that delivers it.
static uint64_t fetch_object(struct crowd *c, struct crowd_peer *p, struct crowd_task *t, uint64_t bytes)
{
    const uint64_t patience_ms = t->work.kind == PUBLIC_WORK_UPDATE ? t->work.patience_ms : UINT64_MAX;
    uint64_t ms = 100;
    for (uint32_t i = 0; i < t->work.source_count && ms < patience_ms; i++) {
        struct crowd_peer *source = crowd_peer_find(c, &t->work.sources[i]);
        if (!source || !crowd_is_linked(p, source)) continue;
        if (!delivers(c, source, p, t, &t->work.object)) {
            ms += source->role == CROWD_CHEAT || source->is_liar ? SILENT_SOURCE_MS : 200;
            continue;
        }
        ms += transfer_ms(c, source, p, bytes);
        if (ms > patience_ms) break;
        t->source = source;
        return ms;
    }
    return end_task(t, CORE_ERR_TIMED_OUT, ms < patience_ms ? ms : patience_ms);
}

// The store takes the chunks of a model or a step from all stewards that have it, which loads their lines evenly.
static uint64_t fetch_from_stewards(struct crowd *c, struct crowd_peer *p, struct crowd_task *t,
                                    const struct core_hash *root, uint64_t bytes)
{
    for (uint32_t i = 0; i < CROWD_SEATS; i++) {
        struct crowd_peer *source = c->peers[i];
        if (!crowd_is_linked(p, source) || !delivers(c, source, p, t, root)) continue;
        if (!t->source || source->line_ms < t->source->line_ms) t->source = source;
    }
    return t->source ? transfer_ms(c, t->source, p, bytes) : end_task(t, CORE_ERR_TIMED_OUT, SILENT_SOURCE_MS);
}

// A guest asks its mirror first. One that stalls it takes all the time that the request allows.
static uint64_t fetch_published(struct crowd *c, struct crowd_peer *p, struct crowd_task *t,
                                const struct core_hash *root, uint64_t bytes)
{
    const uint32_t mirror = c->options.scenario->mirror;
    const uint64_t left_ms = t->mirror_until_ms > c->now_ms ? t->mirror_until_ms - c->now_ms : 0;
    const uint64_t ms = MIRROR_LAG_MS + receiving_ms(c, p, bytes);
    if (!mirror || p->job) return fetch_from_stewards(c, p, t, root, bytes);
    const bool is_stalled = mirror > 1 && p->index % mirror == 0;
    if (is_stalled || (bytes < MODEL_BYTES && ms > left_ms)) {
        t->mirror_until_ms = 0;
        return left_ms + fetch_from_stewards(c, p, t, root, bytes);
    }
    p->round_bytes += bytes;
    t->source = p;
    return ms;
}

// A guest gets the round's shards and those ahead. Returns the time for the former.
static uint64_t fetch_shards(struct crowd *c, struct crowd_peer *p, uint64_t round)
{
    const struct data_shards *shards = spec_shards(&c->spec.training);
    if (!shards->count || p->job || round < p->dropped_round) return 0;
    const uint64_t first = data_shards_first(shards, round);
    if (p->shard_end < first) p->shard_from = p->shard_end = first;
    const uint64_t missing = first + shards->width > p->shard_end ? first + shards->width - p->shard_end : 0;
    p->round_bytes += (data_shards_end(shards, round) - p->shard_end) * DATA_SHARD_BYTES;
    p->shard_end = data_shards_end(shards, round);
    const uint64_t kept = (p->shard_end - p->shard_from) * DATA_SHARD_BYTES + DATA_SHARDS_HELD_OUT +
                          (uint64_t)shards->count * CORE_HASH_SIZE;
    if (kept > c->report->kept_bytes_most) c->report->kept_bytes_most = kept;
    if (kept > KEPT_MOST || kept > data_shards_kept_bytes(shards)) crowd_fail(c, "guest %u keeps too much", p->index);
    return receiving_ms(c, p, missing * DATA_SHARD_BYTES);
}

// ---- models ----

struct route_context {
    const struct crowd *crowd;
    const struct crowd_peer *peer;
    struct public_history history;
};

static bool route_manifest(void *context, uint64_t round, struct public_manifest *out)
{
    const struct route_context *r = context;
    return r->history.manifest_at(r->history.context, round, out);
}

static bool route_has(void *context, const struct public_model *model)
{
    const struct route_context *r = context;
    return holds_object(r->crowd, r->peer, &model->params);
}

// Makes the next move towards the task's model. 0: the peer has it, and `m` is the manifest of its round.
static uint64_t approach_model(struct crowd *c, struct crowd_peer *p, struct crowd_task *t, struct public_manifest *m)
{
    struct route_context r = {c, p, p->job ? steward_history(p->job) : guest_history(p->guest)};
    const struct public_history history = {route_manifest, &r};
    if (!route_manifest(&r, t->work.round, m)) return end_task(t, CORE_ERR_NOT_FOUND, 1);
    if (route_has(&r, &m->model)) return 0;
    if (t->work.kind != PUBLIC_WORK_MODEL && !t->work.is_replay) return end_task(t, CORE_ERR_NOT_FOUND, 1);
    // Stewards offer only recent models, so an old one takes all steps that lead to it.
    const bool is_old = t->work.round + PUBLIC_KEPT_ROUNDS <= c->watch.round + 1;
    uint64_t at;
    const enum public_move move =
        public_route_next(&history, route_has, t->work.round, p->job && is_old ? UINT64_MAX : GUEST_STEPS_MOST, &at);
    t->arrives_kind = CROWD_MODEL;
    t->arrives = m->model.params;
    if (move == PUBLIC_MOVE_WHOLE) return fetch_published(c, p, t, &t->arrives, MODEL_BYTES);
    check(move == PUBLIC_MOVE_STEP && route_manifest(&r, at - 1, m));
    const struct core_hash before = m->model.params;
    check(route_has(&r, &m->model) && route_manifest(&r, at, m));
    t->arrives = crowd_stepped(&before, &m->step);
    if (!hash_equal(&t->arrives, &m->model.params)) crowd_fail(c, "the route of peer %u misses its model", p->index);
    if (!holds_object(c, p, &m->step)) return fetch_published(c, p, t, &m->step, CROWD_PARAMETERS);
    t->source = p;
    return 1000;
}

static uint64_t train_unit(struct crowd *c, struct crowd_peer *p, struct crowd_task *t, const struct public_manifest *m)
{
    if (t->work.unit >= m->units) crowd_fail(c, "peer %u trains a unit that its round lacks", p->index);
    t->result.result = crowd_true_result(m, t->work.unit);
    if (p->is_faulty && !t->work.is_on_processor)
        t->result.result.update = crowd_hash("fault", &t->result.result.update, p->index, 0);
    if (!t->work.is_replay) store_object(c, p, &t->result.result.update, CROWD_UPDATE, m->round);
    p->has_trained = true;
    return end_task(t, CORE_ERR_OK, p->job ? STEWARD_TRAIN_MS + crowd_chance(c, 20000) : p->train_ms);
}

// The first steward feeds the mirror with each step, and with a model now and then.
static uint64_t sum_updates(struct crowd *c, struct crowd_peer *p, struct crowd_task *t,
                            const struct public_manifest *m)
{
    for (uint32_t i = 0; i < t->work.update_count; i++)
        if (!holds_object(c, p, &t->work.updates[i])) return end_task(t, CORE_ERR_NOT_FOUND, 1);
    t->result.object = crowd_step(t->work.updates, t->work.update_count);
    const struct core_hash params = crowd_stepped(&m->model.params, &t->result.object);
    store_object(c, p, &t->result.object, CROWD_STEP, m->round + 1);
    store_object(c, p, &params, CROWD_MODEL, m->round + 1);
    if (c->options.scenario->mirror && !p->index) p->sent_bytes += CROWD_PARAMETERS + MODEL_BYTES / PUBLIC_KEPT_ROUNDS;
    return end_task(t, CORE_ERR_OK, SUM_MS);
}

// ---- tasks ----

// Does what the task can do now. Returns the time until it is due again.
static uint64_t advance_task(struct crowd *c, struct crowd_peer *p, struct crowd_task *t)
{
    const struct public_work *w = &t->work;
    if (w->kind == PUBLIC_WORK_INPUTS) {
        if (p->job) store_object(c, p, &c->spec.training.params, CROWD_MODEL, 0);
        if (p->job) crowd_object_find(c, &c->spec.training.params)->is_kept = true;
        const bool had_them = p->has_inputs;
        p->has_inputs = true;
        return end_task(t, CORE_ERR_OK, had_them ? 500 : 20000);
    }
    if (w->kind == PUBLIC_WORK_GET || w->kind == PUBLIC_WORK_UPDATE) {
        const struct crowd_object *o = crowd_object_find(c, &w->object);
        if (w->kind == PUBLIC_WORK_GET && o && (o->kind != CROWD_BYTES || o->bytes.size > w->size_limit))
            return end_task(t, CORE_ERR_TOO_LARGE, 100);
        if (holds_object(c, p, &w->object)) return end_task(t, CORE_ERR_OK, 1);
        const uint64_t list_bytes = o ? o->bytes.size : 0;
        t->arrives = w->object;
        t->arrives_kind = w->kind == PUBLIC_WORK_GET ? CROWD_BYTES : CROWD_UPDATE;
        return fetch_object(c, p, t, w->kind == PUBLIC_WORK_UPDATE ? CROWD_PARAMETERS : list_bytes);
    }
    struct public_manifest m;
    const uint64_t ms = approach_model(c, p, t, &m);
    if (ms) return ms;
    if (w->kind == PUBLIC_WORK_MODEL) return end_task(t, CORE_ERR_OK, 1 + fetch_shards(c, p, w->round));
    return w->kind == PUBLIC_WORK_TRAIN ? train_unit(c, p, t, &m) : sum_updates(c, p, t, &m);
}

static void schedule_task(struct crowd *c, const struct crowd_peer *p, const struct crowd_task *t, uint64_t in_ms)
{
    const struct crowd_event e = {.kind = CROWD_TASK, .peer = p->index, .number = t->number};
    timeline_add(&c->timeline, c->now_ms + in_ms, &e);
}

void crowd_work(struct crowd *c, struct crowd_peer *p, struct slice request)
{
    struct crowd_task *t = calloc(1, sizeof *t);
    check(t && request.size >= sizeof t->work);
    memcpy(&t->work, request.data, sizeof t->work);
    if (t->work.kind == PUBLIC_WORK_DROP) {
        drop_old(c, p, t->work.round);
        free(t);
        return;
    }
    if (p->is_resting) crowd_fail(c, "the resting guest %u requests work", p->index);
    t->number = ++c->task_numbers;
    t->mirror_until_ms = c->now_ms + t->work.patience_ms;
    t->result.serial = t->work.serial;
    t->next = p->tasks;
    p->tasks = t;
    uint32_t count = 0;
    for (const struct crowd_task *other = t; other; other = other->next) count++;
    if (count > TASKS_MOST) crowd_fail(c, "peer %u has %u requests in progress", p->index, count);
    if (t->work.kind == PUBLIC_WORK_PUT) {
        const struct slice bytes = {request.data + sizeof t->work, request.size - sizeof t->work};
        t->result.object = crowd_put(c, p, bytes, t->work.round)->root;
        t->is_done = true;
    }
    schedule_task(c, p, t, 5);
}

static void deliver_result(struct crowd *c, struct crowd_peer *p, struct crowd_task *t)
{
    struct public_manifest m;
    if (t->work.kind == PUBLIC_WORK_GET && !t->result.err) {
        t->result.bytes = crowd_object_add(c, &t->work.object, CROWD_BYTES, t->work.round)->bytes;
        if (!t->result.bytes.data) t->result.err = CORE_ERR_NOT_FOUND;  // all have deleted it meanwhile
    }
    if (t->work.kind == PUBLIC_WORK_SUM && !t->result.err) {
        const struct public_history history = steward_history(p->job);
        check(history.manifest_at(history.context, t->work.round, &m));
        m.model.params = crowd_stepped(&m.model.params, &t->result.object);
        m.model.outer = crowd_stepped(&m.model.outer, &t->result.object);
        t->result.model = &m.model;
    }
    if (t->result.err && p->job)
        crowd_log(c, "steward %u: work %u of round %llu fails: %s", p->index, t->work.kind - PUBLIC_WORK_PUT,
                  (unsigned long long)t->work.round, core_error_name(t->result.err));
    if (p->job) {
        crowd_steward_event(c, p, &(struct steward_event){.kind = STEWARD_WORK_DONE, .result = &t->result});
    } else {
        guest_work_done(p->guest, &t->result, c->now_ms, &c->out);
        crowd_perform(c, p);
    }
}

void crowd_task_due(struct crowd *c, struct crowd_peer *p, uint32_t number)
{
    struct crowd_task **at = &p->tasks;
    while (*at && (*at)->number != number) at = &(*at)->next;
    struct crowd_task *t = *at;
    if (!t) return;
    if (!p->is_up) {
        schedule_task(c, p, t, 60000);  // the guest sleeps
        return;
    }
    if (t->source && t->source != p && !crowd_is_linked(p, t->source)) end_task(t, CORE_ERR_UNREACHABLE, 0);
    if (t->source && !t->is_done) store_object(c, p, &t->arrives, t->arrives_kind, t->work.round);
    t->source = NULL;
    if (!t->is_done) {
        schedule_task(c, p, t, advance_task(c, p, t));
        return;
    }
    *at = t->next;
    deliver_result(c, p, t);
    free(t);
}

void crowd_tasks_cancel(struct crowd_peer *p)
{
    for (struct crowd_task *t; (t = p->tasks);) {
        p->tasks = t->next;
        free(t);
    }
}
