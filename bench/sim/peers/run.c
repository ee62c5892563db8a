// One seed from start to end: sets up the world, and processes events until every peer has the finished run.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "bench/sim/peers/kind.h"
#include "bench/sim/peers/watch.h"

enum {
    RUN_FAULTS_MS = 150000,  // faults end at the latest
    RUN_NIGHT_MS = 900000,   // a night does
    RUN_NIGHT_WORK_MS = 3000,
    RUN_LIMIT_MS = 900000,  // after them, all rounds are done
    RUN_OUT_EFFECTS = 16384,
    RUN_OUT_BYTES = 48 << 20,
};

// A run of all that are there at first: the index-th.
static void describe(struct world *w, uint32_t index)
{
    world_look_at(w, index);
    w->run_count = index + 1;
    w->options.kind->open(w);
    check(w->description_size > 0);
    w->watch = watch_open(w);
    w->runs[index].run = w->run;
    memcpy(w->descriptions[index], w->description, w->description_size);
    w->description_sizes[index] = w->description_size;
}

static void describe_all(struct world *w)
{
    for (uint32_t i = 0; i < w->options.nodes; i++)
        if (i != w->joiner && i != w->hostile && !w->nodes[i].comes_later)
            w->members[w->member_count++] = w->nodes[i].key.id;
    describe(w, 0);
    if (!w->options.beside) return;
    const uint64_t seed = w->options.seed;
    w->options.seed = seed ^ 1;  // another run, with other settings
    describe(w, 1);
    w->options.seed = seed;
    world_look_at(w, 0);
}

// Whether a run of `members` must go on although some of them lie: without the leaver too, the honest ones are a
// quorum. Where they are not, it may wait for the liar's vote for ever (docs/design.md: n - f >= q): of three,
// byzantine, the quorum is all three. A stranger takes a node that could be a member, and is left out where it leaves
// so few.
static bool honest_quorum(const struct world *w, uint32_t members)
{
    const uint32_t staying = members - (w->leaver != UINT32_MAX);
    return staying - w->options.liars >=
           ledger_quorum(w->options.byzantine ? LEDGER_BYZANTINE : LEDGER_TRUSTED, staying);
}

static struct world *open_world(const struct sim_options *options, struct sim_report *report)
{
    struct world *w = calloc(1, sizeof *w);
    check(w);
    w->options = *options;
    // A run's only member asks nobody what an older disk has lost (runs/ledger/chain/recall.c), and programs begin so.
    if (options->programs) w->options.faults &= ~(uint32_t)(FAULT_STALE | FAULT_EMPTY);
    w->report = report;
    if (!w->options.kind) w->options.kind = &sim_train;
    sim_open(&w->sim, &world_rules, w, options->nodes, rng_from(options->seed, 7));
    w->sim.waiting_max = WORLD_WAITING;
    w->sim.bulk_apart = options->line > 0;
    w->joiner = options->nodes > 3 && options->seed % 3 == 1 ? options->nodes - 1 : UINT32_MAX;
    w->removed = UINT32_MAX;
    w->leaver = options->nodes > 4 && options->seed % 5 == 2 ? 1 : UINT32_MAX;
    const bool dies = (options->faults & FAULT_CRASH) && options->nodes > 4 && options->seed % 7 == 6;
    const bool spare = !(options->faults & FAULT_HOSTILE) || !options->byzantine;  // a quorum is left
    w->victim = dies && spare ? 2 : UINT32_MAX;
    w->hostile = options->hostile && options->nodes > 2 ? options->nodes - 1 : UINT32_MAX;
    if (w->hostile != UINT32_MAX) w->joiner = UINT32_MAX;
    const bool lies = options->faults & FAULT_HOSTILE && options->nodes > 3;
    if (!w->options.liars) w->options.liars = 1;
    if (lies && !honest_quorum(w, options->nodes)) w->leaver = UINT32_MAX;
    if (lies && (options->nodes < 6 || !honest_quorum(w, options->nodes - 1))) w->joiner = UINT32_MAX;
    if (lies && !honest_quorum(w, options->nodes - 1)) w->hostile = UINT32_MAX;
    if (options->newcomer) w->joiner = options->returns ? UINT32_MAX : options->nodes - 1;
    if (options->down || options->ephemeral || options->cheats || nights_alone(w))
        w->joiner = w->leaver = w->victim = UINT32_MAX;
    cheats_begin(w);
    hash_begin(&w->trace);
    enum core_err err = outbox_open(&w->out, RUN_OUT_EFFECTS, RUN_OUT_BYTES);
    check(!err);
    const uint32_t hosts = options->hosts ? options->hosts : options->nodes;
    for (uint32_t i = 0; i < options->nodes; i++) {
        struct node *n = &w->nodes[i];
        const uint64_t host = i % hosts, seed[4] = {options->seed, i, 3, 4};
        n->world = w;
        n->sim = &w->sim.peers[i];
        n->index = i;
        n->hostile = i == w->hostile;
        n->key = sign_key_from_seed((const uint8_t *)seed);
        sim_name(&w->sim, i, &n->key.id);
        n->host = hash_bytes(&host, sizeof host);
        n->slowness = sim_chance(&w->sim, 150) + options->unit_ms + (nights_alone(w) ? RUN_NIGHT_WORK_MS : 0);
        if (!n->comes_later && (!options->newcomer || i != w->joiner))
            sim_push(&w->sim, (struct sim_event){.kind = WORLD_BOOT, .node = i}, (uint64_t)sim_chance(&w->sim, 200000));
    }
    describe_all(w);
    const uint32_t first = lies ? sim_chance(&w->sim, options->nodes - 2) : 0;
    for (uint32_t i = 0; lies && i < w->options.liars; i++) traitor_begin(w, 1 + (first + i) % (options->nodes - 2));
    reach_begin(w);
    return w;
}

