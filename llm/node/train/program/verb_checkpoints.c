// The verb program_checkpoints: it lists a run's checkpoints, or writes one to the request's file on a worker.
#include <stdlib.h>
#include <unistd.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/node/models/run_checkpoints.h"
#include "llm/node/models/run_names.h"
#include "llm/node/train/program/verbs.h"
#include "node/control/control_server.h"
#include "node/runtime.h"
#include "runs/train/program/program_update.h"

struct reading {
    struct worker_job job;
    const struct home *home;
    struct local_run *run;    // the worker reads only its id and description
    struct session *session;  // NULL: it has ended
    char name[RUN_FILE_NAME];
    int file;
};

// The momentum isn't needed, and is room for the program's form of the state.
static void write_checkpoint(struct worker_job *job, struct worker *w)
{
    (void)w;
    const struct reading *r = (struct reading *)job;
    const struct run_spec *spec = &r->run->spec;
    const uint64_t size = program_state_bytes(&spec->program);
    struct snapshot *state;
    job->err = snapshot_load(r->home, &r->run->id, r->name, spec_model(spec), false, &state);
    if (job->err) return;
    if (state->momentum)
        program_state_write(&spec->program, state->params, state->momentum);
    else
        job->err = CORE_ERR_MALFORMED;
    for (uint64_t at = 0; at < size && !job->err;) {
        const ssize_t count = pwrite(r->file, (const uint8_t *)state->momentum + at, size - at, (off_t)at);
        if (count <= 0) job->err = CORE_ERR_IO;
        at += (uint64_t)count;
    }
    snapshot_release(state);
}

static void reading_closed(struct session *s)
{
    ((struct reading *)s->state)->session = NULL;
}

static void checkpoint_written(struct worker_job *job)
{
    struct reading *r = (struct reading *)job;
    if (r->session) {
        r->session->hooks = (struct session_hooks){0};
        if (job->err)
            session_fail(r->session, job->err, "ask without a step for those that it has",
                         "this peer can't read that checkpoint: %s", core_error_text(job->err));
        else
            session_end(r->session, 0, NULL);
    }
    r->run->users--;
    close(r->file);
    free(r);
}

static void begin_reading(struct work_parts *p, struct session *s, struct local_run *run)
{
    struct reading *r = calloc(1, sizeof *r);
    if (!r) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "this peer can't read that checkpoint");
        return;
    }
    *r = (struct reading){.home = &p->rt->home, .run = run, .session = s, .file = session_take_file(s)};
    r->job = (struct worker_job){
        .name = "program", .priority = JOB_NORMAL, .run = write_checkpoint, .done = checkpoint_written};
    run_checkpoint_name(r->name, &run->id, (uint64_t)json_integer_value(json_object_get(s->request, "step")));
    run->users++;
    s->state = r;
    s->hooks = (struct session_hooks){.closed = reading_closed};
    worker_submit(&p->rt->clients, &r->job);
}

void verb_program_checkpoints(struct work_parts *p, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (!run_resolve(p->runs, s, &run, &status)) return;
    if (!run_is_program(&run->spec) || s->has_file != json_is_integer(json_object_get(s->request, "step"))) {
        session_fail(s, CORE_ERR_USAGE, "see docs/reference/json.md",
                     "name a script's run, and send a file along with a step");
        return;
    }
    run_checkpoints_enable(p->runs, run);
    if (s->has_file)
        begin_reading(p, s, run);
    else
        session_end(s, 0, json_pack("{s:o}", "steps", run_checkpoints_json(&p->rt->home, &run->id)));
}
