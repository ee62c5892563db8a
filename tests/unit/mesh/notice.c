// Items of the DHT by BEP 44's own example, and notices: docs/specs/announcements.md's example; members find and
// read them, others see noise.
#include "mesh/discovery/notice.h"

#include <stdio.h>
#include <string.h>

#include "unit/mesh/page_block.h"

enum { DAY = 20254 };

static struct charter garden = {.name = "garden", .nonce = {7, 7, 7}, .id = {{1, 2, 3}}};
static struct core_hash secret;
static struct core_key anna, ben;

static int setup(void **state)
{
    uint8_t seed[CORE_SEED_SIZE] = {1};
    assert_int_equal(sign_start(), CORE_ERR_OK);
    anna = sign_key_from_seed(seed);
    seed[0] = 2;
    ben = sign_key_from_seed(seed);
    secret = notice_secret(&garden);
    return 0;
}

// BEP 44, "test 1 (mutable)".
static void the_papers_example(void **state)
{
    struct dht_key key;
    uint8_t signature[DHT_SIGNATURE_SIZE], target[DHT_ID_SIZE], got[DHT_ID_SIZE];
    assert_true(hex_decode(key.id, 32, "77ff84905a91936367c01360803104f92432fcd904a43511876df5cdf3e7e548"));
    assert_true(hex_decode(key.scalar, 32, "e06d3183d14159228433ed599221b80bd0a5ce8352e4bdf0262f76786ef1c74d"));
    assert_true(hex_decode(key.prefix, 32, "b7e7a9fea2c0eb269d61e3b38e450a22e754941ac78479d6c54e1faf6037881d"));
    assert_true(hex_decode(signature, 64,
                           "305ac8aeb6c9c151fa120f120ea2cfb923564e11552d06a5d856091e5e853cff"
                           "1260d3f39e4999684aa92eb73ffd136e6f4f3ecbfda0ce53a1608ecd7ae21f01"));
    assert_true(hex_decode(target, sizeof target, "4a533d47ec9c7d95b1ad75f576cffc641853b750"));
    struct dht_item item = {.sequence = 1, .value = "12:Hello World!", .value_size = 15};
    dht_item_sign(&key, &item);
    assert_memory_equal(item.signature, signature, sizeof signature);
    assert_true(dht_item_valid(&item));
    dht_target(key.id, got);
    assert_memory_equal(got, target, sizeof target);
    item.sequence = 2;
    assert_false(dht_item_valid(&item));
    item.sequence = 1;
    item.value[4] ^= 1;
    assert_false(dht_item_valid(&item));
}

static struct notice at(const char *const *texts)
{
    struct notice notice = {0};
    for (; *texts; texts++) {
        struct address a;
        assert_int_equal(address_parse(*texts, &a), CORE_ERR_OK);
        assert_int_equal(address_list_add(&notice.addresses, &a), CORE_ERR_OK);
    }
    return notice;
}

static struct dht_item written(const struct core_key *by, const struct notice *list, int64_t sequence)
{
    static const uint8_t nonce[NOTICE_NONCE_SIZE] = {5};
    struct dht_key key;
    struct dht_item item;
    notice_own_key(&secret, by, DAY, &key);
    assert_true(notice_write(&secret, &key, list, nonce, sequence, &item));
    return item;
}

static void the_pages_example(void **state)
{
    uint8_t raw[CHARTER_MAX], seed[CORE_SEED_SIZE], nonce[NOTICE_NONCE_SIZE];
    uint8_t key[DHT_KEY_SIZE], signature[DHT_SIGNATURE_SIZE], value[DHT_VALUE_MAX];
    struct charter charter;
    const size_t size = hex_block("docs/specs/wire-format.md", "charter", raw, sizeof raw);
    assert_int_equal(charter_decode((struct slice){raw, size}, &charter), CORE_ERR_OK);
    memset(seed, 2, sizeof seed);
    for (size_t i = 0; i < sizeof nonce; i++) nonce[i] = (uint8_t)i;
    const struct core_hash own = notice_secret(&charter);
    const struct core_key member = sign_key_from_seed(seed);
    const struct notice list = at((const char *const[]){"203.0.113.7:6173", "[2001:db8::7]:6173", NULL});
    struct dht_key signs;
    struct dht_item item;
    notice_own_key(&own, &member, 20254, &signs);
    assert_true(notice_write(&own, &signs, &list, nonce, 1750000000, &item));
    assert_int_equal(hex_block("docs/specs/announcements.md", "notice-key", key, sizeof key), sizeof key);
    assert_int_equal(hex_block("docs/specs/announcements.md", "notice-signature", signature, sizeof signature),
                     sizeof signature);
    assert_int_equal(hex_block("docs/specs/announcements.md", "notice", value, sizeof value), item.value_size);
    assert_memory_equal(item.key, key, sizeof key);
    assert_memory_equal(item.value, value, item.value_size);
    assert_memory_equal(item.signature, signature, sizeof signature);
}

