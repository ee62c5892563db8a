// One peer of a long life: its disk, the effects that it performs, and its links.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "bench/sim/peers/life_world.h"

// ---- its disk ----

static struct life_folder **find_folder(struct life_peer *n, const struct core_hash *run)
{
    struct life_folder **link = &n->folders;
    while (*link && !hash_equal(&(*link)->run, run)) link = &(*link)->next;
    return link;
}

static void remove_folder(struct life_folder **link)
{
    struct life_folder *f = *link;
    if (!f) return;
    *link = f->next;
    disk_close(&f->journal);
    free(f);
}

static void persist(struct life_peer *n, const struct core_hash *run, const struct effect *e)
{
    struct life_folder **link = find_folder(n, run);
    if (!*link) *link = calloc(1, sizeof **link);
    check(*link);
    (*link)->run = *run;
    const bool written = disk_append(&(*link)->journal, e->kind_of, e->payload, peer_persist_lazy(e->kind_of));
    check(written);
}

static void read_journal(void *context, const struct core_hash *run, uint64_t from,
                         bool (*record)(void *to, uint32_t kind, struct slice payload), void *to)
{
    const struct life_folder *f = *find_folder(context, run);
    for (uint32_t i = 0; f && i < f->journal.record_count; i++) {
        const struct record *r = &f->journal.records[i];
        const bool wanted = r->kind == RUN_PERSIST_DECISION || (r->kind == RUN_PERSIST_SPEC && !from);
        if (wanted && !record(to, r->kind, r->payload)) return;
    }
}

struct life_state life_state_of(const struct life_peer *n)
{
    struct life_state s = {.bytes = n->tombstones.size};
    while (peer_job_at(n->peer, (uint32_t)s.jobs, NULL)) s.jobs++;
    for (const struct life_folder *f = n->folders; f; f = f->next) {
        s.jobs += f->rests;
        for (uint32_t i = 0; i < f->journal.record_count && !hash_equal(&f->run, &n->world->council); i++)
            s.bytes += f->journal.records[i].payload.size;
    }
    return s;
}

void life_forget(struct life_peer *n, const struct tombstone *t)
{
    const struct job *job = peer_job_find(n->peer, &t->run, NULL);
    n->world->report->abandoned += job && job_abandoned(job);
    peer_forget(n->peer, t);
    remove_folder(find_folder(n, &t->run));
    life_put(&n->forgot, &t->run);
    if (n->world->options->broken == LIFE_LOSES_TOMBSTONES) return;
    const size_t size = tombstones_size(peer_tombstones(n->peer));
    uint8_t *bytes = realloc((void *)(uintptr_t)n->tombstones.data, size);
    check(bytes);
    struct writer w = writer_over(bytes, size);
    tombstones_write(peer_tombstones(n->peer), &w);
    n->tombstones = (struct slice){bytes, w.size};
}

void life_sweep(struct life_peer *n)
{
    struct tombstone spare[256];
    for (struct life_folder *f = n->folders; f; f = f->next) {
        const struct job *job = peer_job_find(n->peer, &f->run, NULL);
        if (!job || !job->kind->woken || !job_ended(job)) continue;
        disk_sync(&f->journal);
        f->rests = peer_rest(n->peer, &f->run, &f->resting) == CORE_ERR_OK;
    }
    if (n->world->options->broken == LIFE_KEEPS_ENDED) return;
    const uint32_t count = peer_jobs_spare(n->peer, life_ms(n->world), spare, sizeof spare / sizeof *spare);
    for (uint32_t i = 0; i < count; i++) life_forget(n, &spare[i]);
}

// ---- effects ----

// The run that an effect writes, works or votes for; NULL: it does none of these.
static const struct core_hash *acts_for(const struct effect *e)
{
    if (e->kind == EFFECT_PERSIST || e->kind == EFFECT_WORK) return (const void *)e->payload.data;
    if (e->kind != EFFECT_SEND) return NULL;
    if (e->message.type == MESSAGE_RUN_VOTE) return &e->message.run_vote.run;
    return e->message.type == MESSAGE_RUN_PROPOSAL ? &e->message.run_proposal.run : NULL;
}

void life_perform(struct life_peer *n)
{
    struct life *w = n->world;
    if (w->out.dropped) life_fail(w, "the outbox of peer %u is full", n->index);
    for (const struct effect *e = w->out.effects; e < w->out.effects + w->out.count; e++) {
        const struct core_hash *run = acts_for(e);
        const uint32_t to = e->kind == EFFECT_SEND || e->kind == EFFECT_DIAL ? sim_find(&w->sim, &e->to) : SIM_NOBODY;
        const bool lost = w->options->broken == LIFE_DROPS_NOTICES && e->message.type == MESSAGE_RUN_FORGOTTEN;
        if (run && life_has(&n->forgot, run)) life_fail(w, "forgotten: peer %u has taken a job up again", n->index);
        if (e->kind == EFFECT_PERSIST) persist(n, run, e);
        if (e->kind == EFFECT_WORK) life_work_asked(n, e->kind_of, e->payload);
        if (to == SIM_NOBODY || to == n->index) continue;
        if (e->kind == EFFECT_DIAL)
            sim_dial(&w->sim, n->index, to, true);
        else if (!lost)
            sim_send(&w->sim, n->index, to, &e->message);
    }
    outbox_reset(&w->out);
    const uint64_t next_ms = peer_next_ms(n->peer), soon_ms = life_ms(w) + 1;
    if (next_ms < UINT64_MAX) sim_tick_at(&w->sim, n->index, 1000 * (next_ms > soon_ms ? next_ms : soon_ms));
}

