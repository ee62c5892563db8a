#include "llm/tools/data/lines.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"
#include "llm/tools/data/labels.h"
#include "llm/tools/data/list_numbers.h"
#include "llm/tools/data/rows.h"
#include "llm/tools/data/styled.h"
#include "llm/tools/data/text_table.h"

enum {
    FLOWS = 8,
    PIECE = 1 << 16,          // bytes that are written at once, up to a paragraph's end ..
    KEPT_MOST = 1 << 22,      // .. and without one; a table with a longer row ends there
    REPEATED_MOST = 1 << 26,  // bytes of merged and repeated cells
    CELL_MOST = 1 << 11,      // bytes; a longer cell with several paragraphs is a part of the page's layout
};

struct flow {
    struct styled styled;
    struct text_buffer boxes;  // that follow the paragraph
    // Before the next text.
    unsigned breaks;
    bool space;
    char label[LIST_LABEL];
    bool any, used;  // the flow has text; the paragraph has, from `paragraph` on
    size_t paragraph;
    unsigned rank;         // of the paragraph as a heading; 0: none
    bool headed, section;  // a heading has ended; text has followed it
    // If the flow is a cell.
    bool cell;
    struct text_cell_span span;
    // The table in the flow.
    struct text_table *table;  // NULL: none is open
    bool behind_table;         // the last line is a table's
    bool layout;               // the row's cells aren't values
    bool pairs;                // it has questions and answers in these columns
    struct columns columns;
};

struct lines {
    struct document *document;
    struct written *out;
    struct flow flows[FLOWS], *flow;
    unsigned flat;  // open tables and asides that have no flows, since they are too deep or too large
    uint64_t line;  // ends that are written
    uint64_t spare;
    struct text_buffer notes;
};

struct lines *lines_open(struct document *d, struct written *out)
{
    struct lines *l = calloc(1, sizeof *l);
    check(l);
    l->document = d;
    l->out = out;
    l->flow = l->flows;
    l->spare = REPEATED_MOST;
    return l;
}

// ---- paragraphs ----

static void flush(struct lines *l)
{
    struct flow *f = l->flows;
    styled_settle(&f->styled);
    l->line += text_count_of(text_buffer_from(&f->styled.text, 0), '\n');
    written_more(l->out, text_buffer_from(&f->styled.text, 0));
    f->styled.text.size = f->paragraph = 0;
}

static void note_heading(struct lines *l, unsigned rank)
{
    if (l->out == l->document->talks->out) return;
    flush(l);
    labelled_headings_add(&l->document->headings, l->line + 1, rank);
}

// Writes what stands before the next text.
static void begin_text(struct lines *l, struct flow *f)
{
    if (f->rank && !f->used) f->breaks = 2;
    const bool searched_page = f == l->flows && l->document->marked && l->document->talks->quoted;
    if (searched_page && !f->any) written_more(l->out, text_slice(DOCUMENT_ALL_MARKED));
    if (f->any && f->breaks > 0)
        styled_put(&f->styled, text_slice(f->breaks > 1 ? "\n\n" : "\n"));
    else if (f->used && f->space && !text_ends(text_buffer_from(&f->styled.text, 0), " "))
        styled_put(&f->styled, text_slice(" "));
    if (f == l->flows && f->rank && !f->used) note_heading(l, f->rank);
    if (f == l->flows && f->styled.text.size > (f->breaks > 1 ? PIECE : KEPT_MOST)) flush(l);
    if (!f->used) f->paragraph = f->styled.text.size;
    if (f == l->flows && f->rank && !f->used && l->document->marked)
        styled_put(&f->styled, text_slice(&"###### "[f->rank < 6 ? 6 - f->rank : 0]));
    if (f->label[0]) styled_put(&f->styled, text_slice(f->label));
    if (f->label[0]) styled_put(&f->styled, text_slice(" "));
    f->section |= f->headed;
    f->any = f->used = true;
    f->space = f->behind_table = false;
    f->breaks = 0;
    f->label[0] = 0;
}

static void add_break(struct flow *f, unsigned count)
{
    if (f->breaks < count) f->breaks = count;
}

// Adds text that stands on lines of its own.
static void add_block(struct lines *l, struct flow *f, struct slice text)
{
    if (text.size == 0) return;
    add_break(f, 1);
    begin_text(l, f);
    styled_put(&f->styled, text);
    f->used = false;
    f->breaks = 1;
}

// Ends the open tables if they hold too much. Their further cells are lines.
static void limit_tables(struct lines *l)
{
    size_t size = 0;
    for (const struct flow *f = l->flow; f->cell; f--) size += f->styled.text.size + f[-1].table->text.size;
    if (size <= KEPT_MOST) return;
    unsigned flat = l->flat;
    for (l->flat = 0; l->flow->cell; flat++) lines_table_end(l);
    l->flat = flat;
}

