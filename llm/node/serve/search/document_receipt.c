#include "llm/node/serve/search/document_receipt.h"

#include <string.h>

#include "core/json_values.h"
#include "llm/node/documents/documents.h"
#include "llm/node/serve/http/receipt.h"
#include "llm/node/serve/search/document_search.h"

static struct core_hash hash_of(const json_t *source)
{
    const char *title = document_search_title(source), *text = json_string_value(json_object_get(source, "text"));
    struct hash_state h;
    hash_begin(&h);
    hash_add(&h, title, strlen(title) + 1);
    hash_add(&h, text, strlen(text));
    return hash_end(&h);
}

static bool is_private(const struct text_set *t)
{
    for (uint32_t i = 0; i < t->source_count; i++)
        if (hash_is_zero(&t->sources[i].object)) return true;
    return false;
}

json_t *document_receipt_make(const struct documents_found *found, const json_t *json, size_t count, bool quoted)
{
    const json_t *sources = json_object_get(json, "sources");
    json_t *passages = json_array();
    for (size_t i = 0; i < count; i++) {
        const json_t *source = json_array_get(sources, i);
        const struct core_hash hash = hash_of(source);
        json_array_append_new(
            passages, json_pack("{s:O, s:o}", "number", json_object_get(source, "passage"), "hash", json_hash(&hash)));
    }
    json_t *way = quoted ? json_string("quote") : json_incref(json_object_get(json, "fit"));
    return json_pack("{s:i, s:o, s:o, s:o, s:o, s:b}", "cutting", (int)found->set->cutting, "root",
                     json_hash(&found->set->hash), "encoder",
                     hash_is_zero(&found->encoder) ? json_null() : json_hash(&found->encoder), "way", way, "passages",
                     passages, "private", is_private(found->set));
}

void document_receipt_choose(json_t *documents, size_t which)
{
    json_object_set_new(documents, "way", json_string("answer"));
    json_object_set_new(documents, "passages",
                        json_pack("[O]", json_array_get(json_object_get(documents, "passages"), which)));
}

bool document_receipt_quotes(const json_t *receipt)
{
    const char *way = json_string_value(json_object_get(json_object_get(receipt, "documents"), "way"));
    return way && strcmp(way, "quote") == 0;
}

enum passage_cutting document_receipt_cutting(const json_t *receipt)
{
    const json_t *named = json_object_get(json_object_get(receipt, "documents"), "cutting");
    const json_int_t cutting = named ? json_integer_value(named) : CUTTING_1_0;
    return cutting >= CUTTING_1_0 && cutting <= CUTTING_NEWEST ? (enum passage_cutting)cutting : 0;
}

bool document_receipt_find(const json_t *receipt, struct documents_found *found)
{
    const json_t *documents = json_object_get(receipt, "documents"), *passage;
    const json_t *passages = json_object_get(documents, "passages");
    const char *way = json_string_value(json_object_get(documents, "way"));
    const size_t count = json_array_size(passages);
    size_t i;
    if (!way || !count || count > RANKING_MAX ||
        !receipt_salted(receipt, json_object_get(documents, "root"), &found->set->hash))
        return false;
    found->ranking =
        (struct ranking){.fit = strcmp(way, "answer") == 0 ? RANKING_ANSWER : RANKING_NEAR, .count = (uint32_t)count};
    json_array_foreach(passages, i, passage)
    {
        const json_int_t number = json_integer_value(json_object_get(passage, "number"));
        if (number < 0 || number >= (json_int_t)found->set->passages.count) return false;
        found->ranking.passages[i] = (uint32_t)number;
    }
    json_t *json = document_search_json(found);
    bool same = json_array_size(json_object_get(json, "sources")) == count;
    for (i = 0; i < count && same; i++) {
        const struct core_hash hash = hash_of(json_array_get(json_object_get(json, "sources"), i));
        same = receipt_salted(receipt, json_object_get(json_array_get(passages, i), "hash"), &hash);
    }
    json_decref(json);
    return same;
}
