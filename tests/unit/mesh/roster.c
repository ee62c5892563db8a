// A public mesh's stewards change only by a quorum's signatures for this mesh and this place in its history.
#include "mesh/identity/roster.h"

#include <string.h>

#include "unit_test.h"
#include "core/message.h"

enum { KEYS = 18 };

static struct core_key keys[KEYS];
static struct charter charter;
static struct roster roster;
static uint8_t history[ROSTER_HISTORY_MAX + REPLACEMENT_MAX];
static struct writer w;

static struct card card_of(uint32_t key, const char *mesh)
{
    struct address_list addresses = {.count = 1, .items = {{.host = "steward.example", .port = (uint16_t)(1 + key)}}};
    struct card card;
    assert_int_equal(card_make(&keys[key], mesh, "steward", &addresses, &card), CORE_ERR_OK);
    return card;
}

static void found(uint32_t count)
{
    struct card cards[CHARTER_FOUNDERS_MAX];
    for (uint32_t i = 0; i < count; i++) cards[i] = card_of(i, "commons");
    assert_int_equal(charter_create_public(cards, count, &charter), CORE_ERR_OK);
    assert_int_equal(roster_build(&roster, &charter, (struct slice){0}), CORE_ERR_OK);
    w = writer_over(history, sizeof history);
}

static struct slice written(void)
{
    return (struct slice){history, w.size};
}

// Appends a replacement that the stewards among the set of keys have signed.
static bool append(uint32_t leaves, struct card card, uint32_t signing, uint32_t serial, const struct core_hash *mesh)
{
    uint8_t bytes[CARD_MAX];
    struct core_sig signatures[CHARTER_FOUNDERS_MAX] = {0};
    const struct replacement r = {serial, keys[leaves].id, {bytes, card_encode(&card, bytes)}};
    for (uint32_t i = 0; i < KEYS; i++) {
        const struct roster_steward *steward = roster_find(&roster, &keys[i].id);
        if (steward && signing >> i & 1) signatures[steward - roster.stewards] = replacement_sign(&r, mesh, &keys[i]);
    }
    return replacement_write(&w, &r, mesh, &roster, UINT16_MAX, signatures);
}

static enum core_err replace(uint32_t leaves, uint32_t joins)
{
    assert_true(append(leaves, card_of(joins, "commons"), UINT32_MAX, roster.serial + 1, &charter.id));
    return roster_apply(&roster, &charter, written());
}

static void three_of_four_replace_the_fourth(void **state)
{
    struct roster outsiders;
    found(4);
    assert_false(append(0, card_of(4, "commons"), 0x6, 1, &charter.id));
    assert_int_equal(w.size, 0);
    assert_true(append(0, card_of(4, "commons"), 0xe, 1, &charter.id));
    assert_int_equal(roster_apply(&roster, &charter, written()), CORE_ERR_OK);
    assert_int_equal(roster_find(&roster, &keys[4].id)->addresses.items[0].port, 5);
    // The former steward's signature counts no more, and the newcomer's does.
    assert_false(append(1, card_of(5, "commons"), 0xd, 2, &charter.id));
    assert_true(append(1, card_of(5, "commons"), 0x1c, 2, &charter.id));
    assert_int_equal(roster_build(&outsiders, &charter, written()), CORE_ERR_OK);
    assert_true(outsiders.serial == 2 && outsiders.count == 4);
    for (uint32_t i = 0; i < 6; i++) assert_int_equal(roster_has(&outsiders, &keys[i].id), i >= 2);
    for (uint32_t i = 1; i < 4; i++)
        assert_true(id_compare(&outsiders.stewards[i - 1].id, &outsiders.stewards[i].id) < 0);
    assert_int_equal(roster_build(&outsiders, &charter, roster_history_prefix(written(), 1)), CORE_ERR_OK);
    assert_true(outsiders.serial == 1 && roster_has(&outsiders, &keys[1].id));
}

