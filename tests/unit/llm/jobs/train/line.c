// Steps of a round by bandwidth: expected values are worked out by hand from docs/specs/run-format.md.
#include "runs/train/line.h"

#include "unit_test.h"

#include "llm/jobs/train/model_spec.h"
#include "runs/train/speedup.h"

enum { HOMES = 4, ELEMENTS = 2442240 };    // an adapter of SmolLM2-135M
enum { HOME_LINE = 2500, STEP_MS = 128 };  // 20 Mbit/s; 128 tokens at 500 GFLOP/s

static struct run_spec spec_of(uint32_t rounds)
{
    struct run_spec s = {.level = LEVEL_NOW,
                         .hyper = hyper_of_adapter(),
                         .elements = ELEMENTS,
                         .tensors = 1,
                         .rounds = rounds,
                         .deadline_ms = 60000,
                         .member_count = HOMES,
                         .exponents = {-10},
                         .has_base = true,
                         .hurries = true};
    *spec_model(&s) = (struct model_config){.batch = 1, .context = 128, .adapter.rank = 8};
    s.hyper.inner_steps = 5;
    for (uint32_t i = 0; i < HOMES; i++) s.members[i] = (struct run_member){.slot = i, .dialable = true};
    line_plan(&s);
    s.may_be_sparse = false;  // as in a stored run from before 1.5
    s.level = LEVEL_NOW;
    return s;
}

static struct manifest first_of(const struct run_spec *s)
{
    struct manifest m;
    manifest_genesis(&m, s, &(struct core_hash){0});
    return m;
}

// Closes a round in which the members had these rates, and took `step_ms` for a step.
static void close_round(const struct run_spec *s, struct manifest *m, const uint64_t rates[HOMES], uint64_t step_ms)
{
    const struct manifest opened = *m;
    const uint64_t ms = step_ms * manifest_steps(m, s).count;
    struct pace_reports reports = {0};
    for (uint32_t i = 0; i < s->member_count; i++)
        pace_add_report(&reports, &(struct commit){.slot = i, .tokens = 1, .bandwidth = pace_report(s, rates[i], ms)});
    m->round++;
    m->elapsed_ms += ms + m->send_ms;
    line_next(&reports, s, &opened, m);
}

static const uint64_t homes[HOMES] = {HOME_LINE, HOME_LINE, HOME_LINE, HOME_LINE};

static void sending_takes_at_most_a_fifth(void **state)
{
    const struct run_spec s = spec_of(60);
    struct manifest m = first_of(&s);
    assert_int_equal(line_sent(&s, HOMES), ELEMENTS / 2 + 3 * (ELEMENTS * 6 / 8) / 4);
    close_round(&s, &m, homes, STEP_MS);
    // 2500 is reported as 2304: 1,221,120 / 2304 + 3 * 1,831,680 / (4 * 2304).
    assert_int_equal(m.send_ms, 530 + 596);
    assert_int_equal(m.step_us, 1000 * STEP_MS);
    assert_int_equal(line_wanted(&m, &s), 36);
    assert_int_equal(manifest_rounds(&m, &s), 1 + 295 / 36);
    assert_int_equal(line_deadline_ms(&m, &s), 60000 * 37 / 5 + 1126);
    while (m.round < manifest_rounds(&m, &s)) {
        assert_true(manifest_steps(&m, &s).count * STEP_MS >= 4 * line_sent(&s, HOMES) / HOME_LINE);
        close_round(&s, &m, homes, STEP_MS);
    }
    assert_int_equal(m.first_step, 300);
}

static void fast_and_unknown_lines_change_nothing(void **state)
{
    const uint64_t lines[][HOMES] = {{0, 0, 0, 0}, {125000, 125000, 0, 125000}};
    for (size_t i = 0; i < 2; i++) {
        const struct run_spec s = spec_of(20);
        struct manifest m = first_of(&s);
        for (; m.round < manifest_rounds(&m, &s); close_round(&s, &m, lines[i], STEP_MS)) {
            const struct round_steps steps = manifest_steps(&m, &s);
            assert_true(steps.count == 5 && steps.first == 5 * m.round && steps.total == 100 && steps.ramp == 4);
        }
        assert_int_equal(m.round, 20);
    }
}

