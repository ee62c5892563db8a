// Work that fails, and will again.
#include <string.h>

#include "gossip/level.h"
#include "world.h"

enum { PEERS = 3, SOON_MS = 15000 };

static void open_failing(enum core_err a, enum core_err b, enum core_err c)
{
    more.fails[0] = a;
    more.fails[1] = b;
    more.fails[2] = c;
    more.level = LEVEL_NOW;
    open_world(PEERS, 2000);
}

static void close_failing(void)
{
    close_world();
    more = (struct more){0};
}

static void assert_ended(uint32_t index, enum core_err why)
{
    const struct run_status s = status_of(index);
    assert_int_equal(s.head->state, RUN_CANCELLED);
    assert_int_equal(s.failure.err, why);
    assert_int_equal(s.failure.work, more.lost ? WORK_FETCH : WORK_TRAIN);
}

void work_that_fails_everywhere_ends_the_run(void **state)
{
    open_failing(CORE_ERR_NON_FINITE, CORE_ERR_NON_FINITE, CORE_ERR_NON_FINITE);
    pass(SOON_MS);
    for (uint32_t i = 0; i < PEERS; i++) assert_ended(i, CORE_ERR_NON_FINITE);
    close_failing();
    open_failing(CORE_ERR_NO_MEMORY, CORE_ERR_NO_MEMORY, CORE_ERR_NO_MEMORY);
    pass(SOON_MS);
    for (uint32_t i = 0; i < PEERS; i++) assert_ended(i, CORE_ERR_NO_MEMORY);
    close_failing();
}

// One machine's fault, and an error that passes, are nobody else's.
void work_that_somebody_can_do_goes_on(void **state)
{
    open_failing(CORE_ERR_NON_FINITE, CORE_ERR_OK, CORE_ERR_OK);
    run_to(1, 3, 60000);
    pass(SOON_MS);
    assert_int_equal(status_of(1).head->state, RUN_DONE);
    assert_int_equal(status_of(1).failure.err, CORE_ERR_OK);
    close_failing();
    open_failing(CORE_ERR_IO, CORE_ERR_IO, CORE_ERR_IO);
    pass(SOON_MS);
    assert_int_equal(status_of(0).head->state, RUN_RUNNING);
    memset(more.fails, 0, sizeof more.fails);
    run_to(0, 3, 60000);
    close_failing();
}

void who_is_away_may_have_what_the_others_lack(void **state)
{
    open_failing(CORE_ERR_NO_MEMORY, CORE_ERR_NO_MEMORY, CORE_ERR_OK);
    kill_node(2);
    pass(2 * SOON_MS);
    assert_int_equal(status_of(0).head->state, RUN_RUNNING);
    wake_node(2);
    run_to(2, 1, 60000);
    close_failing();
}

// It may lie with a member of the mesh that sleeps: for ten minutes.
void a_lost_text_is_waited_for(void **state)
{
    more.lost = true;
    open_failing(CORE_ERR_OK, CORE_ERR_OK, CORE_ERR_OK);
    pass(500000);
    for (uint32_t i = 0; i < PEERS; i++) assert_int_equal(status_of(i).head->state, RUN_RUNNING);
    pass(110000);
    for (uint32_t i = 0; i < PEERS; i++) assert_ended(i, CORE_ERR_UNREACHABLE);
    close_failing();
}
