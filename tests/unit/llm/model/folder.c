// Hugging Face folders as people have them: sharded, spelled the older way, and with everything that can be wrong.
#include "unit/llm/model/folder_change.h"

#include "llm/model/files/sampling_defaults.h"

static void spellings_and_shards_give_the_same_bytes(void **state)
{
    struct folder f = made(FAMILY_LLAMA);
    struct slice wanted;
    char why[CONFIG_WHY_SIZE];
    if (import(&f, &wanted, why)) fail_msg("import: %s", why);
    change(&f, "config.json", "\"rope_parameters\"", "\"nothing\"");  // rope_theta is left, as files had it
    same_model(&f, wanted);
    change(&f, "config.json", "\"nothing\"", "\"rope_parameters\"");
    change(&f, "config.json", "\"rope_theta\": 10000", "\"rope_theta\": 5");  // the newer one counts
    same_model(&f, wanted);
    change(&f, "config.json", "\"head_dim\": 16", "\"head_dim\": null");
    change(&f, "tokenizer_config.json", "\"model_max_length\": 256",
           "\"model_max_length\": 1000000000000000019884624838656");
    same_model(&f, wanted);
    shard(&f, false);
    same_model(&f, wanted);
    free((void *)(uintptr_t)wanted.data);
    empty(&f);
}

// Fine-tuning adds a token, and leaves the embedding as it was.
static void a_token_without_a_row_is_left_out(void **state)
{
    struct folder f = made(FAMILY_LLAMA);
    struct slice wanted;
    char why[CONFIG_WHY_SIZE];
    if (import(&f, &wanted, why)) fail_msg("import: %s", why);
    change(&f, "tokenizer.json", "\"added_tokens\": [",
           "\"added_tokens\": [{\"id\": 264, \"content\": \"[PAD]\", \"special\": true}, ");
    same_model(&f, wanted);
    free((void *)(uintptr_t)wanted.data);
    empty(&f);
}

// Qwen 2.5's own file, and one with values that can't be.
static void makers_say_how_tokens_are_drawn(void **state)
{
    static const char makers[] = "{\"bos_token_id\": 151643, \"do_sample\": true, \"eos_token_id\": [151645, 151643], "
                                 "\"repetition_penalty\": 1.1, \"temperature\": 0.7, \"top_p\": 0.8, \"top_k\": 20}";
    static const char nonsense[] = "{\"temperature\": \"hot\", \"top_p\": 7, \"top_k\": -1, \"repetition_penalty\": 0}";
    for (int good = 0; good < 2; good++) {
        struct folder f = made(FAMILY_LLAMA);
        struct slice file;
        struct gguf *g;
        char why[CONFIG_WHY_SIZE];
        struct sampling s = {SAMPLING_UNSAID, SAMPLING_UNSAID, SAMPLING_UNSAID, 0, SAMPLING_TOP_K_UNSAID};
        struct logit_bias bias = {0};
        struct sampling_defaults usual;
        const char *text = good ? makers : nonsense;
        assert_true(!begin(&f, "generation_config.json") && !add(&f, text, strlen(text)));
        if (import(&f, &file, why)) fail_msg("%s", why);
        assert_int_equal(gguf_open(&g, file, why), CORE_ERR_OK);
        usual = sampling_defaults_of(g);
        sampling_defaults_fill(&usual, &s, &bias);
        assert_true(s.temperature == (good ? 0.7f : 0.8f) && s.top_p == (good ? 0.8f : 0.95f) && s.min_p == 0.05f);
        assert_int_equal(s.top_k, good ? 20 : 40);
        assert_true(bias.repeat == (good ? 1.1f : 1));
        assert_int_equal(bias.repeat_last, good ? 256 : 64);  // its makers mean the whole text: the model reads 256
        gguf_close(g);
        free((void *)(uintptr_t)file.data);
        empty(&f);
    }
}

static void its_page_says_the_licence(void **state)
{
    static const struct {
        const char *card, *licence;
    } pages[] = {
        {"---\nlibrary_name: transformers\nlicense: apache-2.0\n---\n# A model\n", "apache-2.0"},
        {"---\r\nlicense: \"llama3.2\" # ours\r\n---\r\n", "llama3.2"},
        {"---\ntags: [x]\n---\nlicense: mit\n", ""},
        {"license: mit\n", ""},
        {"---\nlicense:", ""},
        {"---\nlicense: \x1b[31m\n", ""},
        {"---\nlicense: a-name-that-goes-on-for-much-longer-than-any-licence-has-one\n", ""},
    };
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++) {
        struct folder f = made(FAMILY_LLAMA);
        struct slice file, licence = {0};
        struct gguf *g;
        char why[CONFIG_WHY_SIZE];
        assert_true(!begin(&f, "README.md") && !add(&f, pages[i].card, strlen(pages[i].card)));
        if (import(&f, &file, why)) fail_msg("%s", why);
        assert_int_equal(gguf_open(&g, file, why), CORE_ERR_OK);
        assert_int_equal(gguf_text(g, "general.license", &licence), pages[i].licence[0] != 0);
        assert_true(licence.size == strlen(pages[i].licence) &&
                    (!licence.size || memcmp(licence.data, pages[i].licence, licence.size) == 0));
        gguf_close(g);
        free((void *)(uintptr_t)file.data);
        empty(&f);
    }
}

