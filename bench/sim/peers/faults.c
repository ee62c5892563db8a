// Fault injection: faults and their times are drawn from the world's random stream until faults_end.
#include "bench/sim/peers/kind.h"
#include "bench/sim/peers/watch.h"

#include <string.h>

enum { FAULTS_TRIES = 8, FAULTS_SPARED_US = 2000000, COPY_RECORDS = 24 };

static bool on(const struct world *w, enum sim_fault fault)
{
    return w->options.faults & fault;
}

void faults_begin(struct world *w)
{
    uint32_t *odds = w->sim.odds;
    odds[SIM_DROPPED] = on(w, FAULT_DROP) ? sim_chance(&w->sim, 80) : 0;
    odds[SIM_DELAYED] = on(w, FAULT_DELAY) ? sim_chance(&w->sim, 40) : 0;
    odds[SIM_REORDERED] = on(w, FAULT_REORDER) ? sim_chance(&w->sim, 300) : 0;
    odds[SIM_DUPLICATED] = on(w, FAULT_DUPLICATE) ? sim_chance(&w->sim, 80) : 0;
    w->sim.unordered = odds[SIM_REORDERED] > 0;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_FAULT}, 2000000);
}

static uint32_t nodes_down(const struct world *w)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < w->options.nodes; i++) count += !w->nodes[i].sim->up;
    return count;
}

// Two sides; messages are lost between them both ways, or from one side to the other only.
static void split(struct world *w)
{
    bool side[WORLD_NODES];
    const uint32_t nodes = w->options.nodes, way = sim_chance(&w->sim, 4);
    for (uint32_t i = 0; i < nodes; i++) side[i] = sim_chance(&w->sim, 2);
    if (sim_chance(&w->sim, 3) == 0) {  // one peer alone
        memset(side, 0, sizeof side);
        side[sim_chance(&w->sim, nodes)] = true;
    }
    for (uint32_t i = 0; i < nodes; i++)
        for (uint32_t k = 0; k < nodes; k++)
            w->blocked[i][k] = side[i] != side[k] && (way > 1 || side[i] == (way == 1));
    w->report->faults[4]++;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_HEAL}, 1000000 + (uint64_t)sim_chance(&w->sim, 12000000));
}

static void crash(struct world *w, bool back_at_once)
{
    struct node *n = &w->nodes[sim_chance(&w->sim, w->options.nodes)];
    if (!n->sim->up || n->crash_in || nodes_down(w) >= (w->options.nodes + 1) / 2) return;
    n->crash_in = 1 + sim_chance(&w->sim, 60);  // some effects from now, wherever that is
    n->down_ms = back_at_once ? 20 + sim_chance(&w->sim, 800) : 2000 + sim_chance(&w->sim, 15000);
    w->report->faults[back_at_once ? 6 : 5]++;
}

static void fill_disk(struct world *w)
{
    struct node *n = &w->nodes[sim_chance(&w->sim, w->options.nodes)];
    if (n->disk.full) return;
    n->disk.full = true;
    w->report->faults[7]++;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_SPACE, .node = n->index},
             300000 + (uint64_t)sim_chance(&w->sim, 6000000));
}

static void stop_one(struct world *w)
{
    struct node *n = &w->nodes[sim_chance(&w->sim, w->options.nodes)];
    if (!n->sim->up || n->sim->paused_us > w->sim.now_us) return;
    n->sim->paused_us = w->sim.now_us + 200000 + (uint64_t)sim_chance(&w->sim, 12000000);
    w->report->faults[8]++;
}

static void rest_one(struct world *w)
{
    struct node *n = &w->nodes[sim_chance(&w->sim, w->options.nodes)];
    if (!n->sim->up || n->sim->paused_us > w->sim.now_us) return;
    w->report->faults[15]++;
    node_rests(n, true, sim_chance(&w->sim, 10000));
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_WAKE, .node = n->index},
             500000 + (uint64_t)sim_chance(&w->sim, 20000000));
}

