// Instructions of GPUs' images where threads wait for each other or divide, and the loop that has all barriers as one.
#include "hip/user/passes/gpu_code.h"

#include <elf.h>

#include "hip/user/compiler/toolchain.h"
#include "hip/user/passes/ptx_stores.h"
#include "unit/hip/user/harness.h"

// From AMD's manuals of instructions: the first word of each, and the bits of it that name it.
#define S_BARRIER    0xbf8a0000, 0xffffffff  // in CDNA and RDNA 2
#define V_MUL_HI_U32 0xd56a0000, 0xffff0000  // in RDNA 2, as is the next
#define V_CNDMASK    0x02000000, 0xfe000000

static struct built b;

static struct slice image_of(const char *target, const char *body)
{
    char source[1024];
    built_free(&b);
    snprintf(source, sizeof source,
             "__global__ void k(unsigned *v, const unsigned short *size, int n) {\n"
             "    __shared__ unsigned s[128]; const int t = threadIdx.x; %s }",
             body);
    build(&b, source, 128, 1, 1u << kernel_target_find(target), false);
    return b.bundle.images[0].code;
}

static uint32_t count_in_ptx(struct slice image, const char *name)
{
    uint32_t count = 0;
    for (const char *at = (const char *)image.data; (at = strstr(at, name)); at++) count++;
    return count;
}

// Among the words of the code object's executable segment.
static uint32_t count_in_code(struct slice image, uint32_t wanted, uint32_t mask)
{
    Elf64_Ehdr head;
    uint32_t count = 0, word;
    memcpy(&head, image.data, sizeof head);
    for (size_t k = 0; k < head.e_phnum; k++) {
        Elf64_Phdr segment;
        memcpy(&segment, image.data + head.e_phoff + k * sizeof segment, sizeof segment);
        for (size_t at = 0; segment.p_flags & PF_X && at < segment.p_filesz; at += sizeof word) {
            memcpy(&word, image.data + segment.p_offset + at, sizeof word);
            count += (word & mask) == wanted;
        }
    }
    return count;
}

#define WARP_SUM "unsigned x = v[t]; for (int by = 16; by; by /= 2) x += __shfl_down(x, by); v[t] = x;"

static void a_shuffle_of_a_whole_warp_is_one_instruction(void **state)
{
    struct slice ptx = image_of("sm_75", "s[t] = t; __syncthreads(); if (t < 32) { v += s[n]; " WARP_SUM " }");
    assert_int_equal(count_in_ptx(ptx, "shfl.sync"), 5);
    assert_int_equal(count_in_ptx(ptx, "vote."), 0);
    ptx = image_of("sm_75", "if (v[t + 128]) return; " WARP_SUM);
    assert_int_equal(count_in_ptx(ptx, "shfl.sync"), 5);
    assert_in_range(count_in_ptx(ptx, "vote."), 1, 5);
    // Threads that skip the shuffles wait at the barrier, so all must find out who is where.
    ptx = image_of("sm_75", "if (v[t + 128]) { " WARP_SUM " } __syncthreads();");
    assert_true(count_in_ptx(ptx, "mycel_place"));
}

static void a_wave_has_one_barrier_where_its_threads_part(void **state)
{
    static const char by_warp[] = "if (t < 32) { s[t] = v[0]; __syncthreads(); v[t] = s[127 - t]; }\n"
                                  "else { s[t] = n; __syncthreads(); v[t + 9] += s[t - 32]; }";
    static const char early[] = "if (t >= n) { s[t] = 7; return; } s[t] = t; __syncthreads(); v[t] = s[127 - t];\n"
                                "__syncthreads(); s[t] = n;";
    static const char together[] = "if (t >= n) return; if (t & 1) s[t] = t; __syncthreads(); v[t] = s[127 - t];\n"
                                   "__syncthreads(); s[t] = n; __syncthreads(); v[t] += s[1];";
    assert_int_equal(count_in_code(image_of("gfx942", by_warp), S_BARRIER), 1);
    assert_int_equal(count_in_code(image_of("gfx1030", by_warp), S_BARRIER), 2);  // its waves are warps
    assert_int_equal(count_in_code(image_of("gfx1030", early), S_BARRIER), 1);
    assert_int_equal(count_in_code(image_of("gfx1030", together), S_BARRIER), 3);
}

// The exact division refines its reciprocal by multiplying integers. A shuffle chooses between its value and 0.
static void amds_division_and_shuffle_rely_on_no_luck(void **state)
{
    assert_true(count_in_code(image_of("gfx1030", "v[t] = (v[t] >> 8) % size[t];"), V_MUL_HI_U32));
    const struct slice image = image_of("gfx1030", "if (t < n) v[t] = __shfl(v[t], size[t]);");
    assert_true(count_in_code(image, V_CNDMASK) + count_in_code(image, 0xd5480000, 0xfffe0000));  // or v_bfe
}

static struct slice run_tool(struct toolchain *t, enum toolchain_program program, const char *flags, struct slice input)
{
    struct slice output;
    if (toolchain_run(t, program, "test", flags, input, &output, b.request.log)) fail_msg("%s", b.request.log);
    return output;
}

