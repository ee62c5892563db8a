// Keys in their other forms, charters, certificates, revocations, addresses.
#include "mesh/identity/identity.h"
#include "mesh/identity/mesh_title.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <zmq.h>

#include "unit_test.h"

#include "mesh/address.h"
#include "mesh/identity/certificate.h"
#include "mesh/identity/charter.h"

static struct slice bytes_of(const void *data, size_t size)
{
    return (struct slice){data, size};
}

static struct core_key key_of(uint8_t n)
{
    uint8_t seed[CORE_SEED_SIZE];
    memset(seed, n, sizeof seed);
    return sign_key_from_seed(seed);
}

// ---- identity ----

// The two halves fit each other by libzmq's own count, and the public half follows from the id alone.
static void curve_keys_fit(void **state)
{
    struct core_key key = key_of(7);
    struct identity_curve pair;
    uint8_t from_id[IDENTITY_CURVE_SIZE], derived[IDENTITY_CURVE_SIZE];
    assert_int_equal(identity_curve_pair(&key, &pair), CORE_ERR_OK);
    assert_int_equal(identity_curve_public(&key.id, from_id), CORE_ERR_OK);
    assert_memory_equal(pair.public_key, from_id, sizeof from_id);
    char secret[41], public[41];
    zmq_z85_encode(secret, pair.secret_key, sizeof pair.secret_key);
    assert_int_equal(zmq_curve_public(public, secret), 0);
    zmq_z85_decode(derived, public);
    assert_memory_equal(derived, from_id, sizeof derived);
    // Neither on the curve nor of large order.
    struct core_id bad = {{0}};
    assert_int_equal(identity_curve_public(&bad, from_id), CORE_ERR_MALFORMED);
    bad.bytes[0] = 1;  // the neutral element
    assert_int_equal(identity_curve_public(&bad, from_id), CORE_ERR_MALFORMED);
}

// RFC 8032, test 1: the key file holds the published seed and id.
static void key_file_round_trip(void **state)
{
    static const char file[] = "mycel key v1\n"
                               "id d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a\n"
                               "seed 9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60\n";
    struct core_key key;
    assert_int_equal(identity_decode(file, sizeof file - 1, &key), CORE_ERR_OK);
    char text[IDENTITY_FILE_MAX];
    assert_int_equal(identity_encode(&key, text), sizeof file - 1);
    assert_string_equal(text, file);
    for (size_t size = 0; size < sizeof file - 2; size++)
        assert_int_equal(identity_decode(file, size, &key), CORE_ERR_MALFORMED);
    text[20] = text[20] == 'a' ? 'b' : 'a';
    assert_int_equal(identity_decode(text, sizeof file - 1, &key), CORE_ERR_VERIFY_FAILED);
    text[20] = 'g';
    assert_int_equal(identity_decode(text, sizeof file - 1, &key), CORE_ERR_MALFORMED);
}

static void key_file_must_be_private(void **state)
{
    char folder[] = "/tmp/mycel-identity-XXXXXX", path[64];
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/key", folder);
    struct core_key key = key_of(9), loaded;
    struct stat st;
    assert_int_equal(identity_load(path, &loaded), CORE_ERR_NOT_FOUND);
    assert_int_equal(identity_save(path, &key), CORE_ERR_OK);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(identity_save(path, &key), CORE_ERR_EXISTS);
    assert_int_equal(identity_load(path, &loaded), CORE_ERR_OK);
    assert_memory_equal(&loaded, &key, sizeof key);
    assert_int_equal(chmod(path, 0640), 0);
    assert_int_equal(identity_load(path, &loaded), CORE_ERR_REFUSED);
    unlink(path);
    rmdir(folder);
}

// ---- charter ----

static struct charter charter_of(const struct core_key *founder)
{
    struct charter c;
    assert_int_equal(
        charter_create(founder, "garden", FAULT_TRUSTED, 1700000000, (const uint8_t *)"0123456789abcdef", &c),
        CORE_ERR_OK);
    return c;
}