// Whichever file git LFS has kept, it is named.
static void a_pointer_is_no_file(void **state)
{
    static const char pointer[] = "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 98393088\n";
    static const char *const names[] = {"config.json",       "tokenizer.json",      "tokenizer_config.json",
                                        "model.safetensors", "chat_template.jinja", "generation_config.json"};
    for (size_t n = 0; n < sizeof names / sizeof names[0]; n++) {
        struct folder f = made(FAMILY_LLAMA);
        struct slice out;
        char why[CONFIG_WHY_SIZE], wanted[CONFIG_WHY_SIZE];
        uint32_t i = 0;
        while (i < f.count && strcmp(f.names[i], names[n]) != 0) i++;
        if (i == f.count) assert_int_equal(begin(&f, names[n]), CORE_ERR_OK);
        f.files[i].size = 0;
        assert_int_equal(tiny_write(&f.files[i], pointer, sizeof pointer - 1), CORE_ERR_OK);
        assert_int_equal(import(&f, &out, why), CORE_ERR_UNSUPPORTED);
        snprintf(wanted, sizeof wanted, "%s is a git LFS pointer to a file of 98.4 MB; run 'git lfs pull' ", names[n]);
        assert_memory_equal(why, wanted, strlen(wanted));
        empty(&f);
    }
}

struct wrong {
    const char *file, *from, *to;  // `from` NULL: there is no such file
    enum core_err err;
    const char *reason;
};

static void refuse(struct folder *f, const struct wrong *w)
{
    struct slice out;
    char why[CONFIG_WHY_SIZE];
    if (w->from) {
        change(f, w->file, w->from, w->to);
    } else {
        for (uint32_t i = 0; i < f->count; i++)
            if (strcmp(f->names[i], w->file) == 0) f->names[i][0] = '-';
    }
    const enum core_err got = import(f, &out, why);
    if (got != w->err || !strstr(why, w->reason)) fail_msg("%s: '%s', not '%s'", core_error_name(got), why, w->reason);
    assert_int_equal(out.size, 0);  // nothing is written before all was checked
    empty(f);
}

static void a_bad_folder_is_explained(void **state)
{
    static const struct wrong cases[] = {
        {"config.json", NULL, NULL, CORE_ERR_NOT_FOUND, "the folder has no config.json"},
        {"tokenizer.json", NULL, NULL, CORE_ERR_NOT_FOUND, "the folder has no tokenizer.json"},
        {"model.safetensors", NULL, NULL, CORE_ERR_NOT_FOUND, "the file model.safetensors is missing"},
        {"config.json", "\"hidden_size\": 64,", "\"hidden_size\": 64", CORE_ERR_MALFORMED, "config.json, line 8: "},
        {"config.json", "\"llama\"", "\"bloom\"", CORE_ERR_UNSUPPORTED,
         "unsupported model_type 'bloom'; supported: llama, qwen2"},
        {"config.json", "\"silu\"", "\"gelu\"", CORE_ERR_UNSUPPORTED, "hidden_act is 'gelu'"},
        {"config.json", "\"rope_type\": \"default\"", "\"rope_type\": \"dynamic\"", CORE_ERR_UNSUPPORTED,
         "unsupported rope scaling 'dynamic'"},
        {"config.json", "\"num_hidden_layers\": 2", "\"num_hidden_layers\": 3", CORE_ERR_NOT_FOUND,
         "have no tensor 'model.layers.2.input_layernorm.weight'"},
        {"config.json", "\"num_hidden_layers\": 2", "\"num_hidden_layers\": 1", CORE_ERR_UNSUPPORTED,
         "unexpected tensor 'model.layers.1.input_layernorm.weight'"},
        {"config.json", "\"intermediate_size\": 96", "\"intermediate_size\": 95", CORE_ERR_MALFORMED,
         "'model.layers.0.mlp.gate_proj.weight' has 96 rows of 64 numbers; config.json needs 95 of 64"},
        {"config.json", "\"vocab_size\": 264", "\"vocab_size\": 200", CORE_ERR_MALFORMED, "needs 200 of 64"},
        {"tokenizer.json", "\"Digits\"", "\"Metaspace\"", CORE_ERR_UNSUPPORTED,
         "unsupported pre-tokenizer 'Metaspace'"},
        {"tokenizer.json", "\"BPE\"", "\"WordLevel\"", CORE_ERR_UNSUPPORTED, "unsupported tokenizer type 'WordLevel'"},
        {"tokenizer.json", "\"th e\"", "\"the\"", CORE_ERR_MALFORMED, "merge 2 isn't two tokens"},
        {"model.safetensors", "\"BF16\"", "\"F8_E4M3\"", CORE_ERR_UNKNOWN_TYPE, "is F8_E4M3; only F32, F16 and BF16"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct folder f = made(FAMILY_LLAMA);
        refuse(&f, &cases[i]);
    }
    struct folder f = made(FAMILY_QWEN2);
    shard(&f, false);
    refuse(&f, &(struct wrong){"b.safetensors", NULL, NULL, CORE_ERR_NOT_FOUND, "the file b.safetensors is missing"});
    f = made(FAMILY_QWEN2);
    shard(&f, false);
    refuse(&f, &(struct wrong){"model.safetensors.index.json", "b.safetensors", "../b.safetensors", CORE_ERR_MALFORMED,
                               "has an invalid file name"});
    f = made(FAMILY_QWEN2);
    for (uint32_t i = 0; i < f.count; i++)
        if (strcmp(f.names[i], "config.json") == 0) snprintf(f.names[i], sizeof f.names[i], "adapter_config.json");
    refuse(&f, &(struct wrong){"model.safetensors", NULL, NULL, CORE_ERR_UNSUPPORTED,
                               "this is a LoRA adapter; give its base model"});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spellings_and_shards_give_the_same_bytes),
        cmocka_unit_test(a_token_without_a_row_is_left_out),
        cmocka_unit_test(makers_say_how_tokens_are_drawn),
        cmocka_unit_test(its_page_says_the_licence),
        cmocka_unit_test(a_pointer_is_no_file),
        cmocka_unit_test(a_bad_folder_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
