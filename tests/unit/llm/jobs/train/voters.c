// Who votes in a run whose members come and go: how it is written, and where it may stand.
#include "runs/train/voters.h"

#include <string.h>

#include "unit_test.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"

static struct core_key key_of(uint8_t n)
{
    uint8_t seed[CORE_SEED_SIZE] = {n};
    return sign_key_from_seed(seed);
}

static struct run_spec make_spec(void)
{
    struct run_spec s = {.level = LEVEL_NOW, .created_ms = 1, .rounds = 5, .yields = true};
    *spec_model(&s) = *config_preset("small");
    s.hyper = hyper_defaults();
    s.hyper.carry_state = false;
    s.hyper.residual_decay = 0;
    s.val_windows = 1;
    s.elements = tensors_elements(spec_model(&s));
    s.tensors = tensors_count(spec_model(&s));
    s.member_count = 4;
    for (uint32_t i = 0; i < 4; i++)
        s.members[i] = (struct run_member){.id = key_of((uint8_t)(1 + i)).id, .slot = 2 * i, .fresh = true};
    return s;
}

static enum core_err read_back(struct run_spec *s, struct run_spec *back)
{
    static uint8_t bytes[RUN_SPEC_LIMIT];
    struct core_hash run;
    const struct core_key key = key_of(1);
    struct writer w = writer_over(bytes, sizeof bytes);
    run_spec_encode(&w, s, &key, &run);
    return run_spec_decode((struct slice){bytes, w.size}, back, &run);
}

// Where members may lie nobody decides alone; and a description names at least one voter.
static void descriptions_say_whether_votes_move(void **state)
{
    struct run_spec s = make_spec(), back;
    assert_int_equal(read_back(&s, &back), CORE_ERR_OK);
    assert_true(back.yields && back.level == LEVEL_NOW);
    s.fault_model = LEDGER_BYZANTINE;
    assert_int_equal(read_back(&s, &back), CORE_ERR_MALFORMED);
    s.fault_model = LEDGER_TRUSTED;
    s.members[1].silent = true;
    assert_int_equal(read_back(&s, &back), CORE_ERR_OK);
    s.yields = false;
    assert_int_equal(read_back(&s, &back), CORE_ERR_MALFORMED);
    s.yields = true;
    for (uint32_t i = 0; i < s.member_count; i++) s.members[i].silent = true;
    assert_int_equal(read_back(&s, &back), CORE_ERR_MALFORMED);
}

static void manifests_name_who_votes(void **state)
{
    static uint8_t bytes[MANIFEST_LIMIT];
    struct run_spec s = make_spec();
    struct manifest m, back;
    struct core_id ids[RUN_MEMBERS_MAX];
    const struct core_hash run = {{7}};
    manifest_genesis(&m, &s, &run);
    assert_int_equal(run_members_voters(m.members, m.member_count, ids), 4);
    m.members[0].silent = m.members[2].silent = true;
    struct writer w = writer_over(bytes, sizeof bytes);
    manifest_encode(&w, &m);
    assert_int_equal(manifest_decode((struct slice){bytes, w.size}, &back), CORE_ERR_OK);
    assert_int_equal(run_members_voters(back.members, back.member_count, ids), 2);
    static const uint32_t order[] = {1, 3, 0, 2};
    for (uint32_t i = 0; i < 4; i++) assert_true(id_equal(&ids[i], &s.members[order[i]].id));
    assert_true(run_voters_sound(&s, &back));
    s.yields = false;  // of older runs all members vote, whatever a manifest says
    assert_false(run_voters_sound(&s, &back));
    s.yields = true;
    for (uint32_t i = 0; i < 4; i++) back.members[i].silent = true;
    assert_false(run_voters_sound(&s, &back));  // somebody must
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(descriptions_say_whether_votes_move),
        cmocka_unit_test(manifests_name_who_votes),
    };
    return sign_start() ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