static void charter_round_trip(void **state)
{
    struct core_key founder = key_of(1);
    struct charter c = charter_of(&founder), back;
    uint8_t raw[CHARTER_MAX];
    size_t size = charter_encode(&c, raw);
    assert_int_equal(charter_decode(bytes_of(raw, size), &back), CORE_ERR_OK);
    assert_memory_equal(&back, &c, sizeof c);
    assert_true(charter_is_founder(&back, &founder.id));
    struct core_hash id = hash_bytes(raw, size - CORE_SIG_SIZE);
    assert_true(hash_equal(&id, &back.id));
    // Cut anywhere, one byte more, any bit of it changed: never a charter.
    for (size_t cut = 0; cut < size; cut++)
        assert_int_not_equal(charter_decode(bytes_of(raw, cut), &back), CORE_ERR_OK);
    raw[size] = 0;
    assert_int_equal(charter_decode(bytes_of(raw, size + 1), &back), CORE_ERR_MALFORMED);
    for (size_t i = 0; i < size; i++) {
        raw[i] ^= 1;
        assert_int_not_equal(charter_decode(bytes_of(raw, size), &back), CORE_ERR_OK);
        raw[i] ^= 1;
    }
    raw[0] = CHARTER_PUBLIC_VERSION + 1;
    assert_int_equal(charter_decode(bytes_of(raw, size), &back), CORE_ERR_UNKNOWN_VERSION);
}

static void names_are_checked(void **state)
{
    assert_true(charter_name_valid("p2"));
    assert_true(charter_name_valid("Alpha_1.local-x"));
    static const char *const bad[] = {
        "",         "-x",        ".x",
        "a b",      "a/b",       "a\n",
        "\xc3\xa9", "x\x1b[31m", "0123456789012345678901234567890123456789012345678901234567890123"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) assert_false(charter_name_valid(bad[i]));
    struct core_key founder = key_of(1);
    struct charter c;
    assert_int_equal(charter_create(&founder, "a b", FAULT_TRUSTED, 1, (const uint8_t *)"0123456789abcdef", &c),
                     CORE_ERR_USAGE);
}

// The names are by Python's codec "punycode", the signs by the table of U+FF01.
static void titles_have_names(void **state)
{
    static const char *const pairs[][2] = {
        {"Moorh\xc3\xbchner Krummbach", "xn--Moorhhner_Krummbach-99b"},
        {"Anna's WG (Berlin)", "xn--Annas_WG_Berlin-dc56fway"},
        {"\xe3\x81\xb2\xe3\x81\xa8\xe3\x81\xa4\xe5\xb1\x8b\xe6\xa0\xb9\xe3\x81\xae\xe4\xb8\x8b",
         "xn--k9jhtn2009al4r28s"},
        {"my mesh", "xn--my_mesh-"},
        {"Pro\xc4\x8dprost\xc4\x9bnemluv\xc3\xad\xc4\x8d"
         "esky",
         "xn--Proprostnemluvesky-uyb24dma41a"},
        {"M\xc3\xbcller & S\xc3\xb6hne", "xn--Mller__Shne-yfb4e30764c"},
        {"\xf0\x9f\x8d\x84 Pilze", "xn--_Pilze-2v34e"},
        {"garden", "garden"}};
    char name[CHARTER_NAME_MAX + 1], title[MESH_TITLE_SIZE];
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        assert_true(mesh_title_encode(pairs[i][0], name));
        assert_string_equal(name, pairs[i][1]);
        assert_true(charter_name_valid(name));
        mesh_title_decode(name, title);
        assert_string_equal(title, pairs[i][0]);
    }
    static const char *const bad[] = {"",
                                      " a",
                                      "a ",
                                      "a\nb",
                                      "\xff",
                                      "a\xe2\x80\xaez",
                                      "0123456789 123456789 123456789 123456789 123456789 12345678"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(mesh_title_encode(bad[i], name));
    // No title has these names, so they are shown as they are.
    static const char *const own[] = {
        "xn--", "xn--garden-", "xn--a-99999999999", "xn--59b-", "xn--Moorhhner_Krummbach-59B", "xn"};
    for (size_t i = 0; i < sizeof own / sizeof *own; i++) {
        mesh_title_decode(own[i], title);
        assert_string_equal(title, own[i]);
    }
}

