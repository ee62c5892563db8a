// Stewards whose results differ from a verdict. Every steward names them. One whose own result differs may have a
// faulty device, or be the only one with a sound device, so it computes the unit again on its processor before it signs
// another model. It signs afterwards in any case, since the cut is decided and no vote could take effect otherwise. If
// it still differs about the stewards' unit, it challenges that.
#include <stdlib.h>
#include <string.h>

#include "runs/train/public/steward_parts.h"

// Gets the verdict of the round that is closing, if `result` differs from it.
static bool contradicts(const struct steward *s, const struct public_verdict *result, struct public_verdict *verdict)
{
    const struct public_manifest *next = &s->next;
    const struct public_verdict *found =
        bsearch(result, next->verdicts, next->verdict_count, sizeof *result, public_verdict_compare);
    const bool is_own_unit = result->round == s->head.round && result->unit == PUBLIC_STEWARDS_UNIT;
    if (!found && !(is_own_unit && next->counted >> PUBLIC_STEWARDS_UNIT & 1)) return false;
    *verdict = found ? *found : (struct public_verdict){result->round, result->unit, next->results[result->unit]};
    return !public_result_equal(&result->result, &verdict->result);
}

static void note_difference(struct steward *s, uint32_t index, const struct public_verdict *verdict)
{
    struct steward_difference *known = &s->differences[index];
    if (known->round == verdict->round + 1 && known->unit == verdict->unit) return;
    *known = (struct steward_difference){verdict->round + 1, verdict->unit};
    event_emit(&s->job->options->events, "problem.steward_differs", EV_HASH("run", &s->job->run),
               EV_ID("peer", &s->head.stewards.ids[index]), EV_U64("round", known->round), EV_U64("unit", known->unit));
}

static void compare_report(struct steward *s, const struct public_report *report)
{
    struct public_verdict verdict;
    for (uint32_t i = 0; i < report->result_count; i++)
        if (contradicts(s, &report->results[i], &verdict))
            note_difference(s, public_steward_index(&s->head.stewards, &report->steward), &verdict);
}

void steward_find_differences(struct steward *s, const struct public_reports *cut)
{
    for (uint32_t i = 0; i < cut->count; i++) compare_report(s, &cut->items[i]);
    for (uint32_t i = 0; i < s->head.stewards.count; i++)
        if (s->colleagues[i].report.height == cut->items[0].height) compare_report(s, &s->colleagues[i].report);
}

static bool find_own_difference(const struct steward *s, struct public_verdict *verdict)
{
    const struct public_verdict own = {s->head.round, PUBLIC_STEWARDS_UNIT, s->own_result};
    if (s->has_own_result && !s->has_rechecked_own_unit && contradicts(s, &own, verdict)) return true;
    for (uint32_t i = 0; i < s->result_count; i++)
        if (s->results[i].round < s->head.round && contradicts(s, &s->results[i], verdict)) return true;
    return false;
}

void steward_advance_recheck(struct steward *s, struct outbox *out)
{
    if (!s->rechecks && s->phase == PUBLIC_MANIFEST && find_own_difference(s, &s->rechecked)) {
        s->rechecks = true;
        if (steward_own_index(s) < s->head.stewards.count) note_difference(s, steward_own_index(s), &s->rechecked);
    }
    if (!s->rechecks || !steward_is_due(s, &s->recheck)) return;
    struct public_work work = {.kind = PUBLIC_WORK_TRAIN,
                               .round = s->rechecked.round,
                               .unit = s->rechecked.unit,
                               .is_replay = true,
                               .is_on_processor = true};
    steward_add_sources(s, &work, NULL, UINT64_MAX);
    steward_request(s, &s->recheck, &work, (struct slice){0}, out);
}

void steward_take_recheck(struct steward *s, const struct public_work_result *result)
{
    if (!steward_request_ends(s, &s->recheck, result) || result->err) return;
    const struct public_verdict again = {s->rechecked.round, s->rechecked.unit, result->result};
    const bool agrees = public_result_equal(&again.result, &s->rechecked.result);
    struct public_verdict *old = bsearch(&again, s->results, s->result_count, sizeof again, public_verdict_compare);
    if (old) memmove(old, old + 1, (size_t)(s->results + --s->result_count - old) * sizeof *old);
    if (!old && !agrees && again.unit == PUBLIC_STEWARDS_UNIT) steward_keep_result(s, &again);
    s->has_rechecked_own_unit |= again.round == s->head.round;
    s->rechecks = false;
    event_emit(&s->job->options->events, "public.computed_again", EV_HASH("run", &s->job->run),
               EV_U64("round", again.round + 1), EV_U64("unit", again.unit), EV_U64("agrees", agrees));
}
