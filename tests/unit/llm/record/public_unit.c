// A public run's unit is a pure function of its inputs, for a new model, an adapter and a whole pretrained model.
#include "llm/record/public_unit.h"

#include <string.h>

#include "unit_test.h"

#include <stdlib.h>

#include "core/philox.h"
#include "llm/model/synthetic.h"
#include "mesh/store/object.h"
#include "runs/train/update/compress.h"
#include "test_folder.h"
#include "unit/llm/model/tiny_bytes.h"
#include "unit/llm/record/tiny_public.h"

enum kind { NEW_MODEL, ADAPTER, WHOLE_MODEL, KINDS };
enum { TOKENS = 4000, VOCAB = 64 };

// A peer that can compute units.
struct peer {
    struct public_spec spec;
    struct public_model model;
    struct synthetic_model base;
    struct hip_device *device;
    struct trainer *trainer;
    uint32_t text[TOKENS];
    struct text_index indices[2];
    struct dataset data;
    float *params;
    struct public_unit unit;
};

static struct model_config config_of(enum kind kind)
{
    struct model_config c = synthetic_llama_8b(1, VOCAB);
    c.width = c.inner = 64;
    c.heads = 2;
    c.kv_heads = 1;
    c.head_width = 32;
    c.context = 8;
    c.batch = 2;
    c.adapter = kind == ADAPTER ? (struct adapter){4, 8, PROJECTIONS_ALL, false} : (struct adapter){0};
    return kind == NEW_MODEL ? tiny : c;
}

static void make_text(struct peer *p, enum kind kind)
{
    struct rng rng = rng_from(1, 2);
    for (uint32_t i = 0; i < TOKENS; i++) p->text[i] = (uint32_t)rng_u64(&rng) % (kind == NEW_MODEL ? ~0u : VOCAB);
    p->data = data_split((const uint8_t *)p->text, sizeof p->text);
    if (kind == NEW_MODEL) return;
    assert_int_equal(text_index_make(&p->indices[0], p->data.train, p->data.train_size / 4), CORE_ERR_OK);
    assert_int_equal(text_index_make(&p->indices[1], p->data.held_out, p->data.held_out_size / 4), CORE_ERR_OK);
    p->data.train_index = &p->indices[0];
    p->data.held_out_index = &p->indices[1];
}

static struct peer *peer_open(enum kind kind, uint32_t threads)
{
    struct peer *p = calloc(1, sizeof *p);
    const struct model_config config = config_of(kind);
    struct run_spec *training = &p->spec.training;
    char why[CONFIG_WHY_SIZE] = "";
    p->spec = tiny_public(&config);
    training->has_base = training->by_learned = kind != NEW_MODEL;
    make_text(p, kind);
    if (kind == ADAPTER) assert_int_equal(synthetic_open(&p->base, &config, HIP_WEIGHT_Q8_0), CORE_ERR_OK);
    assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = threads}, &p->device), CORE_ERR_OK);
    if (trainer_open(&p->trainer, p->device, &config, kind == ADAPTER ? &p->base.weights : NULL, HIP_PROFILE_REPRO_FP32,
                     0, why))
        fail_msg("%s", why);
    p->params = malloc(training->elements * sizeof *p->params);
    tensors_init(&config, 3, p->params);
    compress_first_exponents(training->tensors, &training->hyper, 60, p->model.exponents);
    p->unit = (struct public_unit){.spec = &p->spec,
                                   .model = &p->model,
                                   .rounds = training->rounds,
                                   .round = 5,
                                   .unit = 2,
                                   .params = p->params,
                                   .data = &p->data,
                                   .update = malloc(training->elements)};
    memset(p->unit.update, (int)threads, training->elements);
    return p;
}

static void peer_close(struct peer *p)
{
    trainer_close(p->trainer);
    hip_device_close(p->device);
    if (p->base.matrices) synthetic_close(&p->base);
    for (int i = 0; i < 2; i++) text_index_free(&p->indices[i]);
    free(p->unit.update);
    free(p->params);
    free(p);
}

static struct public_result compute(struct peer *p)
{
    const struct inner_steps steps = public_unit_steps(&p->unit);
    struct train_result result;
    assert_int_equal(inner_steps_by(&steps, p->trainer, NULL, NULL, &result), CORE_ERR_OK);
    return public_unit_result(&p->unit, &result);
}

