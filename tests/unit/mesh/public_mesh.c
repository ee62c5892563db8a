// Cards, the public charter, its certificates, the public link and address blocks.
#include <stdio.h>
#include <string.h>

#include "unit_test.h"

#include "mesh/address_block.h"
#include "mesh/identity/certificate.h"
#include "mesh/identity/public_link.h"

static struct card cards[CHARTER_FOUNDERS_MAX + 1];
static struct charter charter, other;
static struct revocations revoked;

static struct core_key key_of(uint32_t n)
{
    const uint8_t seed[CORE_SEED_SIZE] = {(uint8_t)n};
    return sign_key_from_seed(seed);
}

static struct card card_of(uint32_t n, const char *mesh_name)
{
    const struct core_key key = key_of(n);
    const struct address_list at = {.items = {{.host = "192.0.2.1", .port = (uint16_t)(n + 1)}}, .count = 1};
    struct card card;
    assert_int_equal(card_make(&key, mesh_name, "s", &at, &card), CORE_ERR_OK);
    return card;
}

static struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static int setup(void **state)
{
    if (sign_start()) return 1;
    for (uint32_t i = 0; i <= CHARTER_FOUNDERS_MAX; i++) cards[i] = card_of(i, "commons");
    return charter_create_public(cards, 4, &charter) != CORE_ERR_OK;
}

static void a_card_has_the_specified_bytes_and_notices_any_change(void **state)
{
    static const char rest[] = "\7commons\1s\15\1\13"
                               "192.0.2.1:1";
    const struct card card = card_of(0, "commons");
    struct card back;
    uint8_t bytes[CARD_MAX];
    const size_t size = card_encode(&card, bytes), body = size - CORE_SIG_SIZE;
    assert_int_equal(body, 1 + CORE_ID_SIZE + strlen(rest));
    assert_int_equal(bytes[0], 1);
    assert_memory_equal(bytes + 1, card.key.bytes, CORE_ID_SIZE);
    assert_memory_equal(bytes + 1 + CORE_ID_SIZE, rest, strlen(rest));
    assert_true(sign_valid(&card.key, "mycel card v1", bytes, body, &card.signature));
    for (size_t i = 0; i < size; i++) {
        bytes[i] ^= 1;
        assert_int_not_equal(card_decode((struct slice){bytes, size}, &back), CORE_ERR_OK);
        bytes[i] ^= 1;
    }
    char text[CARD_TEXT_MAX], pasted[CARD_TEXT_MAX + 32], why[TOKEN_WHY_MAX];
    card_text_encode(&card, text);
    snprintf(pasted, sizeof pasted, "mine: \"%.50s\n> %s\".", text, text + 50);
    assert_int_equal(card_text_decode(pasted, &back, why), CORE_ERR_OK);
    assert_true(id_equal(&back.key, &card.key));
}

static void a_charter_follows_from_the_set_of_cards(void **state)
{
    struct card shuffled[] = {cards[2], cards[0], cards[3], cards[1]};
    assert_int_equal(charter_create_public(shuffled, 4, &other), CORE_ERR_OK);
    assert_true(hash_equal(&other.id, &charter.id));
    assert_int_equal(charter_create_public(cards, 5, &other), CORE_ERR_OK);
    assert_false(hash_equal(&other.id, &charter.id));
    assert_int_equal(charter_create_public(cards, 3, &other), CORE_ERR_USAGE);
    assert_int_equal(charter_create_public(cards, 17, &other), CORE_ERR_USAGE);
    shuffled[0] = shuffled[3];
    assert_int_equal(charter_create_public(shuffled, 4, &other), CORE_ERR_EXISTS);
    shuffled[0] = card_of(50, "other");
    assert_int_equal(charter_create_public(shuffled, 4, &other), CORE_ERR_WRONG_MESH);
}

static void a_public_charter_notices_any_change(void **state)
{
    uint8_t bytes[CHARTER_MAX];
    const size_t size = charter_encode(&charter, bytes);
    assert_int_equal(charter_decode((struct slice){bytes, size}, &other), CORE_ERR_OK);
    assert_true(charter_is_public(&other) && other.fault_model == FAULT_BYZANTINE &&
                hash_equal(&other.id, &charter.id));
    assert_false(charter_is_founder(&other, &other.founders[0]));
    for (size_t i = 0; i < size; i++) {
        bytes[i] ^= 1;
        assert_int_not_equal(charter_decode((struct slice){bytes, size}, &other), CORE_ERR_OK);
        bytes[i] ^= 1;
    }
}

