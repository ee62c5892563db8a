// A cluster's identity: what an enrolment key may and may not do, rotations, and the cluster file.
#include "unit/mesh/page_block.h"

#include "mesh/identity/cluster_file.h"

enum { FOUNDED_S = 1700000000, DAY_S = 86400, ENDS_S = FOUNDED_S + 10 * DAY_S, ROTATED_S = FOUNDED_S + DAY_S };

static struct core_key founder;
static struct cluster_file file, other;
static struct revocations revoked;
static char text[CLUSTER_TEXT_MAX], why[CLUSTER_WHY_MAX];

struct paper {
    uint8_t bytes[CERTIFICATE_MAX];
    size_t size;
};

static struct core_key key_of(uint8_t n)
{
    uint8_t seed[CORE_SEED_SIZE];
    memset(seed, n, sizeof seed);
    return sign_key_from_seed(seed);
}

static int found(void **state)
{
    assert_int_equal(sign_start(), CORE_ERR_OK);
    founder = key_of(1);
    memset(&file, 0, sizeof file);
    memset(&revoked, 0, sizeof revoked);
    assert_int_equal(
        charter_create_cluster(&founder, "lab", FOUNDED_S, (const uint8_t *)"0123456789abcdef", &file.charter),
        CORE_ERR_OK);
    cluster_file_issue(&file, &founder, FOUNDED_S, ENDS_S, false);
    return 0;
}

// A certificate as its signer's own program would write it, whatever the rules say.
static struct paper forged(const struct charter *charter, const struct core_key *signer, struct slice chain,
                           const struct core_id *key, uint32_t roles, uint64_t issued_s, uint64_t expires_s)
{
    struct paper p;
    struct writer w = writer_over(p.bytes, sizeof p.bytes);
    write_u8(&w, 1);
    write_bytes(&w, charter->id.bytes, CORE_HASH_SIZE);
    write_bytes(&w, key->bytes, CORE_ID_SIZE);
    write_bytes(&w, "\x02n1", 3);
    write_u32(&w, roles);
    write_u64(&w, issued_s);
    write_u64(&w, expires_s);
    write_bytes(&w, signer->id.bytes, CORE_ID_SIZE);
    const struct core_sig signature = sign_make(signer, "mycel certificate v1", p.bytes, w.size);
    write_bytes(&w, signature.bytes, CORE_SIG_SIZE);
    write_slice(&w, chain);
    p.size = w.size;
    return p;
}

static struct slice chain_of(const struct cluster_file *f)
{
    return (struct slice){f->certificate, f->certificate_size};
}

static struct paper by_holder(const struct cluster_file *f, uint8_t n, uint32_t roles, uint64_t issued_s,
                              uint64_t expires_s)
{
    const struct core_key key = key_of(n);
    return forged(&f->charter, &f->key, chain_of(f), &key.id, roles, issued_s, expires_s);
}

static enum core_err verdict(struct paper p, uint64_t now_s)
{
    struct certificate c;
    return certificate_verify((struct slice){p.bytes, p.size}, &file.charter, &revoked, now_s, &c);
}

static struct paper enrolled(const struct cluster_file *f, uint8_t n, uint64_t now_s)
{
    const struct core_key key = key_of(n);
    struct paper p;
    assert_int_equal(cluster_file_enrol(f, &key.id, "n1", now_s, p.bytes, &p.size), CORE_ERR_OK);
    return p;
}

// Signs a rotation in which the keys from `first` to `last` stay, into `f`.
static void rotate(struct cluster_file *f, uint64_t at_s, uint8_t first, uint8_t last)
{
    struct core_id ids[8];
    for (uint8_t n = first; n <= last; n++) ids[n - first] = key_of(n).id;
    f->rotation_size = rotation_issue(&f->charter, &founder, at_s, ids, last - first + 1u, f->rotation);
    cluster_file_issue(f, &founder, at_s, 0, false);
}

