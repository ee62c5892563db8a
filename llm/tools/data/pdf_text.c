#include "llm/tools/data/pdf_text.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"
#include "llm/tools/data/pdf_contents.h"
#include "llm/tools/data/pdf_lines.h"
#include "llm/tools/data/pdf_margins.h"
#include "llm/tools/data/pdf_tables.h"
#include "llm/tools/data/pdf_words.h"
#include "tools/text/text_buffer.h"

enum {
    HEADING_LINES = 5,
    HEADING_BYTES = 300,
    LABEL_BYTES = 12,  // of "Antwort:"
    WORD_BYTES = 64,
    STEPS = 20,  // in a font size, of distances between lines
    SOFT_HYPHEN = 0xad,
};

struct writing {
    struct pdf_pages *d;
    struct pdf_text *out;
    uint32_t room;
    float step;       // font sizes from one line of a paragraph to the next
    bool hyphenated;  // words are divided at the ends of lines
};

static bool is_any(uint32_t point, const char *ascii)
{
    return point && point < 0x80 && strchr(ascii, (int)point);
}

static struct slice first_cell(const struct pdf_pages *d, const struct pdf_line *l)
{
    return pdf_cell_text(d, &d->cells[l->first]);
}

static struct slice first_word(struct slice text)
{
    const uint8_t *space = memchr(text.data + 1, ' ', text.size - 1);
    return (struct slice){text.data, space ? (size_t)(space - text.data) : text.size};
}

// ---- hyphens ----

static struct slice first_letters(struct slice text)
{
    uint32_t at = 0;
    for (uint32_t size; at < text.size && pdf_is_letter(utf8_point(text.data + at, &size));) at += size;
    return (struct slice){text.data, at};
}

// The letters before the hyphen that ends a text; empty without either.
static struct slice before_hyphen(struct slice text)
{
    const uint32_t last = pdf_last_point(text);
    if (last != '-' && last != 0x2010 && last != SOFT_HYPHEN) return (struct slice){0};
    const size_t end = text.size - (last == '-' ? 1 : last == SOFT_HYPHEN ? 2 : 3);
    for (text.size = end; text.size && end - text.size < WORD_BYTES && pdf_is_letter(pdf_last_point(text));) do
            text.size--;
        while ((text.data[text.size] & 0xc0) == 0x80);
    return (struct slice){text.data + text.size, end - text.size};
}

static uint64_t word_key(struct slice first, struct slice second, bool hyphen)
{
    return pdf_key(pdf_key(PDF_WORD, first) + hyphen, second);
}

static void note_words(struct pdf_pages *d, struct slice text)
{
    for (struct slice last = {0}; text.size;) {
        const struct slice word = first_letters(text);
        uint32_t size = 0;
        if (word.size) pdf_pages_note(d, pdf_key(PDF_WORD, word));
        if (word.size && last.size) pdf_pages_note(d, word_key(last, word, true));
        const uint32_t next = word.size < text.size ? utf8_point(text.data + word.size, &size) : 0;
        last = next == '-' || next == 0x2010 ? word : (struct slice){0};
        text = text_from(text, word.size + size);
    }
}

// 1 if the document has the two parts as one word, -1 if it has them with a hyphen, else 0.
static int spelling(const struct pdf_pages *d, struct slice first, struct slice second)
{
    return pdf_pages_noted(d, word_key(first, second, false)) - pdf_pages_noted(d, word_key(first, second, true));
}

// Does the hyphen that ends a text only divide a word? The spelling elsewhere decides, or else the document's habit.
static bool divides_word(const struct writing *w, struct slice text, struct slice next)
{
    const struct slice first = before_hyphen(text), second = first_letters(next);
    if (pdf_last_point(text) == SOFT_HYPHEN) return first.size && second.size;
    if (!first.size || !second.size) return false;
    const int known = spelling(w->d, first, second);
    return known ? known > 0 : w->hyphenated && pdf_is_lower(pdf_first_point(second));
}

