// The usage analysis, and the files that an input refuses.
#include "unit/hip/user/harness.h"

#include "hip/user/formats/formats.h"

static struct built b;

static void each_parameter_has_its_own_changes(void **state)
{
    static const char *const cases[][2] = {
        {"added=sum:1", NULL},          {"greatest=max:1", NULL},     {"mixed=sum:2", "signed atomicMax"},
        {"stored=sum:1", "assignment"}, {"halves=sum:1", "32 bits"},  {"cast=min:1", "unsigned atomicMin"},
        {"first=sum:1", "atomicOr"},    {"second=sum:1", "atomicOr"}, {"own=out:i32:1", NULL},
        {"bins=out:i32:1", "32 bits"},  {"real=fsum:1", NULL},
    };
    enum { COUNT = sizeof cases / sizeof *cases };
    const char *words[COUNT], *files[KERNEL_PARAMETERS_MAX];
    struct kernel_launch l;
    char why[KERNEL_WHY_SIZE];
    build(&b,
          "struct Sink { long *at; __device__ void add(long x) { atomicAdd(at, x); } };\n"
          "__global__ void k(long *added, long *greatest, long *mixed, long *stored, long *halves, long *cast,\n"
          "                  long *first, long *second, int *own, int *bins, mycel_fsum *real) {\n"
          "    __shared__ int common; const long i = mycel_index();\n"
          "    long *in_memory[] = {first, second};\n"
          "    Sink{added}.add(i), Sink{mixed}.add(i), atomicMax(mixed + 1, i), atomicMax(&common, 1);\n"
          "    if (i > *greatest) atomicMax(greatest, i);\n"
          "    if (!i) *stored = 1;\n"
          "    atomicAdd((int *)halves, 1), atomicMin((unsigned long *)cast, i), atomicOr(in_memory[i % 2], i);\n"
          "    own[i] = common, atomicAdd(&bins[i % 7], 1), mycel_add(real, i); }",
          64, 1, 0, false);
    for (size_t i = 0; i < COUNT; i++) words[i] = cases[i][0];
    assert_int_equal(kernel_launch_bind(&l, &b.bundle.signature, 1000, words, COUNT, files, why), CORE_ERR_OK);
    for (uint32_t i = 0; i < COUNT; i++) {
        const char *conflict = kernel_usage_conflict(&b.request.usage, &l, i);
        if (cases[i][1] ? !conflict || !strstr(conflict, cases[i][1]) : conflict != NULL)
            fail_msg("%s: %s", cases[i][0], conflict ? conflict : "no conflict");
    }
    built_free(&b);
}

// Only then may cores share a launch with atomics, and keep its bits.
static void stores_of_blocks_are_proven_apart(void **state)
{
    static const struct {
        const char *body;
        bool are_apart;
    } cases[] = {{"", true},
                 {"marks[i] += keys[i + 9];", true},
                 {"if (!marks[keys[i]]) marks[keys[i]] = 1;", false},
                 {"marks[i] = marks[i + 1];", false},
                 {"marks[0] = i;", false}};
    for (size_t k = 0; k < sizeof cases / sizeof *cases; k++) {
        char source[256];
        snprintf(source, sizeof source,
                 "__global__ void k(const int *keys, int *bins, int *marks) { const long i = mycel_index();\n"
                 "    %s atomicAdd(&bins[keys[i]], 1); }",
                 cases[k].body);
        build(&b, source, 64, 1, 0, false);
        assert_int_equal(kernel_usage_stores_apart(&b.request.usage, false), cases[k].are_apart);
        assert_int_equal(kernel_usage_stores_apart(&b.request.usage, true), !k);
        built_free(&b);
    }
}

