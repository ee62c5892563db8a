#include "llm/tools/data/html.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"
#include "llm/tools/data/formula.h"
#include "llm/tools/data/html_style.h"
#include "llm/tools/data/lines.h"
#include "llm/tools/data/list_numbers.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/text_table.h"

enum { DEPTH = 128, NAME = 16, ROWS_MOST = 65534, FORMULA_MOST = 1 << 16 };

struct html_element {
    char name[NAME];
    struct look look;
    bool pre;
    unsigned breaks;  // around it
    unsigned list;    // depth of the list around it; 0: none
    // Of a list.
    enum list_format format;
    uint32_t next;
};

struct html {
    struct document document;
    struct lines *lines;
    struct name_map rules;
    struct formula formula;
    struct html_element elements[DEPTH];
    unsigned depth;
};

// `names`: each between spaces.
static bool is_among(const char *name, const char *names)
{
    const size_t size = strlen(name);
    for (const char *at = names; size > 0 && (at = strstr(at + 1, name)) != NULL;)
        if (at[-1] == ' ' && at[size] == ' ') return true;
    return false;
}

static bool is_heading(const char *name)
{
    return name[0] == 'h' && name[1] >= '1' && name[1] <= '6' && !name[2];
}

static unsigned breaks_around(const char *name)
{
    if (is_heading(name) || is_among(name, " p table ul ol pre dl hr blockquote section article ")) return 2;
    return is_among(name, " br li div dt dd header footer option nav main figure aside figcaption caption summary "
                          "details address center form fieldset legend ");
}

struct html *html_open(const struct document *d)
{
    struct html *h = calloc(1, sizeof *h);
    check(h);
    h->document = *d;
    h->lines = lines_open(&h->document, d->talks->out);
    return h;
}

// ---- ends ----

static void pop(struct html *h)
{
    const struct html_element *e = &h->elements[h->depth--];
    if (h->formula.depth > 0) {
        formula_end(&h->formula);
        if (h->formula.depth == 0) lines_words(h->lines, &e->look, formula_take(&h->formula));
    }
    if (is(e->name, "td") || is(e->name, "th")) lines_cell_end(h->lines, 1);
    if (is(e->name, "tr")) lines_row_end(h->lines, 1);
    if (is(e->name, "table")) lines_table_end(h->lines);
    if (e->breaks == 0) return;
    lines_end(h->lines);
    lines_break(h->lines, e->breaks);
}

// Ends the innermost element among `names` and those in it, unless one of `limits` lies between.
static void close_open(struct html *h, const char *names, const char *limits)
{
    for (unsigned at = h->depth; at > 0; at--) {
        if (is_among(h->elements[at].name, names)) {
            while (h->depth >= at) pop(h);
            return;
        }
        if (is_among(h->elements[at].name, limits)) return;
    }
}

void html_end(struct html *h, const char *name)
{
    char names[NAME + 2];
    snprintf(names, sizeof names, " %.*s ", NAME - 1, name);
    if (is(name, "br") || is(name, "p")) lines_break(h->lines, breaks_around(name));
    close_open(h, is_heading(name) ? " h1 h2 h3 h4 h5 h6 " : names, " table ");
}

static void close_omitted(struct html *h, const char *name)
{
    if (is_among(name, " td th tr tbody thead tfoot ")) close_open(h, " td th caption ", " table ");
    if (is_among(name, " tr tbody thead tfoot ")) close_open(h, " tr ", " table ");
    if (is(name, "li")) close_open(h, " li ", " ul ol table ");
    if (is_among(name, " dt dd ")) close_open(h, " dt dd ", " dl table ");
    if (is_among(name, " option rt rp ")) close_open(h, " option rt rp ", " select ruby table ");
    if (breaks_around(name) > 0 && !is(name, "br")) close_open(h, " p ", " table ");
}

// ---- starts ----

