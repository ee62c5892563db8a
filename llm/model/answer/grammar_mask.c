// All parses of a text are tracked in parallel. Each stack has a few words: the step that matches the next byte, the
// nesting of rules, and the return steps.
#include "llm/model/answer/grammar_mask.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/text/tokenizer.h"

enum {
    TOKEN_BYTES = 256,      // longer tokens are never allowed
    STACKS_MAX = 4096,      // after a byte; more are left out
    VISITS_MAX = 1 << 14,   // steps that are tried after a byte
    MASK_VISITS = 1 << 25,  // and for all tokens
    WORDS_MAX = 1 << 22,    // of all stacks that are held
};

// Ways after each byte of a token: those after `k` bytes lie from levels[k] to levels[k + 1].
struct walk {
    const struct grammar *grammar;
    uint32_t *words;
    size_t size, capacity;
    size_t levels[TOKEN_BYTES + 2];
    uint32_t stacks, visits;  // of the byte that is being read
    uint64_t all_visits;
    enum core_err err;
};

// ---- stacks ----

static bool is_there(const struct walk *w, size_t from, uint32_t step, const uint32_t *returns, uint32_t depth)
{
    for (size_t at = from; at < w->size; at += 2 + w->words[at + 1])
        if (w->words[at] == step && w->words[at + 1] == depth &&
            memcmp(w->words + at + 2, returns, depth * sizeof *returns) == 0)
            return true;
    return false;
}

static void add_stack(struct walk *w, size_t from, uint32_t step, const uint32_t *returns, uint32_t depth)
{
    if (w->stacks == STACKS_MAX || is_there(w, from, step, returns, depth)) return;
    if (w->size + 2 + depth > w->capacity) {
        const size_t capacity = 2 * w->capacity + 1024;
        uint32_t *grown = capacity > WORDS_MAX ? NULL : realloc(w->words, capacity * sizeof *grown);
        if (!grown) {
            w->err = capacity > WORDS_MAX ? CORE_ERR_TOO_LARGE : CORE_ERR_NO_MEMORY;
            return;
        }
        w->words = grown;
        w->capacity = capacity;
    }
    w->words[w->size] = step;
    w->words[w->size + 1] = depth;
    memcpy(w->words + w->size + 2, returns, depth * sizeof *returns);
    w->size += 2 + depth;
    w->stacks++;
}

// From `at` to all steps that wait for a byte, and to the text's end. `returns` is used up.
static void follow(struct walk *w, size_t from, uint32_t at, uint32_t *returns, uint32_t depth)
{
    const struct grammar *g = w->grammar;
    while (!w->err) {
        const struct grammar_step *s = &g->steps[at];
        if (depth + s->need > GRAMMAR_DEPTH || w->visits++ >= VISITS_MAX) return;
        if (s->kind == STEP_BYTE || s->kind == STEP_TABLE || (s->kind == STEP_RETURN && depth == 0)) {
            add_stack(w, from, at, returns, depth);
            return;
        }
        if (s->kind == STEP_RETURN) {
            at = returns[--depth];
        } else if (s->kind == STEP_CALL) {
            if (s->next != GRAMMAR_RETURN) returns[depth++] = s->next;
            at = g->rules[s->other];
        } else {
            uint32_t copy[GRAMMAR_DEPTH];
            memcpy(copy, returns, depth * sizeof *copy);
            follow(w, from, s->next, copy, depth);
            at = s->other;
        }
    }
}

// The step behind `byte`; NEVER: it isn't passed.
static uint32_t pass(const struct grammar *g, const struct grammar_step *s, uint8_t byte)
{
    if (s->kind == STEP_TABLE) return g->tables[s->other][byte];
    return s->kind == STEP_BYTE && byte >= s->from && byte <= s->to ? s->next : GRAMMAR_NEVER;
}

