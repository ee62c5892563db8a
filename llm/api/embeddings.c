#include "llm/api/embeddings.h"

#include <math.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/field.h"
#include "llm/api/ollama.h"
#include "llm/api/openai.h"
#include "llm/model/files/json.h"

// ---- requests ----

static bool check_tokens(const char *at, const json_t *tokens, struct request_error *why)
{
    const json_t *token;
    size_t i;
    uint32_t number;
    if (!json_array_size(tokens)) return request_wrong(why, at, "a string, or a list of tokens");
    json_array_foreach(tokens, i, token) if (!field_read_count(at, token, 0, INT32_MAX, &number, why)) return false;
    return true;
}

static bool check_text(const char *at, const json_t *text, struct request_error *why)
{
    if (json_is_array(text)) return check_tokens(at, text, why);
    if (!json_is_string(text)) return request_wrong(why, at, "a string, or a list of tokens");
    return json_string_length(text) <= REQUEST_TEXT_MAX ||
           request_refuse(why, 400, at, "string_above_max_length", "'%s' has more than %d bytes", at, REQUEST_TEXT_MAX);
}

// A text, tokens, or a list of these.
static bool read_texts(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *first = json_array_get(value, 0), *text;
    const bool one = json_is_string(value) || json_is_integer(first);
    size_t i;
    r->texts = one ? request_keep(r, json_pack("[O]", value)) : value;
    if (!r->texts) return request_refuse(why, 503, name, NULL, "out of memory for the request");
    if (!json_is_array(r->texts)) return request_wrong(why, name, "a string, a list of tokens, or a list of these");
    if (json_array_size(r->texts) > EMBEDDINGS_TEXTS_MAX)
        return request_refuse(why, 400, name, NULL, "'%s' has more than %d texts: send them in several requests", name,
                              EMBEDDINGS_TEXTS_MAX);
    json_array_foreach(r->texts, i, text)
    {
        char at[sizeof why->field];
        snprintf(at, sizeof at, one ? "%s" : "%s[%zu]", name, i);
        if (!check_text(at, text, why)) return false;
    }
    return true;
}

static bool read_encoding(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    r->as_base64 = json_is(value, "base64");
    return r->as_base64 || json_is(value, "float") || request_wrong(why, name, "float or base64");
}

static bool read_dimensions(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_count(name, value, 1, INT32_MAX, &r->dimensions, why);
}

bool embeddings_read_truncate(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    bool cut;
    if (!field_read_flag(name, value, &cut, why)) return false;
    r->no_truncation = !cut;
    return true;
}

static bool read_openai(struct request *r, struct request_error *why)
{
    static const struct field fields[] = {
        {"model", ~0u, field_model},
        {"input", ~0u, read_texts},
        {"encoding_format", ~0u, read_encoding},
        {"dimensions", ~0u, read_dimensions},
        {"user", ~0u, NULL},
        {"api_key_name", ~0u, NULL},
        {"truncate", ~0u, embeddings_read_truncate},
    };
    static const struct field_table table = {fields, sizeof fields / sizeof *fields, NULL, 0, false};
    r->no_truncation = true;
    if (!fields_read(r, "", r->body, &table, why)) return false;
    if (!r->texts) return request_refuse(why, 400, "input", "missing_required_parameter", "'input' is missing");
    return json_array_size(r->texts) > 0 ||
           request_wrong(why, "input", "a string, a list of tokens, or a list of these");
}

// Without a text the model is only to be there.
static bool read_ollama(struct request *r, struct request_error *why)
{
    static const struct field fields[] = {
        {"model", ~0u, field_model},
        {"name", ~0u, field_model},  // before it was called `model`
        {"input", ~0u, read_texts},
        {"prompt", ~0u, read_texts},
        {"truncate", ~0u, embeddings_read_truncate},
        {"dimensions", ~0u, read_dimensions},
        {"options", ~0u, NULL},  // sampling settings, and settings that the peer decides on
        {"keep_alive", ~0u, NULL},
    };
    static const struct field_table table = {fields, sizeof fields / sizeof *fields, NULL, 0, .open = true};
    r->no_truncation = r->dialect == &ollama_vector;  // only /api/embed documents that it truncates
    if (!fields_read(r, "", r->body, &table, why)) return false;
    if (json_array_size(r->texts) == 1 && json_string_length(json_array_get(r->texts, 0)) == 0 &&
        !json_is_array(json_array_get(r->texts, 0)))
        r->texts = NULL;
    return true;
}

