// A family's fixture as a model (tests/fixtures/families): its folder, whose weights follow from their names, becomes a
// GGUF file in memory, which is opened.
#ifndef TESTS_UNIT_LLM_MODEL_FAMILY_CASE_H
#define TESTS_UNIT_LLM_MODEL_FAMILY_CASE_H

#include "unit/llm/model/folder.h"

#include <jansson.h>

#include "unit_test.h"
#include "llm/model/files/base.h"

enum { TEXT = 56, TOLD = 16, PROMPT = 9, VOCAB = 40 };

struct family_case {
    struct slice file;
    struct model_base *base;
    uint32_t tokens[TEXT];
    float wanted[TEXT][TOLD];
};

static float number_of(uint32_t seed, uint32_t i, bool norm)
{
    uint32_t x = seed + i * 0x9e3779b9;
    x = (x ^ x >> 16) * 0x85ebca6b;
    x = (x ^ x >> 13) * 0xc2b2ae35;
    x = x ^ x >> 16;
    const float u = ((float)(x >> 8) - 0x1p23f) / 0x1p23f;
    return norm ? 1 + u / 2 : u / 4;
}

// A model that also sees has the same part for texts by other names.
static uint32_t seed_of(const char *name)
{
    static const char inside[] = "language_model.";
    uint32_t seed = 2166136261;
    for (const char *letter = name; *letter; letter++) {
        if (strncmp(letter, inside, sizeof inside - 1) == 0) letter += sizeof inside - 1;
        seed = (seed ^ (uint8_t)*letter) * 16777619;
    }
    return seed;
}

// Of four bits and of scales, which lie around 2^0.
static bool is_bytes(const char *name)
{
    return strstr(name, "_blocks") || strstr(name, "_scales");
}

static uint8_t byte_of(const char *name, uint32_t i)
{
    const uint32_t bits = (uint32_t)(int32_t)(number_of(seed_of(name), i, false) * 0x1p10f);
    return (uint8_t)(strstr(name, "_scales") ? 120 + bits % 8 : bits);
}

// Number `i` of a tensor. Where one has all experts, `shape` of them, it has those that each one's own would have.
static float number_in(const char *name, uint32_t i, bool norm, const json_t *shape, bool together)
{
    char own[128];
    const char *end = strstr(name, "experts.gate_up_proj");
    const uint32_t each =
        (uint32_t)(json_integer_value(json_array_get(shape, 1)) * json_integer_value(json_array_get(shape, 2)));
    if (!end) end = strstr(name, "experts.down_proj");
    if (!together || !end) return number_of(seed_of(name), i, norm);
    const bool down = strstr(end, "down") != NULL, up = !down && i % each >= each / 2;
    snprintf(own, sizeof own, "%.*sexperts.%u.%s_proj.weight", (int)(end - name), name, i / each,
             down ? "down"
             : up ? "up"
                  : "gate");
    return number_of(seed_of(own), down ? i % each : i % each % (each / 2), norm);
}

static void put_tensors(struct folder *f, const json_t *tensors, bool together)
{
    json_t *header = json_object(), *shape;
    const char *name;
    uint64_t end = 0;
    uint8_t raw[8];
    json_object_foreach((json_t *)(uintptr_t)tensors, name, shape)
    {
        uint64_t count = 1;
        const uint32_t size = is_bytes(name) ? 1 : 4;
        for (size_t i = 0; i < json_array_size(shape); i++)
            count *= (uint64_t)json_integer_value(json_array_get(shape, i));
        json_object_set_new(header, name,
                            json_pack("{s:s, s:O, s:[I, I]}", "dtype", size == 1 ? "U8" : "F32", "shape", shape,
                                      "data_offsets", (json_int_t)end, (json_int_t)(end + size * count)));
        end += size * count;
    }
    char *text = json_dumps(header, JSON_COMPACT);
    struct writer w = writer_over(raw, sizeof raw);
    write_u64(&w, strlen(text));
    assert_true(!begin(f, "model.safetensors") && !add(f, raw, 8) && !add(f, text, strlen(text)));
    json_object_foreach(header, name, shape)
    {
        const json_t *offsets = json_object_get(shape, "data_offsets");
        const bool norm =
            json_array_size(json_object_get(shape, "shape")) == 1 && (strstr(name, "weight") || strstr(name, "scal"));
        const uint32_t count = (uint32_t)(json_integer_value(json_array_get(offsets, 1)) -
                                          json_integer_value(json_array_get(offsets, 0))) /
                               (is_bytes(name) ? 1 : 4);
        for (uint32_t i = 0; i < count; i++) {
            const float number = number_in(name, i, norm, json_object_get(shape, "shape"), together);
            const uint8_t byte = byte_of(name, i);
            assert_int_equal(is_bytes(name) ? add(f, &byte, 1) : add(f, &number, 4), CORE_ERR_OK);
        }
    }
    free(text);
    json_decref(header);
}

static void put_json(struct folder *f, const char *name, json_t *json)
{
    char *text = json_dumps(json, 0);
    assert_true(text && !begin(f, name) && !add(f, text, strlen(text)));
    free(text);
    json_decref(json);
}

// Any words do: texts are given as tokens.
static json_t *tokenizer(void)
{
    json_t *vocabulary = json_object();
    for (int i = 0; i < VOCAB; i++) {
        const char word[] = {(char)('A' + i), 0};
        json_object_set_new(vocabulary, word, json_integer(i));
    }
    return json_pack("{s:{s:s, s:b, s:b}, s:{s:s, s:o, s:[]}}", "pre_tokenizer", "type", "ByteLevel",
                     "add_prefix_space", 0, "use_regex", 1, "model", "type", "BPE", "vocab", vocabulary, "merges");
}

static json_t *load(const char *name)
{
    char path[128];
    json_error_t error;
    snprintf(path, sizeof path, "tests/fixtures/families/%s.json", name);
    json_t *all = json_load_file(path, 0, &error);
    if (!all) fail_msg("%s: %s", path, error.text);
    return all;
}

static void open_folder(struct family_case *c, const char *name, const json_t *all, bool together)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct folder folder = {0};
    struct writer file = {0};
    put_json(&folder, "config.json", json_incref(json_object_get(all, "config")));
    put_json(&folder, "tokenizer.json", tokenizer());
    put_tensors(&folder, json_object_get(all, "tensors"), together);
    const struct folder_files files = {map, &folder};
    if (folder_import(&files, tiny_write, &file, why)) fail_msg("%s: %s", name, why);
    c->file = (struct slice){file.data, file.size};
    if (model_base_open(&c->base, c->file, why)) fail_msg("%s: %s", name, why);
    empty(&folder);
    for (uint32_t i = 0; i < TEXT; i++) {
        const json_t *row = json_array_get(json_object_get(all, "logits"), i);
        c->tokens[i] = (uint32_t)json_integer_value(json_array_get(json_object_get(all, "tokens"), i));
        for (uint32_t k = 0; k < TOLD; k++) c->wanted[i][k] = (float)json_number_value(json_array_get(row, k));
    }
}

UNUSED static void open_case(struct family_case *c, const char *name)
{
    json_t *all = load(name);
    open_folder(c, name, all, false);
    json_decref(all);
}

static void close_case(struct family_case *c)
{
    model_base_close(c->base);
    free((void *)(uintptr_t)c->file.data);
}

#endif
