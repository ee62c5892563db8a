// Windows of a text in which little is learned, as of long letters with short answers: each holds some, and every token
// that is learned comes as often as another.
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/check.h"
#include "core/philox.h"
#include "llm/model/data.h"
#include "runs/train/update/streams.h"

enum { TOKENS = 5 * TEXT_INDEX_BLOCK + 77, CONTEXT = 16, BATCH = 200, EVERY = 1500, ANSWER = 3 };

static uint32_t tokens[TOKENS];
static struct text_index seen;
static const struct model_config config = {
    .family = FAMILY_LLAMA, .vocab = 5000, .context = CONTEXT, .batch = BATCH, .layers = 1};

static bool is_learned(uint64_t at)
{
    return at > 0 && !(tokens[at] & DATA_ONLY_READ);
}

// Answers of three tokens, one at the very end.
static struct dataset made(void)
{
    for (uint32_t i = 0; i < TOKENS; i++)
        tokens[i] = i % 4999 | ((TOKENS - 1 - i) % EVERY < ANSWER ? 0 : DATA_ONLY_READ);
    assert_int_equal(text_index_make(&seen, (const uint8_t *)tokens, TOKENS), CORE_ERR_OK);
    const struct dataset data = {.train = (const uint8_t *)tokens,
                                 .train_size = sizeof tokens,
                                 .held_out = (const uint8_t *)tokens,
                                 .held_out_size = sizeof tokens,
                                 .train_index = &seen,
                                 .held_out_index = &seen};
    return data_by_learned(&data, &config, true);
}

static void an_index_knows_what_is_learned(void **state)
{
    made();
    uint64_t number = 0;
    for (uint64_t at = 0; at < TOKENS; at++)
        if (is_learned(at)) assert_int_equal(text_index_find(&seen, (const uint8_t *)tokens, number++), at);
    assert_int_equal(seen.learned, number);
    assert_int_equal(seen.largest, 4998);
    assert_int_equal(seen.largest_at, 4998);
    text_index_free(&seen);
}

// docs/specs/numerics.md by the letter: the token of that number, and a place for it in the window.
static uint64_t start_of(uint32_t index)
{
    const struct philox_block b = stream_block(7, STREAM_DATA, (uint64_t)2 << 32 | 3, (uint64_t)4 << 16 | index);
    uint64_t number = (uint64_t)(((unsigned __int128)((uint64_t)b.word[1] << 32 | b.word[0]) * seen.learned) >> 64);
    uint64_t at = 0;
    while (!is_learned(at) || number-- > 0) at++;
    const uint64_t before = ((uint64_t)b.word[2] * CONTEXT >> 32) + 1, last = TOKENS - CONTEXT - 1;
    const uint64_t start = at < before ? 0 : at - before;
    return start > last ? last : start;
}

static void every_window_holds_something_to_learn(void **state)
{
    static uint32_t batch[BATCH][CONTEXT + 1];
    const struct dataset data = made();
    data_batch(&data, &config, 7, 2, 3, 4, (uint8_t *)batch);
    for (uint32_t i = 0; i < BATCH; i++) {
        uint32_t learned = 0;
        for (uint32_t t = 1; t <= CONTEXT; t++) learned += !(batch[i][t] & DATA_ONLY_READ);
        assert_in_range(learned, 1, ANSWER);
        assert_memory_equal(batch[i], tokens + start_of(i), sizeof batch[i]);
    }
    // Runs of older programs go by any window: here hardly one in 80 holds an answer.
    const struct dataset any = data_by_learned(&data, &config, false);
    uint32_t empty = 0;
    data_batch(&any, &config, 7, 2, 3, 4, (uint8_t *)batch);
    for (uint32_t i = 0; i < BATCH; i++) {
        uint32_t learned = 0;
        for (uint32_t t = 1; t <= CONTEXT; t++) learned += !(batch[i][t] & DATA_ONLY_READ);
        empty += learned == 0;
    }
    assert_in_range(empty, BATCH * 9 / 10, BATCH);
    text_index_free(&seen);
}

static void held_out_windows_hold_answers_too(void **state)
{
    const struct dataset data = made();
    uint64_t before = 0;
    for (uint64_t i = 0; i < 9; i++) {
        const uint64_t start = data_held_out_start(&data, &config, 9, i);
        uint32_t learned = 0;
        assert_true(start + CONTEXT < TOKENS && (i == 0 || start > before));
        for (uint32_t t = 1; t <= CONTEXT; t++) learned += is_learned(start + t);
        assert_in_range(learned, 1, ANSWER);
        before = start;
    }
    text_index_free(&seen);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_index_knows_what_is_learned),
        cmocka_unit_test(every_window_holds_something_to_learn),
        cmocka_unit_test(held_out_windows_hold_answers_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
