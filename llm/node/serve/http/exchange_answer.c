// Sends a model's text to the client, complete or in pieces, at the client's reading speed.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/clock.h"
#include "llm/node/serve/remote/remote_api.h"
#include "llm/node/inference/pipeline.h"

// ---- answering ----

struct usage exchange_usage(const struct exchange *x)
{
    const uint64_t now_us = node_clock_us();
    struct usage u = {.prompt = x->prompt,
                      .total_us = now_us - x->asked_us,
                      .first_token_us = (x->first_us ? x->first_us : now_us) - x->asked_us};
    for (uint32_t i = 0; i < x->count; i++) {
        u.output += x->choices[i].told.tokens;
        if (i % x->request.n == 0) u.cached += x->choices[i].told.kept;  // the other answers share this one's prompt
    }
    return u;
}

struct usage exchange_used(const struct exchange *x)
{
    return x->count || x->prompt ? exchange_usage(x) : x->reply.usage;
}

struct usage exchange_cost(const struct exchange *x)
{
    const struct usage used = exchange_used(x);
    const bool waits = x->count && !x->first_us && x->choices[0].told.place;
    return waits || (x->why.status && !used.output) ? (struct usage){0} : used;
}

// Reports the error within the stream, or by the reply's status.
static bool fail(struct exchange *x)
{
    return !x->begun || x->reply.dialect->write_failure(&x->reply, &x->why, &x->out);
}

static bool failed(struct exchange *x, enum core_err err)
{
    request_refuse(&x->why, err == CORE_ERR_NO_MEMORY ? 503 : 500, NULL, NULL, "generation failed: %s",
                   core_error_text(err));
    return fail(x);
}

void exchange_end(struct exchange *x)
{
    request_refuse(&x->why, 503, "model", "model_not_found", "'%s' is no longer served", x->model->name);
    if ((x->from && x->from->asks_others) || !fail(x)) x->gone = true;
    exchange_drop(x);
    x->over = true;
}

static struct reply_delta news_of(const struct exchange *x, struct answer_choice *c, const struct output_text *written)
{
    const struct stops *s = &x->request.stops;
    struct slice stop = {0};
    if (c->told.stop) stop = (struct slice){s->texts[c->told.stop - 1].bytes, s->texts[c->told.stop - 1].size};
    return (struct reply_delta){.choice = &c->said, .output = written, .end = c->told.end, .stop = stop};
}

// Has the answer come as far as the client has it from another machine? What follows is new.
static bool end_known(struct exchange *x, struct answer_choice *c)
{
    if (c->told.tokens < (c->known & ~ANSWER_PLACE_ENDED)) return false;
    c->known = 0;
    if (x->reply.events < x->given->known.events) x->reply.events = x->given->known.events;
    return true;
}

// The client has the text up to `known` from another machine, and at most its end is new: the answer pauses there
// (exchange_keep_pace).
static bool stream_known(struct exchange *x, struct answer_choice *c, struct reply_delta *delta)
{
    const struct dialect *d = x->reply.dialect;
    const struct output_text nothing = {0};
    const enum question_end end = delta->end;
    const size_t size = x->out.size;
    const bool ended = c->known & ANSWER_PLACE_ENDED;
    if (!ended) delta->end = QUESTION_GOES_ON;
    if (!d->write_delta(&x->reply, delta, &x->out)) return false;
    x->out.size = size;
    if (!end_known(x, c)) return true;
    delta->end = end;
    delta->output = &nothing;
    return ended || !end || d->write_delta(&x->reply, delta, &x->out);
}

static bool stream(struct exchange *x, struct answer_choice *c)
{
    const struct dialect *d = x->reply.dialect;
    const struct write_news *t = &c->told;
    if (t->place && !t->end)
        return !d->write_queue_place || c->said.index || d->write_queue_place(&x->reply, t->place, &x->out);
    if (!t->written.size && !t->written.count && !t->end) {
        if (c->known) end_known(x, c);  // the last token may have no text, such as a part of a character
        return true;
    }
    struct reply_delta delta = news_of(x, c, &t->written);
    x->reply.usage = exchange_usage(x);
    if (!c->known) return d->write_delta(&x->reply, &delta, &x->out);
    return stream_known(x, c, &delta);
}

