// Folders that a test changes before they are imported.
#ifndef TESTS_UNIT_LLM_MODEL_FOLDER_CHANGE_H
#define TESTS_UNIT_LLM_MODEL_FOLDER_CHANGE_H

#include "unit/llm/model/folder.h"

#include <jansson.h>

#include "unit_test.h"
#include "llm/model/files/base.h"

UNUSED static struct folder made(enum model_family family)
{
    const struct model_config config = tiny_config(family);
    const struct slice file = tiny_model(&config, HIP_WEIGHT_F16, 2);
    struct model_base *base;
    char why[CONFIG_WHY_SIZE];
    struct folder folder = {0};
    if (model_base_open(&base, file, why)) fail_msg("open: %s", why);
    export(&folder, &(struct export_order){.base = base, .form = EXPORT_SAFETENSORS, .type = HIP_WEIGHT_BF16});
    model_base_close(base);
    free((void *)(uintptr_t)file.data);
    return folder;
}

// The first `from` in the file `name` becomes `to`; longer texts move what follows.
UNUSED static void change(struct folder *f, const char *name, const char *from, const char *to)
{
    for (uint32_t i = 0; i < f->count; i++) {
        if (strcmp(f->names[i], name) != 0) continue;
        struct writer old = f->files[i], new = {0};
        const uint8_t *at = memmem(old.data, old.size, from, strlen(from));
        if (!at) fail_msg("%s has no '%s'", name, from);
        const size_t before = (size_t)(at - old.data), after = before + strlen(from);
        assert_int_equal(tiny_write(&new, old.data, before), CORE_ERR_OK);
        assert_int_equal(tiny_write(&new, to, strlen(to)), CORE_ERR_OK);
        assert_int_equal(tiny_write(&new, old.data + after, old.size - after), CORE_ERR_OK);
        free(old.data);
        f->files[i] = new;
        return;
    }
    fail_msg("no file %s", name);
}

UNUSED static enum core_err import(struct folder *f, struct slice *out, char *why)
{
    struct writer w = {0};
    const struct folder_files files = {map, f};
    const enum core_err err = folder_import(&files, tiny_write, &w, why);
    *out = (struct slice){w.data, w.size};
    return err;
}

UNUSED static void same_model(struct folder *f, struct slice wanted)
{
    struct slice got;
    char why[CONFIG_WHY_SIZE];
    if (import(f, &got, why)) fail_msg("import: %s", why);
    assert_int_equal(got.size, wanted.size);
    assert_memory_equal(got.data, wanted.data, got.size);
    free((void *)(uintptr_t)got.data);
}

// model.safetensors' list, and where its data begins in the file.
UNUSED static json_t *list_of(const struct folder *f, uint32_t *file, size_t *data)
{
    *file = 0;
    while (strcmp(f->names[*file], "model.safetensors") != 0) check(++*file < f->count);
    struct reader r = reader_over(f->files[*file].data, f->files[*file].size);
    const uint64_t size = read_u64(&r);
    json_t *all = json_loadb((const char *)f->files[*file].data + 8, size, 0, NULL);
    check(all);
    *data = 8 + (size_t)size;
    return all;
}

// Another file of the folder, with that list, which it takes over, before the data.
UNUSED static void add_tensors(struct folder *f, const char *name, json_t *list, const uint8_t *data, size_t size)
{
    uint8_t raw[8];
    struct writer w = writer_over(raw, sizeof raw);
    char *text = json_dumps(list, JSON_COMPACT);
    write_u64(&w, strlen(text));
    f->files[f->count] = (struct writer){0};
    assert_int_equal(begin(f, name), CORE_ERR_OK);
    assert_true(!add(f, raw, 8) && !add(f, text, strlen(text)) && !add(f, data, size));
    free(text);
    json_decref(list);
}

// Two shards with all data each, of which the lists name a part, and an index that says where what lies. `old`: the
// lists name all, but what the index has elsewhere is an older model's there.
UNUSED static void shard(struct folder *f, bool old)
{
    static const char *const names[] = {"a.safetensors", "b.safetensors"};
    uint32_t at, number = 0;
    size_t data;
    const char *name;
    json_t *all = list_of(f, &at, &data), *map_of = json_object(), *parts[2] = {json_object(), json_object()}, *entry;
    const struct writer whole = f->files[at];
    const size_t size = whole.size - data;
    uint8_t *copies[2] = {malloc(size), malloc(size)};
    for (uint32_t i = 0; i < 2; i++) memcpy(copies[i], whole.data + data, size);
    json_object_foreach(all, name, entry)
    {
        if (strcmp(name, "__metadata__") == 0) continue;
        const uint32_t file = number++ & 1;
        const json_t *offsets = json_object_get(entry, "data_offsets");
        const size_t from = (size_t)json_integer_value(json_array_get(offsets, 0)),
                     end = (size_t)json_integer_value(json_array_get(offsets, 1));
        json_object_set(parts[file], name, entry);
        if (old) json_object_set(parts[!file], name, entry);
        if (old) memset(copies[!file] + from, 0, end - from);
        json_object_set_new(map_of, name, json_string(names[file]));
    }
    check(at == f->count - 1);
    f->count--;
    for (uint32_t i = 0; i < 2; i++) {
        add_tensors(f, names[i], parts[i], copies[i], size);
        free(copies[i]);
    }
    json_t *index = json_pack("{s:o}", "weight_map", map_of);
    char *text = json_dumps(index, 0);
    f->files[f->count] = (struct writer){0};
    assert_true(!begin(f, "model.safetensors.index.json") && !add(f, text, strlen(text)));
    free(text);
    free(whole.data);
    json_decref(index);
    json_decref(all);
}

#endif
