// People's files: first bytes, UTF-16 in pieces of any size, and each form of talks. What comes out is UTF-8.
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/check.h"
#include "core/utf8.h"
#include "llm/tools/data/json_lines.h"
#include "tools/text/converter.h"
#include "tools/text/kind.h"
#include "llm/tools/data/source.h"

static void convert(struct slice in)
{
    static uint8_t whole[1 << 16], pieces[1 << 16];
    const char *encoding = (const char *[]){"UTF-16LE", "UTF-16BE", "WINDOWS-1252"}[in.size % 3];
    struct converter one, many;
    if (CONVERTER_GROWTH * (in.size + CONVERTER_CUT) > sizeof whole) return;
    check(converter_open(&one, encoding) && converter_open(&many, encoding));
    size_t written = converter_read(&one, in, whole), apart = 0;
    for (size_t at = 0; at < in.size;) {
        const size_t left = in.size - at, step = 1u + in.data[at] % 7u < left ? 1u + in.data[at] % 7u : left;
        const size_t made = converter_read(&many, (struct slice){in.data + at, step}, pieces + apart);
        check(made <= CONVERTER_GROWTH * (step + CONVERTER_CUT));
        apart += made;
        at += step;
    }
    written += converter_read(&one, (struct slice){0}, whole + written);
    apart += converter_read(&many, (struct slice){0}, pieces + apart);
    converter_close(&one);
    converter_close(&many);
    check(written == apart && memcmp(whole, pieces, written) == 0);
    check(utf8_good((struct slice){whole, written}) == written);
}

// Reads `all` as a file whose name the first byte chooses.
static void read_file(struct slice all)
{
    static const char *const names[] = {"a.txt",  "a.jsonl", "a.json", "a.csv", "WhatsApp Chat with Ann.txt",
                                        "a.html", "a.tsv"};
    static struct written out = {.fd = -1};
    static struct talks talks;
    static struct source_summary summary;
    const uint8_t first = all.size > 0 ? all.data[0] : 0;
    const int fd = memfd_create("fuzz", MFD_CLOEXEC);
    check(fd >= 0 && write(fd, all.data, all.size) == (ssize_t)all.size && lseek(fd, 0, SEEK_SET) == 0);
    if (out.fd < 0) check(written_open(&out, false, -1) == CORE_ERR_OK);
    const struct written_mark before = written_here(&out);
    talks_open(&talks, &out, first & 1 ? "Ann" : NULL);
    summary = (struct source_summary){0};
    char why[SOURCE_WHY] = "";
    const enum core_err err = source_read(fd, names[first % 7], &(struct source_options){0}, &talks, &summary, why);
    check(!err || why[0] || err == CORE_ERR_TOO_SHORT);
    check(err || !out.open);
    if (err || out.size > WRITTEN_BUFFER / 2) written_back(&out, err ? before : (struct written_mark){0});
    talks_close(&talks);
    close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice all = {data, size};
    const struct kind kind = kind_of(all);
    check(kind.mark <= size && (kind.encoding != KIND_NO_TEXT || kind.what));
    (void)kind_old_encoding(all);
    (void)json_line_begins(all);
    convert(all);
    read_file(all);
    return 0;
}