static void turn_clock(struct world *w)
{
    struct node *n = &w->nodes[sim_chance(&w->sim, w->options.nodes)];
    if (!n->sim->up) return;
    n->ahead_ms += 500 + sim_chance(&w->sim, 300000);
    w->report->faults[9]++;
    n->sim->tick_us = w->sim.now_us + 1;
    sim_push(&w->sim, (struct sim_event){.kind = SIM_TICK, .node = n->index, .life = n->sim->life}, 1);
}

void faults_at_crash(struct node *n)
{
    struct world *w = n->world;
    if (w->calm) return;
    if (on(w, FAULT_LOSS) && sim_chance(&w->sim, 3) == 0) {
        w->report->faults[10]++;
        for (uint32_t i = 0; i < n->disk.param_count; i++) n->disk.params[i].inner = false;
    }
    n->stale = on(w, FAULT_STALE) && sim_chance(&w->sim, 3) == 0;
    n->empty = on(w, FAULT_EMPTY) && sim_chance(&w->sim, 3) == 0;
}

// The peers that will answer when `n` asks for its own votes; 0 if one may not, or if `n` can't store them.
static uint64_t who_can_tell(const struct node *n)
{
    const struct world *w = n->world;
    uint64_t who = 0;
    if (n->disk.full) return 0;
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        const struct node *other = &w->nodes[i];
        if (i == n->index || other->hostile) continue;
        if (!other->sim->up || other->crash_in || other->sim->paused_us > w->sim.now_us || other->disk.full) return 0;
        if (w->blocked[i][n->index] || w->blocked[n->index][i]) return 0;
        who |= UINT64_C(1) << i;
    }
    return who;
}

// Until it has been told. Over others that takes longer.
static void spare(struct node *n)
{
    struct world *w = n->world;
    n->untold = true;
    w->sim.spared_us = w->sim.now_us + (w->options.reach ? 3 * FAULTS_SPARED_US : FAULTS_SPARED_US);
}

// Whether the journal's last record may be lost: yes if the others have its votes and its statement. Not a commit, if
// the inner state that made it may be lost, too.
static bool may_forget(const struct node *n, const struct record *r, uint64_t who)
{
    struct core_hash run;
    const struct sim_kind *kind = n->world->options.kind;
    const bool word = r->kind == RUN_PERSIST_COMMIT, votes = r->kind == RUN_PERSIST_VOTE;
    if (word && on(n->world, FAULT_LOSS)) return false;
    if (word ? !kind->told : !votes && r->kind != RUN_PERSIST_DECISION) return true;
    memcpy(run.bytes, r->payload.data, sizeof run.bytes);
    const uint32_t before = world_look(n->world, &run);
    const bool told = word    ? kind->told(n, r->payload, who)
                      : votes ? watch_told(n->world->watch, n, r->payload, who)
                              : watch_known(n->world->watch, r->payload, who);
    world_look_at(n->world, before);
    return told;
}

// Whether an empty disk could not say again what it said to the run that is looked at, or that hasn't begun.
static bool binds(const struct node *n)
{
    const struct sim_kind *kind = n->world->options.kind;
    return !watch_height(n->world->watch) || (kind->spoke && kind->spoke(n));
}

// A new disk, under the same key. Its commit of the round can't be made again, so that must not have been sent.
static bool empty_disk(struct node *n, uint64_t who)
{
    struct world *w = n->world;
    for (uint32_t i = 0; i < w->run_count; i++) {
        const uint32_t before = world_look_at(w, i);
        const bool bound = binds(n);
        world_look_at(w, before);
        if (bound) return false;
    }
    for (uint32_t i = 0; i < n->disk.record_count; i++)
        if (n->disk.records[i].kind == RUN_PERSIST_VOTE && !may_forget(n, &n->disk.records[i], who)) return false;
    disk_wipe(&n->disk);
    w->report->faults[12]++;
    spare(n);
    return true;
}

