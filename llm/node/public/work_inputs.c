// PUBLIC_WORK_INPUTS: the objects that a peer needs once for a run. It refuses a run before any large download.
//
//   check the numerics and the memory -> fetch the indices -> check the disk -> fetch the objects -> open them
//   -> on a steward, compute the model of round 0, and fetch all shards
#include <sys/param.h>

#include "llm/hip/device.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/files/base.h"
#include "llm/model/trainer.h"
#include "llm/node/models/base_models.h"
#include "llm/node/models/tensor_files.h"
#include "llm/node/public/work.h"
#include "llm/record/public_plan.h"
#include "node/home/disk_space.h"
#include "node/home/self.h"
#include "node/node.h"
#include "node/runtime.h"

enum { INPUTS_MAX = 4 };

// A guest needs a pretrained model only if it is frozen, since the run's own model has all other weights.
static uint32_t list_inputs(const struct public_run *run, struct core_hash roots[INPUTS_MAX])
{
    const struct run_spec *training = &run->spec.training;
    const bool is_steward = run->all->role->is_steward;
    uint32_t count = 0;
    roots[count++] = training->dataset;
    if (is_steward ? training->has_base : run_spec_frozen(training) != NULL) roots[count++] = training->base;
    if (is_steward && training->continues) roots[count++] = training->params;
    if (is_steward && run->spec.rules) roots[count++] = run->spec.block_key_object;
    return count;
}

static enum core_err check_machine(struct public_task *t)
{
    const struct run_spec *training = &t->run->spec.training;
    const struct devices *devices = t->parts->devices;
    const bool is_steward = t->run->all->role->is_steward;
    const char *refusal = public_training_refusal(training);
    enum hip_profile profile;
    if (!hip_profile_of(&training->kernel_spec, &profile))
        return public_task_explain(t, CORE_ERR_UNKNOWN_VERSION,
                                   "this release of mycel doesn't know the run's numerics profile; update it");
    if (!hip_profile_trains(profile) || !hip_profile_replays(profile))
        return public_task_explain(t, CORE_ERR_UNSUPPORTED, "the run's numerics profile %s doesn't give equal bits",
                                   hip_profile_name(profile));
    if (refusal) return public_task_explain(t, CORE_ERR_UNSUPPORTED, "%s", refusal);
    // A GPU that is large enough has the trainer in its own memory.
    const uint64_t trainer = trainer_memory(spec_model(training), spec_profile(training));
    uint64_t needed = public_memory_bytes(training, is_steward);
    for (uint32_t i = 1; i < devices->count; i++)
        if (device_state(devices, &devices->device[i]) == DEVICE_UP &&
            device_memory(devices, &devices->device[i]) >= trainer)
            needed = public_memory_bytes(training, is_steward) - trainer;
    if (needed <= devices->memory_bytes) return CORE_ERR_OK;
    return public_task_explain(t, CORE_ERR_NO_MEMORY,
                               "the run's model needs %.0f MB of memory, and this peer may use %.0f MB; "
                               "`mycel lend --memory SIZE` changes that",
                               (double)needed / 1e6, (double)devices->memory_bytes / 1e6);
}

// A file whose chunks have arrived one by one is joined once, which takes its size again for a moment.
static enum core_err measure_inputs(struct public_task *t, struct compute *none)
{
    (void)none;
    struct shared_store *s = t->parts->store;
    struct core_hash roots[INPUTS_MAX];
    const uint32_t count = list_inputs(t->run, roots);
    uint64_t largest = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct object_index index;
        pthread_mutex_lock(&s->mutex);
        const enum core_err err = object_open(s->store, &roots[i], &index);
        const uint64_t missing = err ? 0 : (uint64_t)object_missing(s->store, &index) * STORE_CHUNK_SIZE;
        pthread_mutex_unlock(&s->mutex);
        if (err) return err;
        t->missing_bytes += MIN(missing, index.size);
        t->input_bytes += index.size;
        if (missing) largest = MAX(largest, index.size);
        object_index_free(&index);
    }
    if (!t->missing_bytes) return CORE_ERR_OK;
    const uint64_t needed = t->missing_bytes + MAX(largest, public_disk_bytes(&t->run->spec.training));
    const uint64_t whole = t->input_bytes + public_disk_bytes(&t->run->spec.training);
    const uint64_t limit = t->parts->self->options->disk_bytes;
    if (limit && whole > limit)
        return public_task_explain(t, CORE_ERR_NO_SPACE,
                                   "the run's data and model need %.1f MB of disk, and this peer's --disk is %.1f MB",
                                   (double)whole / 1e6, (double)limit / 1e6);
    if (!disk_space_short(&t->parts->rt->home, needed)) return CORE_ERR_OK;
    return public_task_explain(t, CORE_ERR_NO_SPACE,
                               "the run's data and model need %.0f MB more on the disk of this peer's home, beside "
                               "its reserve; free some space",
                               (double)needed / 1e6);
}