static bool applies(const struct cluster_file *f)
{
    struct rotation rotation;
    assert_int_equal(rotation_verify((struct slice){f->rotation, f->rotation_size}, &f->charter, &rotation),
                     CORE_ERR_OK);
    return rotation_apply(&rotation, &revoked);
}

// ---- enrolment ----

static void a_file_admits_members_until_it_ends(void **state)
{
    const struct core_key late = key_of(3);
    struct paper p = enrolled(&file, 2, FOUNDED_S + 5);
    assert_int_equal(verdict(p, ENDS_S - 1), CORE_ERR_OK);
    assert_int_equal(verdict(p, ENDS_S), CORE_ERR_EXPIRED);
    assert_int_equal(verdict(enrolled(&file, 2, FOUNDED_S - DAY_S), FOUNDED_S), CORE_ERR_OK);  // a clock that is behind
    assert_int_equal(cluster_file_enrol(&file, &late.id, "n3", ENDS_S, p.bytes, &p.size), CORE_ERR_EXPIRED);
}

static void false_dates_gain_nothing(void **state)
{
    assert_int_equal(verdict(by_holder(&file, 2, ROLE_MEMBER, FOUNDED_S, ENDS_S), FOUNDED_S), CORE_ERR_OK);
    assert_int_equal(verdict(by_holder(&file, 2, ROLE_MEMBER, FOUNDED_S, ENDS_S), ENDS_S + 1), CORE_ERR_EXPIRED);
    assert_int_equal(verdict(by_holder(&file, 2, ROLE_MEMBER, FOUNDED_S, 0), ENDS_S + 1), CORE_ERR_REFUSED);
    assert_int_equal(verdict(by_holder(&file, 2, ROLE_MEMBER, FOUNDED_S, ENDS_S + 9), ENDS_S + 1), CORE_ERR_REFUSED);
    // A record checks a certificate at its date of issue, so these would spoil the record of each run that they join.
    assert_int_equal(verdict(by_holder(&file, 2, ROLE_MEMBER, ENDS_S, ENDS_S), FOUNDED_S), CORE_ERR_REFUSED);
    assert_int_equal(verdict(by_holder(&file, 2, ROLE_MEMBER, 1, ENDS_S), FOUNDED_S), CORE_ERR_REFUSED);
    other = file;
    rotate(&other, ROTATED_S, 3, 3);
    assert_true(applies(&other));
    for (uint64_t issued_s = FOUNDED_S; issued_s < ENDS_S; issued_s += DAY_S / 2)
        assert_int_equal(verdict(by_holder(&file, 2, ROLE_MEMBER, issued_s, ENDS_S), ROTATED_S), CORE_ERR_REVOKED);
}

static void a_holder_gives_membership_only(void **state)
{
    struct paper own = {.size = file.certificate_size};
    memcpy(own.bytes, file.certificate, own.size);
    for (uint32_t roles = 0; roles < 64; roles++) {
        const bool may = roles == ROLE_MEMBER || roles == (ROLE_MEMBER | ROLE_EPHEMERAL);
        assert_int_equal(verdict(by_holder(&file, 2, roles, FOUNDED_S, ENDS_S), FOUNDED_S),
                         may ? CORE_ERR_OK : CORE_ERR_REFUSED);
    }
    assert_int_equal(verdict(own, FOUNDED_S), CORE_ERR_REFUSED);
    assert_int_equal(
        verdict(forged(&file.charter, &file.key, chain_of(&file), &file.key.id, ROLE_MEMBER, FOUNDED_S, ENDS_S),
                FOUNDED_S),
        CORE_ERR_REFUSED);
    // Neither a member nor a stranger gets anywhere with the file's certificate, which every member shows.
    const struct core_key member = key_of(2), guest = key_of(3);
    const struct paper p = enrolled(&file, 2, FOUNDED_S);
    assert_int_equal(
        verdict(forged(&file.charter, &member, chain_of(&file), &guest.id, ROLE_MEMBER, FOUNDED_S, ENDS_S), FOUNDED_S),
        CORE_ERR_REFUSED);
    assert_int_not_equal(verdict(forged(&file.charter, &member, (struct slice){p.bytes, p.size}, &guest.id, ROLE_MEMBER,
                                        FOUNDED_S, ENDS_S),
                                 FOUNDED_S),
                         CORE_ERR_OK);
}

