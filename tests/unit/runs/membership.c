// Who belongs to a run next, by what its members wish: newcomers get places while there are any, also one that somebody
// has left.
#include "runs/membership.h"

#include <string.h>

#include "unit_test.h"

static bool nobody_gone(void *job, const struct core_id *id)
{
    (void)job, (void)id;
    return false;
}

static enum gossip_state all_alive(void *context, const struct core_id *id)
{
    (void)context, (void)id;
    return GOSSIP_ALIVE;
}

static struct core_id id_of(uint8_t n)
{
    return (struct core_id){{n}};
}

static void newcomers_wait_for_a_place(void **state)
{
    const uint8_t seed[CORE_SEED_SIZE] = {1};
    const struct core_key key = sign_key_from_seed(seed);
    const struct job_options options = {.key = &key, .state_of = all_alive};
    const struct chain_options chain = {.key = &key, .job = {.gone = nobody_gone}};
    struct job job = {.options = &options, .now_ms = 10};
    assert_int_equal(chain_open(&job.chain, &chain, 10), CORE_ERR_OK);
    struct run_member now[RUN_MEMBERS_MAX] = {{.id = id_of(1), .slot = 0}, {.id = id_of(2), .slot = 1}},
                      after[RUN_MEMBERS_MAX];
    const struct membership head = {now, 2};
    for (uint8_t n = 3; n < 7; n++) run_requests_enter_heard(&job.requests, &(struct run_enter){.id = id_of(n)}, 10);
    static const uint32_t places[] = {1, 2, 3, 5, RUN_MEMBERS_MAX}, members[] = {2, 2, 3, 5, 6};
    for (uint32_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        struct membership next = {after, 2};
        memcpy(after, now, sizeof after);
        membership_grant(&job, &head, &next, places[i]);
        assert_int_equal(next.count, members[i]);
        assert_true(membership_follows(&head, &head, &next) && membership_known(&job, &head, &next));
    }
    // Somebody leaves: who asked to enter has the place, by the same manifest or the next.
    const struct core_id second = id_of(2);
    run_requests_enter_heard(&job.requests, &(struct run_enter){.id = second, .leaving = true}, 10);
    struct membership next = {after, 2};
    memcpy(after, now, sizeof after);
    membership_grant(&job, &head, &next, 2);
    membership_grant(&job, &head, &next, 2);
    assert_int_equal(next.count, 2);
    assert_int_equal(run_members_find(after, 2, &second), UINT32_MAX);
    chain_close(job.chain);
}

// `apart`: to how many the ways go over others.
static uint32_t who_sums(const uint32_t *classes, const uint32_t *apart, uint32_t count)
{
    struct run_member members[RUN_MEMBERS_MAX] = {{0}};
    uint32_t sum = 0;
    for (uint32_t i = 0; i < count; i++) members[i].weight = classes[i];
    run_members_choose(members, apart, count);
    for (uint32_t i = 0; i < count; i++) sum |= (uint32_t)members[i].dialable << i;
    return sum;
}

// By classes of bandwidth; 0: not measured.
static void those_sum_whose_lines_keep_up(void **state)
{
    static const uint32_t apart[4];
    static const struct {
        uint32_t count, classes[4];
        uint32_t sum;  // bit i: member i
    } cases[] = {
        {4, {0, 0, 0, 0}, 15},
        {4, {32, 32, 16, 32}, 15},
        {4, {64, 8, 8, 8}, 1},           // three uploads of 5 Mbit/s beside 50: it is done alone before they are
        {4, {16, 8, 8, 8}, 15},          // .. and beside 10
        {4, {64, 0, 8, 32}, 11},         // nobody measured the second one
        {4, {8192, 128, 128, 128}, 15},  // fast ones hold up nobody
        {2, {64, 32}, 1},
        {1, {8}, 1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(who_sums(cases[i].classes, apart, cases[i].count), cases[i].sum);
}

// What the busiest line sends by members.h, with each choice of who sums: the least is right.
static void the_busiest_line_carries_least(void **state)
{
    static const struct {
        uint32_t count, apart[7], sum;
    } cases[] = {
        {4, {0, 2, 1, 1}, 13},           // one home that only the first one reaches costs the others nothing
        {4, {0, 0, 1, 1}, 3},            // two without a way to each other leave it to the others
        {3, {0, 1, 1}, 1},               // .. but for one alone that is less work than carrying
        {7, {0, 2, 2, 2, 5, 1, 4}, 47},  // all kinds of homes
        {4, {3, 1, 1, 1}, 14},           // nobody is reached who sums
        {3, {2, 2, 2}, 7},
        {2, {1, 1}, 3},
    };
    static const uint32_t unknown[7];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const uint32_t n = cases[i].count, sum = who_sums(unknown, cases[i].apart, n);
        assert_int_equal(sum, cases[i].sum);
        double least = 1e9, chosen = 0;
        for (uint32_t set = 1; set < 1u << n; set++) {
            uint32_t k = 0, carried = 0;
            for (uint32_t m = 0; m < n; m++) {
                k += set >> m & 1;
                carried += (set >> m & 1) * cases[i].apart[m];
            }
            const double sent = (2.0 * (n - 1) + (k - 1) + 3.0 * carried) / k;
            if (set == sum) chosen = sent;
            if (sent < least) least = sent;
        }
        assert_true(chosen <= least + 1e-9);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(newcomers_wait_for_a_place),
                                       cmocka_unit_test(those_sum_whose_lines_keep_up),
                                       cmocka_unit_test(the_busiest_line_carries_least)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
