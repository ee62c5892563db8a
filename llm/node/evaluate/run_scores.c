// A test has two stages: BEFORE scores the model that the run starts from, beside the first rounds; AFTER scores the
// round that `chat` takes, once the run is done. Each stage goes:
//
//   due --begin--> a worker prepares --+--> a task runs (run_test.task) --watch_task--+--> end_stage
//                                      +--> this peer's device, part by part ---------+
//
// The stage and its task are on disk, so a restarted peer watches the same task, or begins the stage again. The test of
// a cancelled or removed run ends, and so does its task.
#include "node/store/shared_files.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/node/evaluate/run_scores.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/defaults.h"
#include "gossip/gossip.h"
#include "llm/model/answer/exact_match.h"
#include "llm/model/text/test_rows.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "llm/node/evaluate/evaluator.h"
#include "llm/node/evaluate/model_sent.h"
#include "node/task/task_draft.h"
#include "node/task/tasks.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/evaluate/evaluations.h"

enum {
    PARTS_MOST = 64,
    PART_ROWS_LEAST = 8,
    PART_HEAD = DOCUMENTS_MAGIC + DOCUMENT_HEAD + CORE_HASH_SIZE,
    STALLED_MS = 60000,  // without a result or a part on this peer, after the run's end
    MODEL_DIGITS = 8,    // of a run's id, as the model's name in `task ls`
};

struct run_scoring {
    struct device_job job;  // first; its worker_job also prepares
    struct run_scoring *next;
    struct tasks *all;
    struct core_hash run, task;
    bool busy;          // another thread has the job
    bool alone;         // no task scores the rows
    uint64_t moved_ms;  // when the task last went on
    // ---- of a stage ----
    struct core_hash key;  // differs from that of every other stage
    struct task_draft draft;
    uint8_t *rows;
    struct reader left;  // rows that are in no part yet
    uint64_t part_rows;
    // ---- alone ----
    struct model_sent *model;
    struct slice part;
    struct exact_match_counts counts;  // of the part
    struct task_sum sum;               // of those before it
};

static void clear(struct run_scoring *s)
{
    task_inputs_free(&s->draft.inputs);
    model_sent_free(s->model);
    free(s->rows);
    free((void *)(uintptr_t)s->part.data);
    *s = (struct run_scoring){.next = s->next, .all = s->all, .run = s->run, .task = s->task, .alone = s->alone};
}

// ---- the run ----

enum course { COURSE_GOES_ON, COURSE_DONE, COURSE_DROPPED };

// By `seen_state`, with which the run's best round is known, too.
static enum course course_of(const struct local_run *run)
{
    if (!run || !run_test_pending(&run->test)) return COURSE_DROPPED;
    if (run->seen_state == RUN_CANCELLED) return run->learned_enough ? COURSE_DONE : COURSE_DROPPED;
    return run->seen_state == RUN_DONE ? COURSE_DONE : COURSE_GOES_ON;
}

// `sum` NULL: it has failed, for the reason `failure`.
static void end_stage(struct run_scoring *s, struct local_run *run, const struct task_sum *sum, const char *failure)
{
    struct run_test *t = &run->test;
    const bool before = t->stage == RUN_TEST_BEFORE;
    if (sum) *(before ? &t->before : &t->right) = (json_int_t)sum->right;
    if (sum) t->unfit = (json_int_t)sum->unfit;
    if (!sum) snprintf(t->failure, sizeof t->failure, "%s%s", before ? "before the training, " : "", failure);
    t->stage = before ? RUN_TEST_AFTER : RUN_TEST_OVER;
    t->scored = sum && !before ? t->rows : 0;
    t->task = s->task = (struct core_hash){{0}};
    run_test_save(&s->all->rt->home, &s->run, t);
    clear(s);
}

// ---- parts ----

