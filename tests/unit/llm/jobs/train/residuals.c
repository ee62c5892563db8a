// The chain of a trainer's residuals, and their scales.
#include "runs/train/residuals.h"

#include "unit_test.h"

#include <string.h>

#include "gossip/reduce/sparse.h"
#include "runs/train/program/program_update.h"
#include "runs/train/update_code.h"

static struct core_key key;
static struct residuals chain;
static struct audits audits;

static struct commit commit_of(uint64_t round, uint8_t before, uint8_t after)
{
    return (struct commit){.round = round,
                           .trainer = key.id,
                           .tokens = after > 0,
                           .weight = 1,
                           .phase = COMMIT_ACKNOWLEDGED,
                           .shard_count = 3,
                           .shards = {{{1}}, {{before}}, {{after}}}};
}

static bool allows(uint64_t round, uint8_t before)
{
    const struct commit c = commit_of(round, before, 99);
    return residuals_allow(&chain, &(struct manifest){.round = round, .sparse = true}, &c);
}

// `after` 0: the trainer has no update in it.
static void decide_cut(uint64_t round, bool sparse, uint8_t after)
{
    uint8_t bytes[COMMIT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    const struct commit c = commit_of(round, 0, after);
    commit_encode(&w, &c, &key);
    residuals_cut(&chain, &(struct manifest){.round = round, .sparse = sparse},
                  &(struct cut){.count = 1, .commits = {{bytes, w.size}}});
}

// It goes on from the saved state, as after a restart.
static void close_round(uint64_t round, bool sparse, uint8_t after)
{
    uint8_t bytes[1024];
    decide_cut(round, sparse, after);
    residuals_enter(&chain, &audits);
    struct writer w = writer_over(bytes, sizeof bytes);
    residuals_write(&w, &chain);
    struct reader in = reader_over(bytes, w.size);
    residuals_read(&in, &chain);
    assert_true(reader_finished(&in));
}

static void only_the_last_counted_residual_is_added(void **state)
{
    close_round(3, true, 30);
    assert_true(allows(4, 30) && allows(4, 0) && !allows(4, 31));
    decide_cut(4, true, 40);  // a later cut replaces it
    assert_true(allows(4, 30));
    close_round(4, true, 0);
    assert_true(allows(5, 30) && !allows(5, 40));
    close_round(5, true, 0);
    assert_false(allows(6, 30));
    close_round(6, true, 60);
    close_round(7, true, 70);
    assert_true(allows(8, 70) && !allows(8, 60));
    key.id.bytes[0] ^= 1;  // another trainer in that slot
    assert_false(allows(8, 70));
    key.id.bytes[0] ^= 1;
    close_round(8, false, 80);
    assert_true(!allows(9, 70) && !allows(9, 80));
    close_round(31, true, 31);
    assert_true(!allows(32, 31) && !allows(33, 31));
}

static void a_withholder_adds_none(void **state)
{
    audits.withheld = true;
    audits.withholder = key.id;
    close_round(40, true, 40);
    audits.withheld = false;
    close_round(41, true, 41);
    assert_true(allows(42, 0) && !allows(42, 41));
}

// A program's two changes differ in their manifests' scales and in their stretch, yet all of both is sent or kept.
static void a_residual_follows_the_scale(void **state)
{
    enum { SIZE = 100, ROOM = 1024 };
    static struct run_spec spec = {
        .trainer = TRAINER_PROGRAM, .program = {.tensors = 1, .sizes = {SIZE}}, .tensors = 1};
    const struct program_layout layout = program_layout(&spec.program);
    const double units[2] = {0.25, 1};
    int8_t update[ROOM], sent[ROOM], residuals[2][ROOM];
    uint8_t bytes[ROOM];
    double owed[SIZE] = {0};
    spec.elements = layout.elements;
    for (int round = 0; round < 2; round++) {
        const struct work_train work = {
            .elements = spec.elements, .shards = 1, .sparse = true, .exponents = {(int8_t)(round ? 0 : -4)}};
        float change[SIZE];
        for (int i = 0; i < SIZE; i++) change[i] = (float)(127 - i * 37 % 250) / 4;
        assert_true(program_quantise(&spec.program, &work, 1, change, update));
        struct update_code code = {update, round ? residuals[0] : NULL, residuals[round], .shards = {bytes}};
        assert_int_equal(update_encode(&spec, &work, &code), CORE_ERR_OK);
        sparse_decode(sent, bytes, layout.tensors, 0, spec.elements);
        assert_memory_equal(sent, update, layout.tensors);
        for (size_t i = 0; i < SIZE; i++) owed[i] += (double)change[i] - units[round] * sent[layout.tensors + i];
    }
    for (size_t i = 0; i < SIZE; i++) assert_float_equal(owed[i], residuals[1][layout.tensors + i], 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_last_counted_residual_is_added),
        cmocka_unit_test(a_withholder_adds_none),
        cmocka_unit_test(a_residual_follows_the_scale),
    };
    return sign_start() ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
