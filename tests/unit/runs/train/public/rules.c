// The edges of a public round's rules (public_round.h), one round at a time. `mycel sim public` plays whole runs.
#include "unit_test.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "runs/train/public/public_round.h"
#include "runs/train/trainer.h"

enum { STEWARDS = 7, QUORUM = 5, WITNESSES = 3, UNITS = 4, ROUNDS_MAX = 40, ACTS_MAX = 16, HOUR_MS = 3600000 };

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
    uint32_t waiting[QUORUM];  // as each steward reports it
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
        r->waiting = p->waiting[i];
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
static const struct play four = {.acts = {{1, 1, .unit = 0}, {2, 1, .unit = 0}, {3, 3, .unit = 0}, {4, 4, .unit = 0}}};

static void admit_four(void)
{
    assert_int_equal(play(four)->guests, 4);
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
    run.manifests[0].honest = 1000;  // 64 units, so rounds 0 to 4 warm up
    while (run.round < 4) assert_int_equal(play(four)->units, 1);
    assert_int_equal(play(four)->units, 4);
    struct play back = four;
    back.motion = (struct public_motion){.kind = PUBLIC_GO_BACK, .serial = 1, .value = 2};
    assert_int_equal(play(back)->back_round, 2);
    while (run.round < 6 + 4) assert_int_equal(play(four)->units, 1);
    assert_int_equal(play(four)->units, 4);
}

// ---- the rules of 2.1 ----

static void begin_by(enum public_rules rules, uint32_t copies)
{
    begin(NULL);
    run.spec.rules = rules;
    run.spec.copies = copies;
    run.spec.training.deadline_ms = 1000;
    public_manifest_first(&run.manifests[0], &run.spec, &(struct core_hash){{7}});
}

static const struct public_manifest *move(struct play p, enum public_motion_kind kind, uint64_t value)
{
    p.motion = (struct public_motion){.kind = kind, .serial = run.round + 1, .value = value};
    return play(p);
}

// `owners` has a digit for each of the guests 1, 2, ...; 0: no vouch.
static struct public_motion vouches(const char *owners)
{
    struct public_motion m = {.kind = PUBLIC_SET_VOUCHES, .serial = run.round + 1};
    for (uint8_t i = 0; owners[i]; i++)
        if (owners[i] != '0')
            m.vouches.items[m.vouches.count++] = (struct public_vouch){{{i + 1u}}, (uint8_t)owners[i]};
    return m;
}

// Six guests with a block each pass their trial. 1 and 2 have one owner, 3 and 4 their own, and 5 and 6 no vouch.
static void admit_vouched(uint32_t copies)
{
    struct play p = {0};
    begin_by(PUBLIC_RULES_2_1, copies);
    for (uint8_t guest = 1; guest <= 6; guest++) p.acts[guest - 1] = (struct act){guest, guest, .unit = 0};
    p.motion = vouches("112300");
    play(p);
}

static double wrong_units(uint32_t rounds, uint32_t units, uint32_t honest)
{
    return rounds * (units - 1.0) * pow(1 - 1.0 / units, honest);
}

static void a_run_has_the_most_units_that_expect_under_a_hundredth_wrong(void **state)
{
    struct public_spec *spec = &run.spec;
    begin_by(PUBLIC_RULES_2_1, 0);
    for (uint32_t rounds = 1; rounds <= RUN_ROUNDS_MAX; rounds *= 7) {
        for (uint32_t honest = 0; honest <= PUBLIC_PLACES; honest += 1 + honest / 50) {
            const uint32_t units = public_units(spec, rounds, honest);
            assert_in_range(units, 1, PUBLIC_UNITS_MAX);
            assert_true(wrong_units(rounds, units, honest) < 0.01);
            assert_true(units == PUBLIC_UNITS_MAX || wrong_units(rounds, units + 1, honest) >= 0.01);
        }
    }
    // 100 / 2^13 is 0.012.
    assert_true(public_units(spec, 100, 13) == 1 && public_units(spec, 100, 14) == 2);
    spec->copies = 14;
    assert_true(public_units(spec, 100, 27) == 1 && public_units(spec, RUN_ROUNDS_MAX, 28) == 2);
}

