// People's files as they hand them over: the same text out of each, or a refusal that names the cause.
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include "test_folder.h"
#include "unit_test.h"

#include "core/bytes.h"
#include "llm/tools/data/data.h"
#include "llm/tools/data/source.h"

static const char text[] = "Der M\xc3\xbcller mahlt fr\xc3\xbch.\nThe miller \xf0\x9f\x8c\xbe mills.\n";
enum { SIZE = sizeof text - 1, ROOM = 4096 };

static char folder[64];

static void save(const char *name, const void *data, size_t size)
{
    char path[128];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, data, size), size);
    close(fd);
}

// Reads one file into `out` as plain text.
static enum core_err read_one(const char *name, bool raw, char out[ROOM], struct source_summary *summary, char *why)
{
    static struct written w;
    static struct talks talks;
    char path[128];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    assert_int_equal(written_open(&w, true, -1), CORE_ERR_OK);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    *summary = (struct source_summary){0};
    talks_open(&talks, &w, NULL);
    enum core_err err = source_read(fd, name, &(struct source_options){.raw = raw}, &talks, summary, why);
    talks_close(&talks);
    close(fd);
    const int made = written_take(&w);
    const ssize_t size = read(made, out, ROOM - 1);
    assert_true(size >= 0);
    out[size] = 0;
    close(made);
    return err;
}

static size_t to_utf16(uint8_t *out, bool big, bool mark)
{
    static const uint16_t wheat[] = {0xd83c, 0xdf3e};
    size_t size = 0;
    uint16_t units[SIZE + 1], count = 0;
    if (mark) units[count++] = 0xfeff;
    for (size_t i = 0; i < SIZE; i++) {
        const uint8_t byte = (uint8_t)text[i];
        if (byte == 0xc3)
            units[count++] = 0xfc, i++;
        else if (byte == 0xf0)
            units[count++] = wheat[0], units[count++] = wheat[1], i += 3;
        else
            units[count++] = byte;
    }
    for (uint16_t i = 0; i < count; i++) {
        out[size++] = (uint8_t)(big ? units[i] >> 8 : units[i]);
        out[size++] = (uint8_t)(big ? units[i] : units[i] >> 8);
    }
    return size;
}