// Finds the distance of lines, and whether words are divided: browsers and most word processors divide none.
static void study(struct writing *w)
{
    struct pdf_pages *d = w->d;
    uint32_t steps[2 * STEPS + 4] = {0}, most = 0;
    int64_t divided = 0, hyphens = 0;
    for (uint32_t i = 0; i < d->cell_count; i++) note_words(d, pdf_cell_text(d, &d->cells[i]));
    for (uint32_t i = 1; i < d->line_count; i++) {
        const struct pdf_line *l = &d->lines[i];
        const struct slice first = before_hyphen(pdf_last_cell(d, l - 1)), second = first_letters(first_cell(d, l));
        const float step = (l->y - l[-1].y) / l->style.size * STEPS;
        if (first.size && second.size) hyphens++, divided += spelling(d, first, second);
        // Only a line that goes on in lower case is surely within a paragraph.
        if (step >= STEPS && step < 2 * STEPS + 4)
            steps[(uint32_t)step] += second.size && pdf_is_lower(pdf_first_point(second)) ? 8 : 1;
    }
    for (uint32_t i = 0; i < 2 * STEPS + 4; i++)
        if (steps[i] > steps[most]) most = i;
    w->step = (float)(most > STEPS + 3 ? most + 1 : STEPS + 4) / STEPS;
    w->hyphenated = divided ? divided > 0 : hyphens > 2 && 30 * hyphens > d->line_count;
}

// ---- paragraphs ----

static bool same_size(const struct pdf_line *a, const struct pdf_line *b)
{
    return fabsf(a->style.size - b->style.size) < 0.07f * a->style.size;
}

static bool is_unspaced(uint32_t point)  // Thai, Chinese, Japanese
{
    return (point >= 0xe00 && point < 0xf00) || (point >= 0x2e80 && point < 0xa000) ||
           (point >= 0xff00 && point < 0xfff0);
}

static bool ends_sentence(uint32_t point)
{
    return is_any(point, ".!?:") || point == 0x3002;
}

// Does the line stand right below the one before it?
static bool is_below(const struct writing *w, const struct pdf_line *l)
{
    const float size = l->style.size > l[-1].style.size ? l->style.size : l[-1].style.size;
    return l->column == l[-1].column && l->y - l[-1].y < (w->step + 0.2f) * size;
}

static bool begins_item(const struct pdf_pages *d, const struct pdf_line *l)
{
    const struct slice word = first_word(first_cell(d, l));
    const uint32_t first = pdf_first_point(word), last = pdf_last_point(word);
    if (pdf_is_lower(first) && word.size > 2) return false;
    return pdf_is_list_mark(word) || (last == ':' && word.size <= LABEL_BYTES);
}

// Does the line continue the one before it, at whose end its first word had no room?
static bool is_wrapped(const struct writing *w, uint32_t line)
{
    const struct pdf_pages *d = w->d;
    if (line == 0 || line == d->line_count) return false;
    const struct pdf_line *l = &d->lines[line], *above = l - 1;
    const uint32_t first = pdf_first_point(first_cell(d, l)), last = pdf_last_point(pdf_last_cell(d, above));
    const float size = above->style.size, word = is_unspaced(first) ? 2 * size : d->cells[l->first].first;
    const bool code = l->style.fixed && above->style.fixed && !d->body.fixed;
    const bool open = last == '-' || last == 0x2013;
    if (code || (begins_item(d, l) && !(open && pdf_is_digit(first))) || fabsf(l->style.size - size) > 0.2f * size)
        return false;
    if (l->column == above->column ? !is_below(w, l) : ends_sentence(last) || !same_size(l, above)) return false;
    if (pdf_is_lower(first) && before_hyphen(pdf_last_cell(d, above)).size) return true;
    // The edge may be that of a line that is too long.
    const float free = above->edge - above->right;
    const bool goes_on = pdf_is_lower(first) && !ends_sentence(last) && free < (above->edge - above->begin) / 4;
    if ((free > size + word && !goes_on) || above->right - above->left < 8 * size) return false;
    // The longest of a page's short lines only seems full.
    const bool filled = above->narrow || above->edge + 5 * size > d->pages[above->page].width - above->begin;
    return pdf_is_lower(first) || (filled && l->style.bold == above->style.bold);
}

// ---- headings ----

