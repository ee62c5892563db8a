// Own code instead of a library, because every machine must allow the same tokens.
#include "llm/model/answer/grammar.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { NEVER_ENDS = UINT8_MAX };

struct grammar *grammar_new(void)
{
    struct grammar *g = calloc(1, sizeof *g);
    if (!g) return NULL;
    g->holders = 1;
    g->capacity = 256;
    g->steps = calloc(g->capacity, sizeof *g->steps);
    g->rules = calloc(GRAMMAR_RULES_MAX, sizeof *g->rules);
    g->tables = calloc(GRAMMAR_TABLES_MAX, sizeof *g->tables);
    if (!g->steps || !g->rules || !g->tables) {
        grammar_free(g);
        return NULL;
    }
    g->steps[GRAMMAR_RETURN] = (struct grammar_step){.kind = STEP_RETURN};
    g->steps[GRAMMAR_NEVER] = (struct grammar_step){.kind = STEP_BYTE, .from = 1, .to = 0, .next = GRAMMAR_NEVER};
    g->count = 2;
    return g;
}

struct grammar *grammar_hold(struct grammar *g)
{
    atomic_fetch_add(&g->holders, 1);
    return g;
}

void grammar_free(struct grammar *g)
{
    if (!g || atomic_fetch_sub(&g->holders, 1) > 1) return;
    free(g->steps);
    free(g->rules);
    free(g->tables);
    free(g);
}

// ---- building ----

static uint32_t add(struct grammar *g, struct grammar_step step)
{
    if (g->err) return GRAMMAR_NEVER;
    if (g->count == GRAMMAR_STEPS_MAX) {
        g->err = CORE_ERR_TOO_LARGE;
        return GRAMMAR_NEVER;
    }
    if (g->count == g->capacity) {
        struct grammar_step *grown = realloc(g->steps, 2 * g->capacity * sizeof *grown);
        if (!grown) {
            g->err = CORE_ERR_NO_MEMORY;
            return GRAMMAR_NEVER;
        }
        g->steps = grown;
        g->capacity *= 2;
    }
    g->steps[g->count] = step;
    return g->count++;
}

uint32_t grammar_byte(struct grammar *g, uint8_t from, uint8_t to, uint32_t next)
{
    return add(g, (struct grammar_step){.kind = STEP_BYTE, .from = from, .to = to, .next = next});
}

uint32_t grammar_bytes(struct grammar *g, struct slice text, uint32_t next)
{
    for (size_t i = text.size; i > 0; i--) next = grammar_byte(g, text.data[i - 1], text.data[i - 1], next);
    return next;
}

uint32_t grammar_text(struct grammar *g, const char *text, uint32_t next)
{
    return grammar_bytes(g, (struct slice){(const uint8_t *)text, strlen(text)}, next);
}

uint32_t grammar_either(struct grammar *g, uint32_t one, uint32_t other)
{
    if (one == GRAMMAR_NEVER || other == GRAMMAR_NEVER) return one == GRAMMAR_NEVER ? other : one;
    return add(g, (struct grammar_step){.kind = STEP_EITHER, .next = one, .other = other});
}

uint32_t grammar_loop(struct grammar *g, uint32_t leave)
{
    return add(g, (struct grammar_step){.kind = STEP_EITHER, .next = leave, .other = GRAMMAR_NEVER});
}

void grammar_join(struct grammar *g, uint32_t loop, uint32_t again)
{
    if (g->err) return;
    check(g->steps[loop].kind == STEP_EITHER);
    g->steps[loop].other = again;
}

uint32_t grammar_table(struct grammar *g)
{
    check(g->table_count < GRAMMAR_TABLES_MAX);
    for (int i = 0; i < 256; i++) g->tables[g->table_count][i] = GRAMMAR_NEVER;
    return g->table_count++;
}

uint32_t grammar_look(struct grammar *g, uint32_t table)
{
    return add(g, (struct grammar_step){.kind = STEP_TABLE, .other = table});
}

