// A family's fixture as llama.cpp's converter has it: tests/fixtures/families/*.gguf hold what it writes but for the
// numbers of larger tensors, in whose places stand their sums. These numbers are those of our own file of the same
// folder, and must give the sums.
#ifndef TESTS_UNIT_LLM_MODEL_FAMILY_CONVERTED_H
#define TESTS_UNIT_LLM_MODEL_FAMILY_CONVERTED_H

#include "unit/llm/model/family_case.h"

#include "llm/model/files/join.h"
#include "llm/model/files/unfuse.h"

enum { CONVERTED_ROOM = 1 << 20, CONVERTED_SHORT = 256, CONVERTED_NAME = 64 };

static uint64_t sum_of(struct slice data)
{
    uint64_t sum = 0xcbf29ce484222325;
    for (size_t i = 0; i < data.size; i++) sum = (sum ^ data.data[i]) * 0x100000001b3;
    return sum;
}

// Numbers that come one after another out of several of our tensors.
struct converted_source {
    const struct gguf *ours;
    const struct gguf_tensor *joined;
    char names[3][CONVERTED_NAME];
    uint32_t which;
    size_t done;
};

// Where unfuse_write reads, the joined tensor's numbers are put.
static enum core_err put_numbers(void *context, const void *bytes, size_t size)
{
    struct converted_source *s = context;
    uint8_t *to = (uint8_t *)(uintptr_t)bytes;
    if (to < s->joined->data.data || to >= s->joined->data.data + s->joined->data.size) return CORE_ERR_OK;  // padding
    const struct gguf_tensor *from = gguf_find_tensor(s->ours, s->names[s->which]);
    if (!from || s->done + size > from->data.size) return CORE_ERR_MALFORMED;
    memcpy(to, from->data.data + s->done, size);
    s->done += size;
    if (s->done == from->data.size) s->which++, s->done = 0;
    return CORE_ERR_OK;
}

static void fill_joined(const struct gguf *file, const struct gguf *ours, const struct gguf_tensor *t, const char *name)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct unfuse apart;
    struct converted_source source = {.ours = ours, .joined = t};
    if (unfuse_of(file, t, &apart, why) || !apart.count) fail_msg("%s is no tensor of ours: %s", name, why);
    const int layer = (int)(strchr(name + 4, '.') + 1 - name);
    for (uint32_t i = 0; i < apart.count; i++)
        snprintf(source.names[i], CONVERTED_NAME, "%.*s%s", layer, name, apart.names[i]);
    if (unfuse_write(t, &apart, put_numbers, &source)) fail_msg("%s has other sizes than ours", name);
}

// In place of our own file and model.
UNUSED static void convert_case(struct family_case *c, const char *name)
{
    char path[128], why[CONFIG_WHY_SIZE] = "";
    struct gguf *file, *ours;
    struct writer out = {0};
    uint32_t count;
    uint8_t *whole = calloc(1, CONVERTED_ROOM), *told = malloc(CONVERTED_ROOM);
    snprintf(path, sizeof path, "tests/fixtures/families/%s.gguf", name);
    FILE *head = fopen(path, "rb");
    assert_true(head && whole && told);
    const size_t size = fread(whole, 1, CONVERTED_ROOM, head);
    fclose(head);
    memcpy(told, whole, size);
    if (gguf_open(&file, (struct slice){whole, CONVERTED_ROOM}, why)) fail_msg("%s: %s", path, why);
    assert_int_equal(gguf_open(&ours, c->file, why), CORE_ERR_OK);
    const struct gguf_tensor *t = gguf_tensors(file, &count);
    size_t at = (size_t)t[0].offset;
    for (uint32_t i = 0; i < count; i++) {
        char tensor[CONVERTED_NAME];
        uint8_t *data = (uint8_t *)(uintptr_t)t[i].data.data;
        uint64_t sum;
        snprintf(tensor, sizeof tensor, "%.*s", (int)t[i].name.size, (const char *)t[i].name.data);
        const struct gguf_tensor *same = gguf_find_tensor(ours, tensor);
        if (t[i].data.size <= CONVERTED_SHORT) {
            memcpy(data, told + at, t[i].data.size);
            at += t[i].data.size;
            continue;
        }
        if (same && same->data.size == t[i].data.size)
            memcpy(data, same->data.data, t[i].data.size);
        else
            fill_joined(file, ours, &t[i], tensor);
        memcpy(&sum, told + at, sizeof sum);
        at += sizeof sum;
        if (sum != sum_of(t[i].data)) fail_msg("%s: other numbers in %s than in llama.cpp's", name, tensor);
    }
    assert_int_equal(at, size);
    gguf_close(ours);
    gguf_close(file);
    model_base_close(c->base);
    free((void *)(uintptr_t)c->file.data);
    if (gguf_join(&(struct slice){whole, CONVERTED_ROOM}, 1, tiny_write, &out, why)) fail_msg("%s: %s", name, why);
    free(whole);
    free(told);
    c->file = (struct slice){out.data, out.size};
    if (model_base_open(&c->base, c->file, why)) fail_msg("%s as llama.cpp has it: %s", name, why);
}

#endif
