// Inventories as bytes, and the table under what they say against a list.
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "mesh/store/keep/inventory.h"
#include "mesh/store/keep/table.h"

enum { MB = 1000000 };

static struct core_hash hash_of(uint64_t n)
{
    return hash_bytes(&n, sizeof n);
}

static struct slice text(const char *t)
{
    return (struct slice){(const uint8_t *)t, strlen(t)};
}

static void names_are_plain(void **state)
{
    static const char *const good[] = {"letters", "Grüße 2", "a.b-c", "x"};
    static const char *const bad[] = {
        "",         "a/b",      "-v",        "a\nb",
        "\x1b[31m", "\xff\xfe", "\u202etxt", "4b44b5a5f9e6fafead231e4d609a8e88053a6053c087b68e24e31faf0fb8dfe7"};
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) assert_true(inventory_name_valid(good[i], strlen(good[i])));
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(inventory_name_valid(bad[i], strlen(bad[i])));
    char longest[INVENTORY_NAME_MAX + 1];
    memset(longest, 'z', sizeof longest);
    assert_true(inventory_name_valid(longest, INVENTORY_NAME_MAX));
    assert_false(inventory_name_valid(longest, INVENTORY_NAME_MAX + 1));
}

static void batches_are_signed_and_read(void **state)
{
    assert_int_equal(sign_start(), CORE_ERR_OK);
    const uint8_t seed[CORE_SEED_SIZE] = {7};
    const struct core_key key = sign_key_from_seed(seed);
    uint8_t records[512], bytes[1024];
    const struct inventory_record told[] = {
        {.kind = INVENTORY_HOLDS, .root = hash_of(1), .size = 77},
        {.kind = INVENTORY_WANTS,
         .root = hash_of(1),
         .size = 77,
         .copies = 2,
         .what = INVENTORY_MODEL,
         .since_s = 5,
         .name = text("m")},
        {.kind = INVENTORY_LETS_GO, .root = hash_of(2), .name = text("old")},
        {.kind = INVENTORY_DROPS, .root = hash_of(2)},
    };
    struct writer w = writer_over(records, sizeof records);
    for (size_t i = 0; i < 4; i++) inventory_record_write(&w, &told[i]);
    const struct inventory_batch batch = {
        .member = key.id, .epoch = 3, .offset = 10, .room = 100, .free = 50, .records = {records, w.size}};
    struct writer out = writer_over(bytes, sizeof bytes);
    inventory_batch_write(&out, &batch, &key);
    assert_false(out.overflowed);
    struct inventory_batch read;
    assert_int_equal(inventory_batch_read((struct slice){bytes, sizeof bytes}, &read), CORE_ERR_OK);
    assert_int_equal(read.bytes.size, out.size);
    assert_true(inventory_batch_signed(&read) && read.epoch == 3 && read.offset == 10 && read.free == 50);
    struct reader r = reader_over(read.records.data, read.records.size);
    struct inventory_record record;
    for (size_t i = 0; i < 4; i++) {
        assert_true(inventory_record_read(&r, &record));
        assert_true(record.kind == told[i].kind && hash_equal(&record.root, &told[i].root));
        assert_true(record.size == told[i].size && record.copies == told[i].copies &&
                    record.name.size == told[i].name.size);
    }
    assert_false(inventory_record_read(&r, &record));
    // Any byte that changes is noticed, and no length reads beyond the end.
    for (size_t i = 0; i < out.size; i++) {
        bytes[i] ^= 0x41;
        const enum core_err err = inventory_batch_read((struct slice){bytes, out.size}, &read);
        assert_true(err || !inventory_batch_signed(&read));
        bytes[i] ^= 0x41;
        uint8_t *cut = malloc(i + 1);
        memcpy(cut, bytes, i);
        assert_int_not_equal(inventory_batch_read((struct slice){cut, i}, &read), CORE_ERR_OK);
        free(cut);
    }
}

