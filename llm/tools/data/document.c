#include "llm/tools/data/document.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/data/archive.h"
#include "llm/tools/data/excel.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/open_sheet.h"
#include "llm/tools/data/open_text.h"
#include "llm/tools/data/package.h"
#include "llm/tools/data/docx.h"

static enum core_err refuse(struct document *d, const char *why)
{
    snprintf(d->why, sizeof d->why, "%s", why);
    return CORE_ERR_UNSUPPORTED;
}

// Reads a text document, of Word if `path` names its part.
static enum core_err read_text(struct document *d, struct archive *a, const char *path)
{
    const uint64_t before = d->talks->documents;
    struct written *out = malloc(sizeof *out);
    check(out);
    enum core_err err = written_open(out, true, -1);
    if (!err) {
        struct lines *lines = lines_open(d, out);
        err = path ? docx_read(a, path, lines, d->left_out) : open_text_read(a, lines, d->left_out);
        lines_close(lines);
    }
    const bool written = out->size == 0 && d->talks->documents > before;
    if (!err && !written && (d->text = written_take(out)) < 0) {
        err = out->err;
        errno = out->number;
    }
    written_close(out);
    free(out);
    return err;
}

// The main part's outermost element says what the document is, wherever that part lies.
static enum core_err read_main_part(struct document *d, struct archive *a, const char *path)
{
    char root[MARKUP_ROOT] = "";
    const enum core_err err = markup_root(a, path, root);
    if (err) return err;
    d->sheets = strcmp(root, "workbook") == 0;
    if (d->sheets) return excel_read(a, path, d);
    if (strcmp(root, "document") == 0) return read_text(d, a, path);
    return refuse(d, strcmp(root, "presentation") == 0
                         ? "it is a PowerPoint file; save it as PDF or plain text"
                         : "it is an Office file of another kind; save it as PDF or plain text");
}

static enum core_err read_package(struct document *d, struct archive *a)
{
    struct package_links links;
    enum core_err err = package_read(a, "", &links);
    const char *path = package_by_type(&links, "officeDocument");
    if (err)
        ;
    else if (!path)
        err = refuse(d, "it is a zip archive; unpack it and name the folder");
    else if (text_ends(text_slice(path), ".bin"))
        err = refuse(d, "it is a binary Excel file (.xlsb); save it as .xlsx");
    else
        err = read_main_part(d, a, path);
    package_close(&links);
    return err;
}

struct start {
    char bytes[1 << 14];
    size_t size;
};

static enum core_err take_start(void *context, struct slice bytes)
{
    struct start *s = context;
    const size_t room = sizeof s->bytes - 1 - s->size, size = bytes.size < room ? bytes.size : room;
    memcpy(s->bytes + s->size, bytes.data, size);
    s->size += size;
    return CORE_ERR_OK;
}

// OpenDocument encrypts the parts of a document that has a password, and says so in its list of them.
static bool has_password(struct archive *a)
{
    struct start s = {.size = 0};
    return archive_read(a, "META-INF/manifest.xml", take_start, &s) == CORE_ERR_OK &&
           strstr(s.bytes, "encryption-data");
}

static enum core_err read_open_document(struct document *d, struct archive *a)
{
    struct start type = {.size = 0};
    enum core_err err = archive_read(a, "mimetype", take_start, &type);
    if (err) return err;
    if (has_password(a)) return refuse(d, "it is password-protected; save it without a password");
    d->sheets = strstr(type.bytes, "opendocument.spreadsheet") != NULL;
    if (d->sheets) return open_sheet_read(a, d);
    if (strstr(type.bytes, "opendocument.text")) return read_text(d, a, NULL);
    return refuse(d, strstr(type.bytes, "epub") ? "it is an e-book; save it as plain text or HTML"
                                                : "it is an OpenDocument file of another kind; save it as PDF or "
                                                  "plain text");
}

enum core_err document_read(struct document *d, int fd)
{
    struct archive a;
    d->text = -1;
    d->why[0] = 0;
    enum core_err err = archive_open(&a, fd);
    if (!err) err = archive_holds(&a, "mimetype") ? read_open_document(d, &a) : read_package(d, &a);
    archive_close(&a);
    if (err && !d->why[0]) snprintf(d->why, sizeof d->why, "%s", a.why);
    if (err == CORE_ERR_NOT_FOUND) {
        if (!d->why[0])
            snprintf(d->why, sizeof d->why, "a part of it is missing; open it in its program and save it again");
        err = CORE_ERR_MALFORMED;
    }
    return err;
}
