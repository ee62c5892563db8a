// The verb model_export: writes a model, or a run's result, as files for other programs. The client sends the end of a
// pipe and writes the files itself (node/control/file_stream.h).
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "llm/model/files/export.h"
#include "llm/node/models/base_models.h"
#include "llm/node/models/run_names.h"
#include "llm/node/models/script_export.h"
#include "node/compute/devices.h"
#include "llm/node/models/model_choice.h"
#include "node/control/file_stream.h"
#include "node/control/control_server.h"
#include "llm/node/models/verbs.h"
#include "llm/node/models/models.h"
#include "llm/node/models/runs.h"
#include "llm/node/models/wrong_work.h"
#include "node/protocol.h"
#include "node/runtime.h"

struct export_job {
    struct worker_job job;
    const struct home *home;
    struct base_models *bases;
    struct control_server *control;
    uint64_t session;
    struct core_hash run;
    struct model_choice choice;
    char hub[2 * MODEL_TEXT_SIZE];  // the base's name there, or ""
    enum export_form form;
    enum hip_weight_type type;
    struct file_stream to;
    uint64_t bytes;
    char why[CONFIG_WHY_SIZE];
    bool is_script;  // then:
    struct run_program program;
    uint64_t step;
    bool has_names;
};

// ---- on the worker ----

static enum core_err begin_file(void *context, const char *name)
{
    const struct export_job *j = context;
    return file_stream_send(&j->to, FILE_STREAM_BEGINS, name, strlen(name));
}

static enum core_err write_file(void *context, const void *bytes, size_t size)
{
    struct export_job *j = context;
    j->bytes += size;
    return file_stream_send(&j->to, FILE_STREAM_GOES_ON, bytes, size);
}

static void export_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct export_job *j = (struct export_job *)job;
    const struct model_choice *c = &j->choice;
    const struct export_sink sink = {.begin = begin_file, .write = write_file, .context = j};
    struct base *base = NULL;
    struct snapshot *state = NULL;
    if (!hash_is_zero(&c->base)) job->err = base_hold(j->bases, &c->base, &base, j->why);
    if (!job->err && c->params_name[0])
        job->err = snapshot_load(j->home, &j->run, c->params_name, &c->config, false, &state);
    char run[2 * CORE_HASH_SIZE + 1];
    hex_encode(run, j->run.bytes, sizeof j->run.bytes);
    const struct export_order order = {.base = base ? base->model : NULL,
                                       .trained = state ? &c->config : NULL,
                                       .params = state ? state->params : NULL,
                                       .form = j->form,
                                       .type = j->type,
                                       .run = state ? run : NULL,
                                       .round = (uint32_t)c->round,
                                       .base_name = j->hub[0] ? j->hub : c->config.name};
    const struct script_export script = {j->home, &j->run, &j->program, order.params, c->round};
    if (!job->err)
        job->err =
            j->is_script ? script_export_write(&script, &sink, &j->has_names) : export_model(&order, &sink, j->why);
    if (!job->err) job->err = file_stream_send(&j->to, FILE_STREAM_ENDS, NULL, 0);
    snapshot_release(state);
    base_release(j->bases, base);
}

// ---- on the loop ----

static json_t *exported_json(const struct export_job *j)
{
    json_t *o = json_pack("{s:s, s:I, s:I}", "model", j->choice.config.name, "round", (json_int_t)j->choice.round,
                          "bytes", (json_int_t)j->bytes);
    if (j->is_script)
        json_object_set_new(o, "program",
                            json_pack("{s:I, s:I, s:b}", "step", (json_int_t)j->step, "steps",
                                      (json_int_t)j->program.steps, "named", j->has_names));
    return o;
}

static void export_done(struct worker_job *job)
{
    struct export_job *j = (struct export_job *)job;
    struct session *s = control_session_find(j->control, j->session);
    if (s && job->err)
        session_fail(s, job->err, j->is_script ? "try again" : "ask for another format",
                     "the model cannot be written: %s", j->why[0] ? j->why : core_error_text(job->err));
    else if (s)
        session_end(s, 0, exported_json(j));
    close(j->to.pipe);
    free(j);
}

