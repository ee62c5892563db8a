// Version 2 of a public run's manifests, reports and states: it appends to version 1, whose bytes stay.
#include "unit_test.h"

#include <string.h>

#include "runs/ledger/chain/chain.h"
#include "runs/train/public/public_report.h"
#include "runs/train/public/public_state.h"
#include "runs/train/trainer.h"

// For a build of this file without rules.c.
__attribute__((weak)) const struct run_trainer built_in_trainer;
__attribute__((weak)) void application_describe_state(struct run_spec *spec, const char *name, uint64_t elements,
                                                      struct step_batch batch)
{
}

static uint8_t old[PUBLIC_MANIFEST_LIMIT], new[PUBLIC_MANIFEST_LIMIT];
static struct core_key keys[PUBLIC_STEWARDS_LEAST];

// Version 2 has the bytes of version 1 but for the first, and then `added`.
static void assert_appends(size_t old_size, size_t new_size, const char *added, size_t added_size)
{
    assert_true(old[0] == 1 && new[0] == 2);
    assert_int_equal(new_size, old_size + added_size);
    assert_memory_equal(new + 1, old + 1, old_size - 1);
    assert_memory_equal(new + old_size, added, added_size);
}

static struct public_manifest manifest_of(enum public_rules rules)
{
    struct public_manifest m = {.round = 9,
                                .stewards.count = PUBLIC_STEWARDS_LEAST,
                                .units = 2,
                                .wrong_round = PUBLIC_NO_ROUND,
                                .back_round = PUBLIC_NO_ROUND,
                                .model.tensors = 1,
                                .rules = rules,
                                .rounds = 0x0102,
                                .deadline_ms = 0x0304,
                                .ready = 5,
                                .vouched = 6,
                                .is_vouched_only = true,
                                .warm_up = 7,
                                .unchecked = 9};
    for (uint32_t i = 0; i < m.stewards.count; i++) m.stewards.ids[i] = keys[i].id;
    public_stewards_sort(&m.stewards);
    return m;
}

static struct slice manifest_bytes(struct public_manifest m, uint8_t *bytes)
{
    struct writer w = writer_over(bytes, PUBLIC_MANIFEST_LIMIT);
    public_manifest_encode(&w, &m);
    return (struct slice){bytes, w.size};
}

static void a_manifest_appends_its_plan(void **state)
{
    static const char added[] = "\2\1\0\0\4\3\0\0\5\0\0\0\6\0\0\0\1\7\0\0\0\11\0\0\0\0\0\0\0";
    struct public_manifest back;
    const struct slice one = manifest_bytes(manifest_of(PUBLIC_RULES_2_0), old);
    const struct slice two = manifest_bytes(manifest_of(PUBLIC_RULES_2_1), new);
    assert_appends(one.size, two.size, added, sizeof added - 1);
    assert_int_equal(public_manifest_decode(one, &back), CORE_ERR_OK);
    assert_true(back.rules == PUBLIC_RULES_2_0 && !back.rounds && !back.is_vouched_only && !back.unchecked);
    assert_int_equal(public_manifest_decode(two, &back), CORE_ERR_OK);
    assert_int_equal(manifest_bytes(back, old).size, two.size);
    assert_memory_equal(old, new, two.size);
    for (size_t size = 0; size < two.size; size++)
        assert_int_not_equal(public_manifest_decode((struct slice){new, size}, &back), CORE_ERR_OK);
    new[0] = 1;
    assert_int_equal(public_manifest_decode(two, &back), CORE_ERR_MALFORMED);
    for (uint8_t version = 0; version <= 3; version += 3) {
        new[0] = version;
        assert_int_equal(public_manifest_decode(two, &back), CORE_ERR_UNKNOWN_VERSION);
    }
    for (int flaw = 0; flaw < 5; flaw++) {
        struct public_manifest m = manifest_of(PUBLIC_RULES_2_1);
        if (flaw == 0) m.rounds = 0;
        if (flaw == 1) m.deadline_ms = PUBLIC_WAIT_LEAST_MS - 1;
        if (flaw == 2) m.deadline_ms = PUBLIC_DAY_MS + 1;
        if (flaw == 3) m.unchecked = m.round + 1;
        if (flaw == 4) m.units = 1;  // and only vouched guests confirm
        assert_int_equal(public_manifest_decode(manifest_bytes(m, new), &back), CORE_ERR_MALFORMED);
    }
}