void lines_text(struct lines *l, const struct look *look, struct slice text)
{
    static const struct look plain;
    if (!look) look = &plain;
    if (text.size == 0 || styled_skips(&l->flow->styled, look, text, l->document->left_out)) return;
    if (l->flow->cell) limit_tables(l);
    begin_text(l, l->flow);
    styled_add(&l->flow->styled, look, text, l->document->left_out);
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

void lines_words(struct lines *l, const struct look *look, struct slice text)
{
    for (size_t at = 0, end; at < text.size; at = end) {
        const bool space = is_space(text.data[at]);
        for (end = at + 1; end < text.size && is_space(text.data[end]) == space;) end++;
        if (!space)
            lines_text(l, look, (struct slice){text.data + at, end - at});
        else if (!look || look_is_shown(look))
            l->flow->space = true;
    }
}

void lines_heading(struct lines *l, unsigned rank)
{
    l->flow->rank = rank;
}

void lines_label(struct lines *l, const char *label)
{
    snprintf(l->flow->label, LIST_LABEL, "%s", label);
}

void lines_break(struct lines *l, unsigned count)
{
    add_break(l->flow, count);
}

void lines_end(struct lines *l)
{
    struct flow *f = l->flow;
    // A table may number its rows by empty paragraphs.
    if (f->cell && f->label[0] && strcmp(f->label, "•") != 0) begin_text(l, f);
    if (f->used) add_break(f, f->rank ? 2 : 1);
    f->headed |= f->used && f->rank;
    f->used = f->space = f->styled.skipping = false;
    f->rank = 0;
    f->label[0] = 0;
    add_block(l, f, text_buffer_from(&f->boxes, 0));
    f->boxes.size = 0;
}

void lines_hide(struct lines *l)
{
    struct flow *f = l->flow;
    styled_settle(&f->styled);
    if (f->used) f->styled.text.size = f->paragraph;
    l->document->left_out->counts[LEFT_OUT_HIDDEN_TEXT] += f->used;
    f->styled.skipping = f->used;
    f->used = false;
    f->label[0] = 0;
}

// ---- flows ----

static void push(struct lines *l, bool cell)
{
    struct flow *f = ++l->flow;
    *f = (struct flow){.styled.text = f->styled.text, .boxes = f->boxes, .cell = cell, .span = {1, 1, false}};
    f->styled.text.size = f->boxes.size = 0;
}

// The text of the innermost flow, which ends; valid until the next one begins.
static struct slice pop(struct lines *l)
{
    if (l->flow->table) lines_table_end(l);
    lines_end(l);
    styled_settle(&l->flow->styled);
    l->flow--;
    return label_trimmed(text_buffer_from(&l->flow[1].styled.text, 0));
}

static bool has_room(struct lines *l)
{
    const bool room = !l->flat && l->flow < &l->flows[FLOWS - 1];
    l->flat += !room;
    if (!room) lines_break(l, 1);
    return room;
}

static bool ends_flat(struct lines *l)
{
    if (!l->flat) return false;
    l->flat--;
    lines_break(l, 1);
    return true;
}

void lines_aside(struct lines *l)
{
    if (has_room(l)) push(l, false);
}

void lines_aside_end(struct lines *l, bool note)
{
    if (ends_flat(l)) return;
    while (l->flow->cell) lines_table_end(l);
    if (l->flow == l->flows) return;
    const struct slice text = pop(l);
    struct text_buffer *to = note ? &l->notes : &l->flow->boxes;
    if (text.size > 0) text_buffer_add_line(to, text);
}

// ---- rows ----

// Ends the document's text, where conversations go to the same file.
static void end_document(struct lines *l)
{
    struct flow *f = l->flows;
    if (f->any) styled_put(&f->styled, text_slice("\n"));
    flush(l);
    f->any = f->used = false;
}

// False if the row is a text: it stands above the header, or is a title across the columns.
static bool write_pair(struct lines *l, struct columns_row row, bool title)
{
    char why[COLUMNS_WHY];
    struct flow *f = l->flow;
    struct document *d = l->document;
    struct columns named;
    size_t header;
    if (d->choice->question || d->choice->answer) return false;
    if ((f->pairs || f->table->row <= COLUMNS_HEADER_ROWS) && columns_find(&row, 1, d->choice, &named, &header, why) &&
        named.plain) {
        rows_note(d->totals, &row, 1, header, &named, true);
        f->columns = named;
        f->pairs = true;
        return true;
    }
    if (!f->pairs || title) return false;
    if (l->out == d->talks->out) {
        end_document(l);
        d->talks->documents += l->out->open;
        written_end(l->out, true);
    }
    if (!row_write(&f->columns, row, false, d->talks, why) && d->totals->broken++ == 0)
        snprintf(d->totals->first, sizeof d->totals->first, "row %llu of a table: %.60s",
                 (unsigned long long)f->table->row, why);
    talks_end(d->talks);
    return true;
}

static void write_values(struct lines *l, struct columns_row row)
{
    struct flow *f = l->flow;
    struct text_buffer *text = &f->styled.text;
    add_break(f, 1);
    begin_text(l, f);
    for (int i = 0; i < row.count; i++) {
        styled_put(&f->styled, text_slice(i > 0 ? "\t" : ""));
        size_t to = text->size;
        text_buffer_add(text, row.cells[i]);
        for (size_t k = 0; k < row.cells[i].size; k++) {
            const uint8_t c = row.cells[i].data[k];
            if (!is_space(c) || k == 0 || text->data[to - 1] != ' ') text->data[to++] = is_space(c) ? ' ' : c;
        }
        text->size = to;
    }
    f->used = false;
    f->breaks = 1;
}

void lines_row_end(struct lines *l, unsigned times)
{
    struct slice cells[TEXT_TABLE_COLUMNS];
    if (l->flat) lines_break(l, 1);
    lines_cell_end(l, 1);
    struct flow *f = l->flow;
    if (l->flat || !f->table || f->table->count == 0) return;
    const bool title = f->table->count == 1 && f->table->cells[0].columns > 1;
    const bool alone = f->table->count == 1;
    const struct columns_row row = text_table_row(f->table, cells, &l->spare);
    const bool layout = f->layout || (alone && row.count == 1);
    uint64_t size = (uint64_t)row.count;
    for (int i = 0; i < row.count; i++) size += cells[i].size;
    f->layout = false;
    for (unsigned k = 0; row.count > 0 && k < times && (k == 0 || size <= l->spare); k++) {
        if (k > 0) l->spare -= size;
        if (write_pair(l, row, title)) continue;
        if (!layout)
            write_values(l, row);
        else
            for (int i = 0; i < row.count; i++) add_block(l, f, cells[i]);
        f->behind_table = true;
    }
}

// ---- cells and tables ----

void lines_cell(struct lines *l)
{
    lines_cell_end(l, 1);
    if (l->flat || !l->flow->table)
        l->flow->space = true;
    else
        push(l, true);
}

void lines_cell_end(struct lines *l, unsigned times)
{
    const struct flow *cell = l->flow;
    if (l->flat || !cell->cell || cell->table) return;
    const struct slice text = pop(l);
    struct flow *f = l->flow;
    f->layout |= cell->section || (text.size > CELL_MOST && memchr(text.data, '\n', text.size));
    for (unsigned k = 0; k < times && (k == 0 || (text.size < l->spare && f->table->column < TEXT_TABLE_COLUMNS));
         k++) {
        if (k > 0) l->spare -= text.size + 1;
        text_table_cell(f->table, text, cell->span, &l->spare);
    }
}

void lines_cell_columns(struct lines *l, unsigned columns)
{
    if (!l->flat && columns > 0) l->flow->span.columns = columns;
}

void lines_cell_rows(struct lines *l, unsigned rows)
{
    if (!l->flat) l->flow->span.rows = rows;
}

void lines_cell_continues(struct lines *l)
{
    if (!l->flat) l->flow->span.continues = true;
}

void lines_table(struct lines *l)
{
    if (!l->flat && l->flow->table) lines_table_end(l);
    if (!has_room(l)) return;
    struct flow *f = l->flow;
    lines_end(l);
    if (f->behind_table) f->breaks = 2;  // its header is no row of the table before it
    f->table = calloc(1, sizeof *f->table);
    check(f->table);
    f->layout = f->pairs = false;
}

void lines_column(struct lines *l, bool narrow)
{
    struct text_table *t = l->flat ? NULL : l->flow->table;
    if (t && t->declared < TEXT_TABLE_COLUMNS) t->narrow[t->declared++] = narrow;
}

void lines_table_end(struct lines *l)
{
    if (ends_flat(l)) return;
    lines_row_end(l, 1);
    struct flow *f = l->flow;
    if (!f->table) return;
    text_table_close(f->table);
    free(f->table);
    f->table = NULL;
}

void lines_close(struct lines *l)
{
    l->flat = 0;
    while (l->flow > l->flows) lines_aside_end(l, false);
    lines_table_end(l);
    lines_end(l);
    if (l->notes.size > 0) lines_heading(l, 1);  // they are no part of the last section
    add_block(l, l->flow, text_buffer_from(&l->notes, 0));
    end_document(l);
    for (size_t i = 0; i < FLOWS; i++) {
        text_buffer_free(&l->flows[i].styled.text);
        text_buffer_free(&l->flows[i].boxes);
    }
    text_buffer_free(&l->notes);
    free(l);
}