// An older copy of its disk was put back, and it sees nobody for longer than it takes others for living. What it
// decided alone since then it must not decide again: whoever copies a home leaves a mark (node/home/clone_check.h).
static bool copy_cut_off(struct node *n)
{
    struct world *w = n->world;
    uint64_t who = 0;
    if (w->victim != UINT32_MAX || w->run_count > 1) return false;  // it waits for all of them
    for (uint32_t i = 0; i < w->options.nodes; i++)
        if (i != n->index && w->nodes[i].sim->up && !w->nodes[i].hostile && !w->nodes[i].crash_in &&
            !w->nodes[i].disk.full)
            who |= UINT64_C(1) << i;
    uint32_t count = 0, heights = 0;
    for (; count < COPY_RECORDS && count + 1 < n->disk.record_count; count++) {
        const struct record *r = &n->disk.records[n->disk.record_count - 1 - count];
        const bool height = r->kind == RUN_PERSIST_VOTE || r->kind == RUN_PERSIST_DECISION;
        if (r->kind == RUN_PERSIST_COMMIT || !may_forget(n, r, who) || (height && !watch_alone(w->watch, r->payload)))
            break;
        heights += height;
    }
    if (!heights) return false;
    disk_forget(&n->disk, count);
    n->copied = true;
    const uint64_t until_us = 12000000 + (uint64_t)sim_chance(&w->sim, 20000000);
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        w->blocked[i][n->index] = w->blocked[n->index][i] = i != n->index;
        disk_sync(&w->nodes[i].disk);
    }
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_HEAL}, until_us);
    w->sim.spared_us = w->sim.now_us + until_us + FAULTS_SPARED_US;
    w->report->faults[11]++;
    return true;
}

// An older copy of its disk was put back while the others are up, and they are left alone until they have told it.
void faults_at_boot(struct node *n)
{
    struct world *w = n->world;
    for (uint32_t i = 0; i < w->options.nodes; i++)  // another peer may need data that only this one has
        if (i != n->index && w->nodes[i].copied) n->stale = n->empty = false;
    if (n->stale && !w->calm && sim_chance(&w->sim, 2) && copy_cut_off(n)) {
        n->stale = n->empty = false;
        return;
    }
    const uint64_t who = (n->stale || n->empty) && !w->calm ? who_can_tell(n) : 0;
    const bool empty = n->empty;
    n->stale = n->empty = false;
    if (!who || (empty && empty_disk(n, who))) return;
    uint32_t count = 0;
    for (uint32_t most = sim_chance(&w->sim, 12); count < most && count + 1 < n->disk.record_count; count++)
        if (!may_forget(n, &n->disk.records[n->disk.record_count - 1 - count], who)) break;
    if (!count) return;
    disk_forget(&n->disk, count);
    w->report->faults[11]++;
    spare(n);
}

// Fetching a long chain takes longer still. If the only member that has the lost decisions fails meanwhile, they are
// gone: no protocol survives that (runs/ledger/chain/recall.c).
static void spare_longer(struct world *w)
{
    for (struct node *n = w->nodes; n < w->nodes + w->options.nodes && w->sim.now_us >= w->sim.spared_us; n++) {
        n->untold = n->untold && n->sim->up && peer_recalls(n->peer);
        if (n->untold) spare(n);
    }
}

void faults_next(struct world *w)
{
    if (w->calm) return;
    spare_longer(w);
    if (w->sim.now_us < w->sim.spared_us) {
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_FAULT}, w->sim.spared_us - w->sim.now_us);
        return;
    }
    if (on(w, FAULT_REST) && sim_chance(&w->sim, 2)) rest_one(w);
    bool split_now = false;
    for (uint32_t i = 0; i < w->options.nodes; i++)
        for (uint32_t k = 0; k < w->options.nodes; k++) split_now |= w->blocked[i][k];
    static const enum sim_fault kinds[] = {FAULT_PARTITION, FAULT_CRASH, FAULT_RESTART,
                                           FAULT_DISK,      FAULT_PAUSE, FAULT_CLOCK};
    for (uint32_t tries = 0; tries < FAULTS_TRIES; tries++) {
        const enum sim_fault kind = kinds[sim_chance(&w->sim, 6)];
        if (!on(w, kind) || (kind == FAULT_PARTITION && split_now)) continue;
        if (kind == FAULT_PARTITION)
            split(w);
        else if (kind == FAULT_DISK)
            fill_disk(w);
        else if (kind == FAULT_PAUSE)
            stop_one(w);
        else if (kind == FAULT_CLOCK)
            turn_clock(w);
        else
            crash(w, kind == FAULT_RESTART);
        break;
    }
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_FAULT}, 200000 + (uint64_t)sim_chance(&w->sim, 3000000));
}

