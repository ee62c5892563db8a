// Dataset and parameters: finds which of them this peer has, and fetches the rest.
#include <string.h>

#include "runs/train/run_parts.h"
#include "runs/train/trainer.h"
#include "runs/train/voters.h"

// Finds durable copies of the parameters that the head names.
void run_params_find(struct run *r)
{
    r->params_here = r->inner_here = false;
    const struct round *round = r->before;
    if (round->valid && round->apply == STEP_DONE && round->number + 1 == r->head.round &&
        hash_equal(&round->params, &r->head.params)) {
        r->params_here = true;
        r->inner_here = round->apply_kept_inner;
    }
    for (uint32_t i = 0; i < r->durable_count; i++) {
        if (r->durable[i].round != r->head.round || !hash_equal(&r->durable[i].hash, &r->head.params)) continue;
        r->params_here = true;
        r->inner_here |= r->durable[i].inner;
    }
}

static void ask(struct run *r, enum work_fetched what, struct outbox *out)
{
    struct work_fetch fetch = {.run = r->job->run, .what = what, .round = r->head.round, .object = r->spec.dataset};
    if (what == FETCH_PARAMS) {
        fetch.round = r->catch_up.round;
        fetch.object = r->catch_up.params;
        fetch.outer = r->catch_up.outer;
    }
    outbox_work(out, WORK_FETCH, &fetch, sizeof fetch);
}

// The time until which a straggler tries to finish a round that the others have closed, which keeps its inner state.
static uint64_t straggles_until(const struct run *r)
{
    const struct round *round = r->before;
    if (!round->valid || !round->sums.decided || !round->params_here || round->number + 1 != r->head.round ||
        round->sums.self == UINT32_MAX || round->apply == STEP_DONE)
        return 0;
    const bool working = round->train == STEP_RUNNING || round->apply == STEP_RUNNING || reduce_complete(&round->sums);
    if (working) return r->head_ms + run_patience(r, 10 * RUN_STRAGGLE_MS);
    // On a slow line the sums are still on their way, and fetching the parameters would take at least twice as long.
    const uint64_t way_ms = r->rate ? 2 * reduce_result_bytes(&round->sums) / r->rate : 0;
    return r->head_ms + (way_ms > RUN_STRAGGLE_MS ? way_ms : RUN_STRAGGLE_MS);
}

void run_fetch(struct run *r, uint64_t now_ms, struct outbox *out)
{
    // it may otherwise take the only copy with it
    const bool wanted = !run_rests(r) || run_ended(r) || run_somebody_goes(r);
    const bool takes_part = r->current->sums.self != UINT32_MAX || catch_up_from_outside(r);
    const bool needs_params = wanted && takes_part && r->head.state != RUN_CANCELLED;
    // A download that was interrupted would be stale when it is next needed.
    if (!needs_params && !r->fetching && r->catch_up.stage == CATCH_UP_STATE) catch_up_stop(r);
    if (r->job->options->observe || !wanted) return;
    if (!r->dataset_here && !r->dataset_asked && !run_ended(r) && run_trainer(&r->spec)->needs_dataset) {
        if (now_ms < r->dataset_retry_ms) {
            run_wake(r, r->dataset_retry_ms);
        } else {
            r->dataset_asked = true;
            ask(r, FETCH_DATASET, out);
        }
    }
    if (!needs_params) return;
    catch_up_advance(r, out);
    if (r->params_here || r->fetching) return;
    const uint64_t straggles = straggles_until(r),
                   until = straggles > r->fetch_retry_ms ? straggles : r->fetch_retry_ms;
    if (now_ms < until) {
        run_wake(r, now_ms < straggles ? straggles : until);
        return;
    }
    if (!catch_up_begin(r, out)) return;
    r->fetching = true;
    ask(r, FETCH_PARAMS, out);
}

static void text_fetched(struct run *r, const struct work_result *result, uint64_t now_ms, struct outbox *out)
{
    r->dataset_asked = false;
    r->dataset_here = !result->err;
    if (result->err) r->dataset_retry_ms = now_ms + (result->fetch.no_text ? RUN_TEXT_MS : RUN_RETRY_MS);
    if (result->err && result->fetch.no_text) {
        r->no_text = true;
        job_unfit(r->job, now_ms, out);
    } else if (!result->err && r->no_text) {
        r->no_text = false;
        job_fit(r->job);
    }
}

void run_fetched(struct run *r, const struct work_result *result, uint64_t now_ms, struct outbox *out)
{
    if (result->fetch.what == FETCH_DATASET) {
        text_fetched(r, result, now_ms, out);
        return;
    }
    if (run_audit_params_fetched(r, result)) return;
    r->fetching = false;
    catch_up_fetched(r, result);
    if (result->err) {
        r->fetch_retry_ms = now_ms + RUN_RETRY_MS;
        if (result->err == CORE_ERR_NO_MEMORY && run_fails(r)) job_unfit(r->job, now_ms, out);
    } else if (result->round == r->head.round && hash_equal(&result->fetch.object, &r->head.params)) {
        if (!r->params_here) r->inner_here = false;
        r->params_here = true;
    }
}

// Each member asks the store to keep its own durable copy; the store decides where other copies go.
void run_keep(struct run *r, struct outbox *out)
{
    const bool over = run_ended(r);
    const enum keep_until until = over ? KEEP_UNTIL_REMOVED : KEEP_UNTIL_ENDED;
    if (r->kept == until || r->job->options->observe || r->current->sums.self == UINT32_MAX) return;
    if (r->head.state == RUN_CANCELLED || (over ? !r->params_here : !r->dataset_here)) return;
    r->kept = until;
    const struct keep_request request = {.job = r->job->run,
                                         .object = over ? r->head.params : r->spec.dataset,
                                         .size = over ? r->spec.elements * sizeof(float) : 0,
                                         .until = until};
    if (!hash_is_zero(&request.object)) outbox_keep(out, &request);
}

// ---- restart ----

void run_restore_params(struct run *r, uint64_t round, const struct core_hash *params_hash, bool inner)
{
    const uint32_t room = sizeof r->durable / sizeof r->durable[0];
    uint32_t at = 0;
    if (r->durable_count < room) {
        at = r->durable_count++;
    } else {  // keeps the newest ones, in whatever order the disk lists them
        for (uint32_t i = 1; i < room; i++)
            if (r->durable[i].round < r->durable[at].round) at = i;
        if (r->durable[at].round >= round) return;
    }
    r->durable[at].round = round;
    r->durable[at].hash = *params_hash;
    r->durable[at].inner = inner;
}

void run_restore_dataset(struct run *r)
{
    r->dataset_here = true;
}
