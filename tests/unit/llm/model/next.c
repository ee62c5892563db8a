// The layer that some models bring to guess further ahead, beside what transformers' parts make of the same numbers
// (tests/fixtures/families/*_ahead.json): behind rows of the model, and then behind one of its own.
#include "llm/model/files/draft_layer.h"

#include "unit/llm/model/family_case.h"

#include <math.h>

#include "llm/model/answer/answer.h"

enum { FOLLOWED = 24, WIDTH = 32 };

static struct answer_reader *open_reader(struct hip_device *device, const struct model_config *config,
                                         const struct model_weights *weights)
{
    struct answer_reader *reader;
    const struct answer_options options = {
        .config = config, .weights = weights, .profile = HIP_PROFILE_REPRO_FP32, .rows = FOLLOWED};
    assert_int_equal(answer_reader_open(&reader, device, &options), CORE_ERR_OK);
    return reader;
}

static void assert_near(const char *name, uint32_t at, const float *logits, const json_t *wanted)
{
    for (size_t k = 0; k < TOLD; k++) {
        const double theirs = json_number_value(json_array_get(wanted, k));
        if (!(fabs((double)logits[k] - theirs) < 2e-4))
            fail_msg("%s: after row %u logit %zu is %g, theirs %g", name, at, k, (double)logits[k], theirs);
    }
}

// Its logits behind each row of `rows`, one by one or all at once, and behind one more that it follows alone.
static void compare(const char *name, struct answer_reader *reader, const float *rows, const json_t *ahead,
                    uint32_t at_once)
{
    const json_t *logits = json_object_get(ahead, "logits"), *told = json_object_get(ahead, "tokens");
    uint32_t tokens[FOLLOWED + 2], drawn;
    struct answer *a;
    for (uint32_t i = 0; i < FOLLOWED + 2; i++) tokens[i] = (uint32_t)json_integer_value(json_array_get(told, i));
    assert_int_equal(answer_open(&a, reader, NULL), CORE_ERR_OK);
    for (uint32_t i = 0; i < FOLLOWED; i += at_once) {
        assert_int_equal(answer_add(a, tokens + i + 1, at_once), CORE_ERR_OK);
        answer_follow(a, rows + (size_t)i * WIDTH, 1);
        assert_int_equal(answers_read(reader, &a, 1), CORE_ERR_OK);
        assert_near(name, i + at_once - 1, answer_logits(a), json_array_get(logits, i + at_once - 1));
    }
    const uint64_t only = 1ull << tokens[FOLLOWED + 1];
    answer_allow(a, &only);
    assert_int_equal(answer_next(a, &drawn), CORE_ERR_OK);
    assert_int_equal(drawn, tokens[FOLLOWED + 1]);
    assert_int_equal(answers_read(reader, &a, 1), CORE_ERR_OK);
    assert_near(name, FOLLOWED, answer_logits(a), json_array_get(logits, FOLLOWED));
    answer_close(a);
}

static void guesses_as_its_makers_meant(const char *name)
{
    char ahead_name[64];
    struct family_case c;
    struct hip_device *device;
    struct answer *text;
    snprintf(ahead_name, sizeof ahead_name, "%s_ahead", name);
    json_t *all = load(name), *ahead = load(ahead_name);
    json_object_update(json_object_get(all, "tensors"), json_object_get(ahead, "tensors"));
    open_folder(&c, name, all, false);
    const struct draft_layer *next = model_base_next(c.base);
    assert_non_null(next);
    assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = 2}, &device), CORE_ERR_OK);
    struct answer_reader *reader = open_reader(device, model_base_config(c.base), model_base_weights(c.base));
    struct answer_reader *further = open_reader(device, &next->config, &next->weights);
    assert_int_equal(answer_open(&text, reader, NULL), CORE_ERR_OK);
    assert_int_equal(answer_add(text, c.tokens, FOLLOWED), CORE_ERR_OK);
    assert_int_equal(answers_read(reader, &text, 1), CORE_ERR_OK);
    const struct answer_states states = answer_last_states(text);
    assert_true(states.from == 0 && states.end == FOLLOWED);
    compare(name, further, states.rows, ahead, 1);
    compare(name, further, states.rows, ahead, FOLLOWED);
    answer_close(text);
    answer_reader_close(further);
    answer_reader_close(reader);
    hip_device_close(device);
    close_case(&c);
    json_decref(all);
    json_decref(ahead);
}

static void it_guesses_as_its_makers_meant(void **state)
{
    static const char *const names[] = {"qwen3_5", "qwen3_5_moe", "qwen3_next", "glm4_moe"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) guesses_as_its_makers_meant(names[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_guesses_as_its_makers_meant)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
