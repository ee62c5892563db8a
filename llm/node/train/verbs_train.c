// The verb train: creates a run's description from a text, and then reports like `attach`.
//
//   STREAMING -> fetching (run_inputs.h: what only other members have)
//             -> asking (general_answers.h: what a pretrained model knew, to be mixed in)
//             -> storing (a worker: stores the dataset, computes and hashes the parameters of round 0)
//             -> started (the description is broadcast) -> following until the run ends or the client disconnects
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "llm/model/files/blank.h"
#include "llm/model/text/documents.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "llm/node/train/lesson/progress_questions.h"
#include "llm/node/train/follow.h"
#include "llm/node/train/lesson/general_answers.h"
#include "llm/node/train/lesson/lesson_tests.h"
#include "llm/node/models/run_names.h"
#include "llm/node/train/run_inputs.h"
#include "llm/node/train/train_data.h"
#include "llm/node/train/train_order.h"
#include "llm/node/train/train_public.h"
#include "llm/node/train/train_start.h"
#include "llm/node/train/train_test.h"
#include "llm/node/train/verbs.h"
#include "llm/node/documents/named_texts.h"
#include "llm/node/models/runs.h"
#include "node/home/self.h"

static void drop_waiting(struct train_state *t)
{
    if (t->asked) general_answers_cancel(t->asked);
    if (t->waiting) {
        t->work->runs->preparing--;
        run_inputs_drop(&t->waiting->inputs);
        prepare_free(t->waiting);
    }
    t->waiting = NULL;
    t->asked = NULL;
}

static void train_closed(struct session *s)
{
    struct train_state *t = s->state;
    drop_waiting(t);
    if (t->follower.run) t->follower.run->users--;
    if (t->preparing) atomic_store(t->preparing, true);
    free(t->bytes[0]);
    free(t->bytes[1]);
    free(t->test.rows);
    free(t->tokenizer);
    if (t->file.fd >= 0) close(t->file.fd);
    free(t);
}

// ---- the request ----

// Finds a dataset of the store by its hash, or a named text of this machine.
static bool find_text(struct work_parts *p, struct session *s, struct train_state *t, struct run_spec *spec)
{
    const struct train_request *r = &t->request;
    struct named_texts own;
    const char *data = r->data;
    if (!data && !t->parts && t->file.fd < 0) {
        if (spec->continues) return true;
        session_fail(s, CORE_ERR_USAGE, "give --data FILE", "there is no data to train on");
        return false;
    }
    memset(spec->own_text, 0, sizeof spec->own_text);  // those of the run that this one continues, ..
    *spec_shards(spec) = (struct data_shards){0};
    spec->searched = false;
    spec->documents = (struct core_hash){0};
    if (!train_order_claims(s, r, &spec->claims)) return false;  // .. like the claims about its data
    if (!data || hex_decode(spec->dataset.bytes, CORE_HASH_SIZE, data)) return true;
    if (named_texts_find(&p->rt->home, data, &own)) return data_named(p->runs, s, data, &spec->dataset);
    spec->dataset = (struct core_hash){0};
    if (own.stays)
        memcpy(spec->own_text, own.name, sizeof spec->own_text);
    else
        t->file = (struct train_file){.fd = named_texts_open(&p->rt->home, own.name), .ours = true};
    return true;
}

// Names and sizes of the files, to be searched; a named text has one name for all.
static json_t *files_of(const struct train_request *r, const struct train_file *file)
{
    json_t *files = r->files;
    const char *name = r->data_name;
    struct stat st;
    if (json_array_size(files) && json_array_size(files) <= DOCUMENT_FILES_MAX) return json_incref(files);
    if (file->fd < 0 || fstat(file->fd, &st)) return NULL;
    const json_int_t size = file->held_out_from ? (json_int_t)file->held_out_from : (json_int_t)st.st_size;
    return json_pack("[{s:s, s:I}]", "name", name && *name ? name : "text", "bytes", size);
}

// The result also answers from the texts, unless its maker doesn't want that.
static void choose_search(struct work_parts *p, const struct train_request *r, struct prepare_job *j)
{
    struct run_spec *spec = &j->spec;
    j->data.tested = j->test.rows != NULL;
    if (r->no_search || charter_is_public(&p->self->charter)) {
        spec->searched = false;
        spec->documents = (struct core_hash){0};
        return;
    }
    spec->searched |= run_spec_pretrained(spec) && spec->own_text[0];
    if (run_spec_pretrained(spec)) j->data.files = files_of(r, &j->data.file);
    // A data set has only tokens; a run that learned from it may name its documents.
    for (uint32_t i = 0; i < p->runs->count && !spec->searched && !hash_is_zero(&spec->dataset); i++) {
        const struct run_spec *other = &p->runs->items[i]->spec;
        if (!p->runs->items[i]->has_spec || !hash_equal(&other->dataset, &spec->dataset)) continue;
        spec->searched = other->searched;
        spec->documents = other->documents;
    }
}

// ---- what the model knew ----

