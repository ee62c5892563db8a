// Runs of programs: their description, their shares, and their updates beside plain arithmetic.
#include "runs/train/program/program.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/philox.h"
#include "runs/train/epochs.h"
#include "runs/train/program/program_deal.h"
#include "runs/train/program/program_sum.h"
#include "runs/train/trainer.h"
#include "runs/train/update_code.h"

enum { FIRST = 1000, SECOND = 3, NUMBERS = FIRST + SECOND, BUFFERS = 256, ELEMENTS = 192 + BUFFERS + 1024 + 64 };

static struct run_spec spec;
static struct manifest head;

static void describe(uint32_t members, uint32_t epoch_steps, uint32_t steps)
{
    spec = (struct run_spec){.member_count = members, .seed = 5};
    spec.program = (struct run_program){.rules = PROGRAM_RULES_1_6,
                                        .model = "net",
                                        .rows = 4 * epoch_steps - 1,
                                        .step_rows = 4,
                                        .epoch_steps = epoch_steps,
                                        .steps = steps,
                                        .shuffles = true,
                                        .buffer_bytes = BUFFERS,
                                        .tensors = 2,
                                        .sizes = {FIRST, SECOND},
                                        .identity = "{}"};
    for (uint32_t i = 0; i < members; i++)
        spec.members[i] = (struct run_member){.id = {{(uint8_t)(i + 1)}}, .slot = i, .fresh = true};
    program_describe(&spec);
    manifest_genesis(&head, &spec, &(struct core_hash){0});
}

