// One simulated peer: it boots from its disk, performs effects one by one, and may crash between any two of them.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "bench/sim/peers/kind.h"
#include "bench/sim/peers/watch.h"

// Counts the transitions between a run's stages, and a few rare events.
static void emit(void *context, const struct event *event)
{
    struct node *n = context;
    struct world *w = n->world;
    if (w->options.verbose) {
        char line[512];
        event_format(line, sizeof line, event);
        fprintf(stderr, "%8.3f s  peer %u  %s\n", (double)w->sim.now_us / 1e6, n->index, line);
    }
    if (strcmp(event->name, "round.unfit") == 0) w->report->unfit++;
    if (strcmp(event->name, "round.liar") == 0) w->report->convicted += !n->hostile;
    if (strcmp(event->name, "round.disputed") == 0) w->report->disputes++;
    const bool names = event->count > 0 && event->fields[0].kind == EVENT_HASH;
    const uint32_t before = world_look(w, names ? event->fields[0].hash : NULL);
    if (strcmp(event->name, "round.broken") == 0 && !n->hostile) watch_broken(w->watch);
    if (w->options.kind->event) w->options.kind->event(n, event);
    world_look_at(w, before);
}

// For each run that there is, while it is looked at.
static void each_run(struct node *n, void (*each)(struct node *n))
{
    for (uint32_t i = 0; i < n->world->run_count; i++) {
        const uint32_t before = world_look_at(n->world, i);
        each(n);
        world_look_at(n->world, before);
    }
}

static void schedule(struct node *n)
{
    struct world *w = n->world;
    const uint64_t next_ms = peer_next_ms(n->peer);
    if (next_ms == UINT64_MAX) return;
    uint64_t at = next_ms > n->ahead_ms ? (next_ms - n->ahead_ms) * 1000 : 0;
    if (at < w->sim.now_us + 100) at = w->sim.now_us + 100;
    sim_tick_at(&w->sim, n->index, at);
}

static void restored(struct node *n)
{
    if (n->world->options.kind->restored) n->world->options.kind->restored(n);
}

static void replay(struct node *n)
{
    struct world *w = n->world;
    const bool whole = w->options.broken || (w->options.seed + n->sim->life) % 4 == 0;  // or all that bases stand for
    for (uint32_t i = 0; i < n->disk.record_count; i++) {
        struct record *r = &n->disk.records[i];
        r->synced = true;
        if (!whole && disk_based(&n->disk, i)) continue;
        if (w->options.broken == BREAK_TRAINING && r->kind == RUN_PERSIST_COMMIT) continue;
        if (w->options.broken == BREAK_FORGET && r->kind == RUN_PERSIST_VOTE) continue;
        if (w->options.broken == BREAK_RECORD && r->kind == RUN_PERSIST_DECISION)
            ((uint8_t *)(uintptr_t)r->payload.data)[60] ^= 1;
        enum core_err err = peer_restore(n->peer, r->kind, r->payload, node_ms(n));
        if (err) world_fail(w, "record: peer %u cannot replay record %u: %s", n->index, i, core_error_text(err));
        if (err) break;
    }
    each_run(n, restored);
}

const struct job *node_job(const struct node *n)
{
    return n->sim->up ? peer_job_find(n->peer, &n->world->run, n->world->options.kind->job) : NULL;
}

// What replaying must lead to: as many decisions as lie on the disk (more where a peer's own votes are a quorum); that
// they are everybody's is checked as for any peer.
static void check_replayed(struct node *n)
{
    struct world *w = n->world;
    uint64_t height = 0;
    for (uint32_t i = 0; i < n->disk.record_count; i++) {
        const struct record *r = &n->disk.records[i];
        if (r->kind != RUN_PERSIST_DECISION || memcmp(r->payload.data, w->run.bytes, CORE_HASH_SIZE)) continue;
        struct reader in = reader_over(r->payload.data + CORE_HASH_SIZE, r->payload.size - CORE_HASH_SIZE);
        const uint64_t h = read_u64(&in);
        if (h > height) height = h;
    }
    const struct job *j = node_job(n);
    if (j && height && !job_ended(j) && chain_height(j->chain) < height + 1)
        world_fail(w, "restart: peer %u comes back at height %llu, its disk holds %llu decisions", n->index,
                   (unsigned long long)chain_height(j->chain), (unsigned long long)height);
}

