#include "llm/node/documents/documents.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "node/clock.h"
#include "llm/node/documents/embedding_files.h"
#include "llm/node/inference/loop_call.h"
#include "llm/node/models/models.h"
#include "llm/node/models/usual_models.h"
#include "node/runtime.h"
#include "llm/search/follow_up.h"
#include "llm/search/languages.h"

enum { PATIENCE_MS = 7000, KEEP_MS = 600000 };
enum { SETS_MAX = 8, BATCH = 32, TRIMMED = 1 << 20 /* bytes */ };

_Static_assert((int)ENCODER_NARROW == USUAL_NARROW_ENCODER && (int)ENCODER_WIDE == USUAL_WIDE_ENCODER, "one index");

enum question_phase {
    QUESTION_READING,
    QUESTION_LOADING,
    QUESTION_WAITING,
    QUESTION_ENCODING,
    QUESTION_RANKING,
    QUESTION_RERANKING,
};

struct documents_question {
    struct worker_job job;  // first: reads the texts, then ranks
    struct documents_question *next;
    struct documents *room;
    struct text_set *set;
    int file;  // -1: it is read
    enum question_phase phase;
    bool working;    // `job` is under way
    bool cancelled;  // nobody wants the answer
    uint64_t since_ms;
    char *text;
    char *before;                     // the questions that it may follow up; NULL: none, or they are joined
    struct follow_up joined;          // its `text` NULL: there is none to search next
    bool fragment;                    // only the joined text counts
    struct ranking alone;             // what the text by itself found; its `count` 0: nothing yet
    char *named;                      // the encoder that the program names; NULL: a usual one
    bool encodes;                     // it has an encoder; false: only words count
    struct embeddings_origin origin;  // of the set's embeddings, when they are loaded or compared
    struct read_request *reading, *reranking;
    uint64_t reranking_us;             // since when
    struct packed_embeddings meaning;  // `width` 0: not encoded
    struct documents_found found;
    struct documents_asker asker;
};

static void advance(void *context);

static struct runner *runner_of(const struct text_set *t)
{
    return t->encoder->model.runner;
}

// ---- text sets ----

static bool is_used(const struct documents *d, const struct text_set *t)
{
    for (const struct documents_question *q = d->questions; q; q = q->next)
        if (q->set == t) return true;
    return t->writing || (d->reading && d->reading_set == t);
}

// Keeps the newest ones, which together are as large as one may be.
static void forget_sets(struct documents *d, uint32_t keep)
{
    uint32_t count = 0;
    uint64_t size = 0, freed = 0;
    for (struct text_set **at = &d->sets, *t; (t = *at);) {
        const bool old = d->rt->now_ms - t->used_ms > KEEP_MS;
        if (is_used(d, t) || (++count <= keep && (size += t->size) <= TEXT_SET_BYTES && !old && !t->err)) {
            at = &t->next;
            continue;
        }
        *at = t->next;
        freed += t->size;
        text_set_free(t);
    }
    if (freed >= TRIMMED) malloc_trim(0);  // the allocator would keep it
}

// The set in memory, or one to be read.
static struct text_set *find_set(struct documents *d, const struct documents_order *o)
{
    struct stat file = {0};
    if (o->file >= 0 && fstat(o->file, &file)) return NULL;
    struct text_set *made = text_set_new(&d->rt->home, o->sources, &file, o->cutting ? o->cutting : CUTTING_NEWEST);
    for (struct text_set *t = d->sets; made && t; t = t->next) {
        if (t->err || !text_set_same_files(t, made)) continue;
        text_set_free(made);
        return t;
    }
    forget_sets(d, SETS_MAX - 1);
    if (!made) return NULL;
    made->next = d->sets;
    return d->sets = made;
}

// ---- encoding ----

static bool can_encode(const struct text_set *t)
{
    return t->encoder && !t->reading && t->embedded < t->passages.count &&
           passage_encoder_state(t->encoder) == RUNNER_READY;
}