enum {
    GENERAL_PERCENT = 50,     // share of the general answers in what is learned
    ASKED_PART = 6,           // part of the run's expected time in which the model may answer, ..
    ASKED_LEAST_MS = 120000,  // .. or this long; with a seed, as long as it takes
    ASKED_TOLD_MS = 3000,
};

static void prepare(struct train_state *t, struct prepare_job *j)
{
    t->preparing = &j->job.cancelled;
    j->data.cancelled = &j->job.cancelled;
    worker_submit(&t->work->rt->clients, &j->job);
}

// The record says what else was learned.
static void claim(struct run_spec *spec, size_t answers)
{
    char *source = spec->claims.source, all[2 * RUN_CLAIM_SIZE];
    snprintf(all, sizeof all, "%s%swith %zu answers of %s to general questions", source, *source ? ", " : "", answers,
             spec_model(spec)->name);
    if (run_claim_valid(all)) snprintf(source, RUN_CLAIM_SIZE, "%s", all);
}

static void know(void *context, json_t *answers)
{
    struct train_state *t = context;
    struct prepare_job *j = t->waiting;
    t->asked = NULL;
    t->waiting = NULL;
    j->data.mix = (struct corpus_mix){general_answers_documents(answers, j->language, &j->mixed), GENERAL_PERCENT,
                                      j->spec.epochs.count > 0};
    j->general = answers;
    if (j->mixed) claim(&j->spec, j->mixed);
    prepare(t, j);
}

static void ask_general(struct session *s, struct prepare_job *j)
{
    struct train_state *t = s->state;
    const struct work_parts *p = t->work;
    struct model_config config = *spec_model(&j->spec);
    uint8_t *sample = malloc(GENERAL_LANGUAGE_SAMPLE);
    const ssize_t size = sample ? pread(j->data.file.fd, sample, GENERAL_LANGUAGE_SAMPLE, 0) : 0;
    const uint64_t part_ms = (uint64_t)(1000 * train_order_expected_s(p->devices, &j->spec)) / ASKED_PART;
    const uint64_t most_ms = part_ms > ASKED_LEAST_MS ? part_ms : ASKED_LEAST_MS;
    config.adapter = (struct adapter){0};
    j->language = general_language_of((struct slice){sample, size > 0 ? (size_t)size : 0});
    free(sample);
    t->waiting = j;
    const struct general_answers_task task = {.room = p->inference,
                                              .rt = p->rt,
                                              .base = j->spec.base,
                                              .config = &config,
                                              .language = j->language,
                                              .most_ms = t->request.seed_given ? 0 : most_ms,
                                              .ended = know,
                                              .context = t};
    if (general_answers_start(&t->asked, &task)) return;
    t->waiting = NULL;
    prepare(t, j);
}

// ---- what only other members have ----

static void inputs_here(void *context, enum core_err err, const char *missing)
{
    struct session *s = context;
    struct train_state *t = s->state;
    struct prepare_job *j = t->waiting;
    if (err) {  // the session's end frees the rest
        run_inputs_refuse(s, err, missing);
        return;
    }
    t->waiting = NULL;
    if (j->plan.asks_general)
        ask_general(s, j);
    else
        prepare(t, j);
}

// The model may take a minute for its answers.
static void tell_asked(struct session *s, struct train_state *t, uint64_t now_ms)
{
    if (t->told_asked || now_ms < s->started_ms + ASKED_TOLD_MS) return;
    t->told_asked = true;
    session_send(s, json_pack("{s:{s:s, s:s, s:s, s:b}}", "waiting", "peer", t->work->self->own.name, "cause",
                              "asks the model general questions, so that it keeps what it knows", "remedy",
                              "--no-general leaves that out", "self", true));
}

static void train_tick(struct session *s, uint64_t now_ms)
{
    struct train_state *t = s->state;
    if (t->asked) tell_asked(s, t, now_ms);
    if (t->asked) general_answers_second(t->asked);  // may end it
    if (t->waiting) run_inputs_tell(&t->waiting->inputs, s, now_ms);
}