// Toy parameters have no model.
static bool any_spec(void *context, const struct job_kind *kind, const void *spec)
{
    (void)context, (void)kind, (void)spec;
    return true;
}

// All are founders, but for one.
static bool may_command(void *context, const struct core_hash *run, const struct core_id *member,
                        enum run_command_kind kind)
{
    (void)run, (void)kind;
    return !id_equal(&((const struct node *)context)->world->nodes[SIM_PLAIN_MEMBER].key.id, member);
}

static bool old_decision(void *context, const struct core_hash *run, uint64_t height, struct slice *value,
                         struct slice *certificate)
{
    return disk_decision(&((const struct node *)context)->disk, run, height, value, certificate);
}

static bool carried(void *context, const struct core_id *id)
{
    const struct node *n = context;
    return n->world->apart[n->index][sim_find(&n->world->sim, id)];
}

void node_boot(struct node *n)
{
    struct world *w = n->world;
    if (n->sim->up) return;
    n->sim->life++;
    n->crash_in = 0;
    n->sim->tick_us = 0;
    n->sim->paused_us = n->going_ms = 0;
    n->woken_ms = node_ms(n);
    n->rests = false;
    if (w->options.kind->booted) each_run(n, w->options.kind->booted);
    faults_at_boot(n);
    char name[16], address[16];
    snprintf(name, sizeof name, "p%u", n->index);
    snprintf(address, sizeof address, "sim:%u", n->index);
    const struct peer_options options = {
        .gossip =
            {
                .key = n->key,
                .seed = rng_u64(&w->sim.rng),
                .name = {(const uint8_t *)name, strlen(name)},
                .addresses = {(const uint8_t *)address, strlen(address)},
                .site = {(const uint8_t *)&"ab"[n->host.bytes[0] % 2], w -> options.kind->sited && w->options.seed % 2},
                .host = n->host,
                .incarnation = n->sim->life,
                .ephemeral = n->ephemeral || n->index + w->options.ephemeral >= w->options.nodes,
                .members_max = 128,
                .cast_count = 256,
                .cast_bytes = 1 << 20,
                .events = {emit, n},
            },
        .kinds = &w->options.kind->job,
        .kind_count = 1,
        .accepts = any_spec,
        .may_command = may_command,
        .relayed = carried,
        .decision = old_decision,
        .base_every = 2 + (uint32_t)(w->options.seed % 7),
        .context = n,
        .observe = n->index == w->hostile,
        .availability = nights_here(n),
        .copied = n->copied && w->options.broken != BREAK_COPIED,
        .line = w->options.slow_lines || sim_is_sparse(&w->options) ? RUN_LINE_UNIT << n->index % 2 : 0,
        .bytes_per_ms = w->options.line,
        .runs_max = 4,
    };
    enum core_err err = peer_open(&n->peer, &options, node_ms(n));
    check(!err);
    n->sim->up = true;
    if (n->index == w->removed) {  // that it removed the run is on its disk, and nothing else of it
        tombstones_add(peer_tombstones(n->peer), &w->tombstone, node_ms(n));
    } else {
        replay(n);
    }
    if (w->report->failed) return;
    peer_start(n->peer, node_ms(n), &w->out);
    each_run(n, check_replayed);
    node_finish(n);
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_LOOK, .node = n->index, .life = n->sim->life}, 1000);
}

static void forget(struct node *n)
{
    watch_forget(n->world->watch, n);
}

void node_crash(struct node *n)
{
    struct world *w = n->world;
    if (!n->sim->up) return;
    n->sim->up = false;
    n->copied &= peer_recalls(n->peer);
    peer_close(n->peer);
    n->peer = NULL;
    disk_crash(&n->disk, &w->sim.rng);
    faults_at_crash(n);
    each_run(n, forget);
    for (uint32_t other = 0; other < w->options.nodes; other++) sim_tell_down(&w->sim, n->index, other);
    sim_links_free(&w->sim, n->index);
    reach_gone(w, n->index);
    if (n->down_ms == WORLD_FOR_EVER) return;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_BOOT, .node = n->index}, (uint64_t)n->down_ms * 1000 + 1);
}

