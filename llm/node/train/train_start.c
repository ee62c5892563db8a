#include "llm/node/train/train_start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/json_values.h"
#include "runs/train/update/compress.h"
#include "llm/model/outer.h"
#include "llm/node/models/run_objects.h"
#include "mesh/store/object.h"
#include "llm/node/models/base_models.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "llm/node/train/plan_json.h"
#include "llm/node/train/plan_reading.h"
#include "llm/node/train/lesson/progress_questions.h"
#include "llm/node/train/follow.h"
#include "llm/node/train/lesson/general_questions.h"
#include "llm/node/train/lesson/lesson_tests.h"
#include "llm/node/train/run_inputs.h"
#include "llm/node/train/speedup_json.h"
#include "llm/node/train/train_data.h"
#include "llm/node/train/train_order.h"
#include "llm/node/train/train_public.h"
#include "llm/node/train/train_test.h"
#include "node/driver.h"
#include "node/job_limits.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "node/home/self.h"
#include "node/store/shared_store.h"
#include "llm/node/train/work.h"
#include "runs/council/council.h"

void prepare_free(struct prepare_job *j)
{
    train_data_free(&j->data);
    json_decref(j->general);
    free(j->test.rows);
    free(j->blank.data);
    free(j);
}

static enum core_err store_blank(struct prepare_job *j)
{
    struct shared_store *s = j->work->store;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_put(s->store, &(struct slice){j->blank.data, j->blank.size}, 1, &j->spec.base);
    if (!err) err = object_pin(s->store, &j->spec.base);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

static void prepare_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct prepare_job *j = (struct prepare_job *)job;
    if (j->blank.size) job->err = store_blank(j);
    if (!job->err) job->err = train_data_make(&j->data, j->work->store, j->work->bases, &j->spec, j->why);
    if (job->err) return;
    train_test_compare(&j->test, &j->data.file);
    struct run_spec *spec = &j->spec;
    if (train_plan_fit(&j->plan, &j->data, j->memory_bytes, spec)) {
        snprintf(j->why, sizeof j->why, "%u epochs of this text take too many steps", spec->epochs.count);
        job->err = CORE_ERR_TOO_LARGE;
        return;
    }
    spec->elements = tensors_elements(spec_model(spec));
    if (j->plan.follows_line) line_plan(spec);
    spec->tensors = tensors_count(spec_model(spec));
    if (j->data.is_dry) return;
    float *params = calloc(spec->elements, sizeof *params);
    if (!params) {
        job->err = CORE_ERR_NO_MEMORY;
        return;
    }
    if (!spec->continues) {
        job->err = base_first_params(j->work->bases, spec, params, j->why);
        spec->params = tensors_hash(spec_model(spec), params, NULL);
        memset(params, 0, spec->elements * sizeof *params);
    }
    spec->outer =
        outer_hash(spec_model(spec), spec->hyper.outer_momentum, spec->hyper.outer_momentum > 0 ? params : NULL);
    free(params);
    compress_first_exponents(tensors_count(spec_model(spec)), &spec->hyper,
                             (uint64_t)spec->rounds * spec->hyper.inner_steps, spec->exponents);
}

// What was mixed into the data; null: nothing.
static json_t *general_json(const struct prepare_job *j)
{
    const struct retention *r = spec_retention(&j->spec);
    const int percent = (int)(r->general ? 100 / r->period : j->data.mix.percent);
    return j->mixed ? json_pack("{s:I, s:i, s:s}", "answers", (json_int_t)j->mixed, "percent", percent, "language",
                                j->language->name)
                    : json_null();
}

