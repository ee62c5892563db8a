// The reach of a range of blocks: narrow for usual kernels, and never too narrow for any index.
#include "hip/user/formats/reach.h"

#include "unit/hip/user/harness.h"
#include "unit/hip/user/spans.h"

static struct built b;
static struct kernel_reach reach;

static void build_with_rows(const char *source, uint32_t x, uint32_t y, uint32_t targets)
{
    b.request = (struct kernel_request){.source = {(const uint8_t *)source, strlen(source)},
                                        .file = "k.hip",
                                        .block_x = x,
                                        .block_y = y,
                                        .rows = true,
                                        .targets = targets};
    if (kernel_compile(&b.request) || kernel_bundle_read(&b.bundle, b.request.bundle)) fail_msg("%s", b.request.log);
}

// Names the elements of 4 bytes within an array of `count`, as "0-9 20-29".
static const char *elements(const struct kernel_ranges *r, uint64_t count)
{
    static char text[512];
    size_t size = text[0] = 0;
    for (uint32_t k = 0; k < r->count; k++) {
        const struct kernel_range one = kernel_range_within(r->of[k], 0, 4 * count);
        if (one.end)
            size += (size_t)snprintf(text + size, sizeof text - size, "%s%lu-%lu", size ? " " : "", one.begin / 4,
                                     one.end / 4 - 1);
    }
    return text;
}

// Blocks 2 and 3 of 10, with 64 threads each; n is 600, and each array has 10,000 elements.
static void a_row_of_blocks_reaches_its_own_elements(void **state)
{
    build(
        &b,
        "struct P { float a; double b; int c[4]; };\n"
        "__global__ void k(int n, float *own, float *near, float *rows, float *ring, float *strided, float *led,\n"
        "                  const int *index, float *first, P *records, float *escapes, long *sink, int *bins) {\n"
        "    const int i = blockIdx.x * blockDim.x + threadIdx.x;\n"
        "    if (i >= n) return;\n"
        "    float sum = near[max(i - 1, 0)] + near[i + 1 < n ? i + 1 : 0] + ring[(i + 400) % n] + led[index[i]];\n"
        "    for (int k = 0; k < n / 60; k++) sum += rows[i * (n / 60) + k];\n"
        "    for (int k = i; k < 3 * n; k += (int)(gridDim.x * blockDim.x)) strided[k] = 1;\n"
        "    if (i == 0) first[77] = 1;\n"
        "    records[i].c[1] = 1, own[i] += sum, *sink = (long)escapes, atomicAdd(&bins[(unsigned char)index[i]], 1);\n"
        "}",
        64, 1, 0, false);
    kernel_reach_find(
        &reach, &b.bundle,
        &(struct kernel_call){.first_block = 2, .blocks = 10, .over = 640, .values = {600}, .grid = {10, 1, 1}}, 2);
    static const char *const wanted[][2] = {{"", ""},          {"128-255", "128-255"}, {"127-256", ""},
                                            {"1280-2559", ""}, {"0-55 528-599", ""},   {"", "128-255 768-1799"},
                                            {"0-9999", ""},    {"128-255", ""},        {"", ""},
                                            {"", "1029-2045"}, {"0-9999", ""},         {"", "0-1"},
                                            {"0-256", "0-256"}};
    for (uint32_t i = 0; i < sizeof wanted / sizeof *wanted; i++) {
        assert_string_equal(elements(&reach.read[i], 10000), wanted[i][0]);
        assert_string_equal(elements(&reach.written[i], 10000), wanted[i][1]);
    }
    built_free(&b);
}