static void submit(struct work_parts *p, struct session *s)
{
    struct train_state *t = s->state;
    const struct train_request *r = &t->request;
    struct prepare_job *j = calloc(1, sizeof *j);
    if (!j) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the run cannot start");
        return;
    }
    const bool is_planned = train_order_read(p, s, r, train_data_brief(&p->rt->home, r->data, &t->file), &j->spec) &&
                            find_text(p, s, t, &j->spec) && train_order_plan(s, r, t->file.fd >= 0, &j->spec, &j->plan);
    if (!is_planned || (charter_is_public(&p->self->charter) && !train_public_plan(p, s, r, &j->spec, &j->plan))) {
        free(j);
        return;
    }
    if (r->tokenizer.size && blank_make(r->tokenizer, spec_model(&j->spec), &j->blank, j->why)) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the run cannot start");
        free(j->blank.data);
        free(j);
        return;
    }
    j->job = train_start_job();
    j->work = p;
    p->runs->preparing++;
    j->control = s->server;
    j->session = s->serial;
    j->data.home = &p->rt->home;
    j->data.parts = t->parts;
    j->data.file = t->file;
    j->data.lesson = j->plan.lesson;
    j->data.retains = j->plan.retains;
    j->data.may_shard = j->plan.may_shard;
    j->data.is_dry = r->dry_run;
    j->plan.asks_general &= !r->dry_run;
    j->spec.packed = j->plan.packs;
    t->file.fd = -1;
    j->test = t->test;
    t->test.rows = NULL;
    choose_search(p, r, j);
    j->memory_bytes = p->devices->memory_bytes;
    snprintf(j->data_name, sizeof j->data_name, "%s", r->data_name ? r->data_name : "");
    for (int i = 0; i < 2; i++) {
        j->data.bytes[i] = t->bytes[i];
        j->data.size[i] = t->size[i];
        t->bytes[i] = NULL;
    }
    t->waiting = j;
    j->inputs = (struct run_inputs){.work = p,
                                    .spec = &j->spec,
                                    .data_set = !j->data.parts && j->data.file.fd < 0 && !j->spec.own_text[0] &&
                                                !hash_is_zero(&j->spec.dataset),
                                    .done = inputs_here,
                                    .context = s};
    run_inputs_fetch(&j->inputs);
}

static bool train_stream(struct session *s, uint32_t part, const void *data, size_t size)
{
    struct train_state *t = s->state;
    struct work_parts *p = t->work;
    if (size == 0) {
        if (part + 1 == t->parts) submit(p, s);
        return true;
    }
    if (t->size[0] + t->size[1] + size > p->devices->memory_bytes / 4) {
        session_fail(s, CORE_ERR_TOO_LARGE, "run the peer with more --memory, or give less text",
                     "the text is larger than a quarter of the memory budget (%.0f MB)",
                     (double)p->devices->memory_bytes / 1e6);
        return false;
    }
    if (t->size[part] + size > t->capacity[part]) {
        size_t capacity = 2 * (t->size[part] + size);
        uint8_t *grown = realloc(t->bytes[part], capacity);
        if (!grown) {
            session_fail(s, CORE_ERR_NO_MEMORY, "give less text", "the text does not fit into memory");
            return false;
        }
        t->bytes[part] = grown;
        t->capacity[part] = capacity;
    }
    memcpy(t->bytes[part] + t->size[part], data, size);
    t->size[part] += size;
    return true;
}

static bool take_tokenizer(struct session *s, struct train_state *t)
{
    enum { TOKENIZER_MOST = 64 << 20 };
    const json_t *from = json_object_get(s->request, "tokenizer_from");
    const enum core_err err = from ? train_file_cut(&t->file, json_integer_value(from), TOKENIZER_MOST, &t->tokenizer,
                                                    &t->request.tokenizer.size)
                                   : CORE_ERR_OK;
    t->request.tokenizer.data = t->tokenizer;
    if (err) session_fail(s, err, "name another one", "the tokenizer can't be read: %s", core_error_text(err));
    return !err;
}

void verb_train(struct work_parts *p, struct progress_questions *asks, struct lesson_tests *tests, struct session *s)
{
    if (p->self->helper) {
        session_fail(s, CORE_ERR_REFUSED, "start it at another peer, or start this one with `--lend models`",
                     "this peer only relays for others");
        return;
    }
    if (p->self->settings.ephemeral && session_flag(s, "propose")) {
        session_fail(s, CORE_ERR_REFUSED, "propose it on a lasting member",
                     "this peer is ephemeral, and has no seat in the council");
        return;
    }
    struct train_state *t = calloc(1, sizeof *t);
    if (!t) return;
    t->follower.runs = p->runs;
    t->work = p;
    t->asks = asks;
    t->tests = tests;
    t->request = train_request_of(s->request);
    const struct train_request *r = &t->request;
    t->file = (struct train_file){.fd = session_take_file(s), .plain = r->plain, .held_out_from = r->held_out_from};
    s->state = t;
    s->hooks = (struct session_hooks){.stream = train_stream, .tick = train_tick, .closed = train_closed};
    // Refuses invalid requests before megabytes are sent.
    if (!train_public_allows(p, s, r) || !take_tokenizer(s, t)) return;
    struct run_spec *spec = calloc(1, sizeof *spec);
    bool good = spec && train_test_take(s, &t->file, &t->test) && progress_questions_read(s, r->ask) &&
                train_order_read(p, s, r, train_data_brief(&p->rt->home, r->data, &t->file), spec);
    free(spec);
    if (!good) return;
    if (!lesson_tests_valid(r->tests)) {
        session_fail(s, CORE_ERR_USAGE, "give at most 20, each with a question and an answer of 1 to 1000 bytes",
                     "invalid test questions");
        return;
    }
    double parts = train_number(r->parts, 0);
    if (parts < 0 || parts > 2) {
        session_fail(s, CORE_ERR_USAGE, "give 1 or 2 parts", "a dataset can't have that many parts");
        return;
    }
    t->parts = (uint32_t)parts;
    if (t->parts)
        session_expect_stream(s, t->parts);
    else
        submit(p, s);
}