// ---- start and end ----

static bool any_spec(void *context, const struct job_kind *kind, const void *spec)
{
    (void)context, (void)kind, (void)spec;
    return true;
}

static enum core_err restore(struct life_peer *n)
{
    const uint64_t now_ms = life_ms(n->world);
    enum core_err err = tombstones_read(peer_tombstones(n->peer), n->tombstones, n->unix_ms + now_ms);
    for (struct life_folder **link = &n->folders; *link && !err;) {
        const struct life_folder *f = *link;
        if (f->rests) err = peer_rest_note(n->peer, &f->resting);
        for (uint32_t i = 0; i < f->journal.record_count && !f->rests && !err; i++)
            err = peer_restore(n->peer, f->journal.records[i].kind, f->journal.records[i].payload, now_ms);
        if (f->journal.record_count)
            link = &(*link)->next;
        else
            remove_folder(link);
    }
    return err;
}

void life_boot(struct life_peer *n)
{
    struct life *w = n->world;
    struct sim_peer *sim = &w->sim.peers[n->index];
    char name[16];
    const struct slice named = {(const uint8_t *)name, (size_t)snprintf(name, sizeof name, "p%u", n->index)};
    const struct peer_options options = {.gossip = {.key = n->key,
                                                    .seed = rng_u64(&w->sim.rng),
                                                    .name = named,
                                                    .addresses = named,
                                                    .host = hash_bytes(named.data, named.size),
                                                    .incarnation = ++sim->life,
                                                    .members_max = 16,
                                                    .cast_count = 1024,
                                                    .cast_bytes = 1 << 20},
                                         .kinds = life_kinds,
                                         .kind_count = 4,
                                         .accepts = any_spec,
                                         .journal = read_journal,
                                         .context = n,
                                         .unix_ms = n->unix_ms,
                                         .runs_max = LIFE_RUNS_MAX,
                                         .jobs_max = LIFE_JOBS_MAX};
    enum core_err err = peer_open(&n->peer, &options, life_ms(w));
    check(!err);
    sim->up = true;
    sim->tick_us = 0;
    err = restore(n);
    if (err) life_fail(w, "restart: peer %u can't read its disk: %s", n->index, core_error_text(err));
    peer_start(n->peer, life_ms(w), &w->out);
    life_perform(n);
    for (uint32_t other = 0; other < LIFE_PEERS; other++)
        if (other != n->index) sim_dial(&w->sim, n->index, other, true);
}

void life_crash(struct life_peer *n)
{
    struct life *w = n->world;
    w->sim.peers[n->index].up = false;
    peer_close(n->peer);
    n->peer = NULL;
    for (struct life_folder *f = n->folders; f; f = f->next) disk_crash(&f->journal, &w->sim.rng);
    for (uint32_t other = 0; other < LIFE_PEERS; other++) sim_tell_down(&w->sim, n->index, other);
    sim_links_free(&w->sim, n->index);
}

void life_close(struct life_peer *n)
{
    peer_close(n->peer);
    while (n->folders) remove_folder(&n->folders);
    free((void *)(uintptr_t)n->tombstones.data);
    key_map_close(&n->forgot);
}

// ---- links (bench/sim/world.h) ----

static uint64_t way_us(void *context, uint32_t from, uint32_t to, const struct wire *wire)
{
    (void)from, (void)to, (void)wire;
    return 200 + sim_chance(&((struct life *)context)->sim, 2000);
}

static uint64_t dial_us(void *context, uint32_t from, uint32_t to, bool right_address)
{
    (void)right_address;
    return 2 * way_us(context, from, to, NULL);
}

static uint64_t close_us(void *context, uint32_t from, uint32_t to)
{
    return way_us(context, from, to, NULL);
}

static bool reaches(void *context, uint32_t from, uint32_t to)
{
    (void)from;
    return ((const struct life *)context)->peers[to].peer != NULL;
}

static void message(void *context, uint32_t at, uint32_t from, const struct wire *wire)
{
    struct life *w = context;
    const enum core_err err =
        peer_message(w->peers[at].peer, &w->peers[from].key.id, &wire->message, life_ms(w), &w->out);
    if (err) life_fail(w, "peer %u refused %s: %s", at, message_info(wire->message.type)->name, core_error_text(err));
    life_perform(&w->peers[at]);
}

static void tell(struct life *w, uint32_t at, uint32_t other,
                 void (*event)(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out))
{
    event(w->peers[at].peer, &w->peers[other].key.id, life_ms(w), &w->out);
    life_perform(&w->peers[at]);
}

// clang-format off
static void linked(void *context, uint32_t at, uint32_t other) { tell(context, at, other, peer_link_up); }
static void unlinked(void *context, uint32_t at, uint32_t other) { tell(context, at, other, peer_link_down); }
static void unreached(void *context, uint32_t at, uint32_t other) { tell(context, at, other, peer_dial_failed); }
// clang-format on

const struct sim_rules life_rules = {.way_us = way_us,
                                     .dial_us = dial_us,
                                     .reaches = reaches,
                                     .close_us = close_us,
                                     .message = message,
                                     .linked = linked,
                                     .unlinked = unlinked,
                                     .unreached = unreached};