// The loss doesn't depend on the scales, so a different one shows different windows.
static void all_units_of_two_rounds_read_different_windows(void **state)
{
    for (enum kind kind = 0; kind < KINDS; kind++) {
        struct peer *p = peer_open(kind, 1);
        struct public_result results[2 * PUBLIC_UNITS_MAX];
        for (uint32_t i = 0; i < 2 * PUBLIC_UNITS_MAX; i++) {
            p->unit.round = i / PUBLIC_UNITS_MAX;
            p->unit.unit = i % PUBLIC_UNITS_MAX;
            results[i] = compute(p);
            for (uint32_t k = 0; k < i; k++)
                assert_true(results[i].loss != results[k].loss && !hash_equal(&results[i].update, &results[k].update));
        }
        peer_close(p);
    }
}

static void threads_and_earlier_work_change_no_bit(void **state)
{
    for (enum kind kind = 0; kind < KINDS; kind++) {
        struct peer *fresh = peer_open(kind, 1), *used = peer_open(kind, 2);
        used->unit.unit++;
        (void)compute(used);
        used->unit.unit--;
        const struct public_result a = compute(fresh), b = compute(used);
        assert_true(hash_equal(&a.update, &b.update) && a.loss == b.loss);
        assert_memory_equal(fresh->unit.update, used->unit.update, fresh->spec.training.elements);
        peer_close(used);
        peer_close(fresh);
    }
}

// Round 5 follows only 4 outer steps, as after a round without a counted unit.
static void the_round_draws_the_windows_and_the_model_sets_the_rate(void **state)
{
    struct peer *p = peer_open(NEW_MODEL, 1);
    const struct run_spec *training = &p->spec.training;
    const struct train_task task = {.params = p->params,
                                    .data = &p->data,
                                    .seed = training->seed,
                                    .round = 5,
                                    .slot = 2,
                                    .steps = 3,
                                    .first_step = 12,
                                    .total_steps = 60,
                                    .ramp = 2,
                                    .hyper = &training->hyper,
                                    .exponents = p->model.exponents};
    int8_t *update = malloc(training->elements);
    struct train_result result;
    p->model.trained = 4;
    assert_int_equal(trainer_train(p->trainer, &task, NULL, update, NULL, &result), CORE_ERR_OK);
    assert_true(compute(p).loss == result.loss);
    assert_memory_equal(p->unit.update, update, training->elements);
    free(update);
    peer_close(p);
}

static void the_store_names_an_update_and_a_step_as_we_do(void **state)
{
    struct peer *p = peer_open(NEW_MODEL, 1);
    const struct public_result result = compute(p);
    char folder[] = "/tmp/mycel-public-unit-XXXXXX";
    struct slice parts[TENSORS_MAX];
    struct store *store;
    struct core_hash root;
    assert_non_null(mkdtemp(folder));
    assert_int_equal(store_open(&store, folder, NULL), CORE_ERR_OK);
    for (uint32_t i = 0; i < tensors_count(&tiny); i++) {
        const struct tensor t = tensors_at(&tiny, i);
        parts[i] = (struct slice){(const uint8_t *)p->unit.update + t.offset, t.count};
    }
    assert_int_equal(object_put(store, parts, tensors_count(&tiny), &root), CORE_ERR_OK);
    assert_true(hash_equal(&root, &result.update));

    uint8_t *bytes = calloc(1, TENSORS_CHUNK + 1);
    const struct slice step = {bytes, TENSORS_CHUNK + 1};
    const struct core_hash named = public_step_root(step);
    assert_int_equal(object_put(store, &step, 1, &root), CORE_ERR_OK);
    assert_true(hash_equal(&root, &named));
    free(bytes);
    store_close(store);
    assert_int_equal(test_folder_remove(folder), 0);
    peer_close(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_units_of_two_rounds_read_different_windows),
        cmocka_unit_test(threads_and_earlier_work_change_no_bit),
        cmocka_unit_test(the_round_draws_the_windows_and_the_model_sets_the_rate),
        cmocka_unit_test(the_store_names_an_update_and_a_step_as_we_do),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
