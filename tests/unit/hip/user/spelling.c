// A kernel's code doesn't depend on how its strings, names, types and file are spelled.
#include "unit/hip/user/harness.h"

#include "hip/user/ir/ir.h"

// Each row of `spellings` defines the macros in capitals. The kernel has a barrier in a loop that only some threads
// enter, so the marks, the vectoriser and AMD's corrections all read its text.
static const char source[] =
    "template <char... letters> struct Tag {};\n"
    "struct PLAIN_TYPE {};\n"
    "template <class... T> struct Outer { struct Pair { int first, second; long third, fourth; }; };\n"
    "using Pair = Outer<PLAIN_TYPE, Tag<LETTERS>>::Pair;\n"
    "__constant__ const int TABLE[4] = {2, 3, 5, 7};\n"
    "__constant__ const char text[] = TEXT;\n"
    "__device__ Pair HELPER(Pair p, int LOCAL) { p.first += TABLE[LOCAL % 4]; return p; }\n"
    "LINKAGE __global__ void KERNEL(int64_t *out, Pair pair)\n"
    "{\n"
    "    __shared__ int SHARED[64];\n"
    "    const int t = threadIdx.x;\n"
    "    int LOCAL = HELPER(pair, t).first;\n"
    "    for (int round = 0; round < t / 32 + 1; round++) LOCAL += __shfl_xor(t, 1);\n"
    "    SHARED[t] = LOCAL;\n"
    "    __syncthreads();\n"
    "    if (t % 2) goto LABEL;\n"
    "    out[t] = 1000;\n"
    "LABEL:\n"
    "    out[t] += SHARED[63 - t] / pair.second;\n"
    "    out[64 + t] = t < sizeof text ? text[t] : 0;\n"
    "}\n";

enum { THREADS = 64, FIRST = 10, SECOND = 3 };

static const struct spelling {
    const char *file, *text;
    const char *type, *letters, *table, *helper, *kernel, *shared, *local, *label, *linkage;
} spellings[] = {
    {"k.hip", "plain words", "edge", "'a'", "table", "helper", "k", "row", "value", "done", ""},
    {"a, align 8 @b %c;.hip", "size, align 42 <2 x float> global ptr @x \\\" clang version 3 +avx512bw", "halfedge",
     "' ', '@', '%', ';', '\"', ',', '(', '}', '\\\\', '!', '='", "\xce\xbb", "my_mycel_index", "mycel_kernel",
     "not_mycel_this", "half", "alloca", ""},
    {"\xc3\xa4 \"q\" (!dbg).hip", "\\n}\\ndeclare @mycel_link_x( ; addrspace(3) = alloca udiv", "bfloat", "'<'",
     "WARP_SZ", "mycel_link_\xc3\xa9", "mycel_scan", "\xe5\x85\xb1$", "mycel", "half", "extern \"C\""},
};

static void build_spelling(struct built *b, const struct spelling *s, uint32_t targets, bool cut)
{
    static char text[4096];
    snprintf(text, sizeof text,
             "#define TEXT \"%s\"\n#define PLAIN_TYPE %s\n#define LETTERS %s\n#define TABLE %s\n#define HELPER %s\n"
             "#define KERNEL %s\n#define SHARED %s\n#define LOCAL %s\n#define LABEL %s\n#define LINKAGE %s\n%s",
             s->text, s->type, s->letters, s->table, s->helper, s->kernel, s->shared, s->local, s->label, s->linkage,
             source);
    b->request = (struct kernel_request){.source = {(const uint8_t *)text, strlen(text)},
                                         .file = s->file,
                                         .block_x = THREADS,
                                         .block_y = 1,
                                         .targets = targets,
                                         .cut = cut};
    if (kernel_compile(&b->request)) fail_msg("%s: %s", s->file, b->request.log);
    assert_int_equal(kernel_bundle_read(&b->bundle, b->request.bundle), CORE_ERR_OK);
    assert_int_equal(b->request.is_whole, !cut);
    assert_string_equal(b->request.scalar, "");
    assert_false(b->bundle.signature.wide_index);
}

