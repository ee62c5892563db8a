// What members say and decide, as bytes from anyone: it is what was written, or it is refused.
#include "runs/council/speech.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/check.h"

static struct council_proposal adopt(const char *name)
{
    return (struct council_proposal){.act = COUNCIL_ADOPT,
                                     .lasts_ms = 60000,
                                     .made_ms = 1,
                                     .object = hash_bytes("x", 1),
                                     .size = 5,
                                     .name = {(const uint8_t *)name, strlen(name)}};
}

static enum core_err again(const struct council_proposal *p, struct council_proposal *out)
{
    static uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    council_proposal_write(&w, p);
    assert_false(w.overflowed);
    return council_proposal_read((struct slice){bytes, w.size}, out);
}

static void names_are_plain(void **state)
{
    struct council_proposal p = adopt("letters"), out;
    assert_int_equal(again(&p, &out), CORE_ERR_OK);
    assert_memory_equal(out.name.data, "letters", 7);
    assert_true(out.size == 5 && hash_equal(&out.object, &p.object));
    static const char *const bad[] = {"", "a\033[2Jb", "a\nb", "a\xe2\x80\xaez", "a\xff"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        p = adopt(bad[i]);
        assert_int_equal(again(&p, &out), CORE_ERR_MALFORMED);
    }
}

static void times_and_acts_have_limits(void **state)
{
    struct council_proposal p = adopt("a"), out;
    p.lasts_ms = 0;
    assert_int_equal(again(&p, &out), CORE_ERR_MALFORMED);
    p.lasts_ms = UINT64_MAX;
    assert_int_equal(again(&p, &out), CORE_ERR_MALFORMED);
    const struct council_proposal start = {
        .act = COUNCIL_START, .lasts_ms = 60000, .description = {(const uint8_t *)"no run", 6}};
    assert_int_not_equal(again(&start, &out), CORE_ERR_OK);
    uint8_t later[64] = {99};  // an act of later programs
    assert_int_equal(council_proposal_read((struct slice){later, sizeof later}, &out), CORE_ERR_UNKNOWN_VERSION);
}

static void values_are_whole(void **state)
{
    uint8_t bytes[COUNCIL_VALUE_LIMIT];
    struct council_value v = {.kind = COUNCIL_SEATS, .height = 3, .count = 2}, *out = malloc(sizeof *out);
    check(out);
    v.seats[1].bytes[0] = 1;
    struct writer w = writer_over(bytes, sizeof bytes);
    council_value_write(&w, &v);
    assert_true(council_value_read((struct slice){bytes, w.size}, out) && out->count == 2 && out->height == 3);
    for (size_t size = 0; size < w.size; size++) assert_false(council_value_read((struct slice){bytes, size}, out));
    assert_false(council_value_read((struct slice){bytes, w.size + 1}, out));
    v.seats[1] = v.seats[0];  // one member twice
    w = writer_over(bytes, sizeof bytes);
    council_value_write(&w, &v);
    assert_false(council_value_read((struct slice){bytes, w.size}, out));
    free(out);
}

// Whoever keeps being a member is named whole, and not without end.
static void members_that_stay_are_whole(void **state)
{
    static struct core_id stay[COUNCIL_STAY_MAX + 1] = {{{3}}, {{4}}};
    struct council_proposal p = {.act = COUNCIL_TAKE, .lasts_ms = 60000, .stay = {stay[0].bytes, 2 * CORE_ID_SIZE}},
                            out;
    assert_int_equal(again(&p, &out), CORE_ERR_OK);
    assert_true(out.stay.size == p.stay.size && memcmp(out.stay.data, stay, out.stay.size) == 0);
    p.stay.size--;
    assert_int_equal(again(&p, &out), CORE_ERR_MALFORMED);
    p.stay.size = COUNCIL_STAY_MAX * CORE_ID_SIZE;
    assert_int_equal(again(&p, &out), CORE_ERR_OK);
    p.stay.size += CORE_ID_SIZE;
    assert_int_not_equal(again(&p, &out), CORE_ERR_OK);
}

