#include "llm/node/inference/generate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/prompt.h"
#include "core/check.h"
#include "llm/model/tensors.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "llm/node/inference/conversation.h"
#include "llm/node/inference/loop_call.h"
#include "llm/node/inference/write_requests.h"
#include "node/runtime.h"

enum {
    IDLE_MS = 2000,       // until a model without texts is closed
    PENALTY_TOKENS = 64,  // the last ones of a text, which a repeat penalty counts
};

// A model opened for these texts alone.
struct own_model {
    struct own_model *next;
    struct inference *room;
    struct runner *runner;
    struct model_config config;     // of a run that trained all weights ..
    struct trained_params trained;  // .. with these; `run` zero: the file's
    struct model_use use;
    struct placement_choice choice;
    uint64_t used_ms;
    bool ends;  // its thread is ending, and takes no more texts
};

// A text as the runner's thread has it.
struct text_request {
    struct write_request request;  // first
    struct generate_task task;     // with its own prompt and parameters
    size_t left_out;
    char why[CONFIG_WHY_SIZE];
    uint8_t prompt[];
};

struct generation {
    struct generation *next;
    struct generate_task task;
    struct runner *runner;
    struct text_request *asked;  // NULL: not yet
    struct write_news news;
    uint64_t passed_on, known;  // bytes; `known`: of the present text, that were passed on before it began again
    bool over;                  // ended or cancelled: it is freed after the callbacks
    uint8_t prompt[];
};

// ---- on the runner's thread ----

// A model of bytes needs at least one byte to continue from.
static enum core_err take_bytes(struct slice text, struct conversation_prompt *out)
{
    if (!text.size) text = (struct slice){(const uint8_t *)"\n", 1};
    out->tokens = malloc(text.size * sizeof *out->tokens);
    if (!out->tokens) return CORE_ERR_NO_MEMORY;
    for (out->count = 0; out->count < text.size; out->count++) out->tokens[out->count] = text.data[out->count];
    return CORE_ERR_OK;
}

static enum core_err read_prompt(struct text_request *t, const struct loaded_model *m, uint32_t context,
                                 struct conversation_prompt *out)
{
    const struct generate_task *task = &t->task;
    if (!m->tokenizer) return take_bytes(task->prompt, out);
    if (task->chat) return conversation_encode(m, task->prompt, context, task->max_tokens, out, t->why);
    return prompt_text(m->tokenizer, task->prompt, &out->tokens, &out->count);
}

static enum core_err add_adapter(struct text_request *t, const struct loaded_model *m, struct question *q)
{
    struct trained_params *p = &t->task.trained;
    const struct model_config *c = &t->task.config;
    if (!c->adapter.rank) return CORE_ERR_OK;
    if (!loaded_fits(m, c, t->why)) return CORE_ERR_MALFORMED;
    const enum core_err err = trained_params_load(p, c);
    if (err || !p->state) return err;
    q->adapter = snapshot_adapter(snapshot_hold(p->state), &c->adapter);
    return CORE_ERR_OK;
}

static enum core_err prepare(struct write_request *w, const struct runner *r)
{
    struct text_request *t = (struct text_request *)w;
    const struct loaded_model *m = &r->model;
    struct question *q = &w->question;
    // A language model's text ends at its context, also if a served model supports more. One of bytes has no limit.
    const uint32_t context = r->context < ANSWER_CONTEXT ? r->context : ANSWER_CONTEXT;
    struct conversation_prompt p = {0};
    enum core_err err = add_adapter(t, m, q);
    if (!err) err = read_prompt(t, m, context, &p);
    q->tokens = p.tokens;
    t->left_out = p.left_out;
    if (!err && m->tokenizer && p.count >= context) {
        snprintf(t->why, sizeof t->why, "the text has %zu tokens, and the model's context length is %u", p.count,
                 context);
        err = CORE_ERR_TOO_LARGE;
    }
    if (err) return err;
    const uint64_t room = m->tokenizer ? context - p.count : t->task.max_tokens;
    q->prompt = q->count = (uint32_t)p.count;
    q->max_tokens = q->allowance = (uint32_t)(t->task.max_tokens < room ? t->task.max_tokens : room);
    q->chat = t->task.chat ? &m->chat : NULL;
    if (t->task.repeat_penalty > 0)
        q->bias = (struct logit_bias){.repeat = t->task.repeat_penalty, .repeat_last = PENALTY_TOKENS};
    sampling_defaults_fill(&m->sampling, &q->sampling, &q->bias);
    uint32_t *tokens = realloc(q->tokens, (p.count + q->max_tokens) * sizeof *tokens);
    if (!tokens) return CORE_ERR_NO_MEMORY;
    q->tokens = tokens;
    for (size_t i = 0; i < p.count; i++) tokens[i] &= INT32_MAX;  // bit 31 is for training only
    return CORE_ERR_OK;
}

