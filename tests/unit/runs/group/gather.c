// Ways of a gather's pieces among eight members at two sites: how often they cross, and who is asked for lost ones.
#include <stdlib.h>

#include "runs/group/group_parts.h"
#include "unit_test.h"

enum { MEMBERS = 8, HALF = MEMBERS / 2, NOBODY = MEMBERS };

static struct member {
    struct core_key key;
    struct job_options options;
    struct job job;
    struct group_job g;
} * members;

static uint32_t crossed, sent;  // pieces
static uint32_t mute;           // the member whose messages are lost

// `bytes` are the part of each member in `givers`.
static void begin(uint64_t givers, uint64_t bytes)
{
    free(members);
    members = calloc(MEMBERS, sizeof *members);
    assert_non_null(members);
    crossed = sent = 0;
    mute = NOBODY;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct member *m = &members[i];
        m->key.id.bytes[0] = (uint8_t)i;
        m->options.key = &m->key;
        m->job.options = &m->options;
        m->g.job = &m->job;
        m->g.now.count = MEMBERS;
        m->g.sums.all = (1u << MEMBERS) - 1;
        m->g.at.call = (struct group_call){.what = GROUP_GATHER, .bytes = givers >> i & 1 ? bytes : 0};
        m->g.sums.bytes[i] = m->g.at.call.bytes;
        m->g.at.joined = STEP_DONE;
        m->g.at.head.set = m->g.sums.all;
        for (uint32_t k = 0; k < MEMBERS; k++) {
            m->g.at.head.part[k] = givers >> k & 1 ? bytes : 0;
            m->g.now.members[k] = (struct group_member){
                .of = {.id.bytes = {(uint8_t)k}, .slot = k, .site = 1 + k / HALF, .host.bytes = {(uint8_t)k}},
                .program_count = 1,
                .programs = {{1 + k, k}}};
        }
    }
}

static struct outbox open_outbox(void)
{
    struct outbox out;
    assert_int_equal(outbox_open(&out, 256, 1 << 16), CORE_ERR_OK);
    return out;
}

// Delivers the messages, and all that follow from them, and closes the outbox.
static void deliver(uint32_t from, struct outbox *out)
{
    for (size_t i = 0; i < out->count && from != mute; i++) {
        const struct message *m = &out->effects[i].message;
        const uint32_t to = out->effects[i].to.bytes[0];
        struct blob_expected expected;
        struct outbox next = open_outbox();
        if (m->type == MESSAGE_DATA_PULL) {
            assert_int_equal(blob_key_of_pull(&expected.key, &m->data_pull), CORE_ERR_OK);
            group_gather_send(&members[to].g, &members[from].key.id, &expected.key, &next);
        } else {
            assert_int_equal(blob_key_of_data(&expected.key, &m->data), CORE_ERR_OK);
            sent++;
            crossed += from / HALF != to / HALF;
            if (group_gather_data(&members[to].g, from, &m->data, &expected) == BLOB_WANTED)
                group_gather_stored(&members[to].g, &m->data, &next);
        }
        deliver(to, &next);
    }
    outbox_close(out);
}

static uint32_t complete(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < MEMBERS; i++) count += group_gather_complete(&members[i].g);
    return count;
}

static void hand_over(void)
{
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct outbox out = open_outbox();
        group_gather_hand_over(&members[i].g, &out);
        deliver(i, &out);
    }
}

static void ask(uint32_t tries)
{
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct outbox out = open_outbox();
        members[i].g.at.tries = tries;
        group_gather_ask(&members[i].g, &out);
        deliver(i, &out);
    }
}

static void each_piece_crosses_once(void **state)
{
    begin(0xff, 1000);
    hand_over();
    assert_true(complete() == MEMBERS && crossed == MEMBERS && sent == MEMBERS * (MEMBERS - 1));
    begin(1, 3 * (uint64_t)GROUP_PIECE);  // a broadcast
    hand_over();
    assert_true(complete() == MEMBERS && crossed == 3 && sent == 3 * (MEMBERS - 1));
}

static void a_lost_piece_crosses_once_more(void **state)
{
    begin(1, 1000);
    mute = 0;
    hand_over();
    mute = NOBODY;
    ask(0);
    assert_true(complete() == MEMBERS && crossed == 1);
}

static void a_silent_entry_is_bypassed(void **state)
{
    begin(1, 1000);
    mute = HALF;
    hand_over();
    ask(0);
    assert_int_equal(complete(), HALF + 1);
    ask(10);
    assert_int_equal(complete(), MEMBERS);
}

static void only_the_owner_and_the_entry_may_send_a_piece(void **state)
{
    const uint8_t size[8] = {100};
    const struct message_data m = {.kind = BLOB_PART, .slot = 0, .proof = {size, sizeof size}};
    struct blob_expected expected = {.key.kind = BLOB_PART};
    begin(1, 100);
    for (uint32_t from = 0; from < MEMBERS; from++)
        assert_int_equal(group_gather_data(&members[MEMBERS - 1].g, from, &m, &expected),
                         from == 0 || from == HALF ? BLOB_WANTED : BLOB_UNWANTED);
}

static int tear_down(void **state)
{
    free(members);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_piece_crosses_once),
        cmocka_unit_test(a_lost_piece_crosses_once_more),
        cmocka_unit_test(a_silent_entry_is_bypassed),
        cmocka_unit_test(only_the_owner_and_the_entry_may_send_a_piece),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