static void the_ephemeral_file_admits_no_others(void **state)
{
    struct certificate c;
    other = file;
    cluster_file_issue(&other, &founder, FOUNDED_S, ENDS_S, true);
    assert_false(id_equal(&other.key.id, &file.key.id));
    const struct paper p = enrolled(&other, 2, FOUNDED_S);
    assert_int_equal(certificate_verify((struct slice){p.bytes, p.size}, &file.charter, NULL, FOUNDED_S, &c),
                     CORE_ERR_OK);
    assert_true(certificate_is_ephemeral(&c));
    assert_int_equal(verdict(by_holder(&other, 2, ROLE_MEMBER, FOUNDED_S, ENDS_S), FOUNDED_S), CORE_ERR_REFUSED);
}

static void a_holder_shuts_out_nobody(void **state)
{
    const struct core_key victim = key_of(2);
    uint8_t bytes[REVOCATION_MAX];
    struct revocation revocation;
    size_t size;
    assert_int_equal(revocation_issue(&file.charter, &file.key, chain_of(&file), &victim.id, FOUNDED_S, bytes, &size),
                     CORE_ERR_REFUSED);
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u8(&w, 1);
    write_bytes(&w, file.charter.id.bytes, CORE_HASH_SIZE);
    write_bytes(&w, victim.id.bytes, CORE_ID_SIZE);
    write_u64(&w, FOUNDED_S);
    write_bytes(&w, file.key.id.bytes, CORE_ID_SIZE);
    const struct core_sig signature = sign_make(&file.key, "mycel revocation v1", bytes, w.size);
    write_bytes(&w, signature.bytes, CORE_SIG_SIZE);
    write_slice(&w, chain_of(&file));
    assert_int_equal(revocation_verify((struct slice){bytes, w.size}, &file.charter, NULL, FOUNDED_S, &revocation),
                     CORE_ERR_REFUSED);
    // Nor by having the enrolment key shut out as a member, nor by a rotation of his own.
    assert_int_equal(revocations_add(&revoked, &file.key.id), CORE_ERR_OK);
    assert_int_equal(verdict(enrolled(&file, 2, FOUNDED_S), FOUNDED_S), CORE_ERR_OK);
    struct core_id nobody;
    struct rotation rotation;
    size = rotation_issue(&file.charter, &file.key, ROTATED_S, &nobody, 0, file.rotation);
    assert_int_equal(rotation_verify((struct slice){file.rotation, size}, &file.charter, &rotation), CORE_ERR_REFUSED);
}

static void other_meshes_know_no_enrolment(void **state)
{
    const struct core_key key = key_of(9), member = key_of(2);
    uint8_t bytes[CHARTER_MAX];
    struct charter charter;
    assert_int_equal(charter_create(&founder, "lab", FAULT_TRUSTED, FOUNDED_S, file.charter.nonce, &file.charter),
                     CORE_ERR_OK);
    const struct paper enrolment = forged(&file.charter, &founder, (struct slice){0}, &key.id, ROLE_ENROLMENT, 1, 0);
    const struct slice chain = {enrolment.bytes, enrolment.size};
    assert_int_equal(verdict(forged(&file.charter, &key, chain, &member.id, ROLE_MEMBER, 1, 0), 1), CORE_ERR_REFUSED);
    assert_int_equal(
        verdict(forged(&file.charter, &founder, (struct slice){0}, &member.id, ROLE_MEMBER | ROLE_EPHEMERAL, 1, 0), 1),
        CORE_ERR_REFUSED);
    // Version, fault model and policy go together.
    const size_t size = charter_encode(&file.charter, bytes);
    const uint8_t heads[][3] = {{1, 1, 2}, {2, 1, 1}, {2, 2, 2}};
    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        memcpy(bytes, heads[i], sizeof heads[i]);
        assert_int_equal(charter_decode((struct slice){bytes, size}, &charter), CORE_ERR_MALFORMED);
    }
}

