// Office documents: the bytes of an archive, and the XML of each of its parts. What is read is UTF-8, whatever the file
// says.
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/check.h"
#include "llm/model/text/documents.h"
#include "core/utf8.h"
#include "llm/tools/data/document.h"
#include "llm/tools/data/number_format.h"
#include "unit/llm/tools/zipped.h"

static struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

#define LINK(id, type, target) "<Relationship Id='" id "' Type='t/" type "' Target='" target "'/>"

// A document with one part that is `text`, which the first byte chooses. The others are usual ones.
static struct slice document_of(uint8_t which, struct slice text)
{
    static const char *const all[][2] = {
        {"_rels/.rels", "<r>" LINK("a", "officeDocument", "xl/w.xml") "</r>"},
        {"xl/w.xml", "<workbook><sheets><sheet name='a' id='a'/></sheets></workbook>"},
        {"xl/s.xml",
         "<w><row r='1'><c r='A1' t='s'><v>0</v></c><c r='B1' s='0'><v>4.5</v></c></row><mergeCell ref='A1:A3'/></w>"},
        {"xl/t.xml", "<s><si><t>a?</t></si></s>"},
        {"xl/f.xml",
         "<s><numFmts><numFmt numFmtId='9' formatCode='0.0'/></numFmts><cellXfs><xf numFmtId='9'/></cellXfs></s>"},
        {"xl/_rels/w.xml.rels", "<r>" LINK("a", "worksheet", "s.xml") LINK("b", "sharedStrings", "t.xml")
                                    LINK("c", "styles", "f.xml") "</r>"}};
    struct zipped_part parts[6];
    size_t count = 0;
    if (which % 8 >= 6) {
        // Styles and formulas have elements of their own, so one text can be all parts.
        parts[count++] =
            (struct zipped_part){"mimetype", slice_of(which & 1 ? "opendocument.text" : "opendocument.spreadsheet")};
        parts[count++] = (struct zipped_part){"content.xml", text};
        parts[count++] = (struct zipped_part){"styles.xml", text};
        parts[count++] = (struct zipped_part){"o/content.xml", text};
    } else if (which % 8 == 5) {
        parts[count++] =
            (struct zipped_part){"_rels/.rels", slice_of("<r>" LINK("a", "officeDocument", "w.xml") "</r>")};
        parts[count++] = (struct zipped_part){"w.xml", text};
        parts[count++] = (struct zipped_part){
            "_rels/w.xml.rels", slice_of("<r>" LINK("a", "styles", "w.xml") LINK("b", "numbering", "w.xml")
                                             LINK("c", "footnotes", "w.xml") "</r>")};
    } else {
        for (; count < 6; count++)
            parts[count] =
                (struct zipped_part){all[count][0], count == which % 8u + 1 ? text : slice_of(all[count][1])};
    }
    return zipped(parts, count, false);
}

// Every text that was written is UTF-8.
static void check_written(int fd)
{
    static uint8_t bytes[1 << 20];
    struct reader r;
    struct document_piece p;
    const ssize_t size = pread(fd, bytes, sizeof bytes, 0);
    if (size <= 0 || size == sizeof bytes || documents_open(&r, (struct slice){bytes, (size_t)size})) return;
    while (documents_next(&r, &p))
        if (p.kind == DOCUMENT_TEXT || p.kind == DOCUMENT_MESSAGE) check(utf8_good(p.text) == p.text.size);
}

static void check_plain(int fd)
{
    static uint8_t bytes[1 << 20];
    const ssize_t size = pread(fd, bytes, sizeof bytes, 0);
    if (size > 0 && size < (ssize_t)sizeof bytes) check(utf8_good((struct slice){bytes, (size_t)size}) == (size_t)size);
}

static void read_document(struct slice bytes)
{
    static struct written out;
    static struct talks talks;
    static const struct columns_choice choice;
    struct row_totals totals = {0};
    struct left_out left_out = {0};
    struct document d = {.talks = &talks, .choice = &choice, .totals = &totals, .left_out = &left_out};
    const int fd = memfd_create("fuzz", MFD_CLOEXEC);
    check(fd >= 0 && write(fd, bytes.data, bytes.size) == (ssize_t)bytes.size && lseek(fd, 0, SEEK_SET) == 0);
    check(written_open(&out, false, memfd_create("out", MFD_CLOEXEC)) == CORE_ERR_OK);
    talks_open(&talks, &out, NULL);
    const enum core_err err = document_read(&d, fd);
    check(!err || d.why[0] || err == CORE_ERR_IO);
    check(!out.open);
    talks_close(&talks);
    free(d.headings.all);
    if (d.text >= 0) check_plain(d.text);
    if (d.text >= 0) close(d.text);
    const int made = written_take(&out);
    if (!err) check_written(made);
    close(made);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[NUMBER_TEXT];
    if (size == 0) return 0;
    if (data[0] % 16 == 15) {
        read_document((struct slice){data + 1, size - 1});
    } else if (data[0] % 16 == 14) {
        char *code = strndup((const char *)data + 1, size - 1);
        check(code);
        number_format(code, 45413.25 * ((double)(size % 3) - 1), size & 4, NULL, text);
        struct text_buffer cell = {0};
        text_buffer_add(&cell, slice_of("a"));
        number_format_text(code, &cell);
        text_buffer_free(&cell);
        free(code);
    } else {
        const struct slice bytes = document_of(data[0], (struct slice){data + 1, size - 1});
        read_document(bytes);
        free((void *)bytes.data);
    }
    return 0;
}
