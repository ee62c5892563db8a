// What is missing in a text is marked as each family of models was taught, by the tokens that their files have.
#include "llm/api/infill.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

enum { NAMES = 8, FIRST = 256 };

// A file's tokenizer: 256 bytes, then these. `pieces`: SentencePiece's.
static struct tokenizer *tokenizer_of(const char *const *names, enum token_type type, bool pieces)
{
    static char spelled[FIRST][8];
    static const float scores[FIRST + NAMES];
    struct slice tokens[FIRST + NAMES];
    uint8_t types[FIRST + NAMES];
    uint32_t count = FIRST;
    for (uint32_t b = 0; b < FIRST; b++) {
        snprintf(spelled[b], sizeof spelled[b], "<0x%02X>", b);
        tokens[b] = (struct slice){(const uint8_t *)spelled[b], 6};
        types[b] = TOKEN_BYTE;
    }
    for (; names[count - FIRST]; count++) {
        tokens[count] = (struct slice){(const uint8_t *)names[count - FIRST], strlen(names[count - FIRST])};
        types[count] = type;
    }
    const struct tokenizer_keys keys = {
        .vocabulary = {.tokens = tokens, .types = types, .token_count = count, .scores = pieces ? scores : NULL},
        .pre = {(const uint8_t *)"gpt-2", 5},
        .begin = TOKEN_NONE,
        .end = TOKEN_NONE};
    struct tokenizer *t;
    char why[CONFIG_WHY_SIZE] = "";
    if (tokenizer_new(&t, &keys, why)) fail_msg("%s", why);
    return t;
}

static void each_family_has_its_marks(void **state)
{
    static const struct {
        const char *names[NAMES];  // what stands before, behind, where it is missing; what ends it; others
        uint32_t ends;
        enum token_type type;
        bool pieces;
    } cases[] = {
        {{"<|fim_prefix|>", "<|fim_suffix|>", "<|fim_middle|>", "<|endoftext|>", "<|fim_pad|>", "<|im_end|>"},
         2,
         TOKEN_OWN,
         false},
        {{"<fim_prefix>", "<fim_suffix>", "<fim_middle>", "<|endoftext|>", "<fim_pad>", "<file_sep>", "<issue_start>"},
         3,
         TOKEN_CONTROL,
         false},
        {{"<｜fim▁begin｜>", "<｜fim▁hole｜>", "<｜fim▁end｜>", "<｜end▁of▁sentence｜>", "<|EOT|>"},
         1,
         TOKEN_OWN,
         false},
        {{"▁<PRE>", "▁<SUF>", "▁<MID>", "▁<EOT>"}, 1, TOKEN_NORMAL, true},
        {{"▁<PRE>", "▁<SUF>", "▁<MID>", "▁<EOT>"}, 1, TOKEN_CONTROL, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct tokenizer *t = tokenizer_of(cases[i].names, cases[i].type, cases[i].pieces);
        struct infill marks;
        if (!infill_find(t, &marks)) fail_msg("%s isn't found", cases[i].names[0]);
        assert_int_equal(marks.before, FIRST);
        assert_int_equal(marks.behind, FIRST + 1);
        assert_int_equal(marks.missing, FIRST + 2);
        assert_int_equal(marks.ends.count, cases[i].ends);
        for (uint32_t k = 0; k < marks.ends.count; k++) assert_int_equal(marks.ends.tokens[k], FIRST + 3 + k);
        tokenizer_close(t);
    }
    static const char *const half[] = {"<|fim_prefix|>", "<|fim_suffix|>", "<fim_middle>", NULL};
    struct tokenizer *t = tokenizer_of(half, TOKEN_CONTROL, false);
    assert_false(infill_find(t, &(struct infill){0}));
    tokenizer_close(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_family_has_its_marks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
