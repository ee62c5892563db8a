// Configurations from anyone: what decodes is canonical and passes its own check; a model file never does harm.
#include <string.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "llm/model/config.h"

static void parse(const char *text, size_t size)
{
    struct model_config config;
    char tokenizer[CONFIG_LINE_SIZE], why[CONFIG_WHY_SIZE];
    if (config_parse(text, size, &config, tokenizer, why)) return;
    check(config_check(&config, why) == CORE_ERR_OK && (config.family == FAMILY_BYTES) == !tokenizer[0]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct model_config config;
    struct hyper_parameters hyper;
    uint8_t raw[CONFIG_ENCODED_MAX + HYPER_ENCODED_MAX];
    struct reader r = reader_over(data, size);
    struct writer w = writer_over(raw, sizeof raw);
    if (config_decode(&r, &config) == CORE_ERR_OK) {
        config_encode(&w, &config);
        if (hyper_decode(&r, &hyper) == CORE_ERR_OK) hyper_encode(&w, &hyper);
        check(!w.overflowed && w.size <= r.at && memcmp(raw, data, w.size) == 0);
    }
    parse((const char *)data, size);
    // The fuzzer would take long to guess these keys.
    char text[1024] = "preset = 135m\ntokenizer = a\nkv_heads = 1\nheads = 3\nwidth = 96\n";
    r = reader_over(data, size);
    parse(text, input_spoil(&r, (uint8_t *)text, strlen(text), sizeof text));
    return 0;
}
