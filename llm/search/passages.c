#include "llm/search/passages.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/text/documents.h"
#include "core/utf8.h"
#include "llm/search/sentences.h"
#include "llm/search/table_rows.h"

enum { PROSE_LEAST = PASSAGE_PROSE / 2, SHORT_LINE = 60, HEADING_PART = 4 };

// The document that is being read.
struct place {
    struct slice heading, question;
    uint32_t source, row;
    bool old;                      // CUTTING_1_0
    bool marked, fenced;           // the text has several Markdown headings; the line is in a block of code
    struct slice columns, header;  // of a table that the last piece of text ended with
};

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static struct slice without_end(struct slice s)
{
    while (s.size && is_space(s.data[s.size - 1])) s.size--;
    return s;
}

static struct slice trimmed(struct slice s)
{
    while (s.size && is_space(s.data[0])) s = (struct slice){s.data + 1, s.size - 1};
    return without_end(s);
}

static enum core_err add_passage(struct passages *p, struct passage added)
{
    if (p->count == PASSAGES_MAX) {
        p->full = true;
        return CORE_ERR_OK;
    }
    if (p->count == p->capacity) {
        const uint32_t capacity = p->capacity ? 2 * p->capacity : 64;
        struct passage *grown = realloc(p->items, capacity * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        p->items = grown;
        p->capacity = capacity;
    }
    p->items[p->count++] = added;
    return CORE_ERR_OK;
}

static enum core_err add(struct passages *p, const struct place *at, struct slice text)
{
    text = trimmed(text);
    if (!text.size) return CORE_ERR_OK;
    const struct passage *last = p->count ? &p->items[p->count - 1] : NULL;
    const bool continues = last && !last->cells && at->heading.size && last->heading.data == at->heading.data;
    return add_passage(p, (struct passage){.question = at->question,
                                           .heading = at->heading,
                                           .text = text,
                                           .continues = continues,
                                           .source = at->source,
                                           .row = at->row});
}

// ---- prose ----

static struct slice line_of(struct slice text)
{
    const uint8_t *end = text.size ? memchr(text.data, '\n', text.size) : NULL;
    return (struct slice){text.data, end ? (size_t)(end - text.data) : text.size};
}

static bool ends_with(struct slice text, const char *end)
{
    const size_t size = strlen(end);
    return text.size > size && memcmp(text.data + text.size - size, end, size) == 0;
}

static bool is_question(struct slice line)
{
    line = trimmed(line);
    return ends_with(line, "?") || ends_with(line, "\xef\xbc\x9f") /* Chinese */ ||
           ends_with(line, "\xd8\x9f") /* Arabic */;
}

// Does the line begin or end a block of code in Markdown?
static bool is_fence(struct slice line)
{
    size_t marks = 0;
    while (marks < line.size && line.data[marks] == '`') marks++;
    return marks >= 3 && !memchr(line.data + marks, '`', line.size - marks);
}

static bool is_marked(const struct place *at, struct slice line)
{
    if (at->old) line = trimmed(line);
    return line.size && line.data[0] == '#';
}

// A Markdown heading; a question whose answer follows; a short line without a full stop above a table, or between empty
// lines in a text without Markdown headings. `after`: the text behind the line.
static bool is_heading(const struct place *at, struct slice line, struct slice after, bool begins,
                       struct slice *heading)
{
    struct slice text = trimmed(line);
    const bool marked = is_marked(at, line);
    while (text.size && text.data[0] == '#') text = (struct slice){text.data + 1, text.size - 1};
    *heading = text = trimmed(text);
    if (!text.size || at->fenced || text.size > (marked && !at->old ? PASSAGE_PROSE : PASSAGE_HEADING)) return false;
    if (marked && !at->old) return true;
    const struct slice next = line_of(after);
    if (begins && is_question(text)) return trimmed(after).size && !is_question(next);
    return marked || (begins && text.size < SHORT_LINE && !strchr(".!?,;", text.data[text.size - 1]) &&
                      (table_row_begins(next) || (!at->marked && !trimmed(next).size && trimmed(after).size)));
}

// Where CUTTING_1_0 cuts a paragraph that is too long: behind the last Latin sentence, word or character that fits.
static size_t old_cut(struct slice text)
{
    size_t end = PASSAGE_PROSE;
    for (size_t i = end; i > PROSE_LEAST; i--)
        if (is_space(text.data[i]) && strchr(".!?\n", text.data[i - 1]) && text.data[i - 1]) return i;
    for (size_t i = end; i > PROSE_LEAST; i--)
        if (is_space(text.data[i])) return i;
    while (end > PASSAGE_PROSE - 4 && (text.data[end] & 0xc0) == 0x80) end--;
    return end;
}

static enum core_err add_long(struct passages *p, const struct place *at, struct slice text)
{
    enum core_err err = CORE_ERR_OK;
    text = trimmed(text);
    while (!err && text.size > PASSAGE_PROSE) {
        const size_t size = at->old ? old_cut(text) : sentences_cut(text, PASSAGE_PROSE);
        err = add(p, at, (struct slice){text.data, size});
        text = trimmed((struct slice){text.data + size, text.size - size});
    }
    return err ? err : add(p, at, text);
}

// The rest of a text behind its first line.
static struct slice behind(struct slice text, struct slice line)
{
    const size_t size = line.size + (line.size < text.size);
    return (struct slice){text.data + size, text.size - size};
}

// Takes the rows of a table off the beginning of a text, with short lines between them that name its parts.
static enum core_err add_table(struct passages *p, struct place *at, struct slice *text)
{
    struct passage row = {
        .columns = at->columns, .header = at->header, .cells = true, .source = at->source, .row = at->row};
    for (enum core_err err = CORE_ERR_OK; text->size;) {
        const struct slice line = line_of(*text), after = behind(*text, line), next = line_of(after);
        struct slice heading;
        if (!table_row_begins(line)) {
            if (!table_row_begins(next) || !is_heading(at, line, after, true, &heading)) break;
            at->heading = heading;
        } else if (!row.columns.size && table_row_names(line, next) && (at->old || table_row_heads(line, row.header))) {
            row.columns = row.header = line;
        } else {
            row.heading = at->heading;
            row.text = line;
            if ((err = add_passage(p, row))) return err;
            if (!row.columns.size && table_row_heads(line, row.header)) row.header = line;
        }
        *text = after;
    }
    const bool goes_on = !text->size && !at->old;
    at->columns = goes_on ? row.columns : (struct slice){0};
    at->header = goes_on ? row.header : (struct slice){0};
    return CORE_ERR_OK;
}

// A heading, and whether it is a short line without text so far. In a list of such lines each looks like a heading, and
// is a passage below the one above it.
struct title {
    struct slice above;
    bool bare;
};

// Adds what stands before a new heading.
static enum core_err end_section(struct passages *p, struct place *at, struct title *t, struct slice text,
                                 struct slice line, struct slice heading)
{
    const struct place title = {.heading = t->above, .source = at->source, .row = at->row};
    const bool listed = t->bare && !trimmed(text).size;
    const enum core_err err = listed ? add(p, &title, at->heading) : add_long(p, at, text);
    *t = (struct title){at->heading, trimmed(line).data[0] != '#' && !is_question(heading)};
    at->heading = heading;
    return err;
}

// A single one is the title of a text whose other headings may be plain lines.
static bool has_marked_headings(struct slice text)
{
    const size_t mark = strlen(DOCUMENT_ALL_MARKED);
    if (text.size >= mark && memcmp(text.data, DOCUMENT_ALL_MARKED, mark) == 0) return true;
    unsigned count = 0;
    for (; text.size && count < 2; text = behind(text, line_of(text))) count += text.data[0] == '#';
    return count == 2;
}

// Paragraphs are joined while they fit into one passage.
static enum core_err add_prose(struct passages *p, struct place *at, struct slice text)
{
    struct title title = {0};
    size_t from = 0, ends = 0;         // the present passage
    bool begins = true, apart = true;  // the line stands behind an empty one; .. or behind a whole sentence or title
    // A long table arrives in several pieces.
    enum core_err err = at->header.size ? add_table(p, at, &text) : CORE_ERR_OK;
    at->marked |= !at->old && has_marked_headings(text);
    for (size_t next = 0; !err && next < text.size;) {
        struct slice rest = {text.data + next, text.size - next}, heading;
        const struct slice line = line_of(rest), after = behind(rest, line);
        const size_t here = next;
        const bool empty = !trimmed(line).size;
        next = text.size - after.size;
        at->fenced ^= !at->old && is_fence(line);
        if (table_row_begins(line) && table_row_begins(line_of(after))) {
            err = add_long(p, at, (struct slice){text.data + from, here - from});
            if (!err) err = add_table(p, at, &rest);
            from = ends = next = text.size - rest.size;
            title.bare = false;
        } else if (!empty && is_heading(at, line, after, begins || (apart && is_question(line)), &heading)) {
            err = end_section(p, at, &title, (struct slice){text.data + from, here - from}, line, heading);
            from = ends = next;
        } else if (empty) {
            if (here - from > PASSAGE_PROSE && ends > from) {
                err = add_long(p, at, (struct slice){text.data + from, ends - from});
                from = ends;
            }
            ends = here;
        }
        begins = empty;
        apart = empty || line.size < SHORT_LINE || strchr(".!?:", line.data[line.size - 1]);
    }
    if (!err && text.size - from > PASSAGE_PROSE && ends > from) {
        err = add_long(p, at, (struct slice){text.data + from, ends - from});
        from = ends;
    }
    return err ? err : add_long(p, at, (struct slice){text.data + from, text.size - from});
}

// ---- documents ----

static bool is_answer(struct slice role)
{
    return role.size == 9 && memcmp(role.data, "assistant", 9) == 0;
}

enum core_err passages_add(struct passages *p, struct slice documents, uint32_t source, enum passage_cutting cutting)
{
    struct reader r;
    struct document_piece piece;
    struct place at = {.source = source, .row = 1, .old = cutting == CUTTING_1_0};
    uint32_t paged = p->count;
    enum core_err err = CORE_ERR_OK;
    // Only the first of several files that were written together begins with the format's name.
    if (documents.size && documents.data[0] > DOCUMENT_END)
        err = documents_open(&r, documents);
    else
        r = reader_over(documents.data, documents.size);
    while (!err && documents_next(&r, &piece)) {
        if (piece.kind == DOCUMENT_END) {
            for (; paged < p->count; paged++) p->items[paged].page = documents_page(&piece, p->items[paged].text.data);
            at = (struct place){.source = source, .row = at.row + 1, .old = at.old};
        } else if (piece.kind == DOCUMENT_TEXT) {
            err = add_prose(p, &at, without_end(piece.text));
        } else if (is_answer(piece.role) && at.question.size) {
            err = add(p, &at, piece.text);
            at.question = (struct slice){0};
        } else {
            at.question = trimmed(piece.text);
        }
    }
    return err ? err : r.failed ? CORE_ERR_MALFORMED : CORE_ERR_OK;
}

void passages_trim(struct passages *p)
{
    struct passage *fits = p->count ? realloc(p->items, p->count * sizeof *fits) : NULL;
    if (!fits) return;
    p->items = fits;
    p->capacity = p->count;
}

void passages_free(struct passages *p)
{
    free(p->items);
    *p = (struct passages){0};
}

// Appends what fits into `room` bytes.
static size_t append(uint8_t *out, size_t size, size_t room, struct slice text)
{
    size_t fits = text.size < room - size ? text.size : room - size;
    while (fits && fits < text.size && (text.data[fits] & 0xc0) == 0x80) fits--;
    memcpy(out + size, text.data, fits);
    return size + fits;
}

size_t passage_text(const struct passage *p, uint8_t *out, size_t room)
{
    return p->cells ? table_row_write(p->columns, p->text, out, room) : append(out, 0, room, p->text);
}

size_t passage_text_size(const struct passage *p)
{
    return p->cells ? table_row_size(p->columns, p->text) : p->text.size;
}

// Appends a title or a name, and what separates it from the text.
static size_t append_lead(uint8_t *out, size_t size, struct slice lead, bool question)
{
    if (!lead.size || size >= PASSAGE_PROSE) return size;
    size = append(out, size, PASSAGE_PROSE, lead);
    if (!question && size && out[size - 1] != '?') out[size++] = ':';
    out[size++] = ' ';
    return size;
}

// A short later piece stands without its heading, or it would be nearer to that than the section's beginning.
static size_t append_titled(const struct passage *p, uint8_t *out, size_t size)
{
    if (p->question.size)
        size = append_lead(out, size, p->question, true);
    else if (!p->continues || p->text.size >= HEADING_PART * p->heading.size)
        size = append_lead(out, size, p->heading, false);
    if (p->columns.size) size = append_lead(out, size, table_row_first(p->columns), true);
    return size + passage_text(p, out + size, PASSAGE_SUBJECT - size);
}

size_t passage_subject(const struct passage *p, uint8_t *out)
{
    return p->cells ? table_row_write((struct slice){0}, p->text, out, PASSAGE_SUBJECT) : append_titled(p, out, 0);
}

size_t passage_statement(const struct passage *p, struct slice name, uint8_t *out)
{
    return append_titled(p, out, append_lead(out, 0, name, false));
}
