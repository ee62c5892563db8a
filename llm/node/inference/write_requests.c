#include "llm/node/inference/write_requests.h"

#include <stddef.h>
#include <stdlib.h>

#include "core/check.h"
#include "llm/model/answer/draft_model.h"
#include "llm/model/answer/state.h"
#include "llm/model/files/base.h"
#include "llm/model/files/error_text.h"
#include "llm/node/models/base_models.h"
#include "node/clock.h"
#include "llm/node/inference/pipeline.h"

// A batch, whose rows may be with other peers: then nothing of it may change.
struct micro_batch {
    struct batch *batch;
    bool away;
    uint32_t requests;  // number that weren't dropped; under the mutex
};

struct writing {
    struct runner runner;  // first
    struct write_options options;
    struct base *draft;
    struct prompt_cache *cache;
    struct batch_options batch_options;
    struct micro_batch batches[PIPELINE_BATCHES];
    uint32_t count, next;   // `next`: whose turn it is
    struct hip_device *at;  // device of the batches
    enum core_err stuck;    // why it can't go on
    bool leaves;            // no further pass begins until all rows are back, and the device has changed
    bool news;              // to tell by the runner's `told`; under the mutex
};

static struct writing *writing_of(struct runner *r)
{
    return (struct writing *)r;
}

// ---- opening ----

static uint32_t longest_of(const struct write_options *o, const struct model_config *c)
{
    if (o->longest) return o->longest;
    if (o->pipeline) return ANSWER_CONTEXT;  // a context that every member with layers supports
    const uint64_t fits = o->memory_bytes / answer_state_size(c, c->layers, 1, o->kept);
    return fits < ANSWER_CONTEXT ? ANSWER_CONTEXT : fits < c->context ? (uint32_t)fits : c->context;
}

static void draft_by(struct writing *w, const struct model_config *config, const struct model_weights *weights)
{
    w->batch_options.draft = (struct answer_options){
        .config = config, .weights = weights, .profile = HIP_PROFILE_ANSWER_Q8, .context = w->runner.context};
}

// Loads the draft model, which must have the same tokens.
static enum core_err load_draft(struct writing *w, char *why)
{
    struct base_models *bases = w->runner.model.bases;
    const struct tokenizer *t;
    enum core_err err = base_hold(bases, &w->options.draft, &w->draft, why);
    if (!err) err = base_tokenizer(bases, w->draft, &t, why);
    if (err) return err;
    const struct model_config *c = model_base_config(w->draft->model);
    if (c->form.reads)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "the draft model is an embedding model and can't generate text");
    if (!draft_model_fits(t, w->runner.model.tokenizer))
        return error_text_say(why, CORE_ERR_UNSUPPORTED, "the draft model has a different vocabulary");
    draft_by(w, c, model_base_weights(w->draft->model));
    return CORE_ERR_OK;
}

// Uses the model's own draft layer, if all of its layers are on this peer.
static void take_draft_layer(struct writing *w)
{
    const struct base *base = w->runner.model.base;
    const struct draft_layer *next = base && !w->options.pipeline ? model_base_next(base->model) : NULL;
    if (next) draft_by(w, &next->config, &next->weights);
}

static struct answer_options reader_of(const struct writing *w)
{
    const struct loaded_model *m = &w->runner.model;
    // Models of bytes compute by the run's numerics, and their texts have no limit.
    if (!m->tokenizer)
        return (struct answer_options){.config = &m->config,
                                       .weights = m->weights,
                                       .context = m->config.context,
                                       .slides = true,
                                       .draws_bytes = true};
    return (struct answer_options){.config = &m->config,
                                   .weights = m->weights,
                                   .profile = HIP_PROFILE_ANSWER_Q8,
                                   .context = longest_of(&w->options, &m->config),
                                   .kv_type = w->options.pipeline ? HIP_KEPT_F32 : w->options.kept,
                                   .distributed = w->options.pipeline != NULL};
}

// Moves the texts; they are read again there.
static enum core_err place_batches(void *context, const struct gpu_place *gpu)
{
    struct writing *w = context;
    struct batch_place place = {
        .device = w->runner.device, .weights = w->runner.model.weights, .memory_bytes = w->batch_options.memory_bytes};
    if (gpu) place = (struct batch_place){gpu->device, &gpu->weights.weights, gpu->part, gpu->texts_bytes, true};
    if (w->at == place.device) return CORE_ERR_OK;
    w->at = place.device;
    for (uint32_t i = 0; i < w->count; i++) batch_move(w->batches[i].batch, &place);
    return CORE_ERR_OK;
}

