#include "llm/tools/data/open_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/data/formula.h"
#include "llm/tools/data/labels.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/open_styles.h"
#include "llm/tools/data/text_table.h"

enum { NAMED_COUNTS = 'n', PATH = 512, ROWS_MOST = 1 << 20 };

// An open element. It inherits from the one around it.
struct open_element {
    struct look look;
    unsigned paragraph;  // its depth; 0: none
    // The list around it.
    struct list_style *list;
    struct list_counts *counts;  // NULL: there is none
    unsigned level;
    // Its own.
    struct list_counts own, *named, *continued;  // of an outermost list
    bool item;                                   // a list's item whose first paragraph is still to come
    bool restarts;                               // .. with this number
    uint32_t start;
    unsigned times;  // of a row or cell
    bool aside;      // it is a text box or a note
    bool counted;    // it is a frame whose content is read or counted
};

struct open_text {
    struct archive *archive;
    struct lines *lines;
    uint64_t *left_out;  // counts
    struct open_styles styles;
    struct open_element elements[MARKUP_DEPTH_MAX + 1];
    unsigned depth, skipped;  // `skipped`: depth of the element whose content isn't read; 0: none
    bool citation;            // the text is a note's number
    char mark[LIST_LABEL];
    struct formula formula;
};

// ---- formulas, which are documents of their own ----

struct reading_formula {
    struct formula *formula;
    bool found;
};

static void start_formula(void *context, const char *name, const char **attributes)
{
    struct reading_formula *r = context;
    name = markup_local(name);
    r->found |= is(name, "math");
    if (r->formula->depth > 0 || is(name, "math")) formula_start(r->formula, name, attributes);
}

static void end_formula(void *context, const char *name)
{
    (void)name;
    formula_end(((struct reading_formula *)context)->formula);
}

static void text_formula(void *context, struct slice text)
{
    const struct reading_formula *r = context;
    if (r->formula->depth > 0) formula_text(r->formula, text);
}

// False if the object is something else, or can't be read.
static bool read_formula(struct open_text *t, const char *folder)
{
    static const struct markup_reader reader = {start_formula, end_formula, text_formula};
    struct reading_formula r = {&t->formula, false};
    char path[PATH];
    if (!folder) return false;
    snprintf(path, sizeof path, "%s/content.xml", folder + (strncmp(folder, "./", 2) == 0 ? 2 : 0));
    const enum core_err err = markup_read(t->archive, path, &reader, &r);
    const struct slice text = formula_take(&t->formula);
    if (err == CORE_ERR_MALFORMED)
        t->archive->why[0] = 0;
    else if (err && err != CORE_ERR_NOT_FOUND)
        markup_stop(t->archive, err);
    if (!err) lines_words(t->lines, &t->elements[t->depth].look, text);
    return !err && r.found;
}

// A frame may have its content in several forms, of which the first is shown.
static void start_object(struct open_text *t, const char *name, const char **attributes)
{
    struct open_element *frame = &t->elements[t->depth - 1];
    t->skipped = t->depth;
    if (frame->counted) return;
    frame->counted = true;
    if (!is(name, "draw:object") || !read_formula(t, markup_attribute(attributes, "href")))
        t->left_out[LEFT_OUT_PICTURE]++;
}

// ---- paragraphs and lists ----

static void start_list(struct open_text *t, const char **attributes)
{
    struct open_element *e = &t->elements[t->depth];
    struct name_map *names = &t->styles.names;
    struct list_style *style = name_map_find(names, OPEN_LIST, markup_attribute(attributes, "style-name"));
    if (style) e->list = style;
    if (e->counts) {
        e->level += e->level < LIST_LEVELS - 1;
        return;
    }
    e->level = 0;
    e->counts = &e->own;
    e->named = name_map_add(names, NAMED_COUNTS, markup_attribute(attributes, "id"), sizeof *e->named);
    e->continued = name_map_find(names, NAMED_COUNTS, markup_attribute(attributes, "continue-list"));
    if (e->continued)
        e->own = *e->continued;
    else if (style && markup_true(markup_attribute(attributes, "continue-numbering")))
        e->own = style->counts;
}

// A later list may continue this one by its name, by that of the list that it continued, or by its style.
static void end_list(const struct open_element *e)
{
    if (e->counts != &e->own) return;
    if (e->named) *e->named = e->own;
    if (e->continued) *e->continued = e->own;
    if (e->list) e->list->counts = e->own;
}

