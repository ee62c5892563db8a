// Converts a request into questions for the model.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/passages.h"
#include "llm/api/prompt.h"
#include "llm/api/read.h"
#include "core/check.h"
#include "core/sign.h"
#include "llm/model/files/sentence_transformers.h"
#include "llm/model/text/chat_v1.h"
#include "node/clock.h"
#include "llm/node/serve/remote/remote_api.h"

// ---- sending the request ----

bool exchange_no_memory(struct exchange *x)
{
    return request_refuse(&x->why, 503, NULL, NULL, "out of memory for the request");
}

bool exchange_is_ready(struct exchange *x)
{
    char why[CONFIG_WHY_SIZE];
    if (x->model->answerer)
        return request_refuse(&x->why, 400, "model", "unsupported_parameter",
                              "'%.64s' runs on an upstream server, which doesn't support this request", x->model->name);
    switch (runner_state(x->model->runner, why)) {
    case RUNNER_READY: return true;
    case RUNNER_LOADING:
        return request_refuse(&x->why, 503, NULL, "model_loading", "'%s' is being loaded; try again in a moment",
                              x->model->name);
    case RUNNER_FAILED: break;
    }
    return request_refuse(&x->why, 500, "model", "model_failed", "'%s' can't be loaded: %s", x->model->name, why);
}

// A repeated answer was requested by another client originally.
static json_t *find_past(void *context, const char *id)
{
    const struct exchange *x = context;
    return response_history_find(&x->api->history, id, x->receipt ? NULL : &x->asker, node_clock_ms());
}

// Other programs' servers get pictures: those that can't see them say so.
static bool sees(void *context, const char *model)
{
    struct exchange *x = context;
    char run[API_RUN_SIZE];
    const struct api_model *m = exchange_model(x, model, run);
    x->why = (struct request_error){0};
    return m && m->answerer && !m->answerer->forwards;
}

struct request_history exchange_past(struct exchange *x)
{
    return (struct request_history){.find = find_past, .sees = sees, .context = x};
}

// ---- the model's questions ----

// Persons' keys and members are units of fair shares. A key of --api-key-file may serve a house full of people.
static uint64_t asker_number(const struct exchange *x)
{
    uint64_t number;
    if (!x->guest || (!x->person && !x->member)) return 0;
    memcpy(&number, x->asker.bytes, sizeof number);
    return number;
}

// Creates question `i`, with its own copy of all data; NULL: no memory.
static struct write_request *new_inquiry(const struct exchange *x, uint32_t i, const struct prompt *p)
{
    const struct request *r = &x->request;
    struct write_request *a = calloc(1, sizeof *a);
    uint32_t *room = a ? malloc((p->count + p->max_tokens) * sizeof *room) : NULL;
    if (!room) {
        free(a);
        return NULL;
    }
    memcpy(room, p->tokens, p->count * sizeof *room);
    a->question = (struct question){.tokens = room,
                                    .prompt = (uint32_t)p->count,
                                    .max_tokens = p->max_tokens,
                                    .allowance = r->stream ? 0 : p->max_tokens,
                                    .guest = x->guest,
                                    .asker = asker_number(x),
                                    .sampling = r->sampling,
                                    .bias = r->bias,
                                    .stops = r->stops,
                                    .ends = p->ends,
                                    .allow_repetition = (x->receipt && r->version == 1) || r->ignore_end,
                                    .ignore_end = r->ignore_end,
                                    .grammar = r->grammar ? grammar_hold(r->grammar) : NULL,
                                    .logprobs = r->logprobs,
                                    .top_logprobs = r->top_logprobs,
                                    .adapter = adapter_hold(&x->adapter),
                                    .marks = request_is_chat(r->kind) && output_parser_needed(&r->output_form),
                                    .chat = request_is_chat(r->kind) ? loaded_chat(&x->model->runner->model) : NULL};
    a->question.sampling.seed += i % r->n;
    return a;
}

static struct prompt_model model_of(const struct exchange *x)
{
    const struct runner *e = x->model->runner;
    return (struct prompt_model){.name = x->model->name,
                                 .tokenizer = e->model.tokenizer,
                                 .vocab = e->model.config.vocab,
                                 .context = e->context,
                                 .chat = loaded_chat(&e->model),
                                 .no_chat = e->model.no_chat};
}

