// The fields that 2.1 adds to a public run's description, and to the training within it.
#include "unit_test.h"

#include "unit/llm/model/tiny_bytes.h"
#include "unit/llm/record/tiny_public.h"

static struct public_spec spec, back;
static struct core_hash run;

static int begin(void **state)
{
    struct model_config config = tiny;
    config.family = FAMILY_LLAMA;
    config.kv_heads = config.heads;
    config.head_width = config.width / config.heads;
    spec = tiny_public(&config);
    spec.training.deadline_ms = 1000;
    spec.training.val_windows = spec.training.member_count = 1;
    spec.training.members[0] = (struct run_member){.id = {{1}}, .weight = 1, .fresh = true};
    spec.training.kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_INT8);
    spec.training.has_base = true;
    spec.copies = 14;
    spec.stewards = (struct public_stewards){4, {{{1}}, {{2}}, {{3}}, {{4}}}};
    public_spec_plan_waits(&spec);
    return 0;
}

static enum core_err again(void)
{
    static uint8_t bytes[DESCRIPTION_LIMIT];
    const struct core_key key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){1});
    struct writer w = writer_over(bytes, sizeof bytes);
    public_spec_encode(&w, &spec, &key, &run);
    assert_false(w.overflowed);
    return public_spec_decode((struct slice){bytes, w.size}, &back, &run);
}

static void only_the_rules_of_2_1_derive_the_copies(void **state)
{
    struct public_manifest first;
    for (enum public_rules rules = PUBLIC_RULES_2_0; rules <= PUBLIC_RULES_2_1; rules++) {
        spec.rules = rules;
        spec.copies = 14;
        spec.block_key_object.bytes[0] = (uint8_t)rules;
        back.rules = !rules;
        assert_int_equal(again(), CORE_ERR_OK);
        public_manifest_first(&first, &back, &run);
        assert_true(back.rules == rules && first.rules == rules && back.copies == 14);
        assert_true(hash_equal(&back.block_key_object, &spec.block_key_object));
        spec.copies = 0;
        assert_int_equal(again(), rules ? CORE_ERR_OK : CORE_ERR_MALFORMED);
    }
}

static void muon_a_blank_base_and_shards_come_back(void **state)
{
    const struct data_shards shards = {.count = 100, .width = 4, .stride = 77, .bytes = 1700000000};
    assert_int_equal(again(), CORE_ERR_OK);
    assert_true(run_spec_pretrained(&back.training) && !spec_shards(&back.training)->count);
    spec.training.hyper.muon_factor = 2;
    spec.training.hyper.muon_beta = 0.5f;
    model_spec_of(&spec.training)->is_blank = true;
    *spec_shards(&spec.training) = shards;
    assert_int_equal(again(), CORE_ERR_OK);
    const struct data_shards *got = spec_shards(&back.training);
    assert_true(back.training.hyper.muon_factor == 2 && back.training.hyper.muon_beta == 0.5f);
    assert_true(!run_spec_pretrained(&back.training) && run_spec_whole(&back.training));
    assert_true(got->count == 100 && got->width == 4 && got->stride == 77 && got->bytes == shards.bytes);
}

static void fields_that_contradict_the_run_are_refused(void **state)
{
    struct run_spec *t = &spec.training;
    for (int flaw = 0; flaw < 6; flaw++) {
        begin(state);
        t->hyper.muon_factor = flaw == 0 ? 1001 : 1;
        t->hyper.muon_beta = flaw == 1 ? 1 : 0.5f;
        if (flaw == 2) t->kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_FP32);
        *spec_shards(t) = (struct data_shards){.count = 8, .width = flaw == 3 ? 9 : 4, .stride = 1};
        t->by_learned = flaw == 4;
        if (flaw == 5) {  // an adapter for a blank base
            t->hyper.muon_factor = 0;
            spec_model(t)->adapter = (struct adapter){4, 8, PROJECTIONS_ALL, false};
            t->elements = tensors_elements(spec_model(t));
            t->tensors = tensors_count(spec_model(t));
            assert_int_equal(again(), CORE_ERR_OK);
            model_spec_of(t)->is_blank = true;
        }
        assert_int_equal(again(), CORE_ERR_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_the_rules_of_2_1_derive_the_copies, begin),
        cmocka_unit_test_setup(muon_a_blank_base_and_shards_come_back, begin),
        cmocka_unit_test(fields_that_contradict_the_run_are_refused),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
