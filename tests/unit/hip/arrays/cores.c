// The thread pool, and a queue without a peer. Functions of this file stand for kernels.
#include "unit_test.h"

#include <fenv.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/common/calls.h"
#include "hip/arrays/cores/cores.h"
#include "core/pool.h"
#include "hip/user/formats/buffers.h"
#include "native_kernel.h"

enum { BLOCKS = 5000, CALLERS = 3, BYTES = 300001 };

static struct array_cores *cores;
static struct array_job ended;
static uint8_t counts[BLOCKS], *guarded;
static uint32_t wrong;

static void on_own_thread(void (*function)(void *context))
{
    pthread_t thread;
    assert_int_equal(setenv("MYCEL_CORES", "4", 1), 0);
    cores = array_cores_open(NULL, NULL);
    assert_non_null(cores);
    assert_true(array_thread_start(&thread, function, NULL));
    pthread_join(thread, NULL);
    array_cores_close(cores);
}

static void count_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    for (uint32_t block = first; block < first + count; block++) counts[block]++;
}

static void run_many_jobs(void *context)
{
    for (uint32_t k = 0; k < 600; k++) {
        struct array_job job = {.run = count_blocks, .first = k % 7, .count = 1 + k * 37 % (BLOCKS - 7)};
        job.expected_ns = (uint64_t[]){0, 1, 9000, 1000000}[k % 4];
        job.help_until_ns = k % 5 == 0;  // long ago
        memset(counts, 0, sizeof counts);
        array_cores_run(cores, &job);
        wrong += job.end != JOB_RAN;
        for (uint32_t block = 0; block < BLOCKS; block++) wrong += counts[block] != (block - job.first < job.count);
    }
}

static void each_block_runs_once(void **state)
{
    on_own_thread(run_many_jobs);
    assert_int_equal(wrong, 0);
}

static _Atomic uint32_t arrived;
static uint32_t first_blocks[4];

// No core goes on before all have begun, so none has taken another's first piece.
static void note_first_block(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    if (first_blocks[core] != UINT32_MAX) return;
    first_blocks[core] = first;
    for (arrived++; arrived < ((const struct array_job *)context)->width;) sched_yield();
}

static void run_jobs_again(void *context)
{
    struct array_job job = {.run = note_first_block, .context = &job, .count = BLOCKS, .expected_ns = 1000000};
    for (job.widest = 4; job.widest > 1; job.widest--) {
        for (int again = 0; again < 3; again++) {
            memset(first_blocks, 0xff, sizeof first_blocks);
            arrived = 0;
            array_cores_run(cores, &job);
            for (uint32_t core = 0; core < 4; core++)
                wrong += first_blocks[core] != (core < job.widest ? BLOCKS * core / job.widest : UINT32_MAX);
        }
    }
}

static void each_core_begins_with_the_same_blocks(void **state)
{
    on_own_thread(run_jobs_again);
    assert_int_equal(wrong, 0);
}

enum { THREADS = 5, ROUNDS = 200 };
static uint32_t rounds[THREADS], lags[THREADS];

static void keep_step(void *pool, uint32_t thread)
{
    rounds[thread]++;
    pool_barrier(pool);
    lags[thread] += rounds[(thread + 1) % THREADS] != rounds[thread];
}

// Without spinning, each wait is a sleep.
static void all_threads_of_a_pool_run_a_job_and_meet(void **state)
{
    struct pool *pool;
    assert_int_equal(pool_open((struct pool_options){.threads = THREADS}, &pool), CORE_ERR_OK);
    for (int round = 0; round < ROUNDS; round++) pool_run(pool, keep_step, pool);
    pool_close(pool);
    for (int thread = 0; thread < THREADS; thread++) assert_true(rounds[thread] == ROUNDS && !lags[thread]);
}

static void stray_in_last_block(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    if (first + count == BLOCKS) *(volatile uint8_t *)(guarded + 1) = 1;
}

static void run_stray_job(void *context)
{
    ended = (struct array_job){.run = stray_in_last_block, .count = BLOCKS};
    array_cores_run(cores, &ended);
    run_many_jobs(NULL);
}

static void a_fault_ends_only_its_job(void **state)
{
    guarded = kernel_memory_map(1, false);
    on_own_thread(run_stray_job);
    assert_true(ended.end == JOB_FAULTED && ended.signal == SIGSEGV && ended.address == (uintptr_t)(guarded + 1));
    assert_int_equal(wrong, 0);
    kernel_memory_unmap(guarded, 1);
}

