// The world of a simulated public run: its time, peers, objects and links, and the loop over its events.
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/sim/peers/crowd_world.h"
#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/peer.h"

enum {
    STALL_MS = 6 * 3600 * 1000,
    LOST_ONE_IN = 500,
    DELAYED_ONE_IN = 200,
    SIGNATURES = 1 << 16,  // all stewards check each seal
};

void crowd_fail(struct crowd *c, const char *format, ...)
{
    if (c->report->failed) return;
    c->report->failed = true;
    va_list args;
    va_start(args, format);
    vsnprintf(c->report->what, sizeof c->report->what, format, args);
    va_end(args);
}

void crowd_log(const struct crowd *c, const char *format, ...)
{
    if (!c->options.is_verbose) return;
    va_list args;
    va_start(args, format);
    fprintf(stderr, "%9.1f s  ", (double)c->now_ms / 1000);
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
    va_end(args);
}

uint32_t crowd_chance(struct crowd *c, uint32_t below)
{
    return (uint32_t)rng_below(&c->rng, below);
}

struct core_hash crowd_hash(const char *domain, const struct core_hash *of, uint64_t a, uint64_t b)
{
    uint8_t bytes[128];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_bytes(&w, domain, strlen(domain) + 1);
    if (of) write_hash(&w, of);
    write_u64(&w, a);
    write_u64(&w, b);
    check(!w.overflowed);
    return hash_bytes(bytes, w.size);
}

void *crowd_grow(void *array, size_t count, size_t size)
{
    if (count & (count - 1)) return array;
    void *larger = realloc(array, (count ? 2 * count : 1) * size);
    check(larger);
    return larger;
}

void crowd_call(struct crowd *c, crowd_action *call, const struct crowd_peer *p, uint64_t in_ms)
{
    const struct crowd_event e = {.kind = CROWD_CALL, .peer = p ? p->index : CROWD_NOBODY, .call = call};
    timeline_add(&c->timeline, c->now_ms + in_ms, &e);
}

// ---- peers and objects by their names ----

typedef const uint8_t *name_getter(const struct crowd *c, uint32_t index);

static const uint8_t *peer_name(const struct crowd *c, uint32_t index)
{
    return c->peers[index]->key.id.bytes;
}

static const uint8_t *object_name(const struct crowd *c, uint32_t index)
{
    return c->objects[index]->root.bytes;
}

// The place that has this name, or the free one where it belongs.
static uint32_t *table_place(const struct crowd *c, const struct crowd_table *t, name_getter *get, const uint8_t *name)
{
    uint32_t at = name[0] | (uint32_t)name[1] << 8 | (uint32_t)name[2] << 16;
    for (; t->places[at & t->mask]; at++)
        if (memcmp(get(c, t->places[at & t->mask] - 1), name, CORE_HASH_SIZE) == 0) break;
    return &t->places[at & t->mask];
}

// Enters the last of `count` names.
static void table_add(const struct crowd *c, struct crowd_table *t, name_getter *get, uint32_t count)
{
    uint32_t from = count - 1;
    if (2 * count > t->mask) {
        free(t->places);
        t->mask = 4 * t->mask + 3;
        t->places = calloc(t->mask + 1, sizeof *t->places);
        check(t->places);
        from = 0;
    }
    for (uint32_t i = from; i < count; i++) *table_place(c, t, get, get(c, i)) = i + 1;
}

struct crowd_peer *crowd_peer_add(struct crowd *c, enum crowd_role role, uint32_t block)
{
    struct crowd_peer *p = calloc(1, sizeof *p);
    check(p);
    p->index = c->peer_count;
    p->role = role;
    p->block = block;
    p->first_round = c->watch.round;
    p->key = sign_key_from_seed(crowd_hash("key", NULL, c->options.seed, p->index).bytes);
    c->peers = crowd_grow(c->peers, c->peer_count, sizeof(struct crowd_peer *));
    c->peers[c->peer_count++] = p;
    table_add(c, &c->peer_table, peer_name, c->peer_count);
    return p;
}

struct crowd_peer *crowd_peer_find(const struct crowd *c, const struct core_id *id)
{
    const uint32_t place = *table_place(c, &c->peer_table, peer_name, id->bytes);
    return place ? c->peers[place - 1] : NULL;
}

struct crowd_object *crowd_object_find(const struct crowd *c, const struct core_hash *root)
{
    const uint32_t place = c->object_count ? *table_place(c, &c->object_table, object_name, root->bytes) : 0;
    return place ? c->objects[place - 1] : NULL;
}

