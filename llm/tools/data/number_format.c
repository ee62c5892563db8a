#include "llm/tools/data/number_format.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/tools/data/format_date.h"

enum { DIGITS = 15, FRACTION_DIGITS = 5 };

// A positive number's decimal digits: value = 0.DIGITS * 10^point.
struct decimal {
    char digits[DIGITS + 1];
    int count, point;
};

// ---- digits ----

// Spreadsheets round the 15 digits that they show, half up; binary fractions would give 2.67 for 2.675.
static struct decimal decimal_of(double value)
{
    char text[DIGITS + 16];
    struct decimal d = {.count = DIGITS};
    snprintf(text, sizeof text, "%.*e", DIGITS - 1, value);
    d.digits[0] = text[0];
    memcpy(d.digits + 1, text + 2, DIGITS - 1);
    d.point = (int)strtol(strchr(text, 'e') + 1, NULL, 10) + 1;
    return d;
}

static void round_to(struct decimal *d, int places)
{
    int count = d->point + places;
    if (count >= d->count) return;
    const bool up = count >= 0 && d->digits[count] >= '5';
    d->count = count < 0 ? 0 : count;
    if (!up) return;
    for (count--; count >= 0 && d->digits[count] == '9'; count--) d->digits[count] = '0';
    if (count >= 0) {
        d->digits[count]++;
        return;
    }
    memmove(d->digits + 1, d->digits, (size_t)d->count);
    d->digits[0] = '1';
    d->count++;
    d->point++;
}

// The digit that stands for 10^power; '0' beyond those that it has.
static char digit_at(const struct decimal *d, int power)
{
    const int at = d->point - 1 - power;
    return at >= 0 && at < d->count ? d->digits[at] : '0';
}

static bool is_zero(const struct decimal *d)
{
    for (int i = 0; i < d->count; i++)
        if (d->digits[i] != '0') return false;
    return true;
}

// As cells without a format show numbers: ten digits, or two places, and no needless zeros.
static void put_general(struct formatted *o, double value, const struct region *region)
{
    char text[64];
    const double size = fabs(value);
    if (size >= 1e15 || (size > 0 && size < 1e-9)) {
        snprintf(text, sizeof text, "%.5E", value);
        char *exponent = strchr(text, 'E'), *end = exponent;
        while (end[-1] == '0') end--;
        memmove(end - (end[-1] == '.'), exponent, strlen(exponent) + 1);
    } else {
        struct decimal d = decimal_of(size);
        const int whole = d.point > 1 ? d.point : 1, places = whole < 8 ? 10 - whole : 2;
        round_to(&d, places);
        int last = places;
        while (last > 0 && digit_at(&d, -last) == '0') last--;
        size_t used = 0;
        if (value < 0 && !is_zero(&d)) text[used++] = '-';
        for (int power = d.point > 1 ? d.point - 1 : 0; power >= -last; power--) {
            if (power == -1) text[used++] = '.';
            text[used++] = digit_at(&d, power);
        }
        text[used] = 0;
    }
    char *point = strchr(text, '.');
    if (point) *point = 0;
    formatted_text(o, text);
    if (point) formatted_text(o, region->point);
    if (point) formatted_text(o, point + 1);
}

// ---- numbers ----

struct shape {
    int whole, places;  // digits before and behind the point
    int percent, thousands;
    bool grouped, exponent, fraction;
    size_t last;  // part with the last digit before the exponent or behind the point
};

static struct shape shape_of(const struct format_section *s)
{
    struct shape shape = {0};
    bool point = false;
    int commas = 0;
    for (size_t i = 0; i < s->count; i++) {
        const enum format_part_kind kind = s->parts[i].kind;
        if (kind == PART_DIGIT && !shape.exponent) {
            shape.grouped |= commas > 0 && !point;
            commas = 0;
            shape.last = i;
            *(point ? &shape.places : &shape.whole) += 1;
        }
        commas += kind == PART_COMMA && shape.whole + shape.places > 0;
        point |= kind == PART_POINT;
        shape.percent += kind == PART_PERCENT;
        shape.exponent |= kind == PART_EXPONENT;
        shape.fraction |= kind == PART_SLASH;
    }
    shape.thousands = commas;  // behind the last digit each divides by a thousand
    return shape;
}

