#include "llm/node/serve/search/passage_readers.h"

#include <string.h>

#include "llm/api/out.h"
#include "node/home/self.h"
#include "llm/node/serve/search/document_search.h"
#include "llm/node/serve/serving.h"

const struct served *passage_readers_find(const struct serving *all, const struct core_hash *base)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->items[i]->spread && hash_equal(&all->items[i]->use.model, base)) return all->items[i];
    return NULL;
}

json_t *passage_readers_json(const struct serving *all, const struct served *spread)
{
    struct pipeline_part parts[PIPELINE_PARTS_MAX];
    json_t *names = json_array();
    const uint32_t count = pipeline_path(spread->spread, parts, PIPELINE_PARTS_MAX);
    for (uint32_t i = 0; i < count; i++)
        if (!id_equal(&parts[i].peer, &all->self->key.id)) json_array_append_new(names, json_string(parts[i].name));
    return json_pack("{s:o, s:b}", "names", names, "named", spread->wish.only_count > 0);
}

bool passage_readers_quote(const json_t *found, const char *question, char **quoted)
{
    static const char lead[] = "These passages are from my documents:\n", then[] = "\nAnswer from them: ";
    const json_t *sources = json_object_get(found, "sources");
    struct text out = {0};
    if (!json_array_size(sources)) return false;
    text_add(&out, lead, strlen(lead));
    for (size_t i = 0; i < json_array_size(sources) && i < DOCUMENT_SEARCH_QUOTED; i++) {
        const json_t *source = json_array_get(sources, i);
        const char *title = document_search_title(source), *text = json_string_value(json_object_get(source, "text"));
        text_add(&out, "\n", 1);
        text_add(&out, title, strlen(title));
        text_add(&out, ": ", 2);
        text_add(&out, text, strlen(text));
        text_add(&out, "\n", 1);
    }
    text_add(&out, then, strlen(then));
    text_add(&out, question, strlen(question) + 1);
    *quoted = out.data;
    return true;
}

static bool is_from_documents(const json_t *messages, size_t i)
{
    return json_is_true(json_object_get(json_array_get(messages, i), "documents"));
}

json_t *passage_readers_messages(const json_t *messages)
{
    json_t *others = json_array();
    for (size_t i = 0; i < json_array_size(messages); i++)
        if (!is_from_documents(messages, i) && !is_from_documents(messages, i + 1))
            json_array_append(others, json_array_get(messages, i));
    return others;
}
