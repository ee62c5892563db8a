// One request to the API, from its route to the end of its answer. The API's thread.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/openai.h"
#include "llm/api/rerank.h"
#include "llm/api/read.h"
#include "core/check.h"
#include "core/json_values.h"
#include "node/clock.h"
#include "llm/node/serve/http/api_parts.h"
#include "llm/node/serve/counters.h"
#include "llm/node/serve/http/ollama_models.h"
#include "llm/node/inference/pipeline.h"

static const char type_json[] = "application/json", type_metrics[] = "text/plain; version=0.0.4; charset=utf-8";

// ---- answering ----

static bool respond_text(struct exchange *x, unsigned status, const char *type, const char *text, size_t size)
{
    return x->from->respond(x, status, type, (struct slice){(const uint8_t *)text, size});
}

static bool respond_json(struct exchange *x, unsigned status, json_t *json)
{
    x->out.size = 0;
    return text_add_json(&x->out, "", json, "\n") && respond_text(x, status, type_json, x->out.data, x->out.size);
}

bool exchange_refuse(struct exchange *x)
{
    return respond_json(x, x->why.status, (x->dialect ? x->dialect->error : openai_error)(&x->why));
}

// The whole answer, or why there is none.
static bool respond_result(struct exchange *x)
{
    if (x->why.status) return exchange_refuse(x);
    return respond_text(x, x->status ? x->status : 200, type_json, x->out.data, x->out.size);
}

static bool respond_stream(struct exchange *x)
{
    x->begun = true;
    return x->from->stream(x, x->dialect->stream);
}

// The answer isn't ready: its route is called again when it is.
static bool wait(struct exchange *x)
{
    x->suspended = true;
    x->from->suspend(x);
    return true;
}

ssize_t exchange_read(struct exchange *x, char *out, size_t max)
{
    if (x->gone) return EXCHANGE_FAILED;
    if (x->sent == x->out.size) x->sent = x->out.size = 0;
    if (x->sent == x->out.size && !x->over) exchange_take(x);
    const size_t left = x->out.size - x->sent, size = left < max ? left : max;
    if (size) memcpy(out, x->out.data + x->sent, size);
    x->sent += size;
    x->passed += size;
    if (size) return (ssize_t)size;
    if (x->over) return EXCHANGE_END;
    exchange_keep_pace(x);
    wait(x);
    return 0;
}

// ---- routes ----

// The model has an answerer, which gets the request and then gives the reply.
static bool answer_elsewhere(struct exchange *x);
static const struct api_route elsewhere = {"POST", NULL, NULL, answer_elsewhere};

static bool answer_elsewhere(struct exchange *x)
{
    if (x->route != &elsewhere) {
        x->away = x->model->answerer->ask(x);
        x->route = &elsewhere;
        return x->away ? wait(x) : exchange_refuse(x);
    }
    return x->request.stream && !x->why.status && !x->status ? respond_stream(x) : respond_result(x);
}

static struct slice body_of(const struct exchange *x)
{
    return (struct slice){(const uint8_t *)x->body.data, x->body.size};
}

static bool answer_question(struct exchange *x)
{
    if (x->over) return respond_result(x);
    if (x->adapting != ADAPTER_THERE && x->searching != SEARCH_DONE) {
        const struct request_history history = exchange_past(x);
        if (!request_read_on(&x->request, x->dialect, &history, body_of(x), &x->why)) return exchange_refuse(x);
        if (!exchange_find(x, x->request.model)) return exchange_refuse(x);
        if (x->request.load_only)
            return exchange_tell_idle(x) ? respond_text(x, 200, type_json, x->out.data, x->out.size)
                                         : exchange_refuse(x);
        exchange_search(x);
    }
    if (x->model->answerer) return answer_elsewhere(x);
    if (!exchange_waits(x) && !exchange_ask(x)) return exchange_refuse(x);
    if (!exchange_waits(x) && x->request.stream) return respond_stream(x);
    return x->over ? respond_result(x) : wait(x);
}

// Embedding and reranking.
static bool answer_vectors(struct exchange *x)
{
    if (x->over) return respond_result(x);
    if (!request_read(&x->request, x->dialect, body_of(x), &x->why) || !exchange_find(x, x->request.model))
        return exchange_refuse(x);
    if (x->model->answerer) return answer_elsewhere(x);
    if (!exchange_ask(x)) return exchange_refuse(x);
    return wait(x);
}

