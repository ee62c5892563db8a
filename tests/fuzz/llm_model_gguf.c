// GGUF files from anyone: as they come, and a good one with some bytes changed. What opens can be read to its end, and
// taken out again.
#include "unit/llm/model/folder.h"

#include "llm/model/files/unfuse.h"
#include "llm/model/files/base.h"
#include "llm/model/files/blank.h"
#include "llm/model/files/join.h"

// Ends before the weights: they are read elsewhere.
static enum core_err begin_nothing(void *context, const char *name)
{
    (void)context;
    return strcmp(name, "model.safetensors") == 0 ? CORE_ERR_INTERRUPTED : CORE_ERR_OK;
}

static enum core_err write_nothing(void *context, const void *bytes, size_t size)
{
    *(uint32_t *)context += size ? ((const uint8_t *)bytes)[size - 1] : 0;
    return CORE_ERR_OK;
}

static void read_values(const struct gguf *g)
{
    uint32_t count, sum = 0;
    const struct gguf_key *keys = gguf_keys(g, &count);
    for (uint32_t i = 0; i < count; i++) {
        struct slice text;
        for (size_t at = 0; gguf_next_text(&keys[i], &at, &text);) write_nothing(&sum, text.data, text.size);
        if (keys[i].count) gguf_number_at(&keys[i], keys[i].count - 1);
    }
    const struct gguf_tensor *tensors = gguf_tensors(g, &count);
    for (uint32_t i = 0; i < count; i++) write_nothing(&sum, tensors[i].data.data, tensors[i].data.size);
}

// The file as a blank model, and as the tokenizer of a new one.
static void read_blank(struct slice file)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct model_base *base;
    struct model_config config = *config_preset("135m");
    struct writer made = {0};
    if (!model_base_open_any(&base, file, why)) {
        (void)!model_base_fits(base, &config, why);
        check(!model_base_is_blank(base) || config_check(model_base_config(base), why) == CORE_ERR_OK);
        model_base_close(base);
    }
    if (!blank_make(file, &config, &made, why)) {
        check(!model_base_open_any(&base, (struct slice){made.data, made.size}, why));
        check(model_base_is_blank(base) && !model_base_fits(base, &config, why));
        model_base_close(base);
    }
    free(made.data);
}

static struct slice blank_file(struct slice vocabulary)
{
    char why[CONFIG_WHY_SIZE];
    struct model_config config = *config_preset("135m");
    struct writer file = {0};
    check(!blank_make(vocabulary, &config, &file, why));
    return (struct slice){file.data, file.size};
}

static void read_file(struct slice file)
{
    char why[CONFIG_WHY_SIZE] = "";
    uint32_t sum = 0;
    struct gguf *g;
    struct model_base *base;
    if (gguf_open(&g, file, why)) {
        check(why[0]);
        return;
    }
    read_values(g);
    if (unfuse_any(g)) (void)!gguf_join(&file, 1, write_nothing, &sum, why);
    gguf_close(g);
    read_blank(file);
    if (model_base_open(&base, file, why)) return;
    const struct export_sink sink = {begin_nothing, write_nothing, &sum};
    const struct export_order order = {.base = base, .form = EXPORT_SAFETENSORS, .type = HIP_WEIGHT_F16};
    (void)!export_model(&order, &sink, why);
    model_base_close(base);
}

// What llama.cpp joins.
static struct slice joined_file(void)
{
    static const char *const keys[] = {"qwen3next.ssm.group_count", "qwen3next.ssm.time_step_rank",
                                       "qwen3next.ssm.state_size"};
    struct gguf_writer w = {0};
    struct writer file = {0};
    gguf_put_word(&w, "general.architecture", "qwen3next");
    for (int i = 0; i < 3; i++) gguf_put_whole(&w, keys[i], 2);
    gguf_put_tensor(&w, "blk.0.ssm_in.weight", HIP_WEIGHT_F32, 4, 16);
    gguf_put_tensor(&w, "blk.0.attn_qkv_gate.weight", HIP_WEIGHT_F32, 4, 16);
    gguf_put_matrices(&w, "blk.0.ffn_gate_up_exps.weight", HIP_WEIGHT_F32, 4, 2, 3);
    check(!gguf_write_head(&w, tiny_write, &file));
    static const uint8_t data[2 * 256 + 96];
    check(!tiny_write(&file, data, sizeof data));
    gguf_writer_free(&w);
    return (struct slice){file.data, file.size};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { MADE = 5 };
    static const enum model_family forms[] = {FAMILY_LLAMA, FAMILY_GPT2, FAMILY_QWEN3_EXPERTS};
    static struct slice made[MADE];
    for (uint32_t i = 0; i < 3 && !made[i].data; i++) {
        struct model_config config = tiny_config(forms[i]);
        config.layers = 1;
        if (i == 0) config.rope_scaling = (struct rope_scaling){8, 1, 4, 8192};
        made[i] = tiny_model(&config, HIP_WEIGHT_Q8_0, 1);
    }
    if (!made[3].data) made[3] = joined_file();
    if (!made[4].data) made[4] = blank_file(made[0]);
    const struct slice good = made[size % MADE];  // what is left of the last edit says which
    if (size && data[0] == 'G') {
        read_file((struct slice){data, size});
        return 0;
    }
    uint8_t *file = (uint8_t *)(uintptr_t)good.data, old[64];
    size_t edits = size / 3 < sizeof old ? size / 3 : sizeof old;
    for (size_t i = 0; i < edits; i++) {  // u16 place, u8 value
        uint8_t *at = &file[(data[3 * i] | data[3 * i + 1] << 8) % good.size];
        old[i] = *at;
        *at = data[3 * i + 2];
    }
    read_file(good);
    while (edits--) file[(data[3 * edits] | data[3 * edits + 1] << 8) % good.size] = old[edits];
    return 0;
}
