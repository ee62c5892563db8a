#include "llm/node/serve/search/served_documents.h"

#include <string.h>

#include "node/control/control_server.h"
#include "llm/node/documents/documents.h"
#include "llm/node/documents/named_texts.h"
#include "llm/node/models/model_choice.h"
#include "node/runtime.h"
#include "llm/node/serve/serving.h"

bool served_documents_read(const struct serving *all, struct session *s, const json_t **names)
{
    const json_t *name;
    struct named_texts text;
    size_t i;
    *names = json_object_get(s->request, "with");
    json_array_foreach(*names, i, name)
    {
        const char *word = json_string_value(name);
        if (word && !named_texts_find(&all->rt->home, word, &text)) continue;
        const bool is_offer = word && named_texts_is_offer(&all->rt->home, word);
        session_fail(s, is_offer ? CORE_ERR_USAGE : CORE_ERR_NOT_FOUND,
                     "`mycel data add FILE --name NAME` stores one, and `mycel data ls` lists them",
                     is_offer ? "'%s' is an offer, and --with takes texts" : "text '%.64s' not found",
                     word ? word : "");
        return false;
    }
    return true;
}

json_t *served_documents_sources(const struct serving *all, const struct served *s)
{
    json_t *sources = json_array(), *name;
    struct named_texts text;
    size_t i;
    json_array_foreach(s->with, i, name) if (!named_texts_find(&all->rt->home, json_string_value(name), &text))
        json_array_append_new(sources, json_pack("{s:O}", "text", name));
    return sources;
}

static void ignore(void *context, const json_t *line)
{
    (void)context;
    (void)line;
}

// Whoever asks for a model that doesn't exist is told later.
bool served_documents_model(const struct serving *all, const char *name, struct model_choice *out)
{
    struct session s = {.server = all->adapters.control,
                        .fd = -1,
                        .phase = SESSION_ANSWERING,
                        .request = json_object(),
                        .answered = ignore};
    const bool found = model_choice_read(all->runs, &s, name, out);
    session_local_close(&s);
    return found;
}

json_t *served_documents_for_owner(const struct serving *all, const char *model, bool *taught)
{
    struct model_choice choice = {0};
    const bool found = model && served_documents_model(all, model, &choice);
    json_t *sources = found && choice.run
                          ? run_documents_sources(&all->rt->home, all->documents->store, &choice.run->spec)
                          : json_array();
    *taught = json_array_size(sources) > 0;
    for (uint32_t i = 0; i < all->count && found; i++) {
        if (!hash_equal(&all->items[i]->use.model, &choice.base)) continue;
        json_t *served = served_documents_sources(all, all->items[i]);
        json_array_extend(sources, served);
        json_decref(served);
    }
    return sources;
}
