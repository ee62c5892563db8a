// Tokens that a GPU writes, for a model of each family and each type of cache: the processor's logits, by one graph and
// one wait for each pass.
#include "llm/model/answer/answer.h"

#include "unit_test.h"

#ifdef MYCEL_TEST_DEVICE
#include "device/mirror.h"
#endif

#include "fake/fake.h"
#include "llm/hip/kept.h"
#include "llm/model/files/base.h"
#include "llm/model/weights_copy.h"
#include "unit/llm/model/tiny.h"

enum {
    TEXTS = 3,
    PASSES = 7,
    SETTLED = 3,  // passes after which graphs have been made: scratch memory grows, and recurrences take turns
};

static struct fake_control *control;  // NULL: a real GPU

struct trial {
    struct model_base *base;
    enum hip_kept kept;
    uint32_t prompt;  // tokens of the first text; the others have few
    uint32_t graphs;  // that are made after the first SETTLED passes
};

static uint64_t launches_of(const char *kernel)
{
    const struct fake_kernel *k = control->kernels;
    while (k->name && strcmp(k->name, kernel)) k++;
    assert_non_null(k->name);
    return k->launches;
}

// Reads one more token of each text, with the driver's calls counted.
static void counted_pass(struct answer_reader *reader, struct answer **texts, const struct model_config *c)
{
    const struct fake_control before = *control;
    const uint64_t attended = launches_of("attend_scores"), normed = launches_of("norm");
    uint32_t attending = 0;
    for (uint32_t i = 0; i < c->layers; i++) attending += config_layer(c, i).attends;
    assert_int_equal(answers_read(reader, texts, TEXTS), CORE_ERR_OK);
    if (control->graphs != before.graphs + 1) fail_msg("%s: no graph", families[c->family]->name);
    assert_int_equal(control->waits - before.waits, 1);
    assert_int_equal(control->launches - before.launches, control->graph_launches - before.graph_launches);
    assert_int_equal(launches_of("attend_scores") - attended, attending);
    if (c->family == FAMILY_LLAMA) assert_int_equal(launches_of("norm"), normed);  // all of them also quantise
}

static void write_on(const char *name, const struct trial *t, float logits[PASSES][TEXTS][TINY_VOCAB])
{
    const struct model_config *c = model_base_config(t->base);
    const bool counts = control && strcmp(name, "cpu");
    struct hip_device *device;
    struct weights_copy copy;
    struct answer_reader *reader;
    struct answer *texts[TEXTS];
    uint32_t tokens[HIP_CHUNK];
    unsigned long made = 0;
    for (uint32_t i = 0; i < HIP_CHUNK; i++) tokens[i] = (i * i + 5) % TINY_VOCAB;
    assert_int_equal(hip_device_open(name, NULL, &device), CORE_ERR_OK);
    assert_int_equal(weights_copy_open(&copy, device, model_base_weights(t->base), c, config_whole(c)), CORE_ERR_OK);
    const struct answer_options options = {
        .config = c, .weights = &copy.weights, .profile = HIP_PROFILE_ANSWER_Q8, .kv_type = t->kept};
    assert_int_equal(answer_reader_open(&reader, device, &options), CORE_ERR_OK);
    for (uint32_t i = 0; i < TEXTS; i++) {
        assert_int_equal(answer_open(&texts[i], reader, NULL), CORE_ERR_OK);
        assert_int_equal(answer_add(texts[i], tokens + i, i ? i : t->prompt), CORE_ERR_OK);
    }
    while (!answer_ready(texts[0])) assert_int_equal(answers_read(reader, texts, TEXTS), CORE_ERR_OK);
    for (uint32_t pass = 0; pass < PASSES; pass++) {
        if (counts && pass == SETTLED) made = control->graphs_made;
        for (uint32_t i = 0; i < TEXTS; i++)
            assert_int_equal(answer_add(texts[i], tokens + 9 * pass + i, 1), CORE_ERR_OK);
        if (counts && pass == PASSES - 1)
            counted_pass(reader, texts, c);
        else
            assert_int_equal(answers_read(reader, texts, TEXTS), CORE_ERR_OK);
        for (uint32_t i = 0; i < TEXTS; i++) memcpy(logits[pass][i], answer_logits(texts[i]), sizeof **logits);
    }
    if (counts) assert_int_equal(control->graphs_made - made, t->graphs);
    for (uint32_t i = 0; i < TEXTS; i++) answer_close(texts[i]);
    answer_reader_close(reader);
    weights_copy_close(&copy);
    hip_device_close(device);
}

static void compare(const struct model_config *config, enum hip_weight_type type, struct trial t)
{
    static float expected[PASSES][TEXTS][TINY_VOCAB], got[PASSES][TEXTS][TINY_VOCAB];
    const char *names[2 * HIP_MAX_DEVICES] = {"nvidia"};
#ifdef MYCEL_TEST_DEVICE
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    for (uint32_t i = 0; i < count; i++) names[i] = found[i].name;
#else
    const uint32_t count = (control = fake_use()) != NULL;
    if (control) control->late = true;
#endif
    if (!count) skip();
    char why[CONFIG_WHY_SIZE];
    const struct slice file = tiny_model(config, type, 3);
    if (model_base_open(&t.base, file, why)) fail_msg("%s", why);
    write_on("cpu", &t, expected);
    for (uint32_t i = 0; i < count; i++) {
        write_on(names[i], &t, got);
        if (memcmp(expected, got, sizeof got))
            fail_msg("%s in %s with a cache of %s: other logits on %s", families[config->family]->name,
                     hip_weight_name(type), hip_kept_name(t.kept), names[i]);
    }
    model_base_close(t.base);
    free((void *)(uintptr_t)file.data);
}

static void every_family_writes_by_one_graph(void **state)
{
    for (uint32_t family = FAMILY_LLAMA; family < FAMILY_COUNT; family++) {
        if (families[family]->has.form.reads) continue;
        const struct model_config config = tiny_config((enum model_family)family);
        compare(&config, HIP_WEIGHT_Q8_0, (struct trial){.kept = (enum hip_kept)(family % 3), .prompt = 3});
    }
}

// The first text needs its second chunk in the middle: that takes one more graph.
static void a_graph_lasts_for_a_chunk(void **state)
{
    struct model_config config = tiny_config(FAMILY_LLAMA);
    config.layers = 1;
    config.heads = config.kv_heads = 2;
    config.head_width = 32;
    config.context = 2 * HIP_CHUNK;
    compare(&config, HIP_WEIGHT_Q8_0, (struct trial){.kept = HIP_KEPT_Q8, .prompt = HIP_CHUNK - SETTLED, .graphs = 1});
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_family_writes_by_one_graph),
                                       cmocka_unit_test(a_graph_lasts_for_a_chunk)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
