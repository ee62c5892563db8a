// Digits are compared from the first to the last: while they equal those of a limit, the next digit decides.
#include "llm/api/json_numbers.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/json_rules.h"

enum { DIGITS = 15 };
#define WHOLE_MAX 9999999999999998.0  // numbers have up to 16 digits

// ---- behind the point ----

// The digits of a limit behind its point, without zeros at the end. False: they are too many.
static bool digits_of(double limit, char out[DIGITS + 1])
{
    char text[64];
    for (int digits = 0; digits <= DIGITS; digits++) {
        snprintf(text, sizeof text, "%.*f", digits, limit);
        if (strtod(text, NULL) != limit) continue;
        const char *point = strchr(text, '.');
        snprintf(out, DIGITS + 1, "%s", point ? point + 1 : "");
        return true;
    }
    return false;
}

struct fraction {
    const char *low, *high;  // digits of the limits that are still ahead; NULL: the number is past that limit
    bool above, below;       // the limits themselves are out
};

// The digits that follow, `left` at most. `begun`: there is one already, so that they may end.
static uint32_t fraction_between(struct grammar *g, struct fraction f, int left, bool begun)
{
    const bool reached = f.low && !*f.low, spent = f.high && !*f.high;
    uint32_t first = GRAMMAR_NEVER;
    if (begun && !(f.low && *f.low) && !(reached && f.above) && !(spent && f.below)) first = GRAMMAR_RETURN;
    if (reached && !f.above) f.low = NULL;
    if (left == 0 || spent) return first;  // only zeros could follow
    const char from = f.low && *f.low ? *f.low : '0', to = f.high ? *f.high : '9';
    for (char digit = from; digit <= to;) {
        const bool lowest = f.low && digit == from, highest = f.high && digit == to;
        const char last = lowest || highest ? digit : f.high ? (char)(to - 1) : to;
        const struct fraction next = {lowest ? f.low + (*f.low != 0) : NULL, highest ? f.high + 1 : NULL, f.above,
                                      f.below};
        first = grammar_either(
            g, grammar_byte(g, (uint8_t)digit, (uint8_t)last, fraction_between(g, next, left - 1, true)), first);
        digit = (char)(last + 1);
    }
    return first;
}

// A point and such digits.
static uint32_t match_fraction(struct grammar *g, struct fraction f)
{
    const uint32_t digits = fraction_between(g, f, DIGITS, false);
    return digits == GRAMMAR_NEVER ? digits : grammar_byte(g, '.', '.', digits);
}

// ---- without a sign ----

static uint32_t whole(struct grammar *g, double low, double high, uint32_t next)
{
    if (next == GRAMMAR_NEVER || low > high || low > WHOLE_MAX) return GRAMMAR_NEVER;
    return json_between(g, (uint64_t)low, (uint64_t)fmin(high, WHOLE_MAX), next);
}

// `low` is 0 or more.
static bool unsigned_between(struct grammar *g, const struct number_limits *l, uint32_t *out)
{
    char low[DIGITS + 1] = "", high[DIGITS + 1] = "";
    const double from = floor(l->low), to = floor(l->high);
    *out = GRAMMAR_NEVER;
    if (l->high < l->low || l->low > WHOLE_MAX) return true;
    if (l->high > WHOLE_MAX && isfinite(l->high))
        return unsigned_between(g, &(struct number_limits){l->low, INFINITY, l->above, false}, out);
    if (!digits_of(l->low, low) || (isfinite(l->high) && !digits_of(l->high, high))) return false;
    const struct fraction f = {low, high, l->above, l->below}, least = {low, NULL, l->above, false},
                          most = {NULL, high, false, l->below};
    const bool starts = !*low && !l->above, ends = *high || !l->below;
    const uint32_t any = grammar_either(g, GRAMMAR_RETURN, json_fraction(g, GRAMMAR_RETURN));
    if (from == to) {
        if (starts && ends) *out = whole(g, from, from, GRAMMAR_RETURN);
        *out = grammar_either(g, whole(g, from, from, match_fraction(g, f)), *out);
        return true;
    }
    if (starts) *out = whole(g, from, from, GRAMMAR_RETURN);
    *out = grammar_either(g, whole(g, from, from, match_fraction(g, least)), *out);
    *out = grammar_either(g, whole(g, from + 1, to - 1, any), *out);
    if (isfinite(to) && ends) *out = grammar_either(g, whole(g, to, to, GRAMMAR_RETURN), *out);
    if (isfinite(to)) *out = grammar_either(g, whole(g, to, to, match_fraction(g, most)), *out);
    return true;
}

// ---- with one ----

uint32_t json_whole_between(struct grammar *g, double low, double high)
{
    const uint32_t above = high >= 0 ? whole(g, fmax(low, 0), high, GRAMMAR_RETURN) : GRAMMAR_NEVER;
    const uint32_t below = low < 0 ? whole(g, fmax(-high, 0), -low, GRAMMAR_RETURN) : GRAMMAR_NEVER;
    return grammar_either(g, above, below == GRAMMAR_NEVER ? below : grammar_text(g, "-", below));
}

bool json_number_between(struct grammar *g, const struct number_limits *l, uint32_t *out)
{
    const struct number_limits up = {fmax(l->low, 0), l->high, l->above && l->low >= 0, l->below},
                               down = {fmax(-l->high, 0), -l->low, l->below && l->high <= 0, l->above};
    uint32_t below = GRAMMAR_NEVER;
    *out = GRAMMAR_NEVER;
    if (l->high >= 0 && !unsigned_between(g, &up, out)) return false;
    if (l->low < 0 && !unsigned_between(g, &down, &below)) return false;
    if (below != GRAMMAR_NEVER) *out = grammar_either(g, *out, grammar_text(g, "-", below));
    return true;
}
