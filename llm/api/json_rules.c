#include "llm/api/json_rules.h"

#include <inttypes.h>
#include <stdio.h>

enum { DIGITS = 15, EXPONENT = 2 };

uint32_t json_space(struct grammar *g, uint32_t next)
{
    return grammar_either(g, next, grammar_byte(g, ' ', ' ', next));
}

static uint32_t quoted_hex(struct grammar *g, uint32_t next)
{
    return grammar_either(g, grammar_byte(g, '0', '9', next),
                          grammar_either(g, grammar_byte(g, 'a', 'f', next), grammar_byte(g, 'A', 'F', next)));
}

// \uXXXX, without halves of pairs.
static uint32_t quoted_number(struct grammar *g, uint32_t next)
{
    const uint32_t two = quoted_hex(g, quoted_hex(g, next)), three = quoted_hex(g, two);
    const uint32_t d = grammar_byte(g, '0', '7', two);
    uint32_t first = grammar_either(g, grammar_byte(g, 'd', 'd', d), grammar_byte(g, 'D', 'D', d));
    static const char others[][2] = {{'0', '9'}, {'a', 'c'}, {'e', 'f'}, {'A', 'C'}, {'E', 'F'}};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        first = grammar_either(g, grammar_byte(g, (uint8_t)others[i][0], (uint8_t)others[i][1], three), first);
    return first;
}

static void fill(uint32_t table[256], int from, int to, uint32_t next)
{
    for (int i = from; i <= to; i++) table[i] = next;
}

// One character of a string, in UTF-8 or quoted.
static void put_character(struct grammar *g, uint32_t number, uint32_t next)
{
    const uint32_t one = grammar_byte(g, 0x80, 0xbf, next), two = grammar_byte(g, 0x80, 0xbf, one);
    uint32_t *t = g->tables[number];
    fill(t, ' ', 0x7f, next);
    fill(t, 0xc2, 0xdf, one);
    fill(t, 0xe0, 0xe0, grammar_byte(g, 0xa0, 0xbf, one));
    fill(t, 0xe1, 0xef, two);
    fill(t, 0xed, 0xed, grammar_byte(g, 0x80, 0x9f, one));
    fill(t, 0xf0, 0xf0, grammar_byte(g, 0x90, 0xbf, two));
    fill(t, 0xf1, 0xf3, grammar_byte(g, 0x80, 0xbf, two));
    fill(t, 0xf4, 0xf4, grammar_byte(g, 0x80, 0x8f, two));
    const uint32_t quoted = grammar_table(g);
    for (const char *c = "\"\\/bfnrt"; *c; c++) g->tables[quoted][(uint8_t)*c] = next;
    g->tables[quoted]['u'] = quoted_number(g, next);
    t['\\'] = grammar_look(g, quoted);
    t['"'] = GRAMMAR_NEVER;
}

static void define_strings(struct json_rules *r)
{
    struct grammar *g = r->g;
    const uint32_t one = grammar_table(g), all = grammar_table(g), look = grammar_look(g, all);
    put_character(g, one, GRAMMAR_RETURN);
    put_character(g, all, look);
    g->tables[all]['"'] = GRAMMAR_RETURN;
    grammar_define(g, r->character, grammar_look(g, one));
    grammar_define(g, r->string, grammar_byte(g, '"', '"', look));
}

static uint32_t digits(struct grammar *g, int least, int most, uint32_t next)
{
    uint32_t at = next;
    for (int k = most - 1; k >= 0; k--) {
        at = grammar_byte(g, '0', '9', at);
        if (k >= least) at = grammar_either(g, next, at);
    }
    return at;
}

uint32_t json_positive(struct grammar *g, uint32_t next)
{
    return grammar_byte(g, '1', '9', digits(g, 0, DIGITS, next));
}

uint32_t json_unsigned_whole(struct grammar *g, uint32_t next)
{
    return grammar_either(g, grammar_byte(g, '0', '0', next), json_positive(g, next));
}

uint32_t json_with_sign(struct grammar *g, uint32_t number)
{
    return grammar_either(g, number, grammar_byte(g, '-', '-', number));
}

uint32_t json_unsigned_number(struct grammar *g, uint32_t next)
{
    const uint32_t power = digits(g, 1, EXPONENT, next);
    const uint32_t sign =
        grammar_either(g, power, grammar_either(g, grammar_text(g, "-", power), grammar_text(g, "+", power)));
    const uint32_t raised =
        grammar_either(g, next, grammar_either(g, grammar_text(g, "e", sign), grammar_text(g, "E", sign)));
    return json_unsigned_whole(g, grammar_either(g, raised, json_fraction(g, raised)));
}

