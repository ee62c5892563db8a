// WORK_FETCH: fetches a dataset or parameters. A dataset goes from the members into the store, and from there into
// a mapped file, and the trained model goes with it. Parameters go through the store into the run's own file, like
// every training state.
//
//   dataset   in the store? else transfer [-> transfer the base] -> load (secondary worker) -> report
//   params    on disk? report. Round 0: compute from the seed, or take from the run that it continues (I/O worker).
//             Else transfer [-> transfer momentum] -> assemble and save (I/O worker) -> report
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/outer.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "llm/node/train/shard_fetch.h"
#include "llm/node/train/train_data.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "llm/node/train/work.h"
#include "mesh/store/object.h"
#include "llm/node/models/tensor_files.h"

struct fetch_job {
    struct worker_job job;
    struct work_parts *parts;  // for a worker: home and store only
    struct work_fetch work;
    struct run_spec spec;
    uint64_t memory;                  // the limit
    struct run_text text;             // output for a dataset
    struct snapshot *state;           // output for parameters
    bool outer_too;                   // the momentum still has to be fetched
    bool base_too;                    // the base still has to be fetched
    bool fetched;                     // the parameters are in the store
    bool no_text;                     // there is no own text
    bool no_room;                     // there is no memory for the parameters
    char source_name[RUN_FILE_NAME];  // parameters of the run that this one continues; "": this peer doesn't have them
};

static void forget(struct local_run *run, const struct fetch_job *j)
{
    if (run && run->fetching == j) run->fetching = NULL;
    if (run && run->fetching_params == j) run->fetching_params = NULL;
}

static void report(struct work_parts *p, struct fetch_job *j, enum core_err err)
{
    forget(runs_find(p->runs, &j->work.run), j);
    struct work_result result = {.kind = WORK_FETCH, .err = err, .run = j->work.run, .round = j->work.round};
    result.fetch.what = j->work.what;
    result.fetch.object = j->work.object;
    result.fetch.no_text = j->no_text;
    work_done(p->protocol, &result);
    run_text_release(&j->text);
    snapshot_release(j->state);
    free(j);
}

// ---- on the worker ----

static enum core_err copy_source(struct fetch_job *j, float *params)
{
    struct snapshot *source;
    const struct run_spec *spec = &j->spec;
    enum core_err err =
        snapshot_load(&j->parts->rt->home, &spec->from, j->source_name, spec_model(spec), false, &source);
    if (err) return err;
    memcpy(params, source->params, spec->elements * sizeof *params);
    snapshot_release(source);
    return CORE_ERR_OK;
}

// Any member may describe a run of any size.
static bool has_room(const struct fetch_job *j)
{
    return j->spec.elements <= j->memory / (2 * sizeof(float));
}

// The mesh keeps a finished run's parameters, but not its momentum, which only a further round would need.
static bool has_momentum(const struct fetch_job *j)
{
    return j->spec.hyper.outer_momentum > 0 && !j->work.finished;
}

static enum core_err make_params(struct fetch_job *j)
{
    j->no_room = !has_room(j);
    if (j->no_room) return CORE_ERR_NO_MEMORY;
    enum core_err err = snapshot_new(&j->state, j->spec.elements, has_momentum(j));
    if (err) return err;
    struct snapshot *s = j->state;
    char why[CONFIG_WHY_SIZE];
    if (j->fetched)
        err = shared_store_vector(j->parts->store, &j->work.object, spec_model(&j->spec), s->params);
    else if (j->source_name[0])
        err = copy_source(j, s->params);
    else  // a missing model is fetched with the text, and then this is called again
        err = base_first_params(j->parts->bases, &j->spec, s->params, why);
    if (!err && j->work.round > 0 && s->momentum)
        err = shared_store_vector(j->parts->store, &j->work.outer, spec_model(&j->spec), s->momentum);
    if (err) return err;
    s->round = j->work.round;
    s->params_hash = tensors_hash(spec_model(&j->spec), s->params, NULL);
    s->outer_hash = outer_hash(spec_model(&j->spec), has_momentum(j), s->momentum);
    if (!hash_equal(&s->params_hash, &j->work.object) ||
        (!j->work.finished && !hash_equal(&s->outer_hash, &j->work.outer)))
        return CORE_ERR_VERIFY_FAILED;
    err = snapshot_save(&j->parts->rt->home, &j->work.run, s);
    if (!j->fetched) return err;
    // They are in the run's file now, so the store's copy isn't needed any more.
    pthread_mutex_lock(&j->parts->store->mutex);
    enum core_err removed = object_remove(j->parts->store->store, &j->work.object);
    if (!removed && s->momentum && j->work.round > 0) removed = object_remove(j->parts->store->store, &j->work.outer);
    pthread_mutex_unlock(&j->parts->store->mutex);
    return err ? err : removed;
}

// A text that stays on this peer is never put into the store.
static enum core_err load_own(struct fetch_job *j)
{
    char why[CONFIG_WHY_SIZE];
    struct train_data d = {.home = &j->parts->rt->home, .file = {.fd = -1}};
    enum core_err err = train_data_make(&d, j->parts->store, j->parts->bases, &j->spec, why);
    j->no_text = d.no_text;
    if (!err) {
        j->text = d.text;
        d.text = (struct run_text){0};
    }
    train_data_free(&d);
    return err;
}

