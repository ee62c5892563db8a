// Stewards and honest guests of a simulated public run: the product's machines, their lives and their faults.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/sim/peers/crowd_world.h"
#include "core/check.h"
#include "runs/peer.h"

enum {
    NOTICED_MS = 10000,  // until gossip calls a steward dead
    HEAD_MS = 30000,     // a real steward announces its head more often, which only costs time here
    VOTE_MS = 120000,    // until the council adopts the run
    BASE_EVERY = 24,
    TURNOVER_MS = 10 * 3600 * 1000,  // in which as many guests are replaced as there are
    SLEEPS_ONE_IN = 50,
    RESTARTS_ONE_IN = 100,
};
static const uint64_t unix_ms_at_start = UINT64_C(1800000000000);

// ---- stewards ----

static enum gossip_state steward_state(void *context, const struct core_id *id)
{
    const struct crowd_peer *self = context, *p = crowd_peer_find(self->crowd, id);
    return p && (p->is_up || self->crowd->now_ms < p->down_ms + NOTICED_MS) ? GOSSIP_ALIVE : GOSSIP_DEAD;
}

static void steward_place(void *context, uint64_t *site, int32_t at[TREE_AXES])
{
    (void)context;
    *site = 0;
    memset(at, 0, TREE_AXES * sizeof *at);
}

static bool steward_decision(void *context, const struct core_hash *run, uint64_t height, struct slice *value,
                             struct slice *certificate)
{
    const struct crowd_peer *p = context;
    return disk_decision(p->disk, run, height, value, certificate);
}

static void tell_members_changed(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    for (uint32_t i = 0; i < CROWD_SEATS; i++) {
        if (!c->peers[i]->job) continue;
        job_members_changed(c->peers[i]->job, c->now_ms, &c->out);
        crowd_perform(c, c->peers[i]);
    }
}

static void restore_journal(struct crowd *c, struct crowd_peer *p)
{
    for (uint32_t i = 0; i < p->disk->record_count; i++) {
        const struct record *r = &p->disk->records[i];
        if (disk_based(p->disk, i)) continue;
        const struct slice payload = {r->payload.data + CORE_HASH_SIZE, r->payload.size - CORE_HASH_SIZE};
        const enum core_err err = job_restore(p->job, r->kind, payload, c->now_ms);
        if (err) crowd_fail(c, "steward %u refuses record %u of its journal: %s", p->index, i, core_error_name(err));
    }
}

void crowd_steward_start(struct crowd *c, struct crowd_peer *p)
{
    if (p->job || p->has_left) return;
    const enum chain_origin first_origin = p->index ? CHAIN_HEARD : CHAIN_MADE;
    const enum chain_origin origin = p->disk ? CHAIN_RESTORED : first_origin;
    if (!p->disk) p->disk = calloc(1, sizeof *p->disk);
    check(p->disk);
    p->crowd = c;
    c->disturbed_ms = c->now_ms;
    p->options = (struct job_options){
        .key = &p->key,
        .line = &c->line,
        .dialable = true,
        .resend_ms = 2000,
        .head_ms = HEAD_MS,
        .bytes_per_ms = 10000,
        .unix_ms = unix_ms_at_start + crowd_chance(c, 2000),
        .seed = rng_u64(&c->rng),
        .state_of = steward_state,
        .place_of = steward_place,
        .stored_decision = steward_decision,
        .base_every = BASE_EVERY,
        .context = p,
        .counts = &c->counts,
    };
    const struct slice description = {c->description, c->description_size};
    check(!job_open(&p->job, &public_kind, &p->options, &c->run, description, c->now_ms));
    restore_journal(c, p);
    crowd_log(c, "steward %u starts at height %llu", p->index, (unsigned long long)chain_height(p->job->chain));
    crowd_set_up(c, p, true);
    job_start(p->job, origin, c->now_ms, &c->out);
    crowd_perform(c, p);
    crowd_call(c, crowd_council_tell, p, (c->is_approved ? 1000 : VOTE_MS) + crowd_chance(c, 2000));
    crowd_call(c, tell_members_changed, NULL, 1000);
}

void crowd_steward_crash(struct crowd *c, struct crowd_peer *p)
{
    if (!p->job) return;
    crowd_log(c, "steward %u crashes", p->index);
    crowd_peer_close(p);
    disk_crash(p->disk, &c->rng);
    p->down_ms = c->disturbed_ms = c->now_ms;
    crowd_set_up(c, p, false);
    crowd_watch_crash(c, p);
    crowd_call(c, tell_members_changed, NULL, NOTICED_MS);
}

void crowd_steward_event(struct crowd *c, struct crowd_peer *p, const struct steward_event *event)
{
    if (!p->job) return;
    job_work_done(p->job, event, c->now_ms, &c->out);
    crowd_perform(c, p);
}

void crowd_steward_cast(struct crowd *c, struct crowd_peer *p, uint32_t topic, struct slice payload)
{
    struct statement statement;
    if (topic == TOPIC_STATEMENT && !statement_decode(payload, &statement))
        job_statement_heard(p->job, &statement, c->now_ms, &c->out);
    if (topic == TOPIC_EVIDENCE) chain_evidence_heard(p->job->chain, payload, &c->out);
    crowd_perform(c, p);
}