static void leave_device(void *context)
{
    struct writing *w = context;
    if (w->runner.placement.gpu.device) (void)place_batches(w, NULL);
}

static enum core_err open_batches(struct writing *w)
{
    const uint32_t count = w->options.pipeline ? PIPELINE_BATCHES : 1;
    for (enum core_err err; w->count < count; w->count++) {
        if ((err = batch_open(&w->batches[w->count].batch, w->runner.device, &w->batch_options))) return err;
    }
    return CORE_ERR_OK;
}

static void wake(void *runner)
{
    runner_wake(runner);
}

static enum core_err open_writing(struct runner *r, char *why)
{
    struct writing *w = writing_of(r);
    const struct write_options *o = &w->options;
    const struct model_config *c = &r->model.config;
    if (c->form.reads)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "the model is an embedding model ('mycel embed') and can't generate text");
    w->batch_options = (struct batch_options){.reader = reader_of(w), .tokenizer = r->model.tokenizer};
    r->context = batch_context(&w->batch_options);
    r->kept = w->batch_options.reader.kv_type;
    const uint64_t one = answer_state_size(c, c->layers, r->context, r->kept);
    w->batch_options.memory_bytes = o->longest && one > o->memory_bytes ? one : o->memory_bytes;
    enum core_err err = CORE_ERR_OK;
    if (!hash_is_zero(&o->draft))
        err = load_draft(w, why);
    else
        take_draft_layer(w);
    if (!err && o->pipeline) err = pipeline_wait(o->pipeline, wake, r, why);
    if (err) return err;
    // without the cache it answers all the same
    if (o->cache.most && prompt_cache_open(&w->cache, &o->cache)) w->cache = NULL;
    w->batch_options.prompt_cache = prompt_cache_for_batch(w->cache);
    r->placement.open = place_batches;
    r->placement.close = leave_device;
    r->placement.reader = w->batch_options.reader;
    r->placement.reader.context = r->context;
    r->placement.reader.part = config_whole(c);
    r->placement.gpu.batches = o->pipeline ? PIPELINE_BATCHES : 1;
    w->at = r->device;
    return open_batches(w);
}

static void close_writing(struct runner *r)
{
    struct writing *w = writing_of(r);
    placement_close(&r->placement);
    while (w->count) batch_close(w->batches[--w->count].batch);
    prompt_cache_close(w->cache);
    base_release(r->model.bases, w->draft);
    w->cache = NULL;
    w->draft = NULL;
}

// ---- requests ----

static void request_free(struct write_request *q)
{
    question_free(&q->question);
    output_text_free(&q->news.written);
    if (q->release) q->release(q);
    free(q);
}

// Call it under the mutex.
static void tell(struct writing *w, const struct write_request *q)
{
    if (q->told)
        q->told(q->context);
    else
        w->news = true;
}

static void fail(struct writing *w, struct write_request *q, enum core_err err)
{
    q->news.end = QUESTION_FAILED;
    q->news.err = err;
    tell(w, q);
}

// Ends the passes of a pipeline that is closed.
static void interrupt(struct micro_batch *m)
{
    batch_divide(m->batch, &(struct answer_division){0}, CORE_ERR_INTERRUPTED);
    for (struct batch_handoff leave; m->away && batch_left(m->batch, &leave);)
        batch_back(m->batch, CORE_ERR_INTERRUPTED);
    m->away = false;
}

// Completes a new request. It belongs to this thread, which doesn't hold the mutex meanwhile. False: there is none.
static bool prepare_one(struct writing *w)
{
    struct runner *r = &w->runner;
    struct write_request *q = NULL;
    pthread_mutex_lock(&r->mutex);
    for (struct runner_request *at = r->first; at && !q; at = at->next)
        if (!at->dropped && ((struct write_request *)at)->prepare) q = (struct write_request *)at;
    pthread_mutex_unlock(&r->mutex);
    if (!q) return false;
    const enum core_err err = q->prepare(q, r);
    pthread_mutex_lock(&r->mutex);
    q->prepare = NULL;
    q->allowed = q->question.allowance;
    q->joined = err || !q->question.max_tokens;
    if (err) fail(w, q, err);
    if (!err && q->joined) {  // nothing is to be written
        q->news.end = QUESTION_STOPPED;
        tell(w, q);
    }
    pthread_mutex_unlock(&r->mutex);
    return true;
}

