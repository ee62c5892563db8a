#include "runs/train/runs.h"

#include "core/check.h"
#include "runs/train/run_parts.h"

static const struct run *find_training(const struct peer *p, const struct core_hash *run)
{
    const struct job *j = peer_job_find(p, run, &train_kind);
    return j ? j->own : NULL;
}

uint32_t peer_run_count(const struct peer *p)
{
    uint32_t count = 0;
    while (peer_job_at(p, count, &train_kind)) count++;
    return count;
}

void peer_run_at(const struct peer *p, uint32_t index, struct run_status *status)
{
    const struct job *j = peer_job_at(p, index, &train_kind);
    check(j);
    run_status(j->own, status);
}

bool peer_run_find(const struct peer *p, const struct core_hash *run, struct run_status *status)
{
    const struct run *r = find_training(p, run);
    if (r) run_status(r, status);
    return r != NULL;
}

uint32_t peer_run_waiting(const struct peer *p, const struct core_hash *run, struct wait_entry *entries, uint32_t max)
{
    const struct run *r = find_training(p, run);
    return r ? run_waiting(r, entries, max) : 0;
}

uint32_t peer_run_resting(const struct peer *p, const struct core_hash *run, struct core_id ids[RUN_MEMBERS_MAX])
{
    const struct run *r = find_training(p, run);
    return r && !run_ended(r) ? run_resting(r, ids) : 0;
}

bool peer_run_manifest(const struct peer *p, const struct core_hash *run, uint64_t round, struct manifest *manifest,
                       uint64_t *cut_height)
{
    const struct run *r = find_training(p, run);
    return r && run_manifest(r, round, manifest, cut_height);
}

bool peer_run_loss(const struct peer *p, const struct core_hash *run, uint64_t round, double *loss)
{
    const struct run *r = find_training(p, run);
    return r && run_loss_decided(r, round, loss);
}

void peer_run_tell_learned(struct peer *p, const struct core_hash *run, uint64_t now_ms, struct outbox *out)
{
    struct core_hash said;
    const struct run *r = find_training(p, run);
    // With a full disk the others don't learn why it ended.
    if (r) (void)!peer_say(p, run, r->head.round, RUN_STATEMENT_LEARNED, (struct slice){0}, now_ms, out, &said);
}

void peer_run_set_readiness(struct peer *p, const struct core_hash *run, uint32_t percent)
{
    const struct job *j = peer_job_find(p, run, &train_kind);
    struct run *r = j ? j->own : NULL;
    if (r) r->readiness.own = percent < 99 ? (uint8_t)percent : 99;
}

// ---- restart ----

void peer_restore_params(struct peer *p, const struct core_hash *run, uint64_t round,
                         const struct core_hash *params_hash, bool inner)
{
    const struct job *j = peer_job_find(p, run, &train_kind);
    if (j) run_restore_params(j->own, round, params_hash, inner);
}

void peer_restore_dataset(struct peer *p, const struct core_hash *run)
{
    const struct job *j = peer_job_find(p, run, &train_kind);
    if (j) run_restore_dataset(j->own);
}
