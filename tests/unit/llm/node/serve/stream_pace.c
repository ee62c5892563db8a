// How far answers run ahead of clients that read at once, slowly, or not at all, in a time of their own.
#include "llm/node/serve/http/stream_pace.h"

#include "unit_test.h"

enum { PIECE = 250, HEAD = 300, SECOND = 1000 };  // bytes of a token's piece, and of what comes before all

// A model that writes a token a millisecond while it may, and a client that reads `each_ms` so many bytes.
struct talk {
    struct stream_pace pace;
    uint64_t now_ms, sent, read, looks;
    uint32_t written, allowed, rested;
};

static void go_on(struct talk *t, uint64_t until_ms, uint64_t bytes, uint64_t each_ms)
{
    for (; t->now_ms < until_ms && !stream_pace_gone(&t->pace, t->now_ms); t->now_ms++) {
        if (t->now_ms % each_ms == 0) t->read = t->sent - t->read > bytes ? t->read + bytes : t->sent;
        if (t->written < t->allowed)
            t->sent += PIECE, t->written++;
        else
            t->rested++;
        if (!stream_pace_due(&t->pace, t->allowed - t->written, t->now_ms)) continue;
        t->looks++;
        if (stream_pace_look(&t->pace, t->sent - HEAD, t->sent - t->read, t->now_ms))
            t->allowed = t->written + t->pace.ahead;
    }
}

static struct talk begin(void)
{
    struct talk t = {.pace = stream_pace_new(0), .now_ms = 5, .sent = HEAD};
    t.allowed = t.pace.ahead;
    return t;
}

static void who_reads_never_waits(void **state)
{
    struct talk t = begin();
    go_on(&t, 4 * SECOND, UINT64_MAX / 2, 2);
    assert_int_equal(t.pace.ahead, STREAM_PACE_MOST);
    assert_in_range(t.rested, 0, 2);  // until the head is read
    assert_true(t.looks < t.written / 16);
}

static void who_never_reads_gets_nothing_and_is_let_go(void **state)
{
    struct talk t = begin();
    go_on(&t, 2ull * STREAM_PACE_PATIENCE_S * SECOND, 0, 1);
    assert_int_equal(t.written, 0);
    assert_in_range(t.now_ms, STREAM_PACE_PATIENCE_S * SECOND, (STREAM_PACE_PATIENCE_S + 1ull) * SECOND);
    assert_true(t.looks < 2 * STREAM_PACE_PATIENCE_S);
}

static void who_reads_slowly_gets_all_of_it_so_fast(void **state)
{
    struct talk t = begin();
    go_on(&t, 3ull * STREAM_PACE_PATIENCE_S * SECOND, 10 * PIECE, 60 * SECOND);
    assert_false(stream_pace_gone(&t.pace, t.now_ms));
    assert_true(t.read >= 25ull * 10 * PIECE);
    assert_true(t.sent - t.read <= (STREAM_PACE_MOST + STREAM_PACE_UNREAD / PIECE + 1ull) * PIECE);
}

static void who_comes_back_gets_the_rest(void **state)
{
    struct talk t = begin();
    t.read = HEAD;
    go_on(&t, 500 * SECOND, 0, 1);
    assert_int_equal(t.written, STREAM_PACE_FIRST);
    go_on(&t, 503 * SECOND, UINT64_MAX / 2, 2);
    assert_true(t.written > 1000);
}

// Marks and halves of characters are tokens, and no text.
static void tokens_without_text_are_read(void **state)
{
    struct stream_pace p = stream_pace_new(0);
    for (uint64_t now_ms = 0; now_ms < 100; now_ms++) assert_true(stream_pace_look(&p, 1000, 0, now_ms));
}

static void a_stream_says_something(void **state)
{
    struct stream_pace p = stream_pace_new(7);
    assert_int_equal(stream_pace_silence(&p, 8), STREAM_PACE_SILENCE_MS - 1);
    assert_int_equal(stream_pace_silence(&p, 7 + STREAM_PACE_SILENCE_MS), 0);
    assert_int_equal(stream_pace_silence(&p, 7 + STREAM_PACE_SILENCE_MS), STREAM_PACE_SILENCE_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stream_says_something),
        cmocka_unit_test(who_reads_never_waits),
        cmocka_unit_test(who_never_reads_gets_nothing_and_is_let_go),
        cmocka_unit_test(who_reads_slowly_gets_all_of_it_so_fast),
        cmocka_unit_test(who_comes_back_gets_the_rest),
        cmocka_unit_test(tokens_without_text_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