// A plate of 64 x 64 in blocks of 16 x 16.
static void a_stencil_reaches_one_row_beyond_its_blocks(void **state)
{
    build_with_rows(
        "__global__ void k(int n, const float *now, float *next, const float *torus, float *flat) {\n"
        "    const int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y;\n"
        "    if (mycel_index() < mycel_over) flat[mycel_index()] = torus[(y + n - 1) % n * n + x];\n"
        "    if (x == 0 || y == 0 || x >= n - 1 || y >= n - 1) return;\n"
        "    const int i = y * n + x;\n"
        "    next[i] = now[i - n] + now[i + n] + now[i - 1] + now[i + 1]; }",
        16, 16, 0);
    struct kernel_call call = {.blocks = 16, .over = 4096, .values = {64}, .grid = {4, 4, 1}, .axes = {64, 64, 1}};
    kernel_reach_find(&reach, &b.bundle, &call, 8);
    assert_string_equal(elements(&reach.read[1], 4096), "1-2110");
    assert_string_equal(elements(&reach.written[2], 4096), "65-2046");
    assert_string_equal(elements(&reach.read[3], 4096), "0-1983 4032-4095");
    assert_string_equal(elements(&reach.written[4], 4096), "0-2047");
    call.first_block = 11;  // the end of a row, and the last row
    kernel_reach_find(&reach, &b.bundle, &call, 5);
    assert_string_equal(elements(&reach.written[4], 4096), "2096-4095");
    // A bundle without a program, or with a false one, proves nothing.
    uint8_t program[REACH_NODE_SIZE] = {REACH_ADD, 64};
    for (size_t size = 0; size <= sizeof program; size += sizeof program / 2) {
        b.bundle.reach = (struct slice){program, size};
        kernel_reach_find(&reach, &b.bundle, &call, 5);
        assert_string_equal(elements(&reach.written[2], 4096), "0-4095");
    }
    built_free(&b);
}

static uint32_t draw(uint32_t below)
{
    static uint64_t x = 1;
    return (uint32_t)((x = x * 6364136223846793005u + 1442695040888963407u) >> 33) % below;
}

// Of unsigned numbers, whose overflow is defined. Each `@` of a form is a further expression, and `#` a small number.
static void write_expression(FILE *to, uint32_t depth)
{
    static const char *const leaves[] = {
        "threadIdx.x", "threadIdx.y", "blockIdx.x", "blockIdx.y", "n",
        "#u",          "k",           "gridDim.x",  "(0u - #u)",  "(unsigned)mycel_index()"};
    static const char *const forms[] = {"(@ + @)",
                                        "(@ + @)",
                                        "(@ - @)",
                                        "(@ * @)",
                                        "(@ & @)",
                                        "(@ | @)",
                                        "(@ ^ @)",
                                        "(@ << #)",
                                        "(@ >> #)",
                                        "(@ & ~7u)",
                                        "(@ / #u)",
                                        "(@ % (n + #))",
                                        "min(@, @)",
                                        "(@ < @ ? @ : @)",
                                        "((int)@ >= (int)@ ? @ : @)",
                                        "(@ == @ ? @ : @)",
                                        "(@ - (@ < @ ? 0 : @))",
                                        "((long)(int)@ < (long)n * # ? @ : @)",
                                        "table[@ % 5]",
                                        "(unsigned)((int)@ % #)",
                                        "(unsigned)((int)@ / (int)(n + 1))",
                                        "(unsigned)((int)@ >> #)",
                                        "(unsigned)max((int)@, (int)@)",
                                        "(unsigned)(signed char)@"};
    const char *form =
        depth && draw(8) ? forms[draw(sizeof forms / sizeof *forms)] : leaves[draw(sizeof leaves / sizeof *leaves)];
    for (; *form; form++) {
        if (*form == '@')
            write_expression(to, depth - 1);
        else if (*form == '#')
            fprintf(to, "%u", 1 + draw(30));
        else
            fputc(*form, to);
    }
}

enum { INDICES = 24, TURNS = 4, THREADS = 8 * 2 * 4 };
#define MIDDLE (UINT64_C(1) << 48)  // of the arrays, where the arguments point

