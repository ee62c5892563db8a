// Which lessons get retention, and what their descriptions may say about it.
#include "llm/node/train/lesson/lesson_retention.h"

#include "unit_test.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/model/trainer.h"

enum { GENERAL = 40, RETENTION_TAG = 27 };

static struct core_key maker(void)
{
    return sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){1});
}

static struct run_spec lesson(void)
{
    struct run_spec s = {.rounds = 5, .deadline_ms = 60000, .val_every = 1, .val_windows = 8, .has_base = true};
    *spec_model(&s) = (struct model_config){.name = "frozen",
                                            .layers = 2,
                                            .width = 64,
                                            .heads = 2,
                                            .inner = 96,
                                            .vocab = 300,
                                            .context = 32,
                                            .batch = 1,
                                            .tied = true,
                                            .rope_base = 100,
                                            .norm_epsilon = 1e-5f,
                                            .family = FAMILY_LLAMA,
                                            .kv_heads = 2,
                                            .head_width = 32,
                                            .adapter = {8, 16, PROJECTIONS_ALL, false}};
    s.hyper = hyper_of_adapter();
    s.hyper.inner_rate = 0.01f;
    s.hyper.outer_momentum = 0.5f;
    s.elements = tensors_elements(spec_model(&s));
    s.tensors = tensors_count(spec_model(&s));
    s.member_count = 1;
    s.members[0] = (struct run_member){.id = maker().id, .fresh = true};
    *spec_retention(&s) = lesson_retention_of(spec_model(&s), GENERAL);
    s.level = LEVEL_NOW;
    return s;
}

static struct dataset windows(const struct run_spec *s, uint64_t count)
{
    return (struct dataset){.train_size = count * (spec_model(s)->context + 1) * data_token_size(spec_model(s))};
}

static void plain_runs_get_none(void **state)
{
    struct run_spec s = lesson();
    assert_true(lesson_retention_possible(&s));
    s.continues = true;
    assert_true(lesson_retention_possible(&s));
    *spec_retention(&s) = (struct retention){0};
    assert_false(lesson_retention_possible(&s));
    s = lesson();
    spec_model(&s)->adapter.rank = 0;
    assert_false(lesson_retention_possible(&s));
}

static void without_memory_only_the_subspace_goes(void **state)
{
    struct run_spec s = lesson();
    const struct dataset data = windows(&s, GENERAL + 1);
    lesson_retention_settle(&s, &data, (struct lesson_given){0}, UINT64_MAX);
    assert_true(spec_retention(&s)->directions > 0);
    lesson_retention_settle(&s, &data, (struct lesson_given){0}, trainer_memory(spec_model(&s), spec_profile(&s)));
    assert_true(spec_retention(&s)->general == GENERAL && spec_retention(&s)->directions == 0);
    assert_true(retention_sound(spec_retention(&s), spec_model(&s)));
}

static void given_rates_hold(void **state)
{
    struct run_spec given = lesson(), chosen = given, unfit = given;
    const struct dataset data = windows(&given, GENERAL + 1), only_general = windows(&given, GENERAL);
    lesson_retention_settle(&given, &data, (struct lesson_given){.rate = true, .outer = true}, UINT64_MAX);
    assert_true(given.hyper.inner_rate == 0.01f && given.hyper.outer_momentum == 0.5f);
    lesson_retention_settle(&chosen, &data, (struct lesson_given){0}, UINT64_MAX);
    assert_true(chosen.hyper.inner_rate < 0.01f && chosen.hyper.outer_momentum == 0);
    lesson_retention_settle(&unfit, &only_general, (struct lesson_given){0}, UINT64_MAX);
    assert_true(spec_retention(&unfit)->general == 0 && unfit.hyper.outer_momentum == 0.5f);
}

// Decodes a lesson's description that was signed with this value of the field.
static enum core_err decode_with(const uint32_t numbers[5], size_t size, struct run_spec *back)
{
    static uint8_t bytes[RUN_SPEC_LIMIT], changed[RUN_SPEC_LIMIT];
    uint8_t field[24] = {0};
    struct run_spec s = lesson();
    const struct core_key key = maker();
    struct core_hash run;
    struct description d;
    struct slice value;
    struct writer w = writer_over(bytes, sizeof bytes), again = writer_over(changed, sizeof changed),
                  f = writer_over(field, sizeof field);
    for (int i = 0; i < 5; i++) write_u32(&f, numbers[i]);
    run_spec_encode(&w, &s, &key, &run);
    assert_int_equal(description_read((struct slice){bytes, w.size}, &d, &run), CORE_ERR_OK);
    description_begin(&again, &d);
    for (uint16_t tag; description_field(&d, &tag, &value);)
        description_put(&again, tag, tag == RETENTION_TAG ? (struct slice){field, size} : value);
    description_end(&again, &key, &run);
    return run_spec_decode((struct slice){changed, again.size}, back, &run);
}

// General windows, period, weight, sampled windows, directions: docs/specs/run-format.md.
static void unsound_descriptions_are_refused(void **state)
{
    static const uint32_t good[5] = {70, 3, 1000, 64, 256};
    static const uint32_t bad[][5] = {
        {0, 3, 5, 0, 0}, {70, 0, 5, 9, 7},  {70, 1, 5, 9, 7}, {70, 3, 0, 9, 7}, {70, 3, 1001, 9, 7},
        {8, 3, 5, 9, 7}, {70, 3, 5, 65, 7}, {70, 3, 5, 0, 7}, {70, 3, 5, 9, 0}, {70, 3, 5, 9, 257},
    };
    struct run_spec back;
    assert_int_equal(decode_with(good, 20, &back), CORE_ERR_OK);
    const struct retention r = *spec_retention(&back);
    assert_true(r.general == 70 && r.period == 3 && r.weight == 1000 && r.sampled == 64 && r.directions == 256);
    assert_int_equal(decode_with(good, 19, &back), CORE_ERR_MALFORMED);
    assert_int_equal(decode_with(good, 21, &back), CORE_ERR_MALFORMED);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(decode_with(bad[i], 20, &back), CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_runs_get_none),
        cmocka_unit_test(without_memory_only_the_subspace_goes),
        cmocka_unit_test(given_rates_hold),
        cmocka_unit_test(unsound_descriptions_are_refused),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