static void the_warm_up_lasts_while_guests_wait(void **state)
{
    struct play p = four;
    begin_by(PUBLIC_RULES_2_1, 1);
    assert_int_equal(play((struct play){0})->warm_up, 2);  // nobody is there yet
    memcpy(p.waiting, (uint32_t[]){1000, 3, 0, 3, 0}, sizeof p.waiting);
    for (uint32_t i = 0; i < 6; i++) {
        const struct public_manifest *m = play(p);
        assert_true(m->warm_up && m->delivered == 4 && !m->ready && m->units == 1);  // those 4 can be false
    }
    memcpy(p.waiting, (uint32_t[]){1000, 0, 0, 1000, 0}, sizeof p.waiting);  // two stewards lie
    const struct public_manifest *m = play(p);
    assert_true(!m->warm_up && m->ready == 4 && m->units == 4);
    memcpy(p.waiting, (uint32_t[]){9, 9, 9, 9, 9}, sizeof p.waiting);
    assert_int_equal(play(p)->units, 4);  // newcomers start no other one, ..
    m = move(p, PUBLIC_GO_BACK, 2);
    assert_true(m->warm_up == 1 && m->units == 1);  // .. but going back does
    assert_int_equal(play(p)->units, 1);
    assert_int_equal(play(four)->units, 4);
}

static void idle_keys_prolong_the_warm_up_only_to_32_rounds(void **state)
{
    struct play p = four;
    begin_by(PUBLIC_RULES_2_1, 1);
    for (uint32_t i = 0; i < QUORUM; i++) p.waiting[i] = UINT32_MAX;
    while (run.round < 31) assert_int_equal(play(p)->units, 1);
    assert_int_equal(play(p)->units, 4);
}

static void only_two_vouched_owners_confirm_beyond_the_honest_guests(void **state)
{
    static const struct {
        uint8_t guests[4];
        bool counts;
    } rows[] = {{{1, 3}, true},  {{3, 4}, true},     {{1, 2, 4}, true},  {{3, 4, 5}, true},
                {{1, 2}, false}, {{3, 5, 6}, false}, {{1, 2, 5}, false}, {{5, 6}, false}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct play p = {0};
        admit_vouched(0);
        const struct public_manifest *m = &run.manifests[1];
        assert_true(m->is_vouched_only && m->vouched == 3 && m->units == 2);
        for (size_t k = 0; rows[i].guests[k]; k++)
            p.acts[k] = (struct act){rows[i].guests[k], rows[i].guests[k], .unit = 1};
        m = play(p);
        assert_int_equal(m->counted, 1 | rows[i].counts << 1);
        assert_int_equal(m->disputed, 0);
    }
    // With enough honest guests, two blocks confirm as without vouches.
    admit_vouched(1);
    assert_false(run.manifests[1].is_vouched_only);
    assert_int_equal(play((struct play){.acts = {{5, 5, .unit = 1}, {6, 6, .unit = 1}}})->counted, 3);
    assert_true(public_vouched_units(1) == 1 && public_vouched_units(12) == 1 + 4);
    assert_true(fabs(public_pair_chance(12) - pow(0.75, 10)) < 1e-12);
}

static void a_copy_without_a_vouch_contests_a_vouched_pair(void **state)
{
    admit_vouched(0);
    const struct public_manifest *m = play((struct play){
        .acts = {{1, 1, .unit = 1, .is_wrong = true}, {3, 3, .unit = 1, .is_wrong = true}, {5, 5, .unit = 1}}});
    assert_true(m->counted == 1 && m->disputed == 2);
    play((struct play){.judges = WITNESSES, .judged_round = 1, .judged_unit = 1});
    assert_true(standing(1) == PUBLIC_EXCLUDED && standing(3) == PUBLIC_EXCLUDED && standing(5) == PUBLIC_COUNTED);
    // A vote that merely lists a guest again doesn't bring its vouch back.
    const struct core_id first = {{1}};
    play((struct play){.motion = vouches("112345")});
    assert_true(!public_owner_of(&run.state, &first) && public_owner_of(&run.state, &(struct core_id){{6}}));
    play((struct play){.motion = vouches("012345")});
    play((struct play){.motion = vouches("112345")});
    assert_true(public_owner_of(&run.state, &first));
}