static void send(struct node *n, struct effect *e)
{
    struct world *w = n->world;
    const uint32_t to = sim_find(&w->sim, &e->to);
    if (to == UINT32_MAX || to == n->index) return;
    if (e->message.type == MESSAGE_DATA) {
        struct blob_key key;
        if (blob_key_of_data(&key, &e->message.data)) return;
        const struct blob *b = disk_get(&n->disk, &key);
        if (!b) return;
        e->message.bulk = (struct slice){b->data, b->size};
    }
    const bool untold = w->options.broken == BREAK_TRAINING || w->options.broken == BREAK_COMMIT;
    if (untold && e->message.type == MESSAGE_RUN_COMMIT) return;  // others would tell it its own
    const bool untold_votes = w->options.broken == BREAK_RECALL || w->options.broken == BREAK_FORGET;
    if (untold_votes && e->message.type == MESSAGE_RUN_HEAD) e->message.run_head.votes = (struct slice){0};
    if (n->traitor) {
        traitor_send(n, to, &e->message);
        return;
    }
    const uint32_t before = world_look(w, message_run(&e->message));
    if (!n->hostile) watch_send(w->watch, n, &e->message);
    world_look_at(w, before);
    sim_send(&w->sim, n->index, to, &e->message);
}

static void unheard(struct node *n)
{
    watch_unheard(n->world->watch, n);
}

// All that a base stands for was written before it.
static void stored(struct node *n, struct slice base)
{
    struct reader in = reader_over(base.data, base.size);
    const struct core_hash run = read_hash(&in);
    peer_decisions_stored(n->peer, &run, read_u64(&in));
}

// Decisions by a vote that has just become durable count from now on.
static void durable(struct node *n, struct slice record)
{
    struct reader in = reader_over(record.data, record.size);
    const struct core_hash run = read_hash(&in);
    const uint32_t before = world_look(n->world, &run);
    if (!n->hostile) watch_decisions(n->world->watch, n);
    world_look_at(n->world, before);
}

static void persist(struct node *n, const struct effect *e)
{
    struct world *w = n->world;
    if (n->persist_broken) {
        peer_persist_failed(n->peer, e->kind_of, e->payload, node_ms(n));
        return;
    }
    if (w->options.broken == BREAK_PERSIST && e->kind_of == RUN_PERSIST_VOTE) return;
    if (w->options.broken == BREAK_COMMIT && e->kind_of == RUN_PERSIST_COMMIT) return;
    if (disk_append(&n->disk, e->kind_of, e->payload, peer_persist_lazy(e->kind_of))) {
        const uint64_t line[3] = {n->index, e->kind_of, e->payload.size};
        hash_add(&w->trace, line, sizeof line);
        hash_add(&w->trace, e->payload.data, e->payload.size);
        if (e->kind_of == RUN_PERSIST_BASE) stored(n, e->payload);
        if (e->kind_of == RUN_PERSIST_VOTE) durable(n, e->payload);
        return;
    }
    n->persist_broken = true;
    each_run(n, unheard);
    peer_persist_failed(n->peer, e->kind_of, e->payload, node_ms(n));
}

static void decisions(struct node *n)
{
    watch_decisions(n->world->watch, n);
}

void node_finish(struct node *n)
{
    struct world *w = n->world;
    check(w->out.dropped == 0);
    n->persist_broken = false;
    if (!n->hostile) each_run(n, decisions);
    for (size_t i = 0; i < w->out.count && n->sim->up; i++) {
        struct effect *e = &w->out.effects[i];
        if (n->crash_in && --n->crash_in == 0) {
            node_crash(n);
            break;
        }
        if (n->persist_broken && e->kind != EFFECT_PERSIST) continue;  // dropped with the failed record
        switch (e->kind) {
        case EFFECT_SEND: send(n, e); break;
        case EFFECT_DIAL: {
            const uint32_t to = sim_find(&w->sim, &e->to);
            if (to != UINT32_MAX) sim_dial(&w->sim, n->index, to, true);
            break;
        }
        case EFFECT_PERSIST: persist(n, e); break;
        case EFFECT_WORK:
            check(w->options.kind->work);
            w->options.kind->work(n, e->kind_of, e->payload);
            break;
        case EFFECT_KEEP:
            if (w->options.kind->keep && !n->hostile) w->options.kind->keep(n, (const void *)e->payload.data);
            break;
        case EFFECT_HANGUP:  // the run may use the link
        case EFFECT_MEMBER:
        case EFFECT_DELIVER: break;
        case EFFECT_CAST: check(false);
        }
    }
    outbox_reset(&w->out);
    if (n->sim->up) schedule(n);
}

