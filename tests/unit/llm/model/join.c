// A model's file in parts, as llama.cpp's gguf-split makes them, becomes the file that it was.
#include "unit/llm/model/tiny.h"

#include <stdio.h>

#include "unit_test.h"
#include "llm/model/files/join.h"
#include "llm/model/files/part_name.h"

enum { PARTS = 3 };

// Every PARTS-th tensor, and the keys in the first.
static struct slice part_of(const struct gguf *whole, uint32_t number)
{
    struct gguf_writer w = {0};
    struct writer file = {0};
    uint32_t keys, tensors;
    const struct gguf_key *key = gguf_keys(whole, &keys);
    const struct gguf_tensor *t = gguf_tensors(whole, &tensors);
    for (uint32_t i = 0; number == 0 && i < keys; i++) gguf_put_key(&w, &key[i]);
    gguf_put_whole(&w, "split.no", number);
    gguf_put_whole(&w, "split.count", PARTS);
    gguf_put_whole(&w, "split.tensors.count", tensors);
    for (uint32_t i = number; i < tensors; i += PARTS) {
        char name[64];
        snprintf(name, sizeof name, "%.*s", (int)t[i].name.size, (const char *)t[i].name.data);
        if (t[i].dimensions == 3)
            gguf_put_matrices(&w, name, t[i].type, (uint32_t)t[i].size[0], (uint32_t)t[i].size[1],
                              (uint32_t)t[i].size[2]);
        else
            gguf_put_tensor(&w, name, t[i].type, (uint32_t)t[i].size[0],
                            t[i].dimensions == 1 ? 0 : (uint32_t)t[i].size[1]);
    }
    assert_int_equal(gguf_write_head(&w, tiny_write, &file), CORE_ERR_OK);
    for (uint32_t i = number; i < tensors; i += PARTS) {
        assert_int_equal(tiny_write(&file, t[i].data.data, t[i].data.size), CORE_ERR_OK);
        assert_int_equal(gguf_end_data(t[i].data.size, tiny_write, &file), CORE_ERR_OK);
    }
    gguf_writer_free(&w);
    return (struct slice){file.data, file.size};
}

static void parts_become_one(void **state)
{
    const struct model_config config = tiny_config(FAMILY_MIXTRAL);
    const struct slice file = tiny_model(&config, HIP_WEIGHT_Q8_0, 1);
    struct gguf *whole, *joined;
    struct slice parts[PARTS];
    struct writer out = {0}, none = {0};
    char why[CONFIG_WHY_SIZE];
    uint32_t keys, tensors, count;
    assert_int_equal(gguf_open(&whole, file, why), CORE_ERR_OK);
    for (uint32_t i = 0; i < PARTS; i++) parts[i] = part_of(whole, i);
    assert_int_equal(gguf_join(parts, PARTS, tiny_write, &out, why), CORE_ERR_OK);
    assert_int_equal(gguf_open(&joined, (struct slice){out.data, out.size}, why), CORE_ERR_OK);
    const struct gguf_key *key = gguf_keys(whole, &keys);
    assert_true(gguf_keys(joined, &count) && count == keys);
    for (uint32_t i = 0; i < keys; i++) {
        char name[64];
        snprintf(name, sizeof name, "%.*s", (int)key[i].name.size, (const char *)key[i].name.data);
        const struct gguf_key *other = gguf_find_key(joined, name);
        assert_true(other && other->value.size == key[i].value.size);
        assert_memory_equal(other->value.data, key[i].value.data, other->value.size);
    }
    const struct gguf_tensor *t = gguf_tensors(whole, &tensors);
    assert_true(gguf_tensors(joined, &count) && count == tensors);
    for (uint32_t i = 0; i < tensors; i++) {
        char name[64];
        snprintf(name, sizeof name, "%.*s", (int)t[i].name.size, (const char *)t[i].name.data);
        const struct gguf_tensor *other = gguf_find_tensor(joined, name);
        assert_true(other && other->type == t[i].type && other->dimensions == t[i].dimensions);
        assert_memory_equal(other->size, t[i].size, sizeof t[i].size);
        assert_memory_equal(other->data.data, t[i].data.data, t[i].data.size);
    }
    const struct slice turned[PARTS] = {parts[0], parts[2], parts[1]},
                       cut[PARTS] = {parts[0], parts[1], {parts[2].data, 99}};
    assert_int_equal(gguf_join(turned, PARTS, tiny_write, &none, why), CORE_ERR_MALFORMED);
    assert_string_equal(why, "part 2 of 3 has the wrong part number");
    assert_int_equal(gguf_join(parts, 2, tiny_write, &none, why), CORE_ERR_MALFORMED);
    assert_int_equal(gguf_join(cut, PARTS, tiny_write, &none, why), CORE_ERR_TRUNCATED);
    assert_true(none.size == 0 && strncmp(why, "part 3 of 3: ", 13) == 0);
    gguf_close(whole);
    gguf_close(joined);
    for (uint32_t i = 0; i < PARTS; i++) free((void *)(uintptr_t)parts[i].data);
    free((void *)(uintptr_t)file.data);
    free(out.data);
}

static void parts_are_known_by_their_names(void **state)
{
    uint32_t number = 0, count = 0;
    assert_int_equal(part_name("a/model-00002-of-00003.gguf", &number, &count), strlen("a/model"));
    assert_true(number == 2 && count == 3);
    static const char *const none[] = {"",
                                       "model.gguf",
                                       "-00001-of-00003.gguf",
                                       "m-00000-of-00003.gguf",
                                       "m-00004-of-00003.gguf",
                                       "m-1-of-3.gguf",
                                       "m-0000a-of-00003.gguf",
                                       "m- 0001-of-00003.gguf",
                                       "m-00001-of-00003.GGUF",
                                       "m-00001-of-99999.gguf"};
    for (size_t i = 0; i < sizeof none / sizeof none[0]; i++) assert_int_equal(part_name(none[i], &number, &count), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(parts_become_one),
                                       cmocka_unit_test(parts_are_known_by_their_names)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