void faults_heal(struct world *w)
{
    memset(w->blocked, 0, sizeof w->blocked);
}

void faults_end(struct world *w)
{
    w->calm = true;
    w->calm_us = w->sim.now_us;
    memset(w->sim.odds, 0, sizeof w->sim.odds);
    w->sim.unordered = false;
    faults_heal(w);
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        if (w->nodes[i].down_ms != WORLD_FOR_EVER) w->nodes[i].crash_in = 0;
        if (w->nodes[i].disk.full) node_space(&w->nodes[i]);
        if (w->nodes[i].rests) node_rests(&w->nodes[i], false, 0);
    }
    hostile_end(w);
    if (w->options.broken == BREAK_PROGRESS)
        for (uint32_t i = 0; i < w->options.nodes; i++)
            for (uint32_t k = 0; k < w->options.nodes; k++) w->blocked[i][k] = i != k && i >= w->options.nodes / 2;
}

// One peer dies permanently, and some others restart: data that only they had is lost.
static void kill_one(struct world *w)
{
    w->nodes[w->victim].crash_in = 1 + sim_chance(&w->sim, 40);
    w->nodes[w->victim].down_ms = WORLD_FOR_EVER;
    for (uint32_t i = 0; i < w->options.nodes / 2; i++) {
        struct node *n = &w->nodes[sim_chance(&w->sim, w->options.nodes)];
        if (!n->sim->up || n->crash_in) continue;
        n->crash_in = 1 + sim_chance(&w->sim, 40);
        n->down_ms = 20 + sim_chance(&w->sim, 300);
    }
    w->report->faults[5]++;
}

static void lose_majority(struct world *w)
{
    uint32_t left = w->options.nodes;
    for (uint32_t i = 0; i < w->options.nodes && 2 * left >= w->options.nodes; i++) {
        struct node *n = &w->nodes[i];
        left--;
        if (!n->sim->up || n->crash_in || n->hostile) continue;
        n->crash_in = 1 + sim_chance(&w->sim, 20);
        n->down_ms = JOB_STUCK_MS + 5000 + sim_chance(&w->sim, 25000);
    }
    w->report->faults[14]++;
    if (sim_chance(&w->sim, 2))
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_COMMAND, .number = 5},
                 (JOB_STUCK_MS + 2000) * UINT64_C(1000));
}

// 0 pause, 1 resume, 2 a peer leaves the run, 3 one dies, 4 most are away for a while, 5 the last one cancels it.
void faults_command(struct world *w, uint32_t which)
{
    if (which == 3 || which == 4) {
        if (which == 3)
            kill_one(w);
        else
            lose_majority(w);
        return;
    }
    static const enum run_command_kind kinds[] = {[0] = RUN_PAUSE, [1] = RUN_RESUME, [5] = RUN_CANCEL};
    struct node *n = &w->nodes[which == 2   ? w->leaver
                               : which == 5 ? w->options.nodes - 1
                                            : sim_chance(&w->sim, w->options.nodes)];
    if (!node_job(n) || peer_persist_halted(n->peer)) {
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_COMMAND, .number = which}, 700000);
        return;
    }
    if (which == 2) {
        peer_leave(n->peer, node_ms(n), &w->out);
        w->report->leaves++;
    } else {
        enum core_err err = peer_run_command(n->peer, &w->run, kinds[which], node_ms(n), &w->out);
        if (!err) w->report->commands++;
        w->cancelled |= !err && which == 5;
    }
    node_finish(n);
    if (which == 0)
        sim_push(&w->sim, (struct sim_event){.kind = WORLD_COMMAND, .number = 1},
                 1000000 + (uint64_t)sim_chance(&w->sim, 4000000));
}
