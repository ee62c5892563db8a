// Own code instead of a library, for the same reasons as gguf.c.
#include "llm/model/files/safetensors.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

enum {
    HEADER_MAX = 100000000,  // bytes; the format's own limit
    DIMENSIONS = 4,
};

struct safetensors {
    struct error_text_name name;
    json_t *header;
    struct slice data;
};

enum core_err safetensors_open(struct safetensors **out, struct slice file, const char *name, char *why)
{
    *out = NULL;
    struct reader r = reader_over(file.data, file.size);
    const uint64_t size = read_u64(&r);
    const struct error_text_name called = error_text_name((struct slice){(const uint8_t *)name, strlen(name)});
    if (!r.failed && size > HEADER_MAX)
        return error_text_say(why, CORE_ERR_MALFORMED, "%s isn't a safetensors file", called.text);
    if (r.failed || size > file.size - r.at)
        return error_text_say(why, CORE_ERR_TRUNCATED, "%s is truncated: it ends inside its list of tensors",
                              called.text);
    struct safetensors *s = calloc(1, sizeof *s);
    if (!s) return error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory while reading %s", called.text);
    s->name = called;
    s->data = (struct slice){file.data + r.at + size, file.size - r.at - (size_t)size};
    enum core_err err = json_read(&s->header, (struct slice){file.data + r.at, (size_t)size}, called.text, why);
    if (err)
        safetensors_close(s);
    else
        *out = s;
    return err;
}

void safetensors_close(struct safetensors *s)
{
    if (!s) return;
    json_decref(s->header);
    free(s);
}

bool safetensors_has(const struct safetensors *s, const char *tensor)
{
    return json_object_get(s->header, tensor) != NULL;
}

void safetensors_names(const struct safetensors *s, bool (*each)(void *context, const char *tensor), void *context)
{
    for (void *at = json_object_iter(s->header); at; at = json_object_iter_next(s->header, at)) {
        const char *name = json_object_iter_key(at);
        if (strcmp(name, "__metadata__") != 0 && !each(context, name)) return;
    }
}

static bool read_type(const json_t *type, enum hip_weight_type *out)
{
    static const enum hip_weight_type known[] = {HIP_WEIGHT_F32, HIP_WEIGHT_F16, HIP_WEIGHT_BF16};
    for (size_t i = 0; i < 3; i++) {
        if (!json_is(type, hip_weight_name(known[i]))) continue;
        *out = known[i];
        return true;
    }
    return false;
}

// A length of the shape: 1 to UINT32_MAX, otherwise 0.
static uint32_t length(const json_t *shape, size_t index)
{
    uint64_t size;
    return json_whole(json_array_get(shape, index), &size) && size <= UINT32_MAX ? (uint32_t)size : 0;
}

// All dimensions but the last together; 0 where they can't be.
static uint32_t read_rows(const json_t *shape, uint32_t dimensions)
{
    uint64_t rows = dimensions >= 1 && dimensions <= DIMENSIONS;
    for (uint32_t i = 0; i + 1 < dimensions && rows; i++) {
        rows *= length(shape, i);
        if (rows > UINT32_MAX) return 0;
    }
    return (uint32_t)rows;
}

static enum core_err find_entry(const struct safetensors *s, const char *tensor, uint32_t byte, struct safetensor *out,
                                char *why)
{
    const json_t *entry = json_object_get(s->header, tensor), *shape = json_object_get(entry, "shape");
    const json_t *type = json_object_get(entry, "dtype"), *offsets = json_object_get(entry, "data_offsets");
    const struct error_text_name called = error_text_name((struct slice){(const uint8_t *)tensor, strlen(tensor)});
    if (!entry) return error_text_say(why, CORE_ERR_NOT_FOUND, "%s has no tensor '%s'", s->name.text, called.text);
    if (byte && !json_is(type, "U8"))
        return error_text_say(why, CORE_ERR_UNKNOWN_TYPE, "%s: tensor '%s' is %s; it must be U8", s->name.text,
                              called.text, error_text_name(json_slice(type)).text);
    if (!byte && !read_type(type, &out->type))
        return error_text_say(why, CORE_ERR_UNKNOWN_TYPE, "%s: tensor '%s' is %s; only F32, F16 and BF16 are supported",
                              s->name.text, called.text, error_text_name(json_slice(type)).text);
    out->dimensions = (uint32_t)json_array_size(shape);
    out->rows = read_rows(shape, out->dimensions);
    out->columns = out->dimensions ? length(shape, out->dimensions - 1) : 0;
    if (!out->rows || !out->columns)
        return error_text_say(why, CORE_ERR_MALFORMED,
                              "%s: tensor '%s' has an unsupported shape: expected a matrix or a vector", s->name.text,
                              called.text);
    uint64_t begin, end;
    const uint64_t numbers = (uint64_t)out->rows * out->columns, each = byte ? byte : hip_weight_block_size(out->type);
    if (!json_whole(json_array_get(offsets, 0), &begin) || !json_whole(json_array_get(offsets, 1), &end) ||
        end < begin || numbers > UINT64_MAX / 4 || end - begin != numbers * each)
        return error_text_say(why, CORE_ERR_MALFORMED,
                              "%s: the shape of tensor '%s' doesn't match the size of its data", s->name.text,
                              called.text);
    if (end > s->data.size)
        return error_text_say(why, CORE_ERR_TRUNCATED, "%s is truncated: it ends inside tensor '%s'", s->name.text,
                              called.text);
    out->data = s->data.data + begin;
    return CORE_ERR_OK;
}

enum core_err safetensors_find(const struct safetensors *s, const char *tensor, struct safetensor *out, char *why)
{
    return find_entry(s, tensor, 0, out, why);
}

enum core_err safetensors_find_bytes(const struct safetensors *s, const char *tensor, struct safetensor *out, char *why)
{
    return find_entry(s, tensor, 1, out, why);
}