static void signed_indices_are_found(void **state)
{
    static const struct {
        const char *body;
        uint32_t scale;
    } cases[] = {
        {"int i = blockIdx.x * blockDim.x + threadIdx.x; if (i < n) out[3 * i] = 1;", 3 * 64},
        {"int i = mycel_index(); *out = i * 0.5;", 64},
        {"unsigned i = blockIdx.x * blockDim.x + threadIdx.x; out[i] = (int)(i * 2654435761u) / n;", 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char source[256];
        snprintf(source, sizeof source, "__global__ void k(float *out, int n) { %s }", cases[i].body);
        build(&b, source, 64, 1, 0, false);
        assert_int_equal(b.request.usage.signed_scale, cases[i].scale);
        built_free(&b);
    }
}

static void an_out_keeps_its_slices_only_if_that_is_proven(void **state)
{
    static const struct {
        const char *word;
        enum kernel_kind kind;
    } cases[] = {
        {"own=out:1", KERNEL_OUT},          {"three=out:3", KERNEL_OUT},         {"turned=out:1", KERNEL_OUT},
        {"next=out:1", KERNEL_SCATTERED},   {"blocks=out:1", KERNEL_SCATTERED},  {"four=out:3", KERNEL_SCATTERED},
        {"seldom=out:1", KERNEL_SCATTERED}, {"wrapped=out:1", KERNEL_SCATTERED}, {"strided=out:1", KERNEL_SCATTERED},
        {"wide=out:1", KERNEL_SCATTERED},   {"behind=out:1", KERNEL_SCATTERED},
    };
    enum { COUNT = sizeof cases / sizeof *cases };
    const char *words[COUNT], *files[KERNEL_PARAMETERS_MAX];
    struct kernel_launch l;
    char why[KERNEL_WHY_SIZE];
    build(&b,
          "__global__ void k(float *own, char *three, long *turned, int *next, int *blocks, int *four, int *seldom,\n"
          "                  int *wrapped, int *strided, int *wide, int *behind) {\n"
          "    const int i = blockIdx.x * blockDim.x + threadIdx.x;\n"
          "    for (int k = 0; k < 3; k++) three[3 * i + k] = i + k, four[3 * i + k + 1] = i;\n"
          "    own[i] += 1, turned[blockIdx.x * 64ul + threadIdx.x / 2] = 1, next[i + 1] = 1;\n"
          "    blocks[blockIdx.x] = 1, seldom[i] = 1, wrapped[(uint8_t)i] = 1, *(long *)&wide[i] = 1;\n"
          "    if (i == 1300) seldom[4] = 7;\n"
          "    for (int k = i; k < mycel_over; k += 7) strided[k] = 1;\n"
          "    if (i) behind[i - 1] = 1; }",
          64, 1, 0, false);
    for (size_t i = 0; i < COUNT; i++) words[i] = cases[i].word;
    assert_int_equal(kernel_launch_bind(&l, &b.bundle.signature, 4096, words, COUNT, files, why), CORE_ERR_OK);
    assert_int_equal(kernel_launch_settle(&l, &b.request.usage, why), CORE_ERR_OK);
    for (uint32_t i = 0; i < COUNT; i++)
        if (l.arguments[i].kind != cases[i].kind) fail_msg("%s", cases[i].word);
    built_free(&b);
}

static void a_floats_default_keeps_its_bits_as_a_double(void **state)
{
    double got;
    build(&b, "__global__ void k(double x = 0.1f) {}", 1, 1, 0, false);
    memcpy(&got, &b.bundle.signature.parameters[0].default_bits, sizeof got);
    assert_true(got == (double)0.1f);
    built_free(&b);
}

static void only_a_mistaken_format_is_refused(void **state)
{
    static const struct {
        const char *path, *bytes;
        enum kernel_type type;
        const char *refused;
    } cases[] = {
        {"x.npz", "PK\3\4abcd", KERNEL_U8, ".npz"}, {"x", "PK\3\4abcd", KERNEL_F32, "zip"},
        {"x.zip", "PK\3\4abcd", KERNEL_U32, NULL},  {"x.CSV", "1,2\n3,45", KERNEL_I32, "text"},
        {"x", "a,b\n1,2\n", KERNEL_F64, "text"},    {"x.csv", "\xc3\xa4,b\n1,2", KERNEL_F32, "text"},
        {"x.csv", "1,2\n3,4\n", KERNEL_I8, NULL},   {"x.txt", "\1\2\3\4", KERNEL_F32, NULL},
        {"x", "q=\n?q=\n?", KERNEL_F32, NULL},  // 0.54f
        {"x.png", "\x89PNG", KERNEL_U32, "PNG"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        static struct kernel_signature s;
        struct kernel_launch l = {.arguments = {{.name = "x", .kind = KERNEL_INPUT, .type = cases[i].type}}};
        s.parameters[0] = (struct kernel_parameter){.type = cases[i].type, .pointer = true};
        struct slice data, file = {(const uint8_t *)cases[i].bytes, strlen(cases[i].bytes)};
        char why[KERNEL_WHY_SIZE] = "";
        const enum core_err err = kernel_argument_take(&l, &s, 0, cases[i].path, 1, file, &data, why);
        if (cases[i].refused ? !strstr(why, cases[i].refused) : err) fail_msg("case %zu: '%s'", i, why);
    }
}

// `text` in units of `width` bytes, behind a byte order mark if it has one.
static struct slice encode(const char *text, size_t width, bool is_big_endian, bool has_mark)
{
    static uint8_t bytes[256];
    size_t size = 0;
    for (ptrdiff_t at = -has_mark; at < (ptrdiff_t)strlen(text); at++) {
        const uint32_t unit = at < 0 ? 0xfeff : (uint8_t)text[at];
        for (size_t k = 0; k < width; k++) bytes[size++] = (uint8_t)(unit >> 8 * (is_big_endian ? width - 1 - k : k));
    }
    return (struct slice){bytes, size};
}

static void wide_text_is_no_array_of_numbers(void **state)
{
    for (int form = 0; form < 8; form++) {
        const size_t width = form & 1 ? 4 : 2;
        const bool has_mark = form & 4;
        const char *name = width == 4 ? "UTF-32 text" : "UTF-16 text";
        const enum kernel_type characters = width == 4 ? KERNEL_U32 : KERNEL_U16;
        const struct slice file = encode("1.5,2\r\n3,4\r\n", width, form & 2, has_mark);
        assert_string_equal(kernel_format_mistaken("x", file, KERNEL_F32), name);
        assert_string_equal(kernel_format_mistaken("x.csv", file, KERNEL_I64), name);
        assert_null(kernel_format_mistaken("x.csv", file, KERNEL_U8));
        assert_null(kernel_format_mistaken("x.txt", file, characters));
        assert_int_equal(kernel_format_doubtful(file, characters) != NULL, has_mark);
    }
    assert_non_null(kernel_format_mistaken("x", encode("1.5,2", 2, false, false), KERNEL_F64));
    assert_non_null(kernel_format_mistaken("x.csv", encode("\xe4\n\xb5\n1", 2, false, true), KERNEL_F32));
    assert_non_null(kernel_format_mistaken("x",
                                           (struct slice){(const uint8_t *)"\xef\xbb\xbf"
                                                                           "1,2,3",
                                                          8},
                                           KERNEL_F32));
    // These spell "@?A" in big-endian UTF-32, and begin with the mark of UTF-16.
    static const float powers[] = {2, 0.5f, 8}, marked[] = {0x1.01fdfep0f, 1};
    assert_null(kernel_format_mistaken("x.txt", (struct slice){(const uint8_t *)powers, sizeof powers}, KERNEL_F32));
    assert_null(kernel_format_mistaken("x.txt", (struct slice){(const uint8_t *)marked, sizeof marked}, KERNEL_F32));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_parameter_has_its_own_changes),
        cmocka_unit_test(signed_indices_are_found),
        cmocka_unit_test(an_out_keeps_its_slices_only_if_that_is_proven),
        cmocka_unit_test(a_floats_default_keeps_its_bits_as_a_double),
        cmocka_unit_test(stores_of_blocks_are_proven_apart),
        cmocka_unit_test(only_a_mistaken_format_is_refused),
        cmocka_unit_test(wide_text_is_no_array_of_numbers),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