struct crowd_object *crowd_object_add(struct crowd *c, const struct core_hash *root, enum crowd_object_kind kind,
                                      uint64_t round)
{
    struct crowd_object *o = crowd_object_find(c, root);
    if (!o) {
        o = malloc(sizeof *o);
        check(o);
        *o = (struct crowd_object){.root = *root, .kind = kind, .is_kept = kind == CROWD_STEP};
        c->objects = crowd_grow(c->objects, c->object_count, sizeof(struct crowd_object *));
        c->objects[c->object_count++] = o;
        table_add(c, &c->object_table, object_name, c->object_count);
    }
    if (round > o->round) o->round = round;
    return o;
}

// ---- links ----

// One of the two is a steward.
static struct crowd_link *link_between(struct crowd_peer *a, struct crowd_peer *b)
{
    return a->index > b->index ? &a->links[b->index] : &b->links[a->index];
}

bool crowd_is_linked(const struct crowd_peer *a, const struct crowd_peer *b)
{
    const struct crowd_peer *low = a->index < b->index ? a : b, *high = low == a ? b : a;
    return low->role == CROWD_STEWARD && high->links[low->index].connection;
}

static void dial_later(struct crowd *c, const struct crowd_peer *a, const struct crowd_peer *b)
{
    const struct crowd_event e = {.kind = CROWD_DIAL, .peer = a->index, .other = b->index};
    if (a != b && a->is_up && b->is_up) timeline_add(&c->timeline, c->now_ms + 100 + crowd_chance(c, 10000), &e);
}

void crowd_link(struct crowd *c, struct crowd_peer *a, struct crowd_peer *b)
{
    if (!a->is_up || !b->is_up || crowd_is_linked(a, b)) return;
    *link_between(a, b) = (struct crowd_link){.connection = ++c->connections};
    crowd_peer_linked(c, a, b, true);
    crowd_peer_linked(c, b, a, true);
}

void crowd_unlink(struct crowd *c, struct crowd_peer *a, struct crowd_peer *b)
{
    if (!crowd_is_linked(a, b)) return;
    link_between(a, b)->connection = 0;
    crowd_peer_linked(c, a, b, false);
    crowd_peer_linked(c, b, a, false);
    dial_later(c, a, b);
}

void crowd_set_up(struct crowd *c, struct crowd_peer *p, bool is_up)
{
    p->is_up = is_up;
    p->is_measured = false;
    p->tick_ms = 0;
    const uint32_t others = p->role == CROWD_STEWARD ? c->peer_count : CROWD_SEATS;
    for (uint32_t i = 0; i < others; i++) {
        if (is_up)
            dial_later(c, p, c->peers[i]);
        else
            crowd_unlink(c, p, c->peers[i]);
    }
}

void crowd_send(struct crowd *c, struct crowd_peer *from, struct crowd_peer *to, const struct message *m)
{
    // Cheats learn all from the lying stewards, so messages to them needn't travel.
    if (to->role == CROWD_CHEAT || !crowd_is_linked(from, to)) return;
    const bool has_faults = c->options.scenario->has_faults;
    const uint32_t luck = rng_u32(&c->rng);
    if (has_faults && luck % LOST_ONE_IN == 0) return;
    struct crowd_link *link = link_between(from, to);
    uint64_t *last_ms = &link->last_ms[from->index < to->index], at_ms = c->now_ms + 10 + luck / LOST_ONE_IN % 150;
    if (has_faults && luck % DELAYED_ONE_IN == 1) at_ms += crowd_chance(c, 5000);
    if (at_ms > *last_ms) *last_ms = at_ms;
    struct message sent = *m;
    const bool is_hostile = from->is_liar || from->role == CROWD_CHEAT;
    const void *falsified = is_hostile && c->options.falsify ? c->options.falsify(&sent) : NULL;
    const struct crowd_event e = {.kind = CROWD_MESSAGE,
                                  .peer = to->index,
                                  .other = from->index,
                                  .number = link->connection,
                                  .wire = wire_make(&sent)};
    free((void *)(uintptr_t)falsified);
    from->round_bytes += e.wire->size;
    from->sent_bytes += e.wire->size;
    to->round_bytes += e.wire->size;
    timeline_add(&c->timeline, *last_ms, &e);
}

// ---- effects ----

static void cast_to_stewards(struct crowd *c, const struct crowd_peer *from, const struct effect *effect)
{
    const struct message m = {.type = MESSAGE_PING, .bulk = effect->payload};
    for (uint32_t i = 0; i < CROWD_SEATS; i++) {
        if (i == from->index) continue;
        const struct crowd_event e = {.kind = CROWD_CAST, .peer = i, .number = effect->kind_of, .wire = wire_make(&m)};
        timeline_add(&c->timeline, c->now_ms + 20 + crowd_chance(c, 300), &e);
    }
}