static void close_world(struct world *w)
{
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        struct node *n = &w->nodes[i];
        if (n->sim->up) peer_close(n->peer);
        disk_close(&n->disk);
    }
    hostile_end(w);
    traitor_end(w);
    for (uint32_t i = 0; i < w->run_count; i++) {
        world_look_at(w, i);
        watch_close(w->watch);
        w->options.kind->close(w);
    }
    outbox_close(&w->out);
    sim_close(&w->sim);
    free(w);
}

static void start(struct world *w, uint32_t run)
{
    struct node *n = &w->nodes[0];
    const uint32_t before = world_look_at(w, run);
    const struct slice description = {w->descriptions[run], w->description_sizes[run]};
    if (node_job(n)) w->running = true;
    if (n->sim->up && !w->running && !peer_persist_halted(n->peer)) {
        enum core_err err = peer_run_start(n->peer, description, node_ms(n), &w->out);
        check(!err);
        w->running = true;
        node_finish(n);
    }
    if (!node_job(n)) w->running = false;  // it crashed on that
    if (!w->running) sim_push(&w->sim, (struct sim_event){.kind = WORLD_START, .number = run}, 500000);
    world_look_at(w, before);
}

// A peer that starts a run signs nothing at first, so the run's record may not be durable. If it crashes before another
// peer has stored the run, nobody has it.
static bool is_lost(const struct world *w)
{
    if (!w->running || w->options.kind->state(w) >= RUN_DONE) return false;
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        const struct node *n = &w->nodes[i];
        if (n->sim->up ? node_job(n) != NULL : n->down_ms != WORLD_FOR_EVER) return false;
    }
    return true;
}

// Its user starts it again.
static void start_lost(struct world *w)
{
    for (uint32_t i = 0; i < w->run_count; i++) {
        const uint32_t before = world_look_at(w, i);
        if (is_lost(w)) {
            w->running = false;
            start(w, i);
        }
        world_look_at(w, before);
    }
}

// A peer searches for others, as the node does with known addresses.
static void look(struct world *w, struct node *n)
{
    uint32_t links = 0;
    for (uint32_t i = 0; i < n->sim->link_count; i++) links += n->sim->links[i].up;
    if (links < 2 && w->options.nodes > 1) sim_dial(&w->sim, n->index, sim_chance(&w->sim, w->options.nodes), true);
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_LOOK, .node = n->index, .life = n->sim->life},
             links < 2 ? 300000 : 2000000);
    // The peer that paused the run may have crashed before resuming it.
    if (w->calm && w->options.kind->state(w) == RUN_PAUSED && n->index == 0 && !peer_persist_halted(n->peer)) {
        (void)!peer_run_command(n->peer, &w->run, RUN_RESUME, node_ms(n), &w->out);
        node_finish(n);
    }
    if (w->calm && n->index == 0) start_lost(w);
}

