// The verbs serve_key, serve_keys and serve_revoke: API keys of persons (llm/node/serve/http/person_keys.h).
#include <string.h>

#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/verbs.h"
#include "node/runtime.h"
#include "llm/node/serve/serving.h"
#include "llm/node/serve/verbs.h"

enum { PERSON_MODELS_MAX = 16 };

// Reads the names of models. False: it is no such list.
static bool read_models(const json_t *models)
{
    const json_t *name;
    size_t i;
    bool good = !models || (json_is_array(models) && json_array_size(models) <= PERSON_MODELS_MAX);
    json_array_foreach(models, i, name)
    {
        const size_t size = json_string_length(name);
        good = good && size > 0 && size < API_NAME_SIZE + API_RUN_SIZE;
    }
    return good;
}

void verb_serve_key(struct serving *all, struct session *s)
{
    const char *person = session_text(s, "person");
    const double tokens = session_number(s, "tokens_a_day", 0), ttl = session_number(s, "ttl_s", 0);
    json_t *models = json_object_get(s->request, "models");
    const uint64_t now_s = node_wall_s();
    char key[PERSON_KEY_SIZE];
    if (!person || strlen(person) >= PERSON_NAME_SIZE || !read_models(models) || !(tokens >= 0 && tokens < 1e15) ||
        !(ttl >= 0 && ttl < 1e11)) {
        session_fail(s, CORE_ERR_USAGE, "give --key-for NAME, of at most 63 bytes, and at most 16 models",
                     "invalid name or model list for a key");
        return;
    }
    struct person_key wish = {.models = models ? json_incref(models) : json_array(),
                              .day_tokens = (uint64_t)tokens,
                              .made_s = now_s,
                              .end_s = ttl > 0 ? now_s + (uint64_t)ttl : 0};
    memcpy(wish.name, person, strlen(person));
    const enum core_err err = person_keys_make(&all->persons, &wish, key);
    json_decref(wish.models);
    if (err == CORE_ERR_LIMIT)
        verb_refuse(all->rt, s, PERSON_KEYS_MAX, "valid keys of persons", "`mycel serve revoke` one");
    else if (err)
        session_fail(s, err, "give a name without line breaks", "invalid name for a person");
    if (err) return;
    person_keys_save(&all->persons, &all->rt->home);
    session_end(s, 0,
                json_pack("{s:s, s:s, s:o, s:b}", "person", person, "key", key, "address", serving_address(all),
                          "reachable", all->api && !address_is_loopback(&all->at)));
    explicit_bzero(key, sizeof key);
}

void verb_serve_keys(struct serving *all, struct session *s)
{
    const struct person_day today = person_day_of(node_wall_s());
    session_end(s, 0, json_pack("{s:o}", "persons", person_keys_json(&all->persons, &today)));
}

void verb_serve_revoke(struct serving *all, struct session *s)
{
    const char *person = session_text(s, "person");
    if (!person || !person_keys_revoke(&all->persons, person, node_wall_s())) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel serve keys` lists them", "'%.64s' has no valid key",
                     person ? person : "");
        return;
    }
    person_keys_save(&all->persons, &all->rt->home);
    session_end(s, 0, json_pack("{s:s}", "person", person));
}