// ---- certificates ----

static enum core_err issue(const struct charter *charter, const struct core_key *issuer, struct slice chain,
                           const struct core_id *key, uint32_t roles, uint8_t *out, size_t *size)
{
    struct certificate c = {
        .mesh = charter->id, .key = *key, .name = "p", .roles = roles, .issued_s = 10, .expires_s = 100};
    return certificate_issue(charter, issuer, chain, &c, out, size);
}

static void a_founder_signs_a_member(void **state)
{
    struct core_key founder = key_of(1), member = key_of(2);
    struct charter charter = charter_of(&founder);
    uint8_t raw[CERTIFICATE_MAX];
    size_t size;
    struct certificate c;
    assert_int_equal(issue(&charter, &founder, bytes_of(NULL, 0), &member.id, ROLE_MEMBER, raw, &size), CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(raw, size), &charter, NULL, 99, &c), CORE_ERR_OK);
    assert_true(id_equal(&c.key, &member.id) && id_equal(&c.issuer, &founder.id));
    assert_int_equal(certificate_verify(bytes_of(raw, size), &charter, NULL, 100, &c), CORE_ERR_EXPIRED);
    for (size_t i = 0; i < size; i++) {
        raw[i] ^= 4;
        assert_int_not_equal(certificate_verify(bytes_of(raw, size), &charter, NULL, 50, &c), CORE_ERR_OK);
        raw[i] ^= 4;
        assert_int_not_equal(certificate_verify(bytes_of(raw, i), &charter, NULL, 50, &c), CORE_ERR_OK);
    }
    struct charter other;
    assert_int_equal(charter_create(&founder, "garden", FAULT_TRUSTED, 1700000001, charter.nonce, &other), CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(raw, size), &other, NULL, 50, &c), CORE_ERR_WRONG_MESH);
}

static void a_delegate_signs_members_and_no_more(void **state)
{
    struct core_key founder = key_of(1), sponsor = key_of(2), member = key_of(3);
    struct charter charter = charter_of(&founder);
    uint8_t chain[CERTIFICATE_MAX], raw[CERTIFICATE_MAX], deeper[CERTIFICATE_MAX];
    size_t chain_size, size, deeper_size;
    struct certificate c;
    assert_int_equal(
        issue(&charter, &founder, bytes_of(NULL, 0), &sponsor.id, ROLE_MEMBER | ROLE_SPONSOR, chain, &chain_size),
        CORE_ERR_OK);
    struct slice own = {chain, chain_size};
    assert_int_equal(issue(&charter, &sponsor, own, &member.id, ROLE_MEMBER, raw, &size), CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(raw, size), &charter, NULL, 50, &c), CORE_ERR_OK);
    // A delegate does not delegate, a plain member does not sign, nobody becomes a founder.
    assert_int_equal(issue(&charter, &sponsor, own, &member.id, ROLE_MEMBER | ROLE_SPONSOR, deeper, &deeper_size),
                     CORE_ERR_REFUSED);
    assert_int_equal(issue(&charter, &member, bytes_of(raw, size), &sponsor.id, ROLE_MEMBER, deeper, &deeper_size),
                     CORE_ERR_REFUSED);
    assert_int_equal(issue(&charter, &founder, own, &member.id, ROLE_MEMBER | ROLE_FOUNDER, deeper, &deeper_size),
                     CORE_ERR_REFUSED);
    // Nor does it help to write such bytes oneself: a member's certificate as the chain of another.
    struct charter fake = charter;
    fake.founders[0] = member.id;  // as if the member could sign anything
    assert_int_equal(issue(&fake, &member, bytes_of(NULL, 0), &sponsor.id, ROLE_MEMBER, deeper, &deeper_size),
                     CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(deeper, deeper_size), &charter, NULL, 50, &c), CORE_ERR_REFUSED);
    // The sponsor's end is the end of what it signed.
    struct revocations revoked = {0};
    assert_int_equal(revocations_add(&revoked, &sponsor.id), CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(raw, size), &charter, &revoked, 50, &c), CORE_ERR_REVOKED);
}

