// From the cut to the next manifest: the sums (gossip/reduce), the outer step, the held-out loss, the proposal.
#include <string.h>

#include "core/check.h"
#include "runs/train/run_parts.h"

// In runs of level 0: the held-out loss is due after this round, and this peer has to measure it as the first live
// proposer of the manifest.
static bool evaluation_due(const struct run *r, const struct round *round, bool *mine)
{
    const uint64_t after = round->number + 1;
    *mine = false;
    if (r->spec.level > 0 || !r->spec.val_every || (after % r->spec.val_every && after != r->spec.rounds)) return false;
    struct core_id ids[RUN_MEMBERS_MAX];
    uint8_t order[LEDGER_MEMBERS_MAX];
    const uint32_t count = round->manifest.member_count;
    for (uint32_t i = 0; i < count; i++) ids[i] = round->manifest.members[i].id;
    ledger_proposer_order(order, &r->job->run, round->cut_height + 1, ids, count);
    for (uint32_t i = 0; i < count; i++) {
        if (run_gone(r, &ids[order[i]])) continue;
        *mine = id_equal(&ids[order[i]], &r->job->options->key->id);
        break;
    }
    return true;
}

static void ask_apply(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    if (round->apply != STEP_NONE || !round->params_here || !reduce_complete(&round->sums)) return;
    const bool counted = round->sums.set & SLOT(round->sums.self), carries = run_spec_carries(&r->spec);
    // After a restart this peer first computes its own update again, which also gives the inner state for the next
    // round.
    const bool will_train = round == r->current && round->train == STEP_NONE && !round->sums.own_lost &&
                            !round->train_retry_ms && r->dataset_here && !r->job->options->observe;
    if (carries && counted && (round->train == STEP_RUNNING || will_train)) return;
    if (now_ms < round->apply_retry_ms) {
        run_wake(r, round->apply_retry_ms);
        return;
    }
    struct work_apply work = {
        .top = reduce_sum_key(&round->sums, reduce_top_level(&round->sums), 0, 0),
        .params_hash = round->manifest.params,
        .round = round->number,
        .elements = r->spec.elements,
        .weight = round->sums.weight,
        .attempt = round->sums.attempt,
        .shards = round->sums.shards,
        .bits = reduce_sum(&round->sums, reduce_top_level(&round->sums), 0, 0)->bits,
        .tensors = r->spec.tensors,
        .sparse = round->manifest.sparse,
        .keep_inner = carries && counted && round->train == STEP_DONE,
    };
    (void)evaluation_due(r, round, &work.evaluate);
    memcpy(work.exponents, round->manifest.exponents, work.tensors);
    round->apply = STEP_RUNNING;
    round->apply_kept_inner = work.keep_inner;
    outbox_work(out, WORK_APPLY, &work, sizeof work);
}

static void propose_manifest(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    const uint64_t height = chain_height(r->job->chain);
    if (!round->rechecked) {
        round->rechecked = true;
        chain_recheck(r->job->chain, now_ms, out);
        if (chain_height(r->job->chain) != height) return;
    }
    bool mine;
    const bool due = evaluation_due(r, round, &mine);
    if (due && !mine && !round->evaluated && now_ms < round->applied_ms + RUN_EVALUATE_MS) {
        run_wake(r, round->applied_ms + RUN_EVALUATE_MS);
        return;
    }
    run_offer_manifest(r, now_ms, out);
}

// ---- lost contributions ----
//
// A member that can't find a contribution reports that in its messages about the head and proposes a cut without it.
// The others don't rely on that: they look for the contribution themselves. They agree only if they don't find it
// either; if they do, everybody can get it. So a false report costs one transfer, not the round.

static void tell_lost(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    round->lost_told = round->sums.lost;
    event_emit(&r->job->options->events, "round.lost", EV_HASH("run", &r->job->run), EV_U64("round", round->number),
               EV_U64("slots", round->sums.lost));
    chain_send_head_to_all(r->job->chain, out);
    chain_recheck(r->job->chain, now_ms, out);
}

static void report_lost(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    const uint64_t height = chain_height(r->job->chain);
    reduce_look_for_doubted(&round->sums, now_ms, out);
    if (round->sums.lost & ~round->lost_told) tell_lost(r, round, now_ms, out);
    // This peer can't compute the sum itself, but another one may have the result.
    if (round->sums.lost) reduce_trust(&round->sums);
    // Proposes the rest of the cut; an empty cut makes the round collect again.
    if (chain_height(r->job->chain) == height && round->sums.lost)
        run_offer_cut(r, round->sums.set & ~round->sums.lost, round->sums.attempt + 1, now_ms, out);
}

// ---- steps after the cut ----

void run_finish(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out)
{
    if (!round->sums.decided || round->sums.self == UINT32_MAX) return;
    if (r->job->unfit || run_rests(r)) {  // it votes for the parameters of the others
        if (round == r->current) chain_pass(r->job->chain, now_ms, out);
        return;
    }
    if (round == r->current) round->params_here = r->params_here;
    reduce_advance(&round->sums, now_ms, out);
    if (round == r->current) run_dispute(r, round);
    ask_apply(r, round, now_ms, out);
    if (round != r->current) return;
    if (round->apply == STEP_DONE)
        propose_manifest(r, round, now_ms, out);
    else
        report_lost(r, round, now_ms, out);
}

void run_summed(struct run *r, const struct work_result *result, uint64_t now_ms, struct outbox *out)
{
    struct round *round = run_round(r, result->reduce.key.round);
    if (!round) return;
    switch (reduce_work_done(&round->sums, &result->reduce.key, result->err, out)) {
    case REDUCE_TAKEN: break;
    case REDUCE_REMAKE_OWN: round->train = STEP_NONE; __attribute__((fallthrough));
    case REDUCE_MISSING: round->train_retry_ms = now_ms + RUN_RETRY_MS; break;
    case REDUCE_FALSE_SUMS: run_sums_false(r, round); break;
    }
}

void run_applied(struct run *r, const struct work_result *result, uint64_t now_ms)
{
    struct round *round = run_round(r, result->round);
    if (!round || round->apply != STEP_RUNNING || !round->sums.decided || result->attempt != round->sums.attempt)
        return;
    if (result->err) {
        round->apply = STEP_NONE;
        round->apply_retry_ms = now_ms + RUN_RETRY_MS;
        // If the inner state from its own training is missing, this peer computes it again.
        if (result->err == CORE_ERR_NOT_FOUND && round->apply_kept_inner && round == r->current)
            round->train = STEP_NONE;
        return;
    }
    round->apply = STEP_DONE;
    round->applied_ms = now_ms;
    round->params = result->apply.params_hash;
    round->outer = result->apply.outer_hash;
    round->evaluated = result->apply.evaluated;
    round->val_loss = result->apply.val_loss;
    memcpy(round->exponents, result->apply.exponents, sizeof round->exponents);
    run_dispute_over(r, round);
    if (round != r->before || r->params_here) return;
    run_params_find(r);
    if (!r->params_here)
        event_emit(&r->job->options->events, "round.diverged", EV_HASH("run", &r->job->run),
                   EV_U64("round", r->head.round), EV_HASH("own", &round->params), EV_HASH("decided", &r->head.params));
}