static void note(struct world *w, const struct sim_event *e)
{
    // Kinds by the numbers that traces have had since before this world was shared.
    static const uint8_t kinds[] = {
        [SIM_MESSAGE] = 1, [SIM_TICK] = 2, [WORLD_WORK] = 3, [SIM_LINK_DOWN] = 4, [SIM_DIALED] = 5};
    const uint64_t kind = kinds[e->kind] ? kinds[e->kind] : e->kind;
    const uint8_t what = e->wire ? (uint8_t)e->wire->message.type : e->kind == SIM_DIALED ? 0 : (uint8_t)e->number;
    const uint64_t line[3] = {w->sim.now_us, kind << 40 | (uint64_t)e->node << 20 | e->other, what};
    hash_add(&w->trace, line, sizeof line);
    w->report->events++;
}

static void handle(struct world *w, struct sim_event *e)
{
    struct node *n = &w->nodes[e->node];
    const bool own = e->kind < SIM_OWN || e->kind == WORLD_WORK || e->kind == WORLD_LOOK;
    if (own && sim_put_off(&w->sim, e, n->sim->paused_us)) return;
    const bool lives = sim_lives(&w->sim, e);
    switch (e->kind) {
    case SIM_TICK:
        if (sim_tick_due(&w->sim, e)) node_tick(n);
        break;
    case WORLD_WORK:
        if (lives) w->options.kind->work_due(n, (uint32_t)e->number, e->data);
        break;
    case WORLD_BOOT: node_boot(n); break;
    case WORLD_LOOK:
        if (lives) look(w, n);
        break;
    case WORLD_FAULT: faults_next(w); break;
    case WORLD_HEAL:
        if (!w->calm) faults_heal(w);
        break;
    case WORLD_WAKE: node_rests(n, false, 0); break;
    case WORLD_SPACE:
        if (n->disk.full) node_space(n);
        break;
    case WORLD_START: start(w, (uint32_t)e->number); break;
    case WORLD_COMMAND: faults_command(w, (uint32_t)e->number); break;
    case WORLD_NIGHT: nights_event(w, e); break;
    case WORLD_STOP: stops_event(n); break;
    case WORLD_MISCHIEF:
        if (e->node == w->hostile)
            hostile_act(w);
        else
            traitor_act(n);
        break;
    default: sim_handle(&w->sim, e);
    }
}

// Everybody honest has seen that the run was split.
static bool all_saw(const struct world *w)
{
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        if (w->nodes[i].hostile || (!w->nodes[i].sim->up && w->nodes[i].down_ms == WORLD_FOR_EVER)) continue;
        const struct job *j = node_job(&w->nodes[i]);
        if (!j || !chain_broken(j->chain)) return false;
    }
    return true;
}

// The sides of a split run have decided the same values since, and ended with the same one: then nobody has to choose.
// Manifests are a chain, so all of them are the same; only the cut of an attempt that was given up isn't.
static bool came_together(const struct world *w)
{
    const struct job *first = NULL;
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        if (w->nodes[i].hostile || (!w->nodes[i].sim->up && w->nodes[i].down_ms == WORLD_FOR_EVER)) continue;
        const struct job *j = node_job(&w->nodes[i]);
        if (!j || chain_broken(j->chain) || job_status(j).state < RUN_DONE) return false;
        if (!first) first = j;
        const struct core_hash last = chain_last(j->chain), expected = chain_last(first->chain);
        if (chain_height(j->chain) != chain_height(first->chain) || !hash_equal(&last, &expected)) return false;
    }
    return first != NULL;
}

static bool run_finished(const struct world *w)
{
    if (w->forked) return all_saw(w) || came_together(w);
    const enum run_state end = w->options.kind->state(w);
    if (end != RUN_DONE && !(w->cancelled && end == RUN_CANCELLED)) return false;
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        if (w->nodes[i].hostile || (!w->nodes[i].sim->up && w->nodes[i].down_ms == WORLD_FOR_EVER)) continue;
        if (w->nodes[i].cheat) continue;  // it may have come after the end
        const struct job *j = node_job(&w->nodes[i]);
        if (!j || job_status(j).state != end) return false;
    }
    return true;
}

