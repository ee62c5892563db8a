// bytes -> unpack -> UTF-8 (utf16.h, or declared.h for a declared encoding) -> checked -> a document, or the documents
// in its format
#include "tools/data/source.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "model/text/utf8.h"
#include "tools/cli/client.h"
#include "tools/data/declared.h"
#include "tools/data/document.h"
#include "tools/data/json_lines.h"
#include "tools/data/json_pieces.h"
#include "tools/data/kind.h"
#include "tools/data/labelled.h"
#include "tools/data/page.h"
#include "tools/data/pdf.h"
#include "tools/data/table.h"
#include "tools/data/unpack.h"
#include "tools/data/utf16.h"
#include "tools/data/western.h"
#include "tools/data/whatsapp.h"

enum {
    BLOCK = 1 << 16,
    SURE = 16,  // characters beyond ASCII that say: this is UTF-8, whatever else is in it
};

struct source {
    const char *name;
    struct talks *talks;
    struct written *out;
    struct source_summary *summary;
    char *why;
    struct unpack *packed;
    int text;  // file with a document's text, which `packed` reads; -1: none
    struct kind kind;
    struct utf16 utf16;
    struct declared declared;
    const struct source_options *options;
    bool raw, old_ends, converted;
    bool settled, western, cut;  // text beyond ASCII has come; it is Windows-1252; the last block ended within UTF-8
    enum form form;
    uint64_t line;              // number of the current one
    uint64_t beyond, mistakes;  // number of non-ASCII characters, and of invalid UTF-8 sequences
    uint64_t broken, without;   // entries of this file, as in source_summary
    char first[160];            // first broken entry: its line and error
    struct pieces pieces;
    struct whatsapp whatsapp;
    struct data_table table;
    struct sheet sheet;  // of a table without known columns ..
    bool plain;          // .. which this is
    struct labelled labelled;
    struct page page;
    struct pdf_text pdf;
    uint32_t pdf_read, pdf_page;  // its bytes that were read as lines, and the page there
    // Unused rest: an incomplete character or line.
    uint8_t *rest;
    size_t size, capacity;
};

static enum core_err say(struct source *s, enum core_err err, const char *format, const char *more)
{
    snprintf(s->why, SOURCE_WHY, format, more);
    return err;
}

static void keep(struct source *s, struct slice text)
{
    if (s->size + text.size > s->capacity) {
        s->capacity = 2 * (s->size + text.size);
        s->rest = realloc(s->rest, s->capacity);
        check(s->rest);
    }
    if (text.size > 0) memcpy(s->rest + s->size, text.data, text.size);
    s->size += text.size;
}

// ---- text ----

static void count_lines(struct source *s, struct slice text)
{
    for (const uint8_t *at; text.size > 0 && (at = memchr(text.data, '\n', text.size)) != NULL;) {
        s->line++;
        text = (struct slice){at + 1, text.size - (size_t)(at + 1 - text.data)};
    }
}