uint32_t grammar_rule(struct grammar *g)
{
    if (g->rule_count == GRAMMAR_RULES_MAX) {
        g->err = g->err ? g->err : CORE_ERR_TOO_LARGE;
        return 0;
    }
    g->rules[g->rule_count] = GRAMMAR_NEVER;
    return g->rule_count++;
}

void grammar_define(struct grammar *g, uint32_t rule, uint32_t first)
{
    g->rules[rule] = first;
}

uint32_t grammar_call(struct grammar *g, uint32_t rule, uint32_t next)
{
    return add(g, (struct grammar_step){.kind = STEP_CALL, .next = next, .other = rule});
}

// ---- finishing ----

static uint8_t least(uint8_t a, uint8_t b)
{
    return a < b ? a : b;
}

static uint8_t most(uint8_t a, uint8_t b)
{
    return a > b ? a : b;
}

// Computed from the needs of the following steps.
static uint8_t need_of(const struct grammar *g, const struct grammar_step *s)
{
    uint8_t need = NEVER_ENDS;
    switch ((enum grammar_kind)s->kind) {
    case STEP_RETURN: return 0;
    case STEP_BYTE: return s->from <= s->to ? g->steps[s->next].need : NEVER_ENDS;
    case STEP_EITHER: return least(g->steps[s->next].need, g->steps[s->other].need);
    case STEP_TABLE:
        for (int i = 0; i < 256; i++) need = least(need, g->steps[g->tables[s->other][i]].need);
        return need;
    case STEP_CALL: break;
    }
    const uint8_t inside = g->steps[g->rules[s->other]].need;
    if (s->next == GRAMMAR_RETURN || inside == NEVER_ENDS) return inside;  // nothing is left to come back to
    return most(g->steps[s->next].need, inside < GRAMMAR_DEPTH ? inside + 1 : NEVER_ENDS);
}

// At first, no step is known to terminate; each pass finds more that do, and shorter paths.
static void find_needs(struct grammar *g)
{
    bool changed = true;
    for (uint32_t i = 1; i < g->count; i++) g->steps[i].need = NEVER_ENDS;
    while (changed) {
        changed = false;
        for (uint32_t i = 1; i < g->count; i++) {
            const uint8_t need = need_of(g, &g->steps[i]);
            changed |= need != g->steps[i].need;
            g->steps[i].need = need;
        }
    }
}

// How many rules a step enters before the first byte, NEVER_ENDS for a rule that begins with itself.
static uint8_t enters(const struct grammar *g, const uint8_t *known, const struct grammar_step *s)
{
    if (s->kind == STEP_EITHER) return most(known[s->next], known[s->other]);
    if (s->kind != STEP_CALL) return 0;
    const uint8_t inside = known[g->rules[s->other]];
    return inside < GRAMMAR_DEPTH ? inside + 1 : NEVER_ENDS;
}

static enum core_err find_circle(const struct grammar *g, uint32_t *rule)
{
    uint8_t *known = calloc(g->count, 1);
    bool changed = known != NULL;
    if (!known) return CORE_ERR_NO_MEMORY;
    while (changed) {
        changed = false;
        for (uint32_t i = 0; i < g->count; i++) {
            const uint8_t now = enters(g, known, &g->steps[i]);
            changed |= now != known[i];
            known[i] = now;
        }
    }
    for (*rule = 0; *rule < g->rule_count && known[g->rules[*rule]] != NEVER_ENDS;) ++*rule;
    free(known);
    return *rule < g->rule_count ? CORE_ERR_MALFORMED : CORE_ERR_OK;
}

enum core_err grammar_finish(struct grammar *g, uint32_t start, uint32_t *rule)
{
    *rule = GRAMMAR_RULES_MAX;
    if (g->err) return g->err;
    g->start = start;
    enum core_err err = find_circle(g, rule);
    if (err) return err;
    *rule = GRAMMAR_RULES_MAX;
    find_needs(g);
    if (g->steps[start].need <= GRAMMAR_DEPTH) return CORE_ERR_OK;
    for (uint32_t i = 0; i < g->rule_count; i++)
        if (g->steps[g->rules[i]].need > GRAMMAR_DEPTH) *rule = i;  // the last is the innermost
    return CORE_ERR_MALFORMED;
}