// ---- rotation ----

static void a_rotation_keeps_whom_it_lists(void **state)
{
    static struct cluster_file last;
    other = last = file;
    rotate(&other, ROTATED_S, 2, 6);
    rotate(&last, ROTATED_S + 1, 6, 7);
    assert_true(applies(&other));
    assert_false(applies(&other));
    for (uint8_t n = 2; n <= 8; n++) {
        assert_int_equal(verdict(enrolled(&file, n, FOUNDED_S), ROTATED_S), n <= 6 ? CORE_ERR_OK : CORE_ERR_REVOKED);
        assert_int_equal(verdict(enrolled(&other, n, ROTATED_S), ROTATED_S), CORE_ERR_OK);
    }
    assert_true(applies(&last));
    assert_false(applies(&other));
    assert_int_equal(verdict(enrolled(&file, 2, FOUNDED_S), ROTATED_S), CORE_ERR_REVOKED);
    assert_int_equal(verdict(enrolled(&file, 6, FOUNDED_S), ROTATED_S), CORE_ERR_OK);
    assert_int_equal(verdict(enrolled(&other, 7, ROTATED_S), ROTATED_S), CORE_ERR_OK);
    assert_int_equal(verdict(enrolled(&other, 8, ROTATED_S), ROTATED_S), CORE_ERR_REVOKED);
}

static void no_byte_of_a_rotation_can_change(void **state)
{
    struct rotation rotation;
    rotate(&file, ROTATED_S, 2, 3);
    for (size_t i = 0; i < file.rotation_size; i++) {
        file.rotation[i] ^= 1;
        assert_int_not_equal(
            rotation_verify((struct slice){file.rotation, file.rotation_size}, &file.charter, &rotation), CORE_ERR_OK);
        file.rotation[i] ^= 1;
        assert_int_not_equal(rotation_verify((struct slice){file.rotation, i}, &file.charter, &rotation), CORE_ERR_OK);
    }
}

static void the_examples_of_the_page_are_ours(void **state)
{
    uint8_t page[CHARTER_MAX], own[CHARTER_MAX];
    const size_t size = hex_block("docs/specs/wire-format.md", "cluster-charter", page, sizeof page);
    assert_int_equal(charter_encode(&file.charter, own), size);
    assert_memory_equal(page, own, size);
    rotate(&file, ROTATED_S, 2, 2);
    assert_int_equal(hex_block("docs/specs/wire-format.md", "rotation", page, sizeof page), file.rotation_size);
    assert_memory_equal(page, file.rotation, file.rotation_size);
}

// ---- the file ----

static enum core_err decoded(size_t size)
{
    return cluster_file_decode((struct slice){(const uint8_t *)text, size}, &other, why);
}