// Numbers of `size` digits between two of that length; NULL: no limit on that side.
static uint32_t digits_between(struct grammar *g, const char *low, const char *high, int size, uint32_t next)
{
    const int a = low ? *low : '0', b = high ? *high : '9';
    uint32_t first = GRAMMAR_NEVER;
    if (size == 0 || (!low && !high)) return digits(g, size, size, next);
    if (low && high && a == b)
        return grammar_byte(g, (uint8_t)a, (uint8_t)a, digits_between(g, low + 1, high + 1, size - 1, next));
    if (low) first = grammar_byte(g, (uint8_t)a, (uint8_t)a, digits_between(g, low + 1, NULL, size - 1, next));
    if (high)
        first = grammar_either(
            g, grammar_byte(g, (uint8_t)b, (uint8_t)b, digits_between(g, NULL, high + 1, size - 1, next)), first);
    const int from = a + (low != NULL), to = b - (high != NULL);
    if (from > to) return first;
    return grammar_either(g, grammar_byte(g, (uint8_t)from, (uint8_t)to, digits(g, size - 1, size - 1, next)), first);
}

uint32_t json_between(struct grammar *g, uint64_t low, uint64_t high, uint32_t next)
{
    char from[24], to[24];
    const int shortest = snprintf(from, sizeof from, "%" PRIu64, low),
              longest = snprintf(to, sizeof to, "%" PRIu64, high);
    if (high < low) return GRAMMAR_NEVER;
    if (shortest == longest) return digits_between(g, from, to, longest, next);
    uint32_t first = digits_between(g, from, NULL, shortest, next);
    if (longest - shortest > 1)
        first = grammar_either(g, grammar_byte(g, '1', '9', digits(g, shortest, longest - 2, next)), first);
    const uint32_t as_long = digits_between(g, "1000000000000000000000", to, longest, next);
    return grammar_either(g, as_long, first);
}

uint32_t json_fraction(struct grammar *g, uint32_t next)
{
    return grammar_text(g, ".", digits(g, 1, DIGITS, next));
}

static uint32_t member(struct json_rules *r, uint32_t name, uint32_t value, uint32_t next)
{
    struct grammar *g = r->g;
    return grammar_call(g, name, grammar_text(g, ":", json_space(g, grammar_call(g, value, next))));
}

// Values between two brackets, from the last to the first.
struct row {
    const char *open, *close;
    const uint32_t *first;  // rules of the first ones
    uint32_t first_count, value, least, most;
};

static uint32_t row(struct grammar *g, const struct row *r)
{
    const uint32_t close = grammar_text(g, r->close, GRAMMAR_RETURN);
    const bool endless = r->most == UINT32_MAX;
    uint32_t count = r->least > r->first_count ? r->least : r->first_count, at = close;
    if (r->most < r->least) return GRAMMAR_NEVER;
    if (!endless) count = r->most;
    if (endless && !count) count = 1;
    if (endless) {
        at = grammar_loop(g, close);
        grammar_join(g, at, grammar_text(g, ",", json_space(g, grammar_call(g, r->value, at))));
    }
    while (count-- > 0 && !g->err) {
        at = grammar_call(g, count < r->first_count ? r->first[count] : r->value, at);
        if (count) at = grammar_text(g, ",", json_space(g, at));
        if (count >= r->least) at = grammar_either(g, close, at);
    }
    return grammar_text(g, r->open, at);
}

uint32_t json_object_of(struct json_rules *r, uint32_t name, uint32_t value, uint32_t least, uint32_t most)
{
    struct grammar *g = r->g;
    if (least == 0 && most == UINT32_MAX) {
        const uint32_t close = grammar_text(g, "}", GRAMMAR_RETURN), loop = grammar_loop(g, close);
        grammar_join(g, loop, grammar_text(g, ",", json_space(g, member(r, name, value, loop))));
        return grammar_text(g, "{", grammar_either(g, close, member(r, name, value, loop)));
    }
    const uint32_t rule = grammar_rule(g);
    if (g->err) return GRAMMAR_NEVER;
    grammar_define(g, rule, member(r, name, value, GRAMMAR_RETURN));
    return row(g, &(struct row){"{", "}", NULL, 0, rule, least, most});
}

uint32_t json_array_of(struct json_rules *r, const uint32_t *first, uint32_t first_count, uint32_t value,
                       uint32_t least, uint32_t most)
{
    return row(r->g, &(struct row){"[", "]", first, first_count, value, least, most});
}

static void define_any(struct json_rules *r)
{
    struct grammar *g = r->g;
    static const char *const words[] = {"null", "false", "true"};
    uint32_t any = json_with_sign(g, json_unsigned_number(g, GRAMMAR_RETURN));
    for (int i = 0; i < 3; i++) any = grammar_either(g, grammar_text(g, words[i], GRAMMAR_RETURN), any);
    any = grammar_either(g, json_array_of(r, NULL, 0, r->any, 0, UINT32_MAX), any);
    any = grammar_either(g, grammar_call(g, r->object, GRAMMAR_RETURN), any);
    grammar_define(g, r->any, grammar_either(g, grammar_call(g, r->string, GRAMMAR_RETURN), any));
    grammar_define(g, r->object, json_object_of(r, r->string, r->any, 0, UINT32_MAX));
}

void json_rules_define(struct json_rules *r, struct grammar *g)
{
    r->g = g;
    r->string = grammar_rule(g);
    r->character = grammar_rule(g);
    r->any = grammar_rule(g);
    r->object = grammar_rule(g);
    define_strings(r);
    define_any(r);
}
