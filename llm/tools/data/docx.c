#include "llm/tools/data/docx.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"
#include "llm/tools/data/docx_styles.h"
#include "llm/tools/data/formula.h"
#include "llm/tools/data/list_numbers.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/package.h"
#include "llm/tools/data/text_table.h"

enum {
    NARROW = 100 /* twentieths of a point */,
    FIELDS = 32,
    FIELD_CODE = 8,
    NOTE_MARK = 24,
    NAMED_FOOTNOTE = 'f',
    NAMED_ENDNOTE = 'e'
};

// An open element. It inherits from the one around it.
struct word_element {
    struct look look;
    unsigned owner;      // depth of the paragraph or run whose properties these are; 0: none
    unsigned paragraph;  // its depth; 0: none
    bool mark;           // the properties are those of the paragraph's end
    bool text, code;     // its text is shown; is a field's instruction
    // Of a paragraph.
    bool begun;   // its label and rank are written
    bool joined;  // its end doesn't show, so the next paragraph continues it
};

struct word {
    struct archive *archive;
    struct lines *lines;
    uint64_t *left_out;  // counts
    struct docx_styles styles;
    struct word_element elements[MARKUP_DEPTH_MAX + 1];
    unsigned depth, skipped;  // `skipped`: depth of the element whose content isn't read; 0: none
    bool continued;           // the paragraph continues the one before it
    struct formula formula;
    // Open fields: an instruction, then its result.
    struct word_field {
        char code[FIELD_CODE];
        bool result, contents;
    } fields[FIELDS];
    unsigned field_count;
    unsigned choice, entry;  // of a form's list
    bool checked;            // a form's box
    unsigned notes[2];       // footnotes and endnotes so far
};

// ---- text ----

static void begin_paragraph(struct word *w)
{
    char label[LIST_LABEL];
    struct word_element *p = &w->elements[w->elements[w->depth].paragraph];
    if (p->begun) return;
    p->begun = true;
    if (w->continued) return;
    if (p->look.rank && p->look.rank != LOOK_BODY) lines_heading(w->lines, p->look.rank);
    if (!p->look.list) return;
    list_label_next(p->look.list, NULL, p->look.level ? p->look.level - 1u : 0, label);
    markup_spend(w->archive, strlen(label));
    lines_label(w->lines, label);
}

// An instruction may hold the results of other fields.
static bool is_in_unseen_field(const struct word *w)
{
    for (unsigned i = 0; i < w->field_count && i < FIELDS; i++)
        if (!w->fields[i].result || w->fields[i].contents) return true;
    return false;
}

static void put(struct word *w, const struct look *look, struct slice text)
{
    if (is_in_unseen_field(w)) return;
    if (look_is_shown(look)) begin_paragraph(w);
    if (w->formula.depth > 0 && look_is_shown(look))
        formula_text(&w->formula, text);
    else
        lines_text(w->lines, look, text);
}

static void put_symbol(struct word *w, const char **attributes)
{
    uint8_t bytes[4];
    struct look look = w->elements[w->depth].look;
    const char *font = markup_attribute(attributes, "font"), *code = markup_attribute(attributes, "char");
    const unsigned long point = code ? strtoul(code, NULL, 16) : 0;
    if (point < ' ' || point > 0xffff || (point >= 0xd800 && point < 0xe000)) return;
    look.font = font ? look_font_named(font) : LOOK_LETTERS;
    if (look.font == LOOK_LETTERS && point >> 8 == 0xf0) look.font = LOOK_PICTURES;
    put(w, &look, (struct slice){bytes, utf8_write(bytes, (uint32_t)point)});
}

// ---- notes ----

