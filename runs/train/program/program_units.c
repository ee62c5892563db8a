#include "runs/train/program/program_units.h"

#include "core/check.h"
#include "runs/train/program/program_deal.h"

enum {
    LATE_PART = 16,           // a unit may exceed the planned length by this part
    THIN_BYTES_PER_MS = 250,  // the deadline allows for a line of 2 Mbit/s
};

static uint32_t others_committed(const struct round *round, uint32_t least_steps)
{
    uint32_t count = 0;
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX && round->valid; slot++) {
        const struct signed_commit *c = &round->commits[slot];
        count += slot != round->sums.self && c->here && commit_steps(&c->commit) >= least_steps;
    }
    return count;
}

bool run_lacks_program(const struct run *r)
{
    return r->program == PROGRAM_NONE;
}

bool run_program_leaves(const struct run *r)
{
    const uint32_t trainers = run_lacks_program(r) ? others_committed(r->before, 1) : 0;
    return trainers && trainers > ledger_quorum(r->spec.fault_model, trainers);
}

uint64_t run_program_deadline_ms(const struct run *r, bool has_quorum)
{
    (void)has_quorum;
    if (r->head.member_count <= 1) return 0;
    const uint64_t length_ms = program_deal(&r->current->manifest, &r->spec).length_us / 1000;
    return r->spec.deadline_ms + 2 * length_ms + r->spec.elements / THIN_BYTES_PER_MS;
}

static void begin(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    struct commit before;
    if (round->sums.own_lost || r->job->options->observe || chain_recalling(r->job->chain)) return;
    if (run_commit_restored(r, round, &before) || round->commits[round->sums.self].here) {
        reduce_own_lost(&round->sums);
        return;
    }
    const bool may_work = !r->job->unfit && !run_rests(r) && (!r->job->hold || run_lacks_program(r));
    if (!may_work || !r->params_here || round->sums.decided) return;
    if (now_ms < round->train_retry_ms) {
        run_wake(r, round->train_retry_ms);
        return;
    }
    const struct program_deal deal = program_deal(&round->manifest, &r->spec);
    struct work_train work = run_work_of(r, round, &round->manifest, round->sums.self);
    work.gives_buffers = round->manifest.members[deal.largest].slot == work.slot;
    const uint64_t length_ms = deal.length_us / 1000 + 1;
    const bool has_plan = deal.length_us && round->manifest.member_count > 1;
    // Steps that an epoch's last round leaves over cost a round of their own.
    const uint64_t grace_ms = length_ms / LATE_PART + (deal.ends_epoch ? length_ms / 2 : 0);
    round->due_ms = has_plan ? now_ms + length_ms + grace_ms : UINT64_MAX;
    round->hurried = round->passes = false;
    round->train = STEP_RUNNING;
    reduce_own_here(&round->sums, false);
    outbox_work(out, WORK_TRAIN, &work, sizeof work);
}

static void hurry(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    const bool is_due = now_ms >= round->due_ms;
    const bool others_go_on = others_committed(r->before, 1) || others_committed(round, 0) || run_somebody_comes(r);
    const bool is_awaited = run_lacks_program(r) ? others_go_on : is_due && others_committed(round, 1);
    const bool passes = is_awaited || run_rests(r) || r->trains_to_admit;
    if (!is_due) run_wake(r, round->due_ms);
    if (!passes && (!is_due || round->hurried)) return;
    const struct work_hurry work = {.run = r->job->run, .round = round->number, .may_be_empty = passes};
    round->hurried = true;
    round->passes = passes;
    outbox_work(out, WORK_HURRY, &work, sizeof work);
}

void run_program_unit(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    check(round->sums.self != UINT32_MAX);
    if (round->train == STEP_NONE) begin(r, round, now_ms, out);
    if (round->train == STEP_RUNNING && !round->passes) hurry(r, round, now_ms, out);
}
