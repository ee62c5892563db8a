#include "llm/node/serve/adapters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "node/store/catalog.h"
#include "llm/node/models/model_choice.h"
#include "node/control/control_server.h"
#include "llm/node/models/models.h"
#include "node/runtime.h"
#include "llm/node/serve/http/api.h"
#include "llm/node/models/snapshot.h"
#include "llm/node/models/tensor_files.h"
#include "llm/node/models/wrong_work.h"

enum { RUN_TEXT = 128 };

struct wanted {
    struct worker_job job;  // first
    struct adapters *all;
    uint64_t exchange;
    char model[CONFIG_NAME_SIZE], run[RUN_TEXT];
    struct core_hash params;  // zero: the parameters of `run`
    struct model_choice choice;
    bool labels;  // run_spec_classifies
    struct core_hash id;
    struct snapshot *state;
    char why[CONFIG_WHY_SIZE];
};

static void keep(struct adapters *all, struct snapshot *state)
{
    uint32_t at = 0;
    while (at < ADAPTERS_KEPT - 1 && all->kept[at] && all->kept[at] != state) at++;
    if (all->kept[at] != state) {
        snapshot_release(all->kept[at]);
        snapshot_hold(state);
    }
    for (; at > 0; at--) all->kept[at] = all->kept[at - 1];
    all->kept[0] = state;
}

// The last step, on the loop's thread, with or without the adapter.
static void finish_wanted(struct wanted *w)
{
    struct api *api = *w->all->api;
    if (api && w->state) keep(w->all, w->state);
    if (api)
        api_adapter(api, w->exchange, w->state, &w->choice.config, w->labels, w->why);
    else
        snapshot_release(w->state);
    free(w);
}

static void read_state(struct worker_job *job, struct worker *worker)
{
    (void)worker;
    struct wanted *w = (struct wanted *)job;
    job->err =
        snapshot_load(&w->all->runs->rt->home, &w->id, w->choice.params_name, &w->choice.config, false, &w->state);
}

static void was_read(struct worker_job *job)
{
    struct wanted *w = (struct wanted *)job;
    if (job->err) snprintf(w->why, sizeof w->why, "its parameters can't be read: %s", core_error_text(job->err));
    if (job->err) w->state = NULL;
    finish_wanted(w);
}

static void take_why(void *context, const json_t *line)
{
    struct wanted *w = context;
    const char *message = json_string_value(json_object_get(line, "message"));
    if (message) snprintf(w->why, sizeof w->why, "%s", message);
}

// False: w->why has the error.
static bool choose(struct wanted *w)
{
    struct session s = {.server = w->all->control,
                        .fd = -1,
                        .phase = SESSION_ANSWERING,
                        .request = json_object(),
                        .answered = take_why,
                        .context = w};
    const struct model_entry *model = models_find(w->all->runs->models, w->model);
    bool found = model_choice_read(w->all->runs, &s, w->run, &w->choice);
    if (found && !w->all->allows_wrong_work(w->all->context, w->model))
        found = wrong_work_check(w->all->runs, &s, w->choice.run, w->choice.round, "'mycel serve --allow-wrong-work'");
    session_local_close(&s);
    if (!found) return false;
    const bool taught = w->choice.run && model && hash_equal(&w->choice.base, &model->root);
    w->labels = taught && run_spec_classifies(&w->choice.run->spec);
    if (taught && w->choice.config.adapter.rank) return true;
    if (taught)
        snprintf(w->why, sizeof w->why, "'%.64s' trained all parameters of '%s': export it, and serve the new model",
                 w->run, w->model);
    else
        snprintf(w->why, sizeof w->why, "'%.64s' isn't a run that trained '%s'", w->run, w->model);
    return false;
}

// By the hash of the parameters, from any run: the run's name may refer to another run now, or to a later round. False:
// w->why has the error.
static bool choose_params(struct wanted *w)
{
    struct runs *runs = w->all->runs;
    const struct catalog_object *o = catalog_find(runs->catalog, &w->params);
    struct model_choice *c = &w->choice;
    c->params = w->params;
    if (o && tensor_file_of(o)->kind == CATALOG_PARAMS) {
        w->id = o->run;
        c->config = tensor_file_of(o)->config;
        memcpy(c->params_name, o->name, sizeof c->params_name);
        return true;
    }
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct local_run *r = runs->items[i];
        if (!r->has_spec || !spec_model(&r->spec)->adapter.rank) continue;
        if (!runs_snapshot_file(runs, &r->id, RUNS_ANY_ROUND, &w->params, c->params_name)) continue;
        w->id = r->id;
        c->config = *spec_model(&r->spec);
        return true;
    }
    snprintf(
        w->why, sizeof w->why,
        "this peer doesn't have the parameters that wrote it: it keeps only those of a run's last rounds and of the "
        "best one");
    return false;
}

static void find_on_loop(struct worker_job *job)
{
    struct wanted *w = (struct wanted *)job;
    struct adapters *all = w->all;
    const bool by_hash = !hash_is_zero(&w->params);
    if (!*all->api || !(by_hash ? choose_params(w) : choose(w))) {
        finish_wanted(w);
        return;
    }
    struct snapshot *state = by_hash ? NULL : runs_snapshot(w->choice.run, w->choice.round, &w->choice.params);
    for (int i = 0; i < ADAPTERS_KEPT && !state; i++)
        if (all->kept[i] && hash_equal(&all->kept[i]->params_hash, &w->choice.params)) state = all->kept[i];
    if (state) {
        w->state = snapshot_hold(state);
        finish_wanted(w);
        return;
    }
    if (!by_hash) w->id = w->choice.run->id;
    w->job = (struct worker_job){.name = "adapter", .priority = JOB_NORMAL, .run = read_state, .done = was_read};
    worker_submit(&all->runs->rt->io, &w->job);
}

void adapters_find(void *adapters, uint64_t exchange, const char *model, const char *run,
                   const struct core_hash *params)
{
    struct adapters *all = adapters;
    struct wanted *w = calloc(1, sizeof *w);
    check(w);
    w->all = all;
    w->exchange = exchange;
    snprintf(w->model, sizeof w->model, "%s", model);
    if (run) snprintf(w->run, sizeof w->run, "%s", run);
    if (params) w->params = *params;
    w->job = (struct worker_job){.name = "adapter", .done = find_on_loop};
    inbox_post(&all->runs->rt->inbox, &w->job);
}

void adapters_close(struct adapters *all)
{
    for (int i = 0; i < ADAPTERS_KEPT; i++) {
        snapshot_release(all->kept[i]);
        all->kept[i] = NULL;
    }
}
