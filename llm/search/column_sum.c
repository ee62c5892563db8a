#include "llm/search/column_sum.h"

#include <inttypes.h>
#include <string.h>

enum { UNIT_MAX = 12 /* bytes */, DECIMALS_MAX = 15, GROUP = 3 };

struct cell_number {
    struct slice before, digits, behind;  // `digits` with their separators
    bool negative;
};

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool take(struct slice *text, const char *lead)
{
    const size_t size = strlen(lead);
    if (text->size < size || memcmp(text->data, lead, size) != 0) return false;
    *text = (struct slice){text->data + size, text->size - size};
    return true;
}

static bool take_minus(struct slice *text)
{
    return take(text, "-") || take(text, "\xe2\x88\x92");
}

static bool split(struct slice cell, struct cell_number *n)
{
    *n = (struct cell_number){.negative = take_minus(&cell)};
    if (!n->negative) take(&cell, "+");
    n->before = (struct slice){cell.data, 0};
    for (; cell.size && !is_digit(cell.data[0]); n->before.size++) {
        if (!n->negative && (n->negative = take_minus(&cell))) break;
        cell = (struct slice){cell.data + 1, cell.size - 1};
    }
    size_t end = cell.size;
    while (end && !is_digit(cell.data[end - 1])) end--;
    n->digits = (struct slice){cell.data, end};
    n->behind = (struct slice){cell.data + end, cell.size - end};
    // ".5" has no unit ".", and "A7" is a name.
    const uint8_t last = n->before.size ? n->before.data[n->before.size - 1] | 32 : 0;
    return end && is_digit(cell.data[0]) && last != '.' && last != ',' && !(last >= 'a' && last <= 'z') &&
           n->before.size <= UNIT_MAX && n->behind.size <= UNIT_MAX;
}

static bool take_separator(struct slice *digits, bool comma)
{
    return take(digits, comma ? "." : ",") || take(digits, " ") || take(digits, "'") || take(digits, "\xc2\xa0") ||
           take(digits, "\xe2\x80\xaf") || take(digits, "\xe2\x80\x99");
}

// Appends the next digits to the value, and returns how many they are; 0: none, or too many.
static unsigned take_digits(struct slice *digits, int64_t *value)
{
    unsigned count = 0;
    for (; digits->size && is_digit(digits->data[0]); count++) {
        if (__builtin_mul_overflow(*value, 10, value) || __builtin_add_overflow(*value, digits->data[0] - '0', value))
            return 0;
        *digits = (struct slice){digits->data + 1, digits->size - 1};
    }
    return count;
}

static bool read_value(struct slice digits, bool comma, int64_t *value, unsigned *decimals)
{
    *value = 0;
    *decimals = 0;
    const unsigned first = take_digits(&digits, value);
    const bool may_group = first <= GROUP && *value;
    if (!first) return false;
    while (take_separator(&digits, comma))
        if (!may_group || take_digits(&digits, value) != GROUP) return false;
    if (take(&digits, comma ? "," : ".") && !(*decimals = take_digits(&digits, value))) return false;
    return !digits.size && *decimals <= DECIMALS_MAX;
}

bool column_sum_is_number(struct slice cell)
{
    struct column_sum s = {0};
    return cell.size && column_sum_add(&s, cell);
}

static bool add(struct column_reading *r, const struct cell_number *n, bool comma)
{
    unsigned decimals;
    if (!read_value(n->digits, comma, &r->last, &decimals)) return false;
    if (n->negative) r->last = -r->last;
    for (; r->decimals < decimals; r->decimals++)
        if (__builtin_mul_overflow(r->sum, 10, &r->sum)) return false;
    for (; decimals < r->decimals; decimals++)
        if (__builtin_mul_overflow(r->last, 10, &r->last)) return false;
    return !__builtin_add_overflow(r->sum, r->last, &r->sum);
}

static bool is_same(struct slice a, struct slice b)
{
    return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}

bool column_sum_add(struct column_sum *s, struct slice cell)
{
    struct cell_number n;
    if (!cell.size) return true;
    if (!split(cell, &n)) return false;
    if (!s->count++) {
        s->before = n.before;
        s->behind = n.behind;
    }
    for (unsigned i = 0; i < 2; i++) s->readings[i].failed = s->readings[i].failed || !add(&s->readings[i], &n, i);
    return is_same(s->before, n.before) && is_same(s->behind, n.behind) &&
           !(s->readings[0].failed && s->readings[1].failed);
}

bool column_sum_ends_with_total(const struct column_sum *s)
{
    const struct column_reading *r = &s->readings[s->readings[0].failed];
    return s->count > 3 && r->last && r->sum % 2 == 0 && r->sum / 2 == r->last;
}

static void print_reading(const struct column_sum *s, bool comma, FILE *out)
{
    const struct column_reading *r = &s->readings[comma];
    char digits[32];
    const int size = snprintf(digits, sizeof digits, "%0*" PRIu64, (int)r->decimals + 1,
                              r->sum < 0 ? 0 - (uint64_t)r->sum : (uint64_t)r->sum);
    const int whole = size - (int)r->decimals;
    fprintf(out, "%s%.*s%.*s", r->sum < 0 ? "-" : "", (int)s->before.size, (const char *)s->before.data, whole, digits);
    if (r->decimals) fprintf(out, "%c%s", comma ? ',' : '.', digits + whole);
    fprintf(out, "%.*s", (int)s->behind.size, (const char *)s->behind.data);
}

void column_sum_print(const struct column_sum *s, FILE *out)
{
    const struct column_reading *point = &s->readings[0], *comma = &s->readings[1];
    print_reading(s, point->failed, out);
    if (point->failed || comma->failed || (!point->decimals && !comma->decimals)) return;
    fputs(" with a decimal point, or ", out);
    print_reading(s, true, out);
    fputs(" with a decimal comma", out);
}
