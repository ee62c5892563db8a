// Records and accusations as bytes: their documented layout, and what hostile bytes may not do.
#include "gossip/member_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "unit/gossip/signed.h"

// docs/specs/wire-format.md's layout, byte by byte.
static void a_record_has_its_documented_bytes(void **state)
{
    struct member_record r = record_of(1, 0x0102, 3);
    r.left = r.located = true;
    r.site = text("hh");
    r.coordinates = (struct coordinates_point){{1, -1, 256}, 7, 1000};
    r.watcher_count = 1;
    r.watchers = &keys[2].id;
    uint8_t bytes[MEMBER_RECORD_MAX];
    const size_t size = member_record_write(bytes, &r, &keys[1]);
    assert_int_equal(size, 1 + 32 + 8 + 8 + 8 + 1 + 32 + (4 + 4) + (4 + 2) + 20 + (4 + 3) + (4 + 11) + 1 + 32 + 64);
    assert_int_equal(bytes[0], 2);
    assert_memory_equal(bytes + 1, keys[1].id.bytes, 32);
    assert_memory_equal(bytes + 33, "\2\1\0\0\0\0\0\0\3\0\0\0\0\0\0\0\11\0\0\0\0\0\0\0\3", 25);
    assert_memory_equal(bytes + 90, "\4\0\0\0peer\2\0\0\0hh\1\0\0\0\377\377\377\377\0\1\0\0\7\0\0\0\350\3\0\0", 34);
    assert_memory_equal(bytes + 124, "\3\0\0\0a:1\13\0\0\0certificate\1", 23);
    assert_memory_equal(bytes + 147, keys[2].id.bytes, 32);
    struct member_record back;
    assert_int_equal(member_record_read(&back, (struct slice){bytes, size}), CORE_ERR_OK);
    assert_true(back.left && back.located && back.incarnation == 0x0102 && back.seq == 3 && back.session == 9);
    assert_true(back.watcher_count == 1 && id_equal(&back.watchers[0], &keys[2].id));
    assert_int_equal(back.coordinates.at_us[1], -1);
    assert_true(member_record_signed(&back, NULL));
    for (size_t i = 0; i < size; i++) {
        bytes[i] ^= 4;
        const bool accepted =
            member_record_read(&back, (struct slice){bytes, size}) == CORE_ERR_OK && member_record_signed(&back, NULL);
        assert_false(accepted);
        bytes[i] ^= 4;
        assert_int_not_equal(member_record_read(&back, (struct slice){bytes, i}), CORE_ERR_OK);
    }
}

static void an_accusation_has_its_documented_bytes(void **state)
{
    struct object o = signed_accusation(1, 2, 0x0304);
    assert_int_equal(o.bytes[0], 2);
    assert_memory_equal(o.bytes + 1, keys[1].id.bytes, 32);
    assert_memory_equal(o.bytes + 33, keys[2].id.bytes, 32);
    assert_memory_equal(o.bytes + 65, "\4\3\0\0\0\0\0\0", 8);
    for (size_t i = 0; i < o.size; i++) {
        struct accusation a;
        o.bytes[i] ^= 4;
        const bool accepted =
            accusation_read(&a, (struct slice){o.bytes, o.size}) == CORE_ERR_OK && accusation_signed(&a, NULL);
        assert_false(accepted);
        o.bytes[i] ^= 4;
    }
}

// The block "```hex NAME" of docs/specs/wire-format.md.
static size_t example(const char *name, uint8_t *out, size_t capacity)
{
    static char page[1 << 17];
    FILE *f = fopen("docs/specs/wire-format.md", "rb");
    assert_non_null(f);
    page[fread(page, 1, sizeof page - 1, f)] = 0;
    fclose(f);
    char head[64], digits[2 * MEMBER_RECORD_MAX];
    snprintf(head, sizeof head, "```hex %s\n", name);
    const char *at = strstr(page, head);
    assert_non_null(at);
    size_t count = 0;
    for (at += strlen(head); *at != '`'; at++) {
        assert_true(count < sizeof digits - 1);
        if (*at != '\n') digits[count++] = *at;
    }
    digits[count] = 0;
    assert_true(count / 2 <= capacity && hex_decode(out, count / 2, digits));
    return count / 2;
}

// They were made by Python's struct, hashlib and cryptography.
static void the_documented_examples_are_read(void **state)
{
    const struct core_key founder = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){
        1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1});
    uint8_t bytes[MEMBER_RECORD_MAX];
    struct member_record r;
    size_t size = example("member record", bytes, sizeof bytes);
    assert_int_equal(member_record_read(&r, (struct slice){bytes, size}), CORE_ERR_OK);
    assert_true(member_record_signed(&r, NULL));
    assert_true(r.incarnation == 3 && r.seq == 1 && r.session == 0x1122334455667788 && r.located && !r.left);
    assert_true(r.name.size == 3 && memcmp(r.name.data, "bob", 3) == 0);
    assert_true(r.site.size == 5 && memcmp(r.site.data, "attic", 5) == 0);
    assert_true(r.coordinates.at_us[1] == -2000 && r.coordinates.height_us == 500 && r.coordinates.error == 200);
    assert_true(r.watcher_count == 1 && id_equal(&r.watchers[0], &founder.id));
    struct accusation a;
    uint8_t statement[ACCUSATION_SIZE];
    size = example("accusation", statement, sizeof statement);
    assert_int_equal(accusation_read(&a, (struct slice){statement, size}), CORE_ERR_OK);
    assert_true(accusation_signed(&a, NULL) && a.incarnation == 3);
    assert_true(id_equal(&a.target, &r.id) && id_equal(&a.accuser, &founder.id));
}

static void a_name_cannot_drive_a_terminal(void **state)
{
    struct member_record r = record_of(1, 1, 1), back;
    r.name = text("a\x1b[2J");
    uint8_t bytes[MEMBER_RECORD_MAX];
    size_t size = member_record_write(bytes, &r, &keys[1]);
    assert_int_equal(member_record_read(&back, (struct slice){bytes, size}), CORE_ERR_MALFORMED);
    r.name = text("a");
    r.site = text("\r");
    size = member_record_write(bytes, &r, &keys[1]);
    assert_int_equal(member_record_read(&back, (struct slice){bytes, size}), CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_has_its_documented_bytes),
        cmocka_unit_test(an_accusation_has_its_documented_bytes),
        cmocka_unit_test(the_documented_examples_are_read),
        cmocka_unit_test(a_name_cannot_drive_a_terminal),
    };
    return cmocka_run_group_tests(tests, signed_set_up, NULL);
}