// The digits before the point that belong to a place; the first place has those that the format doesn't foresee.
static void put_whole(struct formatted *o, const struct decimal *d, const struct format_part *part, int place,
                      int places, const struct shape *shape, const struct region *region)
{
    const int from = place == places - 1 && d->point > places ? d->point - 1 : place;
    for (int power = from; power >= place; power--) {
        const bool missing = power >= d->point;
        if (missing && part->letter == '#') continue;
        const char digit = missing && part->letter == '?' ? ' ' : digit_at(d, power);
        formatted_put(o, &digit, 1);
        if (shape->grouped && power > 0 && power % 3 == 0) formatted_text(o, region->thousands);
    }
}

static bool has_places(const struct decimal *d)
{
    for (int i = d->point > 0 ? d->point : 0; i < d->count; i++)
        if (d->digits[i] != '0') return true;
    return false;
}

static void put_place(struct formatted *o, const struct decimal *d, const struct format_part *part, int place)
{
    bool more = part->letter == '0';
    for (int i = place; !more && d->point - 1 + i < d->count; i++) more = digit_at(d, -i) != '0';
    const char digit = digit_at(d, -place);
    if (more) formatted_put(o, &digit, 1);
}

// Returns false if it shows a zero.
static bool put_number(struct formatted *o, const struct format_section *s, double value, const struct region *region)
{
    const struct shape shape = shape_of(s);
    int exponent = 0, whole = shape.whole, place = 0;
    struct decimal d = decimal_of(value);
    d.point += 2 * shape.percent - 3 * shape.thousands;
    if (is_zero(&d)) d.point = 0;
    if (shape.exponent && !is_zero(&d)) {
        // "##0.0E+0": by thousands
        const int step = shape.whole > 1 ? shape.whole : 1;
        const int kept = shape.whole > 0 ? 1 + ((d.point - 1) % step + step) % step : 0;
        exponent = d.point - kept;
        d.point = kept;
    }
    const int before = d.point;
    round_to(&d, shape.places);
    if (shape.exponent && d.point > before && d.point > shape.whole) {
        exponent += shape.whole > 1 ? shape.whole : 1;
        d.point = shape.whole > 0;
    }
    if (is_zero(&d)) d.point = 0;
    bool point = false, power = false;
    for (size_t i = 0; i < s->count; i++) {
        const struct format_part *part = &s->parts[i];
        if (part->kind == PART_TEXT) {
            formatted_put(o, part->text, part->size);
        } else if (part->kind == PART_PERCENT) {
            formatted_text(o, "%");
        } else if (part->kind == PART_POINT) {
            if (!point && shape.whole == 0)
                put_whole(o, &d, &(struct format_part){.letter = '#'}, 0, 1, &shape, region);
            // For "0.##", spreadsheets show the point of "2." too; nobody wants to learn that.
            if (point || s->parts[i + (i + 1 < s->count)].letter == '0' || has_places(&d))
                formatted_text(o, region->point);
            point = true;
        } else if (part->kind == PART_EXPONENT) {
            char text[16];
            size_t digits = 0;
            while (i + 1 + digits < s->count && s->parts[i + 1 + digits].kind == PART_DIGIT) digits++;
            snprintf(text, sizeof text, "%c%s%0*d", part->text[0],
                     exponent < 0          ? "-"
                     : part->letter == '+' ? "+"
                                           : "",
                     digits < 4 ? (int)digits : 4, abs(exponent));
            formatted_text(o, text);
            power = true;
        } else if (part->kind == PART_DIGIT && !power) {
            if (point)
                put_place(o, &d, part, ++place);
            else
                put_whole(o, &d, part, --whole, shape.whole, &shape, region);
        }
    }
    return !is_zero(&d);
}

// ---- fractions ----

static bool is_numeral(const struct format_part *part)
{
    return part->kind == PART_DIGIT ||
           (part->kind == PART_TEXT && part->size == 1 && *part->text >= '1' && *part->text <= '9');
}

// Of the nearest fraction with a denominator up to `most`, by continued fractions.
static double nearest_denominator(double value, double most)
{
    double before = 0, below = 1;
    for (double rest = value - floor(value); rest > 1e-9;) {
        const double whole = floor(1 / rest), next = whole * below + before;
        if (next > most) {
            const double last = floor((most - before) / below) * below + before;
            return last > 0 &&
                           fabs(round(value * last) / last - value) + 1e-12 < fabs(round(value * below) / below - value)
                       ? last
                       : below;
        }
        rest = 1 / rest - whole;
        before = below;
        below = next;
    }
    return below;
}

