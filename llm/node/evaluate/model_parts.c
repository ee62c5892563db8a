// Parts in which a model reads a file (runs/task/builtin.h), on one of this peer's devices, after the owner's own work.
// Nothing is stored for them, except for vectors, which are stored like a program's output.
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "runs/task/builtin.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "node/store/keeper.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "llm/node/models/peer_model_cache.h"
#include "node/store/shared_store.h"
#include "llm/model/answer/embedding.h"
#include "llm/model/answer/exact_match.h"
#include "llm/model/answer/score.h"
#include "llm/node/evaluate/evaluator.h"
#include "llm/node/evaluate/model_sent.h"
#include "node/task/tasks.h"
#include "node/store/transfers.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/evaluate/evaluations.h"

// ---- a model's loss over it, or its right answers ----

struct evaluation {
    struct device_job job;  // first
    struct task_part *part;
    struct builtin_outcome outcome;
    struct score score;  // needed for a vector, with its states
};

static enum core_err read_file(const struct evaluation *e, struct slice *out)
{
    const struct task_part *p = e->part;
    struct stat st;
    const int fd = builtin_open_input(p);
    enum core_err err = fd < 0 || fstat(fd, &st) ? core_error_from_errno(errno) : CORE_ERR_OK;
    if (!err && (uint64_t)st.st_size > p->task->all->devices->memory_bytes / 8) err = CORE_ERR_TOO_LARGE;
    uint8_t *bytes = err ? NULL : malloc((size_t)st.st_size + 1);
    if (!err && !bytes) err = CORE_ERR_NO_MEMORY;
    if (!err) err = file_read_at(fd, bytes, (size_t)st.st_size, 0);
    if (fd >= 0) close(fd);
    if (err)
        free(bytes);
    else
        *out = (struct slice){bytes, (size_t)st.st_size};
    return err;
}

// 0: every other peer might succeed.
static enum task_builtin_fault fault_of(enum core_err err, enum task_builtin_fault too_short)
{
    return err == CORE_ERR_TOO_SHORT    ? too_short
           : err == CORE_ERR_NON_FINITE ? TASK_FAULT_NOT_FINITE
           : err == CORE_ERR_MALFORMED  ? TASK_FAULT_TEXT
                                        : 0;
}

static void evaluate_run(struct device_job *job, struct compute *compute)
{
    struct evaluation *e = (struct evaluation *)job;
    const struct task *t = e->part->task;
    const struct evaluator_task task = {t->run, t->model, t->all->evaluations->parts->bases, &job->job.cancelled};
    struct slice text = {0};
    uint64_t tokens = 0;
    enum core_err err = read_file(e, &text);
    for (uint32_t i = 0; e->score.states && i < spec_model(&t->model->spec)->width; i++) e->score.states[i] = 0;
    if (!err) err = evaluator_read(compute, &task, text, &e->score, &tokens);
    free((void *)(uintptr_t)text.data);
    e->outcome.fault = err == CORE_ERR_LIMIT ? TASK_FAULT_LONG : fault_of(err, TASK_FAULT_SHORT);
    // All peers report the mean times the number of tokens, whose last bits can differ from the sum.
    const double mean = e->score.loss / (double)tokens;
    e->outcome.sum = (struct task_sum){0};
    if (!err) e->outcome.sum = (struct task_sum){.parts = 1, .size = tokens, .loss = mean * (double)tokens};
    job->job.err = e->outcome.fault ? CORE_ERR_OK : err;
}

static void score_run(struct device_job *job, struct compute *compute)
{
    struct evaluation *e = (struct evaluation *)job;
    const struct task *t = e->part->task;
    const struct evaluator_task task = {t->run, t->model, t->all->evaluations->parts->bases, &job->job.cancelled};
    struct slice rows = {0};
    struct exact_match_counts counts;
    enum core_err err = read_file(e, &rows);
    if (!err) err = evaluator_match(compute, &task, rows, &counts);
    free((void *)(uintptr_t)rows.data);
    e->outcome = (struct builtin_outcome){.fault = fault_of(err, TASK_FAULT_NO_ROWS)};
    if (!err)
        e->outcome.sum =
            (struct task_sum){.parts = 1, .size = counts.rows, .right = counts.right, .unfit = counts.unfit};
    job->job.err = e->outcome.fault ? CORE_ERR_OK : err;
}

static void evaluate_undo(struct device_job *job)
{
    (void)job;  // it leaves no data behind
}

// ---- a vector ----

// Writes a line of JSON: the text's mean state, normalized to length 1, with enough digits to give the same floats
// again.
static enum core_err write_vector(const struct evaluation *e)
{
    const uint32_t width = spec_model(&e->part->task->model->spec)->width;
    char path[TASKS_PATH + 8];
    float *vector = malloc(width * sizeof *vector);
    json_t *name = json_string(e->part->input.name);
    char *text = name ? json_dumps(name, JSON_ENCODE_ANY) : NULL;  // NULL: it isn't valid UTF-8
    json_decref(name);
    snprintf(path, sizeof path, "%s/out", e->part->folder);
    FILE *file = vector ? fopen(path, "we") : NULL;
    if (file) {
        embedding_direct(e->score.states, width, vector);
        fprintf(file, "{\"name\": %s, \"vector\": [", text ? text : "null");
        for (uint32_t i = 0; i < width; i++) fprintf(file, "%s%.9g", i ? ", " : "", (double)vector[i]);
        fputs("]}\n", file);
    }
    free(vector);
    free(text);
    return !file || fclose(file) ? CORE_ERR_IO : CORE_ERR_OK;
}

