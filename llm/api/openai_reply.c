// Responses and errors in OpenAI's format, complete or streamed, with the extensions of vLLM and llama.cpp.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/openai.h"
#include "llm/model/text/tokenizer.h"
#include "core/utf8.h"

enum { TOKEN_BYTES = 1024 };

// ---- likelihoods ----

// The letter of the text that the token begins in: several may write one.
static size_t offset_of(const struct reply *r, struct reply_choice *s, uint32_t token)
{
    uint8_t all[sizeof s->offset.held + TOKEN_BYTES];
    const size_t held = s->offset.held_size;
    size_t offset = s->offset.letters, size = 0;
    if (!tokenizer_is_control(r->tokenizer, token))
        size = tokenizer_piece(r->tokenizer, token, all + held, TOKEN_BYTES);
    size = held + (size < TOKEN_BYTES ? size : TOKEN_BYTES);
    memcpy(all, s->offset.held, held);
    const size_t whole = size ? utf8_whole((struct slice){all, size}) : 0;
    bool good;
    for (size_t at = 0; at < whole; s->offset.letters++) {
        at += utf8_step((struct slice){all + at, whole - at}, &good);
        offset += at <= held;
    }
    s->offset.held_size = size - whole;
    memcpy(s->offset.held, all + whole, size - whole);
    return offset;
}

static json_t *text_likelihoods(const struct reply *r, struct reply_choice *s, const struct output_text *w)
{
    json_t *tokens = json_array(), *logarithms = json_array(), *tops = json_array(), *offsets = json_array();
    for (size_t i = 0; i < w->count; i++) {
        const struct output_text_token *t = &w->tokens[i];
        json_t *text = reply_token(r, t->token, NULL), *top = json_object();
        for (uint32_t k = 0; k < t->count; k++) {
            json_t *other = reply_token(r, t->alternatives[k].token, NULL);
            json_object_set_new_nocheck(top, json_string_value(other), json_real(t->alternatives[k].logprob));
            json_decref(other);
        }
        json_array_append_new(offsets, json_integer((json_int_t)offset_of(r, s, t->token)));
        json_array_append_new(tokens, text);
        json_array_append_new(logarithms, json_real(t->logprob));
        json_array_append_new(tops, top);
    }
    return json_pack("{s:o, s:o, s:o, s:o}", "tokens", tokens, "token_logprobs", logarithms, "top_logprobs", tops,
                     "text_offset", offsets);
}

static json_t *logprobs_json(const struct reply *r, const struct reply_delta *delta)
{
    if (!r->request->logprobs) return json_null();
    return r->kind == REQUEST_CHAT ? json_pack("{s:o, s:n}", "content", reply_likelihoods(r, delta->output), "refusal")
                                   : text_likelihoods(r, delta->choice, delta->output);
}

// ---- replies ----

static json_t *finish_reason(const struct reply_delta *delta)
{
    const enum question_end end = delta->end;
    if (end == QUESTION_STOPPED && delta->choice->parser.count) return json_string("tool_calls");
    if (end == QUESTION_CUT || end == QUESTION_REPEATS) return json_string("length");
    return end == QUESTION_STOPPED ? json_string("stop") : json_null();
}

static json_t *usage_json(const struct usage *u)
{
    return json_pack("{s:I, s:I, s:I, s:{s:I}}", "prompt_tokens", (json_int_t)u->prompt, "completion_tokens",
                     (json_int_t)u->output, "total_tokens", (json_int_t)u->prompt + u->output, "prompt_tokens_details",
                     "cached_tokens", (json_int_t)u->cached);
}

static json_t *frame(const struct reply *r, const char *object, json_t *choices)
{
    return json_pack("{s:s, s:s, s:I, s:s, s:s, s:o}", "id", r->id, "object", object, "created", (json_int_t)r->created,
                     "model", r->model, "system_fingerprint", r->fingerprint, "choices", choices);
}

// `value` is what was written, before the reason is known.
static json_t *choice_json(const struct reply *r, const struct reply_delta *delta, const char *key, json_t *value)
{
    json_t *choice = json_pack("{s:i, s:o, s:o, s:o}", "index", (int)delta->choice->index, "logprobs",
                               logprobs_json(r, delta), "finish_reason", finish_reason(delta), key, value);
    // Clients know no reason of this name, and some fail at one that they don't know; vLLM's field says more.
    if (delta->end == QUESTION_REPEATS) json_object_set_new(choice, "stop_reason", json_string("repetition"));
    return choice;
}

static json_t *text_choice(const struct reply *r, const struct reply_delta *delta)
{
    const struct output_text *w = delta->output;
    json_t *parsed = json_object_get(delta->parsed, "content");
    if (delta->parsed) return choice_json(r, delta, "text", parsed ? json_incref(parsed) : json_string(""));
    return choice_json(r, delta, "text", json_stringn_nocheck(w->size ? (const char *)w->text : "", w->size));
}

static json_t *chat_choice(const struct reply *r, const struct reply_delta *delta)
{
    json_t *m = json_pack("{s:s, s:n, s:n}", "role", "assistant", "content", "refusal"), *call;
    size_t i;
    if (!reply_hear(r, delta, m)) json_object_clear(m);
    json_array_foreach(json_object_get(m, "tool_calls"), i, call) json_object_del(call, "index");
    if (r->citations) json_object_set(m, "annotations", r->citations);
    return choice_json(r, delta, "message", m);
}

