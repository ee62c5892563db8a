// An answer's text: whole letters, however many tokens write one, and nothing of a stop.
#include "llm/model/answer/question.h"

#include <stdlib.h>

#include "unit_test.h"
#include "unit/llm/model/byte_tokenizer.h"

// Has the bytes of `text` written, a token each, and takes what there is after `step` of them, as a stream does.
static void write_tokens(const struct tokenizer *t, const char *text, const char *stop, size_t step, char *out,
                         enum question_end *end)
{
    const size_t size = strlen(text);
    const float logits[1] = {0};
    struct question q = {
        .tokens = malloc(size * sizeof *q.tokens), .max_tokens = (uint32_t)size, .allowance = (uint32_t)size};
    if (stop) assert_true(stops_add(&q.stops, (struct slice){(const uint8_t *)stop, strlen(stop)}));
    size_t taken = 0;
    for (size_t i = 0; i < size && !q.end; i++) {
        question_write(&q, t, (uint8_t)text[i], logits, 1);
        if ((i + 1) % step && !q.end) continue;
        const struct slice piece = {q.output.text, q.output.size};
        if (piece.size && utf8_good(piece) != piece.size) fail_msg("a piece of '%s' is cut within a letter", text);
        if (piece.size) memcpy(out + taken, piece.data, piece.size);
        taken += piece.size;
        q.output.size = 0;
    }
    out[taken] = 0;
    *end = q.end;
    question_free(&q);
}

static void texts_are_whole_letters(void **state)
{
    static const struct {
        const char *text, *stop, *expected;
        enum question_end end;
    } cases[] = {
        {"gr\xc3\xbc\xc3\x9f", NULL, "gr\xc3\xbc\xc3\x9f", QUESTION_CUT},
        // `max_tokens` within a letter: it isn't written yet.
        {"K\xc3\xb6ln \xe6\x9d", NULL, "K\xc3\xb6ln ", QUESTION_CUT},
        {"\xf0\x9f\x98", NULL, "", QUESTION_CUT},
        // Bytes that are no text, also before one that goes on.
        {"a\xff\xe6\x9d!", NULL, "a\xef\xbf\xbd\xef\xbf\xbd!", QUESTION_CUT},
        {"\xe6\x9d\xb1\xe4\xba\xac, \xe5\xa4\xa7", "\xe4\xba\xac", "\xe6\x9d\xb1", QUESTION_STOPPED},
        {"\xe6\x9d\xb1\xe4\xba\xac", "\xe4\xba\xac.", "\xe6\x9d\xb1\xe4\xba\xac", QUESTION_CUT},
        // Half of what a stop begins with, and half a letter.
        {"\xc3\xa9\xe6\x9d", "\xe6\x9d\xb1", "\xc3\xa9", QUESTION_CUT},
    };
    struct tokenizer *t = tokenizer_of_bytes();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (size_t step = 1; step <= strlen(cases[i].text); step++) {
            char out[64];
            enum question_end end;
            write_tokens(t, cases[i].text, cases[i].stop, step, out, &end);
            assert_string_equal(out, cases[i].expected);
            assert_int_equal(end, cases[i].end);
        }
    tokenizer_close(t);
}

// What fills in a text ends by a token of its own, as by the model's; not where nothing is to end it.
static void other_tokens_end_it_too(void **state)
{
    struct tokenizer *t = tokenizer_of_bytes();
    for (int unending = 0; unending < 2; unending++) {
        struct question q = {.tokens = malloc(3 * sizeof *q.tokens),
                             .max_tokens = 3,
                             .allowance = 3,
                             .ignore_end = unending,
                             .ends = {{'x', '.'}, 2}};
        for (const char *at = "a.b"; *at && !q.end; at++) question_write(&q, t, (uint8_t)*at, (float[]){0}, 1);
        assert_int_equal(q.end, unending ? QUESTION_CUT : QUESTION_STOPPED);
        assert_int_equal(q.output.size, unending ? 3 : 1);
        question_free(&q);
    }
    tokenizer_close(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_are_whole_letters),
        cmocka_unit_test(other_tokens_end_it_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