void crowd_council_tell(struct crowd *c, struct crowd_peer *p)
{
    c->is_approved = true;
    crowd_steward_event(c, p, &(struct steward_event){.kind = STEWARD_APPROVED});
    if (!p->job) return;
    const struct public_manifest *head = steward_status(p->job).head;
    const uint64_t done = head ? head->motion_serial : 0;  // serials count from 1
    if (done < c->motion_count)
        crowd_steward_event(c, p, &(struct steward_event){.kind = STEWARD_MOTION, .motion = c->motions[done]});
    if (crowd_head(c) && done < c->motion_count) crowd_call(c, crowd_council_tell, p, 60000);
}

void crowd_council_adopt(struct crowd *c, struct public_motion motion)
{
    check(c->motion_count < CROWD_MOTIONS_MAX);
    motion.serial = c->motion_count + 1;
    c->motions[c->motion_count++] = motion;
    for (uint32_t i = 0; i < CROWD_SEATS; i++) crowd_call(c, crowd_council_tell, c->peers[i], crowd_chance(c, 5000));
}

static int by_guest(const void *a, const void *b)
{
    return id_compare(&((const struct public_vouch *)a)->guest, &((const struct public_vouch *)b)->guest);
}

void crowd_council_vouch(struct crowd *c)
{
    struct public_motion motion = {.kind = PUBLIC_SET_VOUCHES};
    struct public_vouches *v = &motion.vouches;
    uint32_t conspirators = 2 * c->options.scenario->pairs;
    for (uint32_t i = CROWD_SEATS; i < c->peer_count && v->count < PUBLIC_VOUCHED_MAX; i++) {
        struct crowd_peer *p = c->peers[i];
        if (p->role == CROWD_CHEAT && !conspirators) continue;
        if (p->role == CROWD_CHEAT) p->pair = (--conspirators / 2) + 1;
        if (p->pair) p->block = c->blocks++;
        v->items[v->count++] = (struct public_vouch){p->key.id, i};
    }
    qsort(v->items, v->count, sizeof *v->items, by_guest);
    crowd_council_adopt(c, motion);
}

// Is the message one that the daemon gives to the run as an event?
static bool is_for_driver(const struct crowd_peer *from, const struct message *m)
{
    return from->role != CROWD_STEWARD || m->type == MESSAGE_STEWARD_NOTE;
}

static enum core_err steward_message(struct crowd *c, struct crowd_peer *p, struct crowd_peer *from,
                                     const struct message *m)
{
    enum core_err err = CORE_ERR_OK;
    if (!is_for_driver(from, m)) {
        err = job_message(p->job, &from->key.id, m, c->now_ms, &c->out);
        crowd_perform(c, p);
        return err;
    }
    uint32_t block = from->block;
    if (p->is_liar && from->role != CROWD_STEWARD && !crowd_liar_hears(c, from, m, &block)) return CORE_ERR_OK;
    if (!p->is_liar && from->role == CROWD_GUEST) crowd_watch_arrival(c, p, from, m);
    struct steward_event event = {.kind = STEWARD_MESSAGE, .from = from->key.id, .message = m, .refusal = &err};
    struct writer w = writer_over(event.block.bytes, sizeof event.block.bytes);
    write_u32(&w, block);
    crowd_steward_event(c, p, &event);
    return err;
}

// ---- guests ----

static void open_guest(struct crowd *c, struct crowd_peer *p)
{
    char name[PUBLIC_NAME_SIZE];
    snprintf(name, sizeof name, "guest-%u", p->index);
    const struct guest_options options = {.key = &p->key,
                                          .name = name,
                                          .mesh = c->spec.mesh,
                                          .stewards = crowd_head(c) ? crowd_head(c)->stewards : c->spec.stewards,
                                          .secret = crowd_hash("secret", NULL, rng_u64(&c->rng), 0),
                                          .stored = p->stored};
    check(!guest_open(&p->guest, &options));
    crowd_set_up(c, p, true);
    guest_set_resting(p->guest, p->is_resting, c->now_ms, &c->out);
    crowd_perform(c, p);
}

void crowd_guest_join(struct crowd *c)
{
    struct crowd_peer *p = crowd_peer_add(c, CROWD_GUEST, c->blocks++);
    p->train_ms = 300000 + crowd_chance(c, 150000);
    open_guest(c, p);
}

void crowd_guest_restart(struct crowd *c, struct crowd_peer *p)
{
    if (!p->is_up) return;
    crowd_peer_close(p);
    crowd_set_up(c, p, false);
    open_guest(c, p);
}

static void wake_guest(struct crowd *c, struct crowd_peer *p)
{
    if (p->is_up || p->has_left) return;
    crowd_set_up(c, p, true);
    crowd_perform(c, p);
}

static void put_to_sleep(struct crowd *c, struct crowd_peer *p)
{
    if (!p->is_up) return;
    crowd_set_up(c, p, false);
    crowd_call(c, wake_guest, p, CROWD_ROUND_MS + crowd_chance(c, 5 * CROWD_ROUND_MS));
}

