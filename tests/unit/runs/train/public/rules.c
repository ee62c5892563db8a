// The edges of a public round's rules (public_round.h), one round at a time. `mycel sim public` plays whole runs.
#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "runs/train/public/public_round.h"
#include "runs/train/trainer.h"

enum { STEWARDS = 7, QUORUM = 5, WITNESSES = 3, UNITS = 4, ROUNDS_MAX = 16, ACTS_MAX = 16, HOUR_MS = 3600000 };

// One guest's part in a round. Guests ascend by their number, which is not 0.
struct act {
    uint8_t guest, block, unit;
    bool is_wrong, stays_sealed;
};

struct play {
    struct act acts[ACTS_MAX];
    struct act late;  // opens its seal of `late_round`
    uint64_t late_round;
    uint32_t holders;  // stewards that hold all updates; 0: all
    uint32_t judges;   // stewards that have replayed `judged_unit` of `judged_round`
    uint64_t judged_round;
    uint32_t judged_unit;
    struct public_motion motion;
    uint64_t takes_ms;
    uint8_t luck;  // changes the hash of the decided seals
};

static struct {
    struct public_spec spec;
    struct public_manifest manifests[ROUNDS_MAX];
    uint64_t round;
    struct public_state state;
} run;

// The rules need only a unit's tokens from the application.
static struct step_batch toy_batch(const struct manifest *m, const struct run_spec *spec, uint32_t slot)
{
    return (struct step_batch){.positions = 4, .weight = 30};
}
const struct run_trainer built_in_trainer = {.batch = toy_batch};
void application_describe_state(struct run_spec *spec, const char *name, uint64_t elements, struct step_batch batch) {}

static struct public_result result_of(uint64_t round, uint32_t unit, bool is_wrong)
{
    return (struct public_result){.update = {{1, (uint8_t)round, (uint8_t)unit, is_wrong}}, .loss = 2};
}

static struct public_opening opening_of(const struct act *a, uint64_t round)
{
    return (struct public_opening){
        .guest = {{a->guest}}, .round = round, .unit = a->unit, .result = result_of(round, a->unit, a->is_wrong)};
}

static bool manifest_at(void *context, uint64_t round, struct public_manifest *out)
{
    if (round <= run.round) *out = run.manifests[round];
    return round <= run.round;
}

static int begin(void **state)
{
    public_state_free(&run.state);
    memset(&run, 0, sizeof run);
    run.spec.training.rounds = 100;
    run.spec.training.tensors = 1;
    run.spec.training.hyper.inner_steps = 10;
    run.spec.honest = UNITS;
    run.spec.copies = 1;
    run.spec.stewards.count = STEWARDS;
    for (uint8_t i = 0; i < (uint8_t)STEWARDS; i++) run.spec.stewards.ids[i] = (struct core_id){{0xf0, i}};
    public_manifest_first(&run.manifests[0], &run.spec, &(struct core_hash){{7}});
    return 0;
}

static void fill_reports(struct public_reports *reports, const struct play *p)
{
    const struct public_manifest *opener = &run.manifests[run.round];
    *reports = (struct public_reports){.count = QUORUM, .hash = {{p->luck}}};
    for (uint32_t i = 0; i < QUORUM; i++) {
        struct public_report *r = &reports->items[i];
        r->steward = run.spec.stewards.ids[i];
        r->motion = p->motion;
        r->held = !p->holders || i < p->holders ? UINT64_MAX : 0;
        r->time_ms = opener->time_ms + (p->takes_ms ? p->takes_ms : 1000);
        if (i < p->judges)
            r->results[r->result_count++] = (struct public_verdict){p->judged_round, p->judged_unit,
                                                                    result_of(p->judged_round, p->judged_unit, false)};
        r->results[r->result_count++] = (struct public_verdict){run.round, 0, result_of(run.round, 0, false)};
    }
}

