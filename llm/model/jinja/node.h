// Syntax tree of a template, from its tokens (lex.c): statements (parse.c) and expressions (expression.c). Pure.
#ifndef LLM_MODEL_JINJA_NODE_H
#define LLM_MODEL_JINJA_NODE_H

#include "llm/model/jinja/value.h"

// ---- words ----

enum token_kind {
    TOKEN_END,
    TOKEN_DATA,  // text outside of marks, copied to the output
    TOKEN_PRINT,
    TOKEN_PRINT_END,
    TOKEN_BLOCK,
    TOKEN_BLOCK_END,
    TOKEN_NAME,
    TOKEN_TEXT,  // string, with its quotes
    TOKEN_WHOLE,
    TOKEN_REAL,
    TOKEN_SIGN,
};

struct token {
    enum token_kind kind;
    uint32_t line;
    struct slice text;
};

struct lexed {
    struct token *tokens;  // to be freed; the last is TOKEN_END
    size_t count, capacity;
};

// `source` must have only '\n' as newlines, and must outlive the words. MALFORMED with `why`, NO_MEMORY.
CORE_MUST_USE enum core_err lex(struct lexed *out, struct slice source, char *why);

// ---- the tree ----

enum node_kind {
    NODE_CONSTANT,   // value
    NODE_NAME,       // name
    NODE_LIST,       // list
    NODE_TUPLE,      // list
    NODE_DICT,       // list: key, value, key, ..
    NODE_ATTRIBUTE,  // first.name
    NODE_ITEM,       // first[second]
    NODE_SLICE,      // first[list], of three; NODE_NOTHING where it says none
    NODE_NOTHING,
    NODE_CALL,      // first(list); named ones have a name, as NODE_ARGUMENT
    NODE_ARGUMENT,  // name=first
    NODE_FILTER,    // first|name(list)
    NODE_TEST,      // first is name(list)
    NODE_NOT,
    NODE_AND,
    NODE_OR,
    NODE_NEGATIVE,
    NODE_POSITIVE,
    NODE_ADD,
    NODE_SUBTRACT,
    NODE_MULTIPLY,
    NODE_DIVIDE,
    NODE_DIVIDE_DOWN,
    NODE_REST,
    NODE_POWER,
    NODE_JOIN,     // list, by ~
    NODE_COMPARE,  // first, then list of NODE_EQUAL ..
    NODE_EQUAL,    // .. each with the other side as `first`
    NODE_UNEQUAL,
    NODE_LESS,
    NODE_LESS_EQUAL,
    NODE_MORE,
    NODE_MORE_EQUAL,
    NODE_IN,
    NODE_NOT_IN,
    NODE_CHOICE,  // first if second else third; third NULL: undefined
    // ---- statements ----
    NODE_DATA,        // value
    NODE_PRINT,       // first
    NODE_IF,          // first: list; else third, which may be another one
    NODE_FOR,         // second: target; first: the iterable; fourth: its condition; list; third: else
    NODE_SET,         // second = first
    NODE_SET_BLOCK,   // second = list, through the filters `first` whose innermost is NODE_NOTHING
    NODE_SPACE_NAME,  // name.value, as a target
    NODE_MACRO,       // name; second: parameters (NODE_ARGUMENT); list
    NODE_CALL_BLOCK,  // first: the call; second: parameters; list
    NODE_FILTER_BLOCK,
    NODE_WITH,  // second: NODE_ARGUMENT ..; list
    NODE_GENERATION,
    NODE_BREAK,
    NODE_CONTINUE,
};

struct node {
    uint8_t kind;
    uint32_t line;
    struct slice name;
    struct value value;
    struct node *first, *second, *third, *fourth;
    struct node *list, *next;
};

struct parser {
    struct arena *arena;
    const struct token *token;  // the current one
    uint32_t depth, loops;
    bool marks_answers;
    enum core_err err;
    char *why;
};

// All functions return a node, also after an error, which is in p->err; NULL stands for an empty list.
struct node *parse_template(struct parser *p);

// ---- parse.c and expression.c ----
struct node *parse_node(struct parser *p, enum node_kind kind);
struct node *parse_wrong(struct parser *p, const char *wanted);
bool parse_at(const struct parser *p, enum token_kind kind, const char *text);
bool parse_skip(struct parser *p, enum token_kind kind, const char *text);
void parse_expect(struct parser *p, enum token_kind kind, const char *text);
struct slice parse_name(struct parser *p);
bool parse_deeper(struct parser *p);  // the caller decrements p->depth again
struct node *parse_expression(struct parser *p);
struct node *parse_tuple(struct parser *p, bool with_choice);
struct node *parse_arguments(struct parser *p);  // after the opening bracket
struct node *parse_filters(struct parser *p, struct node *of);
struct node *parse_primary(struct parser *p);

#endif
