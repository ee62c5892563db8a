// A voter of a reduced task (reduction.h): what it hears from holders and roots, and the step that it proposes.
//
// A small total is cut each second at first, and more rarely as the chain grows. A large one costs the lines more, so
// it is cut after each quarter of the parts, or after a time that grows with its size.
#include <stdlib.h>
#include <string.h>

#include "runs/task/reduction.h"
#include "runs/task/verdict_parts.h"

enum {
    LOOK_MS = 250,  // interval of checks which holders are present
    CUT_MS = 1000,
    CUTS_TO_SLOW = 60,  // the interval grows by CUT_MS with so many cuts
    CUT_MOST_MS = 600000,
    BYTES_A_MS = 4,    // of large totals, between the quarters
    LARGE_LIST = 300,  // numbers, while there is no total to judge by
    MISSED_MOST = 8,   // totals in a row without a holder that seems present: its sums don't get through
    ROOTS_TRIED = 4,   // cuts that fail before the task's maker is the root again
};

void task_steps_heard(struct task_job *m, const struct statement *statement, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    struct task_holder *h = task_holder_find(m, &statement->author);
    struct reader in = reader_over(statement->body.data, statement->body.size);
    const bool root = r->cut.height && id_equal(&statement->author, &r->cut.root);
    struct task_step step;
    if (statement->what == TASK_STATEMENT_RESIGNS || statement->what == TASK_STATEMENT_HURRIES) {
        if (!h || read_u32(&in) != h->void_height || !(h->open + h->closed)) return;
        *(statement->what == TASK_STATEMENT_RESIGNS ? &h->resigned : &r->hurried) = true;
        r->look_ms = 0;
    } else if (statement->what == TASK_STATEMENT_LOST && (root || id_equal(&statement->author, &m->spec.creator))) {
        const struct core_hash hash = read_hash(&in);
        r->lost |= !task_step_carries_total(&r->total) && hash_equal(&hash, &r->total.hash);
    } else if (statement->what == TASK_STATEMENT_TOTAL && root) {
        r->root_ms = now_ms;
        task_step_read(&in, &step);
        if (r->announced || !reader_finished(&in) || step.kind != TASK_STEP_TOTAL || !task_step_follows(m, &step))
            return;
        r->announced = malloc(in.size);
        r->announced_size = in.size;
        if (r->announced) memcpy(r->announced, in.data, in.size);
    }
}

void task_say(struct task_job *m, enum task_statement what, struct slice body, uint64_t now_ms, struct outbox *out)
{
    task_broadcast(m, what, body, out);
    task_steps_heard(m, &(struct statement){.author = *task_self_id(m), .what = (uint16_t)what, .body = body}, now_ms);
}

// ---- holders that are lost ----

static bool is_void(const struct task_job *m, uint32_t holder, uint64_t now_ms)
{
    const struct task_holder *h = &m->reduction->holders[holder];
    const bool lost = h->resigned || h->missed >= MISSED_MOST || (h->gone_ms && now_ms >= h->gone_ms + TASK_GONE_MS);
    return lost && h->open + h->closed && !task_set_has(&m->reduction->cut.set, holder);
}

// A holder that is about to stop can't wait for its audit.
static bool joins_cut(const struct task_job *m, const struct task_holder *h)
{
    return !h->gone_ms && !h->resigned && (m->reduction->hurried || task_worker_is_tried(m, &h->id));
}

static void look_around(struct task_job *m, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    if (r->held) task_wake(m, now_ms < r->look_ms ? r->look_ms : now_ms + LOOK_MS);
    if (now_ms < r->look_ms) return;
    r->look_ms = now_ms + LOOK_MS;
    r->wants_void = false;
    r->present = 0;
    for (uint32_t i = 0; i < r->holder_count; i++) {
        struct task_holder *h = &r->holders[i];
        if (!chain_gone(m->job->chain, &h->id))
            h->gone_ms = 0;
        else if (!h->gone_ms)
            h->gone_ms = now_ms;
        r->wants_void |= is_void(m, i, now_ms);
        if (joins_cut(m, h)) r->present += h->open + h->closed;
    }
}

