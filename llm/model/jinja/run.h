// Internals of the template interpreter: statements (run.c), expressions (eval.c), functions (call.c, methods.c),
// filters and tests (filters.c, lists.c, tests.c). One thread.
#ifndef LLM_MODEL_JINJA_RUN_H
#define LLM_MODEL_JINJA_RUN_H

#include "llm/model/jinja/node.h"

struct scope {
    struct variable *first;
    struct scope *up;
};

struct loop {
    struct value over;  // a list
    size_t at;
    uint32_t depth;
    struct value seen;  // value of the last loop.changed
    bool has_seen;
};

// A macro, or the body of {% call %}.
struct closure {
    const struct node *node;
    struct scope *scope;  // where it was defined
};

struct arguments {
    struct value *items;
    size_t count;
    struct variable *named;
};

struct method {
    struct value of;
    const char *name;
    struct value (*call)(struct run *r, const struct value *of, const struct arguments *a);
};

struct function {
    const char *name;
    struct value (*call)(struct run *r, const struct arguments *a);
};

// ---- run.c ----
void run_body(struct run *r, struct scope *s, const struct node *list, struct out *out);
struct value run_captured(struct run *r, struct scope *up, const struct node *list);  // in a scope of its own

// ---- eval.c ----
struct value eval(struct run *r, struct scope *s, const struct node *n);
struct value eval_filters(struct run *r, struct scope *s, const struct node *n, const struct value *of);
void scope_set(struct run *r, struct scope *s, struct slice name, struct value value);
struct value attribute_of(struct run *r, const struct value *of, struct slice name);
struct value item_of(struct run *r, const struct value *of, const struct value *key);
bool value_in(struct run *r, const struct value *item, const struct value *all);
// The items of a loop, as a list: a text's characters, a dict's keys.
struct value list_of(struct run *r, const struct value *v);

// ---- operators.c ----
struct value operate(struct run *r, enum node_kind kind, const struct value *a, const struct value *b);
struct value slice_of(struct run *r, const struct value *of, const struct value part[3]);
// Character `at` of a text; counted from the end if negative.
struct value letter_of(struct run *r, const struct value *text, int64_t at);
struct value format_text(struct run *r, const struct value *form, const struct value *items, size_t count);

// ---- call.c ----
const struct function *function_find(struct slice name);  // NULL
struct value call_value(struct run *r, const struct value *what, const struct arguments *a);
// An argument by position or name; `missing` if it isn't given.
struct value argument(const struct arguments *a, size_t at, const char *name, struct value missing);
struct value call_macro(struct run *r, const struct closure *c, const struct arguments *a);
struct value loop_attribute(struct run *r, const struct value *of, struct slice name);

// ---- methods.c ----
// `of.name` as a callable; undefined: it has no such method.
struct value method_of(struct run *r, const struct value *of, struct slice name);
struct value text_case(struct run *r, const struct value *text, bool upper);
struct value text_title(struct run *r, const struct value *text, bool first_only);
struct value text_strip(const struct value *text, const struct value *what, bool left, bool right);
struct value text_replace(struct run *r, const struct value *text, const struct value *old, const struct value *new,
                          int64_t most);
struct value text_join(struct run *r, const struct value *between, const struct value *list);
struct value dict_items(struct run *r, const struct value *dict);
size_t text_letters(struct slice text);

// ---- filters.c, lists.c ----
typedef struct value filter(struct run *r, const struct value *of, const struct arguments *a);
struct filter_row {
    const char *name;
    filter *call;
};
filter *filter_find(struct slice name);  // NULL
extern const struct filter_row list_filters[];
struct value filter_items(struct run *r, const struct value *of, const struct arguments *a);

// ---- tests.c ----
// Fails and returns false for an unknown test.
bool test_value(struct run *r, const struct value *of, struct slice name, const struct arguments *a);

#endif
