#include "llm/node/public/archive.h"

#include "llm/node/public/task.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "runs/train/public/public_report.h"

enum { HEIGHTS_AT_ONCE = 32, RETRY_MS = 5000, OBJECTS_MAX = PUBLIC_STEWARDS_MAX + 2 };

struct decided_objects {
    struct core_hash kept[OBJECTS_MAX];
    uint32_t count;
    bool is_manifest;
    struct public_manifest manifest;
};

// False: the height isn't decided here.
static bool read_height(const struct public_run *run, uint64_t height, struct decided_objects *out)
{
    struct slice value, certificate;
    if (!peer_run_decision(run->all->parts->protocol->peer, &run->id, height, &value, &certificate)) return false;
    out->count = public_value_objects(value, height, out->kept);
    out->is_manifest = public_phase_of(height) == PUBLIC_MANIFEST && !public_manifest_decode(value, &out->manifest);
    // The model of round 0 comes with the run's inputs.
    if (out->is_manifest && out->manifest.round && out->manifest.round % ARCHIVE_MODEL_ROUNDS == 0)
        out->count += public_model_objects(&run->spec.training, &out->manifest.model, out->kept + out->count);
    return true;
}

static bool lease_next(struct public_run *run)
{
    struct decided_objects d;
    if (!read_height(run, run->archive.leased + 1, &d)) return false;
    for (uint32_t i = 0; i < d.count; i++)
        if (leases_take(&run->leases, &d.kept[i], LEASE_FOR_GOOD)) return false;
    if (d.is_manifest) {
        const struct public_manifest *m = &d.manifest;
        leases_extend(&run->leases, &m->model.params, m->round + PUBLIC_KEPT_ROUNDS);
        leases_extend(&run->leases, &m->model.outer, m->round + PUBLIC_KEPT_ROUNDS);
        leases_extend(&run->leases, &m->state, m->round + 1);
    }
    run->archive.leased++;
    return true;
}

// ---- fetching ----

static void ended(struct public_task *t, enum core_err err)
{
    struct public_archive *a = &t->run->archive;
    a->is_fetching = false;
    a->is_behind = true;
    if (!err) return;
    // One object that nobody has must not keep the later ones away, so the height is tried again in the next pass.
    if (!a->first_gap) a->first_gap = a->checked + 1;
    a->checked++;
    a->retry_ms = t->parts->rt->now_ms + RETRY_MS;
}

static enum core_err sync_store(struct public_task *t, struct compute *none)
{
    (void)none;
    return shared_store_sync(t->parts->store);
}

static void succeed(struct public_task *t)
{
    public_task_end(t, CORE_ERR_OK);
}

static void sync_fetched(struct public_task *t)
{
    public_task_on(t, &t->parts->rt->io, sync_store, succeed);
}

static void fetch(struct public_run *run, const struct core_hash *root, uint64_t height)
{
    const struct public_work work = {.kind = PUBLIC_WORK_GET, .round = public_round_of(height)};
    struct public_task *t = public_task_new(run, &work);
    if (!t) return;
    t->ended = ended;
    run->archive.is_fetching = true;
    public_task_fetch(t, root, 0, LEASE_FOR_GOOD, sync_fetched);
}

// The round in progress is left to the steward's machine, which fetches its objects itself.
static bool check_next(struct public_run *run)
{
    struct public_archive *a = &run->archive;
    const uint64_t height = a->checked + 1;
    struct decided_objects d;
    if (a->is_fetching || run->all->parts->rt->now_ms < a->retry_ms) return false;
    if (height > a->leased || height > public_height(run->round, PUBLIC_MANIFEST)) {
        if (a->first_gap) a->checked = a->first_gap - 1;
        a->first_gap = 0;
        return false;
    }
    if (!read_height(run, height, &d)) return false;
    for (uint32_t i = 0; i < d.count; i++) {
        if (shared_store_has(run->all->parts->store, &d.kept[i])) continue;
        fetch(run, &d.kept[i], height);
        return false;
    }
    a->checked++;
    if (!a->first_gap && a->checked > a->held) a->held = a->checked;
    return true;
}

void public_archive_advance(struct public_run *run)
{
    uint32_t left = HEIGHTS_AT_ONCE;
    if (run->is_ending || !run->has_spec) return;
    run->archive.is_behind = false;
    while (left && lease_next(run)) left--;
    while (left && check_next(run)) left--;
    if (!left) run->archive.is_behind = true;
}
