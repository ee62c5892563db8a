// What peers say of groups, from anyone: cut short anywhere, or with any bit turned, it is refused, or means something
// else that encodes to the same bytes. Decided values keep a group's rules by themselves.
#include <string.h>

#include "unit_test.h"

#include "runs/group/value.h"

static struct core_key key(uint8_t n)
{
    const uint8_t seed[CORE_SEED_SIZE] = {n};
    return sign_key_from_seed(seed);
}

static size_t describe(uint8_t *bytes, size_t room, struct group_spec spec, struct core_hash *run)
{
    const struct core_key maker = key(1);
    struct writer w = writer_over(bytes, room);
    if (!spec.decider_count) {
        spec.decider_count = 2;
        spec.deciders[0] = maker.id;
        spec.deciders[1] = key(2).id;
    }
    group_spec_encode(&w, &spec, &maker, run);
    assert_false(w.overflowed);
    return w.size;
}

static const struct group_spec flowers = {
    .created_ms = 5, .name = {(const uint8_t *)"flowers", 7}, .ranks = 8, .least = 2, .timeout_ms = 3000};

static void a_description_comes_back(void **state)
{
    uint8_t bytes[1024];
    struct core_hash run, same;
    struct group_spec spec;
    const size_t size = describe(bytes, sizeof bytes, flowers, &run);
    assert_int_equal(group_spec_decode((struct slice){bytes, size}, &spec, &same), CORE_ERR_OK);
    assert_true(hash_equal(&run, &same) && spec.name.size == 7 && memcmp(spec.name.data, "flowers", 7) == 0);
    assert_true(spec.ranks == 8 && spec.least == 2 && spec.timeout_ms == 3000 && spec.decider_count == 2);
    for (size_t i = 0; i < size; i++) {
        assert_true(group_spec_decode((struct slice){bytes, i}, &spec, &same));
        bytes[i] ^= 8;
        assert_true(group_spec_decode((struct slice){bytes, size}, &spec, &same));
        bytes[i] ^= 8;
    }
}

static void descriptions_out_of_range_are_refused(void **state)
{
    static const char long_name[GROUP_NAME_MAX + 1] = "a name";
    struct group_spec bad[] = {flowers, flowers, flowers, flowers, flowers};
    bad[0].name = (struct slice){(const uint8_t *)"two\nlines", 9};
    bad[1].name = (struct slice){(const uint8_t *)long_name, sizeof long_name};
    bad[2].least = 9;  // of 8 ranks
    bad[3].ranks = GROUP_RANKS_MAX + 1;
    bad[4].decider_count = 2;  // twice the same
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        uint8_t bytes[1024];
        struct core_hash run;
        struct group_spec spec;
        const size_t size = describe(bytes, sizeof bytes, bad[i], &run);
        assert_int_equal(group_spec_decode((struct slice){bytes, size}, &spec, &run), CORE_ERR_MALFORMED);
    }
}

static void the_older_group_keeps_the_name(void **state)
{
    const struct group_spec later = {.created_ms = 6};
    const struct core_hash low = {{1}}, high = {{2}};
    assert_true(group_spec_older(&flowers, &high, &later, &low) && !group_spec_older(&later, &low, &flowers, &high));
    assert_true(group_spec_older(&flowers, &low, &flowers, &high) &&
                !group_spec_older(&flowers, &high, &flowers, &low));
}

// Three members with two programs each, of which two decide.
static struct group_epoch three(void)
{
    struct group_epoch e = {.height = 7, .last = 40, .state = RUN_RUNNING, .waited = 0x16, .count = 3};
    for (uint32_t i = 0; i < 3; i++) {
        struct group_member *m = &e.members[i];
        m->of =
            (struct run_member){.id = key((uint8_t)(i + 1)).id, .slot = 1 + i + i / 2, .weight = 3, .silent = i == 1};
        m->life = 99 + i;
        m->program_count = 2;
        m->programs[0] = (struct group_program){1000 + i, 5 - i};
        m->programs[1] = (struct group_program){2000 + i, i};
    }
    return e;
}

static bool comes_back(const struct group_epoch *e)
{
    static uint8_t bytes[LEDGER_VALUE_LIMIT], again[LEDGER_VALUE_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes), same = writer_over(again, sizeof again);
    struct group_epoch read;
    group_epoch_write(&w, e);
    if (!group_epoch_read((struct slice){bytes, w.size}, &read)) return false;
    group_epoch_write(&same, &read);
    for (size_t i = 0; i < w.size; i++) assert_false(group_epoch_read((struct slice){bytes, i}, &read));
    return same.size == w.size && memcmp(bytes, again, w.size) == 0;
}

static void an_epoch_keeps_the_rules(void **state)
{
    struct group_epoch e = three();
    assert_true(comes_back(&e) && group_epoch_size(&e) == 6 && group_epoch_programs(&e) == 0x16);
    e.waited = 0x20;  // nobody has that slot
    assert_false(comes_back(&e));
    e = three();
    e.waited = 0;
    assert_false(comes_back(&e));
    e = three();
    e.members[2].programs[0].rank = 0;  // twice
    assert_false(comes_back(&e));
    e = three();
    e.members[0].of.silent = e.members[2].of.silent = true;  // nobody decides
    assert_false(comes_back(&e));
    e = three();  // a quorum could consist of deciders without results
    e.members[0].program_count = e.members[2].program_count = 0;
    e.members[1].programs[0].rank = 1;
    e.members[1].programs[1].rank = 0;
    e.waited = 4;
    assert_false(comes_back(&e));
    e.members[1].of.silent = false;  // two of three are still one too many
    assert_false(comes_back(&e));
}

static void heads_come_back(void **state)
{
    uint8_t bytes[GROUP_HEAD_LIMIT];
    struct group_head head = {.call = {.what = GROUP_GATHER, .programs = 3, .label = 5, .bytes = 700},
                              .set = 5,
                              .counted = 4,
                              .bytes = 700,
                              .programs = {3, 0, 1},
                              .part = {600, 0, 100}},
                      read;
    struct writer w = writer_over(bytes, sizeof bytes);
    group_head_write(&w, &head);
    assert_true(!w.overflowed && group_head_read((struct slice){bytes, w.size}, &read));
    assert_memory_equal(&head, &read, sizeof head);
    for (size_t i = 0; i < w.size; i++) assert_false(group_head_read((struct slice){bytes, i}, &read));
    head.counted = 5;  // not what the slots say
    w = writer_over(bytes, sizeof bytes);
    group_head_write(&w, &head);
    assert_false(group_head_read((struct slice){bytes, w.size}, &read));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_description_comes_back),
        cmocka_unit_test(descriptions_out_of_range_are_refused),
        cmocka_unit_test(the_older_group_keeps_the_name),
        cmocka_unit_test(an_epoch_keeps_the_rules),
        cmocka_unit_test(heads_come_back),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