// A note is read if a reference to it is shown. Its number stands in brackets, since a raised one is an exponent.
static void put_reference(struct word *w, bool end, const char **attributes)
{
    char number[LIST_LABEL];
    const struct look *look = &w->elements[w->depth].look;
    const char *id = markup_attribute(attributes, "id");
    if (!id || is_in_unseen_field(w)) return;
    w->left_out[LEFT_OUT_HIDDEN_TEXT] += !look_is_shown(look);
    if (!look_is_shown(look)) return;
    char *mark = name_map_add(&w->styles.names, end ? NAMED_ENDNOTE : NAMED_FOOTNOTE, id, NOTE_MARK);
    if (markup_true(markup_attribute(attributes, "customMarkFollows"))) return;
    list_number_write(end ? LIST_LOWER_ROMAN : LIST_DECIMAL, ++w->notes[end], number);
    snprintf(mark, NOTE_MARK, "[%.20s]", number);
    put(w, &(struct look){0}, text_slice(mark));
}

static void start_note(struct word *w, bool end, const char **attributes)
{
    const char *mark =
        name_map_find(&w->styles.names, end ? NAMED_ENDNOTE : NAMED_FOOTNOTE, markup_attribute(attributes, "id"));
    if (!mark) {
        w->skipped = w->depth;
        return;
    }
    lines_aside(w->lines);
    lines_text(w->lines, NULL, text_slice(mark));
    lines_words(w->lines, NULL, text_slice(" "));
}

// ---- fields and forms ----

static bool is_contents(const char *code)
{
    code += strspn(code, " ");
    return strncmp(code, "TOC", 3) == 0 && (code[3] == ' ' || code[3] == 0);
}

static void read_field(struct word *w, const char *type)
{
    if (is(type, "begin") && w->field_count++ < FIELDS) w->fields[w->field_count - 1] = (struct word_field){0};
    if (is(type, "end") && w->field_count > 0) w->field_count--;
    if (!is(type, "separate") || w->field_count == 0 || w->field_count > FIELDS) return;
    struct word_field *field = &w->fields[w->field_count - 1];
    field->result = true;
    field->contents = is_contents(field->code);
    w->left_out[LEFT_OUT_CONTENTS] += field->contents;
}

static void add_code(struct word *w, struct slice text)
{
    if (w->field_count == 0 || w->field_count > FIELDS) return;
    char *code = w->fields[w->field_count - 1].code;
    for (size_t i = 0, size = strlen(code); i < text.size && size < FIELD_CODE - 1; i++)
        if (size > 0 || text.data[i] != ' ') code[size++] = (char)text.data[i];
}

// The boxes and lists of old forms have their state in the field's beginning, and no result.
static void put_state(struct word *w, const char *text)
{
    const struct look *look = &w->elements[w->depth].look;
    if (look_is_shown(look)) begin_paragraph(w);
    lines_text(w->lines, look, text_slice(text));
}

static void read_form(struct word *w, const char *name, const char *value)
{
    if (is(name, "ffData")) w->choice = w->entry = w->checked = 0;
    if (is(name, "default") || is(name, "checked")) w->checked = !value || markup_true(value);
    if (is(name, "result")) w->choice = markup_number(value, 0, INT32_MAX);
    if (is(name, "listEntry") && w->entry++ == w->choice && value) put_state(w, value);
}

// ---- elements ----

// Earlier versions of the text and its formats, what older programs show in place of a shape, and pronunciations.
static bool is_skipped(const char *name)
{
    static const char *const names[] = {"del",        "moveFrom",    "rPrChange",     "pPrChange", "tcPrChange",
                                        "trPrChange", "tblPrChange", "tblGridChange", "Fallback",  "rt",
                                        "sdtPr",      "sdtEndPr",    "ctrlPr"};
    return markup_is_any(name, names, sizeof names / sizeof *names);
}

static void read_property(struct word *w, const char *name, const char **attributes)
{
    struct word_element *e = &w->elements[w->depth], *owner = &w->elements[e->owner];
    const char *value = markup_attribute(attributes, "val");
    if (is(name, "rPr")) e->mark = e->owner == e->paragraph;
    if (e->mark) {
        if (is(name, "vanish")) owner->joined = !value || markup_true(value);
    } else if (is(name, "pStyle") || is(name, "rStyle")) {
        const struct look style = docx_styles_look(&w->styles, value);
        owner->look = look_over(owner->look, style);
        owner->joined |= is(name, "pStyle") && style.hidden == LOOK_ON;
    } else if (is(name, "framePr")) {
        const char *initial = markup_attribute(attributes, "dropCap");
        owner->joined |= initial && !is(initial, "none");
    } else {
        docx_styles_property(&w->styles, &owner->look, name, attributes);
    }
}

