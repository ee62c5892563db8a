// Answers of a small model: the same tokens and logits alone, among others, in pieces and after going back; and what is
// refused.
#include "llm/model/answer/answer.h"

#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#ifdef MYCEL_TEST_DEVICE
#include "device/mirror.h"
#endif

#include "core/philox.h"
#include "fake/fake.h"
#include "llm/model/files/base.h"
#include "llm/model/tensors.h"
#include "llm/model/weights_copy.h"
#include "unit/llm/model/tiny.h"

enum { PROMPT = 70, MORE = 20, TEXTS = 5 };

struct fixture {
    struct slice file;
    struct model_base *base;
    struct hip_device *device;
    struct weights_copy weights;
    struct model_config config;  // with an adapter
    struct answer_options options;
    float *adapter;
    struct answer_reader *reader;
};

static void fixture_open_on(struct fixture *f, const char *device, enum hip_isa isa, enum hip_profile profile,
                            enum hip_weight_type type)
{
    const struct model_config tiny = tiny_config(FAMILY_LLAMA);
    char why[CONFIG_WHY_SIZE];
    struct rng r = rng_from(5, 0);
    f->file = tiny_model(&tiny, type, 3);
    if (model_base_open(&f->base, f->file, why)) fail_msg("%s", why);
    assert_int_equal(hip_device_open(device, &(struct hip_options){.threads = 2, .isa = isa}, &f->device), CORE_ERR_OK);
    f->config = *model_base_config(f->base);
    f->config.adapter = (struct adapter){.rank = 4, .alpha = 8, .targets = PROJECTIONS_ALL};
    const uint64_t size = tensors_elements(&f->config);
    f->adapter = malloc(size * sizeof *f->adapter);
    assert_non_null(f->adapter);
    for (uint64_t i = 0; i < size; i++) f->adapter[i] = (float)(int32_t)rng_u32(&r) * 0x1p-33f;
    assert_int_equal(
        weights_copy_open(&f->weights, f->device, model_base_weights(f->base), &f->config, config_whole(&f->config)),
        0);
    f->options =
        (struct answer_options){.config = &f->config, .weights = &f->weights.weights, .profile = profile, .rows = 24};
    assert_int_equal(answer_reader_open(&f->reader, f->device, &f->options), CORE_ERR_OK);
}

static void fixture_open(struct fixture *f, enum hip_isa isa, enum hip_profile profile, enum hip_weight_type type)
{
    fixture_open_on(f, "cpu", isa, profile, type);
}

static void fixture_close(struct fixture *f)
{
    answer_reader_close(f->reader);
    weights_copy_close(&f->weights);
    hip_device_close(f->device);
    model_base_close(f->base);
    free(f->adapter);
    free((void *)(uintptr_t)f->file.data);
}

struct text {
    uint32_t tokens[MORE];
    float logits[TINY_VOCAB];  // of what follows the last of them
};

// Text number `i` has a prompt, a seed and, every second, the adapter of its own.
static struct answer *begin(struct fixture *f, uint32_t i)
{
    struct answer *a;
    uint32_t prompt[PROMPT];
    const uint32_t count = PROMPT - 13 * i;
    for (uint32_t t = 0; t < count; t++) prompt[t] = (t * t + 31 * i + t) % TINY_VOCAB;
    assert_int_equal(answer_open(&a, f->reader, i % 2 ? f->adapter : NULL), CORE_ERR_OK);
    assert_int_equal(answer_sample_by(a, &(struct sampling){0.8f, 0.95f, 0.01f, 100 + i, 0}, 0), CORE_ERR_OK);
    assert_int_equal(answer_add(a, prompt, count), CORE_ERR_OK);
    return a;
}

// Who computes a reader's other layers.
struct elsewhere {
    struct answer_reader *reader;
    struct answer *texts[ANSWERS_MAX];
    const float *adapter;
    struct answer_division division;
    uint32_t passes, ahead;
};

