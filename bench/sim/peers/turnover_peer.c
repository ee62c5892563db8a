// One peer among ephemeral members: its life, the effects that it performs, its jobs and its links.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/council/council.h"
#include "runs/task/task_job.h"
#include "bench/sim/peers/turnover_world.h"

static const struct job_kind *const kinds[] = {&task_kind, &council_kind};

// ---- effects ----

static void check_decision(struct turnover_peer *n, struct slice record)
{
    struct turnover *w = n->world;
    const struct core_hash place = hash_bytes(record.data, CORE_HASH_SIZE + 8);
    struct reader r = reader_over(record.data + CORE_HASH_SIZE + 8, record.size - CORE_HASH_SIZE - 8);
    const struct slice value = read_slice(&r, LEDGER_VALUE_LIMIT);
    const struct core_hash hash = hash_bytes(value.data, value.size);
    uint64_t key;
    uint32_t mark;
    memcpy(&key, place.bytes, sizeof key);
    memcpy(&mark, hash.bytes, sizeof mark);
    mark >>= 1;
    const uint32_t *known = key_map_find(&w->decided, key);
    if (known && *known != mark) turnover_fail(w, "agreement: peer %u has decided another value", n->index);
    if (known) return;
    const bool put = key_map_put(&w->decided, key, mark);
    check(put);
    w->report->decisions++;
}

static void work_asked(struct turnover_peer *n, const struct effect *e)
{
    const struct task_work *asked = (const void *)e->payload.data;
    if (e->kind_of != TASK_WORK_LEND && e->kind_of != TASK_WORK_PART) return;
    struct turnover_work *work = malloc(sizeof *work);
    check(work);
    *work = (struct turnover_work){asked->run, e->kind_of, asked->part};
    sim_push(&n->world->sim, (struct sim_event){.kind = TURNOVER_WORK, .node = n->index, .data = work},
             1000 + sim_chance(&n->world->sim, e->kind_of == TASK_WORK_PART ? 4000000 : 1000));
}

static void send(struct turnover_peer *n, const struct effect *e)
{
    struct turnover *w = n->world;
    const uint32_t to = sim_find(&w->sim, &e->to);
    if (e->kind == EFFECT_SEND && e->message.type == MESSAGE_RUN_VOTE && n->index >= TURNOVER_LASTING)
        turnover_fail(w, "votes: the ephemeral peer %u votes", n->index);
    if (to == SIM_NOBODY || to == n->index) return;
    if (e->kind == EFFECT_HANGUP) sim_hangup(&w->sim, n->index, to);
    if (e->kind == EFFECT_DIAL) sim_dial(&w->sim, n->index, to, true);
    if (e->kind == EFFECT_SEND) sim_send(&w->sim, n->index, to, &e->message);
}

void turnover_perform(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    if (w->out.dropped) turnover_fail(w, "the outbox of peer %u is full", n->index);
    for (const struct effect *e = w->out.effects; e < w->out.effects + w->out.count; e++) {
        if (e->kind == EFFECT_PERSIST && e->kind_of == RUN_PERSIST_DECISION) check_decision(n, e->payload);
        if (e->kind == EFFECT_WORK) work_asked(n, e);
        if (e->kind == EFFECT_SEND || e->kind == EFFECT_DIAL || e->kind == EFFECT_HANGUP) send(n, e);
    }
    outbox_reset(&w->out);
    const uint64_t next_ms = peer_next_ms(n->peer), soon_ms = turnover_ms(w) + 1;
    if (next_ms < UINT64_MAX) sim_tick_at(&w->sim, n->index, 1000 * (next_ms > soon_ms ? next_ms : soon_ms));
}

// ---- jobs ----

static void reply(struct turnover_peer *n, const struct core_hash *run, const struct task_reply *what)
{
    peer_work_done(n->peer, run, what, turnover_ms(n->world), &n->world->out);
    turnover_perform(n);
}

