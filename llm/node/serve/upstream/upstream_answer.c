// Answers of other programs' servers (upstreams.h): a request is written anew, and the server's stream goes to the
// client in the client's own format.
//
//   asked --a place is free (fair_share.h)--> sent --> its bytes become the reply --> all parts have ended --> dropped
//     |                                        |  a refusal that upstream_cut can mend: it is sent again
//     +-- the requester leaves: dropped -------+-- the server is gone, or reports an error: the client is told at once
//
// A request has a part for each of its answers. The API's thread, under its lock.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/read.h"
#include "llm/model/files/json.h"
#include "node/clock.h"
#include "llm/node/serve/http/api_parts.h"
#include "llm/node/serve/upstream/upstreams.h"

// REQUESTS_MAX: limit for the requests of all questions, which the API's own limit for bodies no longer counts.
enum { ERROR_MAX = 64 << 10, EMBEDDINGS_MAX = 64 << 20, REQUESTS_MAX = 256 << 20 };

struct upstream_part {
    struct upstream_call *call;
    struct text body, in;  // `body` stays until the server has accepted it
    struct upstream_reply reply;
    struct reply_choice said;
    json_t *parsed;  // of an answer that is sent as a whole
    bool ended;
};

struct upstream_answer {
    struct fair_question fair;  // first
    struct upstream_server *server;
    struct upstream_lent *model;
    const char *path;
    bool embeds;
    uint32_t texts;  // to embed
    bool begun;      // the stream's beginning is written
    uint32_t count, ended;
    uint64_t request_bytes;
    struct upstream_part parts[];
};

// ---- errors ----

static void fail(struct exchange *x)
{
    if (x->begun && !x->reply.dialect->write_failure(&x->reply, &x->why, &x->out)) x->gone = true;
    x->over = true;
}

// With next_ms == 0 only a question was lost: the next one may get through.
static bool is_known_gone(const struct upstream_server *s)
{
    return s->state == UPSTREAM_GONE && s->next_ms;
}

static bool tell_gone(struct exchange *x, const struct upstream_lent *model)
{
    return request_refuse(&x->why, 503, "model", "upstream_gone", "'%.64s' runs on %.100s, which is unreachable: %s",
                          model->name, model->server->url, model->server->why);
}

// All of the server's models are gone, until it lists them again.
static void lose(struct exchange *x, const char *why)
{
    const struct upstream_answer *a = x->answer;
    struct upstream_server *s = a->server;
    s->state = UPSTREAM_GONE;
    s->next_ms = 0;
    snprintf(s->why, sizeof s->why, "%s", why);
    tell_gone(x, a->model);
    fail(x);
}

// ---- asking ----

static void send_part(const struct upstream_answer *a, struct upstream_part *p)
{
    const struct upstream_server *s = a->server;
    struct text copy = {0};
    p->call = text_add(&copy, p->body.data, p->body.size)
                  ? upstream_send(s->all->client, s->url, s->key, a->path, &copy)
                  : NULL;
    free(copy.data);
}

static void send_next(struct upstream_server *s)
{
    for (struct fair_question *q; (q = fair_next(s->questions, s->at_once, &s->use));) {
        struct upstream_answer *a = (struct upstream_answer *)q;
        q->running = true;
        a->model->waiting--;
        a->model->writing++;
        for (uint32_t i = 0; i < a->count; i++) send_part(a, &a->parts[i]);
    }
}

// Writes the requests of all parts: `n` for each prompt. False: x->why has the error.
static bool write_parts_of(struct exchange *x, struct upstream_answer *a)
{
    struct request *r = &x->request;
    for (uint32_t i = 0; i < a->count; i++) {
        if (r->prompts && i % r->n == 0 && !request_prompt(r, i / r->n, &x->why)) return false;
        a->parts[i].said.index = i;
        if (!upstream_write(r, a->server->format, a->model->model.id, i % r->n, &a->parts[i].body, &x->why))
            return false;
        a->request_bytes += a->parts[i].body.size;
        a->server->all->request_bytes += a->parts[i].body.size;
        if (a->server->all->request_bytes > REQUESTS_MAX) {
            api_refused(x->api, REQUESTS_MAX, "bytes of requests to lent servers", "send fewer large requests at once");
            return request_refuse(&x->why, 503, NULL, NULL, "too many requests; try again in a moment");
        }
    }
    return true;
}

static void free_answer(struct upstream_answer *a)
{
    a->server->all->request_bytes -= a->request_bytes;
    for (uint32_t i = 0; i < a->count; i++) {
        struct upstream_part *p = &a->parts[i];
        if (p->call) upstream_drop(p->call);
        free(p->body.data);
        free(p->in.data);
        upstream_reply_free(&p->reply);
        output_parser_free(&p->said.parser);
        json_decref(p->parsed);
    }
    free(a);
}