// Each barrier takes the values that the thread has stored so far into a hash, so their order shows.
static void the_loop_of_one_barrier_keeps_a_threads_course(void **state)
{
    static const char source[] =
        "static volatile unsigned long seen, hash, *words;\n"
        "extern \"C\" __attribute__((noinline)) void barrier() {\n"
        "    hash = hash * 1000003 + seen, words[4] = words[3]; }\n"
        "typedef float pair __attribute__((vector_size(8)));\n"
        "extern \"C\" void mycel_kernel(unsigned long *call) { unsigned long n = call[2], a = 1, c = 2, own[9] = {};\n"
        "    pair f = {1, 2}; seen = hash = 0, words = call;\n"
        "    for (unsigned long i = 0; i < n; i++) { const unsigned long old = a; a = c, c = old + i;\n"
        "        own[i * n & 7] += a, f = f * 0.5f + f[i & 1];\n"
        "        switch ((a ^ i) & 7) { case 0: seen = a; barrier(); break; case 3: continue; case 5: c++;\n"
        "            case 6: for (unsigned long k = 0; k < (i & 3); k++) seen = k + old, barrier(), c ^= own[k]; }\n"
        "        if (f[0] > 50) { seen = f[1], barrier(), f = pair{1, 3}; } }\n"
        "    barrier(); call[3] = hash + a + c + own[n & 7]; }";
    static struct toolchain t;
    struct slice modules[2];
    uint64_t results[2][40];
    built_free(&b);
    b.request = (struct kernel_request){.file = "k.hip"};
    assert_int_equal(toolchain_find(&t, &b.request), CORE_ERR_OK);
    assert_int_equal(toolchain_prepare(&t, b.request.log), CORE_ERR_OK);
#ifdef __aarch64__
#define FLAGS "--target=aarch64-linux-gnu -O2 -fPIC -fvisibility=hidden -fno-stack-protector -ffp-contract=off -w"
#else
#define FLAGS "--target=x86_64-linux-gnu -O2 -fPIC -fvisibility=hidden -fno-stack-protector -ffp-contract=off -w"
#endif
    modules[0] = run_tool(&t, TOOLCHAIN_CLANG, "-x c++ -S -emit-llvm " FLAGS,
                          (struct slice){(const uint8_t *)source, sizeof source - 1});
    assert_int_equal(kernel_amd_correct(modules[0], "@barrier", &modules[1]), CORE_ERR_OK);
    assert_true(count_in_ptx(modules[0], "call void @barrier(") >= 4);
    assert_int_equal(count_in_ptx(modules[1], "call void @barrier("), 1);
    for (int k = 0; k < 2; k++) {
        struct kernel_cpu cpu;
        const struct slice object = run_tool(&t, TOOLCHAIN_CLANG, "-x ir -c " FLAGS, modules[k]);
        const struct slice image =
            run_tool(&t, TOOLCHAIN_LINKER, "-shared -Bsymbolic -s -z norelro -e mycel_kernel", object);
        assert_int_equal(kernel_cpu_open(&cpu, image), CORE_ERR_OK);
        for (uint64_t n = 0; n < 40; n++) {
            struct kernel_call call = {.values = {n}};
            kernel_cpu_run(&cpu, &call, 1, false);
            results[k][n] = call.values[1];
            assert_int_equal(call.values[2], k ? call.values[1] : 0);  // in the loop, a barrier follows the last store
        }
        kernel_cpu_close(&cpu);
        free((void *)(uintptr_t)object.data), free((void *)(uintptr_t)image.data),
            free((void *)(uintptr_t)modules[k].data);
    }
    assert_memory_equal(results[0], results[1], sizeof *results);
    assert_int_not_equal(results[0][38], results[0][39]);
    toolchain_close(&t);
}

static void no_store_takes_the_low_bytes_of_a_float_register(void **state)
{
    const struct slice image = image_of("sm_75", "((unsigned char *)v)[t] = __float_as_uint(n + 12582912.0f);");
    assert_int_equal(count_in_ptx(image, "and.b32 %narrow0, %r"), 1);
    assert_int_equal(count_in_ptx(image, "], %narrow0;"), 1);
}

static void only_wider_registers_get_a_mask(void **state)
{
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    ptx_mask_stores("\tst.global.b32 [%rd1], %r1;\n\tst.v2.b16 [%rd1+2], {%rs1, %rd20};\n\tret;", to);
    assert_int_equal(fclose(to), 0);
    assert_string_equal(text,
                        "\tst.global.b32 [%rd1], %r1;\n\t{\n\t.reg .b64 %narrow0;\n"
                        "\tand.b64 %narrow0, %rd20, 65535;\n\tst.v2.b16 [%rd1+2], {%rs1, %narrow0};\n\t}\n\tret;");
    free(text);
}

static void loops_with_a_stride_have_four_loads_in_flight(void **state)
{
    struct slice ptx = image_of("sm_75", "unsigned x = 0; for (int i = t; i < n; i += gridDim.x) x += v[i]; v[t] = x;");
    assert_int_equal(count_in_ptx(ptx, "ld.global.b32") + count_in_ptx(ptx, "ld.global.u32"), 4 + 1);
    ptx =
        image_of("sm_75", "unsigned x = 0; _Pragma(\"unroll 1\") for (int i = t; i < n; i += 9) x += v[i]; v[t] = x;");
    assert_int_equal(count_in_ptx(ptx, "ld.global.b32") + count_in_ptx(ptx, "ld.global.u32"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_store_takes_the_low_bytes_of_a_float_register),
        cmocka_unit_test(only_wider_registers_get_a_mask),
        cmocka_unit_test(a_shuffle_of_a_whole_warp_is_one_instruction),
        cmocka_unit_test(loops_with_a_stride_have_four_loads_in_flight),
        cmocka_unit_test(a_wave_has_one_barrier_where_its_threads_part),
        cmocka_unit_test(amds_division_and_shuffle_rely_on_no_luck),
        cmocka_unit_test(the_loop_of_one_barrier_keeps_a_threads_course),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
