#include "llm/api/sampling.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/json.h"

enum { REPEAT_LAST = 64 };  // tokens, where a request doesn't say, as in llama.cpp

// -1, as programs for llama.cpp say it: as many as there is room for.
bool sampling_most(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    if (json_is_integer(value) && json_integer_value(value) == -1) {
        r->max_tokens = REQUEST_TOKENS_MAX;
        return true;
    }
    return field_read_count(name, value, 1, REQUEST_TOKENS_MAX, &r->max_tokens, why);
}

bool sampling_temperature(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    double number = 0;
    const bool good = field_read_number(name, value, 0, 2, &number, why);
    r->sampling.temperature = (float)number;
    return good;
}

bool sampling_top_p(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    double number = 1;
    const bool good = field_read_number(name, value, 0, 1, &number, why);
    // 0 keeps the likeliest token, as the smallest share does.
    r->sampling.top_p = number > 1e-6 ? (float)number : 1e-6f;
    return good;
}

bool sampling_min_p(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    double number = 0;
    const bool good = field_read_number(name, value, 0, 1, &number, why);
    r->sampling.min_p = (float)number;
    return good;
}

// llama.cpp's 0 and vLLM's -1 keep all.
bool sampling_top_k(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    r->sampling.top_k = 0;
    if (json_is_integer(value) && json_integer_value(value) == -1) return true;
    return field_read_count(name, value, 0, INT32_MAX, &r->sampling.top_k, why);
}

bool sampling_presence(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    double number = 0;
    const bool good = field_read_number(name, value, -2, 2, &number, why);
    r->bias.presence = (float)number;
    return good;
}

bool sampling_frequency(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    double number = 0;
    const bool good = field_read_number(name, value, -2, 2, &number, why);
    r->bias.frequency = (float)number;
    return good;
}

// llama.cpp's name and vLLM's: theirs is for the whole text.
bool sampling_repeat(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    double number = 1;
    const bool good = field_read_number(name, value, 0.1, 10, &number, why);
    const json_t *last = json_object_get(r->parsed_object, "repeat_last_n");
    r->bias.repeat = json_is_integer(last) && json_integer_value(last) == 0 ? 1 : (float)number;
    if (strcmp(name, "repeat_penalty") == 0 && !json_is_integer(last)) r->bias.repeat_last = REPEAT_LAST;
    return good;
}

bool sampling_repeat_last(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    if (json_is_integer(value) && json_integer_value(value) == -1) {
        r->bias.repeat_last = REQUEST_TOKENS_MAX;
        return true;
    }
    if (!field_read_count(name, value, 0, REQUEST_TOKENS_MAX, &r->bias.repeat_last, why)) return false;
    if (!r->bias.repeat_last) r->bias.repeat = 1;  // whatever the model's is
    return true;
}

bool sampling_bias(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const char *key;
    json_t *by;
    if (!json_is_object(value) || json_object_size(value) > LOGIT_BIASES_MAX) {
        char must[64];
        snprintf(must, sizeof must, "an object of at most %d tokens", LOGIT_BIASES_MAX);
        return request_wrong(why, name, must);
    }
    r->bias.bias_count = 0;
    json_object_foreach((json_t *)value, key, by)
    {
        double number = 0;
        char *end;
        const unsigned long token = strtoul(key, &end, 10);
        if (key[0] < '0' || key[0] > '9' || *end || token > INT32_MAX)
            return request_refuse(why, 400, name, NULL, "'%s' needs token ids as keys (/tokenize returns them)", name);
        if (!field_read_number(name, by, -100, 100, &number, why))
            return request_refuse(why, 400, name, NULL,
                                  "'%s' has an invalid value for token %lu: expected a number from -100 to 100", name,
                                  token);
        r->bias.biases[r->bias.bias_count].token = (uint32_t)token;
        r->bias.biases[r->bias.bias_count++].by = (float)number;
    }
    return true;
}

// -1 is any, as llama.cpp and vLLM have it.
bool sampling_seed(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const double number = json_number_value(value);
    if (!json_is_number(value) || number != floor(number) || number < -0x1p63 || number > 0x1p64)
        return request_wrong(why, name, "a whole number of at most 64 bits");
    r->seeded = number != -1;
    r->sampling.seed = json_is_integer(value) ? (uint64_t)json_integer_value(value)
                       : number == 0x1p64     ? UINT64_MAX
                       : number > 0           ? (uint64_t)number
                                              : (uint64_t)(int64_t)number;
    return true;
}

bool sampling_stream(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    return field_read_flag(name, value, &r->stream, why);
}

static bool add_stop(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    if (json_is_string(value) && stops_add(&r->stops, json_slice(value))) return true;
    return request_wrong(why, name, "a string of 1 to 128 bytes, or a list of at most 8");
}

bool sampling_stop(struct request *r, const char *name, const json_t *value, struct request_error *why)
{
    const json_t *item;
    size_t i;
    if (!json_is_array(value)) return add_stop(r, name, value, why);
    json_array_foreach(value, i, item) if (!add_stop(r, name, item, why)) return false;
    return true;
}