// The next passages of the newest set that lacks embeddings.
static void encode_passages(struct documents *d)
{
    struct text_set *t = d->sets;
    while (t && !can_encode(t)) t = t->next;
    if (!t || d->reading) return;
    const uint32_t width = passage_encoder_width(t->encoder), left = t->passages.count - t->embedded;
    if (!t->embeddings.width && packed_embeddings_open(&t->embeddings, t->passages.count, width)) return;
    json_t *texts = json_array();
    d->reading_count = left < BATCH ? left : BATCH;
    for (uint32_t i = 0; i < d->reading_count; i++) {
        uint8_t text[PASSAGE_SUBJECT];
        const size_t size = passage_subject(&t->passages.items[t->embedded + i], text);
        json_array_append_new(texts, text_model_passage(text, size));
    }
    d->reading_set = t;
    d->reading = passage_encoder_ask(t->encoder, texts);
}

static struct embeddings_origin origin_of(const struct text_set *t)
{
    return (struct embeddings_origin){t->hash, t->encoder->model.model};
}

struct write_job {
    struct worker_job job;  // first
    const struct home *home;
    struct embeddings_origin origin;
    struct text_set *set;
};

static void write_embeddings(struct worker_job *job, struct worker *worker)
{
    const struct write_job *j = (struct write_job *)job;
    (void)worker;
    embedding_files_write(j->home, &j->origin, &j->set->embeddings);
}

static void written(struct worker_job *job)
{
    ((struct write_job *)job)->set->writing = false;
    free(job);
}

static void keep_embeddings(struct documents *d, struct text_set *t)
{
    struct write_job *j = calloc(1, sizeof *j);
    if (!j) return;
    *j = (struct write_job){.job = {.name = "documents", .priority = JOB_LOW, .run = write_embeddings, .done = written},
                            .home = &d->rt->home,
                            .origin = origin_of(t),
                            .set = t};
    t->writing = true;
    worker_submit(&d->worker, &j->job);
}

static void take_passages(struct documents *d)
{
    struct read_result made;
    struct text_set *t = d->reading_set;
    if (!d->reading || !read_take(runner_of(t), d->reading, &made)) return;
    d->reading = NULL;
    const bool good = !made.why.status && made.count == d->reading_count * t->embeddings.width;
    for (uint32_t i = 0; i < d->reading_count; i++, t->embedded++)  // one that fails stays unknown
        if (good) packed_embeddings_set(&t->embeddings, t->embedded, made.numbers + (size_t)i * t->embeddings.width);
    free(made.numbers);
    free(made.reply.data);
    if (good && t->embedded == t->passages.count) keep_embeddings(d, t);
}

static void take_question(struct documents_question *q)
{
    struct read_result made;
    if (!read_take(runner_of(q->set), q->reading, &made)) return;
    q->reading = NULL;
    const uint32_t width = q->set->embeddings.width;
    if (!made.why.status && made.count == width && !packed_embeddings_open(&q->meaning, 1, width))
        packed_embeddings_set(&q->meaning, 0, made.numbers);
    free(made.numbers);
    free(made.reply.data);
    q->phase = QUESTION_RANKING;
}

// ---- the worker's thread ----

static void rank(struct documents_question *q)
{
    const uint32_t count = q->set->passages.count;
    const uint64_t began_us = node_clock_us();
    struct word_match *words = malloc((count + 1) * sizeof *words);
    int16_t *similarity = q->meaning.width ? malloc((count + 1) * sizeof *similarity) : NULL;
    const struct slice text = {(const uint8_t *)q->text, strlen(q->text)};
    struct ranking_scores scores = {words, similarity, count, SIMILARITY_UNKNOWN, q->set->passages.items, {0}};
    q->job.err = words ? word_index_search(q->set->words, text, words, &scores.question) : CORE_ERR_NO_MEMORY;
    if (!q->job.err && q->before) q->job.err = follow_up_join(q->set->words, count, q->before, q->text, &q->joined);
    q->found.by_meaning = similarity != NULL;
    if (similarity) {
        encoder_compare(q->set->encoder->kind, &q->set->embeddings, &q->meaning, similarity);
        scores.generality = encoder_generality(q->set->encoder->kind, &q->meaning);
    }
    if (!q->job.err) ranking_make(&scores, &q->found.ranking);
    free(words);
    free(similarity);
    q->found.took_us += node_clock_us() - began_us;
}