static void the_largest_charter_and_link_fit(void **state)
{
    char name[CHARTER_NAME_MAX + 1] = "", text[PUBLIC_LINK_TEXT_MAX], why[TOKEN_WHY_MAX];
    struct address_list at = {.count = 3};
    static struct public_link link;
    uint8_t bytes[CHARTER_MAX];
    memset(name, 'n', CHARTER_NAME_MAX);
    for (uint32_t i = 0; i < at.count; i++) {
        memset(at.items[i].host, 'a' + (int)i, 124);  // two of them fill a card, with lengths and ports
        at.items[i].port = 1;
    }
    for (uint32_t i = 0; i < CHARTER_FOUNDERS_MAX; i++) {
        const struct core_key key = key_of(i);
        assert_int_equal(card_make(&key, name, name, &at, &cards[i]), CORE_ERR_OK);
        assert_int_equal(card_encode(&cards[i], bytes), CARD_MAX);
    }
    assert_int_equal(charter_create_public(cards, CHARTER_FOUNDERS_MAX, &charter), CORE_ERR_OK);
    assert_int_equal(charter_decode((struct slice){bytes, charter_encode(&charter, bytes)}, &other), CORE_ERR_OK);
    assert_int_equal(roster_build(&revoked.roster, &other, (struct slice){0}), CORE_ERR_OK);
    revoked.roster.serial = 7;
    char mirrors[MIRRORS_TEXT_SIZE];
    for (int i = 0; i < MIRRORS_MAX; i++) snprintf(mirrors + i * MIRROR_SIZE, MIRROR_SIZE, "http://%0120d", i);
    for (int i = 1; i < MIRRORS_MAX; i++) mirrors[i * MIRROR_SIZE - 1] = ' ';
    const size_t length = public_link_encode(&charter.id, &revoked.roster, slice_of(mirrors), text);
    assert_int_equal(public_link_decode(text, &link, why), CORE_ERR_OK);
    assert_string_equal(link.mirrors, mirrors);
    assert_true(hash_equal(&link.mesh, &charter.id) && link.roster.serial == 7 && link.roster.count == 16);
    assert_true(address_equal(&link.roster.stewards[15].addresses.items[1], &at.items[1]));
    text[length - 1] = '\0';
    assert_int_equal(public_link_decode(text, &link, why), CORE_ERR_TRUNCATED);
    assert_int_equal(public_link_decode("mycelpublic2abc", &link, why), CORE_ERR_UNKNOWN_VERSION);
}

static void no_steward_admits_or_revokes_anybody(void **state)
{
    const struct core_key steward = key_of(0), stranger = key_of(50);
    struct certificate c = {.mesh = charter.id, .key = stranger.id, .name = "x"};
    uint8_t own[CERTIFICATE_MAX], bytes[REVOCATION_MAX];
    size_t own_size, size;
    assert_int_equal(certificate_issue_own(&charter, &steward, "s", true, 1, own, &own_size), CORE_ERR_OK);
    const struct slice chain = {own, own_size};
    for (c.roles = 0; c.roles < 2 * ROLE_GUEST; c.roles++)
        assert_int_equal(certificate_issue(&charter, &steward, chain, &c, bytes, &size), CORE_ERR_REFUSED);
    assert_int_equal(revocation_issue(&charter, &steward, chain, &stranger.id, 1, bytes, &size), CORE_ERR_REFUSED);
}

static void a_certificate_counts_by_the_roster(void **state)
{
    const struct core_key steward = key_of(0), newcomer = key_of(50);
    uint8_t old[CERTIFICATE_MAX], new[CERTIFICATE_MAX];
    size_t old_size, new_size;
    struct certificate c;
    assert_int_equal(certificate_issue_own(&charter, &steward, "s", true, 1, old, &old_size), CORE_ERR_OK);
    assert_int_equal(certificate_issue_own(&charter, &newcomer, "n", true, 1, new, &new_size), CORE_ERR_OK);
    assert_int_equal(certificate_verify((struct slice){old, old_size}, &charter, NULL, 2, &c), CORE_ERR_OK);
    assert_int_equal(certificate_verify((struct slice){new, new_size}, &charter, NULL, 2, &c), CORE_ERR_REVOKED);
    revoked.roster = (struct roster){.count = 1, .stewards = {{.id = newcomer.id}}};
    assert_int_equal(certificate_verify((struct slice){old, old_size}, &charter, &revoked, 2, &c), CORE_ERR_REVOKED);
    assert_int_equal(certificate_verify((struct slice){new, new_size}, &charter, &revoked, 2, &c), CORE_ERR_OK);
    assert_int_equal(certificate_verify_guest((struct slice){new, new_size}, &charter, &c), CORE_ERR_REFUSED);
}

