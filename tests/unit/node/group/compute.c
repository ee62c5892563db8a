// Computation on programs' vectors: a whole sum and a gather step by step, and bytes of members that aren't what they
// should be.
#include "node/group/compute.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

enum { COUNT = 3000, SHARDS = 2 };

static struct group_work work_of(enum group_what what, uint32_t counted)
{
    struct group_work w = {.round = 1, .set = 3, .programs = {1, 1}, .counted = counted, .shards = SHARDS};
    w.call = (struct group_call){.what = (uint8_t)what, .programs = 1};
    if (what == GROUP_REDUCE) w.call.type = EXCHANGE_F32, w.call.op = EXCHANGE_SUM, w.call.count = COUNT;
    return w;
}

static struct group_compute *new_compute(uint32_t what, const struct group_work *w)
{
    struct group_compute *c = calloc(1, sizeof *c);
    c->what = what;
    c->work = *w;
    c->input_count = REDUCE_SLOTS * TREE_SHARD_MAX;
    c->inputs = calloc(c->input_count, sizeof(struct blob *));
    return c;
}

static void drop(struct group_compute *c)
{
    group_compute_release(c);
    free(c);
}

// The only output, for the next step.
static struct blob *take(struct group_compute *c, uint32_t index)
{
    return blob_hold(c->outputs[index].blob);
}

static struct blob *text(const char *words)
{
    struct blob *b = blob_new(strlen(words), NULL);
    memcpy(b->data, words, b->size);
    return b;
}

static void a_sum_goes_through_all_steps(void **state)
{
    static float in[2][COUNT], out[COUNT];
    struct group_work w = work_of(GROUP_REDUCE, 2);
    struct blob *begins[2], *parts[2][SHARDS], *sums[SHARDS], *grid;
    for (int i = 0; i < COUNT; i++) in[0][i] = (float)i, in[1][i] = 0.5f;
    for (uint32_t k = 0; k < 2; k++) {
        struct group_compute *c = new_compute(GROUP_WORK_MEASURE, &w);
        c->vectors[c->vector_count++].in = (const uint8_t *)in[k];
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        begins[k] = take(c, 0);
        drop(c);
    }
    struct group_compute *c = new_compute(GROUP_WORK_JOIN, &w);
    for (uint32_t k = 0; k < 2; k++) c->inputs[k] = begins[k];
    assert_int_equal(group_compute(c), CORE_ERR_OK);
    assert_int_equal(c->told.error, GROUP_OK);
    w.bits_one = c->told.bits_one;
    w.bits_all = c->told.bits_all;
    grid = take(c, 0);
    drop(c);
    for (uint32_t k = 0; k < 2; k++) {
        c = new_compute(GROUP_WORK_ENCODE, &w);
        c->vectors[c->vector_count++].in = (const uint8_t *)in[k];
        c->grid = blob_hold(grid);
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        for (uint32_t s = 0; s < SHARDS; s++) parts[k][s] = take(c, s);
        drop(c);
    }
    for (uint32_t s = 0; s < SHARDS; s++) {
        uint64_t first;
        c = new_compute(GROUP_WORK_ADD, &w);
        c->add.call = w.call;
        c->add.sum = (struct work_reduce){.elements = tree_shard_range(COUNT, SHARDS, s, &first),
                                          .bits = w.bits_all,
                                          .count = 2,
                                          .inputs = {{.bits = w.bits_one}, {.bits = w.bits_one}}};
        for (uint32_t k = 0; k < 2; k++) c->inputs[k] = parts[k][s];
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        sums[s] = take(c, 0);
        drop(c);
    }
    for (int direct = 0; direct < 2; direct++) {
        c = new_compute(GROUP_WORK_DECODE, &w);
        c->direct = direct;
        c->vectors[0].out = (uint8_t *)out;
        c->vector_count = 1;
        c->grid = blob_hold(grid);
        for (uint32_t s = 0; s < SHARDS; s++) c->inputs[s] = blob_hold(sums[s]);
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        const float *result = direct ? out : (const float *)(const void *)c->outputs[0].blob->data;
        for (int i = 0; i < COUNT; i++) assert_true(result[i] == (float)i + 0.5f);
        drop(c);
    }
    // A sum that was cut short makes no result.
    c = new_compute(GROUP_WORK_DECODE, &w);
    c->grid = blob_hold(grid);
    c->inputs[0] = blob_hold(sums[0]);
    c->inputs[1] = text("short");
    assert_int_equal(group_compute(c), CORE_ERR_MALFORMED);
    drop(c);
    for (uint32_t s = 0; s < SHARDS; s++) blob_release(sums[s]);
    blob_release(grid);
}