static struct look look_of(struct html *h, const char *name, const char **attributes)
{
    struct look look = {0};
    const char *hidden = markup_attribute(attributes, "hidden"), *font = markup_attribute(attributes, "face");
    if (is_among(name, " s strike del ")) look.struck = LOOK_ON;
    if (is(name, "sup") || is(name, "sub")) look.position = is(name, "sup") ? LOOK_RAISED : LOOK_LOWERED;
    if (font) look.font = look_font_named(font);
    if (hidden && !is(hidden, "until-found")) look.hidden = LOOK_ON;
    look = look_over(look, html_style_look(&h->rules, markup_attribute(attributes, "class"),
                                           markup_attribute(attributes, "id"), markup_attribute(attributes, "style")));
    // Nothing shows within a hidden element. A panel that a button or tab opens is there to be read, and so is a page
    // that a script reveals.
    if (look.hidden == LOOK_OFF || markup_attribute(attributes, "aria-labelledby") || is_among(name, " html body "))
        look.hidden = 0;
    return look;
}

static void start_list(struct html_element *e, const char **attributes)
{
    const char *type = markup_attribute(attributes, "type"), *start = markup_attribute(attributes, "start");
    e->next = start ? markup_number(start, 0, INT32_MAX) : 1;
    e->format = is(e->name, "ul") ? LIST_BULLET
                : is(type, "a")   ? LIST_LOWER
                : is(type, "A")   ? LIST_UPPER
                : is(type, "i")   ? LIST_LOWER_ROMAN
                : is(type, "I")   ? LIST_UPPER_ROMAN
                                  : LIST_DECIMAL;
}

static void start_item(struct html *h, struct html_element *list, const char **attributes)
{
    char label[LIST_LABEL];
    const char *value = markup_attribute(attributes, "value");
    if (value) list->next = markup_number(value, 0, INT32_MAX);
    list_number_write(list->format, list->next++, label);
    list_text_add(label, sizeof label, list->format > LIST_BULLET ? "." : "•");
    lines_label(h->lines, label);
}

static void start_cell(struct html *h, const char **attributes)
{
    const char *rows = markup_attribute(attributes, "rowspan");
    lines_cell(h->lines);
    lines_cell_columns(h->lines, markup_number(markup_attribute(attributes, "colspan"), 1, TEXT_TABLE_COLUMNS));
    lines_cell_rows(h->lines, is(rows, "0") ? ROWS_MOST : markup_number(rows, 1, ROWS_MOST));
}

void html_start(struct html *h, const char *name, const char **attributes)
{
    const unsigned breaks = breaks_around(name);
    close_omitted(h, name);
    if (h->elements[h->depth].look.hidden != LOOK_ON) lines_break(h->lines, breaks);
    h->document.left_out->counts[LEFT_OUT_PICTURE] += is_among(name, " img embed object iframe ");
    if (is_among(name, " br hr img input meta link area base col embed source track wbr param ")) return;
    if (h->depth == DEPTH - 1) pop(h);
    struct html_element *e = &h->elements[++h->depth];
    *e = (struct html_element){.look = look_over(e[-1].look, look_of(h, name, attributes)),
                               .pre = e[-1].pre || is(name, "pre"),
                               .breaks = breaks,
                               .list = e[-1].list};
    snprintf(e->name, sizeof e->name, "%s", name);
    if (h->formula.depth > 0 || is(name, "math")) formula_start(&h->formula, name, attributes);
    h->document.totals->outdated |= is_heading(name) && !h->document.marked;
    if (is_heading(name)) lines_heading(h->lines, (unsigned)(name[1] - '0'));
    if (is(name, "ul") || is(name, "ol")) {
        e->list = h->depth;
        start_list(e, attributes);
    }
    if (is(name, "li") && e->look.hidden != LOOK_ON) start_item(h, &h->elements[e->list], attributes);
    if (is(name, "table")) lines_table(h->lines);
    if (is(name, "tr")) lines_row_end(h->lines, 1);
    if (is(name, "td") || is(name, "th")) start_cell(h, attributes);
}

void html_text(struct html *h, struct slice text)
{
    const struct html_element *e = &h->elements[h->depth];
    if (h->formula.depth > 0 && h->formula.text.size < FORMULA_MOST)
        formula_text(&h->formula, text);
    else if (e->pre)
        lines_text(h->lines, &e->look, text);
    else
        lines_words(h->lines, &e->look, text);
}

void html_style(struct html *h, const char *sheet)
{
    html_style_read(&h->rules, sheet);
}

void html_close(struct html *h)
{
    while (h->depth > 0) pop(h);
    lines_close(h->lines);
    name_map_free(&h->rules);
    text_buffer_free(&h->formula.text);
    free(h);
}
