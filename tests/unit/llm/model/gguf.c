// The GGUF reader on files written here by the format's description: values, tensors, and what is wrong with bad ones.
#include "llm/model/files/gguf.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

enum { ROOM = 2048 };

struct made {
    uint8_t bytes[ROOM];
    struct writer w;
};

static void text(struct writer *w, const char *s)
{
    write_u64(w, strlen(s));
    write_bytes(w, s, strlen(s));
}

static void begin(struct made *m, uint32_t version, uint64_t tensors, uint64_t keys)
{
    m->w = writer_over(m->bytes, ROOM);
    write_bytes(&m->w, "GGUF", 4);
    write_u32(&m->w, version);
    write_u64(&m->w, tensors);
    write_u64(&m->w, keys);
}

static void key(struct made *m, const char *name, uint32_t type)
{
    text(&m->w, name);
    write_u32(&m->w, type);
}

static void tensor(struct made *m, const char *name, uint64_t columns, uint64_t rows, uint32_t type, uint64_t offset)
{
    text(&m->w, name);
    write_u32(&m->w, 2);
    write_u64(&m->w, columns);
    write_u64(&m->w, rows);
    write_u32(&m->w, type);
    write_u64(&m->w, offset);
}

// Zeros to the next multiple of 32, then `size` bytes 0, 1, 2 ..
static struct slice end(struct made *m, size_t size)
{
    while (m->w.size % 32) write_u8(&m->w, 0);
    for (size_t i = 0; i < size; i++) write_u8(&m->w, (uint8_t)i);
    assert_false(m->w.overflowed);
    return (struct slice){m->bytes, m->w.size};
}

static struct slice good(struct made *m)
{
    begin(m, 3, 2, 6);
    key(m, "general.architecture", GGUF_TEXT);
    text(&m->w, "llama");
    key(m, "whole", GGUF_I16);
    write_u16(&m->w, 300);
    key(m, "below", GGUF_I16);
    write_u16(&m->w, (uint16_t)-300);
    key(m, "real", GGUF_F32);
    write_f32(&m->w, 0.1f);
    key(m, "yes", GGUF_FLAG);
    write_u8(&m->w, 1);
    key(m, "words", GGUF_ARRAY);
    write_u32(&m->w, GGUF_TEXT);
    write_u64(&m->w, 3);
    text(&m->w, "a");
    text(&m->w, "");
    text(&m->w, "bc");
    tensor(m, "half", 4, 2, 1, 0);
    tensor(m, "packed", 32, 3, 8, 32);
    return end(m, 32 + 3 * 34);
}

static void keys_have_their_values(void **state)
{
    struct made m;
    struct gguf *g;
    char why[CONFIG_WHY_SIZE] = "";
    assert_int_equal(gguf_open(&g, good(&m), why), CORE_ERR_OK);
    struct slice s;
    uint64_t whole = 7;
    double number;
    bool flag;
    assert_true(gguf_text(g, "general.architecture", &s) && s.size == 5 && memcmp(s.data, "llama", 5) == 0);
    assert_true(gguf_whole(g, "whole", &whole) && whole == 300);
    assert_false(gguf_whole(g, "below", &whole) || gguf_whole(g, "real", &whole) || gguf_whole(g, "nothing", &whole));
    assert_int_equal(whole, 300);
    assert_true(gguf_number(g, "below", &number) && number == -300);
    assert_true(gguf_number(g, "real", &number) && number == (double)0.1f);
    assert_true(gguf_flag(g, "yes", &flag) && flag);
    assert_false(gguf_text(g, "words", &s) || gguf_flag(g, "whole", &flag));
    const struct gguf_key *words = gguf_find_key(g, "words");
    assert_true(words->array && words->type == GGUF_TEXT && words->count == 3);
    size_t at = 0, sizes = 0, count = 0;
    for (; gguf_next_text(words, &at, &s); count++) sizes = 10 * sizes + s.size;
    assert_true(count == 3 && sizes == 102 && memcmp(s.data, "bc", 2) == 0);
    gguf_close(g);
}

static void tensors_lie_where_the_file_says(void **state)
{
    struct made m;
    struct gguf *g;
    char why[CONFIG_WHY_SIZE] = "";
    const struct slice file = good(&m);
    assert_int_equal(gguf_open(&g, file, why), CORE_ERR_OK);
    uint32_t count;
    const struct gguf_tensor *all = gguf_tensors(g, &count), *packed = gguf_find_tensor(g, "packed");
    assert_int_equal(count, 2);
    assert_ptr_equal(packed, all + 1);
    assert_true(packed->type == HIP_WEIGHT_Q8_0 && packed->size[0] == 32 && packed->size[1] == 3 &&
                packed->size[2] == 1);
    assert_int_equal(packed->data.size, 3 * 34);
    assert_ptr_equal(packed->data.data + packed->data.size, file.data + file.size);
    assert_true(packed->data.data[0] == 32 && all->data.data[0] == 0 && all->data.size == 16);
    assert_null(gguf_find_tensor(g, "pack"));
    gguf_close(g);
}