static void exchange(struct runner *r)
{
    struct writing *w = writing_of(r);
    for (uint32_t i = 0; i < w->count && r->closing; i++) interrupt(&w->batches[i]);
    for (struct runner_request **at = &r->first; *at;) {
        struct write_request *q = (struct write_request *)*at;
        struct micro_batch *m = w->count ? &w->batches[q->batch] : NULL;
        if (m && m->away) {
            at = &(*at)->next;
            continue;
        }
        if (q->request.dropped) {
            if (m && q->joined) batch_remove(m->batch, &q->question);
            request_free((struct write_request *)runner_remove(at));
            continue;
        }
        if (m && !q->joined && !q->prepare) {
            q->joined = true;
            batch_add(m->batch, &q->question);
        }
        if (m && q->joined && q->allowed != q->question.allowance) batch_allow(m->batch, &q->question, q->allowed);
        at = &(*at)->next;
    }
}

static void collect_one(struct writing *w, struct write_request *q)
{
    struct question *own = &q->question;
    struct write_news *n = &q->news;
    struct batch *b = w->batches[q->batch].batch;
    struct runner_counts *counts = &w->runner.counts;
    const uint32_t place = batch_place(b, own), written = own->count - own->prompt;
    const bool changed = place != n->place || written != n->tokens || own->end != n->end;
    counts->tokens += written - n->tokens;
    *n = (struct write_news){n->written, place, own->end, own->err, written, own->cached, own->stops.met};
    if (output_text_move(&n->written, &own->output)) fail(w, q, CORE_ERR_NO_MEMORY);
    if (n->end != QUESTION_GOES_ON) {
        counts->prompt_tokens += own->prompt;
        counts->kept_tokens += own->cached;
    } else if (place) {
        counts->waiting++;
    } else if (own->paused) {
        counts->resting++;
    } else {
        counts->writing++;
    }
    if (changed) tell(w, q);
}

static bool collect(struct runner *r)
{
    struct writing *w = writing_of(r);
    r->counts.writing = r->counts.waiting = r->counts.resting = 0;
    for (struct runner_request *at = r->first; at; at = at->next) {
        struct write_request *q = (struct write_request *)at;
        if (q->joined && q->news.end == QUESTION_GOES_ON) collect_one(w, q);
    }
    const bool news = w->news;
    w->news = false;
    return news;
}

static bool waits(const struct runner_request *request)
{
    const struct write_request *q = (const struct write_request *)request;
    return q->news.end == QUESTION_GOES_ON && (!q->question.paused || q->allowed != q->question.allowance);
}

// ---- passes ----

// Sends rows to the peers with the next layers, if some leave.
static void send(struct writing *w, struct micro_batch *m)
{
    struct batch_handoff leave;
    m->away = batch_left(m->batch, &leave);
    if (m->away) pipeline_submit(w->options.pipeline, (uint32_t)(m - w->batches), &leave);
}

// False: there is nothing to do for this batch now.
static bool go_on(struct writing *w, struct micro_batch *m)
{
    struct pipeline *others = w->options.pipeline;
    enum core_err err;
    if (m->away) {
        if (!pipeline_take(others, (uint32_t)(m - w->batches), &err)) return false;
        batch_back(m->batch, err);
    } else {
        struct answer_division division = {.own = w->runner.model.config.layers};
        if (w->leaves || w->stuck || (others && !batch_asked(m->batch))) return false;
        err = others ? pipeline_divide(others, &division) : CORE_ERR_OK;
        if (err == CORE_ERR_WOULD_BLOCK) return false;  // other peers are being looked for
        if (others) batch_divide(m->batch, &division, err);
        const uint64_t began_us = node_clock_us();
        if (!batch_pass(m->batch)) return false;
        if (division.own == w->runner.model.config.layers) batch_took(m->batch, node_clock_us() - began_us);
    }
    if (others) send(w, m);
    if (!w->stuck) w->stuck = batch_stuck(m->batch);
    return true;
}

static bool all_here(const struct writing *w)
{
    for (uint32_t i = 0; i < w->count; i++)
        if (w->batches[i].away) return false;
    return true;
}

