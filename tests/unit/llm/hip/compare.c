// The comparison of a GPU with the CPU, on the fake driver that flips bits; and the log that remembers its results.
#include "naive.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "llm/hip/compare.h"
#include "llm/hip/weight_random.h"

static char folder[32], file[64];
static const struct hip_facts card = {.name = "A card", .isa = "sm_80", .pci = "0000:0a:00.0", .driver = "12040"};

static int begin(void **state)
{
    snprintf(folder, sizeof folder, "/tmp/mycel-checks-XXXXXX");
    assert_non_null(mkdtemp(folder));
    snprintf(file, sizeof file, "%s/gpu-%s", folder, card.pci);
    hip_checks_keep_in(folder);
    return 0;
}

static int end(void **state)
{
    unlink(file);
    hip_checks_keep_in(NULL);
    return rmdir(folder);
}

static uint32_t wrong_when_opened(const char *name)
{
    struct hip_device *d;
    uint32_t wrong;
    assert_int_equal(hip_device_open(name, NULL, &d), CORE_ERR_OK);
    assert_int_equal(hip_compare_opened(d, &wrong), CORE_ERR_OK);
    hip_device_close(d);
    return wrong;
}

static void a_flipped_bit_costs_the_work_that_needs_its_kernel(void **state)
{
    static const struct {
        const char *kernel;
        uint32_t wrong;
    } faults[] = {{"adamw", HIP_USE_TRAINING},
                  {"softmax_grad", HIP_USE_TRAINING},
                  {"cross_entropy", HIP_USE_TRAINING},
                  {"attend_values", HIP_USE_ANSWERS},
                  {"product_any", HIP_USES},
                  {"rotate", HIP_USES},
                  {"unpack", HIP_USES},
                  {"answer_quantise", HIP_USES}};
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    assert_int_equal(wrong_when_opened("nvidia"), 0);
    assert_int_equal(wrong_when_opened("amd"), 0);
    assert_int_equal(access(file, F_OK), -1);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        control->flip = faults[i].kernel;
        if (wrong_when_opened("nvidia") != faults[i].wrong) fail_msg("%s", faults[i].kernel);
        control->flip = NULL;
        if (!i) assert_int_equal(wrong_when_opened("nvidia"), faults[i].wrong);  // it is remembered
        if (!i) assert_int_equal(wrong_when_opened("nvidia:1"), 0);
        assert_int_equal(unlink(file), 0);
    }
    assert_int_equal(control->live, 0);
}

// Without other kernels, token-products and prompt-products would differ, and no other case.
static void tiles_replace_wrong_kernels_for_few_rows(void **state)
{
    static const char *const kernels[] = {"answer_pairs_row", "answer_pairs_rows", "answer_rows"};
    struct fake_control *control = fake_use();
    if (!control) skip();
    for (size_t i = 0; i < sizeof kernels / sizeof *kernels; i++) {
        struct hip_device *d;
        struct hip_facts facts;
        struct hip_check_log log;
        uint32_t wrong;
        assert_int_equal(hip_device_open("amd", NULL, &d), CORE_ERR_OK);
        control->flip = kernels[i];
        const struct hip_compare_options tokens = {.size = HIP_COMPARE_MEDIUM, .only = "token-products"};
        assert_int_equal(hip_compare(d, &tokens, &wrong), CORE_ERR_OK);
        control->flip = NULL;
        hip_device_facts(d, &facts);
        hip_device_close(d);
        hip_checks_read(&facts, &log);
        assert_int_equal(wrong | log.wrong, 0);
        assert_int_equal(log.count, 1);
        assert_string_equal(log.lines[0].name, HIP_CHECK_FEW_ROWS);
        assert_int_equal(unlink(file), 0);
    }
}

static void a_failing_driver_is_no_wrong_bit(void **state)
{
    struct fake_control *control = fake_use();
    struct hip_device *d;
    uint32_t wrong;
    if (!control) skip();
    assert_int_equal(hip_device_open("nvidia", NULL, &d), CORE_ERR_OK);
    control->fail = "launch", control->fail_after = 3, control->fail_once = true;
    assert_int_equal(hip_compare_opened(d, &wrong), CORE_ERR_IO);
    hip_device_close(d);
    assert_int_equal(wrong, 0);
    assert_int_equal(control->live, 0);
}