static bool write_response(struct reply *r, const struct reply_delta *all, uint32_t count, struct text *out)
{
    const bool chat = r->kind == REQUEST_CHAT;
    json_t *choices = json_array();
    for (uint32_t i = 0; i < count; i++) json_array_append_new(choices, (chat ? chat_choice : text_choice)(r, &all[i]));
    json_t *reply = frame(r, chat ? "chat.completion" : "text_completion", choices);
    json_object_set_new(reply, "usage", usage_json(&r->usage));
    return text_add_json(out, "", reply, "\n");
}

static json_t *chat_piece(const struct reply *r, const struct reply_delta *delta)
{
    struct reply_choice *s = delta->choice;
    json_t *json = json_object();
    if (!s->begun) json_object_set_new(json, "role", json_string("assistant"));
    const bool held = output_parser_needed(&r->request->output_form) && delta->end;
    if ((!s->begun || delta->parsed || delta->output->size || held) && !reply_hear(r, delta, json))
        json_object_clear(json);
    s->begun = true;
    if (r->citations && delta->end) json_object_set(json, "annotations", r->citations);
    return choice_json(r, delta, "delta", json);
}

static bool write_delta(struct reply *r, const struct reply_delta *delta, struct text *out)
{
    const bool chat = r->kind == REQUEST_CHAT;
    json_t *choice = chat ? chat_piece(r, delta) : text_choice(r, delta);
    json_t *event = frame(r, chat ? "chat.completion.chunk" : "text_completion", json_pack("[o]", choice));
    if (r->request->usage_each) json_object_set_new(event, "usage", usage_json(&r->usage));
    return text_add_event(out, NULL, event);
}

// A comment, which clients pass over.
bool openai_wait(struct reply *r, uint32_t place, struct text *out)
{
    char waits[64];
    (void)r;
    snprintf(waits, sizeof waits, place ? ": place %u in the queue\n\n" : ": being read\n\n", place);
    return text_add(out, waits, strlen(waits));
}

static bool end(struct reply *r, struct text *out)
{
    if (r->request->usage) {
        json_t *last = frame(r, r->kind == REQUEST_CHAT ? "chat.completion.chunk" : "text_completion", json_array());
        json_object_set_new(last, "usage", usage_json(&r->usage));
        if (!text_add_event(out, NULL, last)) return false;
    }
    return text_add(out, "data: [DONE]\n\n", 14);
}

json_t *openai_error(const struct request_error *why)
{
    const char *type = why->status == 401   ? "authentication_error"
                       : why->status == 429 ? "rate_limit_error"
                       : why->status >= 500 ? "server_error"
                                            : "invalid_request_error";
    return json_pack("{s:{s:s, s:s, s:o, s:o}}", "error", "message", why->message, "type", type, "param",
                     why->field[0] ? json_string(why->field) : json_null(), "code",
                     why->code ? json_string(why->code) : json_null());
}

static bool write_failure(struct reply *r, const struct request_error *why, struct text *out)
{
    (void)r;
    return text_add_event(out, NULL, openai_error(why));
}

const struct dialect openai_chat = {.name = "chat",
                                    .paths = {"/v1/chat/completions", "/chat/completions"},
                                    .kind = REQUEST_CHAT,
                                    .prefix = "chatcmpl-",
                                    .stream = "text/event-stream",
                                    .first = true,
                                    .read = openai_read,
                                    .error = openai_error,
                                    .write_response = write_response,
                                    .write_queue_place = openai_wait,
                                    .write_delta = write_delta,
                                    .end = end,
                                    .write_failure = write_failure};

const struct dialect openai_completion = {.name = "completion",
                                          .paths = {"/v1/completions", "/completions"},
                                          .kind = REQUEST_COMPLETION,
                                          .prefix = "cmpl-",
                                          .stream = "text/event-stream",
                                          .first = true,
                                          .read = openai_read,
                                          .error = openai_error,
                                          .write_response = write_response,
                                          .write_queue_place = openai_wait,
                                          .write_delta = write_delta,
                                          .end = end,
                                          .write_failure = write_failure};

// ---- texts and tokens ----

const struct dialect openai_tokenize = {.kind = REQUEST_TOKENIZE, .read = openai_read, .error = openai_error},
                     openai_detokenize = {.kind = REQUEST_DETOKENIZE, .read = openai_read, .error = openai_error};

json_t *openai_tokens(const struct tokenizer *t, struct slice text, bool specials, uint32_t context)
{
    uint32_t *tokens;
    size_t count;
    if (tokenizer_encode(t, text, specials, &tokens, &count)) return NULL;
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++) json_array_append_new(list, json_integer(tokens[i]));
    free(tokens);
    return json_pack("{s:o, s:I, s:i}", "tokens", list, "count", (json_int_t)count, "max_model_len", (int)context);
}

json_t *openai_text(const struct tokenizer *t, const uint32_t *tokens, size_t count)
{
    size_t size = 0, at = 0;
    for (size_t i = 0; i < count; i++)
        if (tokens[i] < tokenizer_count(t)) size += tokenizer_piece(t, tokens[i], NULL, 0);
    uint8_t *raw = malloc(size + 1), *mended = malloc(UTF8_GROWTH * size + 1);
    for (size_t i = 0; i < count && raw; i++)
        if (tokens[i] < tokenizer_count(t)) at += tokenizer_piece(t, tokens[i], raw + at, size - at);
    const size_t good = raw && mended ? utf8_repair((struct slice){raw, size}, mended) : 0;
    json_t *text = raw && mended ? json_stringn_nocheck((char *)mended, good) : NULL;
    free(raw);
    free(mended);
    return text ? json_pack("{s:O, s:o}", "content", text, "prompt", text) : NULL;
}
