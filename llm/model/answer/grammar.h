// Grammar for constrained output (a JSON schema, a tool call), as a program over bytes. You build it from the end to
// the beginning: each function takes the next step and returns the first step that it added. Rules can call each other
// and themselves. Pure; any thread once it is finished.
//
//   value = grammar_rule(g) ; grammar_define(g, value, grammar_text(g, "[", grammar_call(g, value, ..GRAMMAR_RETURN)))
#ifndef LLM_MODEL_ANSWER_GRAMMAR_H
#define LLM_MODEL_ANSWER_GRAMMAR_H

#include <stdatomic.h>
#include <stdbool.h>

#include "core/bytes.h"
#include "core/error.h"

enum {
    GRAMMAR_STEPS_MAX = 1 << 15,
    GRAMMAR_RULES_MAX = 1 << 10,
    GRAMMAR_TABLES_MAX = 32,
    GRAMMAR_DEPTH = 64,  // nesting of rules
    GRAMMAR_RETURN = 0,  // leaves a rule; in the first rule, ends the text
    GRAMMAR_NEVER = 1,   // matches no byte
};

enum grammar_kind { STEP_RETURN, STEP_BYTE, STEP_TABLE, STEP_EITHER, STEP_CALL };

struct grammar_step {
    uint8_t kind, from, to;
    uint8_t need;          // nesting that is at least needed until this rule is left
    uint32_t next, other;  // `other`: an EITHER's second step, a CALL's rule, a TABLE's number
};

struct grammar {
    _Atomic uint32_t holders;
    struct grammar_step *steps;
    uint32_t count, capacity;
    uint32_t *rules;  // first step of each rule
    uint32_t rule_count;
    uint32_t (*tables)[256];  // next step for each byte
    uint32_t table_count;
    uint32_t start;     // a step
    enum core_err err;  // TOO_LARGE, NO_MEMORY: later additions are missing
};

struct grammar *grammar_new(void);                // NULL: no memory
struct grammar *grammar_hold(struct grammar *g);  // adds a holder, which must call grammar_free; returns `g`
void grammar_free(struct grammar *g);

uint32_t grammar_byte(struct grammar *g, uint8_t from, uint8_t to, uint32_t next);
uint32_t grammar_bytes(struct grammar *g, struct slice text, uint32_t next);
uint32_t grammar_text(struct grammar *g, const char *text, uint32_t next);
uint32_t grammar_either(struct grammar *g, uint32_t one, uint32_t other);
// An EITHER whose second step is set later, by grammar_join: a loop.
uint32_t grammar_loop(struct grammar *g, uint32_t leave);
void grammar_join(struct grammar *g, uint32_t loop, uint32_t again);
// Adds a table of NEVER steps for the caller to fill in; returns its number for grammar_look.
uint32_t grammar_table(struct grammar *g);
uint32_t grammar_look(struct grammar *g, uint32_t table);
// Adds a rule, which must match at least one byte.
uint32_t grammar_rule(struct grammar *g);
void grammar_define(struct grammar *g, uint32_t rule, uint32_t first);
uint32_t grammar_call(struct grammar *g, uint32_t rule, uint32_t next);

// Finishes the grammar, whose text begins at `start`. MALFORMED: no text can complete it, or a rule is left-recursive;
// `rule` is one of the faulty rules, or GRAMMAR_RULES_MAX. TOO_LARGE, NO_MEMORY.
CORE_MUST_USE enum core_err grammar_finish(struct grammar *g, uint32_t start, uint32_t *rule);

#endif