static void vector_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    job->err = part_store((struct task_part *)job);
}

static void vector_done(struct worker_job *job)
{
    struct task_part *p = (struct task_part *)job;
    if (job->err)
        builtin_report(p, job->err, NULL);
    else
        part_stored(p);
}

static void evaluate_done(struct worker_job *job)
{
    struct evaluation *e = (struct evaluation *)job;
    struct task_part *p = e->part;
    enum core_err err = job->err;
    p->on_device = NULL;
    if (!err && e->score.states && !e->outcome.fault) err = write_vector(e);
    if (err || !e->score.states) {
        builtin_report(p, err, &e->outcome);
    } else {
        p->end = (struct sandbox_end){.how = SANDBOX_ENDED, .code = e->outcome.fault};
        if (e->outcome.fault) part_say(p, task_builtin_fault_text(e->outcome.fault));
        p->job = (struct worker_job){.name = "keep", .priority = JOB_NORMAL, .run = vector_run, .done = vector_done};
        worker_submit(&p->task->all->files, &p->job);
    }
    free(e->score.states);
    free(e);
}

void model_part_start(struct task_part *p)
{
    struct tasks *all = p->task->all;
    struct evaluation *e = calloc(1, sizeof *e);
    const struct run_spec *spec = &p->task->model->spec;
    const uint64_t base = spec->has_base ? base_models_size(all->evaluations->parts->bases, &spec->base) : 0;
    const bool embeds = p->task->builtin == TASK_BUILTIN_EMBED;
    if (e && embeds) e->score.states = calloc(spec_model(spec)->width, sizeof *e->score.states);
    if (!e || (embeds && !e->score.states)) {
        free(e);
        part_lose(p, "has no memory");
        return;
    }
    // An estimate: a token of a language model has about four bytes, and the last sequence counts as complete.
    const uint64_t tokens = p->input.size / (spec->has_base ? 4 : 1) + spec_model(spec)->context;
    e->part = p;
    e->job = (struct device_job){.job = {.name = "evaluate"},
                                 .kind = task_is_own(p->task) ? SCHED_CLASS_OTHER : SCHED_CLASS_LENT,
                                 .subject = p->task->run,
                                 .gflop = compute_reading_gflop(spec_model(spec), tokens),
                                 .memory_bytes = evaluator_memory(p->task->model, base),
                                 .aside = true,
                                 .infers = true,
                                 .run = p->task->builtin == TASK_BUILTIN_SCORE ? score_run : evaluate_run,
                                 .undo = evaluate_undo,
                                 .finished = evaluate_done};
    p->on_device = &e->job.job;
    devices_submit(all->devices, &e->job);
}

// ---- the model, once for all parts ----

struct reading {
    struct worker_job job;
    struct task *task;
    struct model_sent *model;
};

static void base_here(void *context, enum core_err err)
{
    struct task *t = context;
    if (!err) peer_model_cache_add(t->all->evaluations->parts->peer_model_cache, &t->model->spec.base);
    task_prepared(t, "read the model", err);
}

static void read_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct reading *r = (struct reading *)job;
    char path[TASKS_PATH + 32];
    snprintf(path, sizeof path, "%s/sent/%s", r->task->folder, MODEL_SENT_NAME);
    job->err = model_sent_read(path, r->task->all->devices->memory_bytes / 4, &r->model);
}

static void read_done(struct worker_job *job)
{
    struct reading *r = (struct reading *)job;
    struct task *t = r->task;
    struct tasks *all = t->all;
    enum core_err err = job->err;
    t->model = r->model;
    free(r);
    const struct core_hash *base = !err && t->model->spec.has_base ? &t->model->spec.base : NULL;
    if (base && !shared_store_has(all->store, base)) {
        struct core_id holders[FETCH_PEERS_MAX];
        const uint32_t count = keeper_holders(all->keeper, base, holders, FETCH_PEERS_MAX);
        err = transfers_start_from(all->transfers, base, holders, count, base_here, t);
        if (!err) return;
    } else if (base) {
        peer_model_cache_use(all->evaluations->parts->peer_model_cache, base);
    }
    task_prepared(t, "read the model", err);
}

void model_part_read_model(struct task *t)
{
    struct reading *r = calloc(1, sizeof *r);
    if (!r) {
        task_prepared(t, "read the model", CORE_ERR_NO_MEMORY);
        return;
    }
    r->job = (struct worker_job){.name = "model", .priority = JOB_NORMAL, .run = read_run, .done = read_done};
    r->task = t;
    worker_submit(&t->all->files, &r->job);
}
