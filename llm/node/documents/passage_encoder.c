#include "llm/node/documents/passage_encoder.h"

#include "node/runtime.h"

enum { RETRY_MS = 5000, RETRY_MOST_MS = 600000 };

enum core_err passage_encoder_open(struct passage_encoder *e, const struct core_hash *model)
{
    if (!hash_is_zero(&e->model.model) && !hash_equal(&e->model.model, model)) return CORE_ERR_IN_USE;
    return text_model_open(&e->model, model);
}

void passage_encoder_close(struct passage_encoder *e)
{
    text_model_close(&e->model);
    e->model.model = (struct core_hash){0};
    e->wait_ms = e->retry_ms = 0;
}

void passage_encoder_retry(struct passage_encoder *e, struct runtime *rt)
{
    const struct core_hash model = e->model.model;
    char why[CONFIG_WHY_SIZE];
    const enum runner_state state = e->model.runner ? runner_state(e->model.runner, why) : RUNNER_LOADING;
    if (state == RUNNER_READY) e->wait_ms = 0;
    if (state != RUNNER_FAILED || rt->now_ms < e->retry_ms) return;
    if (!e->wait_ms) event_emit(&rt->events, "documents.no_encoder", EV_HASH("model", &model), EV_TEXT("why", why));
    e->wait_ms = !e->wait_ms ? RETRY_MS : e->wait_ms < RETRY_MOST_MS / 2 ? 2 * e->wait_ms : RETRY_MOST_MS;
    e->retry_ms = rt->now_ms + e->wait_ms;
    text_model_close(&e->model);
    (void)text_model_open(&e->model, &model);  // without memory, the next question opens it
}

enum runner_state passage_encoder_state(const struct passage_encoder *e)
{
    const enum runner_state state = text_model_state(&e->model);
    // A program may name any model.
    return state == RUNNER_READY && passage_encoder_width(e) > EMBEDDING_WIDTH_MAX ? RUNNER_FAILED : state;
}

uint32_t passage_encoder_width(const struct passage_encoder *e)
{
    return e->model.runner->model.config.width;
}

struct read_request *passage_encoder_ask(struct passage_encoder *e, json_t *texts)
{
    struct request r = {.kind = REQUEST_EMBEDDINGS, .body = texts, .texts = texts, .as_base64 = true, .model = ""};
    struct read_request *asked = texts ? read_ask(e->model.runner, &r, "", false) : NULL;
    if (!asked) json_decref(texts);
    return asked;
}