// The denominator that the parts behind the slash ask for: their own number, or one with as many digits. *end: behind
// them.
static double denominator_of(const struct format_section *s, size_t slash, double value, size_t *end)
{
    double fixed = 0, most = 0;
    for (*end = slash + 1; *end < s->count && is_numeral(&s->parts[*end]); ++*end) {
        const char digit = *s->parts[*end].text;
        if (*end - slash > FRACTION_DIGITS) continue;
        if (digit >= '0' && digit <= '9') fixed = 10 * fixed + (digit - '0');
        most = 10 * most + 9;
    }
    return fixed > 0 ? fixed : nearest_denominator(value, most > 0 ? most : 9);
}

static void put_texts(struct formatted *o, const struct format_section *s, size_t from, size_t end)
{
    for (size_t i = from; i < end; i++)
        if (s->parts[i].kind == PART_TEXT || s->parts[i].kind == PART_PERCENT)
            formatted_put(o, s->parts[i].text, s->parts[i].size);
}

// "1 1/2", as recipes have it. Returns false if it shows a zero.
static bool put_fraction(struct formatted *o, const struct format_section *s, double value, const struct region *region)
{
    char text[64];
    size_t slash = 0, end;
    while (s->parts[slash].kind != PART_SLASH) slash++;
    // The parts: those of the whole number up to `whole.count`, texts, and the numerator's from `top` on.
    struct format_section whole = *s;
    size_t top = slash;
    while (top > 0 && s->parts[top - 1].kind == PART_DIGIT) top--;
    for (whole.count = top; whole.count > 0 && s->parts[whole.count - 1].kind != PART_DIGIT;) whole.count--;
    const double below = denominator_of(s, slash, value, &end), parts = round(value * below);
    const double number = whole.count > 0 ? floor(parts / below) : 0, above = parts - number * below;
    if (whole.count > 0 && above == 0) whole.parts[whole.count - 1].letter = '0';
    put_number(o, &whole, number, region);
    if (whole.count == 0 || above > 0) {
        if (whole.count == 0 || number > 0 || whole.parts[whole.count - 1].letter == '0')
            put_texts(o, s, whole.count, top);
        snprintf(text, sizeof text, "%.0f/%.0f", above, below);
        formatted_text(o, text);
    }
    put_texts(o, s, end, s->count);
    return parts > 0;
}

// ---- the whole ----

static bool fits(const struct format_section *s, double value)
{
    switch (s->compares) {
    case '<': return value < s->with;
    case '>': return value > s->with;
    case 'l': return value <= s->with;
    case 'g': return value >= s->with;
    case '=': return value == s->with;
    case '!': return value != s->with;
    default: return true;
    }
}

// Returns the number of sections; 0: the code can't be read.
static size_t read_sections(const char *code, struct format_section all[FORMAT_SECTIONS])
{
    size_t count = 0;
    for (; code && count < FORMAT_SECTIONS; count++)
        if (!format_section_next(&code, &all[count])) return 0;
    return count;
}

// The section for a value; NULL: none. *minus: the sign isn't the section's own.
static const struct format_section *choose_section(const struct format_section *all, size_t count, double value,
                                                   bool *minus)
{
    if (count == FORMAT_SECTIONS || (count > 0 && all[count - 1].text)) count--;  // that of texts
    *minus = value < 0;
    for (size_t i = 0; i < count; i++) {
        const struct format_section *s = &all[i];
        // Without a condition the first of several is for positive numbers, and the second of three for negative ones.
        const bool chosen = s->compares      ? fits(s, value)
                            : i + 1 == count ? true
                            : i == 0         ? value > 0 || (value == 0 && count == 2)
                                             : value < 0;
        if (!chosen) continue;
        const bool behind_positive = !all[0].compares || (strchr(">g", all[0].compares) && all[0].with == 0);
        if (s->compares ? s->compares == '<' && s->with <= 0 : i == 1 && (count == 3 || behind_positive))
            *minus = false;
        return s;
    }
    return NULL;
}

static void trim(struct formatted *o)
{
    size_t from = 0;
    while (o->size > 0 && o->text[o->size - 1] == ' ') o->size--;
    while (from < o->size && o->text[from] == ' ') from++;
    memmove(o->text, o->text + from, o->size - from);
    o->text[o->size - from] = 0;
}