static void run(struct worker_job *job, struct worker *worker)
{
    struct documents_question *q = (struct documents_question *)job;
    (void)worker;
    struct text_set *t = q->set;
    const struct home *home = &q->room->rt->home;
    if (q->phase == QUESTION_RANKING) {
        rank(q);
        return;
    }
    if (q->phase == QUESTION_READING)
        job->err = text_set_read(t, home, q->room->store, q->file);
    else
        (void)embedding_files_read(home, &q->origin, t->passages.count, &t->embeddings);
    malloc_trim(0);  // reading takes more than what stays
}

// ---- questions ----

static void question_free(struct documents_question *q)
{
    if (q->reading) read_drop(runner_of(q->set), q->reading);
    if (q->reranking) read_drop(q->room->reranker.runner, q->reranking);
    if (q->file >= 0) close(q->file);
    packed_embeddings_close(&q->meaning);
    free(q->text);
    free(q->before);
    free(q->joined.text);
    free(q->named);
    free(q);
}

static void end(struct documents_question *q, enum core_err err)
{
    q->found.err = err;
    q->found.set = err ? NULL : q->set;
    if (q->found.by_meaning) q->found.encoder = q->origin.encoder;
    if (!q->cancelled) q->asker.answered(q->asker.context, &q->found);
    q->cancelled = true;
}

// Programs that start again send the same texts in another file: they continue with the embeddings that exist.
static void join_same(struct documents *d, struct text_set *made)
{
    struct text_set *t = d->sets;
    while (t && (t == made || !t->ready || t->err || !text_set_equal(t, made))) t = t->next;
    if (!t || made->err) return;
    for (struct documents_question *q = d->questions; q; q = q->next)
        if (q->set == made) q->set = t;
    t->file = made->file;
    t->used_ms = made->used_ms;
    made->err = CORE_ERR_EXISTS;  // it is forgotten next
}

// A follow-up question that has no clear answer by itself is searched again, joined to those before it. The last
// answer once more is no clear one.
static bool ask_again(struct documents_question *q)
{
    struct ranking *r = &q->found.ranking;
    if (q->joined.text && !q->job.err && (q->fragment || r->fit != RANKING_ANSWER)) {
        if (!q->fragment) q->alone = *r;
        free(q->text);
        free(q->before);
        q->text = q->joined.text;
        q->joined.text = q->before = NULL;
        packed_embeddings_close(&q->meaning);
        q->phase = QUESTION_WAITING;
        return true;
    }
    if (r->fit < q->alone.fit) *r = q->alone;
    if (r->fit == RANKING_ANSWER && !q->before && r->passages[0] == q->joined.repeated) r->fit = RANKING_NEAR;
    return false;
}

static void finish(struct documents_question *q)
{
    if (!ask_again(q)) end(q, q->job.err);
}

static void done(struct worker_job *job)
{
    struct documents_question *q = (struct documents_question *)job;
    q->working = false;
    if (q->phase == QUESTION_READING) {
        q->set->err = job->err;
        q->set->ready = true;
        q->set->reading = false;
        join_same(q->room, q->set);
    } else if (q->phase == QUESTION_LOADING) {
        q->set->reading = false;
        q->set->embedded = q->set->embeddings.count;
        q->phase = QUESTION_WAITING;
    } else if (!job->err && q->text[0] && q->found.by_meaning && q->found.ranking.candidates &&
               !(q->fragment && q->before)) {
        q->phase = QUESTION_RERANKING;
    } else {
        finish(q);
    }
    advance(q->room);
}

static void work(struct documents_question *q)
{
    q->working = true;
    q->job = (struct worker_job){.name = "documents", .priority = JOB_NORMAL, .run = run, .done = done};
    worker_submit(&q->room->worker, &q->job);
}

static const struct model_entry *find_usual(struct documents_question *q, unsigned usual)
{
    const struct model_entry *model = models_find(q->room->models, usual_models[usual].name);
    if (!model) q->found.missing |= 1u << usual;
    return model;
}

