// What a training run will be, from its request.
#include "llm/node/train/train_plan.h"

#include "unit_test.h"
#include "llm/hip/device.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/node/models/held_out.h"

static struct run_spec adapter(void)
{
    struct run_spec s = {.rounds = 5, .has_base = true, .member_count = 2, .fault_model = LEDGER_TRUSTED};
    *spec_model(&s) = (struct model_config){.layers = 2,
                                            .width = 64,
                                            .heads = 2,
                                            .inner = 96,
                                            .vocab = 300,
                                            .context = 32,
                                            .batch = 1,
                                            .family = FAMILY_LLAMA,
                                            .kv_heads = 2,
                                            .head_width = 32,
                                            .adapter = {8, 16, PROJECTIONS_ALL, false}};
    s.hyper = hyper_of_adapter();
    s.kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_FP32);
    return s;
}

static enum core_err plan_of(const char *request, struct run_spec *spec, struct train_plan *plan)
{
    json_t *json = json_loads(request, 0, NULL);
    assert_non_null(json);
    const struct train_request r = train_request_of(json);
    const enum core_err err = train_plan_make(plan, &r, true, spec);
    json_decref(json);
    return err;
}

static bool computes_by(const struct run_spec *spec, enum hip_profile profile)
{
    const struct core_hash hash = hip_spec_hash(profile);
    return hash_equal(&hash, &spec->kernel_spec);
}

static void a_seed_rules_out_what_varies(void **state)
{
    struct train_plan plan;
    struct run_spec s = adapter();
    assert_int_equal(plan_of("{}", &s, &plan), CORE_ERR_OK);
    assert_true(plan.lesson && plan.asks_general && plan.ends_early && computes_by(&s, HIP_PROFILE_LESSON_Q8));
    assert_true(s.hurries && s.windows_most && s.audit_rate);
    s = adapter();
    assert_int_equal(plan_of("{\"seed\": 1}", &s, &plan), CORE_ERR_OK);  // the default, but given
    assert_true(!plan.lesson && !plan.asks_general && !plan.ends_early && computes_by(&s, HIP_PROFILE_REPRO_FP32));
    assert_true(!s.hurries && !s.windows_most && !s.audit_rate);
}

static void rounds_follow_the_line_unless_they_are_given(void **state)
{
    static const char *const requests[] = {"{}", "{\"for_s\": 60}", "{\"seed\": 1}", "{\"rounds\": 9}",
                                           "{\"inner_steps\": 9}"};
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        struct train_plan plan;
        struct run_spec s = adapter();
        assert_int_equal(plan_of(requests[i], &s, &plan), CORE_ERR_OK);
        assert_int_equal(plan.follows_line, i < 2);
        assert_int_equal(s.level, LEVEL_NOW);
    }
}

static void a_whole_model_takes_at_most_30_bytes_a_parameter(void **state)
{
    const struct run_spec usual = adapter();
    struct model_config c = *spec_model(&usual);  // as SmolLM2-135M
    c.adapter = (struct adapter){0};
    c.layers = 30;
    c.width = 576;
    c.heads = 9;
    c.kv_heads = 3;
    c.head_width = 64;
    c.inner = 1536;
    c.vocab = 49152;
    c.context = 128;
    c.batch = 1;
    c.tied = true;
    assert_int_equal(tensors_parameters(&c), 134515008);
    assert_in_range(work_whole_memory(&c, HIP_PROFILE_REPRO_FP32) / tensors_parameters(&c), 16, 29);
}

static void held_out_windows_follow_the_time_unless_they_are_given(void **state)
{
    struct train_plan plan;
    struct run_spec s = adapter();
    s.rounds = 1000;
    assert_int_equal(plan_of("{}", &s, &plan), CORE_ERR_OK);
    assert_int_equal(s.val_windows, TRAIN_BASE_VAL_WINDOWS);
    assert_int_equal(plan_of("{\"val_windows\": 55}", &s, &plan), CORE_ERR_OK);
    assert_int_equal(s.val_windows, 55);
    assert_int_equal(plan_of("{\"val_windows\": 1e12}", &s, &plan), CORE_ERR_OK);
    assert_int_equal(s.val_windows, RUN_VAL_WINDOWS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_seed_rules_out_what_varies),
        cmocka_unit_test(rounds_follow_the_line_unless_they_are_given),
        cmocka_unit_test(held_out_windows_follow_the_time_unless_they_are_given),
        cmocka_unit_test(a_whole_model_takes_at_most_30_bytes_a_parameter),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