// Reads a byte after `level` others. False: no stack leads on.
static bool read_byte(struct walk *w, uint32_t level, uint8_t byte)
{
    const size_t from = w->levels[level + 1];
    w->size = from;
    w->stacks = w->visits = 0;
    for (size_t at = w->levels[level]; at < from; at += 2 + w->words[at + 1]) {
        const uint32_t next = pass(w->grammar, &w->grammar->steps[w->words[at]], byte);
        if (next == GRAMMAR_NEVER) continue;
        uint32_t returns[GRAMMAR_DEPTH];
        memcpy(returns, w->words + at + 2, w->words[at + 1] * sizeof *returns);
        follow(w, from, next, returns, w->words[at + 1]);
    }
    w->all_visits += w->visits + 1;
    w->levels[level + 2] = w->size;
    return w->size > from && !w->err;
}

static bool walk_from(struct walk *w, const struct grammar_state *p)
{
    *w = (struct walk){.grammar = p->grammar, .size = p->size, .capacity = p->size + 4096};
    w->words = malloc(w->capacity * sizeof *w->words);
    if (!w->words) return false;
    if (p->size) memcpy(w->words, p->stacks, p->size * sizeof *w->words);
    w->levels[1] = p->size;
    return true;
}

// ---- a vocabulary ----

static int by_bytes(const void *a, const void *b, void *context)
{
    const struct spellings *s = context;
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    const uint32_t left = s->starts[x + 1] - s->starts[x], right = s->starts[y + 1] - s->starts[y];
    const int order = memcmp(s->bytes + s->starts[x], s->bytes + s->starts[y], left < right ? left : right);
    if (order) return order;
    return left != right ? (left > right) - (left < right) : (x > y) - (x < y);
}

static uint16_t common_of(const struct spellings *s, uint32_t a, uint32_t b)
{
    uint16_t common = 0;
    const uint8_t *x = s->bytes + s->starts[a], *y = s->bytes + s->starts[b];
    const uint32_t left = s->starts[a + 1] - s->starts[a], right = s->starts[b + 1] - s->starts[b];
    while (common < left && common < right && common < TOKEN_BYTES && x[common] == y[common]) common++;
    return common;
}

enum core_err spellings_open(struct spellings *s, const struct tokenizer *t)
{
    const uint32_t vocab = tokenizer_count(t);
    size_t size = 0;
    for (uint32_t i = 0; i < vocab; i++) size += tokenizer_piece(t, i, NULL, 0);
    *s = (struct spellings){.vocab = vocab};
    s->tokens = malloc((vocab + 1) * sizeof *s->tokens);
    s->starts = malloc((vocab + 1) * sizeof *s->starts);
    s->common = malloc((vocab + 1) * sizeof *s->common);
    s->bytes = malloc(size + 1);
    if (!s->tokens || !s->starts || !s->common || !s->bytes || size > UINT32_MAX) {
        spellings_close(s);
        return CORE_ERR_NO_MEMORY;
    }
    size = 0;
    for (uint32_t i = 0; i < vocab; i++) {
        s->starts[i] = (uint32_t)size;
        const size_t piece = tokenizer_piece(t, i, s->bytes + size, TOKEN_BYTES);
        if (piece > 0 && piece <= TOKEN_BYTES && !tokenizer_is_control(t, i)) s->tokens[s->count++] = i;
        size += piece < TOKEN_BYTES ? piece : TOKEN_BYTES;
    }
    s->starts[vocab] = (uint32_t)size;
    qsort_r(s->tokens, s->count, sizeof *s->tokens, by_bytes, s);
    for (uint32_t i = 0; i < s->count; i++) s->common[i] = i ? common_of(s, s->tokens[i - 1], s->tokens[i]) : 0;
    return CORE_ERR_OK;
}

void spellings_close(struct spellings *s)
{
    free(s->tokens);
    free(s->starts);
    free(s->common);
    free(s->bytes);
    *s = (struct spellings){0};
}

// ---- states ----

