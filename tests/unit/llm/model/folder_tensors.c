// Which of a folder's tensors are the model's, where several could be meant.
#include "unit/llm/model/folder_change.h"

static struct slice imported(struct folder *f)
{
    struct slice file;
    char why[CONFIG_WHY_SIZE];
    if (import(f, &file, why)) fail_msg("import: %s", why);
    return file;
}

static void the_index_says_where_a_tensor_lies(void **state)
{
    struct folder f = made(FAMILY_LLAMA);
    const struct slice wanted = imported(&f);
    shard(&f, true);
    same_model(&f, wanted);
    // An index that leaves one out: any file that has it counts.
    empty(&f);
    f = made(FAMILY_LLAMA);
    shard(&f, false);
    change(&f, "model.safetensors.index.json", "\"model.norm.weight\"", "\"model.other.weight\"");
    same_model(&f, wanted);
    free((void *)(uintptr_t)wanted.data);
    empty(&f);
}

// As transformers leaves a folder when a model in shards is saved as one file.
static void an_index_without_its_files_is_left_over(void **state)
{
    static const char index[] = "{\"weight_map\": {\"model.norm.weight\": \"model-00001-of-00002.safetensors\"}}";
    struct folder f = made(FAMILY_LLAMA);
    const struct slice wanted = imported(&f);
    f.files[f.count] = (struct writer){0};
    assert_true(!begin(&f, "model.safetensors.index.json") && !add(&f, index, strlen(index)));
    same_model(&f, wanted);
    free((void *)(uintptr_t)wanted.data);
    empty(&f);
}

// What config.json says of a head that the file has, too: numbers of its own are a head of its own.
static void a_head_that_was_trained_apart_stays(void **state)
{
    static const char *const ties[] = {"\"tie_word_embeddings\": false", "\"tie_word_embeddings\": true"};
    struct folder f = made(FAMILY_LLAMA);
    const struct slice wanted = imported(&f);
    change(&f, "config.json", ties[0], ties[1]);
    same_model(&f, wanted);
    free((void *)(uintptr_t)wanted.data);
    // The same numbers twice are one tensor.
    uint32_t at;
    size_t data, from[2] = {0}, end[2] = {0};
    json_t *list = list_of(&f, &at, &data);
    static const char *const names[] = {"model.embed_tokens.weight", "lm_head.weight"};
    for (int i = 0; i < 2; i++) {
        const json_t *offsets = json_object_get(json_object_get(list, names[i]), "data_offsets");
        from[i] = data + (size_t)json_integer_value(json_array_get(offsets, 0));
        end[i] = data + (size_t)json_integer_value(json_array_get(offsets, 1));
    }
    json_decref(list);
    assert_int_equal(end[0] - from[0], end[1] - from[1]);
    memcpy(f.files[at].data + from[1], f.files[at].data + from[0], end[0] - from[0]);
    const struct slice tied = imported(&f);
    struct model_base *base;
    char why[CONFIG_WHY_SIZE];
    if (model_base_open(&base, tied, why)) fail_msg("%s", why);
    assert_true(model_base_config(base)->tied);
    model_base_close(base);
    free((void *)(uintptr_t)tied.data);
    empty(&f);
}

// Models that also see have the part for texts inside: as it is called today, and as Gemma 3's and Mistral's files
// have it.
static void models_that_see_have_texts_inside(void **state)
{
    static const char *const inside[][2] = {{"model.language_model.", "lm_head.weight"},
                                            {"language_model.model.", "language_model.lm_head.weight"}};
    for (int i = 0; i < 2; i++) {
        struct folder f = made(FAMILY_LLAMA);
        const struct slice wanted = imported(&f);
        uint32_t at;
        size_t data;
        const char *name;
        json_t *list = list_of(&f, &at, &data), *renamed = json_object(), *entry;
        json_object_foreach(list, name, entry)
        {
            char called[96];
            const bool of_model = strncmp(name, "model.", 6) == 0;
            snprintf(called, sizeof called, "%s%s", of_model ? inside[i][0] : "", of_model ? name + 6 : name);
            json_object_set(renamed, strcmp(name, "lm_head.weight") == 0 ? inside[i][1] : called, entry);
        }
        const struct writer old = f.files[at];
        f.count--;
        add_tensors(&f, "model.safetensors", renamed, old.data + data, old.size - data);
        same_model(&f, wanted);
        free(old.data);
        json_decref(list);
        free((void *)(uintptr_t)wanted.data);
        empty(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_index_says_where_a_tensor_lies),
        cmocka_unit_test(an_index_without_its_files_is_left_over),
        cmocka_unit_test(a_head_that_was_trained_apart_stays),
        cmocka_unit_test(models_that_see_have_texts_inside),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