// Three members, of which the first has two programs. What the others see of one looks random; `seen` gets the first
// number of each.
static void sum_privately(uint64_t seen[3])
{
    enum { MEMBERS = 3 };
    static const int64_t in[MEMBERS][2] = {{412, -1}, {0, 7}, {INT64_MAX, 3}}, more[2] = {1, 100};
    struct core_key keys[MEMBERS], mask_keys[MEMBERS];
    struct blob *begins[MEMBERS];
    struct group_work w = {.round = 9, .set = 7, .programs = {2, 1, 1}, .counted = 4};
    w.call = (struct group_call){.what = GROUP_REDUCE,
                                 .type = EXCHANGE_I64,
                                 .op = EXCHANGE_SUM,
                                 .flags = GROUP_PRIVATE,
                                 .count = 2,
                                 .whole = true};
    for (uint32_t k = 0; k < MEMBERS; k++) keys[k] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){(uint8_t)(k + 1)});
    for (uint32_t k = 0; k < MEMBERS; k++) mask_keys[k] = sign_key_random();
    for (uint32_t k = 0; k < MEMBERS; k++) {
        struct group_compute *c = new_compute(GROUP_WORK_MEASURE, &w);
        c->key = &keys[k];
        c->mask_key = mask_keys[k];
        for (uint32_t i = 0; i < MEMBERS; i++)
            if (i != k) c->partners[c->partner_count++] = (struct group_partner){keys[i].id, mask_keys[i].id};
        c->vectors[c->vector_count++].in = (const uint8_t *)in[k];
        if (k == 0) c->vectors[c->vector_count++].in = (const uint8_t *)more;
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        begins[k] = take(c, 0);
        drop(c);
        memcpy(&seen[k], begins[k]->data, sizeof seen[k]);
        const uint32_t *halves = (const uint32_t *)(const void *)begins[k]->data;
        for (uint32_t i = 0; i < 4; i++) assert_true(halves[i] > 1000 && halves[i] < UINT32_MAX - 1000);
    }
    struct group_compute *c = new_compute(GROUP_WORK_JOIN, &w);
    for (uint32_t k = 0; k < MEMBERS; k++) c->inputs[k] = begins[k];
    assert_int_equal(group_compute(c), CORE_ERR_OK);
    assert_int_equal(c->told.error, GROUP_OK);
    const int64_t *sum = (const int64_t *)(const void *)c->outputs[0].blob->data;
    assert_true(sum[0] == INT64_MIN + 412 && sum[1] == 109);
    drop(c);
}

// The same long-term keys, group and round: new mask keys give other masks.
static void a_private_sum_shows_no_vector(void **state)
{
    uint64_t first[3], second[3];
    sum_privately(first);
    sum_privately(second);
    for (uint32_t k = 0; k < 3; k++) assert_int_not_equal(first[k], second[k]);
}

static void a_gather_joins_what_was_announced(void **state)
{
    struct group_work w = work_of(GROUP_GATHER, 2);
    w.call.whole = true;
    w.bytes[0] = 5;
    w.bytes[1] = 3;
    w.call.bytes = 8;
    for (int pass = 0; pass < 3; pass++) {
        struct group_compute *c = new_compute(GROUP_WORK_JOIN, &w);
        c->inputs[0] = text("roses");
        c->inputs[1] = text(pass == 0 ? "and" : pass == 1 ? "no" : "tulips");
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        assert_int_equal(c->told.error, pass ? GROUP_MISMATCH : GROUP_OK);
        if (!pass) assert_memory_equal(c->outputs[0].blob->data, "rosesand", 8);
        drop(c);
    }
}

static void others_calls_are_checked(void **state)
{
    struct group_work bad[4];
    for (int i = 0; i < 4; i++) bad[i] = work_of(GROUP_REDUCE, 2);
    bad[0].call.type = 99;
    bad[1].call.count = UINT64_C(1) << 39;
    bad[2].call.whole = true;  // too large for that
    bad[3].counted = 5000;
    for (int i = 0; i < 4; i++) {
        struct group_compute *c = new_compute(GROUP_WORK_JOIN, &bad[i]);
        c->inputs[0] = text("?");
        c->inputs[1] = text("?");
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        assert_int_equal(c->told.error, GROUP_MISMATCH);
        drop(c);
    }
}

// A peer's programs may ask for different things: then one has no part, or a shorter vector.
static void programs_that_differ_begin_with_nothing(void **state)
{
    const float one = 1;
    for (enum group_what what = GROUP_REDUCE; what <= GROUP_GATHER; what++) {
        struct group_work w = work_of(what, 2);
        w.call.differs = true;
        w.call.programs = 2;
        w.call.whole = what == GROUP_GATHER;
        w.call.bytes = GROUP_PART_HEAD;
        struct group_compute *c = new_compute(GROUP_WORK_MEASURE, &w);
        c->vectors[0].part = text("0123456789ab");
        c->vectors[1].in = (const uint8_t *)&one;
        c->vector_count = 2;
        assert_int_equal(group_compute(c), CORE_ERR_OK);
        assert_int_equal(c->told.bytes, 1);
        assert_int_equal(c->outputs[0].blob->size, 1);
        drop(c);
    }
}

static void parts_have_their_ranks_in_the_round(void **state)
{
    struct group_work w = work_of(GROUP_GATHER, 1);
    w.call.whole = true;
    w.call.bytes = GROUP_PART_HEAD;
    struct group_compute *c = new_compute(GROUP_WORK_MEASURE, &w);
    c->vectors[0].part = text("????56789abc");
    c->vectors[0].rank = 7;
    c->vector_count = 1;
    assert_int_equal(group_compute(c), CORE_ERR_OK);
    struct reader r = reader_over(c->outputs[0].blob->data, c->outputs[0].blob->size);
    assert_int_equal(read_u32(&r), 7);
    assert_memory_equal(c->outputs[0].blob->data + r.at, "56789abc", 8);
    drop(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sum_goes_through_all_steps),
        cmocka_unit_test(a_private_sum_shows_no_vector),
        cmocka_unit_test(a_gather_joins_what_was_announced),
        cmocka_unit_test(others_calls_are_checked),
        cmocka_unit_test(programs_that_differ_begin_with_nothing),
        cmocka_unit_test(parts_have_their_ranks_in_the_round),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