void turnover_work_done(struct turnover_peer *n, const struct turnover_work *work)
{
    if (work->kind == TASK_WORK_LEND)
        reply(n, &work->root, &(struct task_reply){.what = TASK_LENDS, .slots = 1});
    else
        reply(n, &work->root, &(struct task_reply){.what = TASK_ENDED, .part = work->part, .outcome = TASK_PART_DONE});
}

void turnover_task_make(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    uint8_t bytes[DESCRIPTION_LIMIT];
    struct writer d = writer_over(bytes, sizeof bytes);
    struct task_spec spec = {.created_ms = peer_job_time(n->peer, &task_kind, turnover_ms(w)),
                             .parts = TURNOVER_PARTS,
                             .program = {(const uint8_t *)"true", sizeof "true"},
                             .seconds = 60};
    spec.member_count = peer_deciders(n->peer, spec.members, TASK_DECIDERS_MAX);
    task_spec_encode(&d, &spec, &n->key, &n->task);
    const enum core_err err = peer_run_start(n->peer, (struct slice){bytes, d.size}, turnover_ms(w), &w->out);
    if (err) turnover_fail(w, "refused: the task of peer %u: %s", n->index, core_error_text(err));
    n->counted = false;
    w->report->tasks++;
    turnover_perform(n);
}

// Nobody votes, so the proposal closes when its time is over.
void turnover_propose(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    const uint64_t now_ms = turnover_ms(w);
    const struct council_spec spec = {
        .turn = 1, .model = LEDGER_TRUSTED, .founder_count = 1, .founders = {w->peers[0].key.id}};
    uint8_t bytes[DESCRIPTION_LIMIT];
    struct writer d = writer_over(bytes, sizeof bytes);
    struct core_hash said;
    council_describe(&d, &spec, &w->council);
    enum core_err err = peer_run_join(n->peer, (struct slice){bytes, d.size}, now_ms, &w->out);
    if (!err) err = peer_cast(n->peer, TOPIC_JOB, (struct slice){bytes, d.size}, now_ms, &w->out);
    check(!err || err == CORE_ERR_EXISTS);
    d = writer_over(bytes, sizeof bytes);
    council_proposal_write(
        &d, &(struct council_proposal){
                .act = COUNCIL_END, .lasts_ms = COUNCIL_LASTS_MIN_MS, .made_ms = now_ms, .object = w->council});
    err = peer_say(n->peer, &w->council, 0, COUNCIL_PROPOSES, (struct slice){bytes, d.size}, now_ms, &w->out, &said);
    if (err) turnover_fail(w, "council: peer %u can't propose: %s", n->index, core_error_text(err));
    w->report->proposals++;
    turnover_perform(n);
}

void turnover_jobs_second(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    struct tombstone spare[64];
    const struct job *j;
    for (uint32_t i = 0; (j = peer_job_at(n->peer, i, &task_kind)); i++) {
        struct turnover_peer *maker = &w->peers[sim_find(&w->sim, &j->origin.maker)];
        struct task_status status;
        if (!hash_equal(&maker->task, &j->run)) continue;
        task_status(j, &status);
        maker->counted |= status.complete && n->index < TURNOVER_LASTING;
        if (maker == n && status.complete && !status.taken) reply(n, &j->run, &(struct task_reply){.what = TASK_TAKEN});
    }
    const uint32_t count = peer_jobs_spare(n->peer, turnover_ms(w), spare, sizeof spare / sizeof *spare);
    for (uint32_t i = 0; i < count; i++) peer_forget(n->peer, &spare[i]);
}

// ---- start and end ----