// Programs that leave the widths to Word write 0 or 100.
static bool is_narrow(const char *width)
{
    char *unit;
    const long size = width ? strtol(width, &unit, 10) : 0;
    return size > 0 && size < NARROW && !*unit;
}

static void start_table_part(struct word *w, const char *name, const char **attributes)
{
    const char *value = markup_attribute(attributes, "val"), *width = markup_attribute(attributes, "w");
    if (is(name, "tbl")) lines_table(w->lines);
    if (is(name, "gridCol")) lines_column(w->lines, is_narrow(width));
    if (is(name, "tc")) lines_cell(w->lines);
    if (is(name, "gridSpan")) lines_cell_columns(w->lines, markup_number(value, 1, TEXT_TABLE_COLUMNS));
    if (is(name, "vMerge") && value && is(value, "restart"))
        lines_cell_rows(w->lines, LINES_ROWS_OPEN);
    else if (is(name, "vMerge"))
        lines_cell_continues(w->lines);
    if (is(name, "gridBefore") && markup_number(value, 0, TEXT_TABLE_COLUMNS) > 0) {
        lines_cell(w->lines);
        lines_cell_columns(w->lines, markup_number(value, 0, TEXT_TABLE_COLUMNS));
        lines_cell_end(w->lines, 1);
    }
    if (is(name, "tblStyle") && w->depth > 2) w->elements[w->depth - 2].look = docx_styles_look(&w->styles, value);
}

static void start_run_part(struct word *w, const char *name, const char **attributes)
{
    static const char *const pictures[] = {"pic", "imagedata", "chart", "relIds", "altChunk"};
    struct word_element *e = &w->elements[w->depth];
    const char *field = markup_attribute(attributes, "fldCharType");
    e->text = is(name, "t");
    e->code = is(name, "instrText");
    if (is(name, "tab") || is(name, "ptab")) put(w, &e->look, text_slice("\t"));
    if ((is(name, "br") || is(name, "cr")) && e->look.hidden != LOOK_ON) lines_break(w->lines, 1);
    if (is(name, "noBreakHyphen")) put(w, &(struct look){.hidden = e->look.hidden}, text_slice("-"));
    if (is(name, "sym")) put_symbol(w, attributes);
    if (is(name, "footnoteReference") || is(name, "endnoteReference")) put_reference(w, *name == 'e', attributes);
    if (field) read_field(w, field);
    w->left_out[LEFT_OUT_COMMENT] += is(name, "commentReference");
    w->left_out[LEFT_OUT_PICTURE] += markup_is_any(name, pictures, sizeof pictures / sizeof *pictures);
}

static void skip(struct word *w, const char *name)
{
    const struct word_element *e = &w->elements[w->depth];
    const bool deleted = is(name, "del") || is(name, "moveFrom");
    w->skipped = w->depth;
    if (deleted && e->mark) w->elements[e->paragraph].joined = true;
    w->left_out[LEFT_OUT_DELETED_TEXT] += is(name, "del") && !e->owner && e->paragraph;
    w->left_out[LEFT_OUT_HIDDEN_TEXT] += is(name, "txbxContent");
}

static void start_text(void *context, const char *name, const char **attributes)
{
    struct word *w = context;
    if (++w->depth > w->skipped && w->skipped) return;
    struct word_element *e = &w->elements[w->depth];
    *e = (struct word_element){
        .look = e[-1].look, .owner = e[-1].owner, .paragraph = e[-1].paragraph, .mark = e[-1].mark};
    name = markup_local(name);
    if (is_skipped(name) || (is(name, "txbxContent") && e->look.hidden == LOOK_ON)) {
        skip(w, name);
        return;
    }
    if (w->formula.depth > 0 || is(name, "oMath")) formula_start(&w->formula, name, attributes);
    if (e->owner) {
        read_property(w, name, attributes);
    } else if (is(name, "pPr") || is(name, "rPr")) {
        e->owner = w->depth - 1;
    } else if (is(name, "p")) {
        e->paragraph = w->depth;
        e->look = look_over(look_over(w->styles.defaults, look_of_style(w->styles.paragraph)), e->look);
    } else if (is(name, "txbxContent")) {
        e->look = (struct look){0};
        lines_aside(w->lines);
    } else if (is(name, "footnote") || is(name, "endnote")) {
        start_note(w, *name == 'e', attributes);
    } else {
        start_run_part(w, name, attributes);
        start_table_part(w, name, attributes);
        read_form(w, name, markup_attribute(attributes, "val"));
    }
    markup_limit(w->archive, &w->styles.names);
}

