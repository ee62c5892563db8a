// Barriers and shuffles hold whatever the optimiser makes of the loops and branches around them.
#include "unit/hip/user/harness.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static struct ran r;
static struct built b;

// Threads leave the inner loop at different times. Clang would merge it with the outer one, at whose top it stands.
#define REJECTION(exchange)                                            \
    "__global__ void k(unsigned *out) { __shared__ unsigned s[32];\n"  \
    "    unsigned x = threadIdx.x + 1, last;\n"                        \
    "    do { do x = x * 69069 + 1; while (x >> 29); " exchange " }\n" \
    "    while (last / 256 % 4);\n"                                    \
    "    out[threadIdx.x] = last; }"
static const char by_barrier[] = REJECTION("s[threadIdx.x] = x; __syncthreads(); last = s[31]; __syncthreads();");
static const char by_shuffle[] = REJECTION("last = __shfl(x, 31);");

static void an_inner_loop_ends_before_its_threads_exchange(void **state)
{
    uint32_t x = 32;
    do x = x * 69069 + 1;
    while (x >> 29 || x / 256 % 4);
    for (int k = 0; k < 2; k++) {
        run_everywhere(&r, k ? by_shuffle : by_barrier, 32, 1, 32, WORDS("out=out:u32:1"), (struct slice){0});
        for (int t = 0; t < 32; t++) assert_int_equal(((uint32_t *)r.buffers[0])[t], x);
        ran_free(&r);
    }
}

// In both, thread t gets 63 - t from its opposite, which reaches the barrier an iteration later or not at all.
static void threads_that_skip_a_barrier_are_waited_for(void **state)
{
    static const char *const bodies[] = {
        "for (unsigned k = 0; k < n; k++) { if (k != t / 8 % 2) continue;\n"
        "    s[t] = t; __syncthreads(); out[t] = s[63 - t]; }",
        "if (t >= 8 * n) { s[t] = t; out[t] = 63 - t; return; }\n"
        "s[t] = t; __syncthreads(); out[t] = s[63 - t];",
    };
    for (size_t k = 0; k < sizeof bodies / sizeof *bodies; k++) {
        char source[512];
        snprintf(source, sizeof source,
                 "__global__ void k(int *out, unsigned n) { __shared__ int s[64]; const unsigned t = threadIdx.x; %s }",
                 bodies[k]);
        build(&b, source, 64, 1, 1u << (31 - __builtin_clz(kernel_cpu_targets())), false);
        run(&r, &b, 0, 64, WORDS("out=out:i32:1", "n=3"), (struct slice){0}, false);
        for (int t = 0; t < 64; t++) assert_int_equal(((int *)r.buffers[0])[t], 63 - t);
        ran_free(&r);
        built_free(&b);
    }
}

// A scan through volatile shared memory, as for GPUs whose warps keep step; and a sum in a warp that isn't whole.
static void a_warp_keeps_step_and_ended_threads_give_zero(void **state)
{
    run_everywhere(&r,
                   "__global__ void k(int *out) { __shared__ volatile int s[64]; const int t = threadIdx.x;\n"
                   "    s[t] = t;\n"
                   "    for (int by = 1; by < 32; by *= 2) if (t % 32 >= by) s[t] += s[t - by];\n"
                   "    if (t >= mycel_over) return;\n"
                   "    int sum = 1;\n"
                   "    for (int by = 16; by; by /= 2) sum += __shfl_down(sum, by);\n"
                   "    out[2 * t] = s[t], out[2 * t + 1] = __shfl(sum, 0) + __shfl_xor(t, 1, 64); }",
                   64, 1, 50, WORDS("out=out:i32:2"), (struct slice){0});
    const int *got = r.buffers[0];
    for (int t = 0, scan = 0; t < 50; t++, got += 2) {
        scan = t % 32 ? scan + t : t;
        assert_int_equal(got[0], scan);
        assert_int_equal(got[1], (t < 32 ? 32 : 18) + (t ^ 1));
    }
    ran_free(&r);
}