static void members_find_and_read_it(void **state)
{
    uint8_t key[DHT_KEY_SIZE], other[DHT_KEY_SIZE];
    const struct notice all = at((const char *const[]){"192.168.1.2:6173", "203.0.113.7:6173", "home.example:6173",
                                                       "[2001:db8::7]:6173", "127.0.0.1:6173", NULL});
    struct notice back;
    struct dht_item item = written(&anna, &all, 1750000000);
    assert_true(dht_item_valid(&item));
    assert_true(notice_key(&secret, &anna.id, DAY, key));  // by her id alone
    assert_memory_equal(item.key, key, sizeof key);
    assert_int_equal(notice_read(&secret, &item, &back), CORE_ERR_OK);
    assert_int_equal(back.addresses.count, 2);  // of use elsewhere
    assert_true(address_equal(&back.addresses.items[0], &all.addresses.items[1]) &&
                address_equal(&back.addresses.items[1], &all.addresses.items[3]));
    assert_true(notice_key(&secret, &ben.id, DAY, other) && memcmp(other, key, sizeof key) != 0);
    assert_true(notice_key(&secret, &anna.id, DAY + 1, other) && memcmp(other, key, sizeof key) != 0);
    assert_true(memcmp(anna.id.bytes, key, sizeof key) != 0);
}

static void nobody_else_reads_it(void **state)
{
    const struct notice all = at((const char *const[]){"203.0.113.7:6173", NULL});
    struct notice back;
    struct dht_item item = written(&anna, &all, 1);
    struct charter other = garden;
    other.nonce[0] ^= 1;  // the mesh id, which every token shows, isn't enough
    const struct core_hash guess = notice_secret(&other);
    uint8_t key[DHT_KEY_SIZE];
    assert_true(notice_key(&guess, &anna.id, DAY, key) && memcmp(key, item.key, sizeof key) != 0);
    assert_int_equal(notice_read(&guess, &item, &back), CORE_ERR_WRONG_MESH);
    for (size_t i = 4; i < item.value_size; i++) {  // behind "114:"
        item.value[i] ^= 0x10;
        assert_int_equal(notice_read(&secret, &item, &back), i == 4 ? CORE_ERR_UNKNOWN_VERSION : CORE_ERR_WRONG_MESH);
        item.value[i] ^= 0x10;
    }
    // Anna's bytes under Ben's key: sealed for hers.
    assert_true(notice_key(&secret, &ben.id, DAY, item.key));
    assert_int_equal(notice_read(&secret, &item, &back), CORE_ERR_WRONG_MESH);
    item.value_size = 0;
    assert_int_equal(notice_read(&secret, &item, &back), CORE_ERR_MALFORMED);
}

// Where its own connections begin: one that nobody reaches tells that, perhaps alone.
static void a_place_to_meet_is_told_apart(void **state)
{
    const char *const many[] = {"203.0.113.1:1", "203.0.113.2:2", "203.0.113.3:3", "203.0.113.4:4", NULL};
    struct notice said = at(many), back;
    assert_int_equal(address_parse("198.51.100.7:40007", &said.meets), CORE_ERR_OK);
    struct dht_item item = written(&anna, &said, 5);
    assert_int_equal(notice_read(&secret, &item, &back), CORE_ERR_OK);
    assert_int_equal(back.addresses.count, 3);
    assert_true(address_equal(&back.meets, &said.meets));
    said.addresses.count = 0;
    item = written(&anna, &said, 6);
    assert_int_equal(notice_read(&secret, &item, &back), CORE_ERR_OK);
    assert_int_equal(back.addresses.count, 0);
    assert_true(address_equal(&back.meets, &said.meets));
    item = written(&anna, &(struct notice){.addresses = said.addresses, .meets = back.meets}, 7);
    assert_int_equal(item.value_size, sizeof "114:" - 1 + NOTICE_SIZE);  // as long as any
}

static void without_a_public_address_there_is_none(void **state)
{
    const struct notice inner = at((const char *const[]){"192.168.1.2:6173", "[fd00::2]:6173", "0.0.0.0:1", NULL});
    struct dht_key key;
    struct dht_item item;
    notice_own_key(&secret, &anna, DAY, &key);
    assert_false(notice_write(&secret, &key, &inner, (uint8_t[NOTICE_NONCE_SIZE]){0}, 1, &item));
}

static void an_id_that_is_no_key_has_no_place(void **state)
{
    uint8_t key[DHT_KEY_SIZE];
    const struct core_id zero = {{0}}, one = {{1}};  // points of small order
    assert_false(notice_key(&secret, &zero, DAY, key));
    assert_false(notice_key(&secret, &one, DAY, key));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_papers_example),
        cmocka_unit_test(the_pages_example),
        cmocka_unit_test(members_find_and_read_it),
        cmocka_unit_test(nobody_else_reads_it),
        cmocka_unit_test(a_place_to_meet_is_told_apart),
        cmocka_unit_test(without_a_public_address_there_is_none),
        cmocka_unit_test(an_id_that_is_no_key_has_no_place),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