enum core_err grammar_state_open(struct grammar_state *p, const struct grammar *grammar)
{
    *p = (struct grammar_state){.grammar = grammar};
    struct walk w;
    uint32_t returns[GRAMMAR_DEPTH];
    if (!walk_from(&w, p)) return CORE_ERR_NO_MEMORY;
    follow(&w, 0, grammar->start, returns, 0);
    p->stacks = w.words;
    p->size = w.size;
    if (w.err) grammar_state_close(p);
    check(w.err || w.size > 0);
    return w.err;
}

void grammar_state_close(struct grammar_state *p)
{
    free(p->stacks);
    for (int i = 0; i < GRAMMAR_MASK_KEPT; i++) {
        free(p->kept[i].stacks);
        free(p->kept[i].bits);
    }
    *p = (struct grammar_state){0};
}

static enum core_err find_allowed(const struct grammar_state *p, const struct spellings *s, uint64_t *bits)
{
    struct walk w;
    uint32_t reached = 0;  // bytes of the last token that were passed
    if (!walk_from(&w, p)) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < s->count && !w.err; i++) {
        const uint32_t token = s->tokens[i], size = s->starts[token + 1] - s->starts[token];
        const uint8_t *bytes = s->bytes + s->starts[token];
        if (s->common[i] > reached) continue;  // it has the byte that the one before it failed at
        reached = s->common[i];
        while (reached < size && read_byte(&w, reached, bytes[reached])) reached++;
        if (reached == size) bits[token / 64] |= 1ull << token % 64;
        if (w.all_visits > MASK_VISITS) w.err = CORE_ERR_TOO_LARGE;
    }
    free(w.words);
    return w.err;
}

enum core_err grammar_state_allowed(struct grammar_state *p, const struct spellings *s, const uint64_t **bits)
{
    for (int i = 0; i < GRAMMAR_MASK_KEPT; i++) {
        const struct grammar_mask *k = &p->kept[i];
        *bits = k->bits;
        if (k->bits && k->size == p->size && memcmp(k->stacks, p->stacks, p->size * sizeof *p->stacks) == 0)
            return CORE_ERR_OK;
    }
    struct grammar_mask *k = &p->kept[p->next];
    free(k->stacks);
    free(k->bits);
    *k = (struct grammar_mask){.size = p->size};
    k->stacks = malloc(p->size * sizeof *k->stacks);
    k->bits = calloc(s->vocab / 64 + 1, sizeof *k->bits);
    enum core_err err = k->stacks && k->bits ? find_allowed(p, s, k->bits) : CORE_ERR_NO_MEMORY;
    if (err) {
        free(k->stacks);
        free(k->bits);
        *k = (struct grammar_mask){0};
        return err;
    }
    memcpy(k->stacks, p->stacks, p->size * sizeof *p->stacks);
    p->next = (p->next + 1) % GRAMMAR_MASK_KEPT;
    *bits = k->bits;
    return CORE_ERR_OK;
}

enum core_err grammar_state_advance(struct grammar_state *p, struct slice bytes)
{
    struct walk w;
    uint32_t reached = 0;
    if (bytes.size > TOKEN_BYTES) return CORE_ERR_MALFORMED;
    if (!walk_from(&w, p)) return CORE_ERR_NO_MEMORY;
    while (reached < bytes.size && read_byte(&w, reached, bytes.data[reached])) reached++;
    if (reached == bytes.size) {
        p->size = w.levels[reached + 1] - w.levels[reached];
        memmove(w.words, w.words + w.levels[reached], p->size * sizeof *w.words);
        free(p->stacks);
        p->stacks = w.words;
        return CORE_ERR_OK;
    }
    free(w.words);
    return w.err ? w.err : CORE_ERR_MALFORMED;
}

bool grammar_state_may_end(const struct grammar_state *p)
{
    for (size_t at = 0; at < p->size; at += 2 + p->stacks[at + 1])
        if (p->stacks[at] == GRAMMAR_RETURN) return true;
    return false;
}

bool grammar_state_must_end(const struct grammar_state *p)
{
    return p->size == 2 && p->stacks[0] == GRAMMAR_RETURN;
}
