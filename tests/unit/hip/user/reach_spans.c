// Spans of compiled kernels: a share of the grid needs nothing outside of them, and they hold little else.
#include "hip/user/compiler/queued.h"
#include "unit/hip/user/modules.h"
#include "unit/hip/user/spans.h"

enum { SHARES = 4, IN = 3, OUT = 4, ELEMENTS = 9 * 256 * 256 };
enum way { WAY_QUEUE, WAY_PROGRAM, WAY_CUT, WAYS };

struct example {
    const char *name, *tables, *body;
    uint32_t block[3], threads[3], sizes[3];  // the latter are nx, ny and nz; zeros: as `threads`
    uint32_t bytes;                           // of each array that the whole grid needs
};

#define PLATE(planes) {32, 8, 1}, {256, 256, 1}, {0}, 256 * 256 * 4 * (planes)
#define VOLUME        {16, 4, 4}, {128, 64, 64}, {0}, 128 * 64 * 64 * 4
#define STRIDING      {64, 1, 1}, {1024, 1, 1}, {500000, 1, 1}, 500000 * 4
#define TABLES(kind)  kind " cx[9] = {0, 1, 0, -1, 0, 1, -1, -1, 1}, cy[9] = {0, 0, 1, 0, -1, 1, 1, -1, -1};"
#define SEVEN_POINTS                                                                                 \
    "out[AT(x, y, z)] = in[AT(x, y, z)] + in[AT(xm, y, z)] + in[AT(xp, y, z)] + in[AT(x, ym, z)] + " \
    "in[AT(x, yp, z)] + in[AT(x, y, zm)] + in[AT(x, y, zp)];"
#define PULL(pragma)                                                                            \
    "float f[9], rho = 0;\n" pragma "\nfor (int q = 0; q < 9; q++)\n"                           \
    "    rho += f[q] = in[q * nx * ny + (y - cy[q] + ny) % ny * nx + (x - cx[q] + nx) % nx];\n" \
    "for (int q = 0; q < 9; q++) out[q * nx * ny + y * nx + x] = f[q] + rho * cx[q];"
#define PUSH(pragma)                                                                               \
    pragma "\nfor (int q = 0; q < 9; q++) {\n int u = x + cx[q], v = y + cy[q];\n"                 \
           "if (u < 0) u += nx; if (u >= nx) u -= nx; if (v < 0) v += ny; if (v >= ny) v -= ny;\n" \
           "out[(q * ny + v) * nx + u] = in[(q * ny + y) * nx + x]; }"

