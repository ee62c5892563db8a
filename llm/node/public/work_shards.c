// The data shards of a public run (llm/model/data_shards.h). A steward keeps them all. A guest has those of its round
// and some ahead, which are the same for all guests, and their leases end with the last round that reads them.
#include "llm/jobs/train/model_spec.h"
#include "llm/node/public/work.h"
#include "node/home/disk_space.h"
#include "node/runtime.h"

static const struct data_shards *shards_of(const struct public_task *t)
{
    return spec_shards(&t->run->spec.training);
}

static void fetch_next(struct public_task *t)
{
    if (t->position == t->end) {
        t->with_shards(t);
        return;
    }
    const struct core_hash root = run_spec_shard(&t->run->spec.training, t->run->text.data.list, t->position);
    t->fetch.is_once = !t->run->unit_us;
    public_task_fetch(t, &root, DATA_SHARD_LIMIT, data_shards_last_round(shards_of(t), t->position++), fetch_next);
}

void public_task_get_shards(struct public_task *t, public_stage *then)
{
    const bool needs_them = shards_of(t)->count && t->run->text.state == RUN_TEXT_READY;
    t->position = data_shards_first(shards_of(t), t->work.round);
    t->end = t->position + (needs_them ? shards_of(t)->width : 0);
    t->with_shards = then;
    fetch_next(t);
}

static void end_ahead(struct public_task *t, enum core_err err)
{
    (void)err;  // the round that needs them asks again
    t->run->fetches_ahead = false;
}

static void succeed(struct public_task *t)
{
    public_task_end(t, CORE_ERR_OK);
}

void public_task_fetch_ahead(const struct public_task *t)
{
    const struct data_shards *shards = shards_of(t);
    struct public_work work = t->work;
    const bool is_late = work.round < t->run->round;
    if (!shards->count || t->run->all->role->is_steward || t->run->fetches_ahead || is_late) return;
    work.kind = PUBLIC_WORK_GET;
    struct public_task *ahead = public_task_new(t->run, &work);
    if (!ahead) return;
    t->run->fetches_ahead = true;
    ahead->ended = end_ahead;
    ahead->needed_round = t->run->round;
    ahead->position = data_shards_first(shards, work.round) + shards->width;
    ahead->end = data_shards_end(shards, work.round);
    ahead->with_shards = succeed;
    fetch_next(ahead);
}

// ---- all of them ----

static void lease_next(struct public_task *t);

// Goes on to the next shard that is missing. Before the first, it checks that the rest has room.
static enum core_err lease_present(struct public_task *t, struct compute *none)
{
    (void)none;
    enum core_err err = CORE_ERR_OK;
    for (; t->position < t->end && !err && !atomic_load(&t->job.job.cancelled); t->position++) {
        const struct core_hash root = data_shards_root(t->text.data.list, (uint32_t)t->position);
        if (!shared_store_has(t->parts->store, &root)) break;
        err = leases_take(&t->run->leases, &root, LEASE_OF_INPUT);
    }
    uint64_t missing = 0;
    for (uint32_t i = (uint32_t)t->position; i < t->end && !t->object; i++) {
        const struct core_hash root = data_shards_root(t->text.data.list, i);
        missing += shared_store_has(t->parts->store, &root) ? 0 : DATA_SHARD_BYTES;
    }
    t->object = 1;
    if (!err && missing && disk_space_short(&t->parts->rt->home, missing))
        return public_task_explain(t, CORE_ERR_NO_SPACE,
                                   "the run's shards need %.0f MB more on the disk of this peer's home, beside its "
                                   "reserve; free some space",
                                   (double)missing / 1e6);
    return err || t->position < t->end ? err : shared_store_sync(t->parts->store);
}

static void fetch_missing(struct public_task *t)
{
    if (t->position == t->end) {
        t->with_shards(t);
        return;
    }
    const struct core_hash root = data_shards_root(t->text.data.list, (uint32_t)t->position++);
    public_task_fetch(t, &root, DATA_SHARD_LIMIT, LEASE_OF_INPUT, lease_next);
}

static void lease_next(struct public_task *t)
{
    public_task_on(t, &t->parts->devices->aside.worker, lease_present, fetch_missing);
}

void public_task_get_all_shards(struct public_task *t, public_stage *then)
{
    t->position = t->object = 0;
    t->end = shards_of(t)->count;
    t->with_shards = then;
    lease_next(t);
}