static enum core_err wrong_encoding(struct source *s, struct slice text, size_t at)
{
    count_lines(s, (struct slice){text.data, at});
    const bool plain =
        strspn(s->name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-") == strlen(s->name);
    const char *name = plain && strlen(s->name) < 150 ? s->name : "FILE";
    const struct kind_old old = kind_old_encoding(text);
    snprintf(s->why, SOURCE_WHY,
             "it isn't UTF-8 (line %llu has the byte 0x%02x); if it is %s, this converts it: iconv -f %s -t UTF-8 %s > "
             "%s.utf8; --raw takes bytes as they are",
             (unsigned long long)s->line + 1, text.data[at], old.people, old.name, name, name);
    return CORE_ERR_MALFORMED;
}

// A text may have mistakes; one that has little else is in another encoding.
static enum core_err check_text(struct source *s, struct slice text)
{
    for (size_t at = 0; at < text.size;) {
        const struct slice rest = {text.data + at, text.size - at};
        const size_t good = utf8_good(rest);
        for (size_t i = 0; i < good; i++) s->beyond += rest.data[i] >= 0xc0;
        at += good;
        if (at == text.size) break;
        if (s->beyond < SURE || ++s->mistakes > s->beyond / 4) return wrong_encoding(s, text, at);
        bool unused;
        at += utf8_step((struct slice){text.data + at, text.size - at}, &unused);
    }
    count_lines(s, text);
    return CORE_ERR_OK;
}

// The same text without mistakes, in *made where it had some.
static enum core_err repair_text(struct source *s, struct slice *text, uint8_t **made)
{
    const uint64_t before = s->mistakes;
    const enum core_err err = check_text(s, *text);
    *made = NULL;
    if (err || s->mistakes == before) return err;
    *made = malloc(UTF8_GROWTH * text->size);
    check(*made);
    *text = (struct slice){*made, utf8_repair(*text, *made)};
    return CORE_ERR_OK;
}

// ---- lines and entries ----

static void count_broken(struct source *s, uint64_t count, uint64_t line, const char *why)
{
    if (count > 0 && s->broken == 0)
        snprintf(s->first, sizeof s->first, "line %llu: %s", (unsigned long long)line, why);
    if (count > 0 && s->summary->broken == 0)
        snprintf(s->summary->first, sizeof s->summary->first, "line %llu of %.60s: %s", (unsigned long long)line,
                 s->name, why);
    s->broken += count;
    s->summary->broken += count;
}

static void count_entry(struct source *s, enum json_line read, uint64_t line, const char *why)
{
    s->without += read == JSON_LINE_WITHOUT;
    s->summary->without += read == JSON_LINE_WITHOUT;
    if (read == JSON_LINE_BROKEN) count_broken(s, 1, line, why);
}

static enum core_err read_line(struct source *s, struct slice line)
{
    char why[JSON_WHY];
    uint8_t *made;
    enum core_err err = repair_text(s, &line, &made);
    if (err) return err;
    const uint64_t documents = s->talks->documents;
    while (s->pdf_page < s->pdf.pages && s->pdf.starts[s->pdf_page] <= s->pdf_read) s->pdf_page++;
    s->pdf_read += (uint32_t)line.size + 1;
    if (s->line++ == 0 || s->form == FORM_TABLE) s->out->page = s->pdf_page;
    if (s->form == FORM_WHATSAPP) {
        whatsapp_line(&s->whatsapp, line, s->talks);
    } else if (s->form == FORM_LABELLED) {
        labelled_line(&s->labelled, line, s->talks);
    } else if (s->form == FORM_LINES) {
        count_entry(s, json_line_read(line, s->talks, why), s->line, why);
    } else {
        data_table_line(&s->table, line, s->talks);
        count_broken(s, s->table.broken, s->table.broken_line, s->table.why);
    }
    if (s->talks->documents > documents) s->out->page = s->pdf_page;  // the line that ends one begins the next
    free(made);
    return CORE_ERR_OK;
}

static void read_piece(struct source *s, const struct piece *piece)
{
    char why[JSON_WHY];
    bool telegram = false;
    if (piece->kind == PIECE_LIST_END) {
        talks_end(s->talks);
        talks_drop(s->talks);
        return;
    }
    enum json_line read = JSON_LINE_WITHOUT;
    // A list may be of conversations, or be one.
    if (piece->top) read = json_line_read(piece->object, s->talks, why);
    if (read == JSON_LINE_WITHOUT) read = json_message_read(piece->object, s->talks, &telegram, why);
    if (telegram) s->form = FORM_TELEGRAM;
    count_entry(s, read, piece->line, why);
}

static enum core_err read_pieces(struct source *s, struct slice text)
{
    struct piece piece;
    uint8_t *made;
    keep(s, text);
    struct slice whole = {s->rest, utf8_whole((struct slice){s->rest, s->size})};
    const size_t used = whole.size;
    enum core_err err = repair_text(s, &whole, &made);
    while (!err && json_pieces_next(&s->pieces, &whole, &piece)) read_piece(s, &piece);
    free(made);
    memmove(s->rest, s->rest + used, s->size - used);
    s->size -= used;
    if (!err && s->pieces.size > JSON_LINE_MAX)
        return say(s, CORE_ERR_TOO_LARGE, "%sone of its entries has over 256 MB", "");
    return err;
}

static enum core_err end_pieces(struct source *s)
{
    const struct pieces *p = &s->pieces;
    if (p->depth == 0 && !p->quoted) return CORE_ERR_OK;
    snprintf(s->why, SOURCE_WHY,
             "it is truncated: the entry that begins in line %llu is unterminated; export or fetch it again",
             (unsigned long long)(p->within ? p->began : p->line) + 1);
    return CORE_ERR_TRUNCATED;
}

static enum core_err read_lines(struct source *s, struct slice text)
{
    enum core_err err = CORE_ERR_OK;
    for (const uint8_t *end; !err && text.size > 0 && (end = memchr(text.data, '\n', text.size)) != NULL;) {
        const size_t size = (size_t)(end - text.data);
        if (s->size > 0) {
            keep(s, (struct slice){text.data, size});
            err = read_line(s, (struct slice){s->rest, s->size});
            s->size = 0;
        } else {
            err = read_line(s, (struct slice){text.data, size});
        }
        text = (struct slice){end + 1, text.size - size - 1};
    }
    if (err) return err;
    keep(s, text);
    return s->size <= JSON_LINE_MAX ? CORE_ERR_OK
                                    : say(s, CORE_ERR_TOO_LARGE, "%sone of its lines has over 256 MB", "");
}

static bool by_lines(const struct source *s)
{
    return s->form == FORM_LINES || s->form == FORM_WHATSAPP || s->form == FORM_TABLE || s->form == FORM_LABELLED;
}

// Text in UTF-8, the next of it.
static enum core_err read_text(struct source *s, struct slice text)
{
    if (by_lines(s)) return read_lines(s, text);
    if (s->form == FORM_LIST || s->form == FORM_TELEGRAM) return read_pieces(s, text);
    if (s->raw) {
        written_text(s->out, text);
        return CORE_ERR_OK;
    }
    keep(s, text);
    if (s->size == 0) return CORE_ERR_OK;
    size_t whole = utf8_whole((struct slice){s->rest, s->size});
    if (whole > 0 && s->rest[whole - 1] == '\r') whole--;  // of Windows' line end, which may follow
    enum core_err err = check_text(s, (struct slice){s->rest, whole});
    const struct slice lines = {s->rest, talk_lines(s->rest, whole)};
    if (!err && s->form == FORM_PAGE)
        page_read(&s->page, lines);
    else if (!err)
        written_more(s->out, lines);
    memmove(s->rest, s->rest + whole, s->size - whole);
    s->size -= whole;
    return err;
}

// Why there is no document in it.
static enum core_err say_nothing_read(struct source *s)
{
    const bool rows = s->form == FORM_SHEET && s->summary->sheets.broken > 0 && s->summary->files == 0;
    if (s->broken > s->without || rows) {
        snprintf(s->why, SOURCE_WHY, "nothing in it can be read; %s", rows ? s->summary->sheets.first : s->first);
        return CORE_ERR_MALFORMED;
    }
    return say(s, CORE_ERR_MALFORMED, "%s",
               s->form == FORM_TABLE                                  ? "there is no text below its header"
               : s->form == FORM_SHEET                                ? "there is no text in its visible sheets"
               : s->form == FORM_WHATSAPP || s->form == FORM_TELEGRAM ? "it contains no messages"
                                                                      : "nothing in it is an object with 'text' or "
                                                                        "'messages'");
}

static enum core_err end_table(struct source *s)
{
    if (data_table_end(&s->table, s->talks)) {
        count_broken(s, s->table.broken, s->table.broken_line, s->table.why);
        return CORE_ERR_OK;
    }
    snprintf(s->why, SOURCE_WHY, "unterminated quote in line %llu; for a literal quote, write two in a quoted cell",
             (unsigned long long)s->table.began);
    return CORE_ERR_MALFORMED;
}

static enum core_err end_form(struct source *s, uint64_t before, uint64_t without)
{
    char names[SOURCE_WHY - 192];
    enum core_err err = by_lines(s) && s->size > 0 ? read_line(s, (struct slice){s->rest, s->size}) : CORE_ERR_OK;
    if (!err) err = end_pieces(s);
    if (!err && s->form == FORM_TABLE) err = end_table(s);
    whatsapp_end(&s->whatsapp, s->talks);
    labelled_end(&s->labelled, s->talks);
    count_broken(s, s->labelled.broken, s->labelled.broken_line, "a question without an answer");
    talks_end(s->talks);
    if (err || s->talks->documents > before) return err;
    if (s->talks->without == without) return say_nothing_read(s);
    if (s->talks->speaker) return CORE_ERR_OK;
    talks_names(s->talks, names, sizeof names);
    snprintf(
        s->why, SOURCE_WHY,
        "it is a conversation without an assistant; choose the speaker to learn by --speaker NAME: %s; or use --raw "
        "to read it as plain text",
        names);
    return CORE_ERR_USAGE;
}

static enum core_err end_text(struct source *s)
{
    // A character that is cut at the file's end is a mistake like others, but none that speaks against UTF-8.
    if (s->size > 0 && s->rest[0] != '\r') s->mistakes++;
    if (s->form == FORM_PAGE)
        page_end(&s->page);
    else
        written_more(s->out, (struct slice){s->rest, s->size});
    s->talks->documents += s->out->open;
    written_end(s->out, false);
    return CORE_ERR_OK;
}

// ---- the file ----

static enum core_err begin(struct source *s, struct slice head)
{
    if (head.size == 0) return say(s, CORE_ERR_TOO_SHORT, "it is empty%s", "");
    if (!s->raw) s->kind = kind_of(head);
    if (s->kind.encoding == KIND_NO_TEXT) {
        snprintf(s->why, SOURCE_WHY, "it is %s%s%s", s->kind.what, s->kind.help ? "; " : "",
                 s->kind.help ? s->kind.help : "");
        return CORE_ERR_UNSUPPORTED;
    }
    s->utf16.big_endian = s->kind.encoding == KIND_UTF16_BE;
    if (!s->raw && s->kind.encoding == KIND_UTF8 && form_of(s->name, head) == FORM_PAGE)
        s->converted = declared_open(&s->declared, head);
    return CORE_ERR_OK;
}

static bool called_table(const char *name)
{
    return form_named(name, ".csv") || form_named(name, ".tsv") || form_named(name, ".tab");
}

// Line ends as Macs once wrote them, and some spreadsheets do, whose cells may hold others.
static bool has_old_ends(const char *name, struct slice head)
{
    const uint8_t *end = head.size > 1 ? memchr(head.data, '\r', head.size - 1) : NULL;
    const uint8_t *other = end ? memchr(head.data, '\n', head.size) : NULL;
    return end && (!other || (called_table(name) && other > end + 1));
}

// Whether it is a table that can be used. `why`: its header can be understood in two ways, or lacks a chosen column.
static bool choose_table(struct source *s, struct slice head, bool asked, char why[SOURCE_WHY])
{
    char reason[TABLE_WHY] = "", told[TABLE_WHY];
    const struct columns_choice *choice = &s->options->columns;
    const bool chosen = choice->question || choice->answer;
    if (chosen) {
        if (data_table_choose(head, choice, &s->table, reason, told)) return ++s->summary->chosen > 0;
        if (asked) snprintf(why, SOURCE_WHY, "%s", reason);
        return false;
    }
    if (asked ? data_table_begins(head, &s->table, reason) : data_table_within(head, &s->table))
        return s->talks->speaker || !data_table_lists_values(head, &s->table);
    if (reason[0]) snprintf(why, SOURCE_WHY, "in its header %s", reason);
    if (reason[0] || !(asked || data_table_resembled(head))) return false;
    if (data_table_choose(head, choice, &s->table, reason, told)) {
        if (!s->summary->guessed[0]) memcpy(s->summary->guessed, told, sizeof told);
        return true;
    }
    return false;
}

static bool choose_form(struct source *s, struct slice head)
{
    s->form = form_of(s->name, head);
    const bool named = called_table(s->name);
    if (s->form == FORM_TEXT) {
        if (choose_table(s, head, named || strcmp(s->name, "standard input") == 0, s->why))
            s->form = FORM_TABLE;
        else if (labelled_begins(head))
            s->form = FORM_LABELLED;
        else if (!s->why[0] && (named || data_table_resembled(head)))
            s->summary->tables++;
    }
    if (s->summary->columns.count == 0 && (s->form == FORM_TABLE || (s->form == FORM_TEXT && (named || s->why[0]))))
        data_table_name(head, s->form == FORM_TABLE ? &s->table : NULL, &s->summary->columns);
    if (s->form == FORM_TEXT && named && !s->why[0] && data_table_plain(head, &s->table, &s->sheet)) {
        sheet_open(&s->sheet, s->talks, &s->options->columns, &s->summary->sheets,
                   (struct slice){(const uint8_t *)s->name, strlen(s->name)});
        s->form = FORM_TABLE;
        s->plain = true;
    }
    if (s->form == FORM_TEXT && form_named(s->name, ".json")) s->summary->objects++;
    s->talks->people = s->form == FORM_WHATSAPP;
    if (s->form == FORM_PAGE)
        s->page.html = html_open(&(struct document){.talks = s->talks,
                                                    .choice = &s->options->columns,
                                                    .totals = &s->summary->sheets,
                                                    .left_out = &s->summary->left_out});
    return !s->why[0];
}

// What was kept from the first byte on that isn't UTF-8.
static struct slice kept_from_mistake(const struct source *s)
{
    const size_t good = utf8_good((struct slice){s->rest, s->size});
    return good < s->size ? (struct slice){s->rest + good, s->size - good} : (struct slice){0};
}

// Kept text is a line of any length.
static void convert_kept(struct source *s)
{
    const struct slice kept = kept_from_mistake(s);
    uint8_t *made = malloc(WESTERN_GROWTH * kept.size + 1);
    check(made);
    const size_t size = western_read(kept, made);
    s->size -= kept.size;
    keep(s, (struct slice){made, size});
    free(made);
}

// The block in UTF-8. The first block with other than ASCII shows the encoding.
static struct slice settle_encoding(struct source *s, struct slice block, bool last, uint8_t *made)
{
    if (!s->settled) {
        size_t from = 0;
        while (s->cut && from < 3 && from < block.size && (block.data[from] & 0xc0) == 0x80) from++;
        const struct slice rest = {block.data + from, block.size - from};
        const struct slice whole = {rest.data, last ? rest.size : utf8_whole(rest)};
        const bool alone = s->cut && from == 0 && block.size > 0;  // the last block's end was a letter
        s->cut = whole.size < rest.size;
        for (size_t i = 0; i < whole.size && !s->settled; i++) s->settled = whole.data[i] >= 0x80;
        s->western = s->settled ? western_is(whole) : alone && western_is(kept_from_mistake(s));
        s->settled |= alone;
        if (s->western) convert_kept(s);
    }
    return s->western ? (struct slice){made, western_read(block, made)} : block;
}

static enum core_err read_block(struct source *s, struct slice block, bool first, bool last)
{
    uint8_t made[DECLARED_GROWTH * (BLOCK + DECLARED_CUT)];  // and of UTF-16, which takes less
    if (s->kind.encoding != KIND_UTF8 && !s->raw) block = (struct slice){made, utf16_read(&s->utf16, block, made)};
    if (s->converted) block = (struct slice){made, declared_read(&s->declared, block, made)};
    if (s->kind.encoding == KIND_UTF8 && !s->raw && !s->converted) block = settle_encoding(s, block, last, made);
    if (first && !s->raw) s->old_ends = has_old_ends(s->name, block);
    for (size_t i = 0; s->old_ends && i < block.size; i++)
        if (block.data[i] == '\r') ((uint8_t *)block.data)[i] = '\n';
    if (first && !s->raw && !choose_form(s, block)) return CORE_ERR_UNSUPPORTED;
    return read_text(s, block);
}

// ---- documents ----

// Reads a PDF into s->pdf, and its text into an unnamed file too.
static enum core_err read_pdf(struct source *s, int fd, struct document *d)
{
    enum core_err err = pdf_read(fd, &s->pdf, d->left_out, d->why);
    close(fd);
    if (!err) d->text = unpack_whole(NULL, (struct slice){s->pdf.bytes, s->pdf.size}, &err);
    s->out->page = 1;
    s->out->starts = s->pdf.starts ? s->pdf.starts + 1 : NULL;
    s->out->further = s->pdf.pages ? s->pdf.pages - 1 : 0;
    return err;
}

// Reads an office document or a PDF. Its text takes the file's place; sheets are written at once.
static enum core_err read_document(struct source *s, struct slice head)
{
    struct sheet_totals *totals = &s->summary->sheets;
    struct document d = {.talks = s->talks, .choice = &s->options->columns, .totals = totals, .text = -1};
    d.left_out = &s->summary->left_out;
    const uint64_t chosen = totals->chosen;
    const bool pdf = kind_document(head) == KIND_PDF;
    enum core_err err;
    const int fd = unpack_whole(s->packed, head, &err);
    if (err) return err == CORE_ERR_TOO_LARGE ? say(s, err, "it has over 2 GB%s", "") : err;
    err = pdf ? read_pdf(s, fd, &d) : document_read(&d, fd);
    s->labelled.headings = d.headings;
    if (err) return say(s, err, "%s", d.why);
    if (d.text < 0) {
        s->form = d.sheets ? FORM_SHEET : FORM_LABELLED;
        if ((d.choice->question || d.choice->answer) && totals->chosen == chosen)
            return say(s, CORE_ERR_UNSUPPORTED, "%s", totals->missing);
        return CORE_ERR_OK;
    }
    unpack_close(s->packed);
    s->text = d.text;
    return unpack_open(&s->packed, s->text, true);
}

// ---- the whole ----

static enum core_err read_head(struct source *s, uint8_t block[BLOCK], size_t *size, size_t *got)
{
    enum core_err err = CORE_ERR_OK;
    *got = 1;
    *size = 0;
    while (!err && *size<KIND_HEAD && * got> 0) {
        err = unpack_read(s->packed, block + *size, BLOCK - *size, got);
        *size += *got;
    }
    return err;
}

static enum core_err read_all(struct source *s)
{
    uint8_t block[BLOCK];
    size_t size, got;
    const uint64_t before = s->talks->documents, without = s->talks->without;
    enum core_err err = read_head(s, block, &size, &got);
    if (!err && !s->raw && kind_document((struct slice){block, size})) {
        err = read_document(s, (struct slice){block, size});
        if (!err && s->text < 0) return end_form(s, before, without);
        if (!err) err = read_head(s, block, &size, &got);
    }
    if (!err) err = begin(s, (struct slice){block, size});
    const size_t mark = s->kind.mark;
    if (!err) err = read_block(s, (struct slice){block + mark, size - mark}, true, got == 0);
    while (!err && got > 0 && !s->out->err) {
        if (client_interrupted()) return CORE_ERR_INTERRUPTED;
        err = unpack_read(s->packed, block, BLOCK, &got);
        if (!err && got > 0) err = read_block(s, (struct slice){block, got}, false, false);
    }
    if (!err && (s->kind.encoding != KIND_UTF8 || s->converted))
        err = read_block(s, (struct slice){block, 0}, false, true);
    if (err) return err;
    return s->form == FORM_TEXT || s->form == FORM_PAGE ? end_text(s) : end_form(s, before, without);
}

enum core_err source_read(int fd, const char *name, const struct source_options *options, struct talks *talks,
                          struct source_summary *summary, char why[SOURCE_WHY])
{
    struct written *out = talks->out;
    struct source s = {.name = name,
                       .talks = talks,
                       .out = out,
                       .summary = summary,
                       .why = why,
                       .options = options,
                       .raw = options->raw,
                       .text = -1};
    const uint64_t before = out->size, documents = talks->documents;
    why[0] = 0;
    enum core_err err = unpack_open(&s.packed, fd, s.raw);
    if (!err) err = read_all(&s);
    const int number = out->err ? out->number : errno;
    if (!err) err = out->err;
    unpack_close(s.packed);
    if (s.text >= 0) close(s.text);
    declared_close(&s.declared);
    free(s.rest);
    free(s.pdf.bytes);
    free(s.pdf.starts);
    out->page = out->further = 0;
    json_pieces_close(&s.pieces);
    whatsapp_close(&s.whatsapp);
    data_table_close(&s.table);
    labelled_close(&s.labelled);
    page_end(&s.page);
    talks_drop(talks);
    if (err && !why[0]) snprintf(why, SOURCE_WHY, "%s", unpack_why(err, number));
    if (err) return err;
    summary->files++;
    summary->documents += talks->documents - documents;
    summary->forms[s.plain ? FORM_TEXT : s.form]++;
    summary->bytes += out->size - before;
    summary->mistakes += s.mistakes;
    summary->western += s.western;
    return CORE_ERR_OK;
}