void turnover_boot(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    const enum turnover_break broken = w->options->broken;
    char name[16];
    const struct slice named = {(const uint8_t *)name, (size_t)snprintf(name, sizeof name, "p%u", n->index)};
    const struct peer_options options = {
        .gossip = {.key = n->key,
                   .seed = rng_u64(&w->sim.rng),
                   .name = named,
                   .addresses = named,
                   .host = hash_bytes(named.data, named.size),
                   .ephemeral = n->index >= TURNOVER_LASTING && broken != TURNOVER_UNMARKED,
                   .ephemeral_ms = broken == TURNOVER_NEVER_FORGETS ? UINT32_MAX : 0,
                   .pool = w->pool,
                   .cast_count = 4096,
                   .cast_bytes = 1 << 22},
        .kinds = kinds,
        .kind_count = sizeof kinds / sizeof(void *),
        .jobs_max = TURNOVER_JOBS_MAX};
    const enum core_err err = peer_open(&n->peer, &options, turnover_ms(w));
    check(!err);
    w->sim.peers[n->index].up = true;
    w->sim.peers[n->index].life = 1;
    n->began_ms = turnover_ms(w);
    turnover_store_open(n);
    peer_start(n->peer, turnover_ms(w), &w->out);
    turnover_perform(n);
    const uint32_t seeds = n->index < TURNOVER_LASTING ? n->index : TURNOVER_LASTING;
    if (seeds) sim_dial(&w->sim, n->index, sim_chance(&w->sim, seeds), true);
}

void turnover_stop(struct turnover_peer *n)
{
    struct turnover *w = n->world;
    w->sim.peers[n->index].up = false;
    peer_close(n->peer);
    keep_close(n->keep);
    n->peer = NULL;
    n->keep = NULL;
    n->gone_ms = turnover_ms(w);
    for (uint32_t other = 0; other < w->arrived; other++) sim_tell_down(&w->sim, n->index, other);
    sim_links_free(&w->sim, n->index);
}

// ---- links (bench/sim/world.h) ----

static uint64_t way_us(void *context, uint32_t from, uint32_t to, const struct wire *wire)
{
    (void)from, (void)to, (void)wire;
    return 200 + sim_chance(&((struct turnover *)context)->sim, 2000);
}

static uint64_t dial_us(void *context, uint32_t from, uint32_t to, bool right_address)
{
    (void)right_address;
    return 2 * way_us(context, from, to, NULL);
}

// Some machines are switched off, and close no connection.
static uint64_t close_us(void *context, uint32_t from, uint32_t to)
{
    return from % 4 ? 5000 + way_us(context, from, to, NULL) : SIM_NEVER;
}

static bool reaches(void *context, uint32_t from, uint32_t to)
{
    (void)from;
    return ((const struct turnover *)context)->peers[to].peer != NULL;
}

static bool wanted(void *context, uint32_t at, uint32_t other)
{
    const struct turnover *w = context;
    struct gossip_member m;
    return gossip_member_find(peer_gossip(w->peers[at].peer), &w->peers[other].key.id, &m) && m.neighbor;
}

static void message(void *context, uint32_t at, uint32_t from, const struct wire *wire)
{
    struct turnover *w = context;
    const enum core_err err =
        peer_message(w->peers[at].peer, &w->peers[from].key.id, &wire->message, turnover_ms(w), &w->out);
    if (err)
        turnover_fail(w, "peer %u refused %s: %s", at, message_info(wire->message.type)->name, core_error_text(err));
    turnover_perform(&w->peers[at]);
}

static void tell(struct turnover *w, uint32_t at, uint32_t other,
                 void (*event)(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out))
{
    event(w->peers[at].peer, &w->peers[other].key.id, turnover_ms(w), &w->out);
    turnover_perform(&w->peers[at]);
}

// clang-format off
static void linked(void *context, uint32_t at, uint32_t other) { tell(context, at, other, peer_link_up); }
static void unlinked(void *context, uint32_t at, uint32_t other) { tell(context, at, other, peer_link_down); }
static void unreached(void *context, uint32_t at, uint32_t other) { tell(context, at, other, peer_dial_failed); }
// clang-format on

const struct sim_rules turnover_rules = {.way_us = way_us,
                                         .dial_us = dial_us,
                                         .reaches = reaches,
                                         .close_us = close_us,
                                         .message = message,
                                         .linked = linked,
                                         .unlinked = unlinked,
                                         .unreached = unreached,
                                         .wanted = wanted};
