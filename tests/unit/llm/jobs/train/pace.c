// How many windows a step each trainer gets: by what the last cut's commits say of their time, within bounds.
#include "runs/train/pace.h"

#include "unit_test.h"
#include "llm/jobs/train/model_spec.h"

enum { BATCH = 4, MEMBERS = 5 };

static struct run_spec spec = {.windows_most = 16 * BATCH};

static struct manifest manifest_of(const uint16_t windows[MEMBERS])
{
    struct manifest m = {.level = 2, .member_count = MEMBERS};
    for (uint32_t i = 0; i < MEMBERS; i++) {
        m.members[i].slot = 2 * i;
        m.windows[2 * i] = windows[i];
    }
    return m;
}

// After a round in which the members' steps took so long; 0: it missed the cut.
static void after(const uint16_t before[MEMBERS], const uint64_t ms[MEMBERS], const uint16_t expected[MEMBERS])
{
    const struct manifest m = manifest_of(before);
    struct manifest next = m;
    struct pace_reports reports = {0};
    for (uint32_t i = 0; i < MEMBERS; i++) {
        const struct commit c = {.slot = 2 * i, .tokens = 1, .bandwidth = pace_encode(1, ms[i])};
        if (ms[i]) pace_add_report(&reports, &c);
    }
    pace_next(&reports, &spec, BATCH, &m, &next);
    for (uint32_t i = 0; i < MEMBERS; i++)
        if (next.windows[2 * i] != expected[i])
            fail_msg("member %u has %u windows, not %u", i, next.windows[2 * i], expected[i]);
}

static void all_end_together(void **state)
{
    // The description's batch at first: twice or half as many at once, at most.
    after((uint16_t[]){0, 0, 0, 0, 0}, (uint64_t[]){1000, 1000, 1000, 250, 3000}, (uint16_t[]){4, 4, 4, 8, 2});
    after((uint16_t[]){4, 4, 4, 8, 2}, (uint64_t[]){1000, 1000, 1000, 500, 1500}, (uint16_t[]){4, 4, 4, 16, 1});
    after((uint16_t[]){4, 4, 4, 16, 1}, (uint64_t[]){1000, 1000, 1000, 1000, 750}, (uint16_t[]){4, 4, 4, 16, 1});
    // A little more or less changes nothing.
    after((uint16_t[]){4, 4, 4, 16, 1}, (uint64_t[]){1000, 1020, 990, 1100, 760}, (uint16_t[]){4, 4, 4, 16, 1});
}

static void one_window_is_the_least_and_sets_the_time(void **state)
{
    // The last takes 1.5 s for a single one: the others read meanwhile.
    after((uint16_t[]){4, 4, 4, 4, 1}, (uint64_t[]){1000, 1000, 1000, 1000, 1500}, (uint16_t[]){6, 6, 6, 6, 1});
    after((uint16_t[]){6, 6, 6, 48, 1}, (uint64_t[]){1500, 1500, 1500, 1500, 1500}, (uint16_t[]){6, 6, 6, 48, 1});
}

// Whatever one says of itself, the others' steps get no longer than twice the middle member's.
static void nobody_makes_the_others_read_for_long(void **state)
{
    after((uint16_t[]){4, 4, 4, 4, 1}, (uint64_t[]){1000, 1000, 1000, 1000, 8000}, (uint16_t[]){8, 8, 8, 8, 1});
    after((uint16_t[]){8, 8, 8, 8, 1}, (uint64_t[]){2000, 2000, 2000, 2000, 86400000}, (uint16_t[]){8, 8, 8, 8, 1});
    after((uint16_t[]){8, 8, 8, 8, 1}, (uint64_t[]){2000, 2000, 2000, 2000, 900}, (uint16_t[]){4, 4, 4, 4, 1});
    // Two of four that say so are no majority, either.
    after((uint16_t[]){8, 8, 1, 1, 4}, (uint64_t[]){2000, 2000, 86400000, 86400000, 0}, (uint16_t[]){8, 8, 1, 1, 2});
}

static void who_missed_the_cut_gets_half(void **state)
{
    after((uint16_t[]){4, 4, 4, 7, 1}, (uint64_t[]){1000, 1000, 1000, 0, 0}, (uint16_t[]){4, 4, 4, 4, 1});
    after((uint16_t[]){4, 4, 4, 7, 1}, (uint64_t[]){0, 0, 0, 0, 0}, (uint16_t[]){2, 2, 2, 4, 1});
}

// Whoever looked at another's unit says nothing of its own speed.
static void an_audit_changes_nothing(void **state)
{
    const struct manifest m = manifest_of((uint16_t[]){4, 4, 4, 16, 1});
    struct manifest next = m;
    struct pace_reports reports = {0};
    for (uint32_t i = 0; i < MEMBERS; i++)
        pace_add_report(&reports, &(struct commit){
                                      .slot = 2 * i, .tokens = i != 3, .bandwidth = pace_encode(0, i == 3 ? 9 : 1000)});
    pace_next(&reports, &spec, BATCH, &m, &next);
    assert_int_equal(next.windows[6], 16);
    assert_int_equal(pace_spread(&m, &spec), 16);
}

static void other_runs_have_none(void **state)
{
    struct run_spec alike = spec;
    alike.windows_most = 0;
    const struct manifest m = {.member_count = 1};
    struct manifest next = m;
    struct pace_reports reports = {0};
    pace_add_report(&reports, &(struct commit){.tokens = 1, .bandwidth = 4096});
    pace_next(&reports, &alike, BATCH, &m, &next);
    assert_int_equal(next.windows[0], 0);
    assert_int_equal(pace_weight(&next, &alike, 0), BATCH * 64);
    assert_int_equal(pace_class(&alike, &(struct commit){.bandwidth = 4096}), 4096);
}

// The class is a power of two; no word is outside of its 16 bits.
static void words_tell_the_class(void **state)
{
    static const uint64_t times[] = {0, 1, 2, 127, 128, 129, 255, 256, 1000, 86400000, UINT32_MAX, UINT64_MAX};
    for (uint32_t class = 0; class <= 16384; class = class ? 2 * class : 1) {
        for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
            const struct commit c = {.bandwidth = pace_encode(class, times[i])};
            assert_true(c.bandwidth <= UINT16_MAX);
            assert_int_equal(pace_class(&spec, &c), class);
        }
    }
    assert_int_equal(pace_class(&spec, &(struct commit){.bandwidth = pace_encode(65535, 5)}), 16384);
}

int main(void)
{
    *spec_model(&spec) = (struct model_config){.batch = BATCH, .context = 64};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_end_together),
        cmocka_unit_test(one_window_is_the_least_and_sets_the_time),
        cmocka_unit_test(nobody_makes_the_others_read_for_long),
        cmocka_unit_test(who_missed_the_cut_gets_half),
        cmocka_unit_test(an_audit_changes_nothing),
        cmocka_unit_test(other_runs_have_none),
        cmocka_unit_test(words_tell_the_class),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