// Whom it made members stays where that is said by name, and nobody else, whatever date is signed.
static void a_delegates_role_can_be_taken(void **state)
{
    struct core_key founder = key_of(1), sponsor = key_of(2), members[2] = {key_of(3), key_of(4)};
    struct charter charter = charter_of(&founder);
    uint8_t chain[CERTIFICATE_MAX], raw[2][CERTIFICATE_MAX], revocation[REVOCATION_MAX];
    size_t chain_size, sizes[2], size;
    struct certificate c;
    struct revocation r;
    static struct revocations revoked;
    assert_int_equal(
        issue(&charter, &founder, bytes_of(NULL, 0), &sponsor.id, ROLE_MEMBER | ROLE_SPONSOR, chain, &chain_size),
        CORE_ERR_OK);
    const struct slice own = {chain, chain_size};
    for (int i = 0; i < 2; i++)
        assert_int_equal(issue(&charter, &sponsor, own, &members[i].id, ROLE_MEMBER, raw[i], &sizes[i]), CORE_ERR_OK);
    assert_int_equal(revocation_issue(&charter, &sponsor, own, &members[0].id, 50, revocation, &size), CORE_ERR_OK);
    assert_int_equal(revocation_verify(bytes_of(revocation, size), &charter, &revoked, 60, &r), CORE_ERR_OK);

    assert_int_equal(revocations_take_role(&revoked, &sponsor.id, &members[0].id, 1), CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(raw[0], sizes[0]), &charter, &revoked, 50, &c), CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(raw[1], sizes[1]), &charter, &revoked, 50, &c), CORE_ERR_REVOKED);
    assert_int_equal(revocation_verify(bytes_of(revocation, size), &charter, &revoked, 60, &r), CORE_ERR_REVOKED);
    assert_int_equal(certificate_verify(own, &charter, &revoked, 50, &c), CORE_ERR_OK);  // itself a member, ..
    assert_int_equal(certificate_roles(&c, &revoked), ROLE_MEMBER);                      // .. and no more
    assert_int_equal(certificate_roles(&c, NULL), ROLE_MEMBER | ROLE_SPONSOR);
    while (revocations_take_role(&revoked, &founder.id, NULL, 0) == CORE_ERR_OK) {}
    assert_int_equal(revoked.sponsor_count, REVOCATIONS_SPONSORS_MAX);
}

static void revocations_are_signed(void **state)
{
    struct core_key founder = key_of(1), sponsor = key_of(2), member = key_of(3);
    struct charter charter = charter_of(&founder);
    uint8_t chain[CERTIFICATE_MAX], raw[REVOCATION_MAX], certificate[CERTIFICATE_MAX];
    size_t chain_size, size, certificate_size;
    struct revocation r;
    struct certificate c;
    assert_int_equal(
        issue(&charter, &founder, bytes_of(NULL, 0), &sponsor.id, ROLE_MEMBER | ROLE_SPONSOR, chain, &chain_size),
        CORE_ERR_OK);
    struct slice own = {chain, chain_size};
    assert_int_equal(revocation_issue(&charter, &sponsor, own, &member.id, 50, raw, &size), CORE_ERR_OK);
    assert_int_equal(revocation_verify(bytes_of(raw, size), &charter, NULL, 60, &r), CORE_ERR_OK);
    assert_true(id_equal(&r.key, &member.id));
    for (size_t i = 0; i < size; i++) {
        raw[i] ^= 1;
        assert_int_not_equal(revocation_verify(bytes_of(raw, size), &charter, NULL, 60, &r), CORE_ERR_OK);
        raw[i] ^= 1;
    }
    struct revocations revoked = {0};
    assert_int_equal(revocations_add(&revoked, &member.id), CORE_ERR_OK);
    assert_int_equal(revocations_add(&revoked, &member.id), CORE_ERR_EXISTS);
    assert_int_equal(
        issue(&charter, &founder, bytes_of(NULL, 0), &member.id, ROLE_MEMBER, certificate, &certificate_size),
        CORE_ERR_OK);
    assert_int_equal(certificate_verify(bytes_of(certificate, certificate_size), &charter, &revoked, 50, &c),
                     CORE_ERR_REVOKED);
    assert_int_equal(revocation_issue(&charter, &sponsor, own, &founder.id, 50, raw, &size), CORE_ERR_REFUSED);
    assert_int_equal(revocation_issue(&charter, &member, bytes_of(NULL, 0), &sponsor.id, 50, raw, &size),
                     CORE_ERR_REFUSED);
}