static json_t *listed_json(const struct api_model *m)
{
    struct pipeline_part parts[PIPELINE_PARTS_MAX];
    const uint32_t count = m->runner ? write_parts(m->runner, parts, PIPELINE_PARTS_MAX) : 0;
    const struct model_facts f = api_model_facts(m);
    json_t *peers = json_pack("[s]", m->peer);
    for (uint32_t i = 1; i < count; i++) json_array_append_new(peers, json_string(parts[i].name));
    json_t *model = json_pack("{s:s, s:s, s:I, s:s, s:o}", "id", m->name, "object", "model", "created",
                              (json_int_t)m->since_s, "owned_by", "mycel", "peers", peers);
    // For Anthropic's clients, which read the same list.
    json_object_set_new(model, "type", json_string("model"));
    json_object_set_new(model, "display_name", json_string(m->name));
    json_object_set_new(model, "created_at", json_time(m->since_s));
    if (f.unsigned_answers) json_object_set_new(model, "receipts", json_false());
    if (!f.ready) return model;
    if (f.context) json_object_set_new(model, "max_model_len", json_integer(f.context));  // as in vLLM
    json_object_set_new(model, "capabilities", ollama_abilities(&f));
    return model;
}

// Lists a run's adapter as a separate model, given by `taught`.
static json_t *taught_json(struct api *a, const struct run_alias *t)
{
    const struct api_model *model = api_model_find(a, t->model);
    json_t *o = model ? listed_json(model) : NULL;
    if (!o) return NULL;
    json_object_set_new(o, "id", json_string(t->name));
    json_object_set_new(o, "created", json_integer((json_int_t)t->since_s));
    json_object_set_new(o, "taught", json_string(t->model));
    return o;
}

static bool answer_models(struct exchange *x)
{
    json_t *list = json_array(), *taught;
    for (int i = 0; i < API_LISTED_MAX; i++) {
        const struct api_model *m = &x->api->models[i];
        if (api_model_listed(x->api, m) && exchange_allows(x, m->name, NULL))
            json_array_append_new(list, listed_json(m));
    }
    for (const struct run_alias *t = x->api->alias; t < x->api->alias + API_ALIASES_MAX && t->name[0]; t++)
        if (!api_model_find(x->api, t->name) && exchange_allows(x, t->model, t->name) &&
            (taught = taught_json(x->api, t)))
            json_array_append_new(list, taught);
    return respond_json(x, 200, json_pack("{s:s, s:o, s:b}", "object", "list", "data", list, "has_more", false));
}

static bool answer_model(struct exchange *x)
{
    if (x->alias) {
        json_t *o = taught_json(x->api, x->alias);
        if (o) return respond_json(x, 200, o);
    }
    return x->model ? respond_json(x, 200, listed_json(x->model)) : exchange_refuse(x);
}

// Ready once every model is ready.
static bool answer_health(struct exchange *x)
{
    for (int i = 0; i < API_LISTED_MAX; i++) {
        x->model = &x->api->models[i];
        char why[CONFIG_WHY_SIZE];
        if (!x->model->name[0] || x->model->answerer || runner_state(x->model->runner, why) == RUNNER_READY) continue;
        request_refuse(&x->why, 503, NULL, "model_loading", "'%s' isn't ready%s%s", x->model->name, why[0] ? ": " : "",
                       why);
        return exchange_refuse(x);
    }
    return respond_json(x, 200, json_pack("{s:s}", "status", "ok"));
}

static bool answer_tokens(struct exchange *x)
{
    if (!request_read(&x->request, x->dialect, body_of(x), &x->why)) return exchange_refuse(x);
    if (!exchange_find(x, x->request.model)) return exchange_refuse(x);
    if (!exchange_is_ready(x)) return exchange_refuse(x);
    const struct request *r = &x->request;
    const struct tokenizer *t = x->model->runner->model.tokenizer;
    return respond_json(x, 200,
                        r->kind == REQUEST_TOKENIZE
                            ? openai_tokens(t, r->prompt, r->special_tokens, x->model->runner->context)
                            : openai_text(t, r->tokens, r->token_count));
}

// Reports about a question without asking it.
static bool answer_about(struct exchange *x, json_t *(*tell)(struct exchange *x))
{
    const struct request_history history = exchange_past(x);
    const bool good =
        request_read_on(&x->request, x->dialect, &history, body_of(x), &x->why) && exchange_find(x, x->request.model);
    json_t *told = good ? tell(x) : NULL;
    return told ? respond_json(x, 200, told) : exchange_refuse(x);
}

static bool answer_template(struct exchange *x)
{
    return answer_about(x, exchange_template);
}

static bool answer_count(struct exchange *x)
{
    return answer_about(x, exchange_count);
}