// "2.4 Title", but neither "2.5 kg" nor a date.
static bool is_numbered(const struct pdf_pages *d, const struct pdf_line *l)
{
    const struct slice cell = first_cell(d, l), number = first_word(cell);
    size_t parts = 0, digits = 0;
    for (size_t i = 0; i < number.size; i++) {
        digits = pdf_is_digit(number.data[i]) ? digits + 1 : 0;
        if (digits > 2 || (!digits && number.data[i] != '.')) return false;
        parts += digits == 1;
    }
    if (parts < 2 || (number.size + 1 >= cell.size && l->count == 1)) return false;
    const uint32_t next = pdf_first_point(number.size + 1 < cell.size ? text_from(cell, number.size + 1)
                                                                      : pdf_cell_text(d, &d->cells[l->first + 1]));
    return pdf_is_letter(next) && !pdf_is_lower(next);
}

// Has a bookmark of their page these lines as its title, with or without their first word, which may be "A.1"?
static bool is_bookmarked(const struct pdf_pages *d, const struct pdf_line *l, uint32_t count)
{
    const uint64_t kind = PDF_BOOKMARK + l->page;
    const struct slice word = first_word(first_cell(d, l));
    uint64_t whole = kind, rest = kind;
    for (uint32_t i = l->first; i < l[count - 1].first + l[count - 1].count; i++) {
        const struct slice text = pdf_cell_text(d, &d->cells[i]);
        whole = pdf_key(whole, text);
        rest = pdf_key(rest, text_from(text, i == l->first ? word.size : 0));
    }
    const bool number = word.size == 1 || memchr(word.data, '.', word.size);
    return whole != kind && (pdf_pages_noted(d, whole) || (number && rest != kind && pdf_pages_noted(d, rest)));
}

// One text, perhaps behind its number: no row of a table.
static bool is_one_text(const struct pdf_pages *d, const struct pdf_line *l)
{
    const struct pdf_cell *cells = d->cells + l->first;
    size_t bytes = cells->size;
    bool letters = pdf_key(0, pdf_cell_text(d, cells)) != 0;
    for (uint32_t i = 1; i < l->count; i++) {
        const bool number = i == 1 && cells->size <= LABEL_BYTES &&
                            (cells->size == 1 || !pdf_is_letter(pdf_last_point(pdf_cell_text(d, cells))));
        if (!number && cells[i].left - cells[i - 1].right > 1.5f * l->style.size) return false;
        bytes += cells[i].size;
        letters |= pdf_key(0, pdf_cell_text(d, &cells[i])) != 0;
    }
    return letters && bytes > 1 && bytes <= HEADING_BYTES;
}

static bool goes_on_heading(const struct writing *w, const struct pdf_line *l, bool large)
{
    const bool full = l[-1].right + 2 * l->style.size > l->edge && l->left <= l[-1].left;
    const bool near = l->column == l[-1].column && l->y - l[-1].y < (full ? 2.4f : 1.7f) * l->style.size;
    if (!same_size(l, l - 1) || is_numbered(w->d, l)) return false;
    return large ? near : is_below(w, l) && (l->style.bold == l[-1].style.bold || l->style.fixed);
}