// Whoever begins it makes the same one, and what differs is none.
static void a_mesh_has_one_council(void **state)
{
    struct council_spec spec = {.mesh = hash_bytes("mesh", 4), .turn = 1, .founder_count = 1}, out;
    uint8_t bytes[DESCRIPTION_LIMIT], same[DESCRIPTION_LIMIT];
    struct core_hash run, id;
    struct writer w = writer_over(bytes, sizeof bytes), v = writer_over(same, sizeof same);
    council_describe(&w, &spec, &run);
    council_describe(&v, &spec, &id);
    assert_true(w.size == v.size && hash_equal(&run, &id));
    assert_memory_equal(bytes, same, w.size);
    assert_int_equal(council_described((struct slice){bytes, w.size}, &out, &id), CORE_ERR_OK);
    assert_true(hash_equal(&out.mesh, &spec.mesh) && out.turn == 1);
    // Another key signs the same fields.
    const uint8_t seed[CORE_SEED_SIZE] = {7};
    const struct core_key key = sign_key_from_seed(seed);
    w = writer_over(bytes, sizeof bytes);
    description_begin(&w,
                      &(struct description){.level = COUNCIL_LEVEL, .kind = COUNCIL_KIND_NUMBER, .creator = key.id});
    description_put(&w, 1, (struct slice){spec.mesh.bytes, CORE_HASH_SIZE});
    description_put_number(&w, 2, spec.model);
    description_put_number(&w, 3, spec.turn);
    description_put(&w, 4, (struct slice){spec.founders[0].bytes, sizeof spec.founders[0]});
    description_end(&w, &key, &id);
    assert_int_equal(council_described((struct slice){bytes, w.size}, &out, &id), CORE_ERR_MALFORMED);
}

static void rounds_and_deadlines_have_limits(void **state)
{
    static const struct {
        uint8_t act;
        uint64_t least, most;
    } rows[] = {{14, 1, 1 << 24}, {15, 100, 86400000}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const uint64_t values[] = {rows[i].least, rows[i].most, rows[i].least - 1, rows[i].most + 1};
        struct council_proposal p = {.act = rows[i].act, .lasts_ms = 60000, .object = {{3}}};
        struct council_proposal out;
        for (size_t k = 0; k < 4; k++) {
            p.value = values[k];
            assert_int_equal(again(&p, &out), k < 2 ? CORE_ERR_OK : CORE_ERR_MALFORMED);
            assert_true(out.value == p.value && hash_equal(&out.object, &p.object));
        }
    }
}

static enum core_err read_vouches(uint32_t count, const char *owner, size_t cut)
{
    uint8_t list[STATEMENT_LIMIT];
    struct writer w = writer_over(list, sizeof list);
    struct council_proposal out;
    for (uint32_t i = 0; i < count; i++)
        council_vouch_write(&w, &(struct council_vouch){{{(uint8_t)i}}, {(const uint8_t *)owner, strlen(owner)}});
    return again(&(struct council_proposal){.act = 16, .lasts_ms = 60000, .list = {list, w.size - cut}}, &out);
}

static void vouches_and_mirrors_are_whole_and_plain(void **state)
{
    assert_int_equal(read_vouches(64, "anna", 0), CORE_ERR_OK);
    assert_int_equal(read_vouches(1, "", 0), CORE_ERR_OK);
    assert_int_equal(read_vouches(65, "anna", 0), CORE_ERR_MALFORMED);
    assert_int_equal(read_vouches(0, "anna", 0), CORE_ERR_MALFORMED);
    assert_int_equal(read_vouches(2, "anna", 1), CORE_ERR_MALFORMED);
    assert_int_equal(read_vouches(1, "a\033[2J", 0), CORE_ERR_MALFORMED);
    assert_int_equal(read_vouches(1, "a name of 32 bytes, one too many", 0), CORE_ERR_MALFORMED);
    struct council_proposal p = {.act = 17, .lasts_ms = 60000, .list = {(const uint8_t *)"http://a file:///b", 8}};
    struct council_proposal out;
    assert_int_equal(again(&p, &out), CORE_ERR_OK);
    assert_true(out.act == COUNCIL_MIRRORS && out.list.size == 8);
    p.list.size = 18;
    assert_int_equal(again(&p, &out), CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_plain),
        cmocka_unit_test(times_and_acts_have_limits),
        cmocka_unit_test(values_are_whole),
        cmocka_unit_test(members_that_stay_are_whole),
        cmocka_unit_test(a_mesh_has_one_council),
        cmocka_unit_test(rounds_and_deadlines_have_limits),
        cmocka_unit_test(vouches_and_mirrors_are_whole_and_plain),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