static void end_paragraph(struct word *w)
{
    const struct word_element *p = &w->elements[w->depth];
    if (!p->joined && !is_in_unseen_field(w)) begin_paragraph(w);
    w->continued = p->joined && (p->begun || w->continued);
    if (!w->continued) lines_end(w->lines);
    // An instruction that doesn't end would hide the rest of the document.
    while (w->field_count > 0 && (w->field_count > FIELDS || !w->fields[w->field_count - 1].result)) w->field_count--;
}

static void end_element(struct word *w, const char *name)
{
    if (w->formula.depth > 0) {
        formula_end(&w->formula);
        if (w->formula.depth == 0) lines_words(w->lines, NULL, formula_take(&w->formula));
    }
    if (w->elements[w->depth].owner) return;
    if (is(name, "p")) end_paragraph(w);
    if (is(name, "checkBox")) put_state(w, w->checked ? "☒" : "☐");
    if (is(name, "tc")) lines_cell_end(w->lines, 1);
    if (is(name, "tr")) lines_row_end(w->lines, 1);
    if (is(name, "tbl")) lines_table_end(w->lines);
    const bool note = is(name, "footnote") || is(name, "endnote");
    if (note || is(name, "txbxContent")) lines_aside_end(w->lines, note);
    if (note || is(name, "txbxContent") || is(name, "tc")) w->continued = false;
}

static void end_text(void *context, const char *name)
{
    struct word *w = context;
    if (!w->skipped) end_element(w, markup_local(name));
    if (w->skipped == w->depth) w->skipped = 0;
    w->depth--;
}

static void text_text(void *context, struct slice text)
{
    struct word *w = context;
    const struct word_element *e = &w->elements[w->depth];
    if (w->skipped) return;
    if (e->text) put(w, &e->look, text);
    if (e->code) add_code(w, text);
}

// ---- the parts ----

// Counts the headers and footers that have text.
static enum core_err count_margins(struct word *w, const struct package_links *links)
{
    enum core_err err = CORE_ERR_OK;
    for (size_t i = 0; !err && i < links->count; i++) {
        uint64_t texts = 0;
        if (!is(links->all[i].type, "header") && !is(links->all[i].type, "footer")) continue;
        err = markup_count(w->archive, links->all[i].path, "t", &texts);
        w->left_out[LEFT_OUT_HEADER] += texts > 0;
    }
    return err;
}

enum core_err docx_read(struct archive *a, const char *path, struct lines *lines, struct left_out *left_out)
{
    static const struct markup_reader text = {start_text, end_text, text_text};
    struct package_links links;
    struct word *w = calloc(1, sizeof *w);
    check(w);
    w->archive = a;
    w->lines = lines;
    w->left_out = left_out->counts;
    enum core_err err = package_read(a, path, &links);
    if (!err)
        err = docx_styles_read(&w->styles, a, package_by_type(&links, "styles"), package_by_type(&links, "numbering"));
    if (!err) err = markup_read(a, path, &text, w);
    w->field_count = 0;
    if (!err) err = markup_read_optional(a, package_by_type(&links, "footnotes"), &text, w);
    if (!err) err = markup_read_optional(a, package_by_type(&links, "endnotes"), &text, w);
    if (!err) err = count_margins(w, &links);
    package_close(&links);
    name_map_free(&w->styles.names);
    text_buffer_free(&w->formula.text);
    free(w);
    return err;
}