static void one_stewards_sample_opens_a_case_that_three_decide(void **state)
{
    const struct play pair = {.acts = {{1, 1, .unit = 1, .is_wrong = true}, {3, 3, .unit = 1, .is_wrong = true}}};
    admit_vouched(0);
    assert_int_equal(play(pair)->counted, 3);
    assert_int_equal(play((struct play){.judges = 1, .judged_round = 1, .judged_unit = 0})->cases, 0);
    const struct public_manifest *m = play((struct play){.judges = 1, .judged_round = 1, .judged_unit = 1});
    assert_true(m->cases == 1 && m->back_round == PUBLIC_NO_ROUND && standing(1) == PUBLIC_COUNTED);
    m = play((struct play){.judges = WITNESSES, .judged_round = 1, .judged_unit = 1});
    assert_true(m->back_round == 1 && !m->cases && standing(1) == PUBLIC_EXCLUDED && standing(3) == PUBLIC_EXCLUDED);
    // The stewards get a round for their samples of the last one.
    admit_vouched(0);
    assert_int_equal(move(pair, PUBLIC_SET_ROUNDS, 2)->stage, PUBLIC_SETTLING);
    assert_int_equal(play((struct play){0})->stage, PUBLIC_FINISHED);
}

// Guests 3 and 4 alone compute unit 1 of round 1. When no claim of it is left, they are caught one after the other.
static const struct public_manifest *exclude_a_pair(enum public_rules rules, bool is_wrong)
{
    begin_by(rules, 1);
    admit_four();
    play((struct play){.acts = {{3, 3, 1, .is_wrong = is_wrong}, {4, 4, 1, .is_wrong = is_wrong}}});
    while (run.round < 2 + PUBLIC_LATE_ROUNDS) play(four);
    const struct public_manifest *m = play((struct play){.acts = {{3, 3, .unit = 0, .is_wrong = true}}});
    assert_true(standing(3) == PUBLIC_EXCLUDED && !m->cases && public_manifest_is_result(m));
    return play((struct play){.acts = {{4, 4, .unit = 0, .is_wrong = true}}});
}

static void a_unit_that_rests_on_excluded_guests_alone_is_checked(void **state)
{
    for (int is_wrong = 0; is_wrong < 2; is_wrong++) {
        const struct public_manifest *m = exclude_a_pair(PUBLIC_RULES_2_1, is_wrong);
        assert_true(m->cases == 1 && m->unchecked == 1 + 1 && !public_manifest_is_result(m));
        m = move((struct play){0}, PUBLIC_STOP, 0);
        for (uint32_t i = 0; i <= PUBLIC_LATE_ROUNDS; i++) m = play((struct play){0});
        assert_true(m->stage == PUBLIC_SETTLING && !public_manifest_is_result(m));
        m = play((struct play){.judges = WITNESSES, .judged_round = 1, .judged_unit = 1});
        assert_int_equal(m->back_round, is_wrong ? 1 : PUBLIC_NO_ROUND);
        assert_true(m->stage == PUBLIC_FINISHED && public_manifest_is_result(m));
    }
    exclude_a_pair(PUBLIC_RULES_2_1, true);
    const struct public_manifest *m = move((struct play){0}, PUBLIC_GO_BACK, 1);  // a void unit needs no check
    assert_true(!m->cases && public_manifest_is_result(m));
}

static void an_unvouched_copy_is_no_support_of_a_vouched_unit(void **state)
{
    admit_vouched(0);
    play((struct play){.acts = {{1, 1, .unit = 1}, {3, 3, .unit = 1}, {5, 5, .unit = 1}}});
    const struct play caught = {.acts = {{1, 1, .unit = 0, .is_wrong = true}, {3, 3, .unit = 0, .is_wrong = true}}};
    assert_int_equal(play(caught)->unchecked, 1 + 1);
}

