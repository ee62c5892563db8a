#include "llm/api/rerank.h"

#include <stdio.h>
#include <stdlib.h>

#include "llm/api/field.h"
#include "llm/api/openai.h"
#include "llm/model/files/json.h"

// ---- requests ----

static bool check_size(const char *at, const json_t *text, struct request_error *why)
{
    if (!json_is_string(text)) return request_wrong(why, at, "a text");
    return json_string_length(text) <= REQUEST_TEXT_MAX ||
           request_refuse(why, 400, at, "string_above_max_length", "'%s' has more than %d bytes", at, REQUEST_TEXT_MAX);
}

static bool read_query(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    r->prompt = json_slice(value);
    return check_size(name, value, why);
}

// Texts, or objects that have one.
static bool read_documents(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *item;
    size_t i;
    json_t *texts = request_keep(r, json_array());
    if (!texts) return request_refuse(why, 503, name, NULL, "out of memory for the request");
    if (!json_array_size(value)) return request_wrong(why, name, "a list of strings");
    if (json_array_size(value) > EMBEDDINGS_TEXTS_MAX)
        return request_refuse(why, 400, name, NULL, "'%s' has more than %d texts: send them in several requests", name,
                              EMBEDDINGS_TEXTS_MAX);
    json_array_foreach(value, i, item)
    {
        char at[sizeof why->field];
        json_t *text = json_is_object(item) ? json_object_get(item, "text") : (json_t *)item;
        snprintf(at, sizeof at, "%s[%zu]%s", name, i, json_is_object(item) ? ".text" : "");
        if (!check_size(at, text, why)) return false;
        if (json_array_append(texts, text))
            return request_refuse(why, 503, name, NULL, "out of memory for the request");
    }
    r->texts = texts;
    return true;
}

static bool read_best(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_count(name, value, 1, INT32_MAX, &r->max_tokens, why);
}

static bool read_back(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_flag(name, value, &r->returns_texts, why);
}

static bool read(struct request *r, struct request_error *why)
{
    static const struct field fields[] = {
        {"model", ~0u, field_model},
        {"query", ~0u, read_query},
        {"documents", ~0u, read_documents},
        {"top_n", ~0u, read_best},
        {"return_documents", ~0u, read_back},
        {"rank_fields", ~0u, field_unused},
        {"truncation", ~0u, embeddings_read_truncate},
        // How long texts are cut, which is the model's affair.
        {"max_chunks_per_doc", ~0u, NULL},
        {"max_tokens_per_doc", ~0u, NULL},
        {"user", ~0u, NULL},
    };
    static const struct field_table table = {fields, sizeof fields / sizeof *fields, NULL, 0, false};
    if (!fields_read(r, "", r->body, &table, why)) return false;
    const char *missing = !r->prompt.data ? "query" : !r->texts ? "documents" : NULL;
    return !missing || request_refuse(why, 400, missing, "missing_required_parameter", "'%s' is missing", missing);
}

// ---- replies ----

struct ranked {
    float score;
    uint32_t index;
};

static int by_score(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;
    if (x->score != y->score) return x->score > y->score ? -1 : 1;
    return (x->index > y->index) - (x->index < y->index);
}

bool rerank_write(const struct request *r, const struct embeddings_made *made, struct text *out)
{
    const uint32_t count = r->max_tokens && r->max_tokens < made->count ? r->max_tokens : made->count;
    struct ranked *all = malloc((made->count + 1) * sizeof *all);
    json_t *results = all ? json_array() : NULL;
    for (uint32_t i = 0; i < made->count && results; i++) all[i] = (struct ranked){made->numbers[i], i};
    if (results) qsort(all, made->count, sizeof *all, by_score);
    for (uint32_t i = 0; i < count && results; i++) {
        json_t *one =
            json_pack("{s:I, s:o}", "index", (json_int_t)all[i].index, "relevance_score", json_short(all[i].score));
        if (r->returns_texts)
            json_object_set_new(one, "document", json_pack("{s:O}", "text", json_array_get(r->texts, all[i].index)));
        json_array_append_new(results, one);
    }
    free(all);
    const json_int_t tokens = (json_int_t)made->tokens;
    return text_add_json(out, "",
                         json_pack("{s:s, s:s, s:s, s:o, s:{s:I, s:I}}", "object", "list", "id", made->id, "model",
                                   r->model, "results", results, "usage", "prompt_tokens", tokens, "total_tokens",
                                   tokens),
                         "\n");
}

const struct dialect ranks = {
    .name = "rerank", .prefix = "rerank-", .kind = REQUEST_RERANK, .read = read, .error = openai_error};