json_t *exchange_template(struct exchange *x)
{
    struct jinja_text text;
    if (!exchange_is_ready(x)) return NULL;
    const struct prompt_model m = model_of(x);
    x->request.now_s = node_wall_s();
    if (!prompt_write(&x->request, &m, &text, &x->why)) return NULL;
    json_t *prompt = json_pack("{s:o}", "prompt", json_stringn_nocheck((char *)text.text, text.size));
    jinja_text_free(&text);
    return prompt;
}

json_t *exchange_count(struct exchange *x)
{
    struct prompt p;
    if (!exchange_is_ready(x)) return NULL;
    struct prompt_model m = model_of(x);
    m.context = UINT32_MAX;
    x->request.now_s = node_wall_s();
    const bool good = prompt_read(&x->request, &m, &p, &x->why);
    free(p.tokens);
    return good ? json_pack("{s:I}", "input_tokens", (json_int_t)p.count) : NULL;
}

// Prepares the `n` answers to one prompt, after those of earlier prompts.
static bool prepare(struct exchange *x)
{
    const struct prompt_model m = model_of(x);
    struct prompt p;
    bool good = prompt_read(&x->request, &m, &p, &x->why);
    for (uint32_t k = 0; good && k < x->request.n; k++) {
        struct answer_choice *c = &x->choices[x->count];
        c->asked = new_inquiry(x, x->count, &p);
        c->said.index = x->count;
        good = c->asked || exchange_no_memory(x);
        x->count += good;
    }
    x->prompt += (uint32_t)p.count;
    free(p.tokens);
    return good;
}

static bool prepare_all(struct exchange *x)
{
    struct request *r = &x->request;
    const size_t prompts = r->prompts ? json_array_size(r->prompts) : 1;
    x->choices = calloc(prompts * r->n, sizeof *x->choices);
    if (!x->choices) return exchange_no_memory(x);
    if (!r->seeded && x->given)
        r->sampling.seed = x->given->seed;
    else if (!r->seeded)
        random_bytes(&r->sampling.seed, sizeof r->sampling.seed);
    for (size_t i = 0; i < prompts; i++)
        if ((r->prompts && !request_prompt(r, i, &x->why)) || !prepare(x)) return false;
    return true;
}

static struct sampling_defaults draw_by(const struct sampling_defaults *usual, struct sampling *s,
                                        struct logit_bias *bias)
{
    sampling_defaults_fill(usual, s, bias);
    return (struct sampling_defaults){.temperature = s->temperature,
                                      .top_p = s->top_p,
                                      .min_p = s->min_p,
                                      .repeat = bias->repeat,
                                      .top_k = s->top_k,
                                      .repeat_last = bias->repeat_last};
}

// Do both parameter sets give the same tokens?
static bool draw_alike(const struct sampling_defaults *a, const struct sampling_defaults *b)
{
    const bool repeat = a->repeat == b->repeat && (a->repeat == 1 || a->repeat_last == b->repeat_last);
    if (a->temperature < SAMPLING_COLDEST && b->temperature < SAMPLING_COLDEST) return repeat;
    return repeat && a->temperature == b->temperature && a->top_p == b->top_p && a->min_p == b->min_p &&
           a->top_k == b->top_k;
}

// Chooses the sampling parameters missing in the request: the defaults of the model's makers, or those in the receipt
// being checked. If version 1 of receipts gives the same tokens, it is used, since more peers can check it.
static bool choose_drawing(struct exchange *x)
{
    struct request *r = &x->request;
    struct sampling sampling = r->sampling;
    struct logit_bias bias = r->bias;
    const struct sampling_defaults v1 = draw_by(&chat_v1_usual, &sampling, &bias);
    struct sampling_defaults usual = x->model->runner->model.sampling;
    if (x->labels && isnan(r->sampling.temperature)) usual.temperature = 0, usual.repeat = 1;
    if (x->receipt && !receipt_drawn(x->receipt, &usual))
        return request_refuse(&x->why, 400, "drawn", NULL, "the receipt lacks the sampling settings");
    x->sampling_used = draw_by(&usual, &r->sampling, &r->bias);
    x->newer_sampling = !draw_alike(&x->sampling_used, &v1);
    return true;
}