// A section without digits. Returns false if it shows no number but zero.
static bool put_words(struct formatted *o, const struct format_section *s, double value, const struct region *region)
{
    bool number = false;
    for (size_t i = 0; i < s->count; i++) {
        number |= s->parts[i].kind == PART_GENERAL;
        if (s->parts[i].kind == PART_GENERAL)
            put_general(o, value, region);
        else
            formatted_put(o, s->parts[i].text, s->parts[i].size);
    }
    return number && value > 0;
}

void number_format(const char *code, double value, bool since_1904, const struct region *region, char out[NUMBER_TEXT])
{
    struct format_section all[FORMAT_SECTIONS];
    struct formatted o = {out, 0};
    bool minus;
    out[0] = 0;
    if (!isfinite(value)) return;
    if (code && strcmp(code, "BOOLEAN") == 0) code = "\"TRUE\";\"TRUE\";\"FALSE\"";  // LibreOffice's
    const struct format_section *s = choose_section(all, read_sections(code, all), value, &minus);
    if (!region) region = s && s->language && !s->pointed ? s->language : region_unknown();
    if (s && s->date && format_date(&o, s, minus ? value : fabs(value), since_1904, region)) {
        minus = false;
    } else if (!s || s->date || (shape_of(s).fraction && fabs(value) >= 1e10)) {
        put_general(&o, value, region);
        return;
    } else {
        minus &= shape_of(s).fraction   ? put_fraction(&o, s, fabs(value), region)
                 : format_has_digits(s) ? put_number(&o, s, fabs(value), region)
                                        : put_words(&o, s, fabs(value), region);
    }
    trim(&o);
    if (!minus || strlen(out) + 2 > NUMBER_TEXT) return;
    memmove(out + 1, out, strlen(out) + 1);
    out[0] = '-';
}

bool number_format_text(const char *code, struct text_buffer *text)
{
    struct format_section all[FORMAT_SECTIONS];
    const size_t count = read_sections(code, all);
    if (count == 0 || (count < FORMAT_SECTIONS && !all[count - 1].text)) return true;
    const struct format_section *s = &all[count - 1];
    size_t before = 0;  // bytes before the text, until its place has come
    bool placed = false;
    for (size_t i = 0; i < s->count; i++)
        if (s->parts[i].kind == PART_GENERAL) return true;
    if (!s->text) text->size = 0;
    for (size_t i = 0; i < s->count; i++) {
        const struct format_part *part = &s->parts[i];
        placed |= part->kind == PART_CELL_TEXT;
        if (part->kind == PART_CELL_TEXT) continue;
        text_buffer_insert(text, placed ? text->size : before, (struct slice){(const uint8_t *)part->text, part->size});
        before += part->size;
    }
    return s->text;
}

const char *number_format_code(unsigned id)
{
    static const char *const codes[50] = {
        [1] = "0",
        [2] = "0.00",
        [3] = "#,##0",
        [4] = "#,##0.00",
        [5] = "\"$\"#,##0;(\"$\"#,##0)",
        [6] = "\"$\"#,##0;(\"$\"#,##0)",
        [7] = "\"$\"#,##0.00;(\"$\"#,##0.00)",
        [8] = "\"$\"#,##0.00;(\"$\"#,##0.00)",
        [9] = "0%",
        [10] = "0.00%",
        [11] = "0.00E+00",
        [12] = "# ?/?",
        [13] = "# ?\?/?\?",
        [15] = "d-mmm-yy",
        [16] = "d-mmm",
        [17] = "mmm-yy",
        [18] = "h:mm AM/PM",
        [19] = "h:mm:ss AM/PM",
        [20] = "h:mm",
        [21] = "h:mm:ss",
        [37] = "#,##0;(#,##0)",
        [38] = "#,##0;(#,##0)",
        [39] = "#,##0.00;(#,##0.00)",
        [40] = "#,##0.00;(#,##0.00)",
        [41] = "#,##0;(#,##0);-",
        [42] = "$#,##0;$(#,##0);$-",
        [43] = "#,##0.00;(#,##0.00);-",
        [44] = "$#,##0.00;$(#,##0.00);$-",
        [45] = "mm:ss",
        [46] = "[h]:mm:ss",
        [47] = "mm:ss.0",
        [48] = "##0.0E+0",
    };
    // Thailand's repeat the others, and East Asia's are times.
    static const uint8_t thai[] = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 13, 14, 14, 15, 16, 17, 20, 21, 22, 45, 46, 47};
    if (id >= 59 && id < 59 + sizeof thai) id = thai[id - 59];
    if (id >= 32 && id <= 35) id = 21;
    return id < 50 ? codes[id] : NULL;
}