static struct slice report_bytes(struct public_report r, const struct core_key *key, uint8_t *bytes)
{
    struct writer w = writer_over(bytes, PUBLIC_REPORT_LIMIT);
    r.height = public_height(9, PUBLIC_CUT);
    public_report_encode(&w, &r, key);
    assert_false(w.overflowed);
    return (struct slice){bytes, w.size};
}

static void a_report_appends_the_waiting_guests(void **state)
{
    struct public_report r = {.motion = {.kind = PUBLIC_GO_BACK, .serial = 3, .value = 4}, .waiting = 0x0102};
    const struct slice one = report_bytes(r, keys, old);
    r.rules = PUBLIC_RULES_2_1;
    const struct slice two = report_bytes(r, keys, new);
    assert_appends(one.size - CORE_SIG_SIZE, two.size - CORE_SIG_SIZE, "\2\1\0\0", 4);
    assert_true(!public_report_decode(one, &r) && r.rules == PUBLIC_RULES_2_0 && !r.waiting);
    assert_true(!public_report_decode(two, &r) && r.rules == PUBLIC_RULES_2_1 && r.waiting == 0x0102);
    new[two.size - CORE_SIG_SIZE - 1] ^= 1;
    assert_int_equal(public_report_decode(two, &r), CORE_ERR_BAD_SIGNATURE);
    new[0] = 3;
    assert_int_equal(public_report_decode(two, &r), CORE_ERR_UNKNOWN_VERSION);
}

static void only_version_2_has_the_new_motions(void **state)
{
    static const struct {
        uint8_t kind;
        uint64_t value;
        bool is_sound;
    } rows[] = {{5, 1, true},   {5, 1 << 24, true},  {5, 0, false},  {5, (1 << 24) + 1, false}, {7, 0, true},
                {6, 100, true}, {6, 86400000, true}, {6, 99, false}, {6, 86400001, false}};
    struct public_report back;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct public_report r = {.motion = {.kind = rows[i].kind, .serial = 1, .value = rows[i].value}};
        assert_int_not_equal(public_report_decode(report_bytes(r, keys, old), &back), CORE_ERR_OK);
        r.rules = PUBLIC_RULES_2_1;
        assert_int_equal(!public_report_decode(report_bytes(r, keys, new), &back), rows[i].is_sound);
        assert_true(!rows[i].is_sound || public_motion_equal(&back.motion, &r.motion));
    }
}

static void the_largest_report_fits_a_statement(void **state)
{
    struct public_report r = {.rules = PUBLIC_RULES_2_1, .motion = {.kind = PUBLIC_SET_VOUCHES, .serial = 1}};
    struct public_report back;
    struct public_vouches *vouches = &r.motion.vouches;
    for (; r.result_count < PUBLIC_VERDICTS_MAX; r.result_count++) r.results[r.result_count].unit = r.result_count;
    for (; vouches->count < PUBLIC_VOUCHED_MAX; vouches->count++)
        vouches->items[vouches->count] = (struct public_vouch){{{(uint8_t)vouches->count}}, 7};
    const struct slice bytes = report_bytes(r, keys, new);
    assert_true(bytes.size <= CHAIN_STATEMENT_LIMIT && (size_t)PUBLIC_REPORTS_LIMIT <= LEDGER_VALUE_LIMIT);
    assert_true(!public_report_decode(bytes, &back) && public_motion_equal(&back.motion, &r.motion));
    vouches->items[PUBLIC_VOUCHED_MAX - 1].owner++;
    assert_false(public_motion_equal(&back.motion, &r.motion));
    vouches->items[1].guest = vouches->items[0].guest;
    assert_int_not_equal(public_report_decode(report_bytes(r, keys, new), &back), CORE_ERR_OK);
}

