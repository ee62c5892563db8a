// The model of a task's order, on the peer that gives the task: its choice, and the file that every part gets.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "llm/hip/device.h"
#include "llm/jobs/train/model_spec.h"
#include "node/control/control_server.h"
#include "llm/node/evaluate/evaluations.h"
#include "llm/node/evaluate/model_sent.h"
#include "node/runtime.h"
#include "node/store/shared_files.h"
#include "node/task/task_draft.h"
#include "node/task/tasks.h"
#include "llm/node/models/wrong_work.h"

// The content of task_order.model.
struct model_order {
    struct model_choice model;
    struct core_hash run, kernel_spec;  // of a run's model
};
_Static_assert(sizeof(struct model_order) <= sizeof((struct task_order *)0)->model, "an order has room for its model");

// clang-format off
static struct model_order *order_of(struct task_order *o) { return (struct model_order *)o->model; }
static const struct model_order *chosen_in(const struct task_order *o) { return (const struct model_order *)o->model; }
// clang-format on

// A pretrained language model gets an adapter without effect, so that it is read like one trained by a run.
static void settle_model(struct task_order *o)
{
    struct model_config *config = &order_of(o)->model.config;
    order_of(o)->kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_FP32);
    if (order_of(o)->model.run) {
        // Training on q8 weights has its own numerics profile.
        const struct core_hash *spec = &order_of(o)->model.run->spec.kernel_spec,
                               lesson = hip_spec_hash(HIP_PROFILE_LESSON_Q8);
        if (!hash_equal(spec, &lesson) && o->builtin != TASK_BUILTIN_SCORE) order_of(o)->kernel_spec = *spec;
    } else {
        if (config->context > MODEL_SENT_CONTEXT) config->context = MODEL_SENT_CONTEXT;
        config->batch = 1;
        config->adapter = (struct adapter){.rank = 1, .alpha = 1, .targets = 1 << PROJECTION_Q};
    }
}

bool model_order_choose(struct tasks *all, struct session *s, const char *name, struct task_order *o)
{
    if (!model_choice_read(all->evaluations->parts->runs, s, name, &order_of(o)->model)) return false;
    if (order_of(o)->model.config.form.reads && o->builtin != TASK_BUILTIN_EMBED) {
        session_fail(s, CORE_ERR_UNSUPPORTED, "'mycel embed' takes it",
                     "this model is an embedding model and can't be %s",
                     o->builtin == TASK_BUILTIN_SCORE ? "scored" : "evaluated");
        return false;
    }
    // Losses and scores only measure a model, while embeddings are its results.
    if (o->builtin == TASK_BUILTIN_EMBED &&
        !wrong_work_check(all->evaluations->parts->runs, s, order_of(o)->model.run, order_of(o)->model.round,
                          "'mycel model export --allow-wrong-work'"))
        return false;
    if (order_of(o)->model.run) order_of(o)->run = order_of(o)->model.run->id;
    settle_model(o);
    return true;
}

void model_order_score(struct task_order *o, const struct model_choice *model, const struct core_hash *run,
                       const char *name)
{
    *o = (struct task_order){.builtin = TASK_BUILTIN_SCORE};
    *order_of(o) = (struct model_order){.model = *model, .run = *run};
    o->program_size = 1 + (size_t)snprintf((char *)o->program, sizeof o->program, "%s%c%s%c{}",
                                           task_builtin_word(o->builtin), 0, name, 0);
    settle_model(o);
}

// ---- its parameters ----

// `*taught` stays NULL for a pretrained model.
static enum core_err load_taught(struct tasks *all, const struct task_order *o, struct snapshot **taught)
{
    if (!chosen_in(o)->model.run) return CORE_ERR_OK;
    return snapshot_load(&all->rt->home, &chosen_in(o)->run, chosen_in(o)->model.params_name,
                         &chosen_in(o)->model.config, false, taught);
}

enum core_err model_order_load(struct tasks *all, const struct task_order *o, struct model_sent **out)
{
    struct snapshot *taught = NULL;
    const size_t size = tensors_elements(&chosen_in(o)->model.config) * sizeof(float);
    struct model_sent *m = *out = calloc(1, sizeof *m);
    if (!m || !(m->params = calloc(1, size))) return CORE_ERR_NO_MEMORY;
    *spec_model(&m->spec) = chosen_in(o)->model.config;
    m->spec.base = chosen_in(o)->model.base;
    m->spec.has_base = !hash_is_zero(&chosen_in(o)->model.base);
    m->spec.kernel_spec = chosen_in(o)->kernel_spec;
    const enum core_err err = load_taught(all, o, &taught);
    if (!err && taught) memcpy(m->params, taught->params, size);
    snapshot_release(taught);
    return err;
}

static enum core_err write_model(struct tasks *all, const struct task_order *o, int fd)
{
    struct snapshot *taught = NULL;
    enum core_err err = load_taught(all, o, &taught);
    if (!err)
        err = model_sent_write(fd, &chosen_in(o)->model.config, &chosen_in(o)->kernel_spec, &chosen_in(o)->model.base,
                               taught ? taught->params : NULL);
    snapshot_release(taught);
    return err;
}

enum core_err model_order_send(struct tasks *all, struct task_draft *d)
{
    char name[] = MODEL_SENT_NAME;
    struct task_input input = {.name = name};
    struct stat st;
    int fd = -1;
    enum core_err err = shared_store_new_file(all->store, &fd);
    if (!err) err = write_model(all, &d->order, fd);
    if (!err) err = shared_store_put_file(all->store, fd, NULL, &input.object);
    if (!err && fstat(fd, &st)) err = CORE_ERR_IO;
    if (!err) input.size = (uint64_t)st.st_size;
    err = task_draft_add(all, d, true, &input, err);
    if (fd >= 0) close(fd);
    return err;
}