// Every seventh pass is lost, and the second that goes ahead, and with it all that was read there. Of one that went
// ahead the next one hears it.
static enum core_err pass(struct elsewhere *e, uint64_t division, const struct answer_handoff *handoff)
{
    const bool second = handoff->ahead && ++e->ahead == 2;
    if (division != e->division.number) return CORE_ERR_WOULD_BLOCK;
    if (++e->passes % 7 == 0 || second) {
        for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
            answer_close(e->texts[i]);
            e->texts[i] = NULL;
        }
        e->division.number++;
        return handoff->ahead ? CORE_ERR_OK : CORE_ERR_WOULD_BLOCK;
    }
    return answers_pass(e->reader, e->adapter, e->texts, handoff->texts, handoff->count, e->division.own, 2,
                        handoff->x);
}

static void read_apart(struct answer *a, struct answer_reader *reader, struct elsewhere *e)
{
    const struct answer_division division = e->division;
    const struct answer_handoff *handoff;
    assert_int_equal(answers_begin(reader, &division, &a, 1, &handoff), CORE_ERR_OK);
    while (handoff) assert_int_equal(answers_back(reader, pass(e, division.number, handoff), &handoff), CORE_ERR_OK);
}

// `e` NULL: all layers are the reader's. `known`: what will be written, of which four tokens are guessed, every fifth
// wrongly.
static void write_on(struct answer *a, struct answer_reader *reader, struct elsewhere *e, const struct text *known,
                     struct text *out)
{
    for (uint32_t i = 0; i <= MORE; i++) {
        while (e && !answer_ready(a)) read_apart(a, reader, e);
        while (!answer_ready(a)) assert_int_equal(answers_read(reader, &a, 1), CORE_ERR_OK);
        if (i < MORE) assert_int_equal(answer_next(a, &out->tokens[i]), CORE_ERR_OK);
        if (!known || answer_ready(a)) continue;
        uint32_t guesses[4], count = 0;
        for (; count < 4 && i + 1 + count < MORE; count++)
            guesses[count] = (known->tokens[i + 1 + count] + ((i + count) % 5 == 0)) % TINY_VOCAB;
        assert_int_equal(answer_expect(a, guesses, count), count);
    }
    memcpy(out->logits, answer_logits(a), sizeof out->logits);
}

static void assert_same(const struct text *a, const struct text *b, uint32_t which)
{
    if (memcmp(a, b, sizeof *a)) fail_msg("text %u is another", which);
}

// All of them side by side: each joins the others a pass later and leaves when it has its tokens.
static void write_together(struct fixture *f, struct text out[TEXTS])
{
    struct answer *all[TEXTS], *now[TEXTS];
    uint32_t written[TEXTS] = {0}, left = TEXTS;
    for (uint32_t i = 0; i < TEXTS; i++) all[i] = begin(f, i);
    for (uint32_t pass = 0; left; pass++) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < TEXTS && i <= pass; i++) {
            if (!all[i]) continue;
            if (answer_ready(all[i]) && written[i] == MORE) {
                memcpy(out[i].logits, answer_logits(all[i]), sizeof out[i].logits);
                answer_close(all[i]);
                all[i] = NULL;
                left--;
                continue;
            }
            if (answer_ready(all[i])) assert_int_equal(answer_next(all[i], &out[i].tokens[written[i]++]), CORE_ERR_OK);
            now[count++] = all[i];
        }
        assert_int_equal(answers_read(f->reader, now, count), CORE_ERR_OK);
    }
}

static void one_way_or_another(const char *device, enum hip_isa isa, enum hip_profile profile,
                               enum hip_weight_type type, struct text alone[TEXTS])
{
    struct fixture f;
    static struct text together[TEXTS];
    fixture_open_on(&f, device, isa, profile, type);
    for (uint32_t i = 0; i < TEXTS; i++) {
        struct answer *a = begin(&f, i);
        write_on(a, f.reader, NULL, NULL, &alone[i]);
        answer_close(a);
    }
    write_together(&f, together);
    for (uint32_t i = 0; i < TEXTS; i++) assert_same(&alone[i], &together[i], i);
    assert_memory_not_equal(alone[0].tokens, alone[2].tokens, sizeof alone[0].tokens);
    fixture_close(&f);
}

