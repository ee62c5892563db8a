// Tiled integer products on the emulated GPU, with each vendor's matrix units and without: they have the CPU's bits,
// which tests/unit/llm/hip/answer.c holds to the rule. And when matrix units are chosen.
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hip/check_log.h"
#include "llm/hip/cpu/answer.h"
#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/weight_random.h"
#include "test_folder.h"
#include "unit/llm/hip/naive.h"

static struct fake_control *control;
static char folder[] = "/tmp/mycel-tiles-XXXXXX";

struct pair {
    struct hip_device *devices[2];  // CPU, GPU
    struct hip_stream *streams[2];
    struct hip_facts facts;
};

static struct pair pair_open(const char *target)
{
    struct pair p;
    control->target = target;
    assert_int_equal(hip_device_open("cpu", NULL, p.devices), CORE_ERR_OK);
    assert_int_equal(hip_device_open(target[0] == 's' ? "nvidia" : "amd", NULL, p.devices + 1), CORE_ERR_OK);
    for (int i = 0; i < 2; i++) assert_int_equal(hip_stream_open(p.devices[i], p.streams + i), CORE_ERR_OK);
    hip_device_facts(p.devices[1], &p.facts);
    assert_string_equal(p.facts.isa, target);
    return p;
}

static void pair_close(struct pair *p)
{
    for (int i = 0; i < 2; i++) hip_stream_close(p->streams[i]), hip_device_close(p->devices[i]);
}

enum way { ANSWER, LESSON, BACK };

struct shape {
    enum way way;
    uint32_t rows, out, in, pairs;
    uint32_t add;     // 0 none, 1 another matrix, 2 y itself
    uint32_t offset;  // of the matrix from an aligned address
};

// Compares a product on both devices, and returns the tiled kernel that computed it on the GPU.
static enum gpu_kernel compare(struct pair *p, enum hip_weight_type type, struct shape shape)
{
    const uint32_t block = hip_weight_block(type), in = (shape.in + block - 1) / block * block;
    const size_t bytes = shape.out * hip_weight_row_size(type, in);
    struct hip_frozen f = {.rows = shape.rows, .back = shape.way == BACK};
    f.ldx = (f.back ? shape.out : in) + 3;
    f.ldy = (f.back ? in : shape.out) + 5;
    uint8_t *w = malloc(bytes + shape.offset);
    float *x = naive_random(f.rows * f.ldx, 4, 2), *add = naive_random(f.rows * f.ldy, 1, 3), *y[2];
    hip_weight_random(type, w + shape.offset, bytes, 1024, shape.rows);
    f.weight = (struct hip_weight){w + shape.offset, type, shape.out, in, shape.pairs};
    f.x = x;
    for (struct fake_kernel *k = control->kernels; k->name; k++) k->launches = 0;
    for (int i = 0; i < 2; i++) {
        f.y = y[i] = naive_random(f.rows * f.ldy, 1, 4);
        f.add = shape.add == 1 ? add : shape.add ? f.y : NULL;
        hip_stream_profile(p->streams[i], shape.way == ANSWER ? HIP_PROFILE_ANSWER_Q8 : HIP_PROFILE_LESSON_Q8);
        hip_frozen(p->streams[i], &f);
        assert_int_equal(hip_stream_wait(p->streams[i]), CORE_ERR_OK);
    }
    char what[96];
    snprintf(what, sizeof what, "%s, %s, %u rows, %ux%u%s", p->facts.isa, hip_weight_name(type), f.rows, shape.out, in,
             f.back ? ", back" : "");
    naive_same(what, y[0], y[1], f.rows * f.ldy);
    free(w), free(x), free(add), free(y[0]), free(y[1]);
    // A check launches tiles_large, and then tiles_matrix.
    const uint64_t large = control->kernels[GPU_tiles_large].launches;
    const uint64_t matrix = control->kernels[GPU_tiles_matrix].launches;
    if (control->kernels[GPU_tiles_small].launches) return GPU_tiles_small;
    return matrix > large ? GPU_tiles_matrix : large > matrix ? GPU_tiles_large : GPU_KERNEL_COUNT;
}