static const struct example examples[] = {
    {"stencil", "",
     "int i = y * nx + x;\n"
     "if (x > 0 && y > 0 && x < nx - 1 && y < ny - 1) out[i] = in[i] + in[i - 1] + in[i + 1] + in[i - nx] + in[i + "
     "nx];",
     PLATE(1)},
    {"Jacobi with periodic rows", "",
     "const int row = y + 1, column = x + 1;\n if (row >= ny - 1 || column >= nx - 1) return;\n"
     "const float mean = in[row * nx + column + 1] + in[row * nx + column - 1] + in[(row + 1) * nx + column] +\n"
     "                   in[(row - 1) * nx + column];\n out[row * nx + column] = mean;\n"
     "if (row == 1) out[(ny - 1) * nx + column] = mean;\n if (row == ny - 2) out[column] = mean;",
     PLATE(1)},
    {"volume with %", "#define AT(x, y, z) (((z) * ny + (y)) * nx + (x))",
     "int xm = (x + nx - 1) % nx, xp = (x + 1) % nx, ym = (y - 1 + ny) % ny, yp = (y + 1) % ny;\n"
     "int zm = (z + nz - 1) % nz, zp = (z + 1) % nz;" SEVEN_POINTS,
     VOLUME},
    {"volume with ?:", "#define AT(x, y, z) ((size_t)(z) * nx * ny + (y) * nx + (x))",
     "int xm = x ? x - 1 : nx - 1, xp = x + 1 == nx ? 0 : x + 1, ym = y > 0 ? y - 1 : ny - 1;\n"
     "int yp = y < ny - 1 ? y + 1 : 0, zm = z - 1 < 0 ? z - 1 + nz : z - 1, zp = z + 1 >= nz ? z + 1 - nz : z + "
     "1;" SEVEN_POINTS,
     VOLUME},
    {"pull", TABLES("constexpr int"), PULL(""), PLATE(9)},
    {"pull in a loop", TABLES("__device__ constexpr int"), PULL("#pragma nounroll"), PLATE(9)},
    {"pull by constant memory", TABLES("__constant__ const int"), PULL("#pragma nounroll"), PLATE(9)},
    {"push", "", TABLES("constexpr int") PUSH("\n#pragma unroll"), PLATE(9)},
    {"push in a loop", "", TABLES("const int") PUSH("\n#pragma nounroll"), PLATE(9)},
    {"push by bytes", TABLES("constexpr signed char"), PUSH("#pragma nounroll"), PLATE(9)},
    {"entry of the round before", TABLES("constexpr int"),
     "int before = 0;\n#pragma nounroll\nfor (int q = 0; q < 9; q++) {\n"
     "out[(q * ny + y) * nx + x] = in[(q * ny + (y + ny + before) % ny) * nx + (x + nx + cx[q]) % nx];\n"
     "before = cy[q]; }",
     PLATE(9)},
    {"more entries than cases", "#define Z 0, 0, 0, 0, 0, 0, 0, 0, 0\nconstexpr int t[38] = {1, Z, Z, Z, Z, -1};",
     "#pragma nounroll\nfor (int q = 0; q < 38; q++) out[y * nx + x] += in[(y + ny + t[q]) % ny * nx + x];", PLATE(1)},
    {"more choices than fit", "",
     "int u = x;\n#pragma unroll\nfor (int k = 0; k < 16; k++) u += ny - 256, u -= u < nx ? 0 : nx;\n"
     "out[y * nx + x] = in[y * nx + u];",
     PLATE(1)},
    {"transpose", "", "out[nz ? x * nx + y : y * nx + x] = in[y * nx + x] + x;", PLATE(1)},
    {"tiled transpose",
     "",
     "__shared__ float tile[32][33];\n x = blockIdx.x * 32 + threadIdx.x, y = blockIdx.y * 32 + threadIdx.y;\n"
     "for (int j = 0; j < 32; j += blockDim.y) tile[threadIdx.y + j][threadIdx.x] = in[(y + j) * nx + x];\n"
     "__syncthreads();\n x = blockIdx.y * 32 + threadIdx.x, y = blockIdx.x * 32 + threadIdx.y;\n"
     "for (int j = 0; j < 32; j += blockDim.y) out[(y + j) * ny + x] = tile[threadIdx.x][threadIdx.y + j];",
     {32, 8, 1},
     {512, 128, 1},
     {512, 512, 1},
     512 * 512 * 4},
    {"walls",
     "",
     "for (int k = x; k < ny; k += gridDim.x * blockDim.x)\n"
     "    out[k * nx] = in[k * nx + 1], out[k * nx + nx - 1] = in[k * nx + nx - 2];",
     {256, 1, 1},
     {256, 1, 1},
     {512, 1024, 1},
     1024 * 16},
    {"walls by four blocks",
     "",
     "for (int k = x; k < ny; k += blockDim.x * gridDim.x)\n"
     "    out[k * nx + 0] = out[k * nx + (nx - 1)] = in[k * nx] + in[k * nx + (nx - 1)];",
     {128, 1, 1},
     {1024, 1, 1},
     {512, 1024, 1},
     1024 * 8},
    {"int loop", "", "for (int i = x; i < nx; i += gridDim.x * blockDim.x) out[i] = in[i] + 1;", STRIDING},
    {"unsigned loop", "", "for (unsigned i = x; i < nx; i += gridDim.x * blockDim.x) out[i] = in[i] + 1;", STRIDING},
    {"size_t loop", "", "for (size_t i = x; i < nx; i += gridDim.x * blockDim.x) out[i] = in[i] + 1;", STRIDING},
    {"int loop up to a size_t", "",
     "const size_t n = (size_t)nx * ny;\n for (int i = x; i < n; i += gridDim.x * blockDim.x) out[i] = in[i] + 1;",
     STRIDING},
    {"unsigned loop up to a long", "",
     "const long n = (long)nx * ny;\n for (unsigned i = x; i < n; i += gridDim.x * blockDim.x) out[i] = in[i] + 1;",
     STRIDING},
    {"loop downwards", "", "for (int i = nx - 1 - x; i >= 0; i -= gridDim.x * blockDim.x) out[i] = in[i] + 1;",
     STRIDING},
};