static enum core_err open_inputs(struct public_task *t)
{
    const struct run_spec *training = &t->run->spec.training;
    const struct model_config *config = spec_model(training);
    struct base *base = NULL;
    char why[CONFIG_WHY_SIZE] = "";
    enum core_err err = shared_store_sync(t->parts->store);
    if (!err) err = run_text_open(t->parts->store, training, &t->text);
    if (!err) err = data_check(&t->text.data, config, why);
    if (!err && run_spec_frozen(training)) err = base_hold(t->parts->bases, &training->base, &base, why);
    if (!err && base) err = model_base_fits(base->model, config, why);
    base_release(t->parts->bases, base);
    if (!err || err == CORE_ERR_NO_SPACE) return err;
    return public_task_explain(t, err, "the run's data or model can't be used: %s",
                               why[0] ? why : core_error_text(err));
}

static enum core_err make_first_model(struct public_task *t)
{
    const struct run_spec *training = &t->run->spec.training;
    const struct public_model first = {.params = training->params, .outer = training->outer};
    char why[CONFIG_WHY_SIZE] = "";
    struct core_hash roots[2];
    enum core_err err = CORE_ERR_OK;
    // An earlier run may have had the same first model, or the same momentum of zeros.
    for (uint32_t i = public_model_objects(training, &first, roots); i-- > 0 && !err;)
        err = leases_take(&t->run->leases, &roots[i], LEASE_FOR_GOOD);
    if (err || public_model_is_stored(t->parts->store, training, &first)) return err;
    err = model_state_new(&t->made, training, &first);
    if (!err && training->continues)
        err = shared_store_vector(t->parts->store, &training->params, spec_model(training), t->made->params);
    else if (!err)
        err = base_first_params(t->parts->bases, training, t->made->params, why);
    if (!err) err = model_state_store(t->made, training, &t->run->leases, LEASE_FOR_GOOD);
    model_state_release(&t->made);
    if (err == CORE_ERR_VERIFY_FAILED && !why[0])
        return public_task_explain(t, err, "the first model differs from the one that the run's description names");
    return why[0] && err ? public_task_explain(t, err, "the first model can't be made: %s", why) : err;
}

// The description names the key twice, since its root doesn't show its hash.
static enum core_err read_block_key(struct public_task *t)
{
    const struct public_spec *spec = &t->run->spec;
    const enum core_err err =
        shared_store_bytes(t->parts->store, &spec->block_key_object, CORE_HASH_SIZE, &t->bytes, &t->size);
    if (err) return err;
    const struct core_hash hash = hash_bytes(t->bytes, t->size);
    t->result.bytes = (struct slice){t->bytes, t->size};
    if (t->size == CORE_HASH_SIZE && hash_equal(&hash, &spec->block_key_hash)) return CORE_ERR_OK;
    return public_task_explain(t, CORE_ERR_VERIFY_FAILED, "the run's key for address blocks isn't the described one");
}

static enum core_err prepare(struct public_task *t, struct compute *none)
{
    (void)none;
    enum core_err err = t->text.held ? CORE_ERR_OK : open_inputs(t);
    if (err || !t->run->all->role->is_steward) return err;
    if (t->run->spec.rules) err = read_block_key(t);
    return err ? err : make_first_model(t);
}

static void finish(struct public_task *t)
{
    struct public_run *run = t->run;
    if (run->text.state != RUN_TEXT_READY) run->text = run_text_hold(&t->text);
    if (run->all->role->changed) run->all->role->changed(run->all->own, run);
    public_task_end(t, CORE_ERR_OK);
}

static void fetch_shards(struct public_task *t)
{
    if (t->run->all->role->is_steward && t->text.data.list.size)
        public_task_get_all_shards(t, finish);
    else
        finish(t);
}

static void fetch_objects(struct public_task *t)
{
    struct core_hash roots[INPUTS_MAX];
    const uint32_t count = list_inputs(t->run, roots);
    t->run->input_bytes = t->input_bytes;
    t->fetch.is_once = t->object < count;
    if (t->object < count) {
        public_task_fetch(t, &roots[t->object++], 0, LEASE_OF_INPUT, fetch_objects);
        return;
    }
    if (t->run->text.state == RUN_TEXT_READY) t->text = run_text_hold(&t->run->text);
    // A large text is read completely, so it takes a worker that no round waits for.
    public_task_on(t, &t->parts->devices->aside.worker, prepare, fetch_shards);
}

static void fetch_indices(struct public_task *t)
{
    static const struct chunk_set no_chunks;
    struct core_hash roots[INPUTS_MAX];
    if (t->object < list_inputs(t->run, roots)) {
        t->fetch.only = &no_chunks;
        public_task_fetch(t, &roots[t->object++], 0, LEASE_OF_INPUT, fetch_indices);
        return;
    }
    t->object = 0;
    public_task_on(t, &t->parts->rt->io, measure_inputs, fetch_objects);
}

void public_inputs_start(struct public_task *t)
{
    struct core_hash roots[INPUTS_MAX];
    const uint32_t count = list_inputs(t->run, roots);
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < count && !err; i++) err = leases_take(&t->run->leases, &roots[i], LEASE_OF_INPUT);
    // A guest keeps only one run. Inputs that both have in common stay, since they are leased by now.
    for (struct public_run *old = t->run->all->first, *next; old && !err; old = next) {
        next = old->next;
        if (old != t->run && !old->all->role->is_steward) public_run_end(old);
    }
    if (!err) err = check_machine(t);
    if (err)
        public_task_end(t, err);
    else
        fetch_indices(t);
}
