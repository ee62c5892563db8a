// Lists of another server (upstream.h): its models, and embeddings.
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "llm/api/upstream.h"
#include "core/json_text.h"
#include "llm/model/files/json.h"

uint32_t upstream_count(const json_t *object, const char *name)
{
    const double count = json_number_value(json_object_get(object, name));
    return count > 0 && count <= INT32_MAX ? (uint32_t)count : 0;
}

// ---- models ----

const char *upstream_models_path(enum upstream_format format)
{
    return format == UPSTREAM_OLLAMA ? "/api/tags" : "/v1/models";
}

// Texts for people and terminals have no control characters.
static bool is_name(const json_t *id)
{
    const struct slice text = json_slice(id);
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] == 0x7f) return false;
    return text.size > 0 && text.size < UPSTREAM_NAME_SIZE;
}

// vLLM tells the length beside the name, llama.cpp below it.
static uint32_t context_of(const json_t *model)
{
    const uint32_t context = upstream_count(model, "max_model_len");
    return context ? context : upstream_count(json_object_get(model, "meta"), "n_ctx");
}

// In Ollama's /v1/models a model's owner is the namespace in its name, or "library" for a name without one.
static bool is_ollamas(const json_t *model)
{
    const char *id = json_string_value(json_object_get(model, "id")),
               *owner = json_string_value(json_object_get(model, "owned_by"));
    if (!id || !owner || !owner[0]) return false;
    const char *slash = strrchr(id, '/');
    if (!slash) return strcmp(owner, "library") == 0;
    const size_t size = strlen(owner);
    return (size_t)(slash - id) >= size && memcmp(slash - size, owner, size) == 0;
}

// Only /api/tags has the remote host. Ollama also takes a tag such as "cloud" or "120b-cloud" as an order to use it.
static bool is_cloud(const json_t *model, const char *id)
{
    const char *tag = strrchr(id, ':'), *dash = tag ? strrchr(tag, '-') : NULL;
    return json_string_length(json_object_get(model, "remote_host")) ||
           json_string_length(json_object_get(model, "remote_model")) ||
           (tag && strcasecmp((dash ? dash : tag) + 1, "cloud") == 0);
}

bool upstream_models_read(enum upstream_format format, struct slice body,
                          struct upstream_model out[UPSTREAM_MODELS_MAX], uint32_t *count,
                          enum upstream_program *program)
{
    json_error_t error;
    const bool ollama = format == UPSTREAM_OLLAMA;
    json_t *reply = body.size ? json_from_text(body, 0, &error) : NULL;
    const json_t *list = json_object_get(reply, ollama ? "models" : "data"), *model;
    const bool good = json_is_array(list) || (json_is_null(list) && json_is_object(reply));  // Ollama's, without any
    size_t i;
    *count = 0;
    *program = ollama ? UPSTREAM_IS_OLLAMA : UPSTREAM_IS_OTHER;
    json_array_foreach(list, i, model)
    {
        const json_t *id = json_object_get(model, ollama ? "name" : "id");
        if (json_is(json_object_get(model, "owned_by"), "mycel")) *program = UPSTREAM_IS_MYCEL;
        if (*program == UPSTREAM_IS_OTHER && is_ollamas(model)) *program = UPSTREAM_IS_OLLAMA;
        if (!is_name(id) || *count == UPSTREAM_MODELS_MAX) continue;
        struct upstream_model *m = &out[(*count)++];
        *m = (struct upstream_model){.context = context_of(model)};
        snprintf(m->id, sizeof m->id, "%s", json_string_value(id));
        m->batches = json_is(json_object_get(model, "owned_by"), "vllm");
        m->embeds = strstr(m->id, "embed") != NULL;
        m->cloud = (ollama || is_ollamas(model)) && is_cloud(model, m->id);
    }
    json_decref(reply);
    return good;
}

// ---- embeddings ----

static bool unreadable(struct request_error *why)
{
    return request_refuse(why, 502, NULL, "upstream_error",
                          "invalid response from the upstream server: expected embeddings");
}

// The numbers of embedding `i`: OpenAI's list says which one each is.
static const json_t *numbers_of(const json_t *list, bool ollama, uint32_t i)
{
    const json_t *one = json_array_get(list, i), *index = json_object_get(one, "index");
    size_t k;
    if (ollama) return one;
    if (json_is_integer(index) && json_integer_value(index) == (json_int_t)i) return json_object_get(one, "embedding");
    json_array_foreach(list, k, one)
    {
        index = json_object_get(one, "index");
        if ((json_is_integer(index) ? json_integer_value(index) : (json_int_t)k) == (json_int_t)i)
            return json_object_get(one, "embedding");
    }
    return NULL;
}

// At length 1, as all embeddings here.
static bool put_numbers(const json_t *numbers, uint32_t width, float *to)
{
    double square = 0;
    const json_t *number;
    size_t i;
    if (json_array_size(numbers) != width) return false;
    json_array_foreach(numbers, i, number)
    {
        const double value = json_number_value(number);
        if (!json_is_number(number) || !(fabs(value) < 1e18)) return false;
        to[i] = (float)value;
        square += value * value;
    }
    const double length = square > 0 ? sqrt(square) : 1;
    if (fabs(length - 1) > 1e-4)  // rounding is no reason to change them
        for (i = 0; i < width; i++) to[i] = (float)((double)to[i] / length);
    return true;
}

bool upstream_embeddings(enum upstream_format format, struct slice body, uint32_t count, struct embeddings_made *out,
                         struct request_error *why)
{
    json_error_t error;
    const bool ollama = format == UPSTREAM_OLLAMA;
    json_t *reply = body.size ? json_from_text(body, 0, &error) : NULL;
    const json_t *list = json_object_get(reply, ollama ? "embeddings" : "data");
    const size_t width = json_array_size(numbers_of(list, ollama, 0));
    bool good = json_array_size(list) == count && width > 0 && width <= UPSTREAM_WIDTH_MAX;
    float *all = good ? malloc((size_t)count * width * sizeof *all) : NULL;
    if (good && !all) {
        json_decref(reply);
        return request_refuse(why, 503, NULL, NULL, "out of memory for the embeddings");
    }
    for (uint32_t i = 0; i < count && good; i++)
        good = put_numbers(numbers_of(list, ollama, i), (uint32_t)width, all + i * width);
    const uint32_t tokens = ollama ? upstream_count(reply, "prompt_eval_count")
                                   : upstream_count(json_object_get(reply, "usage"), "prompt_tokens");
    json_decref(reply);
    if (!good) free(all);
    *out = (struct embeddings_made){
        .numbers = good ? all : NULL, .count = count, .width = (uint32_t)width, .tokens = tokens};
    return good || unreadable(why);
}
