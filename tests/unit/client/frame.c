// Frames: every row of the table goes there and back; sizes, files and unknown types are checked.
#include "client/frame.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "unit_test.h"

#include "client/json_field.h"
#include "core/blake2b.h"

static size_t encode(uint8_t out[FRAME_LIMIT], const struct client_frame *f)
{
    struct writer w = writer_over(out, FRAME_LIMIT);
    assert_int_equal(frame_write(&w, f), CORE_ERR_OK);
    return w.size;
}

static void test_there_and_back(void **state)
{
    uint8_t bytes[FRAME_LIMIT];
    struct client_frame f = {.type = FRAME_MEMBER, .error = FRAME_MORE, .call = 7}, got;
    f.member =
        (struct frame_member){.name = {(const uint8_t *)"pump", 4}, .alive = 1, .level = 21, .round_trip_us = 900};
    memset(f.member.id.bytes, 0xab, sizeof f.member.id.bytes);
    const size_t size = encode(bytes, &f);
    size_t said;
    assert_int_equal(frame_size((struct slice){bytes, size}, &said), CORE_ERR_OK);
    assert_int_equal(said, size);
    assert_int_equal(frame_read((struct slice){bytes, size}, &got), CORE_ERR_OK);
    assert_int_equal(got.call, 7);
    assert_int_equal(got.error, FRAME_MORE);
    assert_memory_equal(got.member.id.bytes, f.member.id.bytes, 32);
    assert_int_equal(got.member.name.size, 4);
    assert_memory_equal(got.member.name.data, "pump", 4);
    assert_int_equal(got.member.level, 21);
    assert_int_equal(got.member.round_trip_us, 900);
    for (size_t cut = 0; cut < size; cut++)  // a frame that was cut is none
        assert_int_not_equal(frame_read((struct slice){bytes, cut}, &got), CORE_ERR_OK);
}

static void test_errors_explain(void **state)
{
    uint8_t bytes[FRAME_LIMIT];
    const struct client_frame f = {.type = FRAME_DONE, .error = 3, .call = 1, .data = {(const uint8_t *)"no", 2}};
    struct client_frame got;
    const size_t size = encode(bytes, &f);
    assert_int_equal(frame_read((struct slice){bytes, size}, &got), CORE_ERR_OK);
    assert_int_equal(got.data.size, 2);
    bytes[4] = 0xee;  // an unknown type can be answered
    bytes[6] = 0;
    assert_int_equal(frame_read((struct slice){bytes, size}, &got), CORE_ERR_UNKNOWN_TYPE);
    assert_int_equal(got.call, 1);
}

static void test_hostile_sizes(void **state)
{
    uint8_t head[FRAME_HEAD] = {0};
    size_t size;
    assert_int_equal(frame_size((struct slice){head, FRAME_HEAD - 1}, &size), CORE_ERR_OK);
    assert_int_equal(size, 0);
    assert_int_equal(frame_size((struct slice){head, FRAME_HEAD}, &size), CORE_ERR_MALFORMED);
    head[2] = 2;  // 128 KiB
    assert_int_equal(frame_size((struct slice){head, FRAME_HEAD}, &size), CORE_ERR_MALFORMED);
}

static void test_files(void **state)
{
    const char text[] = "more than a frame takes";
    uint8_t *data;
    size_t size;
    int file = frame_data_file((struct slice){(const uint8_t *)text, sizeof text});
    assert_true(file >= 0);
    assert_int_equal(frame_data_load(file, sizeof text - 1, &data, &size), CORE_ERR_TOO_LARGE);
    assert_int_equal(frame_data_load(file, sizeof text, &data, &size), CORE_ERR_OK);
    assert_int_equal(size, sizeof text);
    assert_memory_equal(data, text, size);
    free(data);
    close(file);
    // A file that can be cut would end who maps it.
    file = memfd_create("loose", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    assert_int_equal(frame_data_load(file, 1, &data, &size), CORE_ERR_MALFORMED);
    close(file);
    char path[] = "/tmp/mycel-test-frame-XXXXXX";
    file = mkstemp(path);
    assert_int_equal(frame_data_load(file, 1, &data, &size), CORE_ERR_MALFORMED);
    close(file);
    unlink(path);
}

// The name of the socket must be the one that core/hash.h gives.
static void test_blake2b(void **state)
{
    uint8_t data[300], out[32];
    for (size_t i = 0; i < sizeof data; i++) data[i] = (uint8_t)(7 * i);
    for (size_t size = 0; size <= sizeof data; size++) {
        const struct core_hash expected = hash_bytes(data, size);
        blake2b_256(out, data, size);
        assert_memory_equal(out, expected.bytes, sizeof out);
    }
}

static void test_json_fields(void **state)
{
    const char json[] =
        "{\"schema\":1,\"in\":{\"exit\":9,\"a\":[{},\"}\"]}, \"text\" : \"a\\\"b\\n\\u00e4\\ud83c\\udf31\","
        "\"exit\":-4}";
    char text[64];
    long number;
    assert_true(json_field_number(json, "exit", &number));
    assert_int_equal(number, -4);
    assert_true(json_field_text(json, "text", text, sizeof text));
    assert_string_equal(text, "a\"b\n\xc3\xa4\xf0\x9f\x8c\xb1");
    assert_false(json_field_text(json, "exit", text, sizeof text));
    assert_false(json_field_text(json, "a", text, sizeof text));
    for (size_t cut = 0; cut < sizeof json - 2; cut++) {  // nothing is read beyond the end
        char *part = strndup(json, cut);
        assert_false(json_field_number(part, "none", &number));
        free(part);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_there_and_back), cmocka_unit_test(test_errors_explain),
        cmocka_unit_test(test_hostile_sizes),  cmocka_unit_test(test_files),
        cmocka_unit_test(test_blake2b),        cmocka_unit_test(test_json_fields),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
