// Personal machines: each runs for a while, announces that it stops, waits until the others have what they need from
// it, and sleeps. Sometimes its owner uses it, and it rests (runs/run_requests.h). Together with other faults, all
// times are short; without them, nights have realistic lengths, with rounds of seconds.
//
// Checks: decisions continue whenever the deciding members are present, and rounds whenever one of them computes.
#include "core/check.h"
#include "bench/sim/peers/kind.h"
#include "bench/sim/peers/watch.h"

enum {
    NIGHT_UP_MS = 8000,  // at least
    NIGHT_MORE_MS = 40000,
    NIGHT_LONG_MS = 180000,  // in place of it, alone
    NIGHT_WAIT_MS = 5000,    // longest time for the handover
    NIGHT_LOOK_MS = 100,
    NIGHT_GIVES_MS = 10000,     // time limit of current work when the owner wants the machine
    NIGHT_STALL_MS = 60000,     // of them there, without a decision
    NIGHT_PATIENCE_MS = 45000,  // two deadlines: to detect dead members, and to include returning ones
};

enum { NIGHT_GO, NIGHT_REST, NIGHT_CHECK };

bool nights_alone(const struct world *w)
{
    return w->options.nights && !w->options.faults;
}

static uint32_t some_ms(struct world *w)
{
    return NIGHT_UP_MS + sim_chance(&w->sim, nights_alone(w) ? NIGHT_LONG_MS : NIGHT_MORE_MS);
}

static void again(struct world *w, uint32_t node, uint32_t what, uint64_t in_ms)
{
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_NIGHT, .node = node, .number = what}, in_ms * 1000);
}

void nights_begin(struct world *w)
{
    if (!w->options.nights) return;
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        again(w, i, NIGHT_GO, some_ms(w));
        again(w, i, NIGHT_REST, some_ms(w));
    }
    if (nights_alone(w)) again(w, 0, NIGHT_CHECK, 1000);
}

struct job_availability nights_here(const struct node *n)
{
    return (struct job_availability){
        .battery = n->world->options.nights && n->index % 3 == 1, .leaving_soon = n->going_ms, .since_ms = n->woken_ms};
}

static void stalls(struct world *w)
{
    const uint64_t height = watch_height(w->watch);
    bool works = false;
    for (uint32_t i = 0; i < w->options.nodes; i++) works |= w->nodes[i].sim->up && !w->nodes[i].rests;
    if (height != w->night_height || !works || !watch_quorum_there(w->watch)) {
        w->night_idle_ms = height != w->night_height ? 0 : w->night_idle_ms;
        w->night_height = height;
    } else if (height && (w->night_idle_ms += 1000) > NIGHT_STALL_MS) {
        world_fail(w, "nights: nothing was decided after height %llu, though those are there that may",
                   (unsigned long long)height);
    }
}

static void go(struct world *w, struct node *n)
{
    if (!n->sim->up || n->hostile) {
        again(w, n->index, NIGHT_GO, NIGHT_UP_MS);
        return;
    }
    const uint64_t now_ms = world_ms(w);
    if (!n->going_ms) {
        n->going_ms = now_ms;
        const struct job_availability availability = nights_here(n);
        peer_availability_set(n->peer, &availability, node_ms(n), &w->out);
        node_finish(n);
    } else if (peer_may_go(n->peer) || now_ms > n->going_ms + NIGHT_WAIT_MS) {
        w->report->nights++;
        w->report->held += now_ms > n->going_ms + NIGHT_WAIT_MS;
        n->down_ms = some_ms(w);
        again(w, n->index, NIGHT_GO, n->down_ms + some_ms(w));
        disk_sync(&n->disk);  // it ends in order
        node_crash(n);
        return;
    }
    again(w, n->index, NIGHT_GO, NIGHT_LOOK_MS);
}

static void rest(struct world *w, struct node *n)
{
    again(w, n->index, NIGHT_REST, some_ms(w));
    if (!n->sim->up || n->hostile) return;
    const bool broken = w->options.broken == BREAK_PROGRESS;  // it rests permanently, but is listed as working
    w->report->faults[15] += !n->rests;
    node_rests(n, !n->rests || broken, sim_chance(&w->sim, NIGHT_GIVES_MS));
    n->rests &= !broken;
}

void nights_event(struct world *w, const struct sim_event *e)
{
    const bool over = w->calm || w->options.kind->state(w) >= RUN_DONE;
    struct node *n = &w->nodes[e->node];
    if (over && n->sim->up && n->going_ms) {  // it stays up
        n->going_ms = 0;
        const struct job_availability availability = nights_here(n);
        peer_availability_set(n->peer, &availability, node_ms(n), &w->out);
        node_finish(n);
    }
    if (over && n->rests) node_rests(n, false, 0);
    if (over) return;
    switch (e->number) {
    case NIGHT_GO: go(w, n); break;
    case NIGHT_REST: rest(w, n); break;
    default: stalls(w); again(w, 0, NIGHT_CHECK, 1000);
    }
}

void nights_watch(struct world *w)
{
    const uint64_t now = w->sim.now_us, round = w->options.kind->round(w);
    if (round != w->night_round) w->night_us = now;
    w->night_round = round;
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        struct node *n = &w->nodes[i];
        const struct job *j = node_job(n);
        if (!j || n->rests || chain_alive(j->chain) < chain_quorum(j->chain)) n->works_us = now;
        const uint64_t since = n->works_us > w->night_us ? n->works_us : w->night_us, ms = (now - since) / 1000;
        if (ms > w->report->night_ms) w->report->night_ms = ms;
        if (ms > NIGHT_PATIENCE_MS) world_fail(w, "nights: peer %u is there and computes, and no round closes", i);
    }
}