static bool knows_biases(struct exchange *x)
{
    const struct logit_bias *l = &x->request.bias;
    for (uint32_t i = 0; i < l->bias_count; i++)
        if (l->biases[i].token >= x->model->runner->model.config.vocab)
            return request_refuse(&x->why, 400, "logit_bias", NULL,
                                  "invalid token id %u: it isn't in the model's vocabulary", l->biases[i].token);
    return true;
}

// Is the model made for this request: writing, vectors or ranks?
static bool suits(const struct exchange *x, const struct api_model *m)
{
    const struct model_facts f = api_model_facts(m);
    if (x->request.kind == REQUEST_EMBEDDINGS) return f.embeds;
    return x->request.kind == REQUEST_RERANK ? f.ranks : !f.embeds && !f.ranks;
}

// The model for a request without a name, of this peer or of the owner's other machines; NULL: there are several.
static struct api_model *only_model(const struct exchange *x, bool elsewhere)
{
    struct api_model *only = NULL, *suited = NULL;
    uint32_t count = 0, suit = 0;
    for (struct api_model *m = x->api->models; m < x->api->models + API_LISTED_MAX; m++) {
        const bool forwarded = m->answerer && m->answerer->forwards;
        if (!m->name[0] || forwarded != elsewhere || (forwarded && strchr(m->name, '/'))) continue;
        only = m;
        count++;
        if (!suits(x, m)) continue;
        suited = m;
        suit++;
    }
    if (!count && !elsewhere && x->from && x->from->forwards) return only_model(x, true);
    return count == 1 ? only : suit == 1 ? suited : NULL;
}

// Programs made for a service ask for that service's models unless they are configured otherwise.
static bool is_a_services(const char *name)
{
    return strncmp(name, "gpt-", 4) == 0 || strncmp(name, "claude-", 7) == 0;
}

// Ollama's clients write NAME:latest for NAME; a run of that name has priority.
static const char *without_tag(const struct exchange *x, const char *name, char room[CONFIG_NAME_SIZE + 64])
{
    static const char tag[] = ":latest";
    const size_t size = name ? strlen(name) : 0, end = sizeof tag - 1;
    if (size <= end || size - end >= CONFIG_NAME_SIZE + 64 || strcmp(name + size - end, tag) != 0) return name;
    if (api_alias_find(x->api, tag + 1)) return name;
    snprintf(room, CONFIG_NAME_SIZE + 64, "%.*s", (int)(size - end), name);
    return room;
}

// A member's question never goes on to a third one.
static struct api_model *model_for(const struct exchange *x, const char *name)
{
    struct api_model *m = api_model_find(x->api, name);
    const bool away = m && m->answerer && m->answerer->forwards;
    return away && !(x->from && x->from->forwards) ? NULL : m;
}

static struct api_model *find_model(struct exchange *x, const char *name, char run[API_RUN_SIZE])
{
    char room[CONFIG_NAME_SIZE + 64], model[API_NAME_SIZE];
    run[0] = 0;
    if (x->member) name = member_question_model(x->member);
    name = without_tag(x, exchange_pulled(x->api, name), room);
    struct api_model *found = name ? model_for(x, name) : NULL;
    const struct run_alias *taught = name && !found ? api_alias_find(x->api, name) : NULL;
    if (!name || (!found && !taught && is_a_services(name))) found = only_model(x, false);
    if (found) return found;
    if (!name) {
        request_refuse(&x->why, 400, "model", "missing_required_parameter",
                       "'model' is missing, and there are several; /v1/models lists them");
        return NULL;
    }
    const char *colon = strchr(name, ':');
    snprintf(model, sizeof model, "%.*s", colon ? (int)(colon - name) : (int)sizeof model, name);
    if (taught) snprintf(model, sizeof model, "%s", taught->model);
    if (taught || colon) snprintf(run, API_RUN_SIZE, "%s", taught ? taught->run : colon + 1);
    found = model_for(x, model);
    if (!found)
        request_refuse(&x->why, 404, "model", "model_not_found",
                       is_a_services(name)
                           ? "'%.64s' is ambiguous: several models match; /v1/models lists them"
                           : "model '%.64s' not found: it isn't served here; /v1/models lists those that are",
                       name);
    return found;
}