static enum core_err encode_and_decode(struct run_spec *read)
{
    uint8_t bytes[RUN_SPEC_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    const struct core_key key = sign_key_random();
    struct core_hash id;
    run_spec_encode(&w, &spec, &key, &id);
    assert_false(w.overflowed);
    return run_spec_decode((struct slice){bytes, w.size}, read, &id);
}

static void the_largest_description_fits(void **state)
{
    static struct run_spec read;
    describe(1, 10, 25);
    spec.program.tensors = PROGRAM_TENSORS_MAX;
    for (uint32_t t = 0; t < PROGRAM_TENSORS_MAX; t++) spec.program.sizes[t] = t + 1;
    memset(spec.program.identity, 'i', PROGRAM_IDENTITY_MAX);
    memset(spec.name, 'n', RUN_NAME_SIZE - 1);
    program_describe(&spec);
    assert_int_equal(encode_and_decode(&read), CORE_ERR_OK);
    assert_int_equal(program_parameters(&read.program), 1024 * 1025 / 2);
    assert_int_equal(read.epochs.count, 3);
    assert_string_equal(read.program.identity, spec.program.identity);
    spec.val_every = 1;  // no peer can measure its loss
    assert_int_equal(encode_and_decode(&read), CORE_ERR_MALFORMED);
}

static void the_rules_are_in_the_description(void **state)
{
    static struct run_spec read;
    describe(1, 10, 25);
    spec.program.visit_every = 7;
    assert_int_equal(encode_and_decode(&read), CORE_ERR_OK);
    assert_true(read.program.rules == PROGRAM_RULES_1_6 && read.program.visit_every == 7);
    spec.program.rules = PROGRAM_RULES_1_5;
    program_describe(&spec);
    assert_int_equal(encode_and_decode(&read), CORE_ERR_OK);
    assert_true(read.program.rules == PROGRAM_RULES_1_5 && read.program.visit_every == 0);
}

// ---- shares ----

static void set_speeds(const uint32_t *step_us)
{
    for (uint32_t i = 0; i < head.member_count; i++) {
        manifest_set_step_time(&head, i, pace_time_code(pace_encode(0, step_us[i])));
        head.members[i].fresh = false;
    }
}

static void shares_follow_speeds(void **state)
{
    describe(3, 7000000, 7000000);
    head.unread.range[0].from = head.first_step = 3500000;
    head.send_ms = 100000;
    set_speeds((uint32_t[]){1 << 14, 1 << 15, 1 << 16});
    assert_memory_equal(program_deal(&head, &spec).steps, ((uint32_t[]){500, 250, 125}), 3 * sizeof(uint32_t));
    set_speeds((uint32_t[]){50 << 14, 1 << 14, 1000 << 14});
    const struct program_deal deal = program_deal(&head, &spec);
    assert_memory_equal(deal.steps, ((uint32_t[]){10, 500, 0}), 3 * sizeof(uint32_t));
    assert_int_equal(deal.length_us, 500 << 14);
    assert_int_equal(deal.largest, 1);
    head.unread.range[0].from = head.first_step = 0;
    assert_memory_equal(program_deal(&head, &spec).steps, ((uint32_t[]){0, 500, 0}), 3 * sizeof(uint32_t));
}

// Members take random parts of their shares, or miss the cut. Counts each row's reads.
static void play_round(struct rng *rng, uint8_t *reads)
{
    struct pace_reports reports = {0};
    struct manifest next = head;
    const uint32_t epoch = head.unread.range[0].from / spec.program.epoch_steps;
    for (uint32_t slot = 0; slot < head.member_count; slot++) {
        const struct epoch_share share = epochs_share(&head, &spec, slot);
        struct epoch_ranges taken = {0};
        next.members[slot].fresh = next.members[slot].absent = rng_below(rng, 5) == 0;
        if (next.members[slot].absent) continue;
        reports.steps[slot] = rng_below(rng, 2) ? share.steps : rng_below(rng, share.steps + 1);
        if (reports.steps[slot]) reports.codes[slot] = pace_encode(0, 100 << rng_below(rng, 6));
        epoch_ranges_append(&taken, &share.positions, 0, reports.steps[slot]);
        for (uint32_t i = 0; i < taken.count; i++) {
            for (uint32_t position = taken.range[i].from; position < taken.range[i].end; position++) {
                uint32_t rows[4];
                for (uint32_t k = program_step_rows(&spec, position, rows); k-- > 0;)
                    assert_int_equal(reads[rows[k]]++, epoch);
            }
        }
    }
    next.round++;
    next.elapsed_ms += rng_below(rng, 30);
    next.unread = epochs_unread(&head, &spec, reports.steps);
    program_deal_next(&reports, &spec, &head, &next);
    head = next;
}

static void each_row_is_read_once_an_epoch(void **state)
{
    for (uint64_t seed = 0; seed < 30; seed++) {
        struct rng rng = rng_from(seed, 0);
        uint8_t reads[4 * 2048] = {0};
        const uint32_t epoch_steps = 1 + rng_below(&rng, 1 << seed % 12);
        describe(1 + rng_below(&rng, 1 << seed % 7), epoch_steps, 3 * epoch_steps);
        while (head.unread.count && head.round < 10000) play_round(&rng, reads);
        for (uint32_t row = 0; row < spec.program.rows; row++) assert_int_equal(reads[row], 3);
        assert_int_equal(head.first_step, 3 * epoch_steps);
    }
}

static void a_round_ends_at_each_visit(void **state)
{
    struct rng rng = rng_from(1, 0);
    uint8_t reads[4 * 500] = {0};
    uint32_t visits = 0;
    describe(3, 500, 1500);
    spec.program.visit_every = 70;
    while (head.unread.count) {
        play_round(&rng, reads);
        visits += head.first_step == 70 * (visits + UINT64_C(1));
    }
    assert_int_equal(visits, 1500 / 70);
}

static void a_commit_names_its_rows(void **state)
{
    describe(1, 1000, 1000);
    const uint8_t first_two[] = {0, 0, 0, 0, 2, 0, 0, 0};
    struct commit c = {.weight = 4, .tokens = 8, .state_in = hash_bytes(first_two, sizeof first_two)};
    assert_true(program_commit_holds(&head, &spec, &c));
    c.tokens = 12;
    assert_false(program_commit_holds(&head, &spec, &c));
    c.tokens = 4000;
    c.state_in = program_rows_hash(&head, &spec, 0, 1000);
    assert_false(program_commit_holds(&head, &spec, &c));
}

// ---- updates ----

struct state {
    float numbers[NUMBERS];
    uint8_t buffers[BUFFERS];
};

static struct state change_of(float size, uint64_t seed)
{
    struct state s;
    struct rng rng = rng_from(seed, 1);
    for (uint32_t i = 0; i < NUMBERS; i++) s.numbers[i] = size * ((float)rng_below(&rng, 2001) / 1000 - 1);
    for (uint32_t i = 0; i < BUFFERS; i++) s.buffers[i] = (uint8_t)(i + seed);
    return s;
}

enum { MEMBERS_MOST = 3, SHARDS = 3, SUM_BITS = 11 };
static uint8_t shards[MEMBERS_MOST][SHARDS][ELEMENTS];

// In two levels: all but the last member are one group, and the last one is another.
static void sum_shard(uint32_t shard, uint32_t count, uint8_t *out)
{
    const struct shard_span span = update_shard_span(&spec, SHARDS, shard);
    struct work_reduce work = {.first = span.first, .elements = span.elements, .exact = span.exact, .bits = SUM_BITS};
    struct sum_input inputs[MEMBERS_MOST], groups[2];
    uint8_t partial[2][2 * ELEMENTS];
    for (uint32_t i = 0; i < count; i++)
        inputs[i] = (struct sum_input){shards[i][shard], head.sparse ? SPARSE_BITS : 8, i + 1};
    for (uint32_t group = 0; group < 2; group++) {
        work.count = group ? 1 : count - 1;
        assert_int_equal(program_sum_shard(&spec, &work, group ? inputs + count - 1 : inputs, partial[group]),
                         CORE_ERR_OK);
        groups[group] = (struct sum_input){partial[group], SUM_BITS, 1};
    }
    work.count = 2;
    work.key.level = 1;
    assert_int_equal(program_sum_shard(&spec, &work, groups, out), CORE_ERR_OK);
}

// A round from zeros, in which member i weighs i + 1 and the last one gives its buffers. It sets the head's scales.
static struct state round_of(const struct state *changes, uint32_t count)
{
    static struct program_outer outer;
    struct work_train work = {.elements = ELEMENTS, .shards = SHARDS, .sparse = head.sparse};
    int64_t sums[ELEMENTS];
    int8_t update[ELEMENTS];
    float params[ELEMENTS] = {0}, momentum[ELEMENTS] = {0};
    memcpy(work.exponents, head.exponents, spec.tensors);
    for (work.slot = 0; work.slot < count; work.slot++) {
        struct update_code code = {.update = update};
        for (uint32_t shard = 0; shard < SHARDS; shard++) code.shards[shard] = shards[work.slot][shard];
        work.gives_buffers = work.slot + 1 == count;
        (void)program_quantise(&spec.program, &work, 200, &changes[work.slot], update);
        assert_int_equal(update_encode(&spec, &work, &code), CORE_ERR_OK);
    }
    outer = (struct program_outer){.spec = &spec, .exponents = work.exponents};
    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        const struct shard_span span = update_shard_span(&spec, SHARDS, shard);
        uint8_t sum[2 * ELEMENTS];
        sum_shard(shard, count, sum);
        assert_int_equal(sum_unpack(sums, sum, SUM_BITS, span.elements), CORE_ERR_OK);
        memcpy(outer.prefix, sums, span.prefix * sizeof *sums);
        assert_int_equal(program_outer_apply(&outer, sums + span.prefix, span.count, params, momentum), CORE_ERR_OK);
    }
    program_outer_exponents(&outer, head.exponents);
    struct state result;
    program_state_write(&spec.program, params, &result);
    return result;
}