static void a_decided_value_has_reports_of_its_runs_rules(void **state)
{
    static uint8_t each[3][PUBLIC_REPORT_LIMIT];
    static struct public_reports reports;
    for (uint32_t newer = 0; newer < 8; newer++) {  // the set of reports with version 2
        const struct public_manifest one = manifest_of(PUBLIC_RULES_2_0);
        const struct public_manifest two = manifest_of(PUBLIC_RULES_2_1);
        struct writer w = writer_over(new, sizeof new);
        reports = (struct public_reports){.count = 3, .items = {{.height = public_height(9, PUBLIC_CUT)}}};
        for (const struct core_key *key = keys; key < keys + PUBLIC_STEWARDS_LEAST; key++) {
            const uint32_t i = public_steward_index(&one.stewards, &key->id);
            if (i < 3)
                reports.items[i].bytes = report_bytes((struct public_report){.rules = newer >> i & 1}, key, each[i]);
        }
        public_reports_encode(&w, &reports);
        const struct slice value = {new, w.size};
        assert_int_equal(!public_reports_decode(value, &one, public_height(9, PUBLIC_CUT), &reports), newer == 0);
        assert_int_equal(!public_reports_decode(value, &two, public_height(9, PUBLIC_CUT), &reports), newer == 7);
    }
}

static struct slice state_bytes(const struct public_state *s, uint8_t *bytes)
{
    struct writer w = writer_over(bytes, public_state_size(s));
    public_state_encode(&w, s);
    assert_false(w.overflowed);
    return (struct slice){bytes, w.size};
}

static enum core_err decode_state(struct slice bytes)
{
    struct public_state back;
    const enum core_err err = public_state_decode(bytes, &back);
    uint8_t again[PUBLIC_MANIFEST_LIMIT];
    if (!err) assert_true(state_bytes(&back, again).size == bytes.size && memcmp(again, bytes.data, bytes.size) == 0);
    public_state_free(&back);
    return err;
}

static void a_state_appends_vouches_and_supports(void **state)
{
    // One vouch of 32 + 8 bytes, and two supports of 4 + 1 + 32.
    static const char added[1 + 40 + 4 + 2 * 37] = {
        [0] = 1, [1] = 3, [33] = 4, [41] = 2, [45] = 5, [49] = 1, [50] = 6, [82] = 5, [86] = 1, [87] = 7};
    struct public_case cases[] = {{.round = 5, .unit = 1, .is_challenge = true}};
    struct public_support supports[] = {{5, 1, {{6}}}, {5, 1, {{7}}}};
    struct public_state s = {
        .case_count = 1, .cases = cases, .support_count = 2, .supports = supports, .vouches = {1, {{{{3}}, 4}}}};
    const struct slice one = state_bytes(&s, old);
    s.rules = PUBLIC_RULES_2_1;
    const struct slice two = state_bytes(&s, new);
    assert_appends(one.size, two.size, added, sizeof added);
    assert_true(!decode_state(one) && !decode_state(two));
    for (size_t size = 0; size < two.size; size++) assert_int_not_equal(decode_state((struct slice){new, size}), 0);
    cases[0].is_check = true;
    assert_true(!decode_state(state_bytes(&s, new)) && new[one.size - 1] == 2);
    old[one.size - 1] = 2;  // version 1 has no checks
    assert_int_not_equal(decode_state(one), CORE_ERR_OK);
    supports[1] = supports[0];
    assert_int_not_equal(decode_state(state_bytes(&s, new)), CORE_ERR_OK);
    new[0] = 3;
    assert_int_equal(decode_state(two), CORE_ERR_UNKNOWN_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_manifest_appends_its_plan),
        cmocka_unit_test(a_report_appends_the_waiting_guests),
        cmocka_unit_test(only_version_2_has_the_new_motions),
        cmocka_unit_test(the_largest_report_fits_a_statement),
        cmocka_unit_test(a_decided_value_has_reports_of_its_runs_rules),
        cmocka_unit_test(a_state_appends_vouches_and_supports),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    for (uint8_t i = 0; i < (uint8_t)PUBLIC_STEWARDS_LEAST; i++)
        keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){i});
    return cmocka_run_group_tests(tests, NULL, NULL);
}
