// A holder's answers to its leader, without a world around it.
#include "unit_test.h"

#include "hip/arrays/holder/holding.h"

static void instruct(struct array_holding *h, enum array_message_type type)
{
    array_holding_take(h, &(struct array_message){type, .from = ARRAY_LEADER});
}

static uint32_t count_last_frames(const struct array_holding *h)
{
    uint32_t count = 0;
    for (struct slice frames = array_stream_pending(&h->out); frames.size;) {
        enum warm_frame_kind kind;
        (void)warm_frames_next(&frames, &kind);
        count += kind == WARM_LAST;
    }
    return count;
}

// A MARK and the next EPOCH may come in one read. An open call would keep an idle loop in its member's slot for good.
static void a_new_epoch_leaves_no_call_open(void **state)
{
    struct array_holding h = {0};
    instruct(&h, MESSAGE_MARK);
    instruct(&h, MESSAGE_MARK);
    instruct(&h, MESSAGE_EPOCH);
    instruct(&h, MESSAGE_MARK);
    (void)array_holding_advance(&h, 1);
    assert_null(h.failure);
    assert_int_equal(count_last_frames(&h), 3);
    array_holding_free(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_new_epoch_leaves_no_call_open)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