// Whatever members report, the run takes its steps, in several rounds.
static void a_run_keeps_its_steps_and_enough_rounds(void **state)
{
    for (uint32_t rounds = 1; rounds < 300; rounds += 7) {
        const struct run_spec s = spec_of(rounds);
        struct manifest m = first_of(&s);
        while (m.round < manifest_rounds(&m, &s)) {
            assert_true(manifest_steps(&m, &s).count < 2 * s.steps_most);
            close_round(&s, &m, (uint64_t[]){m.round % 3 ? 1 : UINT32_MAX, HOME_LINE, 0, UINT32_MAX}, 1 + m.round % 2);
        }
        assert_int_equal(m.first_step, 5 * rounds);
        assert_true(m.round >= (rounds < 5 ? rounds : 5));
    }
}

static void a_run_with_a_time_limit_uses_it(void **state)
{
    struct run_spec s = spec_of(200);
    struct manifest m;
    s.time_ms = 120000;
    for (m = first_of(&s); m.round < manifest_rounds(&m, &s);) close_round(&s, &m, homes, STEP_MS);
    assert_in_range(m.elapsed_ms, 114000, 126000);
    assert_in_range(m.round, 20, 23);  // of 36 steps and 1.1 s
}

static void scales_follow_the_steps(void **state)
{
    struct run_spec s = spec_of(2000);
    s.hyper.warmup_steps = 0;
    struct manifest m = first_of(&s);
    close_round(&s, &m, homes, 56);  // 16 times the steps, so 8 times the update
    assert_in_range(manifest_steps(&m, &s).count, 78, 84);
    assert_int_equal(m.exponents[0], -10 + 3);
}

static void only_adapters_of_several_members_get_few_bits(void **state)
{
    struct run_spec s[5];
    for (size_t i = 0; i < 5; i++) {
        s[i] = spec_of(20);
        s[i].hyper.bits = 8;
    }
    s[1].member_count = 1;
    spec_retention(&s[2])->general = 1;
    spec_model(&s[3])->adapter.rank = 0;
    s[4].own_text[0] = 'a';
    for (size_t i = 0; i < 5; i++) {
        line_plan(&s[i]);
        assert_int_equal(s[i].may_be_sparse, i == 0 || i == 3);
        assert_int_equal(s[i].hyper.bits, i ? 8 : 4);
    }
}

static struct run_spec newer_spec_of(uint32_t rounds)
{
    struct run_spec s = spec_of(rounds);
    s.hyper.warmup_steps = 0;
    line_plan(&s);
    return s;
}

static void sparse_updates_take_a_twentieth_within_16_rounds(void **state)
{
    struct run_spec s = newer_spec_of(600);
    s.members[3].at[0] = 12000;
    s.members[3].at[2] = -16000;
    struct manifest m = first_of(&s);
    close_round(&s, &m, homes, STEP_MS);
    assert_true(m.sparse);
    assert_int_equal(m.send_ms, 3 * 248040 / 2304);  // all are on one host
    m.members[3].host.bytes[0] = 1;
    close_round(&s, &m, homes, STEP_MS);
    assert_int_equal(m.send_ms, 322 + 4 * 20);
    assert_in_range(line_wanted(&m, &s), 60, 64);  // 19 * 402 / 128; a reported time is up to a sixteenth short
    s = newer_spec_of(60);
    for (m = first_of(&s); m.round < manifest_rounds(&m, &s);) close_round(&s, &m, homes, STEP_MS);
    assert_int_equal(m.round, 1 + 295 / (300 / 16));
}

// Dense updates take 2,594,880 bytes of each line, and five steps 640 ms.
static void the_choice_follows_the_lines_without_flapping(void **state)
{
    const uint64_t rates[] = {0, 18432, 14336, 18432, 57344, 73728, 18432};
    const bool sparse[] = {false, false, true, true, true, false, false};
    const struct run_spec s = newer_spec_of(600);
    struct manifest m = first_of(&s);
    for (size_t i = 0; i < sizeof rates / sizeof *rates; i++) {
        close_round(&s, &m, (uint64_t[]){rates[i], rates[i], rates[i], rates[i]}, STEP_MS);
        assert_int_equal(m.sparse, sparse[i]);
    }
    for (uint32_t slot = HOMES; slot <= 8; slot++) {
        m.members[m.member_count++].slot = slot;
        close_round(&s, &m, homes, STEP_MS);
        assert_int_equal(m.sparse, m.member_count <= 8);
    }
}