static void send_effect(struct crowd *c, struct crowd_peer *p, const struct effect *e)
{
    struct crowd_peer *to = crowd_peer_find(c, &e->to);
    if (!to) return;
    if (p->role == CROWD_GUEST) crowd_watch_sent(c, p, &e->message);
    if (p->is_liar)
        crowd_liar_send(c, p, to, &e->message);
    else
        crowd_send(c, p, to, &e->message);
}

void crowd_perform(struct crowd *c, struct crowd_peer *p)
{
    // Nothing in this loop calls a machine, so one outbox serves all peers.
    for (size_t i = 0; i < c->out.count; i++) {
        const struct effect *e = &c->out.effects[i];
        if (e->kind == EFFECT_SEND) send_effect(c, p, e);
        if (e->kind == EFFECT_CAST) cast_to_stewards(c, p, e);
        if (e->kind == EFFECT_PERSIST) crowd_peer_persist(c, p, e);
        if (e->kind == EFFECT_WORK) crowd_work(c, p, e->payload);
    }
    if (c->out.dropped) crowd_fail(c, "the effects of peer %u don't fit a peer's outbox", p->index);
    outbox_reset(&c->out);
    if (!p->is_up) return;
    uint64_t next_ms = p->job ? job_next_ms(p->job) : guest_next_ms(p->guest);
    if (next_ms <= c->now_ms) next_ms = c->now_ms + 1;
    if (next_ms == UINT64_MAX || (p->tick_ms && p->tick_ms <= next_ms)) return;
    p->tick_ms = next_ms;
    timeline_add(&c->timeline, next_ms, &(struct crowd_event){.kind = CROWD_TICK, .peer = p->index});
}

// ---- the run ----

static void tick_peer(struct crowd *c, struct crowd_peer *p)
{
    if (p->tick_ms != c->now_ms) return;
    p->tick_ms = 0;
    if (p->job)
        job_tick(p->job, c->now_ms, &c->out);
    else
        guest_tick(p->guest, c->now_ms, &c->out);
    crowd_perform(c, p);
}

static void handle_event(struct crowd *c, const struct crowd_event *e)
{
    struct crowd_peer *p = e->peer == CROWD_NOBODY ? NULL : c->peers[e->peer], *other = c->peers[e->other];
    if (e->kind == CROWD_CALL) {
        e->call(c, p);
        return;
    }
    check(p);
    if (e->kind == CROWD_MESSAGE && link_between(p, other)->connection == e->number)
        crowd_peer_message(c, p, other, &e->wire->message);
    if (e->kind == CROWD_CAST && p->job) crowd_steward_cast(c, p, e->number, e->wire->message.bulk);
    if (e->kind == CROWD_TICK) tick_peer(c, p);
    if (e->kind == CROWD_DIAL) crowd_link(c, p, other);
    if (e->kind == CROWD_TASK) crowd_task_due(c, p, e->number);
}

static void release_event(const struct crowd_event *e)
{
    if (e->kind == CROWD_MESSAGE || e->kind == CROWD_CAST) wire_release(e->wire);
}

static void describe_shards(struct crowd *c)
{
    enum { UNIT_BYTES = 4 * 16 * 1024 * 50 };  // 50 steps of the preset 135m
    struct data_shards *shards = spec_shards(&c->spec.training);
    shards->bytes = UINT64_C(2000000000000);
    shards->count = (uint32_t)(shards->bytes / DATA_SHARD_BYTES);
    data_shards_plan(shards, (uint64_t)public_vouched_units(c->options.guests) * UNIT_BYTES);
}

static void describe_run(struct crowd *c)
{
    struct run_spec *t = &c->spec.training;
    *spec_model(t) = *config_preset("small");
    t->level = LEVEL_NOW;
    t->created_ms = 1;
    t->seed = c->options.seed;
    t->dataset = crowd_hash("data", NULL, 0, 0);
    t->params = crowd_hash("parameters", NULL, t->seed, 0);
    t->outer = crowd_hash("outer", NULL, t->seed, 0);
    t->hyper = hyper_defaults();
    t->hyper.carry_state = false;
    t->hyper.residual_decay = 0;
    t->elements = CROWD_PARAMETERS;
    t->tensors = 5;
    t->rounds = c->options.rounds;
    t->deadline_ms = CROWD_DEADLINE_MS;
    t->val_windows = RUN_VAL_WINDOWS;
    t->fault_model = LEDGER_BYZANTINE;
    t->member_count = 1;
    t->members[0] = (struct run_member){.id = c->peers[0]->key.id, .weight = 1, .fresh = true};
    c->spec.mesh = crowd_hash("mesh", NULL, t->seed, 0);
    c->spec.stewards.count = CROWD_STEWARDS;
    for (uint32_t i = 0; i < CROWD_STEWARDS; i++) c->spec.stewards.ids[i] = c->peers[i]->key.id;
    public_stewards_sort(&c->spec.stewards);
    c->spec.honest = c->options.scenario->pairs ? 0 : c->options.guests;
    c->spec.rules = c->options.scenario->has_rules_of_2_0 ? PUBLIC_RULES_2_0 : PUBLIC_RULES_2_1;
    if (c->options.scenario->has_shards) describe_shards(c);
    c->spec.copies = c->options.copies;
    public_spec_plan_waits(&c->spec);
    struct writer w = writer_over(c->description, sizeof c->description);
    public_spec_encode(&w, &c->spec, &c->peers[0]->key, &c->run);
    check(!w.overflowed);
    c->description_size = w.size;
}