// Opens the question's models, and returns its encoder; NULL: it has none.
static struct passage_encoder *open_models(struct documents_question *q)
{
    struct documents *d = q->room;
    enum encoder_kind kind = q->named ? ENCODER_OTHER : q->set->suited;
    const struct model_entry *model = q->named ? models_find(d->models, q->named) : find_usual(q, kind),
                             *reranker = find_usual(q, USUAL_RERANKER);
    if (!model && !q->named) {
        kind = kind == ENCODER_WIDE ? ENCODER_NARROW : ENCODER_WIDE;
        model = models_find(d->models, usual_models[kind].name);
    }
    if (!model || passage_encoder_open(&d->encoders[kind], &model->root)) return NULL;
    // Without memory, the order stays.
    if (reranker && !d->reranker.runner) (void)text_model_open(&d->reranker, &reranker->root);
    return &d->encoders[kind];
}

static bool needs_embeddings(const struct documents *d, const struct text_set *t)
{
    for (const struct documents_question *q = d->questions; q; q = q->next)
        if (q->set == t && (q->reading || q->meaning.width)) return true;
    return t->writing;
}

// The set changes to the question's encoder, unless somebody needs its embeddings: then a later question does that.
static void choose_encoder(struct documents_question *q)
{
    struct documents *d = q->room;
    struct text_set *t = q->set;
    struct passage_encoder *e = open_models(q);
    q->encodes = e != NULL;
    q->phase = QUESTION_WAITING;
    if (!e || e == t->encoder || needs_embeddings(d, t)) return;
    if (d->reading && d->reading_set == t) {
        read_drop(runner_of(t), d->reading);
        d->reading = NULL;
    }
    packed_embeddings_close(&t->embeddings);
    t->embedded = 0;
    t->encoder = e;
    t->reading = true;
    q->origin = origin_of(t);
    q->phase = QUESTION_LOADING;
    work(q);
}

// Only words count where the encoder is missing, or isn't ready in time. An empty question only has the texts read.
static void choose_way(struct documents_question *q)
{
    struct documents *d = q->room;
    const bool all = q->set->embedded == q->set->passages.count;
    const enum runner_state state = q->encodes ? passage_encoder_state(q->set->encoder) : RUNNER_FAILED;
    if (state == RUNNER_READY && all) {
        json_t *text = json_pack("[s]", q->text);
        q->origin = origin_of(q->set);
        q->reading = passage_encoder_ask(q->set->encoder, text);
        q->phase = q->reading ? QUESTION_ENCODING : QUESTION_RANKING;
    } else if (state == RUNNER_FAILED || !q->text[0] || d->rt->now_ms - q->since_ms > PATIENCE_MS) {
        q->phase = QUESTION_RANKING;
    }
}

// The order stays where the reranker is missing, or isn't ready in time.
static void rerank(struct documents_question *q)
{
    struct documents *d = q->room;
    struct ranking *r = &q->found.ranking;
    const enum runner_state state = passage_reranker_state(&d->reranker);
    if (!q->reranking && state == RUNNER_LOADING && d->rt->now_ms - q->since_ms <= PATIENCE_MS) return;
    if (!q->reranking && state == RUNNER_READY) {
        q->reranking = passage_reranker_ask(&d->reranker, q->text, r, q->set);
        q->reranking_us = node_clock_us();
    }
    if (q->reranking && !passage_reranker_take(&d->reranker, q->reranking, r)) return;
    if (q->reranking) q->found.took_us += node_clock_us() - q->reranking_us;
    q->reranking = NULL;
    finish(q);
}

static void go_on(struct documents_question *q)
{
    if (!q->working && !q->cancelled && q->phase == QUESTION_RERANKING) rerank(q);
    if (q->working || q->cancelled) return;
    if (q->phase <= QUESTION_WAITING && q->set->reading) return;  // for another question
    if (q->phase == QUESTION_READING && !q->set->ready) {
        q->set->reading = true;
        work(q);
        return;
    }
    if (q->phase == QUESTION_READING && q->set->err) {
        end(q, q->set->err);
        return;
    }
    if (q->phase == QUESTION_READING) choose_encoder(q);
    if (q->phase == QUESTION_WAITING) choose_way(q);
    if (q->phase == QUESTION_ENCODING) take_question(q);
    if (q->phase == QUESTION_RANKING) work(q);
}