static uint64_t launches(enum gpu_kernel kernel)
{
    return control->kernels[kernel].launches;
}

static int begin(void **state)
{
    if (!control) return 0;
    control->flip = control->crash = control->fail = NULL;
    hip_checks_assume_tested(false);
    struct pair p = pair_open("sm_80");
    hip_checks_forget(&p.facts);
    pair_close(&p);
    return 0;
}

// ---- bits ----

// AMD's targets differ only in their multiplier, which sees whole bytes, minimums or halves. MYCEL_FULL=1 tries all
// types.
static bool stands_for_others(enum hip_weight_type type)
{
    return type == HIP_WEIGHT_Q8_0 || type == HIP_WEIGHT_Q5_1 || type == HIP_WEIGHT_Q4_K || type == HIP_WEIGHT_Q6_K;
}

// `large`: its kernel for large tiles. `small`: tries small ones, too.
static void on_target(const char *target, enum gpu_kernel large, bool small)
{
    // Transposed matrices are all alike, whatever their type was: more than one chunk, and more than one pass.
    static const struct shape chunks = {BACK, 131, 530, 32, 0, 1, 0}, passes = {BACK, 3, 4200, 32, 0, 0, 0};
    struct pair p = pair_open(target);
    hip_checks_assume_tested(true);
    for (enum hip_weight_type type = 0; type < HIP_WEIGHT_TYPES; type++) {
        if (!answer_takes(type) || !(target[0] == 's' || stands_for_others(type) || getenv("MYCEL_FULL"))) continue;
        assert_int_equal(compare(&p, type, (struct shape){ANSWER, 131, 70, 160, 5, type % 3, 0}), large);
        assert_int_equal(compare(&p, type, (struct shape){LESSON, 129, 5, 288, 0, 2, 2}), large);
        if (!small) continue;
        assert_int_equal(compare(&p, type, (struct shape){ANSWER, 32, 34, 288, 0, 1, 0}), GPU_tiles_small);
        assert_int_equal(compare(&p, type, (struct shape){BACK, 17, 36, 288, 3, 2, 2}), GPU_tiles_small);
    }
    assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, chunks), large);
    if (small) assert_int_equal(compare(&p, HIP_WEIGHT_Q8_0, passes), GPU_tiles_small);
    pair_close(&p);
}

static void nvidia_has_the_bits_of_the_cpu(void **state)
{
    if (!control) skip();
    on_target("sm_80", GPU_tiles_matrix, true);
    on_target("sm_75", GPU_tiles_large, false);
}

static void amd_has_the_bits_of_the_cpu(void **state)
{
    if (!control) skip();
    on_target("gfx1030", GPU_tiles_large, true);
    on_target("gfx1100", GPU_tiles_matrix, false);
    on_target("gfx1201", GPU_tiles_matrix, false);
    on_target("gfx90a", GPU_tiles_matrix, false);
    on_target("gfx942", GPU_tiles_matrix, false);
}

// ---- the choice ----

static const struct shape prompt = {ANSWER, 40, 8, 32, 0, 0, 0};

static void assert_logged(const struct pair *p, const char *name, enum hip_check_state state)
{
    struct hip_check_log log;
    hip_checks_read(&p->facts, &log);
    assert_int_equal(log.count, name ? 1 : 0);
    if (!name) return;
    assert_string_equal(log.lines->name, name);
    assert_int_equal(log.lines->state, state);
}

static void each_type_is_checked_at_its_first_use(void **state)
{
    if (!control) skip();
    struct pair p = pair_open("sm_80");
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(compare(&p, i % 2 ? HIP_WEIGHT_Q4_0 : HIP_WEIGHT_Q6_K, prompt), GPU_tiles_matrix);
        assert_int_equal(launches(GPU_tiles_large), i < 2);
    }
    assert_logged(&p, NULL, 0);
    pair_close(&p);
}