// Replaces `part` by the next rows, or by nothing. A part begins with the key as a text, which is no row: else the
// store could delete it with the task of an earlier stage.
static enum core_err next_part(struct run_scoring *s)
{
    struct test_row row;
    const size_t from = s->left.at;
    uint64_t rows = 0;
    while (rows < s->part_rows && test_rows_next(&s->left, &row)) rows++;
    free((void *)(uintptr_t)s->part.data);
    s->part = (struct slice){0};
    if (!rows) return s->left.failed ? CORE_ERR_MALFORMED : CORE_ERR_OK;
    const size_t size = s->left.at - from;
    uint8_t *part = malloc(PART_HEAD + size);
    if (!part) return CORE_ERR_NO_MEMORY;
    documents_begin(part);
    documents_head(part + DOCUMENTS_MAGIC, DOCUMENT_TEXT, CORE_HASH_SIZE);
    memcpy(part + PART_HEAD - CORE_HASH_SIZE, s->key.bytes, CORE_HASH_SIZE);
    memcpy(part + PART_HEAD, s->rows + from, size);
    s->part = (struct slice){part, PART_HEAD + size};
    return CORE_ERR_OK;
}

// ---- alone ----

static void part_run(struct device_job *job, struct compute *compute)
{
    struct run_scoring *s = (struct run_scoring *)job;
    const struct evaluator_task task = {s->key, s->model, s->all->evaluations->parts->bases, &job->job.cancelled};
    job->job.err = evaluator_match(compute, &task, s->part, &s->counts);
}

static void part_undo(struct device_job *job)
{
    (void)job;  // it leaves no data behind
}

static void score_next(struct run_scoring *s, struct local_run *run);

// The run, if the stage goes on after the job's end. An interrupted stage begins again.
static struct local_run *job_ended_well(struct run_scoring *s)
{
    const enum core_err err = s->job.job.err;
    struct local_run *run = s->all->stopping ? NULL : runs_find(s->all->evaluations->parts->runs, &s->run);
    s->busy = false;
    if (course_of(run) == COURSE_DROPPED || err == CORE_ERR_INTERRUPTED) {
        clear(s);
        return NULL;
    }
    if (err) end_stage(s, run, NULL, core_error_text(err));
    return err ? NULL : run;
}

static void part_done(struct worker_job *job)
{
    struct run_scoring *s = (struct run_scoring *)job;
    struct local_run *run = job_ended_well(s);
    if (!run) return;
    s->sum.size += s->counts.rows;
    s->sum.right += s->counts.right;
    s->sum.unfit += s->counts.unfit;
    score_next(s, run);
}

static void score_next(struct run_scoring *s, struct local_run *run)
{
    const struct run_spec *spec = &s->model->spec;
    const enum core_err err = next_part(s);
    run->test.scored = (json_int_t)s->sum.size;
    if (!s->part.size) {
        end_stage(s, run, err ? NULL : &s->sum, core_error_text(err));
        return;
    }
    const uint64_t base = spec->has_base ? base_models_size(s->all->evaluations->parts->bases, &spec->base) : 0;
    s->job =
        (struct device_job){.job = {.name = "score"},
                            .kind = SCHED_CLASS_OTHER,
                            .subject = s->run,
                            .gflop = compute_reading_gflop(spec_model(spec), s->part.size / (spec->has_base ? 4 : 1)),
                            .memory_bytes = evaluator_memory(s->model, base),
                            .aside = true,
                            .infers = true,
                            .run = part_run,
                            .undo = part_undo,
                            .finished = part_done};
    s->busy = true;
    devices_submit(s->all->devices, &s->job);
}

// ---- a task ----

static enum core_err store_parts(struct run_scoring *s)
{
    char name[32];
    enum core_err err;
    while (!(err = next_part(s)) && s->part.size) {
        struct task_input input = {.name = name, .size = s->part.size};
        snprintf(name, sizeof name, "rows-%u", s->draft.inputs.part_count + 1);
        err = shared_store_put_bytes(s->all->store, s->part, OBJECT_FOR_ALL, &input.object);
        err = task_draft_add(s->all, &s->draft, false, &input, err);
        if (err) return err;
    }
    return err ? err : task_draft_finish(s->all, &s->draft);
}