static void advance(void *context)
{
    struct documents *d = context;
    take_passages(d);
    for (struct documents_question *q = d->questions; q; q = q->next) go_on(q);
    for (struct documents_question **at = &d->questions, *q; (q = *at);) {
        if (!q->cancelled || q->working) {
            at = &q->next;
            continue;
        }
        *at = q->next;
        question_free(q);
    }
    encode_passages(d);
}

void documents_told(void *context)
{
    loop_call(((struct documents *)context)->rt, advance, context);
}

// Without memory the question is searched by itself.
static void follow_up(struct documents_question *q, const struct documents_order *order)
{
    q->joined.repeated = UINT32_MAX;
    q->before = order->before ? strdup(order->before) : NULL;
    q->fragment = follow_up_is_fragment((struct slice){(const uint8_t *)order->question, strlen(order->question)});
}

struct documents_question *documents_ask(struct documents *d, const struct documents_order *order,
                                         const struct documents_asker *asker)
{
    struct documents_question *q = calloc(1, sizeof *q);
    if (q) *q = (struct documents_question){.room = d, .file = order->file, .asker = *asker, .since_ms = d->rt->now_ms};
    if (d->stopped || (!d->worker.started && worker_start(&d->worker, "documents", &d->rt->inbox, NULL, NULL, d))) {
        free(q);
        q = NULL;
    }
    if (q) q->text = strdup(order->question);
    if (q) follow_up(q, order);
    if (q && order->encoder) q->named = strdup(order->encoder);
    if (q && q->text && (q->named || !order->encoder)) q->set = find_set(d, order);
    if (!q || !q->set) {
        if (q)
            question_free(q);
        else if (order->file >= 0)
            close(order->file);
        return NULL;
    }
    if (!d->stems_checked && !stemmers_are_usual())
        event_emit(&d->rt->events, "documents.other_stems", EV_TEXT("why", "libstemmer isn't Snowball 2.2"));
    d->stems_checked = true;
    q->set->used_ms = d->rt->now_ms;
    q->next = d->questions;
    d->questions = q;
    documents_told(d);
    return q;
}

void documents_cancel(struct documents_question *q)
{
    q->cancelled = true;
    documents_told(q->room);
}

static bool has_sets(const struct documents *d, const struct passage_encoder *e)
{
    const struct text_set *t = d->sets;
    while (t && t->encoder != e) t = t->next;
    return t != NULL;
}

void documents_second(struct documents *d)
{
    const bool failed = text_model_state(&d->reranker) == RUNNER_FAILED;
    if (d->stopped) return;
    advance(d);
    forget_sets(d, SETS_MAX);
    if (failed || !d->sets) text_model_close(&d->reranker);  // the next question opens it again
    for (struct passage_encoder *e = d->encoders; e < d->encoders + ENCODER_KINDS; e++)
        if (has_sets(d, e))
            passage_encoder_retry(e, d->rt);
        else
            passage_encoder_close(e);
}

void documents_stop(struct documents *d)
{
    d->stopped = true;
    for (struct documents_question *q = d->questions; q; q = q->next) {
        end(q, CORE_ERR_INTERRUPTED);
        if (q->reading) read_drop(runner_of(q->set), q->reading);
        if (q->reranking) read_drop(d->reranker.runner, q->reranking);
        q->reading = q->reranking = NULL;
    }
    if (d->reading) read_drop(runner_of(d->reading_set), d->reading);
    d->reading = NULL;
    if (d->worker.started) worker_stop(&d->worker);  // its jobs still come back
    for (uint32_t i = 0; i < ENCODER_KINDS; i++) passage_encoder_close(&d->encoders[i]);
    text_model_close(&d->reranker);
}

void documents_close(struct documents *d)
{
    while (d->questions) {
        struct documents_question *q = d->questions;
        d->questions = q->next;
        question_free(q);
    }
    while (d->sets) {
        struct text_set *t = d->sets;
        d->sets = t->next;
        text_set_free(t);
    }
}