// Leaves a GPU that can't go on, once all rows are back.
static void leave_if_stuck(struct writing *w)
{
    struct model_device place;
    if (!w->stuck || !all_here(w)) return;
    const enum core_err err = w->stuck == CORE_ERR_NOT_FOUND ? CORE_ERR_WOULD_BLOCK : w->stuck;
    check(!placement_leave(&w->runner.placement, &place, err));
    runner_set_place(&w->runner, &place);
    w->stuck = CORE_ERR_OK;
    w->leaves = false;  // a move to the processor, which waited for the rows, has nothing left to do
}

static bool pass(struct runner *r, struct finished_pass *done)
{
    struct writing *w = writing_of(r);
    bool busy = prepare_one(w);
    for (uint32_t i = 0; i < w->count && !busy; i++) {
        struct micro_batch *m = &w->batches[w->next];
        w->next = (w->next + 1) % w->count;
        busy = go_on(w, m);
        done->guests = batch_for_guests(m->batch);
    }
    leave_if_stuck(w);
    return busy;
}

static bool move(struct runner *r, struct model_device *to)
{
    struct writing *w = writing_of(r);
    struct answer_division division = {.own = r->model.config.layers};
    w->leaves = !all_here(w);
    if (w->leaves) return false;
    const enum core_err err = w->options.pipeline ? pipeline_divide(w->options.pipeline, &division) : CORE_ERR_OK;
    if (err) *to = (struct model_device){.device = "cpu"};
    r->placement.reader.part.end = division.own;
    check(!placement_move(&r->placement, to));
    w->stuck = CORE_ERR_OK;
    return true;
}

const struct runner_kind write_requests = {.size = sizeof(struct writing),
                                           .options_at = offsetof(struct writing, options),
                                           .options_size = sizeof(struct write_options),
                                           .open = open_writing,
                                           .close = close_writing,
                                           .exchange = exchange,
                                           .pass = pass,
                                           .collect = collect,
                                           .waits = waits,
                                           .move = move};

// ---- any thread ----

// The batch with the fewest answers, among as many as there are computing peers. If several are equal, the first one,
// which has the keys and values of a continued chat. Adapters always use the first one, so that other members need only
// a few at a time (adapter_cache.h).
static uint32_t choose_batch(const struct writing *w, const struct question *q, uint32_t peers)
{
    uint32_t best = 0;
    for (uint32_t i = 1; i < w->count && i < peers && !q->adapter.params; i++)
        if (w->batches[i].requests < w->batches[best].requests) best = i;
    return best;
}

void write_ask(struct runner *r, struct write_request *q)
{
    struct writing *w = writing_of(r);
    struct pipeline_part parts[PIPELINE_PARTS_MAX];
    const uint32_t peers = write_parts(r, parts, PIPELINE_PARTS_MAX);
    pthread_mutex_lock(&r->mutex);
    q->request.guest = q->question.guest;
    q->batch = choose_batch(w, &q->question, peers);
    q->allowed = q->question.allowance;
    w->batches[q->batch].requests++;
    r->counts.questions++;
    pthread_mutex_unlock(&r->mutex);
    runner_ask(r, &q->request);
}

bool write_take(struct runner *r, struct write_request *q, struct write_news *out)
{
    pthread_mutex_lock(&r->mutex);
    struct write_news *n = &q->news;
    const struct output_text room = out->written;
    // Tokens without text count, too, since flow control waits for them.
    const bool news = n->written.size || n->written.count || n->end != QUESTION_GOES_ON || n->place != out->place ||
                      n->tokens != out->tokens;
    if (news) {
        *out = *n;
        n->written = room;
        n->written.size = n->written.count = 0;
    }
    pthread_mutex_unlock(&r->mutex);
    return news;
}

void write_allow(struct runner *r, struct write_request *q, uint32_t tokens)
{
    pthread_mutex_lock(&r->mutex);
    q->allowed = tokens;
    pthread_mutex_unlock(&r->mutex);
    runner_wake(r);
}

void write_drop(struct runner *r, struct write_request *q)
{
    pthread_mutex_lock(&r->mutex);
    writing_of(r)->batches[q->batch].requests--;
    pthread_mutex_unlock(&r->mutex);
    runner_drop(r, &q->request);
}

const struct prompt_cache *write_cache(const struct runner *r)
{
    return r->kind == &write_requests ? ((const struct writing *)r)->cache : NULL;
}

uint32_t write_parts(const struct runner *r, struct pipeline_part *out, uint32_t most)
{
    struct pipeline *p = r->kind == &write_requests ? ((const struct writing *)r)->options.pipeline : NULL;
    return p ? pipeline_path(p, out, most) : 0;
}