bool exchange_allows(const struct exchange *x, const char *model, const char *name)
{
    struct person_keys *persons = x->api->access.persons;
    return !x->person || person_keys_allow(persons, &x->asker, model) ||
           (name && person_keys_allow(persons, &x->asker, name));
}

struct api_model *exchange_model(struct exchange *x, const char *name, char run[API_RUN_SIZE])
{
    struct api_model *m = find_model(x, name, run);
    if (!m || exchange_allows(x, m->name, name)) return m;
    request_refuse(&x->why, 403, "model", "model_not_allowed", "permission denied: this key isn't for '%.64s'",
                   m->name);
    return NULL;
}

bool exchange_find(struct exchange *x, const char *name)
{
    char run[API_RUN_SIZE];
    x->model = exchange_model(x, name, run);
    if (!x->model || !run[0]) return x->model;
    if (x->model->answerer)
        return request_refuse(&x->why, 404, "model", "model_not_found", "'%.64s' has no runs: ask for '%.64s'",
                              x->model->name, x->model->name);
    if (!exchange_is_ready(x)) return false;
    x->adapting = ADAPTER_WANTED;
    x->api->adapters.find(x->api->adapters.context, x->serial, x->model->name, run, NULL);
    return true;
}

bool exchange_find_adapter(struct exchange *x, struct api_model *model, const struct core_hash *params)
{
    x->model = model;
    if (!exchange_is_ready(x)) return false;
    x->adapting = ADAPTER_WANTED;
    x->api->adapters.find(x->api->adapters.context, x->serial, model->name, NULL, params);
    return true;
}

static uint64_t now_s(const struct exchange *x)
{
    return x->given ? x->given->now_s : node_wall_s();
}

void exchange_begin_reply(struct exchange *x)
{
    struct request *r = &x->request;
    uint8_t serial[REPLY_SERIAL_SIZE];
    if (!r->model) r->model = x->model->name;
    if (!r->now_s) r->now_s = now_s(x);
    if (x->given)
        memcpy(serial, x->given->serial, sizeof serial);
    else
        random_bytes(serial, sizeof serial);
    reply_begin(&x->reply, r, &x->model->root, serial);
    x->reply.tokenizer = x->model->runner ? x->model->runner->model.tokenizer : NULL;
    x->reply.citations = json_incref(x->passages.citations);
}

bool exchange_tell_idle(struct exchange *x)
{
    if (!(x->model->answerer && x->model->told.ready) && !exchange_is_ready(x)) return false;
    exchange_begin_reply(x);
    return x->reply.dialect->write_response(&x->reply, NULL, 0, &x->out) || exchange_no_memory(x);
}

// Opens an encoder beside the thread that writes texts.
static bool open_encoder(struct api_model *m)
{
    struct runner_options o = m->runner->options;
    if (loaded_encodes(&m->runner->model)) m->encoder = m->runner;
    if (m->encoder) return true;
    o.own = &(struct read_options){.counts = m->runner};
    return runner_open(&m->encoder, &read_requests, &o) == CORE_ERR_OK;
}

// Submits an embedding or reranking request.
static bool ask_vectors(struct exchange *x)
{
    struct request *r = &x->request;
    struct api_model *m = x->model;
    if (x->adapting == ADAPTER_WANTED)
        return request_refuse(&x->why, 400, "model", "unsupported_parameter",
                              "a run's model has no embeddings here; use 'mycel embed' in a task");
    if (!exchange_is_ready(x)) return false;
    const struct sentence_transformers *reads = loaded_encodes(&m->runner->model);
    const bool judges = reads && reads->judges;
    if (judges != (r->kind == REQUEST_RERANK))
        return request_refuse(&x->why, 400, "model", "unsupported_parameter",
                              judges ? "'%s' is a reranking model and gives no embeddings: use /v1/rerank"
                                     : "'%s' isn't a reranking model",
                              m->name);
    if (r->dimensions > m->runner->model.config.width)
        return request_refuse(&x->why, 400, "dimensions", NULL, "'dimensions' exceeds the model's embedding size: %u",
                              m->runner->model.config.width);
    if (!r->model) r->model = json_string_value(request_keep(r, json_string(m->name)));
    if (!r->model || !open_encoder(m)) return exchange_no_memory(x);
    const struct core_hash hash = r->hash;
    if (r->dialect->prefix) exchange_begin_reply(x);
    x->vectors = read_ask(m->encoder, r, x->reply.id, exchange_is_guest(x));
    r->hash = hash;
    return x->vectors || exchange_no_memory(x);
}

