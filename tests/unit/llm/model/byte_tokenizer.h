// A tokenizer of the 256 bytes in GPT-2's spelling and the word "grü", for tests that write letters in
// several tokens.
#ifndef TESTS_UNIT_LLM_MODEL_BYTE_TOKENIZER_H
#define TESTS_UNIT_LLM_MODEL_BYTE_TOKENIZER_H

#include <string.h>

#include "core/check.h"
#include "llm/model/text/tokenizer.h"
#include "core/utf8.h"

enum { BYTES_WORD = 256, BYTES_TOKENS, BYTES_CONTROLS = 4 };

// With up to four control tokens behind them.
static inline struct tokenizer *tokenizer_with(const char *const *controls, uint32_t count)
{
    static char spelled[256][4];
    struct slice tokens[BYTES_TOKENS + BYTES_CONTROLS] = {[BYTES_WORD] = {(const uint8_t *)"gr\xc3\x83\xc2\xbc", 6}};
    uint8_t types[BYTES_TOKENS + BYTES_CONTROLS];
    for (uint32_t b = 0, next = 0x100; b < 256; b++) {
        const bool plain = (b > 0x20 && b < 0x7f) || (b > 0xa0 && b != 0xad);
        tokens[b] = (struct slice){(const uint8_t *)spelled[b], utf8_write((uint8_t *)spelled[b], plain ? b : next++)};
    }
    memset(types, TOKEN_NORMAL, sizeof types);
    for (uint32_t i = 0; i < count; i++) {
        tokens[BYTES_TOKENS + i] = (struct slice){(const uint8_t *)controls[i], strlen(controls[i])};
        types[BYTES_TOKENS + i] = TOKEN_CONTROL;
    }
    const struct tokenizer_keys keys = {
        .vocabulary = {.tokens = tokens, .types = types, .token_count = BYTES_TOKENS + count},
        .pre = {(const uint8_t *)"gpt-2", 5},
        .begin = TOKEN_NONE,
        .end = TOKEN_NONE};
    struct tokenizer *t;
    char why[CONFIG_WHY_SIZE] = "";
    check(!tokenizer_new(&t, &keys, why));
    return t;
}

static inline struct tokenizer *tokenizer_of_bytes(void)
{
    return tokenizer_with(NULL, 0);
}

#endif