void crowd_peer_sealed(struct crowd *c, struct crowd_peer *p)
{
    const struct crowd_scenario *s = c->options.scenario;
    if (s->sealed) s->sealed(c, p);
    if (!s->has_faults) return;
    if (!crowd_chance(c, SLEEPS_ONE_IN)) crowd_call(c, put_to_sleep, p, crowd_chance(c, 5000));
    if (!crowd_chance(c, RESTARTS_ONE_IN)) crowd_call(c, crowd_guest_restart, p, crowd_chance(c, CROWD_ROUND_MS));
}

// ---- all peers ----

void crowd_peer_close(struct crowd_peer *p)
{
    crowd_tasks_cancel(p);
    job_close(p->job);
    guest_close(p->guest);
    p->job = NULL;
    p->guest = NULL;
}

void crowd_peer_leave(struct crowd *c, struct crowd_peer *p)
{
    crowd_steward_crash(c, p);
    crowd_peer_close(p);
    crowd_set_up(c, p, false);
    p->has_left = true;
}

void crowd_peer_linked(struct crowd *c, struct crowd_peer *p, struct crowd_peer *other, bool is_up)
{
    if (p->role == CROWD_CHEAT && is_up) crowd_cheat_linked(c, p, other);
    if (p->guest) guest_link_changed(p->guest, &other->key.id, is_up, c->now_ms, &c->out);
    if (p->job && other->role == CROWD_STEWARD && is_up) job_link_up(p->job, &other->key.id, &c->out);
    if (p->guest || p->job) crowd_perform(c, p);
    if (other->role != CROWD_STEWARD && !is_up)
        crowd_steward_event(c, p, &(struct steward_event){.kind = STEWARD_GUEST_GONE, .from = other->key.id});
}

void crowd_peer_message(struct crowd *c, struct crowd_peer *p, struct crowd_peer *from, const struct message *m)
{
    enum core_err err;
    if (p->job) {
        err = steward_message(c, p, from, m);
    } else {
        err = guest_message(p->guest, &from->key.id, m, c->now_ms, &c->out);
        crowd_perform(c, p);
    }
    if (err && from->role != CROWD_CHEAT && !from->is_liar && !p->is_liar)
        crowd_fail(c, "peer %u counts a %s against the honest peer %u: %s", p->index, message_info(m->type)->name,
                   from->index, core_error_name(err));
}

void crowd_peer_persist(struct crowd *c, struct crowd_peer *p, const struct effect *e)
{
    if (p->role == CROWD_GUEST) {
        uint8_t *copy = realloc((void *)(uintptr_t)p->stored.data, e->payload.size + 1);
        check(copy);
        if (e->payload.size) memcpy(copy, e->payload.data, e->payload.size);
        p->stored = (struct slice){copy, e->payload.size};
        return;
    }
    check(disk_append(p->disk, e->kind_of, e->payload, peer_persist_lazy(e->kind_of)));
    struct reader r = reader_over(e->payload.data + CORE_HASH_SIZE, e->payload.size - CORE_HASH_SIZE);
    const uint64_t height = read_u64(&r);
    if (e->kind_of == RUN_PERSIST_BASE) chain_stored(p->job->chain, height);
    if (e->kind_of == RUN_PERSIST_DECISION) crowd_watch_decision(c, p, height, read_slice(&r, LEDGER_VALUE_LIMIT));
}

// ---- faults ----

static void replace_guest(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    struct crowd_peer *p;
    do p = c->peers[crowd_chance(c, c->peer_count)];
    while (p->role != CROWD_GUEST || p->has_left);
    crowd_peer_leave(c, p);
    crowd_guest_join(c);
    crowd_call(c, replace_guest, NULL, crowd_chance(c, 2 * TURNOVER_MS / c->options.guests));
}

static void break_link(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    struct crowd_peer *steward = c->peers[crowd_chance(c, CROWD_SEATS)];
    crowd_unlink(c, steward, c->peers[crowd_chance(c, crowd_chance(c, 8) ? c->peer_count : CROWD_SEATS)]);
    crowd_call(c, break_link, NULL, crowd_chance(c, 60000));
}

static void crash_steward(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    struct crowd_peer *p = c->peers[crowd_chance(c, CROWD_SEATS)];
    if (p->job) crowd_call(c, crowd_steward_start, p, 1000 + crowd_chance(c, 120000));
    crowd_steward_crash(c, p);
}

// Most of a round is a wait for the seals, so half of the crashes aim at the seconds after a decision.
void crowd_faults_decided(struct crowd *c)
{
    if (c->options.scenario->has_faults && !crowd_chance(c, 16))
        crowd_call(c, crash_steward, NULL, crowd_chance(c, crowd_chance(c, 2) ? 3000 : CROWD_ROUND_MS));
}

void crowd_faults_start(struct crowd *c)
{
    if (c->options.scenario->has_turnover && c->options.guests) crowd_call(c, replace_guest, NULL, CROWD_ROUND_MS);
    if (c->options.scenario->has_faults) crowd_call(c, break_link, NULL, 60000);
}