// Each index is recorded. It is used only behind a flag from memory, of which the proof knows nothing.
static char *random_kernel(void)
{
    static const char *const loops[] = {"unsigned k = 0; k < n % 5; k++",
                                        "int k = threadIdx.x; k < (int)n + 9; k += 5",
                                        "int k = n; k > (int)threadIdx.y; k -= 2",
                                        "int k = 9 * n; k > (int)threadIdx.x; k -= n + 1",
                                        "int k = blockIdx.x; k < 9ul * n; k += n + 1",
                                        "unsigned k = blockIdx.x; k < 9; k = 2 * k + 1"};
    char *text;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    fputs("constexpr unsigned table[5] = {3, 0u - 2, 40, 7, 1};\n"
          "__global__ void k(unsigned n, const int *flag, long *seen",
          to);
    for (int i = 0; i < INDICES; i++) fprintf(to, ", char *p%d", i);
    fprintf(to, ") { seen += (((blockIdx.y * 2 + blockIdx.x) * 2 + threadIdx.y) * 8 + threadIdx.x) * %d;\n",
            INDICES * TURNS);
    for (int i = 0; i < INDICES; i++) {
        fprintf(to, "{ int turn = 0; for (%s) { const unsigned a = ", loops[draw(sizeof loops / sizeof *loops)]);
        write_expression(to, 3);
        fprintf(to, "; const long at = (%s)a * %ul; if (", draw(2) ? "int" : "unsigned", draw(2) ? 1 : 200);
        fprintf(to, draw(2) ? "a %s " : "(int)a %s (int)", (const char *[]){"<", ">=", "!=", ">"}[draw(4)]);
        write_expression(to, 1);
        fprintf(to, ") { if (*flag) p%d[at] = 1; seen[%d + turn++ %% %d] = 2 * at + 1; } } }\n", i, i * TURNS, TURNS);
    }
    fputs("}\n", to);
    assert_int_equal(fclose(to), 0);
    return text;
}

static bool contains(const struct kernel_ranges *r, int64_t offset)
{
    for (uint32_t k = 0; k < r->count; k++)
        if (r->of[k].low <= offset && offset <= r->of[k].high) return true;
    return false;
}

static void random_indices_lie_within_their_reach(void **state)
{
    static int64_t seen[THREADS][INDICES][TURNS];
    static struct spans spans[INDICES];
    uint64_t checked = 0, narrow = 0;
    for (int kernel = 0; kernel < (getenv("MYCEL_FULL") ? 60 : 2); kernel++) {
        char *source = random_kernel();
        struct kernel_cpu cpu;
        build_with_rows(source, 8, 2, kernel_cpu_targets() & -kernel_cpu_targets());
        assert_int_equal(kernel_cpu_open(&cpu, b.bundle.images[0].code), CORE_ERR_OK);
        for (uint32_t trial = 0; trial < 200; trial++) {
            const uint32_t first = draw(4), blocks = 1 + draw(4 - first), flag = 0;
            const struct kernel_call call = {
                first, 4, 15 * 4, {draw(40), (uintptr_t)&flag, (uintptr_t)seen}, {2, 2, 1}, {15, 4, 1}};
            memset(seen, 0, sizeof seen);
            kernel_cpu_run(&cpu, &call, blocks, false);
            kernel_reach_find(&reach, &b.bundle, &call, blocks);
            for (uint32_t i = 0; i < INDICES; i++)
                spans[i].count = kernel_reach_spans(&reach, 3 + i, true, MIDDLE, 2 * MIDDLE, spans[i].of);
            for (uint32_t k = 0; k < THREADS * INDICES * TURNS; k++) {
                const uint32_t index = k / TURNS % INDICES;
                const int64_t noted = seen[k / TURNS / INDICES][index][k % TURNS];
                if (noted && (!contains(&reach.written[3 + index], (noted - 1) / 2) ||
                              !spans_have(&spans[index], MIDDLE + (uint64_t)((noted - 1) / 2))))
                    fail_msg("p%u[%ld] with n = %lu, blocks %u + %u of\n%s", index, (noted - 1) / 2, call.values[0],
                             first, blocks, source);
                checked += noted != 0;
                narrow += noted && !contains(&reach.written[3 + index], 1 << 30);
            }
        }
        kernel_cpu_close(&cpu);
        built_free(&b);
        free(source);
    }
    assert_true(checked > 10000 && narrow > checked / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_row_of_blocks_reaches_its_own_elements),
        cmocka_unit_test(a_stencil_reaches_one_row_beyond_its_blocks),
        cmocka_unit_test(random_indices_lie_within_their_reach),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