static void no_growth_of_the_change_saturates(void **state)
{
    describe(1, 10, 10);
    for (int power = -12; power <= 4; power += 2) {
        const float size = powf(10, (float)power);
        const struct state change = change_of(size, 1), result = round_of(&change, 1);
        for (uint32_t i = 0; i < NUMBERS; i++) assert_true(fabsf(result.numbers[i] + change.numbers[i]) < size / 100);
    }
}

static void a_change_below_the_scale_counts_on_average(void **state)
{
    describe(1, 10, 10);
    struct state change = change_of(1, 1);
    (void)round_of(&change, 1);
    for (uint32_t i = 0; i < NUMBERS; i++) change.numbers[i] = 0.002f;
    const struct state result = round_of(&change, 1);
    float sum = 0;
    for (uint32_t i = 0; i < FIRST; i++) sum -= result.numbers[i];
    assert_true(fabsf(sum - 2) < 0.1f);
}

static void the_step_is_the_weighted_mean_without_the_diverged(void **state)
{
    describe(3, 10, 10);
    spec.hyper.outer_momentum = 1e-6f;
    struct state changes[] = {change_of(0.1f, 1), change_of(1, 2), change_of(1, 3)};
    changes[1].numbers[FIRST] = NAN;
    const struct state result = round_of(changes, 3);
    for (uint32_t i = 0; i < NUMBERS; i++)
        assert_true(fabsf(result.numbers[i] + (changes[0].numbers[i] + 3 * changes[2].numbers[i]) / 4) < 1.0f / 100);
    assert_memory_equal(result.buffers, changes[2].buffers, BUFFERS);
}