static void votes_change_the_rounds_and_the_deadline(void **state)
{
    struct play many = {0};
    begin_by(PUBLIC_RULES_2_1, 0);
    run.manifests[0].honest = 15;
    for (uint8_t guest = 1; guest <= 15; guest++) many.acts[guest - 1] = (struct act){guest, guest, .unit = 0};
    assert_int_equal(play(many)->units, 2);
    // 327 / 2^15 is just below 0.01.
    assert_int_equal(move(many, PUBLIC_SET_ROUNDS, 327)->units, 2);
    assert_int_equal(move(many, PUBLIC_SET_ROUNDS, 328)->units, 1);
    const struct public_manifest *m = move(many, PUBLIC_SET_DEADLINE, 5000);
    assert_true(public_rounds(&run.spec, m) == 328 && public_deadline_ms(&run.spec, m) == 5000);
    assert_true(public_rounds(&run.spec, NULL) == 100 && public_deadline_ms(&run.spec, NULL) == 1000);
    m = move(many, PUBLIC_SET_ROUNDS, 2);  // fewer than it has
    assert_true(m->stage == PUBLIC_FINISHED && m->ending == PUBLIC_COMPLETE && m->deadline_ms == 5000);
}

static void a_run_of_2_0_keeps_its_rules(void **state)
{
    const struct public_manifest *m = exclude_a_pair(PUBLIC_RULES_2_0, true);
    assert_true(standing(4) == PUBLIC_EXCLUDED && !m->cases && public_manifest_is_result(m));
    assert_true(m->rules == PUBLIC_RULES_2_0 && run.state.rules == PUBLIC_RULES_2_0 && !run.state.support_count);
    begin_by(PUBLIC_RULES_2_0, 1);
    admit_four();
    m = play((struct play){.acts = {{3, 3, .unit = 1, .is_wrong = true}, {4, 4, .unit = 1, .is_wrong = true}},
                           .waiting = {9, 9, 9, 9, 9}});
    assert_true(m->units == 2 && !m->ready && !m->warm_up);
    assert_int_equal(play((struct play){.judges = 1, .judged_round = 1, .judged_unit = 1})->cases, 0);
}

static void vouched_units_follow_the_owners_and_wait_for_most_of_them(void **state)
{
    struct play p = {.waiting = {4, 4, 4, 4, 4}};
    begin_by(PUBLIC_RULES_2_1, 0);
    for (uint8_t guest = 1; guest <= 4; guest++) p.acts[guest - 1] = (struct act){guest, guest, .unit = 0};
    p.motion = vouches("11112");
    assert_int_equal(play(p)->units, 1);  // all four have one owner
    p.motion = vouches("112234");
    const struct public_manifest *m = play(p);  // two of four owners could conspire while the others download
    assert_true(m->warm_up && !m->is_vouched_only && m->units == 1);
    p.motion = vouches("112345");
    m = play(p);
    assert_true(m->warm_up && m->is_vouched_only && m->vouched == 3 && m->units == 2);
    p.motion = vouches("123456789");
    assert_int_equal(play(p)->units, 1);
    memset(p.waiting, 0, sizeof p.waiting);
    m = play(p);
    assert_true(m->warm_up && m->units == 1);  // five owners haven't even linked
    p.motion = vouches("1234567");
    m = play(p);
    assert_true(!m->warm_up && m->is_vouched_only && m->vouched == 4 && m->units == 3);
    assert_int_equal(move(p, PUBLIC_GO_BACK, 2)->units, 1);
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
        cmocka_unit_test(a_run_has_the_most_units_that_expect_under_a_hundredth_wrong),
        cmocka_unit_test(the_warm_up_lasts_while_guests_wait),
        cmocka_unit_test(idle_keys_prolong_the_warm_up_only_to_32_rounds),
        cmocka_unit_test(only_two_vouched_owners_confirm_beyond_the_honest_guests),
        cmocka_unit_test(a_copy_without_a_vouch_contests_a_vouched_pair),
        cmocka_unit_test(one_stewards_sample_opens_a_case_that_three_decide),
        cmocka_unit_test(a_unit_that_rests_on_excluded_guests_alone_is_checked),
        cmocka_unit_test(an_unvouched_copy_is_no_support_of_a_vouched_unit),
        cmocka_unit_test(votes_change_the_rounds_and_the_deadline),
        cmocka_unit_test(a_run_of_2_0_keeps_its_rules),
        cmocka_unit_test(vouched_units_follow_the_owners_and_wait_for_most_of_them),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
