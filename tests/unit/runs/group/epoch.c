// When an operation that stands still begins again: soon, but not while its data is on a slow line.
#include <stdlib.h>

#include "runs/group/group_parts.h"
#include "unit_test.h"

enum { MEMBERS = 4, MINUTE_MS = 60000, SLOW_LINE = 50 };

static bool witness;  // a decider without programs, whose host and line nobody knows

// How long a GiB of floats may stand still among four members on so many hosts, whose lines have this class.
static uint64_t wait_ms(uint32_t hosts, uint32_t line)
{
    struct group_job *g = calloc(1, sizeof *g);
    assert_non_null(g);
    g->now.count = MEMBERS + witness;
    g->now.members[MEMBERS].of.host.bytes[1] = 1;
    for (uint32_t i = 0; i < MEMBERS; i++) g->now.members[i].program_count = 1;
    for (uint32_t i = 0; i < MEMBERS; i++)
        g->now.members[i].of = (struct run_member){.slot = i, .weight = line, .host.bytes = {(uint8_t)(i % hosts)}};
    g->call = (struct group_call){.what = GROUP_REDUCE, .type = EXCHANGE_F32, .count = GROUP_BYTES_MAX / 4};
    const uint64_t ms = group_part_ms(g, SLOW_LINE);
    free(g);
    return ms;
}

static void a_sum_of_a_gib_begins_again_soon(void **state)
{
    assert_true(wait_ms(1, 0) < 1000);
    assert_true(wait_ms(2, 0) < 2 * MINUTE_MS);
    assert_true(wait_ms(2, 0) >= MEMBERS * (GROUP_PART / SLOW_LINE));  // nobody knows the lines
    assert_true(wait_ms(2, run_line_class(6250)) < 5000);              // 50 Mbit/s
}

static void a_witness_makes_nobody_wait(void **state)
{
    witness = true;
    assert_true(wait_ms(1, 0) < 1000);
    assert_true(wait_ms(2, run_line_class(6250)) < 5000);
    witness = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_sum_of_a_gib_begins_again_soon),
                                       cmocka_unit_test(a_witness_makes_nobody_wait)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