// ---- Ollama's ----

static bool answer_tags(struct exchange *x)
{
    return respond_json(x, 200, ollama_tags(x));
}

static bool answer_running(struct exchange *x)
{
    return respond_json(x, 200, ollama_running(x));
}

// Programs check that the version is new enough for them.
static bool answer_version(struct exchange *x)
{
    return respond_json(x, 200, json_pack("{s:s}", "version", "0.14.0"));
}

// The model that the body names, by a new reference; NULL: it names none.
static json_t *model_named(const struct exchange *x)
{
    json_t *body = json_loadb(x->body.data ? x->body.data : "", x->body.size, 0, NULL);
    json_t *name = json_object_get(body, "model");
    if (!json_is_string(name)) name = json_object_get(body, "name");
    json_incref(name);
    json_decref(body);
    return name;
}

static bool find_named(struct exchange *x)
{
    json_t *name = model_named(x);
    const bool good = json_is_string(name) ? exchange_find(x, json_string_value(name))
                                           : request_wrong(&x->why, "model", "a model's name");
    json_decref(name);
    if (!good || api_model_facts(x->model).ready) return good;
    return request_refuse(&x->why, 503, NULL, "model_loading", "'%s' isn't ready", x->model->name);
}

static bool answer_show(struct exchange *x)
{
    return find_named(x) ? respond_json(x, 200, ollama_show(x->model)) : exchange_refuse(x);
}

static bool answer_pull(struct exchange *x)
{
    if (x->over) return respond_result(x);
    json_t *body = json_loadb(x->body.data ? x->body.data : "", x->body.size, 0, NULL);
    const char *name = json_string_value(json_object_get(body, "model"));
    if (!name) name = json_string_value(json_object_get(body, "name"));
    x->request.stream = !json_is_false(json_object_get(body, "stream"));
    const bool served = find_named(x), fetched = !served && x->why.status == 404;
    if (fetched) x->why = (struct request_error){0};
    const bool good = served || (fetched && exchange_pull(x, name));
    json_decref(body);
    if (served) return respond_json(x, 200, json_pack("{s:s}", "status", "success"));
    if (!good) return exchange_refuse(x);
    if (x->request.stream) return respond_stream(x);
    return wait(x);
}

static bool answer_metrics(struct exchange *x)
{
    struct metrics m = {0};
    struct counters models[API_MODELS_MAX];
    uint32_t count = 0;
    for (int i = 0; i < API_LISTED_MAX; i++) {
        const struct api_model *model = &x->api->models[i];
        if (model->name[0] && model->runner)
            models[count++] = (struct counters){model->name, runner_counts(model->runner)};
    }
    counters_metrics(&m, models, count, x->api->answers + 2);
    const bool queued = m.failed ? false : respond_text(x, 200, type_metrics, m.text, m.size);
    free(m.text);
    return queued;
}

// Routes in addition to the dialects' own paths.
static const struct api_route routes[] = {
    {"POST", "/tokenize", &openai_tokenize, answer_tokens},
    {"POST", "/detokenize", &openai_detokenize, answer_tokens},
    {"POST", "/apply-template", &openai_chat, answer_template},
    {"POST", "/v1/messages/count_tokens", &anthropic, answer_count},
    {"POST", "/v1/responses/input_tokens", &openai_responses, answer_count},
    {"POST", "/v1/embeddings", &openai_vectors, answer_vectors},
    {"POST", "/embeddings", &openai_vectors, answer_vectors},
    {"POST", "/v1/rerank", &ranks, answer_vectors},
    {"POST", "/v2/rerank", &ranks, answer_vectors},  // for Cohere's newer clients
    {"POST", "/rerank", &ranks, answer_vectors},
    {"POST", "/api/embed", &ollama_vectors, answer_vectors},
    {"POST", "/api/embeddings", &ollama_vector, answer_vectors},
    {"GET", "/api/tags", &ollama_chat, answer_tags},
    {"GET", "/api/ps", &ollama_chat, answer_running},
    {"GET", "/api/version", &ollama_chat, answer_version},
    {"POST", "/api/show", &ollama_chat, answer_show},
    {"POST", "/api/pull", &ollama_chat, answer_pull},
    {"GET", "/v1/models", NULL, answer_models},
    {"GET", "/models", NULL, answer_models},  // for clients whose base URL lacks /v1, as in llama.cpp
    {"GET", "/health", NULL, answer_health},
    {"GET", "/v1/health", NULL, answer_health},
    {"GET", "/", NULL, http_client_page},
    {"GET", "/v1", NULL, http_client_page},  // the base URL for programs, opened in a browser
    {"GET", "/metrics", NULL, answer_metrics},
};
static const struct api_route one_model = {"GET", "/v1/models/", NULL, answer_model};
static const struct api_route question = {"POST", NULL, NULL, answer_question};

