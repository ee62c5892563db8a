// A few multiples are listed one by one. For integers without limits, the grammar reads digit by digit, with the
// remainder so far as its state; for fractions, it lists the multiples between two integers.
#include "llm/api/multiples.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "llm/api/json_rules.h"

enum { LISTED = 1000, DIVISOR_MAX = 100 };

static const double longest = 1e15;  // beyond it not all whole numbers are there

static uint32_t listed(struct grammar *g, double by, double first, double last)
{
    uint32_t all = GRAMMAR_NEVER;
    for (double i = last; i >= first; i--) {
        char text[32];
        snprintf(text, sizeof text, "%.15g", i == 0 ? 0 : i * by);
        all = grammar_either(g, grammar_text(g, text, GRAMMAR_RETURN), all);
    }
    return all;
}

static uint32_t divisible(struct grammar *g, uint32_t by)
{
    uint32_t left[DIVISOR_MAX], first = grammar_text(g, "0", GRAMMAR_RETURN);
    for (uint32_t i = 0; i < by; i++) left[i] = grammar_loop(g, i ? GRAMMAR_NEVER : GRAMMAR_RETURN);
    for (uint32_t i = 0; i < by; i++) {
        uint32_t next = GRAMMAR_NEVER;
        for (uint32_t digit = 0; digit < 10; digit++)
            next = grammar_either(
                g, grammar_byte(g, (uint8_t)('0' + digit), (uint8_t)('0' + digit), left[(10 * i + digit) % by]), next);
        grammar_join(g, left[i], next);
    }
    for (uint32_t digit = 1; digit < 10; digit++)
        first =
            grammar_either(g, grammar_byte(g, (uint8_t)('0' + digit), (uint8_t)('0' + digit), left[digit % by]), first);
    return first;
}

// Whole numbers, and between two of them so many parts.
static uint32_t parted(struct grammar *g, uint32_t parts)
{
    uint32_t behind = GRAMMAR_RETURN;
    for (uint32_t i = 1; i < parts; i++) {
        char text[32];
        snprintf(text, sizeof text, "%.15g", (double)i / parts);
        behind = grammar_either(g, grammar_text(g, strchr(text, '.'), GRAMMAR_RETURN), behind);
    }
    return json_unsigned_whole(g, behind);
}

bool multiples_rule(struct grammar *g, double by, double low, double high, uint32_t *out)
{
    // 0.3 / 0.1 is a little less than 3.
    const double first = ceil(low / by - 1e-9), last = floor(high / by + 1e-9), parts = round(1 / by);
    if (isfinite(low) && isfinite(high)) {
        *out = GRAMMAR_NEVER;
        if (fabs(low) > longest || fabs(high) > longest || last - first >= LISTED) return false;
        if (first <= last) *out = listed(g, by, first, last);
        return true;
    }
    if (high != INFINITY || (low != 0 && low != -INFINITY)) return false;
    const bool whole = floor(by) == by;
    if (whole ? by > DIVISOR_MAX : parts > DIVISOR_MAX || fabs(parts * by - 1) > 1e-12) return false;
    const uint32_t number = whole ? divisible(g, (uint32_t)by) : parted(g, (uint32_t)parts);
    *out = low == 0 ? number : json_with_sign(g, number);
    return true;
}
