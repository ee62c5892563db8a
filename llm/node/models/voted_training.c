#include "llm/node/models/voted_training.h"

#include <stdlib.h>

#include "core/json_values.h"
#include "node/home/self.h"
#include "llm/node/models/finished_runs.h"
#include "llm/node/models/run_names.h"
#include "llm/record/public_plan.h"
#include "node/runtime.h"
#include "runs/train/public/steward.h"

static json_t *identify(struct slice description, struct core_hash *run)
{
    struct run_spec *spec = malloc(sizeof *spec);
    json_t *name = spec && !run_spec_decode(description, spec, run) ? json_string(spec->name) : NULL;
    free(spec);
    return name;
}

// Creates the proposed run from the last round of the ended one: every member makes the same bytes, so there is only
// one new run.
static enum core_err resume(struct runs *runs, const struct core_hash *from, struct slice description)
{
    struct peer *peer = runs->protocol->peer;
    struct run_status status;
    struct core_hash run;
    char name[RUN_FILE_NAME];
    enum core_err err;
    const struct local_run *before = finished_runs_wake(runs, from, &err);
    if (!before || !peer_run_find(peer, from, &status) || status.stage != ROUND_ENDED || !status.head ||
        !runs_snapshot_file(runs, from, status.head->round, &status.head->params, name))
        return CORE_ERR_NOT_FOUND;  // it will arrive
    struct run_spec *spec = malloc(sizeof *spec);
    uint8_t *bytes = malloc(RUN_SPEC_LIMIT);
    err = spec && bytes ? run_spec_decode(description, spec, &run) : CORE_ERR_NO_MEMORY;
    if (!err && (!spec->continues || !hash_equal(&spec->from, from))) err = CORE_ERR_MALFORMED;
    if (!err) {
        struct writer w = writer_over(bytes, RUN_SPEC_LIMIT);
        spec->from_round = status.head->round;
        spec->params = status.head->params;
        run_spec_encode(&w, spec, &runs->self->key, &run);
        const bool known = peer_job_find(peer, &run, &train_kind) || peer_resting_find(peer, &run);
        if (!known) err = peer_run_start(peer, (struct slice){bytes, w.size}, runs->rt->now_ms, &runs->protocol->out);
    }
    free(bytes);
    free(spec);
    protocol_perform(runs->protocol);
    return err;
}

// ---- public runs ----

static json_t *public_plan(struct slice description, uint32_t vouched)
{
    struct core_hash run;
    struct public_spec *spec = malloc(sizeof *spec);
    json_t *plan = spec && !public_spec_decode(description, spec, &run) ? public_plan_json(spec, NULL, vouched) : NULL;
    if (plan) json_object_set_new(plan, "name", json_string(spec->training.name));
    free(spec);
    return plan;
}

static uint64_t count_rounds(const struct job *job)
{
    return chain_count(job->chain) ? public_round_of(chain_count(job->chain)) : 0;
}

static uint64_t public_motion_serial(const struct job *job)
{
    const struct public_manifest *head = steward_status(job).head;
    return head && head->stage != PUBLIC_FINISHED ? head->motion_serial : UINT64_MAX;
}

static bool public_is_void(const struct job *job, uint64_t round)
{
    const struct public_history history = steward_history(job);
    return public_round_is_void(&history, round, count_rounds(job));
}

static bool public_may_change(const struct job *job)
{
    return steward_status(job).spec->rules != PUBLIC_RULES_2_0;
}

static bool public_prepare(struct runs *runs, struct session *s, struct slice description, bool is_first)
{
    return runs->public_runs->prepare(runs->public_own, s, description, is_first);
}

const struct voted_runs voted_training = {.kind = &train_kind,
                                          .identify = identify,
                                          .resume = resume,
                                          .fits = run_fits,
                                          .find = run_named,
                                          .public_plan = public_plan,
                                          .public_rounds = count_rounds,
                                          .public_motion_serial = public_motion_serial,
                                          .public_is_void = public_is_void,
                                          .public_may_change = public_may_change,
                                          .public_prepare = public_prepare};