static size_t to_gzip(uint8_t *out)
{
    z_stream z = {.next_in = (uint8_t *)text, .avail_in = SIZE, .next_out = out, .avail_out = ROOM};
    assert_int_equal(deflateInit2(&z, 9, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    deflateEnd(&z);
    return ROOM - z.avail_out;
}

static void every_form_gives_the_same_text(void **state)
{
    uint8_t made[ROOM], twice[2 * ROOM];
    char out[ROOM], why[SOURCE_WHY];
    struct source_summary summary;
    save("plain.txt", text, SIZE);
    snprintf((char *)made, sizeof made, "\xef\xbb\xbf%s", text);
    save("marked.txt", made, SIZE + 3);
    save("le.txt", made, to_utf16(made, false, true));
    save("be.txt", made, to_utf16(made, true, true));
    save("unmarked.txt", made, to_utf16(made, false, false));
    save("packed.txt.gz", made, to_gzip(made));
    save("packed.zst", made, ZSTD_compress(made, sizeof made, text, SIZE, 3));
    static const char *const names[] = {"plain.txt",    "marked.txt",    "le.txt",    "be.txt",
                                        "unmarked.txt", "packed.txt.gz", "packed.zst"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        enum core_err err = read_one(names[i], false, out, &summary, why);
        assert_string_equal(why, "");
        assert_int_equal(err, CORE_ERR_OK);
        assert_string_equal(out, text);
        assert_true(summary.files == 1 && summary.documents == 1 && summary.bytes == SIZE);
    }
    // Two packed files, one after the other, are one.
    size_t size = to_gzip(twice);
    size += to_gzip(twice + size);
    save("two.gz", twice, size);
    assert_int_equal(read_one("two.gz", false, out, &summary, why), CORE_ERR_OK);
    assert_int_equal(strlen(out), 2 * SIZE);
    // Bytes as they are.
    assert_int_equal(read_one("marked.txt", true, out, &summary, why), CORE_ERR_OK);
    assert_int_equal(strlen(out), SIZE + 3);
}

static void lines_of_json_are_documents(void **state)
{
    static const char lines[] =
        "{\"text\": \"one\\n\"}\n\n{\"text\": broken}\n{\"id\": 7}\n{\"id\": 1, \"text\": \"tw\\u00f6\"}\r\n"
        "{\"messages\": [{\"role\": \"user\", \"content\": \"a?\"}, {\"role\": \"assistant\", "
        "\"content\": [{\"type\": \"text\", \"text\": \"b\"}, {\"text\": \"c\"}]}]}";
    char out[ROOM], why[SOURCE_WHY];
    struct source_summary summary;
    save("data.jsonl", lines, sizeof lines - 1);
    assert_int_equal(read_one("data.jsonl", false, out, &summary, why), CORE_ERR_OK);
    assert_string_equal(out, "one\ntw\xc3\xb6\na?\nbc\n");
    assert_true(summary.documents == 3 && summary.broken == 1 && summary.without == 1);
    assert_string_equal(summary.first, "line 3 of data.jsonl: invalid token");
    save("by-content", lines, sizeof lines - 1);
    assert_int_equal(read_one("by-content", false, out, &summary, why), CORE_ERR_OK);
    assert_int_equal(summary.documents, 3);
}

// As programs keep them: an assistant that calls a tool says nothing else.
static void calls_of_tools_are_conversations(void **state)
{
    static const char line[] =
        "{\"messages\": [{\"role\": \"user\", \"content\": \"Rain?\"}, {\"role\": \"assistant\", \"content\": null, "
        "\"tool_calls\": [{\"id\": \"1\", \"type\": \"function\", \"function\": {\"name\": \"look\", \"arguments\": "
        "\"{\\\"at\\\": \\\"Ulm\\\"}\"}}]}, {\"role\": \"tool\", \"tool_call_id\": \"1\", \"content\": \"dry\"}, "
        "{\"role\": \"assistant\", \"content\": \"No.\"}]}\n";
    char out[ROOM], why[SOURCE_WHY];
    struct source_summary summary;
    save("tools.jsonl", line, sizeof line - 1);
    assert_int_equal(read_one("tools.jsonl", false, out, &summary, why), CORE_ERR_OK);
    assert_string_equal(out,
                        "Rain?\n<tool_call>\n{\"name\": \"look\", \"arguments\": {\"at\": \"Ulm\"}}\n</tool_call>\n"
                        "<tool_response>\ndry\n</tool_response>\nNo.\n");
}

// As Reddit's dumps are packed, by `zstd --long`: more is looked back at than any program allows unasked.
static void long_windows_are_unpacked(void **state)
{
    enum { WINDOW = 28 };  // of 2^28 bytes
    uint8_t packed[9 + SIZE] = {0x28, 0xb5, 0x2f, 0xfd, 0, (WINDOW - 10) << 3};
    char out[ROOM], why[SOURCE_WHY];
    struct source_summary summary;
    struct writer block = writer_over(packed + 6, 4);
    write_u32(&block, 1 | SIZE << 3);  // the last block, as it is
    memcpy(packed + 9, text, SIZE);
    save("long.zst", packed, sizeof packed);
    assert_int_equal(read_one("long.zst", false, out, &summary, why), CORE_ERR_OK);
    assert_string_equal(out, text);
}

static void what_is_no_text_is_refused(void **state)
{
    static const struct {
        const char *name, *bytes;
        size_t size;
        enum core_err err;
        const char *why;
    } cases[] = {
        {"a.docx", "PK\3\4\24\0\0\0\0\0word/document.xml", 28, CORE_ERR_MALFORMED,
         "it is damaged or truncated; fetch or save it again"},
        {"cloned.txt", "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 5\n", 64, CORE_ERR_UNSUPPORTED,
         "it is a git LFS pointer in place of the text; run 'git lfs pull' in its clone"},
        {"a.png", "\x89PNG\r\n\x1a\n\0\0\0\rIHDR", 16, CORE_ERR_UNSUPPORTED, "it is a PNG image"},
        {"a.txt", "abc\0def", 7, CORE_ERR_UNSUPPORTED, "it is a binary file (it has zero bytes)"},
        {"empty", "", 0, CORE_ERR_TOO_SHORT, "it is empty"},
        {"russian.txt", "\xcc\xe0\xec\xe0 \xec\xfb\xeb\xe0 \xf0\xe0\xec\xf3", 14, CORE_ERR_MALFORMED,
         "it isn't UTF-8 (line 1 has the byte 0xcc); if it is Russian, this converts it: iconv -f WINDOWS-1251 -t "
         "UTF-8 "
         "russian.txt > russian.txt.utf8; --raw takes bytes as they are"},
        {"a.jsonl", "{}\n{\n", 5, CORE_ERR_MALFORMED,
         "its records have no known fields; use --raw for plain text, or name them by --question FIELD and --answer "
         "FIELD, or a text by --answer alone"},
    };
    char out[ROOM], why[SOURCE_WHY];
    struct source_summary summary;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        save(cases[i].name, cases[i].bytes, cases[i].size);
        assert_int_equal(read_one(cases[i].name, false, out, &summary, why), cases[i].err);
        assert_string_equal(why, cases[i].why);
    }
    uint8_t made[ROOM];
    save("short.gz", made, to_gzip(made) - 9);
    assert_int_equal(read_one("short.gz", false, out, &summary, why), CORE_ERR_TRUNCATED);
    made[20] ^= 0xff;
    save("damaged.gz", made, 60);
    assert_int_equal(read_one("damaged.gz", false, out, &summary, why), CORE_ERR_MALFORMED);
}

// A text in UTF-8 with a few mistakes is used as it is, wherever its blocks end.
static void a_few_mistakes_do_no_harm(void **state)
{
    const size_t size = 300001;
    char *made = malloc(size), out[ROOM], why[SOURCE_WHY];
    for (size_t i = 0; i < size; i++) made[i] = "\xe4\xb8\xad"[i % 3];
    made[size / 2] = '!';
    save("long.txt", made, size);
    struct source_summary summary;
    assert_int_equal(read_one("long.txt", false, out, &summary, why), CORE_ERR_OK);
    assert_int_equal(summary.bytes, size);
    assert_in_range(summary.mistakes, 2, 3);  // what is left of the character, and one that is cut at the end
    free(made);
}

static void a_folder_gives_its_texts(void **state)
{
    char path[128];
    uint8_t begin[8];
    snprintf(path, sizeof path, "%s/all", folder);
    mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/all/sub", folder);
    mkdir(path, 0700);
    save("all/b.md", "b\n", 2);
    save("all/a.txt", "a\n", 2);
    save("all/sub/c.txt", "c\n", 2);
    save("all/.hidden.txt", "x", 1);
    save("all/photo.jpg", "x", 1);
    save("all/song.mp3", "x", 1);
    save("all/wrong.txt", "GIF89a", 6);
    snprintf(path, sizeof path, "%s/all", folder);
    struct call call = {0};
    const char *const paths[] = {path};
    struct data_order order = {.paths = paths, .count = 1, .bytes = true, .what = "data"};
    struct data_summary summary;
    int fd = -1;
    char out[16] = "";
    assert_int_equal(data_read(&call, &order, &fd, &summary), 0);
    assert_int_equal(read(fd, out, sizeof out), 6);
    close(fd);
    assert_string_equal(out, "a\nb\nc\n");
    assert_non_null(strstr(summary.text, "3 files, 3 documents, 6 B of text; left out: 1 file ("));
    assert_non_null(strstr(summary.text, "wrong.txt: it is a GIF image), 2 files of another kind"));
    order.bytes = false;
    fd = -1;
    assert_int_equal(data_read(&call, &order, &fd, &summary), 0);
    assert_int_equal(read(fd, begin, sizeof begin), 8);
    assert_memory_equal(begin, "mycldocs", 8);
    // What is held out goes behind it.
    const off_t end = lseek(fd, 0, SEEK_END);
    assert_int_equal(data_read(&call, &order, &fd, &summary), 0);
    assert_int_equal(lseek(fd, 0, SEEK_END), 2 * end);
    assert_int_equal(pread(fd, begin, sizeof begin, end), 8);
    assert_memory_equal(begin, "mycldocs", 8);
    close(fd);
}

static int make_folder(void **state)
{
    snprintf(folder, sizeof folder, "/tmp/mycel-data-XXXXXX");
    return mkdtemp(folder) ? 0 : 1;
}

static int remove_folder(void **state)
{
    return test_folder_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_gives_the_same_text),   cmocka_unit_test(lines_of_json_are_documents),
        cmocka_unit_test(calls_of_tools_are_conversations), cmocka_unit_test(long_windows_are_unpacked),
        cmocka_unit_test(what_is_no_text_is_refused),       cmocka_unit_test(a_few_mistakes_do_no_harm),
        cmocka_unit_test(a_folder_gives_its_texts),
    };
    return cmocka_run_group_tests(tests, make_folder, remove_folder);
}