static bool choose_latest(struct runs *runs, struct session *s, struct local_run *run, const struct run_status *status,
                          struct model_choice *out)
{
    *out = (struct model_choice){0};
    if (model_choice_round(runs, run, status, false, out)) return true;
    session_fail(s, CORE_ERR_NOT_FOUND, "export it on a member that trains, or here after the run's end",
                 "this peer holds no recent parameters of the run");
    return false;
}

// Chooses what to export, or fails the session.
static bool choose_export(struct runs *runs, struct session *s, enum export_form form, enum hip_weight_type type,
                          struct model_choice *out)
{
    const char *text = session_text(s, "model");
    const double round = session_number(s, "round", -1);
    struct core_hash id;
    struct local_run *run;
    struct run_status status;
    if (round >= 0) return model_choice_read_round(runs, s, text, round, out);
    if (!text || models_find(runs->models, text) || !run_fits(runs, text)) return model_choice_read(runs, s, text, out);
    if (!run_named(runs, s, text, &id) || !run_read(runs, s, &id, &run, &status)) return false;
    if (!run_is_program(&run->spec) || form != EXPORT_SAFETENSORS) return model_choice_read(runs, s, text, out);
    if (type == HIP_WEIGHT_TYPES || type == HIP_WEIGHT_F32) return choose_latest(runs, s, run, &status, out);
    session_fail(s, CORE_ERR_USAGE, "leave --weights out", "a script's parameters are exported as f32");
    return false;
}

static void describe_script(struct export_job *j, const struct runs *runs, const struct local_run *run)
{
    struct manifest m;
    uint64_t height;
    j->is_script = true;
    j->program = run->spec.program;
    if (peer_run_manifest(runs->protocol->peer, &run->id, j->choice.round, &m, &height)) j->step = m.first_step;
}

void verb_model_export(struct runs *runs, struct base_models *bases, struct session *s)
{
    const char *as = session_text(s, "as");
    struct model_choice choice;
    enum export_form form;
    if (!export_form_named(as ? as : "gguf", &form)) {
        session_fail(s, CORE_ERR_USAGE, "give gguf, safetensors or peft", "unknown format '%s'", as);
        return;
    }
    enum hip_weight_type type;
    if (!export_type_named(session_text(s, "weights"), &type)) {
        session_fail(s, CORE_ERR_USAGE, "give f16, bf16, f32 or q8_0", "unknown weight type '%s'",
                     session_text(s, "weights"));
        return;
    }
    if (!choose_export(runs, s, form, type, &choice)) return;
    if (!wrong_work_check(runs, s, choice.run, choice.round, "'mycel model export --allow-wrong-work'")) return;
    const int pipe = session_take_file(s);
    struct export_job *j = pipe < 0 ? NULL : calloc(1, sizeof *j);
    if (!j) {
        if (pipe >= 0) close(pipe);
        session_fail(s, CORE_ERR_USAGE, "update the command line", "the request came without a pipe for the files");
        return;
    }
    *j = (struct export_job){.home = &runs->rt->home,
                             .bases = bases,
                             .control = s->server,
                             .session = s->serial,
                             .choice = choice,
                             .form = form,
                             .type = type,
                             .to = {pipe, &j->job.cancelled}};
    for (const struct model_entry *m = runs->models->items; m && m < runs->models->items + runs->models->count; m++)
        if (m->hub[0] && hash_equal(&m->root, &choice.base)) memcpy(j->hub, m->hub, sizeof j->hub);
    if (choice.run) j->run = choice.run->id;
    if (choice.run && run_is_program(&choice.run->spec)) describe_script(j, runs, choice.run);
    j->job = (struct worker_job){.name = "export", .priority = JOB_NORMAL, .run = export_run, .done = export_done};
    worker_submit(&runs->rt->clients, &j->job);
}
