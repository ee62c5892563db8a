// The thread pool's wake-ups. The caller and one helper take turns, and a stand-in for the futex knows who sleeps.
#include "unit_test.h"

#include <linux/futex.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/check.h"
#include "core/pool.h"

// The trap flag of x86 raises SIGTRAP after each instruction. Elsewhere the helper's turns lie only between the calls.
#if !defined(__x86_64__) || __has_feature(thread_sanitizer) || __has_feature(address_sanitizer)
#define SET_TRAP_FLAG(is_on) (void)(is_on)
#else
#include <x86intrin.h>
#define SET_TRAP_FLAG(is_on) __writeeflags((__readeflags() & ~0x100ULL) | ((is_on) ? 0x100 : 0))
#endif

static sem_t callers_turn, helpers_turn;
static _Atomic bool is_asleep, has_ended;
static _Atomic int steps_to_turn;

static void hand_over(sem_t *theirs, sem_t *own)
{
    sem_post(theirs);
    while (sem_wait(own)) continue;
}

// The helper's turn ends where a sleeper is most easily missed: before the system compares the word.
long syscall(long number, ...)
{
    va_list more;
    va_start(more, number);
    const _Atomic uint32_t *word = va_arg(more, const _Atomic uint32_t *);
    const int operation = va_arg(more, int);
    const uint32_t value = va_arg(more, uint32_t);
    va_end(more);
    check(number == SYS_futex);
    if (operation == FUTEX_WAKE_BITSET_PRIVATE) is_asleep = false;
    if (operation != FUTEX_WAIT_BITSET_PRIVATE || has_ended) return 0;
    hand_over(&callers_turn, &helpers_turn);
    for (is_asleep = *word == value; is_asleep && !has_ended;) hand_over(&callers_turn, &helpers_turn);
    return 0;
}

static void count_step(int number)
{
    if (!--steps_to_turn) hand_over(&helpers_turn, &callers_turn);
}

static void count_call(void *calls, uint32_t thread)
{
    ++*(uint32_t *)calls;
}

// The helper gets a turn after each of an offer's instructions, one per round. It must then still hear the next offer.
static void no_wake_up_is_lost(void **state)
{
    struct pool *pool;
    uint32_t calls = 0;
    assert_int_equal(sem_init(&callers_turn, 0, 0) | sem_init(&helpers_turn, 0, 0), 0);
    assert_int_equal(sigaction(SIGTRAP, &(struct sigaction){.sa_handler = count_step}, NULL), 0);
    assert_int_equal(pool_open((struct pool_options){.threads = 2}, &pool), CORE_ERR_OK);
    while (sem_wait(&callers_turn)) continue;
    for (int step = 1; steps_to_turn <= 0; step++) {
        steps_to_turn = step;
        SET_TRAP_FLAG(true);
        pool_offer(pool, 2, count_call, &calls);
        SET_TRAP_FLAG(false);
        assert_true(pool_await(pool, 1));
        hand_over(&helpers_turn, &callers_turn);

        calls = 0;
        pool_offer(pool, 2, count_call, &calls);
        hand_over(&helpers_turn, &callers_turn);
        assert_true(pool_await(pool, 1));
        assert_int_equal(calls, 1);
    }
    has_ended = true;
    sem_post(&helpers_turn);
    pool_close(pool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_wake_up_is_lost)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
