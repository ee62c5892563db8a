// Placement of a pinned step: each shard has one member. A shard whose member isn't ready waits for fresh terms, or for
// its return, while the others run. Then it is given up.
#include <string.h>

#include "core/check.h"
#include "sched/steps/leader.h"

static void leave_out(struct step *step, uint32_t shard)
{
    check(step->state[shard] == WAITING);
    steps_target(step, shard, NOBODY);
    step->state[shard] = COUNTED;
    step->waiting--;
    step->counted++;
}

void steps_pin_lose(struct steps *s, struct connection *c, struct step *step, uint32_t shard,
                    enum steps_outcome outcome, struct letter_bytes detail)
{
    const struct core_id *member = &step->recipe->only[shard];
    if (step->partial) {
        const struct steps_effect skipped = {.kind = STEPS_SKIPPED,
                                             .caller = c->caller,
                                             .step = step->recipe->step,
                                             .shard = shard,
                                             .member = *member,
                                             .outcome = outcome};
        steps_emit(s, &skipped, (struct slice){0}, detail);
        leave_out(step, shard);
        return;
    }
    steps_step_fail(c, step, outcome, 0, shard, NOBODY);
    step->done->effect.member = *member;
    letter_bytes_drop(&step->done->bytes);
    (void)letter_bytes_keep(&step->done->bytes, detail);  // the outcome says enough without it
}

static void pin_shard(struct steps *s, struct connection *c, struct step *step, uint32_t shard)
{
    const uint32_t lender = steps_lender_find(c, &step->recipe->only[shard]);
    steps_target(step, shard, lender_is_ready(c, lender) ? lender : NOBODY);
    if (lender_is_ready(c, lender)) return;

    const struct lender *l = lender == NOBODY ? NULL : &c->lenders[lender];
    const bool refuses = l && l->state == LENDER_ANSWERED;
    // Its terms may be older than its offer.
    if (refuses && !step->asked) steps_lenders_ask(s, c);
    step->asked |= refuses;
    const uint64_t until_us = l ? steps_lender_awaited(c, lender, true) : 0;
    if (!steps_is_due(s, until_us)) {
        if (!step->retry_us || until_us < step->retry_us) step->retry_us = until_us;
        return;
    }
    const char *why = refuses ? l->terms.why : "";
    steps_pin_lose(s, c, step, shard, refuses ? STEPS_REFUSED : STEPS_LOST,
                   (struct letter_bytes){.view = {(const uint8_t *)why, strlen(why)}});
}

void steps_pin(struct steps *s, struct connection *c, struct step *step)
{
    for (uint32_t shard = step->first_waiting; shard < step->shards; shard++) {
        if (step->state[shard] != WAITING) continue;
        pin_shard(s, c, step, shard);
        if (step->done->effect.outcome != STEPS_OK) return;
    }
    steps_order(s, c, step);
}