static void the_largest_file_is_read_again(void **state)
{
    static struct core_id ids[REVOCATIONS_ENROLLED_MAX];
    for (uint32_t i = 0; i < REVOCATIONS_ENROLLED_MAX; i++) memcpy(ids[i].bytes, &i, sizeof i);
    file.rotation_size =
        rotation_issue(&file.charter, &founder, FOUNDED_S, ids, REVOCATIONS_ENROLLED_MAX, file.rotation);
    for (int i = 0; i <= CLUSTER_SEEDS_MAX; i++) {
        snprintf(text, sizeof text, i % 2 ? "n%d" : "[fd00::%d]:7000", i);
        assert_int_equal(cluster_seeds_add(&file.seeds, text), i < CLUSTER_SEEDS_MAX ? CORE_ERR_OK : CORE_ERR_LIMIT);
    }
    snprintf(file.settings, sizeof file.settings, "rest = never\nlend-to = founder\n");
    assert_int_equal(decoded(cluster_file_encode(&file, text)), CORE_ERR_OK);
    assert_memory_equal(&other.key, &file.key, sizeof file.key);
    assert_int_equal(other.rotation_size, ROTATION_MAX);
    assert_memory_equal(other.rotation, file.rotation, ROTATION_MAX);
    assert_string_equal(other.settings, file.settings);
    assert_true(other.seeds.count == CLUSTER_SEEDS_MAX && other.seeds.items[0].port == 7000);
    assert_true(!strcmp(other.seeds.items[1].host, "n1") && other.seeds.items[1].port == 6173);
}

static void a_damaged_file_gives_no_key_and_shows_none(void **state)
{
    const size_t size = cluster_file_encode(&file, text);
    const size_t signed_from = (size_t)(strstr(text, "charter = ") - text);
    char secret[9] = "";
    memcpy(secret, strstr(text, "\nkey = ") + 8, sizeof secret - 1);
    for (size_t i = 0; i < size - 1; i++) {
        assert_true(decoded(i) != CORE_ERR_OK || id_is_zero(&other.key.id));
        const char byte = text[i];
        text[i] = i % 2 ? '\n' : byte == 'A' ? 'B' : 'A';
        if (i >= signed_from && text[i] != byte) assert_true(decoded(size) != CORE_ERR_OK || id_is_zero(&other.key.id));
        assert_null(strstr(why, secret));
        text[i] = byte;
    }
}

static void a_file_may_be_edited(void **state)
{
    static char plain[CLUSTER_TEXT_MAX];
    static const char more[] = "# ours\n  cpus=4\nseed=n7", newer[] = "mycel cluster v2\n";
    struct writer w = writer_over(text, sizeof text);
    cluster_file_encode(&file, plain);
    write_bytes(&w, "\xef\xbb\xbf", 3);
    for (const char *at = plain; *at; at++) {
        if (*at == '\n') write_bytes(&w, " \r", 2);
        write_bytes(&w, at, 1);
    }
    write_bytes(&w, more, sizeof more - 1);
    assert_int_equal(decoded(w.size), CORE_ERR_OK);
    assert_string_equal(other.settings, "cpus = 4\n");
    assert_string_equal(other.seeds.items[0].host, "n7");
    write_bytes(&w, ":0", 2);
    assert_int_equal(decoded(w.size), CORE_ERR_MALFORMED);
    assert_non_null(strstr(why, "invalid seed"));
    memcpy(text, newer, sizeof newer);
    assert_int_equal(decoded(sizeof newer - 1), CORE_ERR_UNKNOWN_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_file_admits_members_until_it_ends, found),
        cmocka_unit_test_setup(false_dates_gain_nothing, found),
        cmocka_unit_test_setup(a_holder_gives_membership_only, found),
        cmocka_unit_test_setup(the_ephemeral_file_admits_no_others, found),
        cmocka_unit_test_setup(a_holder_shuts_out_nobody, found),
        cmocka_unit_test_setup(other_meshes_know_no_enrolment, found),
        cmocka_unit_test_setup(a_rotation_keeps_whom_it_lists, found),
        cmocka_unit_test_setup(no_byte_of_a_rotation_can_change, found),
        cmocka_unit_test_setup(the_examples_of_the_page_are_ours, found),
        cmocka_unit_test_setup(the_largest_file_is_read_again, found),
        cmocka_unit_test_setup(a_damaged_file_gives_no_key_and_shows_none, found),
        cmocka_unit_test_setup(a_file_may_be_edited, found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
