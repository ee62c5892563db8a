// The verb runs_fetch: brings the last parameters of a run, and its model, to this peer, so that a member that joined
// after the run can use the result.
//
//   fetching the inputs into the store (run_inputs.h) -> saving them as the run's own file (fetch.c) -> here
#include <stdlib.h>

#include "node/control/control_server.h"
#include "llm/node/models/run_names.h"
#include "llm/node/models/runs.h"
#include "node/store/shared_store.h"
#include "llm/node/train/run_inputs.h"
#include "llm/node/train/verbs.h"
#include "llm/node/train/work.h"

struct bring_state {
    struct run_inputs inputs;
    struct run_spec spec;  // as if another run continued this one
    struct local_run *run;
    bool finished, saving;
};

static bool is_brought(const struct run_inputs *in)
{
    char file[RUN_FILE_NAME];
    const struct run_spec *spec = in->spec;
    return runs_snapshot_file(in->work->runs, &spec->from, spec->from_round, &spec->params, file) &&
           (!spec->has_base || shared_store_has(in->work->store, &spec->base));
}

static void inputs_brought(void *context, enum core_err err, const char *missing)
{
    struct session *s = context;
    struct bring_state *f = s->state;
    if (err) {
        run_inputs_refuse(s, err, missing);
        return;
    }
    f->saving = true;
    if (is_brought(&f->inputs)) return;
    const struct work_fetch w = {.run = f->run->id,
                                 .object = f->spec.params,
                                 .outer = f->spec.outer,
                                 .finished = f->finished,
                                 .round = f->spec.from_round,
                                 .what = FETCH_PARAMS};
    work_fetch_start(f->inputs.work, f->run, &w);
}

static void bring_tick(struct session *s, uint64_t now_ms)
{
    const struct bring_state *f = s->state;
    run_inputs_tell(&f->inputs, s, now_ms);
    if (!f->saving) return;
    if (is_brought(&f->inputs))
        session_end(s, 0, json_pack("{s:b}", "here", true));
    else if (!f->run->fetching_params)
        session_fail(s, CORE_ERR_FAILED, "look at the daemon's log", "the run's parameters can't be saved here");
}

static void bring_closed(struct session *s)
{
    struct bring_state *f = s->state;
    run_inputs_drop(&f->inputs);
    f->run->users--;
    free(f);
}

void verb_runs_fetch(struct work_parts *p, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (!run_resolve(p->runs, s, &run, &status)) return;
    struct bring_state *f = status.head ? calloc(1, sizeof *f) : NULL;
    if (!f) {
        session_fail(s, CORE_ERR_NOT_FOUND, "wait until this peer has caught up (`mycel runs`)",
                     "no round of that run is known here");
        return;
    }
    f->spec = run->spec;
    f->finished = status.stage == ROUND_ENDED;
    f->spec.continues = true;
    f->spec.from = run->id;
    f->spec.from_round = status.head->round;
    f->spec.params = status.head->params;
    f->spec.outer = status.head->outer;
    f->inputs = (struct run_inputs){.work = p, .spec = &f->spec, .done = inputs_brought, .context = s};
    if (is_brought(&f->inputs) || session_flag(s, "look")) {
        session_end(s, 0, json_pack("{s:b}", "here", is_brought(&f->inputs)));
        free(f);
        return;
    }
    f->run = run;
    run->users++;
    s->state = f;
    s->hooks = (struct session_hooks){.tick = bring_tick, .closed = bring_closed};
    run_inputs_fetch(&f->inputs);
}