// ---- requests ----

// Finds the route for a path, and the dialect of the answer, also if the request is refused. NULL: there is none.
const struct api_route *exchange_route(struct exchange *x, const char *path, const char *method)
{
    const struct api_route *found = NULL;
    x->dialect = dialect_of_path(path);
    if (x->dialect) return &question;
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
        if (strcmp(path, routes[i].path) == 0 && (!found || strcmp(method, routes[i].method) == 0)) found = &routes[i];
    if (found) x->dialect = found->dialect;
    if (!found && strncmp(path, one_model.path, strlen(one_model.path)) == 0) found = &one_model;
    return found;
}

bool exchange_take_path(struct exchange *x, const char *path)
{
    if (x->route != &one_model) return true;
    const char *name = path + strlen(one_model.path);
    x->alias = api_model_find(x->api, name) ? NULL : api_alias_find(x->api, name);
    if (x->alias && !exchange_allows(x, x->alias->model, name)) x->alias = NULL;  // exchange_find refuses it
    return x->alias || exchange_find(x, name);
}

static void drop_body(struct exchange *x)
{
    x->api->bodies -= x->body.size;
    free(x->body.data);
    x->body = (struct text){0};
}

// Does the request go as it came to the machine that serves its model?
static bool goes_on(struct exchange *x)
{
    const struct api_model *any = x->api->models, *end = any + API_LISTED_MAX;
    while (any < end && !(any->answerer && any->answerer->forwards)) any++;
    if (any == end || !x->from->forwards || !x->dialect || x->route->answer == answer_pull ||
        strcmp(x->route->method, "POST") != 0)
        return false;
    json_t *name = model_named(x);
    struct api_model *m = exchange_model(x, json_string_value(name), x->run);
    json_decref(name);
    x->why = (struct request_error){0};
    if (!m || !m->answerer || !m->answerer->forwards) return false;
    x->model = m;
    return true;
}

bool exchange_answer(struct exchange *x)
{
    if (x->why.status) return exchange_refuse(x);
    const bool good = !x->model && goes_on(x) ? answer_elsewhere(x) : x->route->answer(x);
    drop_body(x);
    return good;
}

bool exchange_is_guest(const struct exchange *x)
{
    return x->from && x->from->is_guest(x);
}

void exchange_drop(struct exchange *x)
{
    if (x->away) x->model->answerer->drop(x);
    x->away = false;
    for (uint32_t i = 0; i < x->count && x->asked; i++) write_drop(x->model->runner, x->choices[i].asked);
    x->asked = false;
    if (x->vectors) read_drop(x->model->encoder, x->vectors);
    x->vectors = NULL;
    pull_drop(x->pull);
    x->pull = NULL;
    if (x->fd >= 0) api_unwatch(x);
}

// Counts what a person has asked.
static void count_use(const struct exchange *x)
{
    const struct usage u = exchange_cost(x);
    const uint64_t now_s = node_wall_s();
    const struct person_day today = person_day_of(now_s);
    if (!x->person || !(u.prompt || u.output)) return;
    person_keys_count(x->api->access.persons, &x->asker, &today, now_s, u.prompt, u.cached, u.output);
}

void exchange_free(struct exchange *x)
{
    struct exchange **at = &x->api->first;
    while (*at != x) at = &(*at)->next;
    *at = x->next;
    exchange_drop(x);
    count_use(x);
    drop_body(x);
    request_free(&x->request);
    reply_free(&x->reply);
    for (uint32_t i = 0; i < x->count; i++) {
        output_parser_free(&x->choices[i].said.parser);
        output_text_free(&x->choices[i].written);
        output_text_free(&x->choices[i].told.written);
    }
    free(x->choices);
    adapter_release(&x->adapter);
    api_passages_free(&x->passages);
    json_decref(x->receipt);
    free(x->out.data);
    free(x);
}

void exchange_resume(struct exchange *x)
{
    if (x->receipt) replay_go_on(x);
    if (!x->suspended) return;
    const bool ready =
        (x->adapting == ADAPTER_THERE || x->searching == SEARCH_DONE) && !exchange_waits(x) && !x->choices;
    if (!x->gone && !x->api->closing && !ready && !exchange_take(x)) {
        exchange_keep_pace(x);
        if (!x->gone) return;
    }
    x->suspended = false;
    x->from->resume(x);
}