static enum core_err load_dataset(struct fetch_job *j)
{
    struct work_parts *p = j->parts;
    const bool own = j->spec.own_text[0];
    pthread_mutex_lock(&p->store->mutex);
    enum core_err err = own ? CORE_ERR_OK : object_pin(p->store->store, &j->work.object);
    if (!err && j->spec.has_base) err = object_pin(p->store->store, &j->spec.base);
    pthread_mutex_unlock(&p->store->mutex);
    if (!err) err = shared_store_sync(p->store);
    if (err) return err;
    err = own ? load_own(j) : run_text_open(p->store, &j->spec, &j->text);
    if (!err) shard_fetch_clear(p->store, j->text.data.list);
    return err;
}

static void fetch_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct fetch_job *j = (struct fetch_job *)job;
    job->err = j->work.what == FETCH_DATASET ? load_dataset(j) : make_params(j);
}

// ---- on the loop ----

static void fetch_done(struct worker_job *job)
{
    struct fetch_job *j = (struct fetch_job *)job;
    struct work_parts *p = j->parts;
    struct local_run *run = runs_find(p->runs, &j->work.run);
    if (run && j->work.what == FETCH_DATASET) {
        run->text.state = RUN_TEXT_ABSENT;
        if (run->text.held) {
            run->text.state = RUN_TEXT_READY;
        } else if (!job->err) {
            run->text = j->text;
            j->text = (struct run_text){0};
        }
    }
    if (run && j->no_room)
        snprintf(run->trouble, sizeof run->trouble,
                 "its parameters alone take %.0f MB of memory, and this peer's budget is %.0f MB",
                 (double)j->spec.elements * 2 * sizeof(float) / 1e6, (double)j->memory / 1e6);
    if (run && j->state && !job->err) {
        runs_snapshot_add(p->runs, run, j->state);
        j->state = NULL;
    }
    if (job->err != CORE_ERR_INTERRUPTED) {
        report(p, j, job->err);
    } else {
        forget(run, j);
        snapshot_release(j->state);
        run_text_release(&j->text);
        free(j);
    }
}

static void submit(struct work_parts *p, struct fetch_job *j)
{
    j->job = (struct worker_job){.name = "fetch", .priority = JOB_NORMAL, .run = fetch_run, .done = fetch_done};
    // A large text is read and written completely, so it uses a worker that no snapshot waits for.
    worker_submit(j->work.what == FETCH_DATASET ? &p->devices->aside.worker : &p->rt->io, &j->job);
}

// The run's maker has its text and model, while the other members may all be searching for them. NULL: nobody is known.
static const struct core_id *first_source(const struct fetch_job *j)
{
    const struct core_id *maker = &j->spec.creator;
    const bool is_other = !id_equal(maker, &j->parts->self->key.id);
    const bool is_there = gossip_state_of(peer_gossip(j->parts->protocol->peer), maker) < GOSSIP_DEAD;
    return j->work.what == FETCH_DATASET && is_other && is_there ? maker : NULL;
}

static void transferred(void *context, enum core_err err)
{
    struct fetch_job *j = context;
    struct work_parts *p = j->parts;
    j->fetched = true;
    const struct core_hash *more = j->outer_too ? &j->work.outer : j->base_too ? &j->spec.base : NULL;
    if (!err && more) {
        j->outer_too = j->base_too = false;
        err = transfers_start(p->transfers, more, first_source(j), transferred, j);
        if (!err) return;
    }
    if (!err) {
        submit(p, j);
        return;
    }
    struct local_run *run = runs_find(p->runs, &j->work.run);
    if (run && j->work.what == FETCH_DATASET) run->text.state = run->text.held ? RUN_TEXT_READY : RUN_TEXT_ABSENT;
    report(p, j, err);
}

void work_fetch_start(struct work_parts *p, struct local_run *run, const struct work_fetch *w)
{
    struct fetch_job *j = calloc(1, sizeof *j);
    if (!j) return;  // requested again later
    j->parts = p;
    j->work = *w;
    j->spec = run->spec;
    j->memory = p->devices->memory_bytes;
    if (w->what == FETCH_PARAMS) run->fetching_params = j;
    const struct run_spec *spec = &run->spec;
    j->base_too = w->what == FETCH_DATASET && spec->has_base && !shared_store_has(p->store, &spec->base);
    if (w->what == FETCH_DATASET) {
        if (run->text.state == RUN_TEXT_ABSENT) runs_text_share(p->runs, &run->spec, &run->text);
        if (run->text.state == RUN_TEXT_READY && !j->base_too) {
            report(p, j, CORE_ERR_OK);
            return;
        }
        if (run->text.state == RUN_TEXT_LOADING) {
            free(j);
            return;
        }
        run->text.state = RUN_TEXT_LOADING;
        run->fetching = j;
    }
    char name[RUN_FILE_NAME];
    bool local = w->what == FETCH_PARAMS && (runs_snapshot(run, w->round, &w->object) ||
                                             runs_snapshot_file(p->runs, &run->id, w->round, &w->object, name));
    if (local) {
        report(p, j, CORE_ERR_OK);
        return;
    }
    const bool is_first = w->what == FETCH_PARAMS && w->round == 0;
    const bool made =
        is_first && !run_is_program(spec) &&
        (!spec->continues || runs_snapshot_file(p->runs, &spec->from, spec->from_round, &w->object, j->source_name));
    const bool text = w->what == FETCH_DATASET && (spec->own_text[0] || shared_store_has(p->store, &w->object));
    if (made || text) {
        if (j->base_too)
            transferred(j, CORE_ERR_OK);
        else
            submit(p, j);
        return;
    }
    j->outer_too = w->what == FETCH_PARAMS && w->round > 0 && has_momentum(j);
    const bool stored = w->finished && shared_store_has(p->store, &w->object);  // no other member may be left
    const enum core_err err =
        stored ? CORE_ERR_OK : transfers_start(p->transfers, &w->object, first_source(j), transferred, j);
    if (err || stored) transferred(j, err);
}
