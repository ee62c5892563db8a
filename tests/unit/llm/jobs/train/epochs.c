// Epochs: each window is read once an epoch, whatever the members do.
#include "runs/train/epochs.h"

#include <string.h>

#include "llm/jobs/train/model_spec.h"
#include "runs/train/pace.h"
#include "llm/model/data.h"
#include "unit_test.h"

enum { WINDOWS_MAX = 3000, EPOCHS = 3, STEPS = 7 };

static struct run_spec spec;
static struct manifest head;
static uint8_t times_read[EPOCHS][WINDOWS_MAX];
static uint64_t random_state;

static uint32_t below(uint32_t limit)
{
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(random_state >> 33) % limit;
}

static void begin(uint32_t windows, uint32_t members)
{
    spec = (struct run_spec){.level = LEVEL_NOW,
                             .hyper = {.inner_steps = STEPS},
                             .windows_most = 32,
                             .tensors = 1,
                             .member_count = members,
                             .epochs = {EPOCHS, windows}};
    *spec_model(&spec) = (struct model_config){.batch = 2, .context = 8};
    for (uint32_t i = 0; i < members; i++)
        spec.members[i] = (struct run_member){.id.bytes = {(uint8_t)i}, .slot = i, .fresh = true};
    manifest_genesis(&head, &spec, &(struct core_hash){0});
    memset(times_read, 0, sizeof times_read);
}

static void read_share(const struct epoch_share *share, uint64_t count)
{
    for (uint32_t i = 0; i < share->positions.count; i++) {
        const struct epoch_range r = share->positions.range[i];
        for (uint32_t p = r.from; p < r.end && count; p++, count--)
            times_read[p / spec.epochs.windows][epoch_window(5, spec.epochs.windows, p)]++;
    }
}

// With `faults`, members miss the cut, stop early, change their batch, leave and join.
static void close_round(bool faults)
{
    uint32_t steps[RUN_MEMBERS_MAX] = {0};
    uint8_t bytes[MANIFEST_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i < head.member_count; i++) {
        const uint32_t slot = head.members[i].slot;
        const struct epoch_share share = epochs_share(&head, &spec, slot);
        assert_in_range(share.steps, 1, STEPS);
        assert_true(share.first_step < share.total_steps);
        steps[slot] = faults && below(2) ? below(share.steps + 1) : share.steps;
        read_share(&share, (uint64_t)steps[slot] * pace_windows(&head, &spec, slot));
    }
    head.unread = epochs_unread(&head, &spec, steps);
    head.round++;
    head.member_count = 0;
    for (uint32_t slot = 0; slot < spec.member_count; slot++) {
        if (faults && slot && !below(5)) continue;
        head.members[head.member_count++] =
            (struct run_member){.id.bytes = {(uint8_t)slot}, .slot = slot, .fresh = !steps[slot]};
        if (faults) head.windows[slot] = (uint16_t)below(4);
    }
    manifest_encode(&w, &head);
    assert_int_equal(manifest_decode((struct slice){bytes, w.size}, &head), CORE_ERR_OK);
}

static void train_to_the_end(bool faults)
{
    while (head.round < manifest_rounds(&head, &spec)) {
        assert_true(head.round < 5000);
        close_round(faults);
    }
    for (uint32_t epoch = 0; epoch < EPOCHS; epoch++)
        for (uint32_t i = 0; i < spec.epochs.windows; i++) assert_int_equal(times_read[epoch][i], 1);
}

static void members_divide_the_epochs(void **state)
{
    begin(100, 4);
    assert_int_equal(manifest_rounds(&head, &spec), 6);  // 300 windows, 56 a round
    train_to_the_end(false);
    assert_int_equal(head.round, 6);
}

static void unread_windows_are_dealt_again(void **state)
{
    static const uint32_t members[] = {1, 2, 5, RUN_MEMBERS_MAX}, windows[] = {1, 2, 17, 256, 257, WINDOWS_MAX};
    for (uint32_t i = 0; i < 4 * 6; i++) {
        random_state = i;
        begin(windows[i % 6], members[i / 6]);
        train_to_the_end(true);
    }
}

static void a_member_that_missed_the_cut_gets_nothing_of_the_rest(void **state)
{
    begin(3, 2);
    head.members[0].fresh = false;
    const struct epoch_share settled = epochs_share(&head, &spec, 0), fresh = epochs_share(&head, &spec, 1);
    assert_int_equal(epoch_ranges_size(&settled.positions), 9);
    assert_int_equal(settled.steps, 5);
    assert_int_equal(epoch_ranges_size(&fresh.positions), 0);
}

static void epochs_differ_in_their_order(void **state)
{
    uint32_t same_epoch = 0, same_seed = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        same_epoch += epoch_window(1, 1000, i) == epoch_window(1, 1000, 1000 + i);
        same_seed += epoch_window(1, 1000, i) == epoch_window(2, 1000, i);
    }
    assert_true(same_epoch < 10 && same_seed < 10);
}

static void a_text_without_rows_is_covered(void **state)
{
    const struct model_config config = {.family = FAMILY_BYTES, .context = 8, .batch = 3};
    uint8_t text[100], tokens[3][9], targets[100] = {0};
    for (size_t i = 0; i < sizeof text; i++) text[i] = (uint8_t)i;
    const struct dataset data = {.train = text, .train_size = sizeof text};
    const struct epoch_share share = {.positions = {2, {{0, 5}, {5, 13}}}};
    assert_int_equal(data_windows(&data, &config), 13);
    for (uint32_t step = 0; step < 6; step++) {
        const uint32_t count = epoch_batch(&share, &data, &config, 1, step, tokens[0]);
        assert_int_equal(count, step < 4 ? 3 : step == 4);
        for (uint32_t i = 0; i < count * 8; i++) targets[tokens[i / 8][1 + i % 8]]++;
    }
    for (uint32_t i = 1; i < sizeof text; i++) assert_int_equal(targets[i], i >= 92 && i <= 96 ? 2 : 1);
}

static void malformed_ranges_are_refused(void **state)
{
    static const struct epoch_range wrong[][2] = {{{0, 4}, {4, 6}}, {{5, 6}, {1, 2}}, {{0, 1}, {3, 3}}};
    uint8_t bytes[MANIFEST_LIMIT];
    struct manifest read;
    begin(10, 1);
    for (uint32_t i = 0; i < 3; i++) {
        struct writer w = writer_over(bytes, sizeof bytes);
        head.unread = (struct epoch_ranges){2, {wrong[i][0], wrong[i][1]}};
        manifest_encode(&w, &head);
        assert_int_equal(manifest_decode((struct slice){bytes, w.size}, &read), CORE_ERR_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_divide_the_epochs),
        cmocka_unit_test(unread_windows_are_dealt_again),
        cmocka_unit_test(a_member_that_missed_the_cut_gets_nothing_of_the_rest),
        cmocka_unit_test(epochs_differ_in_their_order),
        cmocka_unit_test(a_text_without_rows_is_covered),
        cmocka_unit_test(malformed_ranges_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