static const char *find_fault(const struct job *job, const struct task_status *status)
{
    struct task_part_result r;
    for (uint32_t i = 0; i < status->spec->parts; i++)
        if (task_part_result(job, i, &r) && r.outcome != TASK_PART_DONE) return task_builtin_fault_text(r.code);
    return "a member reported another number of rows";
}

static void cancel_task(struct run_scoring *s)
{
    struct protocol *p = s->all->protocol;
    if (!hash_is_zero(&s->task) && !peer_run_command(p->peer, &s->task, RUN_CANCEL, s->all->rt->now_ms, &p->out))
        protocol_perform(p);
    s->task = (struct core_hash){{0}};
}

// Members may leave after the run, and take the task's majority with them: then this peer scores alone.
static void watch_task(struct run_scoring *s, struct local_run *run, const struct job *job)
{
    struct task_status status;
    const struct core_hash task = job->run;
    const struct task_sum sum = task_total(job);
    const uint64_t rows = (uint64_t)run->test.rows;
    task_status(job, &status);
    const json_int_t scored = (json_int_t)(sum.size < rows ? sum.size : rows);
    const uint64_t now_ms = s->all->rt->now_ms;
    if (!s->moved_ms || scored > run->test.scored || status.running || course_of(run) != COURSE_DONE)
        s->moved_ms = now_ms;
    run->test.scored = scored;
    if (status.complete) {
        const bool sound = !status.failed && sum.size == rows, ended = job_ended(job);
        end_stage(s, run, sound ? &sum : NULL, sound ? "" : find_fault(job, &status));
        if (!ended) tasks_tell(s->all, &task, &(struct task_reply){.what = TASK_TAKEN});
    } else if (job_ended(job) || job_given_up(job)) {
        end_stage(s, run, NULL, "their task was cancelled");
    } else if (now_ms >= s->moved_ms + STALLED_MS) {
        s->alone = true;
        cancel_task(s);
    }
}

// ---- preparing a stage ----

static void prepare_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct run_scoring *s = (struct run_scoring *)job;
    size_t size;
    job->err = run_test_read_rows(&s->all->rt->home, &s->run, &s->rows, &size);
    if (!job->err) job->err = documents_open(&s->left, (struct slice){s->rows, size});
    if (!job->err) job->err = s->alone ? model_order_load(s->all, &s->draft.order, &s->model) : store_parts(s);
}

static void prepare_done(struct worker_job *job)
{
    struct run_scoring *s = (struct run_scoring *)job;
    struct tasks *all = s->all;
    struct core_hash task;
    if (s->alone) {
        struct local_run *run = job_ended_well(s);
        if (run) score_next(s, run);
        return;
    }
    struct local_run *run = all->stopping ? NULL : runs_find(all->evaluations->parts->runs, &s->run);
    // If no task can be made, as on a full disk or with too many jobs, the stage begins again without one.
    s->alone = job->err || course_of(run) == COURSE_DROPPED || task_draft_start(all, &s->draft, &task);
    if (s->alone && !all->stopping) task_draft_forget(all, &s->draft);
    if (!s->alone) {
        run->test.task = s->task = task;
        run_test_save(&all->rt->home, &s->run, &run->test);
    }
    clear(s);
}

static bool can_share(const struct tasks *all)
{
    const struct gossip *g = peer_gossip(all->protocol->peer);
    bool others = false;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        others |= !m.self && !m.helper && m.state == GOSSIP_ALIVE;
    }
    return others && all->self->options->store != NODE_STORE_NONE && builtin_slots(all, TASK_BUILTIN_SCORE);
}

// The model of the present stage; `of`: the run in whose folder its parameters are. False: this peer lacks them.
static bool choose(struct runs *runs, struct local_run *run, const struct run_status *status, struct model_choice *out,
                   struct core_hash *of)
{
    const struct run_spec *spec = &run->spec;
    *of = run->id;
    *out = (struct model_choice){.base = spec->base, .config = *spec_model(spec)};
    if (run->test.stage == RUN_TEST_AFTER) return model_choice_round(runs, run, status, true, out);
    if (!spec->continues) return true;
    out->run = run;
    *of = spec->from;  // its last rounds stay, while this run soon deletes its first
    if (runs_snapshot_file(runs, of, spec->from_round, &spec->params, out->params_name)) return true;
    *of = run->id;
    return runs_snapshot_file(runs, of, 0, &spec->params, out->params_name);
}

