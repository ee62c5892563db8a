#include "llm/api/read.h"

#include <stdlib.h>

#include "llm/api/json_place.h"
#include "llm/api/openai.h"
#include "core/json_text.h"
#include "llm/model/files/sampling_defaults.h"

static bool read_body(struct request *r, struct slice body, struct request_error *why)
{
    json_error_t error;
    r->body = json_from_text(body, JSON_ALLOW_NUL, &error);
    if (json_is_object(r->body)) return true;
    char place[JSON_PLACE_SIZE];
    if (r->body || !body.size) {
        request_refuse(why, 400, NULL, "invalid_json", "the request must be a JSON object");
    } else {
        json_place(body, (size_t)error.position, place);
        request_refuse(why, 400, place, "invalid_json", "invalid JSON in the request: %s (line %d, column %d)",
                       error.text, error.line, error.column);
    }
    request_free(r);
    return false;
}

bool request_read(struct request *r, const struct dialect *dialect, struct slice body, struct request_error *why)
{
    return request_read_on(r, dialect, NULL, body, why);
}

bool request_read_on(struct request *r, const struct dialect *dialect, const struct request_history *history,
                     struct slice body, struct request_error *why)
{
    *r = (struct request){.dialect = dialect,
                          .history = history,
                          .kind = dialect->kind,
                          .n = 1,
                          .sampling = {.temperature = SAMPLING_UNSAID,
                                       .top_p = SAMPLING_UNSAID,
                                       .min_p = SAMPLING_UNSAID,
                                       .top_k = SAMPLING_TOP_K_UNSAID}};
    if (!read_body(r, body, why)) return false;
    if (dialect->name) r->hash = request_hash(r->body);
    const bool good = dialect->read(r, why);
    r->history = NULL;
    if (!good) request_free(r);
    return good;
}

bool request_prompt(struct request *r, size_t i, struct request_error *why)
{
    free(r->tokens);
    r->tokens = NULL;
    r->prompt = (struct slice){0};
    return openai_read_prompt(r, "prompt", json_array_get(r->prompts, i), why);
}