static void a_wrong_bit_is_remembered(void **state)
{
    if (!control) skip();
    struct pair p = pair_open("sm_80");
    control->flip = "tiles_matrix";
    assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, prompt), GPU_tiles_large);
    assert_logged(&p, "Q4_0", HIP_CHECK_FAILED);
    control->flip = NULL;
    pair_close(&p);
    p = pair_open("sm_80");
    assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, prompt), GPU_tiles_large);
    assert_int_equal(launches(GPU_tiles_matrix), 0);
    assert_int_equal(compare(&p, HIP_WEIGHT_Q8_0, prompt), GPU_tiles_matrix);
    pair_close(&p);
}

static void a_crash_is_remembered(void **state)
{
    if (!control) skip();
    int status;
    const pid_t child = fork();
    assert_true(child >= 0);
    struct pair p = pair_open("sm_80");
    if (!child) {
        control->crash = "tiles_matrix";
        compare(&p, HIP_WEIGHT_Q4_0, prompt);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    assert_logged(&p, "Q4_0", HIP_CHECK_CRASHED);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(compare(&p, i ? HIP_WEIGHT_Q8_0 : HIP_WEIGHT_Q4_0, prompt), GPU_tiles_large);
        assert_int_equal(launches(GPU_tiles_matrix), 0);
    }
    pair_close(&p);
}

// The launches of a first product: quantising, tiles_large for the check, tiles_matrix for the check.
static void only_a_failure_of_matrix_units_is_held_against_them(void **state)
{
    if (!control) skip();
    uint8_t w[8 * 18] = {0};
    float x[40 * 32] = {0}, y[40 * 8];
    const struct hip_frozen f = {{w, HIP_WEIGHT_Q4_0, 8, 32, 0}, x, NULL, y, 32, 8, 40, false};
    for (unsigned works = 0; works <= 2; works++) {
        struct pair p = pair_open("sm_80");
        hip_stream_profile(p.streams[1], HIP_PROFILE_ANSWER_Q8);
        control->fail = "launch", control->fail_after = works, control->fail_once = true;
        hip_frozen(p.streams[1], &f);
        assert_int_equal(hip_stream_wait(p.streams[1]), CORE_ERR_IO);
        assert_logged(&p, works == 2 ? "Q4_0" : NULL, HIP_CHECK_FAILED);
        pair_close(&p);
    }
}

static void a_check_without_memory_waits(void **state)
{
    if (!control) skip();
    struct pair p = pair_open("sm_80");
    const size_t memory = control->memory;
    control->memory = control->live + (64 << 10);  // enough for the product
    assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, prompt), GPU_tiles_large);
    control->memory = memory;
    assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, prompt), GPU_tiles_matrix);
    pair_close(&p);
}

static void training_waits_for_the_test_of_the_hardware(void **state)
{
    if (!control) skip();
    for (int tested = 0; tested < 2; tested++) {
        struct pair p = pair_open("sm_80");
        const enum gpu_kernel kernel = tested ? GPU_tiles_matrix : GPU_tiles_large;
        assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, prompt), GPU_tiles_matrix);
        assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, (struct shape){LESSON, 40, 8, 32, 0, 0, 0}), kernel);
        assert_int_equal(compare(&p, HIP_WEIGHT_Q4_0, (struct shape){BACK, 40, 8, 32, 0, 0, 0}), kernel);
        assert_true(hip_checks_pass(&p.facts));
        pair_close(&p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_is_remembered),  // it forks, so it comes before any use of the driver
        cmocka_unit_test_setup(nvidia_has_the_bits_of_the_cpu, begin),
        cmocka_unit_test_setup(amd_has_the_bits_of_the_cpu, begin),
        cmocka_unit_test_setup(each_type_is_checked_at_its_first_use, begin),
        cmocka_unit_test_setup(a_wrong_bit_is_remembered, begin),
        cmocka_unit_test_setup(only_a_failure_of_matrix_units_is_held_against_them, begin),
        cmocka_unit_test_setup(a_check_without_memory_waits, begin),
        cmocka_unit_test_setup(training_waits_for_the_test_of_the_hardware, begin),
    };
    control = fake_use_with_host_memory();
    if (!mkdtemp(folder)) return 1;
    hip_checks_keep_in(folder);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    test_folder_remove(folder);
    return failed;
}