static enum core_err start(struct work_parts *p, struct prepare_job *j, struct local_run **run)
{
    struct run_spec *spec = &j->spec;
    enum core_err err = train_order_members(p, spec, j->why);
    if (err) return err;
    spec->created_ms = peer_job_time(p->protocol->peer, &train_kind, node_wall_ms());
    uint8_t *bytes = malloc(RUN_SPEC_LIMIT);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer w;
    struct core_hash id;
    // Two runs with the same training differ only in their time.
    for (;; spec->created_ms++) {
        w = writer_over(bytes, RUN_SPEC_LIMIT);
        run_spec_encode(&w, spec, &p->self->key, &id);
        if (!runs_find(p->runs, &id)) break;
    }
    *run = runs_get(p->runs, &id, &err);
    if (*run && !err) {
        // The dataset must be ready before the round requests it.
        if ((*run)->text.state != RUN_TEXT_READY && !runs_text_share(p->runs, spec, &(*run)->text)) {
            (*run)->text = j->data.text;
            j->data.text = (struct run_text){0};
        }
        memcpy((*run)->data_name, j->data_name, sizeof j->data_name);
        err = peer_run_start(p->protocol->peer, (struct slice){bytes, w.size}, p->rt->now_ms, &p->protocol->out);
    }
    free(bytes);
    if (err && *run && !(*run)->has_spec) {  // it never started
        runs_forget(p->runs, *run);
        run_folders_delete(p->folders, &id);
    }
    if (err) return err;
    protocol_perform(p->protocol);
    if ((*run)->has_spec) return CORE_ERR_OK;
    return p->rt->disk.full ? CORE_ERR_NO_SPACE : CORE_ERR_FAILED;
}

static json_t *whole_plan_json(const struct work_parts *p, const struct local_run *run, const struct prepare_job *j)
{
    json_t *plan = plan_json(run);
    json_t *fields = json_object_get(plan, "plan");
    const double expected_s = train_order_expected_s(p->devices, &run->spec);
    json_object_set_new(fields, "line", plan_line_json(&run->spec));
    json_object_set_new(fields, "sparse_bytes", plan_sparse_json(&run->spec));
    json_object_set_new(fields, "speedup", speedup_plan_json(&run->spec, train_order_step_s(p->devices, &run->spec)));
    json_object_set_new(fields, "places", plan_places_json(&run->spec));
    json_object_set_new(fields, "test", run_test_json(&run->test));
    json_object_set_new(fields, "general", general_json(j));
    json_object_set_new(fields, "expected_s", json_number(expected_s));
    plan_reading_add(fields, &j->plan, &run->spec, &run->text.data, j->data.epoch_tokens, expected_s);
    plan_reading_add_rows(fields, &j->data);
    return plan;
}

static enum core_err answer_plan(const struct work_parts *p, struct session *s, const struct prepare_job *j)
{
    struct local_run *unstarted = calloc(1, sizeof *unstarted);
    if (!unstarted) return CORE_ERR_NO_MEMORY;
    unstarted->spec = j->spec;
    unstarted->text = j->data.text;
    memcpy(unstarted->data_name, j->data_name, sizeof j->data_name);
    session_end(s, 0, whole_plan_json(p, unstarted, j));
    free(unstarted);
    return CORE_ERR_OK;
}

static void answer_started(struct work_parts *p, struct session *s, struct local_run *run, const struct prepare_job *j)
{
    struct follower *f = s->state;
    f->run = run;
    run->users++;
    const struct train_state *t = s->state;
    progress_questions_begin(t->asks, run, t->request.ask);
    // A private text's questions would stand in the run's folder.
    if (run_spec_pretrained(&run->spec) && !run->spec.own_text[0])
        lesson_tests_begin(t->tests, run,
                           lesson_tests_of(&j->data.lesson_parts, t->request.tests, j->general, j->language),
                           j->plan.ends_early);
    train_test_begin(&j->test, &p->rt->home, run);
    session_send(s, whole_plan_json(p, run, j));
    if (t->request.detach) {
        session_end(s, 0, json_pack("{s:o}", "run", json_hash(&run->id)));
        return;
    }
    s->hooks.tick = follow;
    follow(s, p->rt->now_ms);
}