#define D3Q19(kind)                                                                                                \
    kind " c[19][3] = {{0, 0, 0}, {1, 0, 0}, {-1, 0, 0}, {0, 1, 0}, {0, -1, 0}, {0, 0, 1}, {0, 0, -1}, {1, 1, 0}," \
         "{-1, -1, 0}, {1, -1, 0}, {-1, 1, 0}, {1, 0, 1}, {-1, 0, -1}, {1, 0, -1}, {-1, 0, 1}, {0, 1, 1},"         \
         "{0, -1, -1}, {0, 1, -1}, {0, -1, 1}};\n"
#define HERE  "((q * nz + z) * ny + y) * nx + x"
#define THERE "((q * nz + (z + nz + c[q][2]) % nz) * ny + (y + ny + c[q][1]) % ny) * nx + (x + nx + c[q][0]) % nx"
#define CELLS {16, 4, 4}, {64, 16, 16}, {0}, 64 * 16 * 16 * 4 * 19

static const struct example lattices[] = {
    {"D2Q9 pull", "", TABLES("const int") PULL(""), PLATE(9)},
    {"D2Q9 push", "", TABLES("const int") PUSH(""), PLATE(9)},
    {"D2Q9 pull with a guard", "",
     TABLES("const int") "const int n = nx;\n if (x >= n || y >= n) return;\n float f[9], rho = 0;\n"
                         "for (int k = 0; k < 9; k++) rho += f[k] = in[(k * n + (y + n - cy[k]) % n) * n + (x + n - "
                         "cx[k]) % n];\n"
                         "for (int k = 0; k < 9; k++) out[(k * n + y) * n + x] = f[k] + 0.5f * (rho / 9 - f[k]);",
     PLATE(9)},
    {"D2Q9 pull by bytes", TABLES("constexpr signed char"), PULL("#pragma nounroll"), PLATE(9)},
    {"D3Q19 pull", "", D3Q19("const int") "for (int q = 0; q < 19; q++) out[" HERE "] = in[" THERE "];", CELLS},
    {"D3Q19 push", D3Q19("constexpr int"), "for (int q = 18; q >= 0; q--) out[" THERE "] = in[" HERE "];", CELLS},
};

static struct built b;
static struct kernel_reach reach;
static float in[ELEMENTS], poisoned[ELEMENTS], out[ELEMENTS], wanted[ELEMENTS];

// ---- compiling ----

static void compile(const struct example *e, enum way way)
{
    static char source[4096];
    struct kernel_request *r = &b.request;
    snprintf(source, sizeof source,
             "%s\n__global__ void k(int nx, int ny, int nz, const float *in, float *out) {\n"
             "int x = blockIdx.x * blockDim.x + threadIdx.x, y = blockIdx.y * blockDim.y + threadIdx.y;\n"
             "int z = blockIdx.z * blockDim.z + threadIdx.z;\n%s\n}\n",
             e->tables, e->body);
    *r = (struct kernel_request){.source = {(const uint8_t *)source, strlen(source)},
                                 .file = "k.hip",
                                 .defines = {"MYCEL_UNTRACED"},
                                 .define_count = 1,
                                 .block_x = e->block[0],
                                 .block_y = e->block[1],
                                 .block_z = e->block[2],
                                 .rows = e->threads[1] > 1,
                                 .targets = kernel_cpu_targets() & -kernel_cpu_targets(),
                                 .plain = true,
                                 .cut = way == WAY_CUT};
    if (way == WAY_PROGRAM) make_module(r);
    if (kernel_compile_for_queue(r) || kernel_bundle_read(&b.bundle, r->bundle)) fail_msg("%s: %s", e->name, r->log);
    if (way == WAY_PROGRAM) free((void *)(uintptr_t)r->source.data);
}

// ---- shares ----

static void run_box(const struct kernel_cpu *cpu, struct kernel_call call, const struct kernel_box *box,
                    const float *from, float *to)
{
    call.values[IN] = (uintptr_t)from, call.values[OUT] = (uintptr_t)to;
    memset(to, 0, sizeof out);
    for (uint32_t z = box->begin[2]; z < box->end[2]; z++)
        for (uint32_t y = box->begin[1]; y < box->end[1]; y++) {
            call.first_block = (z * call.grid[1] + y) * call.grid[0] + box->begin[0];
            kernel_cpu_run(cpu, &call, box->end[0] - box->begin[0], false);
        }
}