static void the_table_finds_what_a_list_has(void **state)
{
    enum { MOST = 300 };
    struct core_hash list[MOST];
    struct key_table t = {0};
    struct rng rng = rng_from(1, 1);
    uint32_t count = 0;
    for (int step = 0; step < 20000; step++) {
        // Few first bytes, so that searches collide.
        struct core_hash key = hash_of(rng_below(&rng, 600));
        memset(key.bytes, (int)(key.bytes[0] % 5), 4);
        int64_t expected = TABLE_NONE;
        for (uint32_t i = 0; i < count; i++)
            if (hash_equal(&list[i], &key)) expected = i;
        assert_int_equal(table_find(&t, list, sizeof *list, &key), expected);
        if (expected == TABLE_NONE && count < MOST) {
            list[count] = key;
            assert_true(table_enter(&t, list, sizeof *list, count));
            count++;
        } else if (expected != TABLE_NONE) {
            table_remove(&t, list, sizeof *list, (uint32_t)expected);
            count--;
            if (expected != count) {
                table_moved(&t, list, sizeof *list, count, (uint32_t)expected);
                list[expected] = list[count];
            }
        }
    }
    table_close(&t);
}

// The block "```hex shelf batch" of docs/specs/wire-format.md, made by Python's struct, hashlib and cryptography.
static void the_documented_batch_is_read(void **state)
{
    static char page[1 << 17], digits[1024];
    uint8_t bytes[512];
    FILE *f = fopen("docs/specs/wire-format.md", "rb");
    assert_non_null(f);
    page[fread(page, 1, sizeof page - 1, f)] = 0;
    fclose(f);
    const char *at = strstr(page, "```hex shelf batch\n");
    assert_non_null(at);
    size_t count = 0;
    for (at = strchr(at, '\n'); *at != '`' && count < sizeof digits - 1; at++)
        if (*at != '\n') digits[count++] = *at;
    assert_true(hex_decode(bytes, count / 2, digits));
    struct inventory_batch b;
    assert_int_equal(inventory_batch_read((struct slice){bytes, count / 2}, &b), CORE_ERR_OK);
    assert_true(b.bytes.size == count / 2 && inventory_batch_signed(&b));
    assert_true(b.epoch == 1 && b.offset == 0 && b.room == 1000 * MB && b.free == b.room - 3);
    struct reader r = reader_over(b.records.data, b.records.size);
    struct inventory_record holds, wants, none;
    assert_true(inventory_record_read(&r, &holds) && inventory_record_read(&r, &wants) &&
                !inventory_record_read(&r, &none));
    const struct core_hash root = hash_leaf("abc", 3);
    assert_true(holds.kind == INVENTORY_HOLDS && holds.size == 3 && hash_equal(&holds.root, &root));
    assert_true(wants.kind == INVENTORY_WANTS && wants.copies == 2 && wants.what == INVENTORY_FILE &&
                wants.since_s == 1750000000 && wants.name.size == 7 && memcmp(wants.name.data, "letters", 7) == 0);
}

// Whoever doesn't know an origin reads that an object is dropped; and a record that says nothing is none.
static void an_origin_says_what_is_missing(void **state)
{
    const struct inventory_origin told = {.from = 900, .epoch = 500, .size = 70};
    struct inventory_origin read;
    const struct inventory_record record = inventory_origin_record(&told), nothing = {.kind = INVENTORY_DROPS};
    assert_int_equal(record.kind, INVENTORY_DROPS);
    assert_true(inventory_origin_read(&record, &read));
    assert_true(read.from == 900 && read.epoch == 500 && read.size == 70);
    assert_false(inventory_origin_read(&nothing, &read));
    assert_false(inventory_origin_read(&(struct inventory_record){.kind = INVENTORY_DROPS, .root = hash_of(1)}, &read));
    assert_true(inventory_origin_covers(&told, 900, 1) && inventory_origin_covers(&told, 950, 7));
    assert_true(inventory_origin_covers(&told, 499, 1000) && inventory_origin_covers(&told, 500, 70));
    assert_false(inventory_origin_covers(&told, 500, 71) || inventory_origin_covers(&told, 899, 1));
    assert_true(inventory_origin_covers(&(struct inventory_origin){0}, 1, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_plain),
        cmocka_unit_test(batches_are_signed_and_read),
        cmocka_unit_test(an_origin_says_what_is_missing),
        cmocka_unit_test(the_documented_batch_is_read),
        cmocka_unit_test(the_table_finds_what_a_list_has),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