// `add` of the kernel below, in a warp whose threads all keep step. A thread that takes no part gives 0.
static void add_shuffled(unsigned v[32], uint32_t callers, unsigned bits)
{
    unsigned given[32];
    for (unsigned lane = 0; lane < 32; lane++) given[lane] = callers >> lane & 1 ? v[lane] : 0;
    for (unsigned lane = 0; lane < 32; lane++) v[lane] += callers >> lane & 1 ? 3 * given[lane ^ bits] : 0;
}

// The same call is reached from several places, and in different iterations.
static void a_part_of_a_warp_shuffles_while_the_rest_waits(void **state)
{
    run_everywhere(&r,
                   "__device__ void add(unsigned &v, int bits) { v += 3 * __shfl_xor((long)v, bits); }\n"
                   "__global__ void k(unsigned *out, int n) { const int lane = threadIdx.x % 32;\n"
                   "    unsigned v = threadIdx.x;\n"
                   "    if (lane < 16) v += 3 * __shfl_xor_sync(0xffff, v, 8);\n"
                   "    add(v, 16);\n"
                   "    if (lane < 8) add(v, 1); else if (lane < 20) add(v, 4);\n"
                   "    for (int k = 0; k < n; k++) if (lane / 8 != k) add(v, 9);\n"
                   "    int k = 0;\n"
                   "    while (k < lane / 8) { const int old = k++; if (old == lane % 2) continue; add(v, 10); }\n"
                   "    add(v, 31);\n"
                   "    out[threadIdx.x] = v; }",
                   64, 1, 64, WORDS("out=out:u32:1", "n=3"), (struct slice){0});
    for (unsigned first = 0; first < 64; first += 32) {
        unsigned v[32];
        for (unsigned lane = 0; lane < 32; lane++) v[lane] = first + lane;
        add_shuffled(v, 0xffff, 8);
        add_shuffled(v, ~0u, 16);
        add_shuffled(v, 0xff, 1);
        add_shuffled(v, 0xfff00, 4);
        for (int k = 0; k < 3; k++) add_shuffled(v, ~(0xffu << 8 * k), 9);
        add_shuffled(v, 0xaaaaaa00, 10);
        add_shuffled(v, 0x55550000, 10);
        add_shuffled(v, 0xff000000, 10);
        add_shuffled(v, ~0u, 31);
        assert_memory_equal((unsigned *)r.buffers[0] + first, v, sizeof v);
    }
    ran_free(&r);
}

// Each thread adds to its neighbour what it read before the warp met. Behind a bounds check, the vectoriser would
// otherwise take each lane's number from memory again.
static void an_atomic_uses_what_was_read_before_the_warp_met(void **state)
{
    run_everywhere(&r,
                   "__global__ void k(int *out) { __shared__ int s[64]; const unsigned t = threadIdx.x;\n"
                   "    s[t] = t + 1; __syncthreads();\n"
                   "    if (t < mycel_over) { const int own = s[t]; __syncwarp(); atomicAdd(&s[t ^ 1], own); }\n"
                   "    __syncthreads(); out[t] = s[t]; }",
                   64, 1, 64, WORDS("out=out:i32:1"), (struct slice){0});
    for (int t = 0; t < 64; t++) assert_int_equal(((int *)r.buffers[0])[t], (t + 1) + ((t ^ 1) + 1));
    ran_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_inner_loop_ends_before_its_threads_exchange),
        cmocka_unit_test(threads_that_skip_a_barrier_are_waited_for),
        cmocka_unit_test(a_warp_keeps_step_and_ended_threads_give_zero),
        cmocka_unit_test(a_part_of_a_warp_shuffles_while_the_rest_waits),
        cmocka_unit_test(an_atomic_uses_what_was_read_before_the_warp_met),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