// Copies the bytes of a parameter's spans, and zeroes the others. Returns their number; a byte may count twice.
static uint64_t copy_spans(uint32_t parameter, const float *from, float *to)
{
    struct spans all;
    uint64_t bytes = 0;
    all.count = kernel_reach_spans(&reach, parameter, parameter == OUT, 0, sizeof in, all.of);
    assert_true(spans_are_valid(&all, sizeof in));
    memset(to, 0, sizeof in);
    for (const struct kernel_span *s = all.of; s < all.of + all.count; s++)
        for (uint64_t at = s->begin, run; at < s->end; at += run + s->period - s->width) {
            run = s->period ? s->width - (at + s->period - s->phase) % s->period : s->end - at;
            if (run > s->end - at) run = s->end - at;
            memcpy((char *)to + at, (const char *)from + at, run);
            bytes += run;
        }
    return bytes;
}

static struct kernel_call call_of(const struct example *e)
{
    struct kernel_call call = {.blocks = 1, .over = 1};
    for (uint32_t axis = 0; axis < 3; axis++) {
        call.values[axis] = e->sizes[0] ? e->sizes[axis] : e->threads[axis];
        call.over *= call.axes[axis] = e->threads[axis];
        call.blocks *= call.grid[axis] = e->threads[axis] / e->block[axis];
    }
    return call;
}

// Returns the larger of its bytes read and written.
static uint64_t check_share(const struct kernel_cpu *cpu, const struct kernel_call *call, const struct kernel_box *box)
{
    kernel_reach_find_box(&reach, &b.bundle, call, box);
    const uint64_t read = copy_spans(IN, in, poisoned);
    run_box(cpu, *call, box, in, wanted);
    run_box(cpu, *call, box, poisoned, out);
    const uint64_t written = copy_spans(OUT, out, poisoned);
    assert_int_equal(memcmp(poisoned, wanted, sizeof wanted), 0);
    return read > written ? read : written;
}

static uint32_t count_wide_shares(const struct example *e, enum way way)
{
    const struct kernel_call call = call_of(e);
    struct kernel_cpu cpu;
    uint32_t wide = 0;
    compile(e, way);
    assert_int_equal(kernel_cpu_open(&cpu, b.bundle.images[0].code), CORE_ERR_OK);
    for (uint32_t k = 0; k < 3 * SHARES; k++) {
        const uint32_t axis = k / SHARES, share = k % SHARES, shares = call.grid[axis] > 1 ? SHARES : !axis;
        struct kernel_box box = {.end = {call.grid[0], call.grid[1], call.grid[2]}};
        if (share >= shares) continue;
        box.begin[axis] = call.grid[axis] / shares * share, box.end[axis] = call.grid[axis] / shares * (share + 1);
        const uint64_t bytes = check_share(&cpu, &call, &box), own = e->bytes / shares;
        if (bytes <= own * 6 / 5) continue;
        print_error("%s, way %d, axis %u, share %u: %lu bytes for %lu\n", e->name, way, axis, share, bytes, own);
        wide++;
    }
    kernel_cpu_close(&cpu);
    built_free(&b);
    return wide;
}

static void each_share_reaches_little_more_than_its_own(void **state)
{
    uint32_t wide = 0;
    for (uint32_t k = 0; k < sizeof examples / sizeof *examples; k++)
        for (enum way way = 0; way < WAYS; way++)
            if (getenv("MYCEL_FULL") || way == k % WAYS) wide += count_wide_shares(&examples[k], way);
    assert_int_equal(wide, 0);
}

// Counts the elements of a parameter's spans that lie outside of this share of each direction's plane or volume.
static uint64_t count_beyond(uint32_t parameter, uint64_t cells, uint32_t share)
{
    uint64_t count = 0;
    (void)copy_spans(parameter, in, poisoned);
    for (uint64_t k = 0; k < ELEMENTS; k++) count += poisoned[k] != 0 && k % cells / (cells / SHARES) != share;
    return count;
}

// Of D2Q9's directions 6 cross a row, and 10 of D3Q19's cross a layer.
static uint32_t count_wide_halos(const struct example *e, enum way way)
{
    const struct kernel_call call = call_of(e);
    const uint32_t axis = call.grid[2] > 1 ? 2 : 1;
    const uint64_t halo = call.over / call.axes[axis] * (axis == 2 ? 10 : 6);
    struct kernel_cpu cpu;
    uint32_t wide = 0;
    compile(e, way);
    assert_int_equal(kernel_cpu_open(&cpu, b.bundle.images[0].code), CORE_ERR_OK);
    for (uint32_t share = 0; share < SHARES; share++) {
        struct kernel_box box = {.end = {call.grid[0], call.grid[1], call.grid[2]}};
        box.begin[axis] = call.grid[axis] / SHARES * share, box.end[axis] = call.grid[axis] / SHARES * (share + 1);
        (void)check_share(&cpu, &call, &box);
        const uint64_t beyond = count_beyond(IN, call.over, share) + count_beyond(OUT, call.over, share);
        if (beyond <= halo * 6 / 5) continue;
        print_error("%s, way %d, share %u: %lu elements for %lu\n", e->name, way, share, beyond, halo);
        wide++;
    }
    kernel_cpu_close(&cpu);
    built_free(&b);
    return wide;
}