// Has the run finished on every honest steward?
static bool is_over(const struct crowd *c)
{
    if (!c->watch.height || crowd_head(c)->stage != PUBLIC_FINISHED || c->is_unfinished) return false;
    for (uint32_t i = 0; i < CROWD_SEATS; i++) {
        const struct crowd_peer *p = c->peers[i];
        const bool is_steward = public_steward_index(&crowd_head(c)->stewards, &p->key.id) < CROWD_STEWARDS;
        const bool must_end = is_steward && !p->is_liar && !p->has_left;
        if (must_end && (!p->job || steward_status(p->job).wait != STEWARD_IS_IDLE)) return false;
    }
    return true;
}

static void report_stall(struct crowd *c)
{
    for (uint32_t i = 0; i < CROWD_SEATS; i++) {
        const struct job *job = c->peers[i]->job;
        if (!job) continue;
        const struct steward_status s = steward_status(job);
        crowd_log(c, "steward %u: height %llu, wait %u, %s", i, (unsigned long long)chain_height(job->chain), s.wait,
                  core_error_name(s.err));
    }
    crowd_fail(c, "the run stalls after height %llu", (unsigned long long)c->watch.height);
}

static void close_world(struct crowd *c)
{
    struct crowd_event e;
    while (timeline_take(&c->timeline, &c->now_ms, &e)) release_event(&e);
    timeline_close(&c->timeline);
    for (uint32_t i = 0; i < c->peer_count; i++) {
        struct crowd_peer *p = c->peers[i];
        crowd_peer_close(p);
        if (p->disk) disk_close(p->disk);
        free(p->disk);
        free((void *)(uintptr_t)p->stored.data);
        free(p->copies);
        free(p);
    }
    for (uint32_t i = 0; i < c->object_count; i++) {
        free((void *)(uintptr_t)c->objects[i]->bytes.data);
        free(c->objects[i]);
    }
    crowd_watch_close(&c->watch);
    outbox_close(&c->out);
    free(c->peers);
    free(c->objects);
    free(c->peer_table.places);
    free(c->object_table.places);
    free(c);
}

void crowd_run(const struct crowd_options *options, struct crowd_report *report)
{
    struct crowd *c = calloc(1, sizeof *c);
    check(c && !outbox_open(&c->out, PEER_OUTBOX_EFFECTS, PEER_OUTBOX_BYTES));
    sign_remember(SIGNATURES);
    *report = (struct crowd_report){0};
    c->options = *options;
    c->report = report;
    c->rng = rng_from(options->seed, 0);
    c->timeline.event_size = sizeof(struct crowd_event);
    c->now_ms = 1;
    for (uint32_t i = 0; i < CROWD_SEATS; i++) crowd_peer_add(c, CROWD_STEWARD, c->blocks++);
    describe_run(c);
    crowd_liars_start(c);
    for (uint32_t i = 0; i < CROWD_STEWARDS; i++) crowd_steward_start(c, c->peers[i]);
    for (uint32_t i = 0; i < options->guests; i++) crowd_guest_join(c);
    crowd_cheats_start(c);
    if (c->options.scenario->pairs) crowd_council_vouch(c);
    crowd_faults_start(c);
    struct crowd_event e;
    while (!report->failed && !is_over(c) && timeline_take(&c->timeline, &c->now_ms, &e)) {
        handle_event(c, &e);
        release_event(&e);
        if (c->now_ms > c->watch.decided_ms + STALL_MS) break;
    }
    if (!report->failed && !is_over(c)) report_stall(c);
    if (!report->failed) crowd_watch_end(c);
    if (!report->failed && options->scenario->ended) options->scenario->ended(c);
    close_world(c);
}
