// Reports about a public run on a steward, for its driver.
#include "core/check.h"
#include "runs/train/public/steward_parts.h"

static struct steward *steward_of(const struct job *job)
{
    check(job->kind->number == PUBLIC_KIND);
    return job->own;
}

static enum steward_wait wait_of(const struct steward *s)
{
    if (!s->has_newest && !s->is_approved) return STEWARD_WAITS_FOR_VOTE;
    if (!s->is_ended && (!s->has_inputs || !s->has_block_key)) return STEWARD_WAITS_FOR_INPUTS;
    if (!steward_is_in_step(s)) return STEWARD_CATCHES_UP;
    if (!s->has_head || steward_has_reported(s)) return STEWARD_WAITS_FOR_STEWARDS;
    if (s->rechecks && s->phase == PUBLIC_MANIFEST) return STEWARD_COMPUTES_AGAIN;
    switch (s->phase) {
    case PUBLIC_SEALS: return steward_report_due_ms(s) == UINT64_MAX ? STEWARD_IS_IDLE : STEWARD_WAITS_FOR_SEALS;
    case PUBLIC_OPENINGS: return STEWARD_WAITS_FOR_OPENINGS;
    case PUBLIC_CUT: return steward_awaits_own_unit(s) ? STEWARD_WAITS_FOR_OWN_UNIT : STEWARD_WAITS_FOR_UPDATES;
    default: return chain_offered(s->job->chain) ? STEWARD_WAITS_FOR_STEWARDS : STEWARD_SUMS;
    }
}

enum public_delay steward_delay(const struct steward *s)
{
    const enum steward_wait wait = wait_of(s);
    if (wait == STEWARD_IS_IDLE) return PUBLIC_NO_DELAY;
    if (wait == STEWARD_WAITS_FOR_INPUTS) return PUBLIC_LACKS_INPUTS;
    if (s->job->stuck) return PUBLIC_LACKS_QUORUM;
    return s->err ? PUBLIC_WORK_FAILS : PUBLIC_NO_DELAY;
}

struct steward_status steward_status(const struct job *job)
{
    const struct steward *s = steward_of(job);
    const enum steward_wait wait = wait_of(s);
    const bool is_timed =
        wait == STEWARD_WAITS_FOR_SEALS || wait == STEWARD_WAITS_FOR_OPENINGS || wait == STEWARD_WAITS_FOR_UPDATES;
    return (struct steward_status){.spec = &s->spec,
                                   .head = s->has_head ? &s->head : NULL,
                                   .state = &s->state,
                                   .wait = wait,
                                   .until_ms = is_timed ? steward_report_due_ms(s) : 0,
                                   .linked = s->linked,
                                   .sealed = s->sealed,
                                   .is_replaying = s->replay.serial != 0,
                                   .differences = s->differences,
                                   .err = wait == STEWARD_IS_IDLE && steward_only_ends(s) ? CORE_ERR_OK : s->err,
                                   .why = s->why};
}

struct public_history steward_history(const struct job *job)
{
    return (struct public_history){steward_manifest_at, steward_of(job)};
}

bool steward_suspected_result(const struct job *job, uint64_t round, uint32_t unit, struct public_result *result)
{
    const struct steward *s = steward_of(job);
    *result = s->owners_result.result;
    return s->has_owners_result && s->owners_result.round == round && s->owners_result.unit == unit;
}