static void release(struct write_request *w)
{
    snapshot_release(((struct text_request *)w)->task.trained.state);
}

static void take_news(void *context);

static void told(void *context)
{
    struct inference *room = context;
    loop_call(room->rt, take_news, room);
}

// ---- models that aren't served ----

static bool has_own_weights(const struct generate_task *t)
{
    return hash_is_zero(&t->base) || (!hash_is_zero(&t->trained.run) && !t->config.adapter.rank);
}

static bool same_weights(const struct own_model *m, const struct generate_task *t)
{
    if (!hash_equal(&m->use.model, &t->base)) return false;
    if (!has_own_weights(t)) return hash_is_zero(&m->trained.run);
    return hash_equal(&m->trained.run, &t->trained.run) && strcmp(m->trained.name, t->trained.name) == 0;
}

static struct own_model *own_model_of(const struct inference *room, const struct runner *r)
{
    struct own_model *m = room->own_models;
    while (m && m->runner != r) m = m->next;
    return m;
}

static void own_model_free(struct own_model *m)
{
    snapshot_release(m->trained.state);
    free(m);
}

static struct runner *open_own(const struct generate_task *t)
{
    struct inference *room = t->room;
    const struct devices *devices = room->devices;
    struct own_model *m = room->own_models;
    while (m && (m->ends || !same_weights(m, t))) m = m->next;
    if (m) return m->runner;
    if (!(m = calloc(1, sizeof *m))) return NULL;
    m->room = room;
    m->config = t->config;
    if (has_own_weights(t)) m->trained = t->trained;
    if (m->trained.state) snapshot_hold(m->trained.state);
    m->used_ms = room->rt->now_ms;
    m->use = (struct model_use){.model = t->base,
                                .brief = true,
                                .weights = hash_is_zero(&t->base) ? tensors_elements(&t->config) * sizeof(float)
                                                                  : base_models_size(room->bases, &t->base),
                                .place = {.device = "cpu"}};
    const struct runner_options options = {
        .source = {.bases = room->bases,
                   .file = t->base,
                   .trained = has_own_weights(t) ? &m->config : NULL,
                   .params = &m->trained},
        .devices = room->devices,
        .use = &m->use,
        .lane = devices_cpu_lane(devices),
        .rank = RUN_ASIDE,
        .own = &(struct write_options){.memory_bytes = memory_for_texts(devices_lend(devices))},
        .told = told,
        .context = room};
    if (runner_open(&m->runner, &write_requests, &options)) {
        own_model_free(m);
        return NULL;
    }
    memory_add(&room->memory, &m->use);
    m->next = room->own_models;
    room->own_models = m;
    return m->runner;
}

static void close_own(struct own_model *m)
{
    struct own_model **at = &m->room->own_models;
    while (*at != m) at = &(*at)->next;
    *at = m->next;
    runner_close(m->runner);
    memory_remove(&m->room->memory, &m->use);
    own_model_free(m);
}

// ---- a text ----

// A served model that gives the same bits, or another one.
static struct runner *choose_runner(const struct generate_task *t)
{
    for (const struct model_use *u = t->room->memory.first; u && !has_own_weights(t); u = u->next)
        if (u->writer && hash_equal(&u->model, &t->base) && runner_state(u->writer, NULL) == RUNNER_READY)
            return u->writer;
    return open_own(t);
}

// Copies a task and, to `prompt`, its prompt.
static void copy_task(struct generate_task *to, const struct generate_task *task, uint8_t *prompt)
{
    if (task->prompt.size) memcpy(prompt, task->prompt.data, task->prompt.size);
    *to = *task;
    to->prompt.data = prompt;
}

static struct text_request *new_request(const struct generate_task *task)
{
    struct text_request *t = calloc(1, sizeof *t + task->prompt.size);
    if (!t) return NULL;
    copy_task(&t->task, task, t->prompt);
    if (task->trained.state) snapshot_hold(task->trained.state);
    t->request = (struct write_request){.prepare = prepare, .release = release, .told = told, .context = task->room};
    t->request.question.raw = true;
    t->request.question.sampling = task->sampling;
    t->request.question.stops = task->stops;
    return t;
}

static void stop_asking(struct generation *g)
{
    if (g->asked) write_drop(g->runner, &g->asked->request);
    g->asked = NULL;
}

static void end(struct generation *g, enum core_err err, const char *why)
{
    const bool ended_by_token = g->news.end == QUESTION_STOPPED && !g->news.stop;  // which isn't part of the text
    const struct generated what = {.tokens = g->news.tokens - (ended_by_token && g->news.tokens),
                                   .left_out = g->asked ? g->asked->left_out : 0,
                                   .end = g->news.end};
    char said[CONFIG_WHY_SIZE];
    snprintf(said, sizeof said, "%s", why);  // it may belong to the request
    stop_asking(g);
    if (g->over) return;
    g->over = true;
    g->task.ended(g->task.context, err, said, &what);
}