static void a_guest_is_no_member_and_a_private_mesh_has_none(void **state)
{
    const struct core_key guest = key_of(50);
    uint8_t bytes[CERTIFICATE_MAX];
    size_t size;
    struct certificate c;
    assert_int_equal(certificate_issue_own(&charter, &guest, "g", false, 1, bytes, &size), CORE_ERR_OK);
    const struct slice certificate = {bytes, size};
    assert_int_equal(certificate_verify_guest(certificate, &charter, &c), CORE_ERR_OK);
    assert_int_equal(certificate_verify(certificate, &charter, NULL, 2, &c), CORE_ERR_REFUSED);
    // Even the founder of a private mesh with the same id can't be its guest.
    assert_int_equal(charter_create(&guest, "own", FAULT_TRUSTED, 1, bytes, &other), CORE_ERR_OK);
    other.id = charter.id;
    assert_int_equal(certificate_verify_guest(certificate, &other, &c), CORE_ERR_REFUSED);
    assert_int_equal(certificate_verify_own(certificate, &other, 2, &c), CORE_ERR_REFUSED);
}

static void an_address_has_one_block(void **state)
{
    static const struct {
        const char *host;
        uint8_t block[ADDRESS_BLOCK_SIZE];
    } rows[] = {{"192.0.2.77", {4, 192, 0, 2}},
                {"::ffff:192.0.2.1", {4, 192, 0, 2}},
                {"2002:c000:02ff::1", {4, 192, 0, 2}},
                {"2001:db8:1:ffff::1", {6, 0x20, 0x01, 0x0d, 0xb8, 0, 1}},
                {"fe80::1%eth0", {6, 0xfe, 0x80}}};
    uint8_t block[ADDRESS_BLOCK_SIZE];
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_true(address_block_of(rows[i].host, block));
        assert_memory_equal(block, rows[i].block, sizeof block);
    }
    assert_false(address_block_of("", block) || address_block_of("example.org", block));
}

static size_t link_body(const char *mirrors, uint8_t body[PUBLIC_LINK_MAX], struct public_link *link,
                        enum core_err *err)
{
    const struct token_form form = {.prefix = "mycelpublic1", .noun = "link", .body_max = PUBLIC_LINK_MAX};
    char text[PUBLIC_LINK_TEXT_MAX], why[TOKEN_WHY_MAX];
    size_t size;
    assert_int_equal(roster_build(&revoked.roster, &charter, (struct slice){0}), CORE_ERR_OK);
    public_link_encode(&charter.id, &revoked.roster, slice_of(mirrors), text);
    assert_int_equal(token_text_decode(&form, text, body, &size, why), CORE_ERR_OK);
    *err = public_link_decode(text, link, why);
    return size;
}

static void mirrors_follow_the_link_of_2_0(void **state)
{
    static const char mirrors[] = "https://a.example/run http://b.example";
    static struct public_link link;
    uint8_t plain[PUBLIC_LINK_MAX], longer[PUBLIC_LINK_MAX];
    enum core_err err;
    const size_t size = link_body(mirrors, longer, &link, &err) - strlen(mirrors);
    assert_true(!err && link.roster.count == 4);
    assert_string_equal(link.mirrors, mirrors);
    assert_int_equal(link_body("", plain, &link, &err), size);
    assert_true(!err && !link.mirrors[0]);
    assert_int_equal(size, CORE_HASH_SIZE + 4 + 1 + 4 * (CORE_ID_SIZE + 3 + strlen("192.0.2.1:1")));
    assert_memory_equal(longer, plain, size);
    assert_memory_equal(longer + size, mirrors, strlen(mirrors));
    link_body("https://a.example file:///b", longer, &link, &err);
    assert_int_equal(err, CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_card_has_the_specified_bytes_and_notices_any_change, setup),
        cmocka_unit_test_setup(a_charter_follows_from_the_set_of_cards, setup),
        cmocka_unit_test_setup(a_public_charter_notices_any_change, setup),
        cmocka_unit_test_setup(the_largest_charter_and_link_fit, setup),
        cmocka_unit_test_setup(no_steward_admits_or_revokes_anybody, setup),
        cmocka_unit_test_setup(a_certificate_counts_by_the_roster, setup),
        cmocka_unit_test_setup(a_guest_is_no_member_and_a_private_mesh_has_none, setup),
        cmocka_unit_test(an_address_has_one_block),
        cmocka_unit_test_setup(mirrors_follow_the_link_of_2_0, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