static bool finished(struct world *w)
{
    bool all = true;
    for (uint32_t i = 0; i < w->run_count && all; i++) {
        const uint32_t before = world_look_at(w, i);
        all = run_finished(w);
        world_look_at(w, before);
    }
    return all;
}

// Of the run that is furthest behind.
static uint64_t last_round(struct world *w)
{
    uint64_t last = UINT64_MAX;
    for (uint32_t i = 0; i < w->run_count; i++) {
        const uint32_t before = world_look_at(w, i);
        const uint64_t round = w->options.kind->round(w);
        if (round < last) last = round;
        world_look_at(w, before);
    }
    return last;
}

// Somebody removes the run that has ended, and the others tell of it for a while. True once that is over.
static bool stays_removed(struct world *w)
{
    enum { TOLD_US = 25000000 };
    if (!w->removed_us) {
        w->removed_us = w->sim.now_us;
        for (uint32_t i = 0; i < w->options.nodes && w->removed == UINT32_MAX && !w->forked; i++)
            if (w->nodes[i].sim->up && !w->nodes[i].hostile && node_job(&w->nodes[i])) w->removed = i;
        if (w->removed == UINT32_MAX) return true;
        const bool known = peer_tombstone_of(w->nodes[w->removed].peer, &w->run, &w->tombstone);
        check(known);
        peer_forget(w->nodes[w->removed].peer, &w->tombstone);
    }
    const struct node *n = &w->nodes[w->removed];
    if (n->sim->up && node_job(n)) world_fail(w, "removed: peer %u took the run up again", n->index);
    return w->sim.now_us >= w->removed_us + TOLD_US;
}

// The last peer comes to a run that has gone on without it.
static void newcomer_watch(struct world *w)
{
    enum { CRASH_ROUND = 3 };
    struct node *n = &w->nodes[w->options.nodes - 1];
    if (!w->options.newcomer || n->sim->life > w->options.returns) return;
    const uint64_t round = w->options.kind->round(w);
    if (round >= w->options.newcomer) {
        node_boot(n);
    } else if (w->options.returns && round >= CRASH_ROUND) {
        n->down_ms = WORLD_FOR_EVER;
        node_crash(n);
        n->down_ms = 0;
    }
}

static void describe_stall(struct world *w)
{
    if (watch_gone_alone(w->watch)) return;  // the others can't know whether it continues in another part
    for (uint32_t i = 0; i < w->run_count; i++) {
        (void)world_look_at(w, i);
        if (!run_finished(w)) break;
    }
    if (watch_liars_decide(w->watch)) return;  // while an honest member was away
    char text[160] = "";
    size_t at = 0;
    for (uint32_t i = 0; i < w->options.nodes && at < sizeof text - 24; i++) {
        const struct sim_kind *kind = w->options.kind;
        const char *stage = "down";
        if (w->nodes[i].sim->up)
            stage = !node_job(&w->nodes[i]) ? "no run" : kind->stage ? kind->stage(&w->nodes[i]) : "up";
        const char *parts[] = {i ? ", " : "", stage};
        for (uint32_t p = 0; p < 2; p++)
            for (const char *c = parts[p]; *c && at < sizeof text - 1; c++) text[at++] = *c;
    }
    world_fail(w, "progress: round %llu of %u (%s)", (unsigned long long)w->options.kind->round(w), w->options.rounds,
               text);
}