static void a_text_is_the_same_alone_and_among_others_everywhere(void **state)
{
    static const enum hip_profile profiles[] = {HIP_PROFILE_REPRO_FP32, HIP_PROFILE_ANSWER_Q8};
    static struct text first[TEXTS], other[TEXTS];
    for (size_t p = 0; p < 2; p++) {
        one_way_or_another("cpu", HIP_ISA_PORTABLE, profiles[p], HIP_WEIGHT_Q8_0, first);
        for (enum hip_isa isa = HIP_ISA_PORTABLE + 1; isa < HIP_ISA_COUNT; isa++) {
            if (!hip_isa_built(isa) || !hip_isa_available(isa)) continue;
            one_way_or_another("cpu", isa, profiles[p], HIP_WEIGHT_Q8_0, other);
            for (uint32_t i = 0; i < TEXTS; i++) assert_same(&first[i], &other[i], i);
        }
    }
}

// All together, and so the last of them alone.
static void write_on_gpu(const char *name, enum hip_weight_type type)
{
    static struct text expected[TEXTS], got[TEXTS];
    struct fixture f;
    one_way_or_another("cpu", HIP_ISA_PORTABLE, HIP_PROFILE_ANSWER_Q8, type, expected);
    fixture_open_on(&f, name, HIP_ISA_AUTO, HIP_PROFILE_ANSWER_Q8, type);
    write_together(&f, got);
    fixture_close(&f);
    for (uint32_t i = 0; i < TEXTS; i++) assert_same(&expected[i], &got[i], i);
}

static void gpus_write_the_same(void **state)
{
#ifdef MYCEL_TEST_DEVICE
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    if (!count) skip();
    for (uint32_t i = 0; i < count; i++) write_on_gpu(found[i].name, HIP_WEIGHT_Q8_0);
    for (uint32_t i = 0; i < count; i++) write_on_gpu(found[i].name, HIP_WEIGHT_F16);
#else
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    write_on_gpu("nvidia", HIP_WEIGHT_Q8_0);
    assert_int_equal(control->live, 0);
#endif
}

// ---- layers that lie elsewhere ----

// A part of the model, where it is computed.
struct part {
    struct hip_device *device;
    struct weights_copy weights;
    struct answer_reader *reader;
};

static void part_open(struct part *p, const struct fixture *f, const char *device, const struct model_config *config,
                      struct model_part part, bool apart)
{
    assert_int_equal(hip_device_open(device, &(struct hip_options){.threads = 2}, &p->device), CORE_ERR_OK);
    assert_int_equal(weights_copy_open(&p->weights, p->device, model_base_weights(f->base), config, part), CORE_ERR_OK);
    struct answer_options options = f->options;
    options.config = config;
    options.weights = &p->weights.weights;
    options.distributed = apart;
    options.part = part;
    assert_int_equal(answer_reader_open(&p->reader, p->device, &options), CORE_ERR_OK);
}

static void part_close(struct part *p)
{
    answer_reader_close(p->reader);
    weights_copy_close(&p->weights);
    hip_device_close(p->device);
}