static void take_choice(struct exchange *x, struct answer_choice *c)
{
    if (c->told.end || !write_take(x->model->runner, c->asked, &c->told)) return;
    if (c->told.tokens && !x->first_us) x->first_us = node_clock_us();
    bool good;
    if (c->told.end == QUESTION_FAILED)
        good = failed(x, c->told.err);
    else
        good = x->request.stream ? stream(x, c) : !output_text_move(&c->written, &c->told.written);
    if (!good) exchange_no_memory(x);
    x->over = !good || c->told.end == QUESTION_FAILED;
    x->ended += c->told.end != QUESTION_GOES_ON;
}

static bool put_whole(struct exchange *x)
{
    struct reply_delta all[REQUEST_CHOICES_MAX];
    for (uint32_t i = 0; i < x->count; i++) all[i] = news_of(x, &x->choices[i], &x->choices[i].written);
    return x->reply.dialect->write_response(&x->reply, all, x->count, &x->out);
}

static bool put_end(struct exchange *x)
{
    x->reply.usage = exchange_usage(x);
    if (!x->request.stream) return put_whole(x);
    return !x->reply.dialect->end || x->reply.dialect->end(&x->reply, &x->out);
}

// ---- receipts ----

// The tokens of all answers, one after the other, separated by a value that isn't a token.
static uint32_t *tokens_of_all(const struct exchange *x, uint32_t *count)
{
    *count = exchange_usage(x).output + x->count - 1;
    uint32_t *all = malloc((*count + 1) * sizeof *all), at = 0;
    for (uint32_t i = 0; all && i < x->count && x->asked; i++) {
        const struct question *q = &x->choices[i].asked->question;
        if (i) all[at++] = UINT32_MAX;
        memcpy(all + at, q->tokens + q->prompt, (q->count - q->prompt) * sizeof *all);
        at += q->count - q->prompt;
    }
    return all;
}

// Would peers that only know version 1 of receipts write more?
static bool ended_early(const struct exchange *x)
{
    for (uint32_t i = 0; i < x->count; i++) {
        const struct question *q = &x->choices[i].asked->question;
        if (q->end == QUESTION_REPEATS && q->count < q->prompt + q->max_tokens) return true;
    }
    return false;
}

// Version of the receipt (receipt.h).
static uint32_t version_of(const struct exchange *x)
{
    if (x->passages.receipt) return 5;
    if (x->request.newer_form && x->request.grammar) return 4;
    return x->request.version == 2 || x->newer_sampling || ended_early(x) || !x->request.dialect->first ? 2 : 1;
}

// The answer is complete: signs a receipt, or compares the answer with the given one.
static void sign(struct exchange *x)
{
    const struct slice text = {(const uint8_t *)x->passages.answer, x->handed_out ? strlen(x->passages.answer) : 0};
    struct pipeline_part parts[PIPELINE_PARTS_MAX];
    uint32_t count, *tokens = tokens_of_all(x, &count);
    const struct receipt_facts facts = {
        .version = version_of(x),
        .id = x->reply.id,
        .kind = x->request.dialect->name,
        .model = x->request.model,
        .peer = x->model->peer,
        .object = x->model->root,
        .adapter = x->adapter.hash,
        .request = x->request.hash,
        .documents = x->passages.receipt,
        .text = text,
        .tokens = tokens,
        .count = count,
        .written = exchange_usage(x).output,
        .prompt = x->prompt,
        .layers = x->model->runner->model.config.layers,
        .parts = parts,
        .part_count = x->adapter.params || x->handed_out ? 0 : write_parts(x->model->runner, parts, PIPELINE_PARTS_MAX),
        .seed = x->request.sampling.seed,
        .created_s = x->reply.created,
        .sampling_used = x->sampling_used,
        .cache = hip_kept_name(x->model->runner->kept),
    };
    if (tokens && x->receipt)
        x->same = text.size ? receipt_has_text(x->receipt, text) : receipt_has(x->receipt, tokens, count);
    const json_int_t version = json_integer_value(json_object_get(x->receipt, "receipt"));
    if (x->receipt && !x->same && facts.version == 4 && version < 4)
        request_refuse(&x->why, 400, "receipt", NULL,
                       "mycel 0.3 wrote the answer and supported less of the schema; only that version can check it");
    if (tokens && !x->receipt) receipts_add(&x->api->receipts, x->reply.id, receipt_make(&facts, &x->api->key));
    free(tokens);
}