static void the_plan_knows_when_one_is_quicker(void **state)
{
    const struct run_spec s = newer_spec_of(64);
    assert_float_equal(speedup_planned(&s, 0.1, 0), 4, 0.001);
    // 32 s of steps, two dense rounds of 1.04 s, and 15.5 sparse ones of 0.32 s.
    assert_float_equal(speedup_planned(&s, 0.1, HOME_LINE), 4 * 32 / (32 + 2.08 + 4.99), 0.01);
    // Steps of 5 ms leave 4.8 s for these 16.7 MB.
    assert_in_range(speedup_break_even(&s, 0.005), 3000, 3900);
    assert_int_equal(speedup_break_even(&s, 10), 0);
}

// Adds a round of 640 tokens for each of two members, which took these times; 0: the member audited.
static void add_speeds(struct member_speeds *speeds, const struct core_key keys[2], const uint64_t ms[2])
{
    const struct run_spec s = newer_spec_of(64);
    const struct manifest opened = first_of(&s);
    uint8_t bytes[2][COMMIT_LIMIT];
    struct cut cut = {.count = 2};
    for (uint32_t slot = 0; slot < cut.count; slot++) {
        const struct commit c = {.trainer = keys[slot].id,
                                 .slot = slot,
                                 .tokens = ms[slot] ? 640 : 0,
                                 .weight = 128,
                                 .bandwidth = pace_report(&s, HOME_LINE, ms[slot]),
                                 .shard_count = 1,
                                 .phase = COMMIT_ACKNOWLEDGED};
        struct writer w = writer_over(bytes[slot], COMMIT_LIMIT);
        commit_encode(&w, &c, &keys[slot]);
        cut.commits[slot] = (struct slice){bytes[slot], w.size};
    }
    speedup_add_cut(speeds, &s, &opened, &cut);
}

static void the_speedup_is_against_the_fastest_member_of_all_rounds(void **state)
{
    struct core_key keys[3];
    for (uint8_t i = 0; i < 3; i++) keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){i});
    const struct manifest from = {.tokens = 1000, .elapsed_ms = 500}, to = {.tokens = 4000, .elapsed_ms = 2500};
    struct member_speeds speeds = {0};
    assert_float_equal(speedup_measured(&speeds, &from, &to).times, 0, 0);
    add_speeds(&speeds, keys, (uint64_t[]){1024, 256});
    add_speeds(&speeds, keys, (uint64_t[]){1024, 1024});
    add_speeds(&speeds, keys, (uint64_t[]){1024, 0});
    struct speedup s = speedup_measured(&speeds, &from, &to);
    assert_true(id_equal(&s.fastest, &keys[1].id));
    assert_float_equal(s.times, 1.5, 0.001);  // it read 1,280 tokens in as many milliseconds
    assert_float_equal(speedup_measured(&speeds, &to, &to).times, 0, 0);

    keys[1] = keys[2];  // a newcomer doesn't inherit the speed of its slot
    add_speeds(&speeds, keys, (uint64_t[]){1024, 1280});
    s = speedup_measured(&speeds, &from, &to);
    assert_true(id_equal(&s.fastest, &keys[0].id));
    assert_float_equal(s.times, 1.5 * 1024 / 640, 0.001);
}

static void retries_allow_for_a_home_until_the_rate_is_measured(void **state)
{
    const struct run_spec older = spec_of(64), newer = newer_spec_of(64);
    assert_int_equal(line_expected_rate(&newer, 0), HOME_LINE);
    assert_int_equal(line_expected_rate(&newer, 100000), 100000);
    assert_int_equal(line_expected_rate(&older, 0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sending_takes_at_most_a_fifth),
        cmocka_unit_test(fast_and_unknown_lines_change_nothing),
        cmocka_unit_test(a_run_keeps_its_steps_and_enough_rounds),
        cmocka_unit_test(a_run_with_a_time_limit_uses_it),
        cmocka_unit_test(scales_follow_the_steps),
        cmocka_unit_test(only_adapters_of_several_members_get_few_bits),
        cmocka_unit_test(sparse_updates_take_a_twentieth_within_16_rounds),
        cmocka_unit_test(the_choice_follows_the_lines_without_flapping),
        cmocka_unit_test(the_plan_knows_when_one_is_quicker),
        cmocka_unit_test(the_speedup_is_against_the_fastest_member_of_all_rounds),
        cmocka_unit_test(retries_allow_for_a_home_until_the_rate_is_measured),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