// Every shorter file is refused with a reason, and not read past its end (the sanitizers see to that).
static void a_file_cut_anywhere_is_refused(void **state)
{
    struct made m;
    struct gguf *g;
    const struct slice file = good(&m);
    for (size_t size = 0; size < file.size; size++) {
        char why[CONFIG_WHY_SIZE] = "";
        assert_int_not_equal(gguf_open(&g, (struct slice){file.data, size}, why), CORE_ERR_OK);
        assert_null(g);
        assert_true(why[0] != 0);
    }
}

static void refused(struct slice file, enum core_err err, const char *reason)
{
    struct gguf *g;
    char why[CONFIG_WHY_SIZE] = "";
    const enum core_err got = gguf_open(&g, file, why);
    if (got != err || !strstr(why, reason)) fail_msg("%s: '%s', not '%s'", core_error_name(got), why, reason);
}

static struct slice with_tensor(struct made *m, uint64_t columns, uint64_t rows, uint32_t type, uint64_t offset)
{
    begin(m, 2, 1, 0);
    tensor(m, "blk.0.x", columns, rows, type, offset);
    return end(m, 64);
}

static void a_bad_file_is_explained(void **state)
{
    struct made m;
    refused((struct slice){(const uint8_t *)"PK\3\4", 4}, CORE_ERR_MALFORMED, "not a GGUF file");
    begin(&m, 1, 0, 0);
    refused(end(&m, 0), CORE_ERR_UNKNOWN_VERSION, "version 1");
    begin(&m, 3u << 24, 0, 0);
    refused(end(&m, 0), CORE_ERR_UNKNOWN_VERSION, "big-endian");
    begin(&m, 3, UINT64_MAX, 1);
    refused(end(&m, 0), CORE_ERR_TOO_LARGE, "18446744073709551615 tensors");
    begin(&m, 3, 0, 1000);
    refused(end(&m, 0), CORE_ERR_TRUNCATED, "1000 keys don't fit into 32 bytes");
    begin(&m, 3, 0, 1);
    key(&m, "odd", 13);
    refused(end(&m, 32), CORE_ERR_UNKNOWN_TYPE, "key 'odd' has values of an unknown type, 13");
    begin(&m, 3, 0, 1);
    key(&m, "long\33[2J", GGUF_ARRAY);
    write_u32(&m.w, GGUF_U64);
    write_u64(&m.w, UINT64_MAX / 8 + 2);
    refused(end(&m, 64), CORE_ERR_TRUNCATED, "truncated inside key 'long?[2J'");
    refused(with_tensor(&m, 4, 1, 41, 0), CORE_ERR_UNKNOWN_TYPE, "tensor 'blk.0.x' is Q1_0, ");
    refused(with_tensor(&m, 4, 1, 99, 0), CORE_ERR_UNKNOWN_TYPE, "unknown type, 99");
    refused(with_tensor(&m, 0, 1, 0, 0), CORE_ERR_MALFORMED, "an invalid size");
    refused(with_tensor(&m, 1ull << 32, 4, 0, 0), CORE_ERR_MALFORMED, "an invalid size");
    refused(with_tensor(&m, UINT32_MAX, UINT32_MAX, 0, 0), CORE_ERR_MALFORMED, "an invalid size");
    refused(with_tensor(&m, 33, 1, 8, 0), CORE_ERR_MALFORMED,
            "rows of 33 numbers, not a multiple of the block size of Q8_0");
    refused(with_tensor(&m, 4, 1, 0, 4), CORE_ERR_MALFORMED, "misaligned: offset 4");
    refused(with_tensor(&m, 4, 1, 0, UINT64_MAX - 31), CORE_ERR_MALFORMED, "an invalid offset");
    refused(with_tensor(&m, 4, 5, 0, 0), CORE_ERR_TRUNCATED,
            "truncated: tensor 'blk.0.x' ends at byte 176, the file at");
    begin(&m, 3, 2, 0);
    tensor(&m, "same", 4, 1, 0, 0);
    tensor(&m, "same", 4, 1, 0, 32);
    refused(end(&m, 64), CORE_ERR_MALFORMED, "duplicate tensor 'same'");
    begin(&m, 3, 0, 1);
    key(&m, "general.alignment", GGUF_U32);
    write_u32(&m.w, 0);
    refused(end(&m, 0), CORE_ERR_MALFORMED, "must be a power of two");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_have_their_values),
        cmocka_unit_test(tensors_lie_where_the_file_says),
        cmocka_unit_test(a_file_cut_anywhere_is_refused),
        cmocka_unit_test(a_bad_file_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