// Plays a round in which all stewards have the same lists, and returns the next manifest.
static const struct public_manifest *play(struct play p)
{
    struct public_manifest *opener = &run.manifests[run.round], *next = opener + 1;
    struct public_seal seals[ACTS_MAX] = {0};
    struct public_opening openings[ACTS_MAX + 1];
    struct public_list sealed = {.phase = PUBLIC_SEALS, .seals = seals};
    struct public_list opened = {.phase = PUBLIC_OPENINGS, .openings = openings}, lists[QUORUM];
    opener->units = UNITS;
    for (const struct act *a = p.acts; a->guest; a++) {
        const struct public_opening opening = opening_of(a, run.round);
        seals[sealed.count++] = (struct public_seal){.guest = opening.guest,
                                                     .commitment = public_commitment(&opener->run, &opening),
                                                     "guest",
                                                     .block = a->block};
        if (!a->stays_sealed) openings[opened.count++] = opening;
    }
    if (p.late.guest) openings[opened.count++] = opening_of(&p.late, p.late_round);
    qsort(openings, opened.count, sizeof *openings, public_opening_compare);

    static struct public_reports reports;
    struct public_round round = {
        .spec = &run.spec, .opener = opener, .state = &run.state, .history = {manifest_at, NULL}};
    fill_reports(&reports, &p);
    for (uint32_t i = 0; i < QUORUM; i++) lists[i] = sealed;
    assert_int_equal(public_round_take_seals(&round, &reports, lists), CORE_ERR_OK);
    for (uint32_t i = 0; i < QUORUM; i++) lists[i] = opened;
    assert_int_equal(public_round_take_openings(&round, &reports, lists), CORE_ERR_OK);
    assert_int_equal(public_round_take_cut(&round, &reports, next), CORE_ERR_OK);
    public_round_free(&round);
    const struct public_model model = {.params = {{2, (uint8_t)run.round}}, .tensors = 1};
    if (public_manifest_steps(next)) public_manifest_set_step(next, &model.params, &model, 0);
    run.round++;
    return next;
}

static enum public_standing standing(uint8_t guest)
{
    return public_standing_of(&run.state, &(struct core_id){{guest}});
}

// Guests 1 and 2 share a block, and 3 and 4 have their own.
static void admit_four(void)
{
    assert_int_equal(
        play((struct play){.acts = {{1, 1, .unit = 0}, {2, 1, .unit = 0}, {3, 3, .unit = 0}, {4, 4, .unit = 0}}})
            ->guests,
        4);
}

static void a_place_lapses_after_three_rounds_without_a_punctual_result(void **state)
{
    admit_four();
    play((struct play){0});
    play((struct play){.acts = {{1, 1, .unit = 0}, {3, 3, .unit = 1}, {4, 4, .stays_sealed = true}}});
    assert_int_equal(standing(2), PUBLIC_COUNTED);
    play((struct play){0});
    assert_int_equal(standing(1), PUBLIC_COUNTED);
    assert_int_equal(standing(2), PUBLIC_ON_TRIAL);
    assert_int_equal(standing(3), PUBLIC_COUNTED);  // although nobody has confirmed its unit
    assert_int_equal(standing(4), PUBLIC_ON_TRIAL);
}

static void four_of_a_block_get_places_by_lot(void **state)
{
    uint32_t won[6] = {0};
    for (uint8_t luck = 0; luck < 30; luck++) {
        begin(state);
        const struct play six = {.acts = {{1, 1, .unit = 0},
                                          {2, 1, .unit = 0},
                                          {3, 1, .unit = 0},
                                          {4, 1, .unit = 0},
                                          {5, 1, .unit = 0},
                                          {6, 1, .unit = 0},
                                          {7, 2, .unit = 0}},
                                 .luck = luck};
        assert_int_equal(play(six)->guests, 4 + 1);
        for (uint8_t guest = 1; guest <= 6; guest++) {
            const struct public_guest *g = public_guest_find(&run.state, &(struct core_id){{guest}});
            assert_int_equal(g->outcome, g->standing == PUBLIC_COUNTED ? PUBLIC_CONFIRMED : PUBLIC_NO_PLACE);
            won[guest - 1] += g->standing == PUBLIC_COUNTED;
        }
        assert_int_equal(play(six)->guests, 4 + 1);
    }
    for (uint32_t i = 0; i < 6; i++) assert_in_range(won[i], 1, 29);
}

static void a_unit_needs_two_blocks_and_three_holders_and_no_dissent(void **state)
{
    admit_four();
    assert_int_equal(
        play((struct play){.acts = {{1, 1, .unit = 1}, {2, 1, .unit = 1}, {3, 3, .unit = 2}, {4, 4, .unit = 2}}})
            ->counted,
        1 | 1 << 2);
    // A guest can't move to another block, and one on trial neither confirms nor disputes.
    const struct public_manifest *m = play((struct play){.acts = {{1, 1, .unit = 1},
                                                                  {2, 9, .unit = 1},
                                                                  {3, 3, .unit = 2},
                                                                  {4, 4, .unit = 2},
                                                                  {5, 5, .unit = 1},
                                                                  {6, 6, .unit = 2, .is_wrong = true}}});
    assert_int_equal(m->counted, 1 | 1 << 2);
    assert_int_equal(
        play((struct play){.acts = {{1, 1, .unit = 0}, {2, 1, .unit = 0}, {3, 3, .unit = 2}, {4, 4, .unit = 2}},
                           .holders = 2})
                ->counted &
            4,
        0);
    assert_int_equal(
        play((struct play){.acts = {{3, 3, .unit = 2}, {4, 4, .unit = 2}}, .holders = WITNESSES})->counted & 4, 4);
    m = play((struct play){.acts = {{1, 1, .unit = 2, .is_wrong = true}, {3, 3, .unit = 2}, {4, 4, .unit = 2}}});
    assert_int_equal(m->counted, 1);
    assert_int_equal(m->disputed, 1 << 2);
}