static bool ask(struct exchange *x)
{
    struct request *r = &x->request;
    struct upstream_lent *model = x->model->answers;
    if (r->kind == REQUEST_RERANK)
        return request_refuse(&x->why, 400, "model", "unsupported_parameter",
                              "'%.64s' runs on an upstream server, for which reranking isn't supported",
                              x->model->name);
    if (is_known_gone(model->server)) return tell_gone(x, model);
    const bool embeds = r->kind == REQUEST_EMBEDDINGS;
    const uint32_t texts = (uint32_t)json_array_size(r->texts),
                   count = embeds ? texts > 0 : r->n * (r->prompts ? (uint32_t)json_array_size(r->prompts) : 1);
    struct upstream_answer *a = calloc(1, sizeof *a + count * sizeof *a->parts);
    if (!a) return exchange_no_memory(x);
    x->guest = exchange_is_guest(x);
    *a = (struct upstream_answer){.fair = {.asker = x->asker, .guest = x->guest},
                                  .server = model->server,
                                  .model = model,
                                  .path = upstream_path(model->server->format, r->kind),
                                  .embeds = embeds,
                                  .texts = texts,
                                  .count = count};
    if (!write_parts_of(x, a)) {
        free_answer(a);
        return false;
    }
    x->pace = stream_pace_new(node_clock_ms());
    x->asked_us = node_clock_us();
    if (r->dialect->prefix) exchange_begin_reply(x);
    if (!r->model) r->model = x->model->name;
    if (!embeds) request_forget(r);
    x->answer = a;
    struct fair_question **last = &model->server->questions;
    while (*last) last = &(*last)->next;
    *last = &a->fair;
    model->waiting++;
    send_next(model->server);
    if (!count) api_told(x->api);  // there is nothing to wait for
    return true;
}

// ---- answering ----

static struct usage usage_of(const struct exchange *x)
{
    const struct upstream_answer *a = x->answer;
    const uint64_t now_us = node_clock_us();
    struct usage u = {.total_us = now_us - x->asked_us,
                      .first_token_us = (x->first_us ? x->first_us : now_us) - x->asked_us};
    for (uint32_t i = 0; i < a->count; i++) {
        const struct upstream_reply *r = &a->parts[i].reply;
        u.output += r->counted ? r->usage.output : r->pieces;
        if (i % x->request.n) continue;  // these answers share the prompt
        u.prompt += r->usage.prompt;
        u.cached += r->usage.cached;
    }
    return u;
}

static bool begin_stream(struct exchange *x)
{
    struct upstream_answer *a = x->answer;
    const struct dialect *d = x->reply.dialect;
    const bool begun = a->begun;
    a->begun = true;
    return begun || !d->begin || d->begin(&x->reply, &x->out);
}

static struct reply_delta delta_of(struct upstream_part *p, const json_t *parsed)
{
    static const struct output_text nothing;
    return (struct reply_delta){.choice = &p->said,
                                .output = &nothing,
                                .parsed = parsed,
                                .end = p->reply.over ? p->reply.end : QUESTION_GOES_ON,
                                .stop = json_slice(p->reply.stop)};
}

// Writes the new output of a stream.
static bool put_news(struct exchange *x, struct upstream_part *p)
{
    json_t *parsed = upstream_take(&p->reply);
    if (!parsed) return false;
    const struct reply_delta delta = delta_of(p, parsed);
    const bool some = json_object_size(parsed) || delta.end;
    if (some) x->reply.usage = usage_of(x);
    const bool good = !some || (begin_stream(x) && x->reply.dialect->write_delta(&x->reply, &delta, &x->out));
    json_decref(parsed);
    return good;
}

static void take_embeddings(struct exchange *x, struct upstream_part *p)
{
    const struct upstream_answer *a = x->answer;
    const struct slice body = {(const uint8_t *)p->in.data, p->in.size};
    struct embeddings_made made;
    if (!upstream_embeddings(a->server->format, body, a->texts, &made, &x->why)) {
        fail(x);
        return;
    }
    made.id = x->reply.id;
    made.took_us = node_clock_us() - x->asked_us;
    p->reply.usage.prompt = (uint32_t)made.tokens;
    if (x->request.dimensions > made.width)
        request_refuse(&x->why, 400, "dimensions", NULL, "'dimensions' exceeds the model's embedding size: %u",
                       made.width);
    else if (!embeddings_write(&x->request, &made, &x->out))
        exchange_no_memory(x);
    free((void *)made.numbers);
    if (x->why.status) fail(x);
}