// False: the requester needs no more.
static bool pass_on(struct generation *g)
{
    const struct output_text *w = &g->news.written;
    const size_t known = g->known < w->size ? g->known : w->size;
    const bool over = g->news.end != QUESTION_GOES_ON;
    size_t at = known;
    g->known -= known;
    do {
        const size_t left = w->size - at, size = left < GENERATE_TEXT ? left : GENERATE_TEXT;
        const bool last = over && size == left;
        if (!size && !last) break;
        g->passed_on += size;
        if (!g->task.progress(g->task.context, (struct slice){w->text + at, size}, last) || g->over) return last;
        at += size;
    } while (at < w->size);
    return true;
}

static void ask(struct generation *g)
{
    char why[CONFIG_WHY_SIZE];
    const enum runner_state state = runner_state(g->runner, why);
    struct own_model *m = own_model_of(g->task.room, g->runner);
    if (state == RUNNER_LOADING) return;
    if (state == RUNNER_FAILED) {
        end(g, CORE_ERR_FAILED, why);
        return;
    }
    if (m) runner_choose_place(m->runner, &m->choice, "generate");
    g->asked = new_request(&g->task);
    g->known = g->passed_on;
    g->news.tokens = 0;
    if (g->asked)
        write_ask(g->runner, &g->asked->request);
    else
        end(g, CORE_ERR_NO_MEMORY, "");
}

static void go_on(struct generation *g)
{
    if (!g->asked) ask(g);
    while (!g->over && g->asked && write_take(g->runner, &g->asked->request, &g->news)) {
        if (g->news.end == QUESTION_FAILED) {
            end(g, g->news.err, g->asked->why);
            return;
        }
        const bool wanted = pass_on(g);
        if (!wanted) g->news.end = QUESTION_GOES_ON;
        if (!wanted || g->news.end != QUESTION_GOES_ON) end(g, CORE_ERR_OK, "");
    }
}

static void generation_free(struct generation *g)
{
    stop_asking(g);
    output_text_free(&g->news.written);
    snapshot_release(g->task.trained.state);
    free(g);
}

// Callbacks may start and cancel others: these are freed at the end.
static void take_news(void *context)
{
    struct inference *room = context;
    for (struct generation *g = room->generations; g; g = g->next)
        if (!g->over) go_on(g);
    for (struct generation **at = &room->generations, *g; (g = *at);) {
        if (!g->over) {
            at = &g->next;
            continue;
        }
        *at = g->next;
        generation_free(g);
    }
}

// ---- requesters ----

enum core_err generate_start(struct generation **out, const struct generate_task *task)
{
    check(task->progress && task->ended);
    struct generation *g = *out = calloc(1, sizeof *g + task->prompt.size);
    if (g) copy_task(&g->task, task, g->prompt);
    if (!g || !(g->runner = choose_runner(task))) {
        free(g);
        *out = NULL;
        snapshot_release(task->trained.state);
        return CORE_ERR_NO_MEMORY;
    }
    g->next = task->room->generations;
    task->room->generations = g;
    told(task->room);  // asks in the loop's next turn
    return CORE_ERR_OK;
}

void generate_cancel(struct generation *g)
{
    check(!g->over);
    g->over = true;
    told(g->task.room);
}

// ---- the room ----

static bool is_used(const struct inference *room, const struct runner *r)
{
    for (const struct generation *g = room->generations; g; g = g->next)
        if (g->runner == r) return true;
    return false;
}

void generate_second(struct inference *room)
{
    take_news(room);
    for (struct own_model *m = room->own_models, *next; m; m = next) {
        next = m->next;
        if (is_used(room, m->runner)) m->used_ms = room->rt->now_ms;
        m->ends |= room->rt->now_ms - m->used_ms >= IDLE_MS && runner_is_idle(m->runner);
        if (!m->ends)
            runner_choose_place(m->runner, &m->choice, "generate");
        else if (runner_end(m->runner))
            close_own(m);
    }
}

void generate_leave(struct inference *room, const struct runner *r)
{
    for (struct generation *g = room->generations; g; g = g->next) {
        if (g->runner != r) continue;
        stop_asking(g);
        g->runner = g->over ? NULL : choose_runner(&g->task);
        if (!g->runner) end(g, CORE_ERR_NO_MEMORY, "");
    }
    told(room);
}

void generate_stop(struct inference *room)
{
    for (struct generation *g = room->generations; g; g = g->next) end(g, CORE_ERR_INTERRUPTED, "");
    take_news(room);
    while (room->own_models) close_own(room->own_models);
}
