// Models pulled by a client of Ollama. Served models are here already. Others are fetched only for the peer's owner,
// and keep the client's name for them as long as the API exists.
#include <stdio.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "node/clock.h"
#include "llm/node/serve/http/api_parts.h"

const char *exchange_pulled(const struct api *a, const char *name)
{
    char word[PULL_NAME_SIZE];
    if (!name || !pull_word(name, word)) return name;
    for (int i = 0; i < API_MODELS_MAX; i++)
        if (strcmp(a->pulled[i].word, word) == 0) return a->pulled[i].name;
    return name;
}

bool exchange_pull(struct exchange *x, const char *name)
{
    struct api *a = x->api;
    if (!pull_word(name, x->pulls))
        return request_refuse(&x->why, 404, "model", "model_not_found",
                              "model not found; only Hugging Face models can be pulled, as hf.co/OWNER/NAME");
    if (!client_is_owner(x))
        return request_refuse(&x->why, 403, "model", NULL,
                              "permission denied: only the peer's own user can pull models, from the same machine");
    if (pull_begin(&x->pull, a->home, x->pulls, api_told, a))
        return request_refuse(&x->why, 500, NULL, NULL, "the download can't start");
    x->pace = stream_pace_new(node_clock_ms());
    return true;
}

void exchange_take_pull(struct exchange *x)
{
    struct pull_end end;
    struct api *a = x->api;
    if (!pull_take(x->pull, &x->out, &end)) return;
    pull_drop(x->pull);
    x->pull = NULL;
    x->over = true;
    if (!x->begun) x->out.size = 0;
    if (!end.name[0]) {
        request_refuse(&x->why, 500, "model", NULL, "%s", end.why);
        if (x->begun) (void)text_add_json(&x->out, "", x->dialect->error(&x->why), "\n");
        return;
    }
    struct pulled_name *to = NULL;
    for (int i = 0; i < API_MODELS_MAX && !to; i++)
        if (!a->pulled[i].word[0] || strcmp(a->pulled[i].word, x->pulls) == 0) to = &a->pulled[i];
    if (!to) to = &a->pulled[a->pulled_next++ % API_MODELS_MAX];
    snprintf(to->word, sizeof to->word, "%s", x->pulls);
    snprintf(to->name, sizeof to->name, "%s", end.name);
    (void)text_add_json(&x->out, "", json_pack("{s:s}", "status", "success"), "\n");
}
