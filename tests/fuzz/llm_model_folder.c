// Hugging Face folders from anyone: a good one in which a file is replaced or has some bytes changed. What an import
// accepts is a model that opens.
#include "unit/llm/model/folder.h"

#include "llm/model/files/base.h"

static void read_folder(struct folder *f)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct writer out = {0};
    const struct folder_files files = {map, f};
    if (folder_import(&files, tiny_write, &out, why) == CORE_ERR_OK) {
        struct model_base *base;
        if (model_base_open(&base, (struct slice){out.data, out.size}, why)) core_check_failed(why, "import", 0);
        model_base_close(base);
    } else {
        check(why[0]);
    }
    free(out.data);
}

static struct folder make(enum model_family family)
{
    struct model_config config = tiny_config(family);
    config.layers = 1;
    const struct slice file = tiny_model(&config, HIP_WEIGHT_Q8_0, 1);
    struct model_base *base;
    char why[CONFIG_WHY_SIZE];
    struct folder folder = {0};
    check(model_base_open(&base, file, why) == CORE_ERR_OK);
    export(&folder, &(struct export_order){.base = base, .form = EXPORT_SAFETENSORS, .type = HIP_WEIGHT_F16});
    model_base_close(base);
    free((void *)(uintptr_t)file.data);
    return folder;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const enum model_family forms[] = {FAMILY_QWEN3, FAMILY_GPT2, FAMILY_MIXTRAL, FAMILY_QWEN3_EXPERTS};
    static struct folder made[4];
    for (uint32_t i = 0; i < 4 && !made[i].count; i++) made[i] = make(forms[i]);
    if (size < 1) return 0;
    struct folder *good = &made[data[0] >> 5 & 3];
    struct writer *file = &good->files[data[0] % good->count];
    const bool replaced = data[0] & 0x80;
    data++, size--;
    if (replaced) {
        const struct writer whole = *file;
        *file = (struct writer){.data = (uint8_t *)(uintptr_t)data, .size = size};
        read_folder(good);
        *file = whole;
        return 0;
    }
    uint8_t old[64];
    size_t edits = size / 3 < sizeof old ? size / 3 : sizeof old;
    for (size_t i = 0; i < edits; i++) {  // u16 place, u8 value
        uint8_t *at = &file->data[(data[3 * i] | data[3 * i + 1] << 8) % file->size];
        old[i] = *at;
        *at = data[3 * i + 2];
    }
    read_folder(good);
    while (edits--) file->data[(data[3 * edits] | data[3 * edits + 1] << 8) % file->size] = old[edits];
    return 0;
}
