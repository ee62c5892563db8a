#include "llm/tools/data/formula.h"

#include <stdio.h>

#include "llm/tools/data/labels.h"
#include "llm/tools/data/list_numbers.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/styled.h"

enum { PART_MOST = 1 << 12 /* bytes; a longer part stays as it is */ };

enum role { ROLE_PLAIN, ROLE_OPERAND, ROLE_RAISED, ROLE_LOWERED, ROLE_DEGREE, ROLE_UNSEEN };

// Word names the parts of an element; MathML has them in an order, here "1" to "3". No `whole`: in any element.
static const struct {
    const char *whole, *part, *before;
    enum role role;
} parts[] = {
    {"f", "num", "", ROLE_OPERAND},        {"f", "den", "/", ROLE_OPERAND},
    {"mfrac", "1", "", ROLE_OPERAND},      {"mfrac", "2", "/", ROLE_OPERAND},
    {NULL, "sup", "", ROLE_RAISED},        {NULL, "sub", "", ROLE_LOWERED},
    {"sSup", "e", "", ROLE_OPERAND},       {"limLow", "lim", "", ROLE_LOWERED},
    {"limUpp", "lim", "", ROLE_RAISED},    {"rad", "deg", "", ROLE_RAISED},
    {"rad", "e", "√", ROLE_OPERAND},       {"nary", "e", " ", ROLE_PLAIN},
    {"func", "e", " ", ROLE_PLAIN},        {"msup", "1", "", ROLE_OPERAND},
    {"msup", "2", "", ROLE_RAISED},        {"msub", "2", "", ROLE_LOWERED},
    {"msubsup", "2", "", ROLE_LOWERED},    {"msubsup", "3", "", ROLE_RAISED},
    {"munder", "2", "", ROLE_LOWERED},     {"mover", "2", "", ROLE_RAISED},
    {"munderover", "2", "", ROLE_LOWERED}, {"munderover", "3", "", ROLE_RAISED},
    {"mroot", "1", "√", ROLE_OPERAND},     {"mroot", "2", "", ROLE_DEGREE},
    {NULL, "annotation", "", ROLE_UNSEEN}, {NULL, "annotation-xml", "", ROLE_UNSEEN},
    {NULL, "mphantom", "", ROLE_UNSEEN},
};

// What stands around an element and between its parts, unless the element says otherwise. A fraction keeps its
// distance: 1 and 1/2 aren't 11/2.
static const struct {
    const char *name, *open, *between, *close;
} signs[] = {{"f", " ", "", " "},     {"mfrac", " ", "", " "},   {"d", "(", "|", ")"}, {"mfenced", "(", ",", ")"},
             {"nary", "∫", "", ""},   {"acc", "", "", "\u0302"}, {"m", "", "; ", ""},  {"mr", "", ", ", ""},
             {"eqArr", "", "; ", ""}, {"mtable", "", "; ", ""},  {"mtr", "", " ", ""}, {"msqrt", "√(", "", ")"}};

static void set_sign(char sign[FORMULA_SIGN], const char *text)
{
    if (!text) return;
    sign[0] = 0;
    list_text_add(sign, FORMULA_SIGN, text);
}

static void put(struct formula *f, const char *text)
{
    if (is(text, " ") && f->text.size > 0 && strchr(" (", f->text.data[f->text.size - 1])) return;
    text_buffer_add(&f->text, text_slice(text));
}

// Word has an element's signs among its properties, which come before its parts.
static void read_property(struct formula_element *e, const char *name, const char *value)
{
    if (is(name, "begChr") || (is(name, "chr") && is(e->name, "nary"))) set_sign(e->open, value);
    if (is(name, "endChr") || (is(name, "chr") && is(e->name, "acc"))) set_sign(e->close, value);
    if (is(name, "sepChr")) set_sign(e->between, value);
}

static bool is_properties(const char *name)
{
    const size_t size = strlen(name);
    return size > 2 && is(name + size - 2, "Pr");
}

static void begin_part(struct formula *f, struct formula_element *whole, struct formula_element *e)
{
    put(f, whole->parts == 0 ? whole->open : whole->between);
    whole->parts++;
    const char place[] = {(char)('0' + (whole->parts < 9 ? whole->parts : 9)), 0};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (parts[i].whole && !is(parts[i].whole, whole->name)) continue;
        if (!is(parts[i].part, e->name) && !is(parts[i].part, place)) continue;
        put(f, parts[i].before);
        e->role = parts[i].role;
        return;
    }
}

void formula_start(struct formula *f, const char *name, const char **attributes)
{
    if (f->depth++ >= FORMULA_DEPTH) return;
    struct formula_element *e = &f->elements[f->depth - 1];
    *e = (struct formula_element){0};
    snprintf(e->name, sizeof e->name, "%s", name);
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        if (!is(signs[i].name, name)) continue;
        set_sign(e->open, signs[i].open);
        set_sign(e->between, signs[i].between);
        set_sign(e->close, signs[i].close);
    }
    if (is(name, "mfenced")) set_sign(e->open, markup_attribute(attributes, "open"));
    if (is(name, "mfenced")) set_sign(e->close, markup_attribute(attributes, "close"));
    if (f->depth > 2 && is_properties(e[-1].name)) read_property(&e[-2], name, markup_attribute(attributes, "val"));
    if (f->depth > 1 && !is_properties(name)) begin_part(f, &e[-1], e);
    e->from = f->text.size;
}

void formula_text(struct formula *f, struct slice text)
{
    const char *name = f->depth > 0 && f->depth <= FORMULA_DEPTH ? f->elements[f->depth - 1].name : "";
    text_buffer_add(&f->text, is(name, "t") || is(name, "mtext") ? text : label_trimmed(text));
}

// Moves the text from `from` on to `to`.
static void move_back(struct text_buffer *b, size_t from, size_t to)
{
    struct text_buffer moved = {0};
    text_buffer_add(&moved, text_buffer_from(b, from));
    b->size = from;
    text_buffer_insert(b, to, text_buffer_from(&moved, 0));
    text_buffer_free(&moved);
}

void formula_end(struct formula *f)
{
    if (f->depth == 0 || f->depth-- > FORMULA_DEPTH) return;
    const struct formula_element *e = &f->elements[f->depth];
    if (e->parts > 0) put(f, e->close);
    if (e->role == ROLE_UNSEEN) f->text.size = e->from;
    if (e->role == ROLE_PLAIN || f->text.size == e->from || f->text.size - e->from > PART_MOST) return;
    const struct slice text = label_trimmed(text_buffer_from(&f->text, e->from));
    memmove(f->text.data + e->from, text.data, text.size);
    f->text.size = e->from + text.size;
    if (e->role == ROLE_OPERAND)
        styled_operand(&f->text, e->from);
    else
        styled_script(&f->text, e->from, e->role == ROLE_LOWERED ? LOOK_LOWERED : LOOK_RAISED);
    if (e->role == ROLE_DEGREE) move_back(&f->text, e->from, e[-1].from);
}

struct slice formula_take(struct formula *f)
{
    struct slice text = text_buffer_from(&f->text, 0);
    while (text.size > 0 && text.data[text.size - 1] == ' ') text.size--;
    f->text.size = f->depth = 0;
    return text;
}