// The bytes that the compiler makes of a string literal. Ours have only these escapes.
static void unescape(const char *literal, char bytes[THREADS + 1])
{
    memset(bytes, 0, THREADS + 1);
    for (size_t size = 0; *literal && size < THREADS; literal++) {
        const bool is_escape = *literal == '\\';
        literal += is_escape;
        bytes[size++] = is_escape && *literal == 'n' ? '\n' : *literal;
    }
}

static void require_results(const struct built *b, const struct spelling *s)
{
    static const int table[] = {2, 3, 5, 7};
    static struct ran r;
    char text[THREADS + 1];
    unescape(s->text, text);
    for (uint32_t image = 0; image < b->bundle.image_count; image++) {
        run(&r, b, image, THREADS, (const char *const[]){"out=array:128", "pair=10,3,0,0", NULL}, (struct slice){0},
            false);
        const int64_t *out = (const void *)r.results.of[0].out.data;
        for (int t = 0; t < THREADS; t++) {
            const int other = THREADS - 1 - t, shared = FIRST + table[other % 4] + (other / 32 + 1) * (other ^ 1);
            assert_int_equal(out[t], (t % 2 ? 0 : 1000) + shared / SECOND);
            assert_int_equal(out[THREADS + t], text[t]);
        }
        ran_free(&r);
    }
}

static void processors_give_one_result(void **state)
{
    static struct built b;
    const uint32_t own = kernel_cpu_targets(), plain_and_best = (own & -own) | 1u << (31 - __builtin_clz(own));
    for (size_t i = 1; i < sizeof spellings / sizeof *spellings; i++) {
        for (int cut = 0; cut < 2; cut++) {
            build_spelling(&b, &spellings[i], plain_and_best, cut);
            require_results(&b, &spellings[i]);
            built_free(&b);
        }
    }
}

// A string is part of the code, so each spelling is compared with the plain names around the same string.
static void gpus_get_the_same_code(void **state)
{
    static struct built plain, hostile;
    const uint32_t targets = 1u << kernel_target_find("sm_75") | 1u << kernel_target_find("gfx90a");
    for (size_t i = 1; i < sizeof spellings / sizeof *spellings; i++) {
        struct spelling harmless = spellings[0];
        harmless.text = spellings[i].text;
        build_spelling(&plain, &harmless, targets, false);
        build_spelling(&hostile, &spellings[i], targets, false);
        assert_int_equal(hostile.bundle.image_count, 2);
        for (uint32_t k = 0; k < 2; k++) {
            const struct slice expected = plain.bundle.images[k].code, got = hostile.bundle.images[k].code;
            assert_int_equal(got.size, expected.size);
            assert_memory_equal(got.data, expected.data, got.size);
        }
        built_free(&plain);
        built_free(&hostile);
    }
}

static void only_whole_tokens_are_found(void **state)
{
    static const char line[] = "@\"a, align 1\" = c\"half \\22\" %half half: halves, align 16, align 1 ; half @c\n@d";
    char bytes[16] = "";
    assert_ptr_equal(ir_find(line, ", align 1"), strstr(line, ", align 1 ;"));
    assert_false(ir_has_word(line, "half a"));
    assert_true(ir_has_word(line, "half halves"));
    assert_string_equal(ir_next_name(line + ir_token_size(line), '@'), "@d");
    assert_int_equal(ir_decode("@\"\\CE\\BB\\\\\\22 \"", bytes), 5);
    assert_string_equal(bytes, "\xce\xbb\\\" ");
    assert_int_equal(ir_clang_version("@s = c\"clang version 3\"\n!llvm.ident = !{!1}\n!10 = !{!\"clang version 4\"}\n"
                                      "!1 = !{!\"Debian clang version 19.1.4\"}\n"),
                     19);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_whole_tokens_are_found),
        cmocka_unit_test(processors_give_one_result),
        cmocka_unit_test(gpus_get_the_same_code),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