static int by_value(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static void sum_up(struct world *w, uint64_t *round_ms, uint32_t rounds)
{
    struct sim_report *r = w->report;
    r->trace = hash_end(&w->trace);
    r->virtual_ms = world_ms(w);
    for (uint32_t i = 0; i < SIM_MISHAPS; i++) r->faults[i] = w->sim.happened[i];
    r->rounds = w->options.kind->round(w);
    r->cancelled = w->options.kind->state(w) == RUN_CANCELLED;
    if (w->joiner != UINT32_MAX) r->joins++;
    if (rounds < 2) return;
    for (uint32_t i = rounds - 1; i > 0; i--) round_ms[i] -= round_ms[i - 1];
    qsort(round_ms + 1, rounds - 1, sizeof *round_ms, by_value);
    r->round_ms_median = round_ms[1 + (rounds - 1) / 2];
}

bool sim_run(const struct sim_options *options, struct sim_report *report)
{
    check(options->nodes >= 1 && options->nodes <= WORLD_NODES && options->rounds >= 1);
    *report = (struct sim_report){0};
    struct world *w = open_world(options, report);
    uint64_t *round_ms = calloc(options->rounds + 1, sizeof *round_ms);
    check(round_ms);
    uint32_t seen = 0;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_START}, 1000000);
    if (options->beside)
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_START, .number = 1}, 1000000 + sim_chance(&w->sim, 3000000));
    if (options->seed % 4 == 3 && !nights_alone(w) && !options->down)  // the peer that paused it may be absent
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_COMMAND, .number = 0}, 4000000);
    if (w->leaver != UINT32_MAX) sim_push(&w->sim, (struct sim_event){.kind = WORLD_COMMAND, .number = 2}, 6000000);
    if (options->faults & FAULT_MAJORITY)
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_COMMAND, .number = 4},
                 1500000 + sim_chance(&w->sim, 4000000));
    if (w->victim != UINT32_MAX)
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_COMMAND, .number = 3},
                 3000000 + sim_chance(&w->sim, 4000000));
    faults_begin(w);
    hostile_begin(w);
    nights_begin(w);
    stops_begin(w);
    struct sim_event e;
    while (!report->failed && sim_take(&w->sim, &e)) {
        note(w, &e);
        handle(w, &e);
        sim_done(&e);
        while (seen < options->rounds && w->options.kind->round(w) > seen) round_ms[seen++] = world_ms(w);
        newcomer_watch(w);
        stops_watch(w);
        stops_kill_ephemeral(w);
        if (nights_alone(w) && w->running && !w->calm) nights_watch(w);
        if (!w->calm && (last_round(w) * 10 >= options->rounds * UINT64_C(7) ||
                         world_ms(w) > (nights_alone(w) ? RUN_NIGHT_MS : RUN_FAULTS_MS)))
            faults_end(w);
        if (w->calm && (w->removed_us || finished(w)) && (options->seed % 3 || stays_removed(w))) break;
        if (w->calm && w->sim.now_us > w->calm_us + RUN_LIMIT_MS * UINT64_C(1000)) {
            describe_stall(w);
            break;
        }
    }
    for (uint32_t i = w->run_count; i-- > 0;) {  // the first one is reported
        world_look_at(w, i);
        if (!report->failed && !w->forked && w->options.kind->end) w->options.kind->end(w);
    }
    sum_up(w, round_ms, seen);
    close_world(w);
    free(round_ms);
    return !report->failed;
}

void sim_vary(struct sim_options *o, uint64_t seed)
{
    struct rng rng = rng_from(seed, 17);
    *o = (struct sim_options){.seed = seed, .verbose = o->verbose, .reach = o->reach, .kind = o->kind};
    o->nodes = 3 + (uint32_t)rng_below(&rng, 6);
    o->hosts = rng_below(&rng, 3) == 0 ? 1 + (uint32_t)rng_below(&rng, o->nodes) : 0;
    o->rounds = 2 + (uint32_t)rng_below(&rng, 4);
    o->hostile = rng_below(&rng, 4) == 0;
    for (uint32_t i = 0; i < 5; i++) o->faults |= 1u << rng_below(&rng, FAULT_DRAWN);
    if (rng_below(&rng, 4) == 0) o->faults |= FAULT_EMPTY;
    if (rng_below(&rng, 3) == 0) o->faults |= FAULT_HOSTILE;
    o->byzantine = rng_below(&rng, 2) == 0 && o->faults & FAULT_HOSTILE;
    o->older = rng_below(&rng, 4) == 0;
    if (rng_below(&rng, 6) == 0) o->faults |= FAULT_MAJORITY;
    static const uint32_t audits[] = {0, 5, 50};
    o->audits = audits[rng_below(&rng, 3)];
    if (o->kind && o->kind->trusts) {
        o->faults &= ~(uint32_t)FAULT_HOSTILE;
        o->byzantine = o->older = false;
        o->late = seed % 6 < 2;
    }
    o->beside = seed % 7 == 5 && !o->hostile && !(o->faults & FAULT_HOSTILE);
}