static void a_verdict_takes_three_stewards_and_bans_new_keys_of_the_block_for_a_day(void **state)
{
    admit_four();
    play((struct play){.acts = {{1, 1, .unit = 1, .is_wrong = true}, {2, 1, .unit = 0}, {3, 3, .unit = 1}}});
    play((struct play){.acts = {{2, 1, .unit = 0}}, .judges = WITNESSES - 1, .judged_round = 1, .judged_unit = 1});
    assert_int_equal(standing(1), PUBLIC_COUNTED);
    play((struct play){.acts = {{2, 1, .unit = 0}}, .judges = WITNESSES, .judged_round = 1, .judged_unit = 1});
    assert_int_equal(standing(1), PUBLIC_EXCLUDED);
    play((struct play){.acts = {{2, 1, .unit = 0}, {5, 1, .unit = 0}, {6, 6, .unit = 0}},
                       .takes_ms = 24 * HOUR_MS - 1000});
    assert_int_equal(standing(2), PUBLIC_COUNTED);
    assert_int_equal(standing(5), PUBLIC_ON_TRIAL);
    assert_int_equal(standing(6), PUBLIC_COUNTED);
    play((struct play){.acts = {{5, 1, .unit = 0}}, .takes_ms = 2000});
    assert_int_equal(standing(5), PUBLIC_COUNTED);
}

static void a_seal_can_refute_a_unit_for_exactly_four_rounds(void **state)
{
    const struct act sleeper = {1, 1, .unit = 1, .stays_sealed = true};
    for (uint64_t after = 4; after <= 5; after++) {
        begin(state);
        admit_four();
        assert_int_equal(
            play((struct play){
                     .acts = {sleeper, {3, 3, .unit = 1, .is_wrong = true}, {4, 4, .unit = 1, .is_wrong = true}}})
                ->counted,
            3);
        while (run.round < 1 + after) play((struct play){0});
        assert_int_equal(play((struct play){.late = sleeper, .late_round = 1})->cases, after == 4);
        play((struct play){0});  // the replay takes its time
        const struct public_manifest *m = play((struct play){.judges = WITNESSES, .judged_round = 1, .judged_unit = 1});
        assert_int_equal(m->back_round, after == 4 ? 1 : PUBLIC_NO_ROUND);
        assert_int_equal(m->wrong_round, after == 4 ? PUBLIC_NO_ROUND : 1);
        if (after == 4) assert_memory_equal(&m->model.params, &run.manifests[1].model.params, CORE_HASH_SIZE);
        if (after == 4) assert_int_equal(standing(3), PUBLIC_EXCLUDED);
    }
}

static void a_large_run_warms_up_with_the_stewards_unit_alone(void **state)
{
    const struct play four = {.acts = {{1, 1, .unit = 0}, {2, 1, .unit = 0}, {3, 3, .unit = 0}, {4, 4, .unit = 0}}};
    run.manifests[0].honest = 1000;  // 64 units, so rounds 0 to 4 warm up
    while (run.round < 4) assert_int_equal(play(four)->units, 1);
    assert_int_equal(play(four)->units, 4);
    struct play back = four;
    back.motion = (struct public_motion){.kind = PUBLIC_GO_BACK, .serial = 1, .value = 2};
    assert_int_equal(play(back)->back_round, 2);
    while (run.round < 6 + 4) assert_int_equal(play(four)->units, 1);
    assert_int_equal(play(four)->units, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_place_lapses_after_three_rounds_without_a_punctual_result, begin),
        cmocka_unit_test(four_of_a_block_get_places_by_lot),
        cmocka_unit_test_setup(a_unit_needs_two_blocks_and_three_holders_and_no_dissent, begin),
        cmocka_unit_test_setup(a_verdict_takes_three_stewards_and_bans_new_keys_of_the_block_for_a_day, begin),
        cmocka_unit_test(a_seal_can_refute_a_unit_for_exactly_four_rounds),
        cmocka_unit_test_setup(a_large_run_warms_up_with_the_stewards_unit_alone, begin),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