// ---- cuts ----

bool task_is_large(const struct task_job *m)
{
    const struct task_reduction *r = m->reduction;
    if (!r || r->total.size) return r && r->total.size > TASK_SMALL_TOTAL;
    return (uint32_t)r->shape >> 2 > LARGE_LIST;
}

// `counting`: parts that count by the same value.
static bool is_due(struct task_job *m, uint32_t counting, uint64_t now_ms)
{
    const struct task_reduction *r = m->reduction;
    const uint64_t size = r->total.size ? r->total.size : 10 * (uint64_t)((uint32_t)r->shape >> 2);
    const uint64_t growing_ms = CUT_MS + (uint64_t)CUT_MS * r->cuts / CUTS_TO_SLOW + r->holder_count;
    const uint64_t sized_ms = task_is_large(m) && size / BYTES_A_MS > growing_ms ? size / BYTES_A_MS : growing_ms;
    const uint64_t due_ms = r->cut_ms + (sized_ms < CUT_MOST_MS ? sized_ms : CUT_MOST_MS);
    const bool are_all_in = m->verdicts ? !m->verdicts->unsettled : m->counted + counting == m->spec.parts;
    if (!r->present) return counting && are_all_in;
    task_wake(m, due_ms > now_ms ? due_ms : UINT64_MAX);
    if (now_ms >= due_ms || r->hurried) return true;
    // A cut that has failed isn't repeated at once.
    if (r->failed_cuts && now_ms < r->cut_ms + CUT_MS) return false;
    return are_all_in || (task_is_large(m) && 4 * r->present >= task_spec_distinct(&m->spec));
}

// The task's maker shows the total, and a keeper has the previous one. Where these fail, holders take turns: a root
// adds at least its own fold.
static struct core_id choose_root(const struct task_job *m, const struct task_set *set)
{
    const struct task_reduction *r = m->reduction;
    const struct chain *chain = m->job->chain;
    if (r->failed_cuts % ROOTS_TRIED == 0) {
        if (!chain_gone(chain, &m->spec.creator)) return m->spec.creator;
        for (uint32_t i = 0; i < r->total.keeper_count; i++)
            if (!chain_gone(chain, &r->total.keepers[i])) return r->total.keepers[i];
    }
    for (uint32_t i = 0; i < r->holder_count; i++) {
        const uint32_t at = (r->failed_cuts + i) % r->holder_count;
        if (task_set_has(set, at)) return r->holders[at].id;
    }
    return task_spec_has_reader(&m->spec, task_self_id(m)) ? *task_self_id(m) : m->spec.creator;
}

void task_steps_plan(struct task_job *m, uint32_t counting, uint64_t now_ms, struct task_step *step)
{
    struct task_reduction *r = m->reduction;
    look_around(m, now_ms);
    const bool rootless =
        r->cut.height && (chain_gone(m->job->chain, &r->cut.root) || now_ms >= r->root_ms + TASK_GONE_MS);
    if (r->announced) {
        struct reader in = reader_over(r->announced, r->announced_size);
        task_step_read(&in, step);
    } else if (r->lost) {
        *step = (struct task_step){.kind = TASK_STEP_LOST, .hash = r->total.hash};
    } else if (r->wants_void) {
        *step = (struct task_step){.kind = TASK_STEP_VOID};
        for (uint32_t i = 0; i < r->holder_count; i++)
            if (is_void(m, i, now_ms)) task_set_add(&step->set, i);
    } else if (rootless || (!r->cut.height && is_due(m, counting, now_ms))) {
        *step = (struct task_step){.kind = TASK_STEP_CUT};
        for (uint32_t i = 0; i < r->holder_count; i++)
            if (joins_cut(m, &r->holders[i])) task_set_add(&step->set, i);
        step->root = choose_root(m, &step->set);
    }
}