// ---- replies ----

static bool add(struct text *out, const char *text)
{
    return text_add(out, text, strlen(text));
}

// The first `count` numbers, at length 1 again.
static void truncate_vector(const float *from, uint32_t count, uint32_t width, float *to)
{
    double square = 0;
    for (uint32_t i = 0; i < count; i++) square += (double)from[i] * (double)from[i];
    const double length = square > 0 && count < width ? sqrt(square) : 1;
    for (uint32_t i = 0; i < count; i++) to[i] = (float)((double)from[i] / length);
}

// By digits that give the same floats again.
static bool add_numbers(struct text *out, const float *numbers, uint32_t count)
{
    char digits[32];
    bool good = add(out, "[");
    for (uint32_t i = 0; i < count && good; i++) {
        const int size = snprintf(digits, sizeof digits, "%s%.9g", i ? "," : "", (double)numbers[i]);
        good = text_add(out, digits, (size_t)size);
    }
    return good && add(out, "]");
}

// As little-endian floats, which all machines here have.
static bool add_packed(struct text *out, const float *numbers, uint32_t count)
{
    const size_t size = sodium_base64_ENCODED_LEN(count * sizeof *numbers, sodium_base64_VARIANT_ORIGINAL);
    char *packed = malloc(size);
    if (packed)
        sodium_bin2base64(packed, size, (const uint8_t *)numbers, count * sizeof *numbers,
                          sodium_base64_VARIANT_ORIGINAL);
    const bool good = packed && add(out, "\"") && add(out, packed) && add(out, "\"");
    free(packed);
    return good;
}

static bool add_vectors(const struct request *r, const struct embeddings_made *made, struct text *out)
{
    const uint32_t count = r->dimensions && r->dimensions < made->width ? r->dimensions : made->width;
    const bool openai = r->dialect == &openai_vectors;
    float *numbers = malloc(count * sizeof *numbers);
    bool good = numbers;
    for (uint32_t i = 0; i < made->count && good; i++) {
        char before[80];
        snprintf(before, sizeof before, "%s{\"object\":\"embedding\",\"index\":%u,\"embedding\":", i ? "," : "", i);
        truncate_vector(made->numbers + (size_t)i * made->width, count, made->width, numbers);
        good = add(out, openai ? before : i ? "," : "");
        good = good && (r->as_base64 ? add_packed : add_numbers)(out, numbers, count) && (!openai || add(out, "}"));
    }
    free(numbers);
    return good;
}

bool embeddings_write(const struct request *r, const struct embeddings_made *made, struct text *out)
{
    char after[160];
    json_t *name = json_string(r->model);
    if (r->dialect == &openai_vectors) {
        snprintf(after, sizeof after, ",\"usage\":{\"prompt_tokens\":%llu,\"total_tokens\":%llu}}\n",
                 (unsigned long long)made->tokens, (unsigned long long)made->tokens);
        return text_add_json(out, "{\"object\":\"list\",\"id\":", json_string(made->id), ",\"model\":") &&
               text_add_json(out, "", name, ",\"data\":[") && add_vectors(r, made, out) && add(out, "]") &&
               add(out, after);
    }
    if (r->dialect == &ollama_vector) {
        json_decref(name);
        return add(out, "{\"embedding\":") && (made->count ? add_vectors(r, made, out) : add(out, "[]")) &&
               add(out, "}\n");
    }
    snprintf(after, sizeof after, "],\"total_duration\":%llu,\"load_duration\":0,\"prompt_eval_count\":%llu}\n",
             (unsigned long long)(made->took_us * 1000), (unsigned long long)made->tokens);
    return text_add_json(out, "{\"model\":", name, ",\"embeddings\":[") && add_vectors(r, made, out) && add(out, after);
}

const struct dialect openai_vectors = {
    .name = "embedding", .prefix = "embd-", .kind = REQUEST_EMBEDDINGS, .read = read_openai, .error = openai_error};
const struct dialect ollama_vectors = {.kind = REQUEST_EMBEDDINGS, .read = read_ollama, .error = ollama_error};
const struct dialect ollama_vector = {.kind = REQUEST_EMBEDDINGS, .read = read_ollama, .error = ollama_error};