// A shard or a sum: ask the peer, check the bytes, keep them.
static void node_data(struct node *n, uint32_t from, const struct message *m)
{
    struct world *w = n->world;
    const struct core_id *id = &w->nodes[from].key.id;
    const uint64_t life = n->sim->life;
    struct blob_expected expected;
    const enum blob_wanted wanted = peer_data(n->peer, id, &m->data, &expected, node_ms(n), &w->out);
    const bool hostile = w->nodes[from].hostile;
    if (wanted == BLOB_REFUSED && !hostile) {
        const uint32_t before = world_look(w, &m->data.run);
        if (w->nodes[from].sim->up) watch_refused(w->watch, n, &w->nodes[from]);
        world_look_at(w, before);
        world_fail(w, "peer %u refused honest data", n->index);
    }
    w->report->refused += wanted == BLOB_REFUSED;
    node_finish(n);
    if (wanted != BLOB_WANTED || !n->sim->up || n->sim->life != life) return;
    const struct core_hash hash = hash_bytes(m->bulk.data, m->bulk.size);
    if (m->bulk.size != expected.size || (!hash_is_zero(&expected.hash) && !hash_equal(&hash, &expected.hash))) {
        if (!hostile)
            world_fail(w, "peer %u was sent other bytes than it expected: kind %u, %zu not %llu bytes", n->index,
                       expected.key.kind, m->bulk.size, (unsigned long long)expected.size);
        w->report->refused++;
        return;
    }
    if (w->options.broken != BREAK_ACK || expected.key.kind != BLOB_CONTRIBUTION) {
        const bool fresh = !w->options.kind->first_stays || !disk_get(&n->disk, &expected.key);
        if (fresh) disk_put(&n->disk, &expected.key, m->bulk.data, m->bulk.size);
        const uint32_t before = world_look(w, &m->data.run);
        if (fresh && w->options.kind->stored) w->options.kind->stored(n, &expected.key);
        world_look_at(w, before);
    }
    peer_stored(n->peer, id, &m->data, node_ms(n), &w->out);
    node_finish(n);
}

// Decisions that come, and those of them that this peer waits for.
static void count_decision(const struct node *n, const struct message *m)
{
    if (m->type != MESSAGE_RUN_DECISION || !m->run_decision.height) return;
    const struct job *j = node_job(n);
    n->world->report->decisions++;
    n->world->report->lacked += j && !job_ended(j) && m->run_decision.height == chain_height(j->chain);
}

void node_message(struct node *n, uint32_t from, const struct message *m)
{
    struct world *w = n->world;
    if (m->type == MESSAGE_DATA) {
        node_data(n, from, m);
        return;
    }
    const uint32_t before = world_look(w, message_run(m));
    watch_heard(w->watch, n, m);
    count_decision(n, m);
    world_look_at(w, before);
    enum core_err err = peer_message(n->peer, &w->nodes[from].key.id, m, node_ms(n), &w->out);
    if (err) w->report->refused++;
    if (err && !w->nodes[from].hostile)
        world_fail(w, "peer %u refused an honest %s: %s", n->index, message_info(m->type)->name, core_error_text(err));
    node_finish(n);
}

void node_tick(struct node *n)
{
    peer_tick(n->peer, node_ms(n), &n->world->out);
    node_finish(n);
}

void node_rests(struct node *n, bool rests, uint64_t gives_ms)
{
    if (!n->sim->up) return;
    n->rests = rests;
    peer_rests_set(n->peer, rests, node_ms(n) + gives_ms, node_ms(n), &n->world->out);
    node_finish(n);
}

void node_space(struct node *n)
{
    n->disk.full = false;
    if (!n->sim->up) return;
    peer_persist_ok(n->peer, node_ms(n), &n->world->out);
    node_finish(n);
}