// Does the model write texts?
static bool can_write(struct exchange *x)
{
    const struct sentence_transformers *reads = loaded_encodes(&x->model->runner->model);
    return !reads || request_refuse(&x->why, 400, "model", "model_only_reads",
                                    "'%s' is an embedding or reranking model and can't generate text: use %s",
                                    x->model->name, reads->judges ? "/v1/rerank" : "/v1/embeddings");
}

// What decides on the text: the model's file, its types of keys and values, the adapter, and the prompts with what
// documents added.
static struct core_hash hash_inquiry(const struct exchange *x)
{
    const char *cache = hip_kept_name(x->model->runner->kept);
    struct hash_state s;
    hash_begin(&s);
    hash_add(&s, x->model->root.bytes, CORE_HASH_SIZE);
    hash_add(&s, x->adapter.hash.bytes, CORE_HASH_SIZE);
    hash_add(&s, cache, strlen(cache));
    for (uint32_t i = 0; i < x->count; i++) {
        const struct question *q = &x->choices[i].asked->question;
        hash_add(&s, &q->prompt, sizeof q->prompt);
        hash_add(&s, q->tokens, q->prompt * sizeof *q->tokens);
    }
    return hash_end(&s);
}

// Would this machine write the text that another one began?
static bool can_go_on(struct exchange *x)
{
    const struct answer_place *place = x->given ? &x->given->known : NULL;
    if (!place || !place->count || !x->request.stream) return true;
    const bool same = hash_equal(&place->question, &x->inquiry) && !hash_is_zero(&x->inquiry);
    return same || request_refuse(&x->why, 409, "model", "other_text",
                                  "'%.64s' would generate a different text on this machine", x->model->name);
}

// The client has got a part of this answer from another machine.
static void go_on_from(struct exchange *x)
{
    const struct answer_place *place = x->given ? &x->given->known : NULL;
    if (!place || !place->count || !x->request.stream) return;
    x->out.size = 0;
    uint32_t known = 0;
    for (uint32_t i = 0; i < x->count && i < place->count; i++) known |= x->choices[i].known = place->tokens[i];
    if (!known && x->reply.events < place->events) x->reply.events = place->events;
}

bool exchange_ask(struct exchange *x)
{
    struct request *r = &x->request;
    check(!x->choices && !x->vectors);
    if (r->kind == REQUEST_EMBEDDINGS || r->kind == REQUEST_RERANK) return ask_vectors(x);
    if (!exchange_is_ready(x) || !can_write(x) || !knows_biases(x) || !choose_drawing(x)) return false;
    x->pace = stream_pace_new(node_clock_ms());
    x->guest = exchange_is_guest(x);
    if (!r->now_s) r->now_s = now_s(x);
    if (x->passages.answer) {
        if (!can_go_on(x)) return false;
        x->asked_us = node_clock_us();
        exchange_begin_reply(x);
        return exchange_hand_out(x);
    }
    bool good = prepare_all(x);
    if (good && x->given) x->inquiry = hash_inquiry(x);
    if (!good || !can_go_on(x)) {
        for (uint32_t i = 0; i < x->count; i++) {
            question_free(&x->choices[i].asked->question);
            free(x->choices[i].asked);
        }
        x->count = 0;
        return false;
    }
    x->asked_us = node_clock_us();
    exchange_begin_reply(x);
    x->reply.usage = exchange_usage(x);
    request_forget(r);
    for (uint32_t i = 0; i < x->count; i++) write_ask(x->model->runner, x->choices[i].asked);
    x->asked = true;
    if (r->stream && r->dialect->begin && !r->dialect->begin(&x->reply, &x->out)) return exchange_no_memory(x);
    go_on_from(x);
    return true;
}
