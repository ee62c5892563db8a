#include "llm/tools/data/pdf_pages.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/unicode.h"
#include "core/utf8.h"

enum { SEEN_BITS = 24, PROBES = 2, NUMBER_BYTES = 6 };

void pdf_pages_open(struct pdf_pages *d)
{
    *d = (struct pdf_pages){.seen = calloc(1, 1 << (SEEN_BITS - 3))};
    check(d->seen);
}

void pdf_pages_close(struct pdf_pages *d)
{
    free(d->text);
    free(d->cells);
    free(d->pages);
    free(d->lines);
    free(d->seen);
}

void *pdf_pages_grow(void *items, uint32_t *room, size_t count, size_t item_size)
{
    if (count <= *room) return items;
    check(count < INT32_MAX);
    *room = (uint32_t)(count + count / 2 + 16);
    items = realloc(items, *room * item_size);
    check(items);
    return items;
}

struct slice pdf_cell_text(const struct pdf_pages *d, const struct pdf_cell *c)
{
    return (struct slice){d->text + c->at, c->size};
}

struct slice pdf_last_cell(const struct pdf_pages *d, const struct pdf_line *l)
{
    return pdf_cell_text(d, &d->cells[l->first + l->count - 1]);
}

// Equal cells keep poppler's order, with any qsort.
static int compare(float a, float b, const struct pdf_cell *one, const struct pdf_cell *other)
{
    return a != b ? (a > b) - (a < b) : (one->at > other->at) - (one->at < other->at);
}

static int by_top(const void *a, const void *b)
{
    const struct pdf_cell *one = a, *other = b;
    return compare(one->y, other->y, one, other);
}

static int by_left(const void *a, const void *b)
{
    const struct pdf_cell *one = a, *other = b;
    return compare(one->left, other->left, one, other);
}

void pdf_cells_sort(struct pdf_cell *cells, uint32_t count, bool from_left)
{
    if (count > 1) qsort(cells, count, sizeof *cells, from_left ? by_left : by_top);
}

bool pdf_cells_level(const struct pdf_cell *a, const struct pdf_cell *b)
{
    return fabsf(a->y - b->y) < 0.45f * (a->style.size < b->style.size ? a->style.size : b->style.size);
}

// ---- the filter ----

uint64_t pdf_key(uint64_t key, struct slice text)
{
    for (uint32_t at = 0, size; at < text.size; at += size) {
        const uint32_t point = utf8_point(text.data + at, &size);
        if (!pdf_is_letter(point)) continue;
        key = ((key << 8 | key >> 56) ^ (point < 0x80 ? point | 0x20 : point)) * 0x9e3779b97f4a7c15u;
        key ^= key >> 29;
    }
    return key;
}

static uint32_t bit_of(uint64_t key, unsigned probe)
{
    return (uint32_t)(key >> (probe * SEEN_BITS)) & ((1u << SEEN_BITS) - 1);
}

void pdf_pages_note(struct pdf_pages *d, uint64_t key)
{
    for (unsigned i = 0; i < PROBES; i++) d->seen[bit_of(key, i) / 8] |= (uint8_t)(1 << bit_of(key, i) % 8);
}

bool pdf_pages_noted(const struct pdf_pages *d, uint64_t key)
{
    for (unsigned i = 0; i < PROBES; i++)
        if (!(d->seen[bit_of(key, i) / 8] >> bit_of(key, i) % 8 & 1)) return false;
    return true;
}

// ---- characters ----

uint32_t pdf_first_point(struct slice text)
{
    uint32_t size;
    return utf8_point(text.data, &size);
}

uint32_t pdf_last_point(struct slice text)
{
    size_t at = text.size - 1;
    while ((text.data[at] & 0xc0) == 0x80) at--;
    return pdf_first_point((struct slice){text.data + at, text.size - at});
}

bool pdf_is_digit(uint32_t point)
{
    return point >= '0' && point <= '9';
}

bool pdf_is_letter(uint32_t point)
{
    if (point < 0xc0) return (point | 0x20) >= 'a' && (point | 0x20) <= 'z';
    return (point < 0x2000 || point > 0x303f) && (point < 0xe000 || point > 0xf8ff) && point < 0xff00;
}

bool pdf_is_lower(uint32_t point)
{
    // Latin, Greek and Cyrillic.
    return pdf_is_letter(point) && point < 0x530 && unicode_lower(point) == point;
}

static uint32_t roman_number(struct slice text)
{
    static const char digits[] = "ivxl";
    static const int values[] = {1, 5, 10, 50};
    int sum = 0, last = 0;
    for (size_t i = text.size; i-- > 0;) {
        const char *digit = strchr(digits, text.data[i] | 0x20);
        if (!digit) return 0;
        const int value = values[digit - digits];
        sum += value < last ? -value : value;
        last = value;
    }
    return (uint32_t)sum;
}

uint32_t pdf_page_number(struct slice text)
{
    uint32_t value = 0;
    if (text.size > NUMBER_BYTES) return 0;
    for (size_t i = 0; i < text.size; i++) {
        if (!pdf_is_digit(text.data[i])) return roman_number(text);
        value = 10 * value + text.data[i] - '0';
    }
    return value;
}