// The number of lines of the heading that begins with a line; 0: it is none.
static uint32_t heading_lines(const struct writing *w, uint32_t line)
{
    const struct pdf_pages *d = w->d;
    const struct pdf_line *l = &d->lines[line];
    const bool large = l->style.size > PDF_LARGER * d->body.size, bold = l->style.bold && !d->body.bold;
    const bool apart = line == 0 || !same_size(l, l - 1) || l->style.bold != l[-1].style.bold ||
                       !(large ? goes_on_heading(w, l, true) && !is_bookmarked(d, l, 1) : is_below(w, l));
    const bool numbered = is_numbered(d, l);
    uint32_t count = 1, bytes = 0;
    if (!is_one_text(d, l) || d->cells[l->first].aside || (!apart && !(bold && numbered))) return 0;
    while (count <= HEADING_LINES && line + count < d->line_count && goes_on_heading(w, l + count, large)) count++;
    for (uint32_t n = count; n > 0 && d->outlined; n--)
        if (n <= HEADING_LINES && is_bookmarked(d, l, n) && (large || !is_wrapped(w, line + n)) &&
            (large || bold || pdf_last_point(pdf_last_cell(d, l + n - 1)) != '.'))
            return n;
    if (!large && !bold && ends_sentence(pdf_last_point(pdf_last_cell(d, l + count - 1))) &&
        (pdf_last_point(pdf_last_cell(d, l + count - 1)) != '?' || count > HEADING_LINES))
        count = 1;  // its text follows at once
    if (count > HEADING_LINES || (!large && is_wrapped(w, line + count))) return 0;
    for (uint32_t i = l->first; i < l[count - 1].first + l[count - 1].count; i++) bytes += d->cells[i].size + 1;
    const uint32_t last = pdf_last_point(pdf_last_cell(d, l + count - 1));
    if (bytes > HEADING_BYTES || (is_any(last, ".,;:") && !(numbered && (large || bold))) || last == 0x3002) return 0;
    if (large || (bold && (numbered || last == '?' || !d->outlined))) return count;
    const bool listed = line + count < d->line_count && is_below(w, l + count) && is_numbered(d, l + count);
    return numbered && !listed && !d->outlined && !l->style.fixed ? count : 0;
}

// A search shows what stands below headings. So large or bold lines with nothing below them, as on a title page or a
// poster, are text. A chapter's title is followed by a smaller one.
static bool heads_nothing(const struct writing *w, uint32_t line, uint32_t count)
{
    const struct pdf_line *l = &w->d->lines[line], *next = l + count;
    if (is_numbered(w->d, l) || is_bookmarked(w->d, l, count)) return false;
    if (line + count == w->d->line_count) return true;
    return heading_lines(w, line + count) && (l->page == 0 || same_size(l, next));
}

// ---- writing ----

static void put(struct writing *w, const void *bytes, size_t size)
{
    struct pdf_text *t = w->out;
    t->bytes = pdf_pages_grow(t->bytes, &w->room, t->size + size, 1);
    if (size) memcpy(t->bytes + t->size, bytes, size);
    t->size += (uint32_t)size;
}

// Ends the line; `count` 2: and adds an empty one.
static void end_line(struct writing *w, uint32_t count)
{
    const struct pdf_text *t = w->out;
    for (uint32_t i = 1; i <= count && t->size; i++)
        if (t->size < i || t->bytes[t->size - i] != '\n') put(w, "\n", 1);
}

static void begin_page(struct writing *w, uint32_t page)
{
    while (w->out->pages <= page) w->out->starts[w->out->pages++] = w->out->size;
}

// Writes a cell's text, with a tab for a dotted leader within it.
static void put_cell(struct writing *w, const struct pdf_cell *c)
{
    const struct slice text = pdf_cell_text(w->d, c);
    size_t from = 0;
    for (size_t at = 0; at < text.size; at++) {
        if (text.data[at] != '.' || (at && text.data[at - 1] == '.') || (at > 1 && text.data[at - 2] == '.')) continue;
        const size_t size = pdf_leader_size(text_from(text, at));
        if (!size) continue;
        put(w, text.data + from, at - from - (at > from && text.data[at - 1] == ' '));
        if (at && at + size < text.size) put(w, "\t", 1);
        from = at + size;
        at = from - 1;
    }
    put(w, text.data + from, text.size - from);
}

// Writes what stands between the end of a line and the text that continues it. Only a hyphen between letters may go:
// "10-" and "12" are "10-12".
static void join(struct writing *w, struct slice text, struct slice next)
{
    const uint32_t last = pdf_last_point(text), first = pdf_first_point(next);
    const uint8_t *space = memrchr(text.data, ' ', text.size), *word = space ? space : text.data;
    const bool address =
        last == '.' && pdf_is_lower(first) && memchr(word, '/', (size_t)(text.data + text.size - word));
    const bool dash = address || last == '-' || last == 0x2010 || last == 0x2013 || last == 0x2014 || last == '/';
    uint8_t bytes[4];
    const uint32_t size = utf8_write(bytes, last);
    if (divides_word(w, text, next))
        w->out->size -= size;
    else if (dash ? text.size == size || text.data[text.size - size - 1] == ' '
                  : !is_unspaced(last) || !is_unspaced(first))
        put(w, " ", 1);
}

