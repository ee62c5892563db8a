// Handles parameters that differ. The hashes in trainers' commits prove their contributions, but nothing proves a sum:
// a peer that sends false sums makes the receivers compute other parameters, so their manifests find no quorum. A peer
// notices this when the manifests of two proposers of a round have other parameters than its own, or one does and every
// proposer has had a turn. Then it takes no more sums from others: it fetches all contributions of the cut and sums
// them itself, and so do all peers in the same position. If that changes its parameters, it had received false sums,
// and it uses none for the rest of the run.
#include <string.h>

#include "runs/train/run_parts.h"

// Called while a proposal is judged.
void round_mismatch(struct run *r, struct round *round)
{
    const struct consensus_status status = chain_status(r->job->chain);
    if (status.proposer < RUN_MEMBERS_MAX) round->mismatches |= SLOT(status.proposer);
}

static bool due(const struct run *r, const struct round *round)
{
    if (round->sums.sums_locally || round->apply != STEP_DONE || !round->mismatches) return false;
    if (__builtin_popcountll(round->mismatches) < 2 && chain_status(r->job->chain).round < r->head.member_count)
        return false;
    return !reduce_busy(&round->sums);  // its present sums may be false
}

void run_sums_false(struct run *r, struct round *round)
{
    if (round->sums.sums_locally) return;
    r->disputes++;
    r->distrusts_sums = true;
    reduce_locally(&round->sums);
    event_emit(&r->job->options->events, "round.sums_false", EV_HASH("run", &r->job->run),
               EV_U64("round", round->number));
}

void run_dispute(struct run *r, struct round *round)
{
    if (!due(r, round)) return;
    r->disputes++;
    round->disputed = true;
    round->mismatches = 0;
    round->disputed_params = round->params;
    round->apply = STEP_NONE;
    round->rechecked = false;
    chain_offer_again(r->job->chain);
    reduce_locally(&round->sums);
    event_emit(&r->job->options->events, "round.disputed", EV_HASH("run", &r->job->run), EV_U64("round", round->number),
               EV_HASH("params", &round->params));
}

// This peer's own sums have given parameters.
void run_dispute_over(struct run *r, struct round *round)
{
    if (!round->disputed || hash_equal(&round->params, &round->disputed_params)) return;
    r->distrusts_sums = true;
    event_emit(&r->job->options->events, "round.sums_false", EV_HASH("run", &r->job->run),
               EV_U64("round", round->number), EV_HASH("from_others", &round->disputed_params),
               EV_HASH("own", &round->params));
}
