// Values of a running template. Texts, lists and dicts are immutable, so a part of one is a view. All memory is in the
// run's arena. After an error (run_fail), all functions return early, with arbitrary values.
#ifndef LLM_MODEL_JINJA_VALUE_H
#define LLM_MODEL_JINJA_VALUE_H

#include "core/arena.h"
#include "core/bytes.h"
#include "core/error.h"

enum value_kind {
    VALUE_UNDEFINED,  // `text` is its name
    VALUE_NONE,
    VALUE_TRUTH,
    VALUE_WHOLE,
    VALUE_REAL,
    VALUE_TEXT,
    VALUE_LIST,
    VALUE_TUPLE,
    VALUE_DICT,
    VALUE_SPACE,   // a namespace, the only mutable value
    VALUE_LOOP,    // `loop`
    VALUE_MACRO,   // a macro, and where it was defined
    VALUE_METHOD,  // method of a value, as in `text.strip`
    VALUE_FUNCTION,
};

struct value {
    uint8_t kind;
    uint8_t mark;  // of all bytes of a text without `marks` (enum jinja_mark)
    bool safe;     // a text from |safe: text that is appended to it is escaped for HTML
    size_t size;   // bytes of a text, items of a list, pairs of a dict
    union {
        const uint8_t *text;
        const struct value *items;
        const struct pair *pairs;
        struct space *space;
        const struct loop *loop;
        const struct closure *macro;
        const struct method *method;
        const struct function *function;
        int64_t whole;
        double real;
        bool truth;
    };
    const uint8_t *marks;  // mark of each byte of a text; NULL: all have `mark`
};

struct pair {
    struct value key, value;
};

struct variable {
    struct slice name;
    struct value value;
    struct variable *next;
};

struct space {
    struct variable *first;
};

struct run {
    struct arena *arena;
    uint64_t steps;  // remaining steps
    uint32_t line;   // current line
    uint32_t depth;
    enum core_err err;
    char *why;
    uint64_t now_s;
    bool keeps_day;
    enum { GOES_ON, LEAVES_TURN, LEAVES_LOOP } leaving;
    uint64_t closures;       // number of closures made: each refers to the scopes around it
    struct variable *spare;  // variables of finished loop iterations, for reuse
};

enum { DEPTH_MAX = 400 };

// Records an error with its line; only the first one counts. Always returns `none`.
__attribute__((format(printf, 3, 4))) struct value run_fail(struct run *r, enum core_err err, const char *format, ...);
// Counts steps. False after an error, or if no steps are left.
bool run_step(struct run *r, uint64_t cost);
// Zeroed memory; NULL after an error.
void *run_alloc(struct run *r, size_t count, size_t size);

// ---- making ----

struct value value_text(struct slice text);
struct value value_string(const char *text);
struct value value_whole(int64_t number);
struct value value_real(double number);
struct value value_truth(bool truth);
struct value value_none(void);
struct value value_undefined(struct slice name);
struct value value_list(const struct value *items, size_t count);
// Bytes `from` to `from` + `size` of a text.
struct value value_part(const struct value *text, size_t from, size_t size);

// ---- asking ----

struct slice value_slice(const struct value *text);  // the bytes of a text, or the name of an undefined value
bool value_says(const struct value *v, const char *text);
uint8_t value_mark(const struct value *text, size_t at);
bool value_true(const struct value *v);
bool value_is_number(const struct value *v);
double value_number(const struct value *v);
bool value_equal(struct run *r, const struct value *a, const struct value *b);
// < 0, 0, > 0; fails for values without an order.
int value_order(struct run *r, const struct value *a, const struct value *b);
const char *value_kind_name(const struct value *v);  // Python's
// NULL: there is none.
const struct value *dict_find(struct run *r, const struct value *dict, const struct value *key);

// ---- texts that are being written ----

struct out {
    struct run *run;
    uint8_t *text, *marks;
    size_t size, capacity;
};

void out_text(struct out *o, const struct value *text);
void out_bytes(struct out *o, const void *bytes, size_t size, uint8_t mark);
void out_string(struct out *o, const char *text);
struct value out_value(const struct out *o);

// Python's str() and repr().
void out_str(struct out *o, const struct value *v);
void out_repr(struct out *o, const struct value *v);
struct value value_str(struct run *r, const struct value *v);  // a text is returned unchanged

struct json_form {
    struct value indent, item, key;  // `item`, `key`: separators; undefined: the defaults
    bool ascii, sorted;
};
// json.dumps.
void out_json(struct out *o, const struct value *v, const struct json_form *form);

// Converts a JSON value. `mark`: the mark of its texts.
struct value value_of_json(struct run *r, const void *json, uint8_t mark);

#endif
