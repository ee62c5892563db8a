// Launches with atomics on arrays, on three cores. Their results are compared with those of plain loops.
#include "unit_test.h"

#include <math.h>
#include <sched.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/cores/private_copies.h"
#include "hip/user/device/operations.inc"
#include "native_kernel.h"

enum {
    BLOCKS = 96,
    TIMED_BLOCKS = 2,  // the engine's first slice
    BYTES = 40000,
    CHANGES = 500,  // of a block
    SLOW_NS = 1000000,
    ATOMIC = KERNEL_USE_WRITES | KERNEL_USE_ATOMICS | KERNEL_USE_COMMUTES,
};
#define PATIENCE_NS UINT64_C(30000000000)

static struct mycel_queue *queue;
static struct {
    uint8_t merge;
    bool awaits_help;
    int64_t stray;  // if not 0, a helper also changes this byte
    const void *array;
    _Atomic bool has_help;
    _Atomic uint32_t next_block, disorders;
} launch;

static uint64_t scrambled(uint64_t x)
{
    x = (x ^ x >> 31) * UINT64_C(0x9e3779b97f4a7c15);
    return (x ^ x >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
}

static size_t element_size(void)
{
    return launch.merge & KERNEL_REDUCE_WIDE ? 8 : 4;
}

static void change_integer(void *at, uint64_t value)
{
    const uint32_t unused = 64 - 8 * (uint32_t)element_size();
    uint64_t old = 0;
    memcpy(&old, at, element_size());
    old <<= unused;
    value <<= unused;
    const uint64_t results[] = {[KERNEL_REDUCE_NONE] = 3 * old + value,
                                [KERNEL_REDUCE_ADD] = old + value,
                                [KERNEL_REDUCE_SIGNED_MIN] = (uint64_t)MIN((int64_t)old, (int64_t)value),
                                [KERNEL_REDUCE_UNSIGNED_MIN] = MIN(old, value),
                                [KERNEL_REDUCE_SIGNED_MAX] = (uint64_t)MAX((int64_t)old, (int64_t)value),
                                [KERNEL_REDUCE_UNSIGNED_MAX] = MAX(old, value),
                                [KERNEL_REDUCE_AND] = old & value,
                                [KERNEL_REDUCE_OR] = old | value,
                                [KERNEL_REDUCE_XOR] = old ^ value};
    memcpy(at, &(uint64_t){results[launch.merge & ~KERNEL_REDUCE_WIDE] >> unused}, element_size());
}

// Large terms cancel each other between the first blocks and the last ones, which other cores run. An element's total
// is the number of blocks, and a sum that rounds on its way loses that.
static void add_reals(uint8_t *bytes, uint32_t block)
{
    for (size_t k = 0; k < CHANGES; k++) {
        const double large = ldexp(block < BLOCKS / 2 ? 1 : -1, (int)(k % 3 * 40 + block % 2 * 30));
        kernel_cpu_adder(bytes + k * element_size(), large, (uint32_t)element_size(), block);
        kernel_cpu_adder(bytes + k * element_size(), 1, (uint32_t)element_size(), block);
    }
}

static void change_block(uint8_t *bytes, uint32_t block)
{
    if ((launch.merge & ~KERNEL_REDUCE_WIDE) == KERNEL_REDUCE_REALS) {
        add_reals(bytes, block);
        return;
    }
    for (uint64_t k = (uint64_t)block * CHANGES; k < (uint64_t)(block + 1) * CHANGES; k++)
        change_integer(bytes + scrambled(k) % (BYTES / element_size()) * element_size(), scrambled(~k));
}

// The timed blocks are slow, so that sharing pays. Then core 0 waits for a helper, so that one surely takes part.
static void pace_block(uint32_t block, bool is_helper)
{
    const uint64_t began_ns = array_clock_ns();
    launch.disorders += launch.next_block++ != block;
    if (is_helper) launch.has_help = true;
    while (block < TIMED_BLOCKS && array_clock_ns() < began_ns + SLOW_NS) continue;
    while (block == TIMED_BLOCKS && launch.awaits_help && !launch.has_help && array_clock_ns() < began_ns + PATIENCE_NS)
        sched_yield();
}

static void change_array(const struct kernel_call *call, uint32_t count, void *stacks, uint32_t reverse)
{
    uint8_t *bytes = (uint8_t *)(uintptr_t)call->values[0];
    for (uint32_t block = call->first_block; block < call->first_block + count; block++) {
        pace_block(block, bytes != launch.array);
        change_block(bytes, block);
        if (launch.stray && bytes != launch.array) *(volatile uint8_t *)(bytes + launch.stray) = 1;
    }
}

static int open_queue(void **state)
{
    return setenv("MYCEL_CORES", "3", 1) || mycel_queue_open(NULL, &queue);
}

static int close_queue(void **state)
{
    mycel_queue_close(queue);
    return 0;
}

static struct mycel_array *array_of(const void *bytes)
{
    struct mycel_array *a;
    assert_int_equal(mycel_array_open(queue, BYTES, 0, &a), MYCEL_OK);
    assert_int_equal(mycel_array_write(a, 0, bytes, BYTES), MYCEL_OK);
    return a;
}

// Its second parameter is only read.
static int run_on(struct mycel_array *a, struct mycel_array *read, native_entry *entry, uint16_t traits, uint32_t flags)
{
    const struct native_parameter parameters[] = {{ATOMIC, launch.merge}, {0, 0}};
    struct mycel_call call = {native_kernel(queue, entry, parameters, 2),
                              {BLOCKS, 1, 1},
                              flags,
                              2,
                              {{MYCEL_VALUE_ARRAY, 0, a}, {MYCEL_VALUE_ARRAY, 0, read}}};
    call.code->traits = traits;
    launch.array = a->memory.bytes;
    launch.has_help = false;
    launch.next_block = launch.disorders = 0;
    assert_int_equal(mycel_queue_call(queue, &call), MYCEL_OK);
    mycel_code_close(call.code);
    return mycel_queue_wait(queue);
}

static void compare_with_a_loop(bool is_also_read, uint16_t traits)
{
    static uint8_t expected[BYTES], got[BYTES];
    for (size_t k = 0; k < BYTES; k++) expected[k] = (uint8_t)(scrambled(k + launch.merge) >> 56);
    struct mycel_array *a = array_of(expected);
    assert_int_equal(run_on(a, is_also_read ? a : NULL, change_array, traits, 0), MYCEL_OK);
    assert_int_equal(launch.has_help, launch.awaits_help);
    for (uint32_t block = 0; block < BLOCKS; block++) change_block(expected, block);
    assert_int_equal(mycel_array_read(a, 0, got, BYTES), MYCEL_OK);
    assert_memory_equal(got, expected, BYTES);
    mycel_array_close(a);
}

// Later launches take over the copies of earlier ones.
static void cores_merge_their_copies_of_integers(void **state)
{
    launch.awaits_help = true;
    for (int merge = KERNEL_REDUCE_ADD; merge <= KERNEL_REDUCE_XOR; merge++) {
        for (int wide = 0; wide <= KERNEL_REDUCE_WIDE; wide += KERNEL_REDUCE_WIDE) {
            launch.merge = (uint8_t)(merge | wide);
            compare_with_a_loop(false, 0);
        }
    }
}

static void sums_of_floats_stay_exact_across_cores(void **state)
{
    static float floats[BYTES / sizeof(float)] = {0.5f, [CHANGES] = -0.0f};
    static double doubles[BYTES / sizeof(double)] = {0.5, [CHANGES] = -0.0};
    void *const both[] = {floats, doubles};
    launch.awaits_help = true;
    for (int wide = 0; wide < 2; wide++) {
        struct mycel_array *a = array_of(both[wide]);
        launch.merge = KERNEL_REDUCE_REALS | wide * KERNEL_REDUCE_WIDE;
        assert_int_equal(run_on(a, NULL, change_array, KERNEL_TRAIT_RUNNING_SUMS, 0), MYCEL_OK);
        assert_true(launch.has_help);
        assert_int_equal(mycel_array_read(a, 0, both[wide], BYTES), MYCEL_OK);
        mycel_array_close(a);
    }
    for (int k = 0; k < CHANGES; k++) assert_true(floats[k] == BLOCKS + 0.5 * !k && doubles[k] == floats[k]);
    assert_true(signbit(floats[CHANGES]) && signbit(doubles[CHANGES]));
}

static void a_stray_atomic_in_a_copy_names_the_array(void **state)
{
    static const uint8_t zeros[BYTES];
    static const int64_t strays[] = {-4, BYTES, INT64_C(4) << 32 | 8, -(1 << 20)};
    static const char *const causes[] = {"before 'p0'", "past the end of 'p0'", "below 0, into 'p0'", "before 'p0'"};
    launch.awaits_help = true;
    launch.merge = KERNEL_REDUCE_ADD;
    for (size_t k = 0; k < sizeof strays / sizeof *strays; k++) {
        struct mycel_array *a = array_of(zeros);
        launch.stray = strays[k];
        assert_int_equal(run_on(a, NULL, change_array, 0, 0), MYCEL_FAULT);
        assert_non_null(strstr(mycel_explain(), causes[k]));
        mycel_array_close(a);
        launch.stray = 0;
        compare_with_a_loop(false, 0);  // nothing of the failed launch is left in the copies
        // ThreadSanitizer leaves the signal blocked in a thread that has jumped out of its handler.
        assert_false(close_queue(NULL) || open_queue(NULL));
    }
}

static void blocks_keep_their_order_where_it_may_show(void **state)
{
    launch.awaits_help = false;
    launch.merge = KERNEL_REDUCE_NONE;
    compare_with_a_loop(false, 0);
    assert_int_equal(launch.disorders, 0);
    launch.merge = KERNEL_REDUCE_ADD;
    compare_with_a_loop(true, 0);
    compare_with_a_loop(false, KERNEL_TRAIT_SERIAL);
}

static void an_array_that_is_stored_under_two_names_gets_no_copies(void **state)
{
    static const uint8_t zeros[BYTES];
    struct mycel_array *bins = array_of(zeros), *marks = array_of(zeros), *keys = array_of(zeros);
    struct mycel_code code = {.uses = {{.flags = ATOMIC, .merge = KERNEL_REDUCE_ADD}, {.flags = KERNEL_USE_WRITES}}};
    struct array_operation *op = calloc(1, sizeof *op + 3 * sizeof *op->operands);
    struct private_copies copies = {0};
    op->code = &code;
    op->count = op->written = 3;
    op->operands[0].array = bins;
    op->operands[1].array = marks;
    for (int is_alias = 0; is_alias < 2; is_alias++) {
        op->operands[2].array = is_alias ? marks : keys;
        assert_int_equal(private_copies_find(&copies, op), !is_alias);
    }
    free(op);
    mycel_array_close(bins);
    mycel_array_close(marks);
    mycel_array_close(keys);
}

static void take_tickets(const struct kernel_call *call, uint32_t count, void *stacks, uint32_t reverse)
{
    const struct mycel_block_turn *status = stacks;
    uint32_t *words = (uint32_t *)(uintptr_t)call->values[0];
    for (uint32_t block = call->first_block; block < call->first_block + count; block++) {
        pace_block(block,
                   status->locks_atomics && block > TIMED_BLOCKS && !pthread_equal(pthread_self(), queue->thread));
        words[1 + block] = status->locks_atomics ? __atomic_fetch_add(words, 1, __ATOMIC_SEQ_CST) : words[0]++;
    }
}

static void old_values_are_shared_unless_a_launch_may_run_again(void **state)
{
    launch.merge = KERNEL_REDUCE_NONE;
    for (int is_on_mesh = 0; is_on_mesh < 2; is_on_mesh++) {
        uint32_t words[BYTES / sizeof(uint32_t)] = {0}, seen[BLOCKS] = {0};
        struct mycel_array *a = array_of(words);
        const uint32_t flags = MYCEL_CALL_PROGRAM | (is_on_mesh ? 0 : MYCEL_CALL_BLOCKS_MAY_RACE);
        launch.awaits_help = !is_on_mesh;
        assert_int_equal(run_on(a, NULL, take_tickets, KERNEL_TRAIT_SHOWS_ORDER | KERNEL_TRAIT_LOCKS, flags), MYCEL_OK);
        assert_int_equal(launch.has_help, !is_on_mesh);
        assert_int_equal(mycel_array_read(a, 0, words, BYTES), MYCEL_OK);
        for (uint32_t block = 0; block < BLOCKS; block++) {
            assert_true(is_on_mesh ? words[1 + block] == block : words[1 + block] < BLOCKS);
            assert_int_equal(seen[words[1 + block]]++, 0);
        }
        mycel_array_close(a);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cores_merge_their_copies_of_integers),
        cmocka_unit_test(sums_of_floats_stay_exact_across_cores),
        cmocka_unit_test(a_stray_atomic_in_a_copy_names_the_array),
        cmocka_unit_test(blocks_keep_their_order_where_it_may_show),
        cmocka_unit_test(an_array_that_is_stored_under_two_names_gets_no_copies),
        cmocka_unit_test(old_values_are_shared_unless_a_launch_may_run_again),
    };
    return cmocka_run_group_tests(tests, open_queue, close_queue);
}
