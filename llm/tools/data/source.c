// bytes -> unpack -> UTF-8 (tools/text/converter.h) -> checked -> a document, or the documents
// in its format
#include "llm/tools/data/source.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "core/utf8.h"
#include "tools/cli/client.h"
#include "llm/tools/data/declared.h"
#include "llm/tools/data/document.h"
#include "llm/tools/data/json_lines.h"
#include "llm/tools/data/json_pieces.h"
#include "tools/text/kind.h"
#include "llm/tools/data/labelled.h"
#include "llm/tools/data/page.h"
#include "llm/tools/data/programs.h"
#include "llm/tools/data/table.h"
#include "tools/text/unpack.h"
#include "llm/tools/data/whatsapp.h"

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
    struct converter converter;  // open if the text has another encoding than UTF-8
    struct columns_choice choice;
    struct document document;
    bool raw, old_ends, parquet;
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
    struct text_buffer rest;      // unused: an incomplete character or line
};

__attribute__((format(printf, 3, 4))) static enum core_err say(struct source *s, enum core_err err, const char *format,
                                                               ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(s->why, SOURCE_WHY, format, args);
    va_end(args);
    return err;
}

// ---- text ----

static enum core_err wrong_encoding(struct source *s, struct slice text, size_t at)
{
    s->line += text_count_of((struct slice){text.data, at}, '\n');
    const bool plain =
        strspn(s->name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-") == strlen(s->name);
    const char *name = plain && strlen(s->name) < 150 ? s->name : "FILE";
    const struct kind_old old = kind_old_encoding(text);
    return say(
        s, CORE_ERR_MALFORMED,
        "it isn't UTF-8 (line %llu has the byte 0x%02x); if it is %s, this converts it: iconv -f %s -t UTF-8 %s > "
        "%s.utf8; --raw takes bytes as they are",
        (unsigned long long)s->line + 1, text.data[at], old.people, old.name, name, name);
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
    s->line += text_count_of(text, '\n');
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

static void count_entry(struct source *s, enum json_line read, bool is_record, uint64_t line, const char *why)
{
    if (read == JSON_LINE_WITHOUT && is_record && !s->summary->unknown[0])
        snprintf(s->summary->unknown, sizeof s->summary->unknown, "line %llu of %.60s: it has no known fields",
                 (unsigned long long)line, s->name);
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
        count_entry(s, json_line_read(line, &s->document, true, NULL, why), true, s->line, why);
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
    if (piece->kind == PIECE_OTHER_LIST) rows_note_unused(&s->summary->rows, piece->object);
    if (piece->kind != PIECE_OBJECT) {
        talks_end(s->talks);
        talks_drop(s->talks);
        return;
    }
    const enum json_line read = json_line_read(piece->object, &s->document, piece->top, &telegram, why);
    if (telegram) s->form = FORM_TELEGRAM;
    count_entry(s, read, piece->top, piece->line, why);
}

static enum core_err read_pieces(struct source *s, struct slice text)
{
    struct piece piece;
    uint8_t *made;
    text_buffer_add(&s->rest, text);
    struct slice whole = {s->rest.data, utf8_whole(text_buffer_from(&s->rest, 0))};
    const size_t used = whole.size;
    enum core_err err = repair_text(s, &whole, &made);
    while (!err && json_pieces_next(&s->pieces, &whole, &piece)) read_piece(s, &piece);
    free(made);
    memmove(s->rest.data, s->rest.data + used, s->rest.size - used);
    s->rest.size -= used;
    if (!err && s->pieces.bytes.size > JSON_LINE_MAX)
        return say(s, CORE_ERR_TOO_LARGE, "one of its entries has over 256 MB");
    return err;
}

static enum core_err read_lines(struct source *s, struct slice text)
{
    enum core_err err = CORE_ERR_OK;
    while (!err && text_holds(text, "\n")) {
        text_buffer_add(&s->rest, text_next_line(&text));
        err = read_line(s, text_buffer_from(&s->rest, 0));
        s->rest.size = 0;
    }
    if (err) return err;
    text_buffer_add(&s->rest, text);
    return s->rest.size <= JSON_LINE_MAX ? CORE_ERR_OK : say(s, CORE_ERR_TOO_LARGE, "one of its lines has over 256 MB");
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
    text_buffer_add(&s->rest, text);
    if (s->rest.size == 0) return CORE_ERR_OK;
    size_t whole = utf8_whole(text_buffer_from(&s->rest, 0));
    if (whole > 0 && s->rest.data[whole - 1] == '\r') whole--;  // of Windows' line end, which may follow
    enum core_err err = check_text(s, (struct slice){s->rest.data, whole});
    const struct slice lines = {s->rest.data, talk_lines(s->rest.data, whole)};
    if (!err && s->form == FORM_PAGE)
        page_read(&s->page, lines);
    else if (!err)
        written_more(s->out, lines);
    memmove(s->rest.data, s->rest.data + whole, s->rest.size - whole);
    s->rest.size -= whole;
    return err;
}

// Why there is no document in it.
static enum core_err say_nothing_read(struct source *s)
{
    const bool rows = s->form == FORM_SHEET && s->summary->rows.broken > 0 && s->summary->files == 0;
    const char *missing = s->summary->rows.missing;
    if (missing[0] && s->summary->rows.chosen == 0) return say(s, CORE_ERR_MALFORMED, "%s", missing);
    if (s->broken > s->without || rows)
        return say(s, CORE_ERR_MALFORMED, "nothing in it can be read; %s", rows ? s->summary->rows.first : s->first);
    return say(s, CORE_ERR_MALFORMED, "%s",
               s->talks->bad > 0       ? "all its answers are marked as bad"
               : missing[0]            ? missing
               : s->form == FORM_TABLE ? "there is no text below its header"
               : s->form == FORM_SHEET ? "there is no text in its visible sheets"
               : s->form == FORM_WHATSAPP || s->form == FORM_TELEGRAM
                   ? "it contains no messages"
                   : "it has no list of records; write a JSON object a line, or use --raw to read it as plain text");
}

static enum core_err end_table(struct source *s)
{
    const bool closed = data_table_end(&s->table, s->talks);
    count_broken(s, s->table.broken, s->table.broken_line, s->table.why);
    count_broken(s, !closed, s->table.began, "unterminated quote");
    return closed ? CORE_ERR_OK
                  : say(s, CORE_ERR_MALFORMED,
                        "unterminated quote in line %llu; for a literal quote, write two in a quoted cell",
                        (unsigned long long)s->table.began);
}

static enum core_err end_form(struct source *s, uint64_t before, uint64_t without)
{
    char names[SOURCE_WHY - 256];
    enum core_err err = by_lines(s) && s->rest.size > 0 ? read_line(s, text_buffer_from(&s->rest, 0)) : CORE_ERR_OK;
    const struct pieces *p = &s->pieces;
    if (!err && (p->depth > 0 || p->quoted)) {
        const uint64_t line = (p->within ? p->began : p->line) + 1;
        count_broken(s, 1, line, "unterminated entry");
        err = say(s, CORE_ERR_TRUNCATED,
                  "it is truncated: the entry that begins in line %llu is unterminated; export or fetch it again",
                  (unsigned long long)line);
    }
    if (!err && s->form == FORM_TABLE) err = end_table(s);
    whatsapp_end(&s->whatsapp, s->talks);
    labelled_end(&s->labelled, s->talks);
    count_broken(s, s->labelled.broken, s->labelled.broken_line, "a question without an answer");
    talks_end(s->talks);
    if (err || s->talks->documents > before) return err;
    if (s->talks->without == without) return say_nothing_read(s);
    if (s->talks->speaker) return CORE_ERR_OK;
    talks_names(s->talks, names, sizeof names);
    return say(
        s, CORE_ERR_USAGE,
        "it is a conversation without an assistant; choose the speaker to learn by --speaker NAME: %s; or use --raw "
        "to read it as plain text%s",
        names, s->form == FORM_TABLE ? ", or --question and --answer to choose columns" : "");
}

static enum core_err end_text(struct source *s)
{
    // A character that is cut at the file's end is a mistake like others, but none that speaks against UTF-8.
    if (s->rest.size > 0 && s->rest.data[0] != '\r') s->mistakes++;
    if (s->form == FORM_PAGE)
        page_end(&s->page);
    else
        written_more(s->out, text_buffer_from(&s->rest, 0));
    s->talks->documents += s->out->open;
    written_end(s->out, false);
    return CORE_ERR_OK;
}

// ---- the file ----

static enum core_err begin(struct source *s, struct slice head)
{
    if (head.size == 0) return say(s, CORE_ERR_TOO_SHORT, "it is empty");
    if (!s->raw) s->kind = kind_of(head);
    if (s->kind.encoding == KIND_NO_TEXT)
        return say(s, CORE_ERR_UNSUPPORTED, "it is %s%s%s", s->kind.what, s->kind.help ? "; " : "",
                   s->kind.help ? s->kind.help : "");
    if (s->raw) return CORE_ERR_OK;
    if (s->kind.encoding != KIND_UTF8) {
        const char *encoding = s->kind.encoding == KIND_UTF16_BE ? "UTF-16BE" : "UTF-16LE";
        if (!converter_open(&s->converter, encoding))
            return say(s, CORE_ERR_UNSUPPORTED, "it is " CONVERTER_MISSING, encoding);
    } else if (form_of(s->name, head, true) == FORM_PAGE) {
        (void)declared_open(&s->converter, head);
    }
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

// Reads a text as a table if it is one. Without known columns, a file that is called so is read as a sheet is.
static void choose_table(struct source *s, struct slice head)
{
    char why[TABLE_WHY];
    const bool named = called_table(s->name), piped = strcmp(s->name, "standard input") == 0;
    const enum table_kind kind = data_table_open(&s->table, head, named || piped, &s->document, why);
    if (kind != TABLE_KNOWN && !(named && why[0]) && labelled_begins(head)) {
        s->form = FORM_LABELLED;
        return;
    }
    snprintf(s->why, SOURCE_WHY, "%s", why);
    s->summary->tables += kind == TABLE_UNKNOWN ? !piped || s->table.delimiter == '\t' : kind == TABLE_NONE && named;
    s->plain = kind == TABLE_UNKNOWN && named && s->table.delimiter && !why[0];
    if (kind == TABLE_KNOWN || s->plain) s->form = FORM_TABLE;
    if (!s->plain) return;
    sheet_open(s->table.sheet = &s->sheet, s->talks, &s->choice, &s->summary->rows, text_slice(s->name));
    s->sheet.plain = true;
}

static bool choose_form(struct source *s, struct slice head)
{
    const bool chosen = s->choice.question || s->choice.answer;
    const enum form form = form_of(s->name, head, false);
    const bool as_text = !chosen && (s->choice.earlier || s->choice.lenient);  // a log in JSON, say
    s->form = s->parquet ? FORM_LINES : as_text ? form_of(s->name, head, true) : form;
    if (text_holds(head, "\"messages\"") || text_holds(head, "\"conversations\"")) s->pieces.split = NULL;
    s->summary->rows.outdated |= s->form != form && !s->parquet;
    if (s->form == FORM_TEXT) choose_table(s, head);
    if (s->form == FORM_TEXT && form_named(s->name, ".json")) s->summary->objects++;
    s->talks->people = s->form == FORM_WHATSAPP;
    s->document.marked = s->form == FORM_PAGE && (s->talks->quoted || !s->choice.earlier);
    if (s->form == FORM_PAGE) s->page.html = html_open(&s->document);
    return !s->why[0];
}

// What was kept from the first byte on that isn't UTF-8.
static struct slice kept_from_mistake(const struct source *s)
{
    const size_t good = utf8_good(text_buffer_from(&s->rest, 0));
    return good < s->rest.size ? (struct slice){s->rest.data + good, s->rest.size - good} : (struct slice){0};
}

// The first block with other than ASCII shows the encoding. False: it is Windows-1252, which can't be converted.
static bool settle_encoding(struct source *s, struct slice block, bool last)
{
    size_t from = 0;
    while (s->cut && from < 3 && from < block.size && (block.data[from] & 0xc0) == 0x80) from++;
    const struct slice rest = {block.data + from, block.size - from};
    const struct slice whole = {rest.data, last ? rest.size : utf8_whole(rest)};
    const bool alone = s->cut && from == 0 && block.size > 0;  // the last block's end was a letter
    s->cut = whole.size < rest.size;
    for (size_t i = 0; i < whole.size && !s->settled; i++) s->settled = whole.data[i] >= 0x80;
    s->western = s->settled ? kind_is_western(whole) : alone && kind_is_western(kept_from_mistake(s));
    s->settled |= alone;
    if (!s->western) return true;
    return converter_replace(&s->rest, s->rest.size - kept_from_mistake(s).size, KIND_WESTERN) &&
           converter_open(&s->converter, KIND_WESTERN);
}

static enum core_err read_block(struct source *s, struct slice block, bool first, bool last)
{
    uint8_t made[CONVERTER_GROWTH * (BLOCK + CONVERTER_CUT)];
    const bool is_unsettled = !s->raw && !s->converter.iconv && !s->settled;
    if (is_unsettled && !settle_encoding(s, block, last))
        return say(s, CORE_ERR_UNSUPPORTED, "it is " CONVERTER_MISSING, KIND_WESTERN);
    if (s->converter.iconv) block = (struct slice){made, converter_read(&s->converter, block, made)};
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
    if (!err) d->text = unpack_whole(NULL, (struct slice){s->pdf.bytes, s->pdf.size}, INT32_MAX, &err);
    s->out->page = 1;
    s->out->starts = s->pdf.starts ? s->pdf.starts + 1 : NULL;
    s->out->further = s->pdf.pages ? s->pdf.pages - 1 : 0;
    return err;
}

// Reads an office document, a PDF or Parquet. Its text takes the file's place; sheets are written at once.
static enum core_err read_document(struct source *s, struct slice head)
{
    const struct row_totals *totals = &s->summary->rows;
    struct document d = s->document;
    const uint64_t chosen = totals->chosen;
    const bool pdf = kind_document(head) == KIND_PDF;
    enum core_err err;
    s->parquet = kind_document(head) == KIND_PARQUET;
    const int fd = unpack_whole(s->packed, head, s->parquet ? UINT64_MAX : INT32_MAX, &err);
    if (err) return err == CORE_ERR_TOO_LARGE ? say(s, err, "it has over 2 GB") : err;
    s->choice.earlier &= !s->parquet;  // no earlier release read it
    err = pdf ? read_pdf(s, fd, &d) : s->parquet ? parquet_read(fd, &d.text, d.why) : document_read(&d, fd);
    s->labelled.headings = d.headings;
    if (err) return say(s, err, "%s", d.why);
    if (d.text < 0) {
        s->form = d.sheets ? FORM_SHEET : FORM_LABELLED;
        if ((d.choice->question || d.choice->answer || totals->missing[0]) && totals->chosen == chosen)
            return say(s, CORE_ERR_UNSUPPORTED, "%s", totals->missing);
        return CORE_ERR_OK;
    }
    unpack_close(s->packed);
    s->text = d.text;
    s->choice.lenient = true;  // a document that begins with a table is no data set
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
    if (!err && s->converter.iconv) err = read_block(s, (struct slice){block, 0}, false, true);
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
                       .choice = options->columns,
                       .raw = options->raw,
                       .pieces.split = options->tested ? "test" : "train",
                       .text = -1};
    const uint64_t before = out->size, documents = talks->documents;
    s.document = (struct document){
        .talks = talks, .choice = &s.choice, .totals = &summary->rows, .left_out = &summary->left_out, .text = -1};
    s.choice.speaker = talks->speaker != NULL;
    why[0] = summary->rows.missing[0] = 0;
    enum core_err err = unpack_open(&s.packed, fd, s.raw);
    if (!err) err = read_all(&s);
    const int number = out->err ? out->number : errno;
    if (!err) err = out->err;
    unpack_close(s.packed);
    if (s.text >= 0) close(s.text);
    converter_close(&s.converter);
    text_buffer_free(&s.rest);
    free(s.pdf.bytes);
    free(s.pdf.starts);
    out->page = out->further = 0;
    text_buffer_free(&s.pieces.bytes);
    text_buffer_free(&s.whatsapp.text);
    data_table_close(&s.table);
    labelled_close(&s.labelled);
    page_end(&s.page);
    talks_drop(talks);
    if (err && !why[0]) snprintf(why, SOURCE_WHY, "%s", unpack_why(err, number));
    if (err) return err;
    summary->files++;
    summary->documents += talks->documents - documents;
    summary->forms[s.plain ? FORM_TEXT : s.parquet ? FORM_PARQUET : s.form]++;
    summary->bytes += out->size - before;
    summary->mistakes += s.mistakes;
    summary->western += s.western;
    return CORE_ERR_OK;
}