static void each_direction_of_a_lattice_reaches_only_its_own_neighbour(void **state)
{
    uint32_t wide = 0;
    for (uint32_t k = 0; k < sizeof lattices / sizeof *lattices; k++)
        for (enum way way = 0; way < WAYS; way++)
            if (getenv("MYCEL_FULL") || way == k % WAYS) wide += count_wide_halos(&lattices[k], way);
    assert_int_equal(wide, 0);
}

static void assert_one_span(const struct kernel_call *call, struct kernel_box box, struct kernel_span span)
{
    struct kernel_span found[KERNEL_SPANS_MAX];
    kernel_reach_find_box(&reach, &b.bundle, call, &box);
    assert_int_equal(kernel_reach_spans(&reach, IN, false, 16, sizeof in, found), 1);
    assert_memory_equal(found, &span, sizeof span);
}

// The argument points 16 bytes into its array, and a row has 1,024 bytes.
static void the_reads_of_a_stencil_become_one_span(void **state)
{
    const struct kernel_call call = call_of(examples);
    compile(examples, WAY_QUEUE);
    assert_one_span(&call, (struct kernel_box){{0, 1, 0}, {8, 2, 1}},
                    (struct kernel_span){.begin = 16 + 7 * 1024 + 4, .end = 16 + 17 * 1024 - 4});
    assert_one_span(&call, (struct kernel_box){{1, 0, 0}, {2, 32, 1}},
                    (struct kernel_span){16 + 128, 16 + 255 * 1024 + 256, 1024, 16 + 124, 136});
    assert_int_equal(kernel_reach_numbers(&b.bundle), 3);
    b.bundle.reach.size--;  // an invalid program proves nothing
    assert_one_span(&call, (struct kernel_box){.end = {1, 1, 1}}, (struct kernel_span){.end = sizeof in});
    built_free(&b);
}

// Each index seems to come from a table of small numbers.
static void an_array_that_may_hold_other_numbers_is_no_table(void **state)
{
    static const struct example others[] = {
        {"changed", "", "int t[9] = {0, 1}; t[nx % 9] = ny; out[0] = in[t[x % 9]];", STRIDING},
        {"passed", "", "int t[9] = {0, 1}, u[9] = {0, 2}; (nx ? t : u)[ny % 9] = 999; out[0] = in[t[x % 9]];",
         STRIDING},
        {"punned", "", "int t[9] = {0, 1}; ((char *)t)[nx % 36] = 1; out[0] = in[t[x % 9]];", STRIDING},
        {"askew", TABLES("constexpr int"), "out[0] = in[*(const int *)((const char *)cx + x % 32)];", STRIDING},
        {"set by the host", TABLES("__constant__ int") "void set(int *p) { cudaMemcpyToSymbol(cx, p, 36); }",
         "out[0] = in[cx[x % 9]];", STRIDING},
        {"overrun", TABLES("constexpr int"), "out[0] = in[cx[x]];", STRIDING},
    };
    for (const struct example *e = others; e < others + sizeof others / sizeof *others; e++) {
        const struct kernel_call call = call_of(e);
        for (enum way way = 0; way < (getenv("MYCEL_FULL") ? WAYS : 1); way++) {
            compile(e, way);
            assert_one_span(&call, (struct kernel_box){.end = {1, 1, 1}}, (struct kernel_span){.end = sizeof in});
            built_free(&b);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_share_reaches_little_more_than_its_own),
        cmocka_unit_test(each_direction_of_a_lattice_reaches_only_its_own_neighbour),
        cmocka_unit_test(the_reads_of_a_stencil_become_one_span),
        cmocka_unit_test(an_array_that_may_hold_other_numbers_is_no_table),
    };
    for (uint32_t k = 0; k < ELEMENTS; k++) in[k] = (float)(1 + k % 1021);
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