static void begin(struct run_scoring *s, struct local_run *run, const struct run_status *status)
{
    struct task_draft *d = &s->draft;
    struct model_choice model;
    struct core_hash of;
    char digits[MODEL_DIGITS + 1];
    if (!choose(s->all->evaluations->parts->runs, run, status, &model, &of)) {
        if (status->head->round) end_stage(s, run, NULL, "this peer lacks the model's parameters");
        return;
    }
    hex_encode(digits, of.bytes, MODEL_DIGITS / 2);
    model_order_score(&d->order, &model, &of, model.run ? digits : spec_model(&run->spec)->name);
    d->spec = (struct task_spec){
        .replicas = 1, .seconds = DEFAULT_PART_HOURS * 3600, .program = {d->order.program, d->order.program_size}};
    if (run->test.stage == RUN_TEST_AFTER) run->test.round = (json_int_t)model.round;
    run->test.task = s->task = (struct core_hash){{0}};
    run->test.scored = 0;
    s->key = s->run;
    s->key.bytes[0] ^= (uint8_t)run->test.stage;
    s->part_rows = ((uint64_t)run->test.rows + PARTS_MOST - 1) / PARTS_MOST;
    if (s->part_rows < PART_ROWS_LEAST) s->part_rows = PART_ROWS_LEAST;
    s->alone |= run->test.at_home || !can_share(s->all);
    s->job.job = (struct worker_job){.name = "test", .priority = JOB_NORMAL, .run = prepare_run, .done = prepare_done};
    s->busy = true;
    worker_submit(&s->all->rt->clients, &s->job.job);
}

// ---- scheduling ----

static void drop(struct run_scoring *s, struct local_run *run)
{
    if (run && run_test_pending(&run->test)) {
        run->test.stage = RUN_TEST_OVER;
        run->test.task = (struct core_hash){{0}};
        run_test_save(&s->all->rt->home, &s->run, &run->test);
    }
    cancel_task(s);
}

// False: the test has ended.
static bool advance(struct run_scoring *s)
{
    const struct peer *peer = s->all->protocol->peer;
    struct local_run *run = runs_find(s->all->evaluations->parts->runs, &s->run);
    struct run_status status;
    const enum course course = course_of(run);
    if (course == COURSE_DROPPED) {
        drop(s, run);
        return false;
    }
    const struct job *job = hash_is_zero(&s->task) ? NULL : peer_job_find(peer, &s->task, &task_kind);
    const bool due = run->test.stage == RUN_TEST_BEFORE || course == COURSE_DONE;
    if (job)
        watch_task(s, run, job);
    else if (due && peer_run_find(peer, &s->run, &status) && status.head)
        begin(s, run, &status);
    return true;
}

static void add_new(struct tasks *all)
{
    for (uint32_t i = 0; i < all->evaluations->parts->runs->count; i++) {
        const struct local_run *run = all->evaluations->parts->runs->items[i];
        if (!run->has_spec || !run_test_pending(&run->test)) continue;
        struct run_scoring *s = all->evaluations->scorings;
        while (s && !hash_equal(&s->run, &run->id)) s = s->next;
        if (s || !(s = malloc(sizeof *s))) continue;
        *s = (struct run_scoring){
            .next = all->evaluations->scorings, .all = all, .run = run->id, .task = run->test.task};
        all->evaluations->scorings = s;
    }
}

static void release(struct run_scoring **at)
{
    struct run_scoring *s = *at;
    *at = s->next;
    clear(s);
    free(s);
}

void run_scores_second(struct tasks *all)
{
    add_new(all);
    for (struct run_scoring **at = &all->evaluations->scorings; *at;) {
        if ((*at)->busy || advance(*at))
            at = &(*at)->next;
        else
            release(at);
    }
}

void run_scores_close(struct evaluations *all)
{
    while (all->scorings) release(&all->scorings);
}
