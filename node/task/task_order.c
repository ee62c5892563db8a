#include "node/task/task_order.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hip/device.h"
#include "node/control/control_server.h"
#include "node/models/runs.h"
#include "node/runtime.h"
#include "node/store/shared_files.h"
#include "node/models/snapshot.h"
#include "node/task/builtin/model_sent.h"
#include "node/task/task_draft.h"
#include "node/task/tasks.h"

static const char *const forms[TASK_BUILTINS] = {[TASK_BUILTIN_HASH] = "mycel hash {}",
                                                 [TASK_BUILTIN_EVALUATE] = "mycel evaluate MODEL {}",
                                                 [TASK_BUILTIN_EMBED] = "mycel embed MODEL {}",
                                                 [TASK_BUILTIN_NOTHING] = "mycel nothing {}",
                                                 [TASK_BUILTIN_SCORE] = "mycel score MODEL {}"};

// ---- arguments ----

static const char *word_at(const json_t *words, size_t index)
{
    const char *word = json_string_value(json_array_get(words, index));
    return word ? word : "";
}

static bool take_words(const json_t *words, struct task_order *o)
{
    size_t i;
    json_t *word;
    json_array_foreach(words, i, word)
    {
        if (o->builtin && i == 0) continue;
        const char *text = o->builtin && i == 1 ? task_builtin_word(o->builtin) : json_string_value(word);
        const size_t size = text ? strlen(text) + 1 : SIZE_MAX;
        if (size > sizeof o->program - o->program_size) return false;
        memcpy(o->program + o->program_size, text, size);
        o->program_size += size;
    }
    return o->program_size > 1 && o->program[0];
}

// A pretrained language model gets an adapter without effect, so that it is read like one trained by a run.
static void settle_model(struct task_order *o)
{
    struct model_config *config = &o->model.config;
    o->kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_FP32);
    if (o->model.run) {
        // Training on q8 weights has its own numerics profile, which older programs don't know.
        const struct core_hash *spec = &o->model.run->spec.kernel_spec, lesson = hip_spec_hash(HIP_PROFILE_LESSON_Q8);
        if (!hash_equal(spec, &lesson) && o->builtin != TASK_BUILTIN_SCORE) o->kernel_spec = *spec;
    } else {
        if (config->context > MODEL_SENT_CONTEXT) config->context = MODEL_SENT_CONTEXT;
        config->batch = 1;
        config->adapter = (struct adapter){.rank = 1, .alpha = 1, .targets = 1 << PROJECTION_Q};
    }
}

static bool take_model(struct tasks *all, struct session *s, const char *name, struct task_order *o)
{
    if (!model_choice_read(all->runs, s, name, &o->model)) return false;
    if (o->model.config.form.reads && o->builtin != TASK_BUILTIN_EMBED) {
        session_fail(s, CORE_ERR_UNSUPPORTED, "'mycel embed' takes it",
                     "this model is an embedding model and can't be %s",
                     o->builtin == TASK_BUILTIN_SCORE ? "scored" : "evaluated");
        return false;
    }
    if (o->model.run) o->run = o->model.run->id;
    settle_model(o);
    return true;
}

void task_order_score(struct task_order *o, const struct model_choice *model, const struct core_hash *run,
                      const char *name)
{
    *o = (struct task_order){.builtin = TASK_BUILTIN_SCORE, .model = *model, .run = *run};
    o->program_size = 1 + (size_t)snprintf((char *)o->program, sizeof o->program, "%s%c%s%c{}",
                                           task_builtin_word(o->builtin), 0, name, 0);
    settle_model(o);
}

bool task_order_read(struct tasks *all, struct session *s, struct task_order *o)
{
    const json_t *words = json_object_get(s->request, "program");
    const size_t count = json_array_size(words);
    if (strcmp(word_at(words, 0), "mycel") == 0) o->builtin = task_builtin_named(word_at(words, 1));
    if (!take_words(words, o)) {
        session_fail(s, CORE_ERR_USAGE, "see 'mycel help task run'", "the program has too many arguments");
        return false;
    }
    if (!o->builtin) return true;
    const bool asks = task_builtin_has_model(o->builtin);
    if (count != (asks ? 4 : 3) || strcmp(word_at(words, count - 1), "{}") != 0) {
        session_fail(s, CORE_ERR_USAGE, forms[o->builtin], "invalid arguments for a built-in program");
        return false;
    }
    return !asks || take_model(all, s, word_at(words, 2), o);
}

// ---- the model ----

// `*taught` stays NULL for a pretrained model.
static enum core_err load_taught(struct tasks *all, const struct task_order *o, struct snapshot **taught)
{
    if (!o->model.run) return CORE_ERR_OK;
    return snapshot_load(&all->rt->home, &o->run, o->model.params_name, &o->model.config, false, taught);
}

enum core_err task_order_load(struct tasks *all, const struct task_order *o, struct model_sent **out)
{
    struct snapshot *taught = NULL;
    const size_t size = tensors_elements(&o->model.config) * sizeof(float);
    struct model_sent *m = *out = calloc(1, sizeof *m);
    if (!m || !(m->params = calloc(1, size))) return CORE_ERR_NO_MEMORY;
    m->spec.model = o->model.config;
    m->spec.base = o->model.base;
    m->spec.has_base = !hash_is_zero(&o->model.base);
    m->spec.kernel_spec = o->kernel_spec;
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
        err = model_sent_write(fd, &o->model.config, &o->kernel_spec, &o->model.base, taught ? taught->params : NULL);
    snapshot_release(taught);
    return err;
}

enum core_err task_order_finish(struct tasks *all, struct task_draft *d)
{
    const struct task_order *o = &d->order;
    const struct task_inputs *inputs = &d->inputs;
    char name[] = MODEL_SENT_NAME;
    struct task_input input = {.name = name};
    struct stat st;
    int fd = -1;
    const bool numbered = !inputs->part_count && o->builtin != TASK_BUILTIN_NOTHING;
    if (o->builtin && (numbered || inputs->sent_count)) return CORE_ERR_USAGE;
    if (!task_builtin_has_model(o->builtin)) return CORE_ERR_OK;
    enum core_err err = shared_store_new_file(all->store, &fd);
    if (!err) err = write_model(all, o, fd);
    if (!err) err = shared_store_put_file(all->store, fd, NULL, &input.object);
    if (!err && fstat(fd, &st)) err = CORE_ERR_IO;
    if (!err) input.size = (uint64_t)st.st_size;
    err = task_draft_add(all, d, true, &input, err);
    if (fd >= 0) close(fd);
    return err;
}
