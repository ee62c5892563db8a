// Wrong peers in the world of tasks.h, and the checks of an arbitrated task's verdicts (runs/task/verdict_parts.h).
#include <stdlib.h>

#include "core/check.h"
#include "runs/task/verdicts.h"
#include "bench/sim/peers/task_values.h"
#include "bench/sim/peers/tasks_world.h"

static bool is_wrong_peer(const struct crowd *w, uint32_t node)
{
    return node >= 1 && node <= w->o->wrong;
}

static bool gets_wrong(const struct crowd *w, uint32_t node, uint32_t part)
{
    struct rng rng = rng_from(w->o->seed ^ (uint64_t)node << 32, TASK_PARTS_MAX + part);
    return is_wrong_peer(w, node) && rng_below(&rng, 100) < w->o->wrong_percent;
}

// Each wrong peer has results of its own.
void tasks_give_result(const struct crowd *w, uint32_t node, uint32_t copy, struct task_reply *reply)
{
    const uint32_t part = copy % w->o->parts, shift = gets_wrong(w, node, part) ? node : 0;
    if (w->o->reduce)
        task_values_give(reply, part + shift, w->o->reduce);
    else
        reply->size = shift;
}

static uint32_t node_of(const struct crowd *w, const struct core_id *id)
{
    return sim_find(&w->sim, id);
}

static uint32_t copies_of(const struct task_verdict *v)
{
    if (v->kind == TASK_UNCHECKED) return 1;
    return v->kind == TASK_OUTVOTED ? 3 : 2;
}

static bool is_convicted(const struct crowd *w, uint32_t node)
{
    struct task_conviction c;
    for (uint32_t i = 0; task_conviction_at(w->peers[0].job, i, &c); i++)
        if (node_of(w, &c.worker) == node) return true;
    return false;
}

static void check_copies(struct crowd *w, uint32_t part, const struct task_verdict *v)
{
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < copies_of(v); i++) {
        wrong += gets_wrong(w, node_of(w, &v->copies[i].worker), part);
        for (uint32_t k = 0; k < i; k++)
            if (id_equal(&v->copies[i].worker, &v->copies[k].worker))
                tasks_fail(w, "one peer has two copies of part %u", part);
    }
    if (v->kind == TASK_AGREED && wrong) tasks_fail(w, "a wrong copy of part %u agrees", part);
    if (v->kind > TASK_AGREED && !wrong) tasks_fail(w, "the right copies of part %u differ", part);
    if (v->kind == TASK_OUTVOTED && !gets_wrong(w, node_of(w, &v->copies[v->outvoted].worker), part))
        tasks_fail(w, "the right copy of part %u is outvoted", part);
    if (v->kind == TASK_OUTVOTED && v->differs != !w->o->fast)
        tasks_fail(w, "only a kernel's majority may stand, but not so in part %u", part);
}

static void compare_verdicts(struct crowd *w, uint32_t part, const struct task_verdict *makers)
{
    for (uint32_t i = 1; i < w->o->nodes; i++) {
        struct task_verdict v;
        if (w->peers[i].left_ms) continue;
        const bool is_same = task_part_verdict(w->peers[i].job, part, &v) && v.kind == makers->kind &&
                             id_equal(&v.copies[v.standing].worker, &makers->copies[makers->standing].worker);
        if (!is_same) tasks_fail(w, "peer %u has another verdict on part %u", i, part);
    }
}

// By peer: its first copies, and how many of them were audited.
struct share {
    uint32_t parts, audited;
};

static void count_verdict(struct crowd *w, uint32_t part, const struct task_verdict *v, struct share *shares)
{
    struct tasks_report *r = w->report;
    const uint32_t first = node_of(w, &v->copies[0].worker);
    const bool is_audited = v->kind != TASK_UNCHECKED;
    shares[first].parts++;
    shares[first].audited += is_audited;
    r->audited += is_audited;
    r->differing += v->differs;
    r->wrong_parts += is_wrong_peer(w, first);
    r->wrong_audited += is_wrong_peer(w, first) && is_audited;
    r->caught += v->differs && gets_wrong(w, first, part);
    r->missed += !v->differs && gets_wrong(w, node_of(w, &v->copies[v->standing].worker), part);
}

bool tasks_check_verdicts(struct crowd *w)
{
    struct share *shares = calloc(w->o->nodes, sizeof *shares);
    check(shares);
    w->report->decisions = chain_count(w->peers[0].job->chain);
    for (uint32_t part = 0; part < w->o->parts && !w->report->failed; part++) {
        struct task_verdict v;
        if (!task_part_verdict(w->peers[0].job, part, &v)) {
            tasks_fail(w, "part %u has no verdict", part);
            break;
        }
        check_copies(w, part, &v);
        compare_verdicts(w, part, &v);
        count_verdict(w, part, &v, shares);
    }
    for (uint32_t i = 0; i < w->o->nodes; i++) {
        w->report->convicted += is_convicted(w, i);
        if (is_convicted(w, i) && (!is_wrong_peer(w, i) || !w->o->fast)) tasks_fail(w, "peer %u is convicted", i);
        if (is_convicted(w, i) && w->o->audits && shares[i].parts) tasks_fail(w, "convicted peer %u has parts", i);
        if (shares[i].parts && !shares[i].audited) tasks_fail(w, "no part of peer %u was audited", i);
    }
    free(shares);
    return !w->report->failed && !w->report->differing && !w->report->missed;
}