static void write_label(struct open_text *t, struct list_style *style, struct list_counts *counts, unsigned level)
{
    char label[LIST_LABEL];
    list_label_next(style, counts, level, label);
    markup_spend(t->archive, strlen(label));
    lines_label(t->lines, label);
}

static void start_paragraph(struct open_text *t, bool heading, const char **attributes)
{
    struct open_element *e = &t->elements[t->depth], *item = &e[-1];
    const unsigned rank = markup_number(markup_attribute(attributes, "outline-level"), 1, LIST_LEVELS);
    const char *start = markup_attribute(attributes, "start-value");
    if (e->paragraph) lines_break(t->lines, 1);
    e->paragraph = t->depth;
    e->look =
        look_over(open_styles_look(&t->styles, OPEN_PARAGRAPH, markup_attribute(attributes, "style-name")), e->look);
    if (heading) lines_heading(t->lines, rank);
    if (e->look.hidden == LOOK_ON) return;
    struct list_style *style = e->list ? e->list : e->look.list;
    if (item->item && style) {
        if (item->restarts) list_restart(style, e->level, item->start);
        write_label(t, style, e->counts, e->level);
    } else if (heading && !e->counts && !markup_true(markup_attribute(attributes, "is-list-header"))) {
        if (!style) style = &t->styles.outline;
        if (start) list_restart(style, rank - 1, markup_number(start, 0, INT32_MAX));
        write_label(t, style, NULL, rank - 1);
    }
    item->item = false;
}

static void hide_paragraph(struct open_text *t)
{
    lines_hide(t->lines);
    for (unsigned i = t->elements[t->depth].paragraph; i > 0 && i <= t->depth; i++)
        t->elements[i].look.hidden = LOOK_ON;
}

static void start_aside(struct open_text *t, bool note)
{
    struct open_element *e = &t->elements[t->depth];
    *e = (struct open_element){.look.hidden = look_is_shown(&e->look) ? 0 : LOOK_ON, .aside = true};
    if (note) lines_text(t->lines, &e->look, text_slice(t->mark));
    lines_aside(t->lines);
    if (note) lines_label(t->lines, t->mark);
}

// ---- elements ----

static void start_table_part(struct open_text *t, const char *name, const char **attributes)
{
    struct open_element *e = &t->elements[t->depth];
    if (is(name, "table:table")) {
        lines_table(t->lines);
    } else if (is(name, "table:table-row")) {
        e->times = markup_number(markup_attribute(attributes, "number-rows-repeated"), 1, ROWS_MOST);
    } else if (is(name, "table:table-cell")) {
        e->times = markup_number(markup_attribute(attributes, "number-columns-repeated"), 1, TEXT_TABLE_COLUMNS);
        lines_cell(t->lines);
        lines_cell_columns(
            t->lines, markup_number(markup_attribute(attributes, "number-columns-spanned"), 1, TEXT_TABLE_COLUMNS));
        lines_cell_rows(t->lines, markup_number(markup_attribute(attributes, "number-rows-spanned"), 1, ROWS_MOST));
    }
}

static bool is_skipped(struct open_text *t, const char *name, const char **attributes)
{
    static const char *const names[] = {"text:tracked-changes",
                                        "office:annotation",
                                        "text:table-of-content",
                                        "text:ruby-text",
                                        "office:event-listeners",
                                        "svg:title",
                                        "svg:desc",
                                        "text:script",
                                        "office:forms",
                                        "text:number",
                                        "table:covered-table-cell"};
    const char *display = markup_attribute(attributes, "display");
    if (is(name, "text:section") && (is(display, "none") || markup_true(markup_attribute(attributes, "is-hidden")))) {
        t->left_out[LEFT_OUT_HIDDEN_TEXT]++;
        return true;
    }
    t->left_out[LEFT_OUT_COMMENT] += is(name, "office:annotation");
    t->left_out[LEFT_OUT_CONTENTS] += is(name, "text:table-of-content");
    return markup_is_any(name, names, sizeof names / sizeof *names);
}