static void take_answer(struct exchange *x, struct upstream_part *p, bool last)
{
    const struct slice bytes = {(const uint8_t *)p->in.data, p->in.size};
    const bool good =
        (!bytes.size || upstream_hear(&p->reply, bytes, &x->why)) && (!last || upstream_finish(&p->reply, &x->why));
    p->in.size = 0;
    if (good && p->reply.pieces && !x->first_us) x->first_us = node_clock_us();
    if (good && x->request.stream && !put_news(x, p)) exchange_no_memory(x);
    if (good && !x->request.stream && p->reply.over && !(p->parsed = upstream_take(&p->reply))) exchange_no_memory(x);
    if (x->why.status) fail(x);
}

static void take_refusal(struct exchange *x, struct upstream_part *p, unsigned status)
{
    const struct upstream_answer *a = x->answer;
    const struct slice reply = {(const uint8_t *)p->in.data, p->in.size};
    if (!upstream_cut(&p->body, a->model->model.context, status, reply)) {
        upstream_refused(status, reply, &x->why);
        fail(x);
        return;
    }
    upstream_drop(p->call);
    p->in.size = 0;
    send_part(a, p);
    if (p->call) return;
    exchange_no_memory(x);
    fail(x);
}

static void take_part(struct exchange *x, struct upstream_part *p)
{
    struct upstream_answer *a = x->answer;
    char why[UPSTREAM_WHY_SIZE];
    unsigned status;
    if (!p->call) {
        exchange_no_memory(x);
        fail(x);
        return;
    }
    const enum upstream_call_state state = upstream_fetch(p->call, &p->in, &status, why);
    const bool last = state == UPSTREAM_ENDED;
    if (state == UPSTREAM_WAITS) return;
    if (state == UPSTREAM_FAILED) {
        lose(x, why);
    } else if (status != 200) {
        if (!last && p->in.size < ERROR_MAX) return;
        take_refusal(x, p, status);
    } else if (a->embeds) {
        if (!last && p->in.size < EMBEDDINGS_MAX) return;
        take_embeddings(x, p);
        p->ended = true;
    } else {
        free(p->body.data);
        p->body = (struct text){0};
        take_answer(x, p, last);
        p->ended = p->reply.over;
    }
    a->ended += p->ended;
}

static bool put_end(struct exchange *x)
{
    struct upstream_answer *a = x->answer;
    const struct dialect *d = x->reply.dialect;
    struct reply_delta all[REQUEST_CHOICES_MAX];
    x->reply.usage = usage_of(x);
    if (a->embeds)
        return a->texts || embeddings_write(&x->request, &(struct embeddings_made){.id = x->reply.id}, &x->out);
    if (x->request.stream) return !d->end || d->end(&x->reply, &x->out);
    for (uint32_t i = 0; i < a->count; i++) all[i] = delta_of(&a->parts[i], a->parts[i].parsed);
    return d->write_response(&x->reply, all, a->count, &x->out);
}

// Sends a sign of life while the question waits, or its prompt is read.
static void break_silence(struct exchange *x)
{
    const struct upstream_answer *a = x->answer;
    const struct dialect *d = x->reply.dialect;
    if (a->embeds || !x->request.stream || x->first_us || x->sent < x->out.size || !d->write_queue_place ||
        stream_pace_silence(&x->pace, node_clock_ms()))
        return;
    const uint32_t place = a->fair.running ? 0 : fair_before(a->server->questions, &a->fair) + 1;
    if (begin_stream(x) && d->write_queue_place(&x->reply, place, &x->out)) return;
    exchange_no_memory(x);
    fail(x);
}

static void take(struct exchange *x)
{
    struct upstream_answer *a = x->answer;
    if (!a->fair.running && is_known_gone(a->server)) {
        tell_gone(x, a->model);
        fail(x);
        return;
    }
    for (uint32_t i = 0; i < a->count && a->fair.running && !x->over; i++)
        if (!a->parts[i].ended) take_part(x, &a->parts[i]);
    if (x->over) return;
    if (a->ended < a->count) {
        break_silence(x);
        return;
    }
    if (put_end(x))
        exchange_remember(x);
    else
        exchange_no_memory(x);
    x->over = true;
}

static void drop(struct exchange *x)
{
    struct upstream_answer *a = x->answer;
    struct upstream_server *s = a->server;
    const struct usage u = x->reply.usage = usage_of(x);
    struct fair_question **at = &s->questions;
    while (*at != &a->fair) at = &(*at)->next;
    *at = a->fair.next;
    *(a->fair.running ? &a->model->writing : &a->model->waiting) -= 1;
    a->model->asked++;
    a->model->prompt_tokens += u.prompt;
    a->model->tokens += u.output;
    fair_use_add(&s->use, &x->asker, u.prompt - u.cached + u.output, node_clock_ms());
    free_answer(a);
    x->answer = NULL;
    send_next(s);
}

const struct answerer upstream_answerer = {.ask = ask, .take = take, .drop = drop};