static void put_line(struct writing *w, const struct pdf_line *l, bool continued)
{
    const struct pdf_cell *cells = w->d->cells + l->first;
    if (continued) join(w, pdf_last_cell(w->d, l - 1), first_cell(w->d, l));
    begin_page(w, l->page);
    for (uint32_t i = 0; i < l->count; i++) {
        if (i) put(w, " ", 1);
        put_cell(w, &cells[i]);
    }
}

static void put_row(struct writing *w, const struct pdf_table *t, uint32_t first, uint32_t end)
{
    const struct pdf_pages *d = w->d;
    const struct pdf_cell *cells = d->cells + d->lines[first].first;
    const uint32_t count = d->lines[end - 1].first + d->lines[end - 1].count - d->lines[first].first;
    for (uint32_t column = 0, tabs = 0; column < t->count; column++, tabs++) {
        const struct pdf_cell *last = NULL;
        for (const struct pdf_cell *c = cells; c < cells + count; c++) {
            if (pdf_table_column(t, c) != column) continue;
            for (; tabs; tabs--) put(w, "\t", 1);
            if (last && pdf_cells_level(last, c))
                put(w, " ", 1);
            else if (last)
                join(w, pdf_cell_text(d, last), pdf_cell_text(d, c));
            put_cell(w, last = c);
        }
    }
}

// A prompt or a comment in code isn't a heading.
static void indent_mark(struct writing *w, const struct pdf_line *l)
{
    if (first_cell(w->d, l).data[0] == '#') put(w, "    ", 4);
}

// Writes the heading, table or line of text that begins with a line, and returns the line behind it.
static uint32_t put_part(struct writing *w, uint32_t line)
{
    const struct pdf_line *l = &w->d->lines[line];
    struct pdf_table table;
    const uint32_t heading = heading_lines(w, line);
    if (heading) {
        end_line(w, 2);
        begin_page(w, l->page);
        if (!heads_nothing(w, line, heading)) put(w, "# ", 2);
        for (uint32_t i = 0; i < heading; i++) put_line(w, l + i, i > 0);
        end_line(w, 2);
        return line + heading;
    }
    if (pdf_table_find(w->d, line, &table)) {
        end_line(w, 2);
        begin_page(w, l->page);
        for (uint32_t end; line < table.end; line = end) {
            end = pdf_table_row_end(w->d, &table, line);
            indent_mark(w, &w->d->lines[line]);
            put_row(w, &table, line, end);
            end_line(w, end == table.end ? 2 : 1);
        }
        return line;
    }
    const bool indented = line && l->left > l[-1].left + l->style.size / 2 && !l->style.fixed;
    end_line(w, line && is_below(w, l) && !(indented && l[-1].left < l->begin + 1) ? 1 : 2);
    begin_page(w, l->page);
    indent_mark(w, l);
    put_line(w, l, false);
    while (is_wrapped(w, ++line) && !heading_lines(w, line) && !pdf_table_find(w->d, line, &table))
        put_line(w, &w->d->lines[line], true);
    return line;
}

enum core_err pdf_text_make(struct slice words, struct slice fonts, struct pdf_text *out, struct left_out *left_out)
{
    struct pdf_pages d;
    struct writing w = {.d = &d, .out = out};
    *out = (struct pdf_text){0};
    pdf_pages_open(&d);
    enum core_err err = pdf_words_read(&d, words, fonts);
    if (!err) {
        left_out->counts[LEFT_OUT_HEADER] += pdf_margins_drop(&d);
        pdf_lines_make(&d);
        left_out->counts[LEFT_OUT_CONTENTS] += pdf_contents_drop(&d);
        for (uint32_t i = 0; i < d.page_count; i++) left_out->counts[LEFT_OUT_EMPTY_PAGE] += !d.pages[i].count;
        study(&w);
        out->starts = calloc(d.page_count + 1, sizeof *out->starts);
        check(out->starts);
        for (uint32_t line = 0; line < d.line_count;) line = put_part(&w, line);
        end_line(&w, 1);
    }
    pdf_pages_close(&d);
    return err;
}