// Returns NULL if all was right.
static void *use_queue(void *q)
{
    uint8_t *given = malloc(BYTES), *got = malloc(BYTES);
    bool is_right = given && got;
    for (int round = 0; round < 20 && is_right; round++) {
        struct mycel_array *a, *b = NULL;
        for (int i = 0; i < BYTES; i++) given[i] = (uint8_t)(i * 7 + round);
        is_right = !mycel_array_open(q, BYTES, 0, &a) && !mycel_array_open(q, BYTES, 64, &b) &&
                   !mycel_array_write(a, 0, given, BYTES) && !mycel_array_copy(b, 0, a, 0, BYTES) &&
                   !mycel_array_copy(b, 5, b, 0, BYTES - 5) && !mycel_array_fill(b, 1, 9, 3);
        mycel_array_close(a);
        memmove(given + 5, given, BYTES - 5);
        memset(given + 1, 9, 3);
        is_right = is_right && !mycel_array_read(b, 0, got, BYTES) && memcmp(got, given, BYTES) == 0;
        mycel_array_close(b);
    }
    free(given);
    free(got);
    return is_right ? NULL : q;
}

static void threads_share_a_queue_that_their_arrays_outlive(void **state)
{
    struct mycel_queue *q;
    struct mycel_array *last;
    pthread_t threads[CALLERS];
    size_t offset;
    assert_int_equal(mycel_queue_open(NULL, &q), MYCEL_OK);
    for (int i = 0; i < CALLERS; i++) assert_int_equal(pthread_create(&threads[i], NULL, use_queue, q), 0);
    for (int i = 0; i < CALLERS; i++) {
        void *failed;
        pthread_join(threads[i], &failed);
        assert_null(failed);
    }
    assert_int_equal(mycel_array_open(q, 100, 256, &last), MYCEL_OK);
    assert_int_equal(mycel_array_address(last) % 256, 0);
    assert_true(mycel_array_at(q, mycel_array_address(last) + 100, &offset) == last && offset == 100);
    assert_null(mycel_array_at(q, mycel_array_address(last) + 101, &offset));
    mycel_queue_close(q);
    assert_int_equal(mycel_array_fill(last, 0, 0, 1), MYCEL_USAGE);
    mycel_array_close(last);
}

static struct {
    pthread_t thread;
    int rounding;
    _Atomic uint32_t count;
    bool faults;
} ran;

static void note_thread(const struct kernel_call *call, uint32_t count, void *stacks, uint32_t reverse)
{
    ran.thread = pthread_self();
    ran.rounding = fegetround();
    if (ran.faults) *(volatile uint8_t *)(guarded + 1) = 1;
    ran.count++;
}

static bool runs_on_caller(struct mycel_queue *q, const struct mycel_call *call)
{
    assert_false(mycel_queue_call(q, call) || mycel_queue_wait(q));
    assert_int_equal(ran.rounding, FE_TONEAREST);
    return pthread_equal(ran.thread, pthread_self());
}

// The queue's thread may be faster now and then, so this waits for a launch that it isn't.
static void a_program_runs_the_launches_that_it_waits_for(void **state)
{
    struct mycel_queue *q;
    sigset_t faults, before;
    assert_int_equal(mycel_queue_open(NULL, &q), MYCEL_OK);
    const struct mycel_call call = native_call(q, note_thread, 1);
    for (int k = 0; k < 20; k++) assert_false(runs_on_caller(q, &call));
    q->takes_help = true;
    fesetround(FE_UPWARD);
    for (int on_caller = 0, tries = 0; on_caller < 20; tries++) {
        assert_true(tries < 100000);
        q->prompt_waits = 100;  // as after a loop, however slow this machine is
        on_caller += runs_on_caller(q, &call);
    }
    assert_int_equal(fegetround(), FE_UPWARD);
    fesetround(FE_TONEAREST);

    // A launch that nobody waits for runs all the same.
    const uint32_t count = ran.count;
    q->prompt_waits = 100;
    assert_int_equal(mycel_queue_call(q, &call), MYCEL_OK);
    while (ran.count == count) sched_yield();

    // A fault would end the process if this thread blocked its signal.
    sigemptyset(&faults);
    sigaddset(&faults, SIGSEGV);
    pthread_sigmask(SIG_BLOCK, &faults, &before);
    q->prompt_waits = 100;
    assert_false(runs_on_caller(q, &call));
    pthread_sigmask(SIG_SETMASK, &before, NULL);

    guarded = kernel_memory_map(1, false);
    ran.faults = true;
    q->prompt_waits = 100;
    assert_int_equal(mycel_queue_call(q, &call), MYCEL_OK);
    assert_int_equal(mycel_queue_wait(q), MYCEL_FAULT);
    kernel_memory_unmap(guarded, 1);
    mycel_code_close(call.code);
    mycel_queue_close(q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_block_runs_once),
        cmocka_unit_test(each_core_begins_with_the_same_blocks),
        cmocka_unit_test(all_threads_of_a_pool_run_a_job_and_meet),
        cmocka_unit_test(a_fault_ends_only_its_job),  // cmocka has set its own handlers since the first test
        cmocka_unit_test(threads_share_a_queue_that_their_arrays_outlive),
        cmocka_unit_test(a_program_runs_the_launches_that_it_waits_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