static void two_thirds_are_too_few(void **state)
{
    found(6);
    assert_true(append(0, card_of(6, "commons"), 0x3f, 1, &charter.id));
    // Takes out the last of its five signatures, which is that of the fifth steward.
    uint8_t *signers = history + w.size - 5 * CORE_SIG_SIZE - 2;
    assert_int_equal(*signers, 0x1f);
    *signers = 0x0f;
    const size_t size = w.size - CORE_SIG_SIZE;
    struct writer head = writer_over(history, 4);
    write_u32(&head, (uint32_t)size - 4);
    assert_int_equal(roster_apply(&roster, &charter, (struct slice){history, size}), CORE_ERR_BAD_SIGNATURE);
}

static void every_byte_counts(void **state)
{
    found(4);
    assert_true(append(0, card_of(4, "commons"), 0xf, 1, &charter.id));
    for (size_t i = 0; i < w.size; i++) {
        history[i] ^= 1;
        assert_int_not_equal(roster_apply(&roster, &charter, written()), CORE_ERR_OK);
        history[i] ^= 1;
        if (i) assert_int_equal(roster_apply(&roster, &charter, (struct slice){history, i}), CORE_ERR_MALFORMED);
    }
    assert_int_equal(roster.serial, 0);
}

static void a_replacement_counts_once(void **state)
{
    found(4);
    assert_int_equal(replace(0, 4), CORE_ERR_OK);
    const size_t first = w.size;
    assert_int_equal(replace(4, 0), CORE_ERR_OK);
    assert_int_equal(roster_apply(&roster, &charter, (struct slice){history, first}), CORE_ERR_OK);
    write_bytes(&w, history, first);  // the stewards are the founders again, so only its serial is wrong
    assert_int_equal(roster_apply(&roster, &charter, written()), CORE_ERR_BAD_SIGNATURE);
    assert_true(roster.serial == 2 && roster_has(&roster, &keys[0].id));
}

static void former_stewards_offer_no_other_past(void **state)
{
    found(4);
    for (uint32_t i = 0; i < 3; i++) assert_int_equal(replace(i, 4 + i), CORE_ERR_OK);
    struct roster present = roster;
    found(4);
    for (uint32_t i = 3; i < 7; i++) assert_int_equal(replace(i == 3 ? 3 : 6 + i, 7 + i), CORE_ERR_OK);
    assert_int_not_equal(roster_apply(&present, &charter, written()), CORE_ERR_OK);
    assert_int_equal(present.serial, 3);
}

static void it_fits_the_mesh_and_its_stewards(void **state)
{
    const struct core_hash other = {{1}};
    found(4);
    assert_true(append(0, card_of(4, "commons"), 0xf, 1, &other));
    assert_int_equal(roster_apply(&roster, &charter, written()), CORE_ERR_BAD_SIGNATURE);
    found(4);
    assert_true(append(0, card_of(4, "others"), 0xf, 1, &charter.id));
    assert_int_equal(roster_apply(&roster, &charter, written()), CORE_ERR_WRONG_MESH);
    found(4);
    assert_int_equal(replace(5, 4), CORE_ERR_REFUSED);
    found(4);
    assert_int_equal(replace(0, 1), CORE_ERR_REFUSED);
}

static void a_history_is_bounded(void **state)
{
    found(CHARTER_FOUNDERS_MAX);
    for (uint32_t i = 0; i < ROSTER_REPLACEMENTS_MAX; i++)
        assert_int_equal(i % 2 ? replace(16, 0) : replace(0, 16), CORE_ERR_OK);
    assert_true(w.size <= ROSTER_HISTORY_MAX);
    assert_true(ROSTER_HISTORY_MAX + 16 <= message_info(MESSAGE_ROSTER)->body_limit);
    assert_int_equal(replace(0, 16), CORE_ERR_LIMIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_of_four_replace_the_fourth),
        cmocka_unit_test(two_thirds_are_too_few),
        cmocka_unit_test(every_byte_counts),
        cmocka_unit_test(a_replacement_counts_once),
        cmocka_unit_test(former_stewards_offer_no_other_past),
        cmocka_unit_test(it_fits_the_mesh_and_its_stewards),
        cmocka_unit_test(a_history_is_bounded),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    for (uint8_t i = 0; i < (uint8_t)KEYS; i++) keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){i});
    return cmocka_run_group_tests(tests, NULL, NULL);
}