static void start_inline(struct open_text *t, const char *name, const char **attributes)
{
    struct open_element *e = &t->elements[t->depth];
    const char *hidden = markup_attribute(attributes, "is-hidden");
    size_t count;
    const char *space = open_styles_space(name, attributes, &count);
    if (is(name, "text:span") && e->look.hidden != LOOK_ON)
        e->look =
            look_over(e->look, open_styles_look(&t->styles, OPEN_TEXT, markup_attribute(attributes, "style-name")));
    if (is(markup_attribute(attributes, "display"), "none") || (is(name, "text:hidden-text") && !is(hidden, "false")))
        e->look.hidden = LOOK_ON;
    if (is(name, "text:hidden-paragraph") && markup_true(hidden)) hide_paragraph(t);
    if (is(name, "text:note-citation")) snprintf(t->mark, sizeof t->mark, "[");
    t->citation = is(name, "text:note-citation");
    if (!space || !look_is_shown(&e->look)) return;
    markup_spend(t->archive, count);
    if (*space == '\n') lines_break(t->lines, 1);
    for (size_t i = 0; *space != '\n' && i < count; i++) lines_text(t->lines, NULL, text_slice(space));
}

static void on_start(void *context, const char *name, const char **attributes)
{
    struct open_text *t = context;
    if (++t->depth > t->skipped && t->skipped) {
        t->left_out[LEFT_OUT_DELETED_TEXT] += is(name, "text:deletion");
        return;
    }
    struct open_element *e = &t->elements[t->depth];
    *e = (struct open_element){.look = e[-1].look,
                               .paragraph = e[-1].paragraph,
                               .list = e[-1].list,
                               .counts = e[-1].counts,
                               .level = e[-1].level};
    open_styles_element(&t->styles, name, attributes);
    if (is_skipped(t, name, attributes)) {
        t->skipped = t->depth;
    } else if (is(name, "text:p") || is(name, "text:h")) {
        start_paragraph(t, is(name, "text:h"), attributes);
    } else if (is(name, "text:list")) {
        start_list(t, attributes);
    } else if (is(name, "text:list-item")) {
        const char *start = markup_attribute(attributes, "start-value");
        e->item = true;
        e->restarts = start != NULL;
        e->start = markup_number(start, 0, INT32_MAX);
    } else if (is(name, "draw:image") || is(name, "draw:object") || is(name, "draw:object-ole")) {
        start_object(t, name, attributes);
    } else if (is(name, "text:note-body") || (strncmp(name, "draw:", 5) == 0 && !is(name, "draw:frame") &&
                                              !is(name, "draw:a") && !is(name, "draw:g"))) {
        start_aside(t, is(name, "text:note-body"));  // any shape may have text
    } else {
        start_table_part(t, name, attributes);
        if (e->paragraph) start_inline(t, name, attributes);
    }
}

static void end_element(struct open_text *t, const char *name)
{
    const struct open_element *e = &t->elements[t->depth];
    if (e->aside) lines_aside_end(t->lines, is(name, "text:note-body"));
    if (e->paragraph == t->depth) lines_end(t->lines);
    if (is(name, "text:list")) end_list(e);
    if (is(name, "table:table-cell")) lines_cell_end(t->lines, e->times);
    if (is(name, "table:table-row")) lines_row_end(t->lines, e->times);
    if (is(name, "table:table")) lines_table_end(t->lines);
    if (t->citation) list_text_add(t->mark, sizeof t->mark, "]");
    t->citation = false;
}

static void on_end(void *context, const char *name)
{
    struct open_text *t = context;
    if (!t->skipped) end_element(t, name);
    if (t->skipped == t->depth) t->skipped = 0;
    t->depth--;
}

static void on_text(void *context, struct slice text)
{
    struct open_text *t = context;
    const struct open_element *e = &t->elements[t->depth];
    char part[LIST_LABEL];
    if (t->skipped || !e->paragraph) return;
    if (!t->citation) {
        lines_words(t->lines, &e->look, text);
        return;
    }
    text = label_trimmed(text);
    snprintf(part, sizeof part, "%.*s", (int)text.size, (const char *)text.data);
    list_text_add(t->mark, sizeof t->mark - 1, part);
}

enum core_err open_text_read(struct archive *a, struct lines *lines, struct left_out *left_out)
{
    static const struct markup_reader reader = {on_start, on_end, on_text};
    struct open_text *t = calloc(1, sizeof *t);
    check(t);
    t->archive = a;
    t->lines = lines;
    t->left_out = left_out->counts;
    enum core_err err = open_styles_read(&t->styles, a, left_out);
    if (!err) err = markup_read(a, "content.xml", &reader, t);
    name_map_free(&t->styles.names);
    text_buffer_free(&t->formula.text);
    free(t);
    return err;
}