// The same for an embedding request, with the bits of the resulting numbers.
static void sign_vectors(struct exchange *x, const struct read_result *told)
{
    uint32_t *bits = malloc((told->count + 1) * sizeof *bits);
    const struct receipt_facts facts = {
        .version = 2,
        .id = x->reply.id,
        .kind = x->reply.dialect->name,
        .model = x->model->name,
        .peer = x->model->peer,
        .object = x->model->root,
        .request = x->request.hash,
        .tokens = bits,
        .count = told->count,
        .prompt = (uint32_t)told->tokens,
        .layers = x->model->runner->model.config.layers,
        .created_s = x->reply.created,
        .profile = "repro-fp32",
    };
    if (bits) memcpy(bits, told->numbers, told->count * sizeof *bits);
    if (bits && x->receipt) x->same = receipt_has(x->receipt, bits, told->count);
    if (bits && !x->receipt) receipts_add(&x->api->receipts, x->reply.id, receipt_make(&facts, &x->api->key));
    free(bits);
}

static void take_vectors(struct exchange *x)
{
    struct read_result told;
    if (!read_take(x->model->encoder, x->vectors, &told)) return;
    x->vectors = NULL;
    x->over = true;
    x->why = told.why;
    x->prompt = (uint32_t)told.tokens;
    free(x->out.data);
    x->out = told.reply;
    if (!told.why.status && x->reply.id[0]) sign_vectors(x, &told);
    free(told.numbers);
}

void exchange_remember(struct exchange *x)
{
    const struct slice text = {(const uint8_t *)x->reply.stored_state.data, x->reply.stored_state.size};
    const uint64_t now_ms = node_clock_ms();
    response_history_forget(&x->api->history, now_ms);
    if (!x->receipt) response_history_add(&x->api->history, x->reply.id, &x->asker, now_ms, text);
}

// ---- progress of an answer ----

// Sends a sign of life while the prompt is still being read.
static void break_silence(struct exchange *x)
{
    const struct dialect *d = x->reply.dialect;
    if (!x->begun || !x->asked || x->first_us || x->sent < x->out.size || !d->write_queue_place) return;
    if (!stream_pace_silence(&x->pace, node_clock_ms()) && !d->write_queue_place(&x->reply, 0, &x->out))
        exchange_no_memory(x);
}

bool exchange_take(struct exchange *x)
{
    if (x->pull) exchange_take_pull(x);
    if (x->vectors) take_vectors(x);
    if (x->away) x->model->answerer->take(x);
    for (uint32_t i = 0; i < x->count && x->asked && !x->over; i++) take_choice(x, &x->choices[i]);
    if ((x->asked || x->handed_out) && !x->over && x->ended == x->count) {
        if (!put_end(x)) exchange_no_memory(x);
        exchange_remember(x);
        sign(x);
        x->over = true;
    }
    if (!x->over) break_silence(x);
    if (x->over) exchange_drop(x);
    return x->over || (x->request.stream && x->sent < x->out.size);
}

void exchange_keep_pace(struct exchange *x)
{
    const uint64_t now_ms = node_clock_ms(), waiting = x->out.size - x->sent;
    if (x->away && x->begun && x->model->answerer->keep_pace) x->model->answerer->keep_pace(x);
    uint32_t least = UINT32_MAX;  // fewest tokens that an answer may still write
    for (uint32_t i = 0; i < x->count; i++) {
        const struct answer_choice *c = &x->choices[i];
        const uint32_t left = c->allowed > c->told.tokens ? c->allowed - c->told.tokens : 0;
        if (!c->told.end && left < least) least = left;
    }
    if (!x->begun || !x->asked || !stream_pace_due(&x->pace, least, now_ms)) return;
    const uint64_t unread = waiting + x->from->unread(x);
    if (!stream_pace_look(&x->pace, x->passed + waiting, unread, now_ms)) {
        x->gone = stream_pace_gone(&x->pace, now_ms);
        if (x->gone) exchange_drop(x);
        return;
    }
    for (uint32_t i = 0; i < x->count; i++) {
        struct answer_choice *c = &x->choices[i];
        if (c->told.end) continue;
        const uint32_t known = c->known & ~ANSWER_PLACE_ENDED;
        c->allowed = c->told.tokens < known ? known : c->told.tokens + x->pace.ahead;
        write_allow(x->model->runner, c->asked, c->allowed);
    }
}