// The first `own` layers on one device, with what embeds and draws tokens, and the others on another: the text is the
// one that the processor writes alone.
static void write_apart(uint32_t own, const char *first, const char *others, enum hip_kept kv_type)
{
    struct fixture f;
    static struct text alone, apart;
    const uint32_t which = own == 1 ? 1 : 2;  // with an adapter, and without
    fixture_open(&f, HIP_ISA_AUTO, HIP_PROFILE_ANSWER_Q8, HIP_WEIGHT_Q8_0);
    answer_reader_close(f.reader);
    f.options.kv_type = kv_type;
    assert_int_equal(answer_reader_open(&f.reader, f.device, &f.options), CORE_ERR_OK);
    struct answer *a = begin(&f, which);
    write_on(a, f.reader, NULL, NULL, &alone);
    answer_close(a);
    struct elsewhere e = {.adapter = which == 1 ? f.adapter : NULL, .division = {1, own}};
    struct model_config config = f.config;
    struct part head, rest;
    if (!e.adapter) config.adapter = (struct adapter){0};
    part_open(&head, &f, first, &config, (struct model_part){0, own, true}, true);
    part_open(&rest, &f, others, &config, (struct model_part){own, 2, false}, false);
    e.reader = rest.reader;
    struct answer_reader *kept = f.reader;
    f.reader = head.reader;
    a = begin(&f, which);
    f.reader = kept;
    write_on(a, head.reader, &e, &alone, &apart);
    assert_same(&alone, &apart, own);
    assert_int_equal(e.passes > 0, own < 2);
    assert_int_equal(e.ahead > 1, own < 2);
    answer_close(a);
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) answer_close(e.texts[i]);
    part_close(&rest);
    part_close(&head);
    fixture_close(&f);
}

static void layers_may_lie_elsewhere(void **state)
{
    for (uint32_t own = 0; own <= 2; own++) write_apart(own, "cpu", "cpu", HIP_KEPT_F32);
}

static void gpus_may_have_some_of_the_layers(void **state)
{
#ifdef MYCEL_TEST_DEVICE
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    if (!count) skip();
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t own = 0; own <= 2; own++)
            write_apart(own, found[i].name, found[(i + 1) % count].name, (enum hip_kept)own);
#else
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    write_apart(0, "cpu", "nvidia", HIP_KEPT_F32);
    write_apart(1, "amd", "cpu", HIP_KEPT_F16);
    write_apart(1, "nvidia:0", "nvidia:1", HIP_KEPT_Q8);
    assert_int_equal(control->live, 0);
#endif
}

static void a_common_beginning_is_read_once(void **state)
{
    struct fixture f;
    static struct text once, again;
    fixture_open(&f, HIP_ISA_AUTO, HIP_PROFILE_ANSWER_Q8, HIP_WEIGHT_Q8_0);
    struct answer *a = begin(&f, 1);
    const uint32_t prompt = answer_length(a);
    write_on(a, f.reader, NULL, NULL, &once);
    answer_keep(a, prompt);
    assert_false(answer_ready(a));
    assert_int_equal(answer_read(a), prompt - 1);
    write_on(a, f.reader, NULL, NULL, &again);
    assert_same(&once, &again, 1);
    answer_keep(a, 0);
    assert_int_equal(answer_length(a), 0);
    assert_false(answer_ready(a));
    answer_close(a);
    fixture_close(&f);
}

static void what_cannot_be_is_refused(void **state)
{
    struct fixture f;
    fixture_open(&f, HIP_ISA_AUTO, HIP_PROFILE_ANSWER_Q8, HIP_WEIGHT_F16);
    struct answer *a = begin(&f, 0);
    const uint32_t wrong[] = {1, TINY_VOCAB}, length = answer_length(a);
    uint32_t token, many[256] = {0};
    assert_int_equal(answer_add(a, wrong, 2), CORE_ERR_MALFORMED);
    assert_int_equal(answer_add(a, many, f.config.context - length + 1), CORE_ERR_LIMIT);
    assert_int_equal(answer_length(a), length);
    assert_int_equal(answer_sample_by(a, &(struct sampling){.temperature = -1, .top_p = 1}, 0), CORE_ERR_USAGE);
    assert_int_equal(answer_add(a, many, f.config.context - length), CORE_ERR_OK);
    while (!answer_ready(a)) assert_int_equal(answers_read(f.reader, &a, 1), CORE_ERR_OK);
    assert_int_equal(answer_next(a, &token), CORE_ERR_LIMIT);
    answer_close(a);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_text_is_the_same_alone_and_among_others_everywhere),
        cmocka_unit_test(gpus_write_the_same),
        cmocka_unit_test(layers_may_lie_elsewhere),
        cmocka_unit_test(gpus_may_have_some_of_the_layers),
        cmocka_unit_test(a_common_beginning_is_read_once),
        cmocka_unit_test(what_cannot_be_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