// The run starts on all peers once most members agree (node/driver.h, propose). If it continues an active run, it
// replaces that one.
static enum core_err propose(struct work_parts *p, struct prepare_job *j, struct session *s)
{
    struct run_spec *spec = &j->spec;
    struct run_status before;
    const bool changes = spec->continues && peer_run_find(p->protocol->peer, &spec->from, &before) &&
                         before.stage != ROUND_ENDED && !before.given_up;
    struct core_hash run, id;
    uint8_t bytes[RUN_SPEC_LIMIT];
    enum core_err err = train_order_members(p, spec, j->why);
    if (err) return err;
    if (charter_is_public(&p->self->charter))
        return train_public_propose(p, s, &((const struct train_state *)s->state)->request, spec, j->why);
    if (j->data.is_dry) return answer_plan(p, s, j);
    spec->created_ms = peer_job_time(p->protocol->peer, &train_kind, node_wall_ms());
    err = CORE_ERR_TOO_LARGE;
    // A statement has limited room: members that aren't listed ask to take part when the run begins.
    for (; err == CORE_ERR_TOO_LARGE && spec->member_count > 0; spec->member_count--) {
        struct writer w = writer_over(bytes, sizeof bytes);
        run_spec_encode(&w, spec, &p->self->key, &run);
        const struct driver_proposal proposal = {changes, spec->from, {bytes, w.size}, spec->created_ms};
        err = drivers_propose(p->drivers, &proposal, &id);
    }
    if (!err)
        session_end(s, 0,
                    json_pack("{s:o, s:o}", "proposal", json_hash(&id), changes ? "changes" : "run",
                              json_hash(changes ? &spec->from : &run)));
    return err;
}

static bool has_open_proposals(const struct job *council)
{
    for (uint32_t i = 0; council && council_at(council, i); i++)
        if (!council_at(council, i)->closed) return true;
    return council && council_waiting(council);
}

// Another request that is being prepared may have stored the same, and so may a proposal.
static void release_unused(struct prepare_job *j)
{
    if (j->work->runs->preparing || has_open_proposals(council_of(j->work->protocol->peer))) return;
    if (j->blank.size) (void)run_objects_release(j->work->runs, &j->spec.base);
    if (spec_shards(&j->spec)->count && !j->inputs.data_set) (void)run_objects_release(j->work->runs, &j->spec.dataset);
}

static const char *remedy_of(enum core_err err)
{
    switch (err) {
    case CORE_ERR_TOO_SHORT: return "give a longer text";
    case CORE_ERR_NO_SPACE: return "free some space on the home's disk";
    case CORE_ERR_NOT_FOUND: return "give --data FILE";
    case CORE_ERR_LIMIT: return "wait for other runs, or cancel some";
    case CORE_ERR_USAGE: return "give a smaller --context";
    case CORE_ERR_UNSUPPORTED: return "correct the text, or take another model";
    case CORE_ERR_TOO_LARGE: return TRAIN_ORDER_LESS;
    default: return "look at the daemon's log";
    }
}

static void prepare_done(struct worker_job *job)
{
    struct prepare_job *j = (struct prepare_job *)job;
    struct work_parts *p = j->work;
    struct session *s = control_session_find(j->control, j->session);
    struct local_run *run = NULL;
    p->runs->preparing--;
    if (s) ((struct train_state *)s->state)->preparing = NULL;
    const bool text_too_large = job->err == CORE_ERR_TOO_LARGE;
    const bool prepared = s && !job->err;  // if the client is gone, nothing was promised yet
    const bool proposes = s && (((struct train_state *)s->state)->request.propose || j->data.is_dry);
    char cause[JOB_LIMITS_TEXT];
    if (prepared) job->err = proposes ? propose(p, j, s) : start(p, j, &run);
    if (prepared && !proposes && job->err == CORE_ERR_LIMIT)
        session_fail(s, job->err, job_limits_cause(p->protocol, cause), "the run cannot start: %s", cause);
    else if (s && job->err)
        session_fail(s, job->err, text_too_large ? "give less text" : remedy_of(job->err), "the run cannot start: %s",
                     j->why[0] ? j->why : core_error_text(job->err));
    if (s && run && !job->err) {
        work_baselines(p, run);
        answer_started(p, s, run, j);
    }
    if (!run || job->err) run_inputs_drop(&j->inputs);
    if (!prepared || job->err || j->data.is_dry) release_unused(j);
    prepare_free(j);
}

struct worker_job train_start_job(void)
{
    return (struct worker_job){.name = "prepare", .priority = JOB_NORMAL, .run = prepare_run, .done = prepare_done};
}