// ---- addresses ----

static void addresses_are_parsed(void **state)
{
    static const struct {
        const char *text, *host;
        uint16_t port;
        bool v6, ok;
    } cases[] = {
        {"10.0.0.1:80", "10.0.0.1", 80, false, true},
        {"host.example", "host.example", 6173, false, true},
        {"[::1]:7000", "::1", 7000, true, true},
        {"[2001:db8::1]", "2001:db8::1", 6173, true, true},
        {"*:0", "*", 0, false, true},
        {"", NULL, 0, false, false},
        {":80", NULL, 0, false, false},
        {"host:", NULL, 0, false, false},
        {"host:65536", NULL, 0, false, false},
        {"host:8x", NULL, 0, false, false},
        {"::1:80", NULL, 0, false, false},
        {"[::1", NULL, 0, false, false},
        {"[::1]80", NULL, 0, false, false},
        {"[host]:80", NULL, 0, false, false},
        {"ho st:80", NULL, 0, false, false},
        {"tcp://x:80", NULL, 0, false, false},
        {"a;b:80", NULL, 0, false, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct address a;
        assert_int_equal(address_parse(cases[i].text, &a), cases[i].ok ? CORE_ERR_OK : CORE_ERR_MALFORMED);
        if (!cases[i].ok) continue;
        assert_string_equal(a.host, cases[i].host);
        assert_int_equal(a.port, cases[i].port);
        assert_int_equal(a.v6, cases[i].v6);
    }
}

static void address_lists_round_trip(void **state)
{
    struct address_list list = {0}, back;
    struct address a;
    static const char *const texts[] = {"10.0.0.1:80", "[::1]:6173", "host:1", "10.0.0.1:80"};
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(address_parse(texts[i], &a), CORE_ERR_OK);
        assert_int_equal(address_list_add(&list, &a), CORE_ERR_OK);
    }
    assert_int_equal(list.count, 3);
    uint8_t raw[ADDRESS_LIST_BYTES];
    size_t size = address_list_encode(&list, raw);
    assert_int_equal(address_list_decode(bytes_of(raw, size), &back), CORE_ERR_OK);
    assert_int_equal(back.count, 3);
    for (uint32_t i = 0; i < 3; i++) assert_true(address_equal(&back.items[i], &list.items[i]));
    for (size_t cut = 0; cut < size; cut++)
        assert_int_equal(address_list_decode(bytes_of(raw, cut), &back), CORE_ERR_MALFORMED);
    static const uint8_t nobody[] = {1, 9, '0', '.', '0', '.', '0', '.', '0', ':', '1'};
    assert_int_equal(address_list_decode(bytes_of(nobody, sizeof nobody), &back), CORE_ERR_MALFORMED);
}

static int start(void **state)
{
    return sign_start() != CORE_ERR_OK;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(curve_keys_fit),
        cmocka_unit_test(key_file_round_trip),
        cmocka_unit_test(key_file_must_be_private),
        cmocka_unit_test(charter_round_trip),
        cmocka_unit_test(names_are_checked),
        cmocka_unit_test(titles_have_names),
        cmocka_unit_test(a_founder_signs_a_member),
        cmocka_unit_test(a_delegate_signs_members_and_no_more),
        cmocka_unit_test(a_delegates_role_can_be_taken),
        cmocka_unit_test(revocations_are_signed),
        cmocka_unit_test(addresses_are_parsed),
        cmocka_unit_test(address_lists_round_trip),
    };
    return cmocka_run_group_tests(tests, start, NULL);
}