static struct hip_check_log logged(const struct hip_facts *facts)
{
    struct hip_check_log log;
    hip_checks_read(facts, &log);
    return log;
}

static void a_check_that_crashed_or_failed_runs_once(void **state)
{
    struct hip_check c;
    const pid_t child = fork();
    if (!child && hip_check_begin(&c, &card, "Q4_K")) raise(SIGKILL);
    if (!child) _exit(1);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_int_equal(logged(&card).lines[0].state, HIP_CHECK_CRASHED);
    assert_false(hip_check_begin(&c, &card, "Q4_K"));
    for (int failed = 0; failed < 2; failed++) {
        assert_true(hip_check_begin(&c, &card, "Q8_0"));
        assert_int_equal(logged(&card).count, 1);  // one that runs hasn't crashed
        hip_check_end(&c, failed);
    }
    assert_false(hip_check_begin(&c, &card, "Q8_0"));
    const struct hip_check_log log = logged(&card);
    assert_true(log.count == 2 && log.lines[0].state == HIP_CHECK_CRASHED && log.lines[1].state == HIP_CHECK_FAILED);
    assert_int_equal(log.wrong, 0);
}

static void a_new_test_keeps_what_was_wrong_until_it_is_right(void **state)
{
    struct hip_check c;
    assert_true(hip_checks_pass(&card) && hip_check_begin(&c, &card, "Q4_K"));
    hip_check_end(&c, true);
    hip_checks_note_wrong(&card, "updates", HIP_USE_TRAINING);
    hip_checks_note_wrong(&card, "updates", HIP_USE_TRAINING);
    assert_true(logged(&card).count == 2 && !hip_checks_tested(&card));
    hip_checks_forget(&card);
    assert_true(logged(&card).count == 1 && logged(&card).wrong == HIP_USE_TRAINING);
    hip_checks_note_right(&card);
    assert_int_equal(logged(&card).count, 0);
}

static void results_hold_for_one_model_image_and_driver(void **state)
{
    struct hip_facts others[] = {card, card, card, card};
    others[0].name[0] = 'B', others[1].image_hash++, others[2].driver[0]++, others[3].pci[6]++;
    assert_false(hip_checks_tested(&card));
    assert_true(hip_checks_pass(&card) && hip_checks_tested(&card));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) assert_false(hip_checks_tested(others + i));
    FILE *f = fopen(file, "a");
    assert_non_null(f);
    for (int i = 0; i < 500; i++) fprintf(f, "%*s\nx%d failed 9\n", i % 70, "what?", i);
    fclose(f);
    assert_true(logged(&card).count <= HIP_CHECKS_MAX && logged(&card).wrong <= HIP_USES);
    hip_checks_keep_in("/dev/null/checks");
    assert_false(hip_checks_pass(&card) || hip_checks_tested(&card));
}

static void random_weights_are_as_large_as_asked(void **state)
{
    enum { COLUMNS = 512 };
    for (enum hip_weight_type type = 0; type < HIP_WEIGHT_TYPES; type++) {
        uint8_t row[COLUMNS * sizeof(float)];
        float numbers[COLUMNS], largest = 0;
        hip_weight_random(type, row, hip_weight_row_size(type, COLUMNS), 1024, 5);
        hip_weight_unpack(type, row, 0, COLUMNS, numbers);
        for (size_t i = 0; i < COLUMNS; i++)
            assert_true(fabsf(numbers[i]) <= 1024), largest = fmaxf(largest, fabsf(numbers[i]));
        assert_true(largest >= 64);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_check_that_crashed_or_failed_runs_once, begin, end),
        cmocka_unit_test_setup_teardown(a_new_test_keeps_what_was_wrong_until_it_is_right, begin, end),
        cmocka_unit_test_setup_teardown(results_hold_for_one_model_image_and_driver, begin, end),
        cmocka_unit_test_setup_teardown(a_flipped_bit_costs_the_work_that_needs_its_kernel, begin, end),
        cmocka_unit_test_setup_teardown(tiles_replace_wrong_kernels_for_few_rows, begin, end),
        cmocka_unit_test_setup_teardown(a_failing_driver_is_no_wrong_bit, begin, end),
        cmocka_unit_test(random_weights_are_as_large_as_asked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