// The mean step of the first tensor's other elements, which all members change by 0.01. Member 0 has one outlier.
static float step_beside_an_outlier(enum program_rules rules, bool sparse)
{
    describe(3, 10, 10);
    spec.program.rules = rules;
    spec.hyper.outer_momentum = 1e-6f;
    head.sparse = sparse;
    struct state changes[3] = {0};
    for (uint32_t i = 0; i < 3 * FIRST; i++) changes[i / FIRST].numbers[i % FIRST] = 0.01f;
    changes[0].numbers[0] = 10;
    const struct state result = round_of(changes, 3);
    float sum = 0;
    for (uint32_t i = SPARSE_BLOCK; i < FIRST; i++) sum -= result.numbers[i];
    return sum / (FIRST - SPARSE_BLOCK);
}

static void an_outlier_leaves_the_other_changes_alone(void **state)
{
    assert_float_equal(step_beside_an_outlier(PROGRAM_RULES_1_6, false), 0.01f, 0.0002f);
    // A sparse round sends one element of four, and keeps the rest for later.
    assert_float_equal(step_beside_an_outlier(PROGRAM_RULES_1_6, true), 0.0035f, 0.0015f);
    assert_true(step_beside_an_outlier(PROGRAM_RULES_1_5, false) > 1);  // its runs keep their bits
}

// Weights of 1 and 2 are 9 / 5 trainers, so the momentum is 4 / 9, and Nesterov's first step adds that part.
static void momentum_follows_the_number_of_trainers(void **state)
{
    describe(2, 10, 10);
    const struct state changes[] = {change_of(1, 1), change_of(1, 1)}, result = round_of(changes, 2);
    for (uint32_t i = 0; i < NUMBERS; i++)
        assert_true(fabsf(result.numbers[i] + changes[0].numbers[i] * 13 / 9) < 0.02f);
}

static int start(void **state)
{
    return sign_start() != CORE_ERR_OK;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_description_fits),
        cmocka_unit_test(shares_follow_speeds),
        cmocka_unit_test(each_row_is_read_once_an_epoch),
        cmocka_unit_test(a_commit_names_its_rows),
        cmocka_unit_test(no_growth_of_the_change_saturates),
        cmocka_unit_test(a_change_below_the_scale_counts_on_average),
        cmocka_unit_test(the_step_is_the_weighted_mean_without_the_diverged),
        cmocka_unit_test(the_rules_are_in_the_description),
        cmocka_unit_test(a_round_ends_at_each_visit),
        cmocka_unit_test(an_outlier_leaves_the_other_changes_alone),
        cmocka_unit_test(momentum_follows_the_number_of_trainers),
    };
    return cmocka_run_group_tests(tests, start, NULL);
}
